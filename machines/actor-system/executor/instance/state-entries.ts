import type { AnyMachineSnapshot, AnyStateNode } from 'xstate';
import { enteredStatesOf } from '../../../../actors/xstate/machines.ts';
import type { SavedMachine, VersionLabel } from '../../data/saved-machine.ts';
import { declaredBy, hasComputedDelay } from '../definitions/declarations.ts';
import { activeStatesOf } from '../definitions/state-tree.ts';
import { DelayContexts } from './delay-contexts.ts';

export type SavedEntries = Pick<SavedMachine, 'entered' | 'declared' | 'changedContext' | keyof VersionLabel>;

/** Tracks when a running machine entered its states, and the version with which a child machine is saved. */
export class StateEntries {
  /** The time of each state's latest entry, indexed by the state's `order`. */
  readonly #enteredMs: number[] = [];
  readonly #createdMs: number;
  #label: VersionLabel | undefined;
  /** Most steps enter no state, so the saved form is reused until one does. */
  #saved: SavedEntries | undefined;
  #savedFor: unknown;
  #contexts: DelayContexts | undefined;

  /** @param createdMs The time of the entries that happened before the machine was watched. */
  constructor(createdMs: number, label?: VersionLabel) {
    this.#label = label;
    this.#createdMs = createdMs;
  }

  note(state: AnyStateNode, timeMs: number, context: unknown, changed?: readonly string[]): void {
    this.#enteredMs[state.order] = timeMs;
    this.#saved = undefined;
    if (!hasComputedDelay(state)) return;
    this.#contexts ??= new DelayContexts();
    this.#contexts.note(state, context, changed);
  }

  restore({ machine }: AnyMachineSnapshot, saved: SavedMachine): void {
    const { value, entered = [], version, exportedAs, context, changedContext } = saved;
    this.#label = { version, exportedAs };
    const states = activeStatesOf(machine.root, value);
    for (const [index, timeMs] of entered.entries())
      this.note(states[index]!, timeMs, context, changedContext);
  }

  save(snapshot: AnyMachineSnapshot): SavedEntries {
    const { machine, value, context } = snapshot;
    const nodes = enteredStatesOf(snapshot);
    if (this.#saved === undefined || this.#savedFor !== nodes) {
      const states = activeStatesOf(machine.root, value);
      const entered = states.map(({ order }) => this.#enteredMs[order] ?? this.#createdMs);
      const declared = declaredBy(states);
      const { version, exportedAs } = this.#label ?? {};
      this.#saved = {
        entered,
        ...(declared && { declared }),
        ...(version !== undefined && { version, ...(exportedAs && { exportedAs }) }),
      };
      this.#savedFor = nodes;
    }
    const changedContext = this.#contexts?.changedIn(context, nodes);
    return changedContext === undefined ? this.#saved : { ...this.#saved, changedContext };
  }
}
