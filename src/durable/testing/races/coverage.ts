import type { AnyStateMachine, AnyTransitionDefinition } from 'xstate';
import {
  type Chart,
  type ChartState,
  chartOf,
  transitionsFrom,
} from '../../../../actors/core/inspection/chart.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import type { UncoveredTransition } from './types.ts';

/** Records the transitions that the runs of a test take, in all copies and versions of the machines. */
export class Coverage {
  /** The latest version of each machine. */
  readonly charts = new Map<string, Chart>();
  readonly #all = new Map<string, UncoveredTransition>();
  readonly #taken = new Set<string>();
  /** By the config of a machine, which its copies share: the keys of its transitions, by machine name and state. */
  readonly #keys = new WeakMap<object, Map<string, string[]>>();

  get uncovered(): UncoveredTransition[] {
    return [...this.#all].flatMap(([key, transition]) =>
      this.#taken.has(key) || transition.machine === SCHEDULE_MACHINE ? [] : transition,
    );
  }

  /** Returns the keys of the machine's transitions. */
  add(name: string, machine: AnyStateMachine): ReadonlyMap<string, string[]> {
    const keys = this.#keys.get(machine.config) ?? new Map<string, string[]>();
    if (keys.has(`${name} ${machine.root.id}`)) return keys;
    const chart = chartOf(machine);
    this.charts.set(name, chart);
    this.#keys.set(machine.config, keys);
    this.#addState(name, chart, keys);
    return keys;
  }

  take(name: string, transition: AnyTransitionDefinition): void {
    const { source } = transition;
    const keys = this.add(name, source.machine).get(`${name} ${source.id}`)!;
    this.#taken.add(keys[transitionsFrom(source).indexOf(transition)]!);
  }

  #addState(
    machine: string,
    { id: from, transitions, states }: ChartState,
    keys: Map<string, string[]>,
  ): void {
    const own: string[] = [];
    for (const { trigger, label, guard, target: to } of transitions) {
      const on = trigger === 'event' ? label : `${trigger} ${label}`.trim();
      const transition = { machine, from, on, ...(guard && { guard }), ...(to && { to }) };
      const text = JSON.stringify(transition);
      // Transitions with inline guards may look the same.
      own.push(`${text} ${own.filter((key) => key.startsWith(text)).length}`);
      this.#all.set(own.at(-1)!, transition);
    }
    keys.set(`${machine} ${from}`, own);
    for (const state of states) this.#addState(machine, state, keys);
  }
}
