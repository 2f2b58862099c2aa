/** A read-only view of the actor of a role on a running node. */
export interface LiveActor<Context = unknown> {
  /** The actor's state value. */
  readonly value: unknown;
  readonly context: Context;
}

/** The actors of a node, by role. If a role has several actors, the map contains the last one. */
export type LiveActors = ReadonlyMap<string, LiveActor>;

/**
 * Maps cluster states to a small set of descriptions, which a guided search uses to detect whether a run has
 * reached a new state. Two states are equivalent if their nodes have the same descriptions, in any order.
 */
export interface Abstraction {
  /**
   * Returns the node that all nodes are compared with, such as the node with the highest term and the longest
   * log.
   */
  mostAdvanced(nodes: readonly LiveActors[]): LiveActors;
  /** Describes a node, both on its own and relative to the most advanced node. */
  describe(node: LiveActors, mostAdvanced: LiveActors): string;
}

export function comparison(value: number, other: number): '<' | '=' | '>' {
  return value < other ? '<' : value > other ? '>' : '=';
}

export function maxBy(
  nodes: readonly LiveActors[],
  compare: (node: LiveActors, other: LiveActors) => number,
): LiveActors {
  return nodes.reduce((max, node) => (compare(node, max) > 0 ? node : max));
}

/**
 * Formats a state value up to `depth` levels. For example, `{ candidate: { vote: 'asking' } }` becomes
 * `candidate.vote`. Returns an empty string for a parallel state, and for a machine without child states.
 */
export function stateOf({ value }: LiveActor, depth = 2): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const [only, ...others] = Object.entries(value);
  if (only === undefined || others.length > 0) return '';
  const [name, inner] = only;
  const rest = depth > 1 ? stateOf({ value: inner, context: undefined }, depth - 1) : '';
  return rest === '' ? name : `${name}.${rest}`;
}
