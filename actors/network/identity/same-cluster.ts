import type { MemberPolicy } from './member-list.ts';
import type { ClusterView } from './member-record.ts';
import { isSameCluster } from './roster.ts';
import { isEstablished } from './standing.ts';

/**
 * Returns whether two nodes belong to the same cluster. If the policy accepts lost data, wiped nodes may have started
 * while their peers were down. They then share no id with those peers, and are recognized by their addresses.
 */
export function belongTogether(policy: MemberPolicy, one: ClusterView, other: ClusterView): boolean {
  if (isSameCluster(one.roster, other.roster)) return true;
  if (!policy.acceptsLostData || one.roster.cluster !== other.roster.cluster) return false;
  const agreed = Object.keys(one.addresses).filter((name) => one.addresses[name] === other.addresses[name]);
  if (hasMetNobody(one) || hasMetNobody(other)) return agreed.length > 0;
  if (!knowsFounders(one, other) && !knowsFounders(other, one)) return false;
  // A node that runs on the folder of another cluster agrees on its own address, but remembers other ones for its peers.
  return agreed.length > 1 || agreed.some((name) => !isEstablished(name, one) || !isEstablished(name, other));
}

function hasMetNobody({ roster }: ClusterView): boolean {
  return Object.keys(roster.nodes).length <= 1;
}

function knowsFounders(view: ClusterView, { founders }: ClusterView): boolean {
  return founders.every((name) => view.founders.includes(name) || isEstablished(name, view));
}
