import type { AnyStateMachine, AnyTransitionDefinition } from 'xstate';
import {
  type Chart,
  type ChartState,
  chartOf,
  transitionsFrom,
} from '../../../../actors/core/inspection/chart.ts';
import type { UncoveredTransition } from './types.ts';

/** Records the transitions that the runs of a test take. Each run has its own copies of the machines. */
export class Coverage {
  readonly charts = new Map<string, Chart>();
  readonly #taken = new Set<string>();

  get uncovered(): UncoveredTransition[] {
    return [...this.charts].flatMap(([machine, chart]) => this.#uncoveredIn(machine, chart));
  }

  add(name: string, machine: AnyStateMachine): void {
    if (!this.charts.has(name)) this.charts.set(name, chartOf(machine));
  }

  take(name: string, transition: AnyTransitionDefinition): void {
    const { source } = transition;
    this.add(name, source.machine);
    this.#taken.add(`${name} ${source.id} ${transitionsFrom(source).indexOf(transition)}`);
  }

  #uncoveredIn(machine: string, { id: from, transitions, states }: ChartState): UncoveredTransition[] {
    const own = transitions
      .filter((_, index) => !this.#taken.has(`${machine} ${from} ${index}`))
      .map(({ trigger, label, guard, target: to }) => {
        const on = trigger === 'event' ? label : `${trigger} ${label}`.trim();
        return { machine, from, on, ...(guard && { guard }), ...(to && { to }) };
      });
    return [...own, ...states.flatMap((state) => this.#uncoveredIn(machine, state))];
  }
}
