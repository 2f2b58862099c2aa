import type { MachineCharts } from '../../api/machine-charts.ts';
import type { JsonDescription } from '../../api/operator.ts';
import { UNNAMED_MACHINE } from '../../drawing/timer-text.ts';

export type MachineChart = MachineCharts['charts'][number];

/** Marks the charts as those of a user's machines, and titles a machine that has no id with its name. */
export function hostedCharts({ machines, charts }: MachineCharts): MachineCharts {
  const names = [machines, ...charts.map(({ children }) => children)].flatMap(Object.entries);
  const nameOf = (index: number): string | undefined =>
    names.find(([name, named]) => named === index && !name.startsWith('xstate.'))?.[0];
  return {
    machines,
    charts: charts.map(({ chart, ...others }, index) => {
      const key = chart.key === UNNAMED_MACHINE ? (nameOf(index) ?? chart.key) : chart.key;
      return { chart: { ...chart, key, isHosted: true }, ...others };
    }),
  };
}

export function machineChart(all: MachineCharts, machine: string): MachineChart | undefined {
  return chartIn(all, all.machines, machine);
}

/** Returns the chart of each child of an actor, in the order of `invocations`, where parents precede children. */
export function childCharts(all: MachineCharts, actor: JsonDescription): (MachineChart | undefined)[] {
  const byPath = new Map([['[]', machineChart(all, actor.machine)]]);
  return actor.invocations.map(({ path, src }) => {
    const parent = byPath.get(JSON.stringify(path.slice(0, -1)));
    const chart = parent && src !== undefined ? chartIn(all, parent.children, src) : undefined;
    byPath.set(JSON.stringify(path), chart);
    return chart;
  });
}

function chartIn(
  { charts }: MachineCharts,
  indexes: MachineChart['children'],
  name: string,
): MachineChart | undefined {
  return Object.hasOwn(indexes, name) ? charts[indexes[name]!] : undefined;
}
