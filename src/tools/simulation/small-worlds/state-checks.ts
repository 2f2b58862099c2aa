import { type Violation, violationIn } from '../violation.ts';
import { Interned } from './interned.ts';
import type { NodeState } from './nodes/node-states.ts';
import type { OwnProtocol } from './small-protocol.ts';

/** A state of all nodes that satisfies the invariants, after the states of `before`. */
interface Checked {
  readonly before: Checked | undefined;
  readonly nodes: readonly NodeState[];
}

/**
 * Checks a user's invariants, once for each combination of node states. The memory of an invariant is hidden in
 * a closure and cannot be compared. With such invariants, runs count as equal only if all their states were.
 */
export class StateChecks {
  readonly #protocol: Pick<OwnProtocol, 'check' | 'remembers'>;
  readonly #checked = new Interned<Checked | undefined>();

  constructor(protocol: Pick<OwnProtocol, 'check' | 'remembers'>) {
    this.#protocol = protocol;
    this.#checked.numberOf('', () => undefined);
  }

  /** Returns the `past` of a world whose nodes have reached these states, or the violation that they exhibit. */
  after(past: number, nodes: readonly NodeState[]): number | Violation {
    const before = this.#checked.at(past);
    if (before?.nodes.every((node, index) => node === nodes[index])) return past;
    return violationIn(() => {
      const checked = this.#checked.numberOf(`${past} ${nodes.map(({ number }) => number).join()}`, () => {
        const last: Checked = { before, nodes };
        const states: unknown[][] = [];
        for (let at: Checked | undefined = last; at !== undefined; at = at.before)
          states.push(at.nodes.map(({ view }) => view));
        this.#protocol.check(states.reverse());
        return last;
      });
      return this.#protocol.remembers ? checked : 0;
    });
  }
}
