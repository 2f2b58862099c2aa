import { MembersDifferError } from './errors.ts';
import type { ClusterView } from './member-record.ts';

/** The membership rules of a cluster's protocol. */
export interface MemberPolicy {
  /**
   * `changing`: members change through commands to the running cluster. `open`: any node may join, and no
   * quorum is needed.
   */
  readonly membership: 'fixed' | 'changing' | 'open';
  /** Whether the cluster needs all of its members, not only a majority. */
  readonly needsAll: boolean;
  /** Whether the other nodes can repair one that has lost its journal. */
  readonly canRejoin: boolean;
  /**
   * Whether a node may run on an empty folder or an older copy, without a repair. Its peers then do not check its past, and
   * its program receives `starts` to detect the loss itself.
   */
  readonly acceptsLostData?: boolean;
}

export const OPEN_POLICY: MemberPolicy = { membership: 'open', needsAll: false, canRejoin: false };

export interface MemberList {
  readonly name: string;
  /** The member list that the node was started with. */
  readonly listed: readonly string[];
  /** The member list at the node's first start. Undefined during the first start. */
  readonly listedFirst: readonly string[] | undefined;
  readonly policy: MemberPolicy;
}

/**
 * Returns an error if the member list contradicts a view of the cluster. If members can change, the list may
 * be out of date: it may name removed nodes and omit added ones. It may also name a node that is waiting to
 * be added.
 */
export function contradictionOf(
  { name, listed, listedFirst, policy }: MemberList,
  { members, removed, roster }: ClusterView,
): MembersDifferError | undefined {
  if (policy.membership === 'open') return undefined;
  const isFixed = policy.membership === 'fixed';
  const known = isFixed
    ? members
    : [...members, ...removed, ...Object.keys(roster.nodes), ...(listedFirst ?? [])];
  const required = isFixed ? members : members.filter((member) => listedFirst?.includes(member));
  const added = listed.filter((node) => !known.includes(node));
  const omitted = required.filter((node) => !listed.includes(node));
  if (added.length + omitted.length === 0) return undefined;
  const problem = `node ${name} was started with the members ${listed.join(', ')}, but its cluster has ${members.join(', ')}`;
  if (!isFixed) return new MembersDifferError(problem, remedyFor(name, added, omitted));
  return new MembersDifferError(problem, policy.canRejoin ? `${FIXED_REMEDY}. ${MOVE_REMEDY}` : FIXED_REMEDY);
}

const FIXED_REMEDY = 'This protocol cannot change its members, so start the node with the original list';
const MOVE_REMEDY =
  'With paxos, `synod backup` and `synod restore` move the data to a cluster with other members';

function remedyFor(name: string, added: readonly string[], omitted: readonly string[]): string {
  const commands = [
    ...omitted.map((node, index) => `\`${index < added.length ? 'replace' : 'remove'} ${node}\``),
    ...added.slice(omitted.length).map(() => '`add`'),
  ];
  const starts = added.map((node) => `\`synod serve --join --node ${node}\``);
  const steps = [
    ...(added.includes(name) ? [] : ['start this node with its previous list']),
    ...(added.length === 0 ? [] : [`start each new node with an empty data folder (${starts.join(', ')})`]),
    `enter ${commands.join(', then ')} at the prompt of \`synod connect\``,
  ];
  return `To change the members, ${steps.join(', then ')}. In a program, use joins, addNode, removeNode and replaceNode`;
}
