import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { type Chart, chartOf } from '../../../../actors/core/inspection/chart.ts';
import { functionOf } from '../../../durable/logic/steps/definition.ts';

/** Machines refer to their charts by index, because a machine can be its own descendant. */
export interface MachineCharts {
  /** The index of the chart of each exported machine. */
  readonly machines: Readonly<Record<string, number>>;
  readonly charts: readonly {
    readonly chart: Chart;
    /** Set for a durable function, whose steps are not on its chart. */
    readonly isFunction?: true;
    /** The index of the chart of each child machine, by the `src` of its invocations. */
    readonly children: Readonly<Record<string, number>>;
  }[];
}

/** Returns the charts of the machines, and of the machines that they name in `actors` or invoke inline. */
export function machineChartsOf(exported: Readonly<Record<string, AnyStateMachine>>): MachineCharts {
  const indexes = new Map<AnyStateMachine, number>();
  const indexesOf = (named: readonly (readonly [string, unknown])[]) =>
    Object.fromEntries(
      named.flatMap(([name, logic]) => {
        if (!isMachine(logic)) return [];
        if (!indexes.has(logic)) indexes.set(logic, indexes.size);
        return [[name, indexes.get(logic)!]];
      }),
    );
  const machines = indexesOf(Object.entries(exported));
  // The iterator also visits the children that are added on the way.
  const charts = Array.from(indexes.keys(), (machine) => ({
    chart: chartOf(machine),
    ...(functionOf(machine) && { isFunction: true as const }),
    children: indexesOf([...Object.entries(machine.implementations.actors), ...invokedBy(machine.root)]),
  }));
  return { machines, charts };
}

/** XState gives inline logic a generated name, and keeps the logic itself only in the configuration. */
function invokedBy(node: AnyStateNode): (readonly [string, unknown])[] {
  const configs = [node.config.invoke ?? []].flat();
  return [
    ...node.invoke.map(({ src }, index) => [String(src), configs[index]?.src] as const),
    ...Object.values<AnyStateNode>(node.states).flatMap(invokedBy),
  ];
}

function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof logic === 'object' && logic !== null && 'root' in logic && 'implementations' in logic;
}
