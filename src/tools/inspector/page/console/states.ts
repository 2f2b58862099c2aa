/* Relates state values, which may come from an earlier version of a machine, to its chart. */
import type { StateValue } from 'xstate';
import type { ChartState } from '../../../../../actors/core/inspection/chart.ts';
import type { ActorGroup } from '../../api/operator.ts';

/** The keys that lead from the root to a state. */
export type KeyPath = readonly string[];

export interface Tally {
  readonly total: number;
  readonly failed: number;
}

export interface StateCounts {
  /** By state id. */
  readonly known: ReadonlyMap<string, Tally>;
  /** The leaf states that the chart lacks, by their path as JSON. */
  readonly unknown: ReadonlyMap<string, Tally>;
}

export function leavesOf(value: StateValue | undefined): KeyPath[] {
  if (typeof value === 'string') return [[value]];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const leaves = leavesOf(inner);
    return leaves.length === 0 ? [[key]] : leaves.map((leaf) => [key, ...leaf]);
  });
}

export function stateText(value: StateValue | undefined): string {
  if (value === undefined) return 'not initialized';
  return leavesOf(value)
    .map((leaf) => leaf.join('.'))
    .join(', ');
}

export function stateAt(chart: ChartState | undefined, path: KeyPath): ChartState | undefined {
  return path.reduce((state, key) => state?.states.find((inner) => inner.key === key), chart);
}

export function pathTo(state: ChartState, id: string): KeyPath | undefined {
  if (state.id === id) return [];
  for (const inner of state.states) {
    const path = pathTo(inner, id);
    if (path !== undefined) return [inner.key, ...path];
  }
  return undefined;
}

/** Parses a path from the URL. Returns the root's path if the text is not a path. */
export function parsePath(text = '[]'): KeyPath {
  try {
    const path: unknown = JSON.parse(text);
    return Array.isArray(path) ? path.map(String) : [];
  } catch {
    return [];
  }
}

/** Returns the `matches` filter for a state. Unlike a dotted path, it is unambiguous for any key. */
export function matchesOf(path: KeyPath): StateValue | undefined {
  if (path.length === 0) return undefined;
  return path.reduceRight<StateValue>((inner, key) => ({ [key]: inner }), {});
}

/** Returns the ids of the active states, including their ancestors. */
export function activeIds(chart: ChartState | undefined, value: StateValue | undefined): Set<string> {
  if (chart === undefined || value === undefined) return new Set();
  const states = leavesOf(value).flatMap((leaf) =>
    leaf.map((_, end) => stateAt(chart, leaf.slice(0, end + 1))),
  );
  return new Set([chart, ...states].flatMap((state) => state?.id ?? []));
}

/** Counts each actor once in each of its active states, however many regions of that state are active. */
export function countStates(chart: ChartState | undefined, groups: readonly ActorGroup[]): StateCounts {
  const [known, unknown] = [new Map<string, Tally>(), new Map<string, Tally>()];
  for (const { value, status, count } of groups) {
    const add = (tallies: Map<string, Tally>, name: string) => {
      const { total = 0, failed = 0 } = tallies.get(name) ?? {};
      tallies.set(name, { total: total + count, failed: failed + (status === 'error' ? count : 0) });
    };
    for (const id of activeIds(chart, value)) add(known, id);
    for (const leaf of leavesOf(value))
      if (stateAt(chart, leaf) === undefined) add(unknown, JSON.stringify(leaf));
  }
  return { known, unknown };
}

/** Returns the event types that an operator can send, each with whether one of the `active` states handles it. */
export function eventTypesOf(chart: ChartState, active: ReadonlySet<string>): Map<string, boolean> {
  const types = new Map<string, boolean>();
  const visit = ({ id, transitions, states }: ChartState) => {
    for (const { trigger, on } of transitions)
      if (trigger === 'event' && !/\*$|^xstate\./.test(on)) types.set(on, types.get(on) || active.has(id));
    for (const inner of states) visit(inner);
  };
  visit(chart);
  return types;
}
