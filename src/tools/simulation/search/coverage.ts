import { roleOf } from '../../../../actors/core/address.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { Abstraction, LiveActors } from './abstraction.ts';
import { NumberOrder, type TurnDescription } from './number-order.ts';

/** The first moment at which a run was in an abstract state. */
export interface Visit {
  readonly atMs: number;
  /** The number of turns until then. */
  readonly turns: number;
  /** Whether the state describes the change of one node, instead of the cluster. */
  readonly isTransition: boolean;
}

/** Collects the abstract state of a cluster after each turn of any node. */
export class Coverage {
  /** The abstract states reached so far, by their hashes. */
  readonly reached = new Map<number, Visit>();
  turns = 0;
  readonly #host: Pick<SimulatedHost, 'nodes' | 'running' | 'stateOf' | 'clock'>;
  readonly #describe: (node: string) => TurnDescription;

  /** Without an abstraction, states differ as {@link NumberOrder} describes. */
  constructor(
    host: Pick<SimulatedHost, 'nodes' | 'running' | 'stateOf' | 'clock'>,
    abstraction?: Abstraction,
  ) {
    this.#host = host;
    if (abstraction === undefined) {
      const order = new NumberOrder();
      this.#describe = (node) => order.describeAfterTurn(node, this.#actorsOf(node), this.#host.running);
    } else {
      this.#describe = () => this.#describeWith(abstraction);
    }
  }

  noteTurn(node: string): void {
    this.turns += 1;
    const { cluster, transition } = this.#describe(node);
    if (cluster !== undefined) this.#visit(hashOf(cluster), false);
    if (transition !== undefined) this.#visit(hashOf(transition), true);
  }

  #visit(hash: number, isTransition: boolean): void {
    if (!this.reached.has(hash))
      this.reached.set(hash, { atMs: this.#host.clock.now(), turns: this.turns, isTransition });
  }

  #describeWith(abstraction: Abstraction): TurnDescription {
    const { nodes } = this.#host;
    const up = nodes.map((node) => this.#actorsOf(node)).filter((actors) => actors.size > 0);
    if (up.length === 0) return {};
    const mostAdvanced = abstraction.mostAdvanced(up);
    const described = up.map((node) => abstraction.describe(node, mostAdvanced)).sort();
    return { cluster: `${nodes.length - up.length} down; ${described.join('; ')}` };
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
