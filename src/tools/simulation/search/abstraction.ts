import { roleOf } from '../../../../actors/core/address.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';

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

/**
 * {@link Abstraction} with the method names of the first release.
 * @deprecated Use {@link Abstraction}.
 */
export interface LegacyAbstraction {
  foremost(nodes: readonly LiveActors[]): LiveActors;
  tell(node: LiveActors, foremost: LiveActors): string;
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

/** The default abstraction, which describes a node by the states of all its roles. */
const STATES: Abstraction = {
  mostAdvanced: ([first]) => first!,
  describe: (node) => [...node].map(([role, actor]) => `${role}:${stateOf(actor)}`).join(' '),
};

/** Collects the abstract state of a cluster after each turn of any node. */
export class Coverage {
  /** The hashes of the abstract states reached so far. */
  readonly reached = new Set<number>();
  readonly #host: Pick<SimulatedHost, 'nodes' | 'stateOf'>;
  readonly #abstraction: Abstraction;

  constructor(
    host: Pick<SimulatedHost, 'nodes' | 'stateOf'>,
    abstraction: Abstraction | LegacyAbstraction = STATES,
  ) {
    this.#host = host;
    this.#abstraction =
      'foremost' in abstraction
        ? {
            mostAdvanced: (nodes) => abstraction.foremost(nodes),
            describe: (node, mostAdvanced) => abstraction.tell(node, mostAdvanced),
          }
        : abstraction;
  }

  addState(): void {
    const { nodes } = this.#host;
    const up = nodes.map((node) => this.#actorsOf(node)).filter((actors) => actors.size > 0);
    if (up.length === 0) return;
    const mostAdvanced = this.#abstraction.mostAdvanced(up);
    const described = up.map((node) => this.#abstraction.describe(node, mostAdvanced)).sort();
    this.reached.add(hashOf(`${nodes.length - up.length} down; ${described.join('; ')}`));
  }

  #actorsOf(node: string): LiveActors {
    const { actors = [] } = this.#host.stateOf(node) ?? {};
    return new Map(actors.map(({ address, snapshot }) => [roleOf(address), snapshot]));
  }
}

/** Computes the 32-bit FNV-1a hash of a string. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
