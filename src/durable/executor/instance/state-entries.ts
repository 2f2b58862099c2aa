import type { AnyMachineSnapshot, AnyStateNode } from 'xstate';
import { enteredStatesOf } from '../../../../actors/xstate/machines.ts';
import type { RemovedWork, SavedMachine, VersionLabel } from '../../data/saved-machine.ts';
import { declaredBy, hasComputedDelay } from '../definitions/declarations.ts';
import { orderOf } from '../definitions/state-order.ts';
import { activeStatesOf } from '../definitions/state-tree.ts';

export type SavedEntries = Pick<
  SavedMachine,
  'entered' | 'declared' | 'removed' | 'order' | 'changedContext' | keyof VersionLabel
>;

/** Tracks when a running machine entered its states, and the version with which a child machine is saved. */
export class StateEntries {
  /** The time of each state's latest entry, indexed by the state's `order`. */
  readonly #enteredMs: number[] = [];
  readonly #createdMs: number;
  #label: VersionLabel | undefined;
  /** Most macrosteps enter no state, so the saved form is reused until one does. */
  #saved: SavedEntries | undefined;
  #savedFor: unknown;
  #contexts: DelayContexts | undefined;
  /** The removed work of the states that have not been entered again since the load. */
  #removed: { readonly node: AnyStateNode; readonly work: RemovedWork }[] | undefined;

  /** @param createdMs The time of the entries that happened before the machine was watched. */
  constructor(createdMs: number, label?: VersionLabel) {
    this.#label = label;
    this.#createdMs = createdMs;
  }

  /** Whether the saved form depends on the context, which an action may change in place. */
  get readsContext(): boolean {
    return this.#contexts !== undefined;
  }

  note(state: AnyStateNode, timeMs: number, context: unknown, changed?: readonly string[]): void {
    this.#enteredMs[state.order] = timeMs;
    this.#saved = undefined;
    this.#removed &&= this.#removed.filter(({ node }) => node !== state);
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
    this.#removed = saved.removed?.map((work) => ({ node: states[work.state]!, work }));
  }

  save(snapshot: AnyMachineSnapshot): SavedEntries {
    const { machine, value, context } = snapshot;
    const nodes = enteredStatesOf(snapshot);
    if (this.#saved === undefined || this.#savedFor !== nodes) {
      const states = activeStatesOf(machine.root, value);
      const entered = states.map(({ order }) => this.#enteredMs[order] ?? this.#createdMs);
      const declared = declaredBy(states);
      const removed = this.#removed
        ?.filter(({ node }) => states.includes(node))
        .map(({ node, work }) => ({ ...work, state: states.indexOf(node) }));
      const order = orderOf(snapshot);
      const { version, exportedAs } = this.#label ?? {};
      this.#saved = {
        entered,
        ...(declared && { declared }),
        ...(removed !== undefined && removed.length > 0 && { removed }),
        ...(version !== undefined && { version, ...(exportedAs && { exportedAs }) }),
        ...(order && { order }),
      };
      this.#savedFor = nodes;
    }
    const changedContext = this.#contexts?.changedIn(context, nodes);
    return changedContext === undefined ? this.#saved : { ...this.#saved, changedContext };
  }
}

type Context = Readonly<Record<string, unknown>>;

/**
 * Remembers the context with which each state computed its delays. After a deploy, a delay can be computed
 * again only from the properties that have not changed since.
 */
class DelayContexts {
  readonly #byState = new Map<
    AnyStateNode,
    { readonly context: Context; readonly changed: readonly string[] }
  >();

  /** @param changed The properties that had already changed when the actor was saved. */
  note(state: AnyStateNode, context: unknown, changed: readonly string[] = []): void {
    this.#byState.set(state, { context: (context ?? {}) as Context, changed });
  }

  /** Returns the properties that have changed for any of the active states, or undefined if there are none. */
  changedIn(current: Context | undefined, active: readonly AnyStateNode[]): string[] | undefined {
    const keys = new Set<string>();
    for (const [state, { context, changed }] of this.#byState) {
      if (!active.includes(state)) {
        this.#byState.delete(state);
        continue;
      }
      for (const key of changed) keys.add(key);
      for (const key in current) if (!Object.is(current[key], context[key])) keys.add(key);
    }
    return keys.size === 0 ? undefined : [...keys];
  }
}
