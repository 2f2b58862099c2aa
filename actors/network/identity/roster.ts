import { createHash } from 'node:crypto';

/**
 * Identifies a cluster. The cluster id is derived from the bootstrap configuration, so the initial members
 * agree on it without consensus. Two clusters bootstrapped with the same configuration differ in the random
 * ids of their nodes.
 */
export interface Roster {
  readonly cluster: string;
  /**
   * The id of each node that is known to have run, by name. A node that loses its data gets its id back, unless it
   * reaches no peer that knows the id.
   */
  readonly nodes: Readonly<Record<string, string>>;
  /**
   * The ids of the nodes that agreed to bootstrap the cluster, although they may never have run. Together with `nodes`
   * they name a majority, so any two rosters with the same initial members have a name in common.
   */
  readonly partners?: Readonly<Record<string, string>>;
}

/** Derives a cluster id from plain data. */
export function clusterIdOf(...origin: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(origin)).digest('hex').slice(0, 16);
}

/**
 * Derives an id for a cluster whose folders store none, and whose nodes share nothing but each other's
 * ids.
 */
export function upgradedClusterId(nodes: Roster['nodes']): string {
  return clusterIdOf(nodes[sortedNames(Object.keys(nodes))[0]!]);
}

/**
 * Returns whether two rosters describe the same cluster. Node ids take precedence over the cluster id,
 * because they are random and are only recorded after a successful handshake. One common id is proof: another id
 * differs if that node was wiped, and started again among peers that had never seen it. Partners count only
 * if no node is in both rosters, because a partner that never ran may have bootstrapped another cluster later.
 */
export function isSameCluster(one: Roster, other: Roster): boolean {
  const allOf = ({ partners, nodes }: Roster): Roster['nodes'] => ({ ...partners, ...nodes });
  return (
    haveCommonId(one.nodes, other.nodes) ??
    (one.cluster === other.cluster && (haveCommonId(allOf(one), allOf(other)) ?? true))
  );
}

/** Returns undefined if the two have no name in common. */
function haveCommonId(one: Roster['nodes'], other: Roster['nodes']): boolean | undefined {
  const shared = Object.keys(one).filter((name) => Object.hasOwn(other, name));
  return shared.length === 0 ? undefined : shared.some((name) => one[name] === other[name]);
}

/** Explains why `other` is not the cluster `own`. */
export function differenceOf(own: Roster, other: Roster): string {
  if (own.cluster !== other.cluster)
    return `its cluster id is ${other.cluster}, not ${own.cluster}: it was created with other members, or restored from another backup`;
  return 'its cluster has the same members and id, but was created separately, with empty or restored data folders';
}

/** Adds the nodes that only `other` knows. */
export function mergeRosters(own: Roster, other: Omit<Roster, 'cluster'>): Roster {
  const nodes = { ...other.nodes, ...own.nodes };
  const partners = own.partners ?? other.partners;
  // Each upgraded node may have connected to only some of the others. Their cluster ids agree once their
  // rosters do.
  return {
    cluster: own.cluster === upgradedClusterId(own.nodes) ? upgradedClusterId(nodes) : own.cluster,
    nodes,
    ...(partners && { partners }),
  };
}

/** Returns the distinct names in numeric order. */
export function sortedNames(names: Iterable<string>): string[] {
  return [...new Set(names)].sort((a, b) => Number(a) - Number(b));
}
