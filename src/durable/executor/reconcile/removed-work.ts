import type { AnyStateNode } from 'xstate';
import type { RemovedWork } from '../../data/saved-machine.ts';
import { type DeclaredDelay, type DeclaredInvocation, GENERATED_ID } from '../definitions/declarations.ts';
import { outlineIn } from '../definitions/signatures.ts';
import type { PastState } from './past-states.ts';

/**
 * The invocations and the fired delays that deploys have removed from the active states of one machine. A later deploy may
 * bring them back, as after a rollback, and must not repeat their effects.
 */
export class RemovedWorks {
  readonly #works: RemovedWork[] = [];
  readonly #states: readonly AnyStateNode[];

  /** @param states The states that are active now. */
  constructor(
    stored: readonly RemovedWork[] | undefined,
    olds: readonly PastState[],
    states: readonly AnyStateNode[],
  ) {
    this.#states = states;
    for (const { state, ...work } of stored ?? []) this.add(olds[state]!, work);
  }

  get saved(): readonly RemovedWork[] | undefined {
    return this.#works.length === 0 ? undefined : this.#works;
  }

  add({ current }: PastState, work: Omit<RemovedWork, 'state'>): void {
    if (current !== undefined) this.#works.push({ ...work, state: this.#states.indexOf(current) });
  }

  /** Removes and returns the record of work that a state declares again. */
  take(state: AnyStateNode, identity: string): RemovedWork | undefined {
    const index = this.#works.findIndex(
      (work) => this.#states[work.state] === state && work.identity === identity,
    );
    return index === -1 ? undefined : this.#works.splice(index, 1)[0];
  }
}

export function identityOfDelay({ key, handlers }: DeclaredDelay): string {
  return JSON.stringify(['after', key, outlineIn(handlers)]);
}

export function identityOfInvocation({ id, name, code, input }: DeclaredInvocation): string {
  const marks = GENERATED_ID.test(id) ? [name || outlineIn(code), outlineIn(input)] : [id, name];
  return JSON.stringify(['invoke', ...marks]);
}
