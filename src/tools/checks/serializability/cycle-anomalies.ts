import { describe } from '../drawing.ts';
import type { History, Operation } from '../history.ts';
import type { Anomaly, Deadline } from '../verdict.ts';
import { type Dependency, DependencyGraph, type DependencyKind, type Route } from './dependency-graph.ts';

/** A dependency cycle: each transaction must precede the next, so no serial order exists. */
export interface CycleAnomaly extends Anomaly {
  readonly cycle: readonly {
    readonly kind: DependencyKind;
    readonly from: Operation;
    readonly to: Operation;
  }[];
}

interface CycleClass {
  readonly name: string;
  readonly title: string;
  /** The cycle contains at least one dependency of these kinds. */
  readonly first: readonly DependencyKind[];
  /** All other dependencies in the cycle are of these kinds. */
  readonly rest: readonly DependencyKind[];
}

/** The anomaly classes of Adya (1999), most severe first. */
const CLASSES: readonly CycleClass[] = [
  { name: 'G0', title: 'a cycle of writes', first: ['ww'], rest: ['ww'] },
  { name: 'G1c', title: 'a cycle of information', first: ['wr'], rest: ['ww', 'wr'] },
  { name: 'G-single', title: 'a cycle with one anti-dependency', first: ['rw'], rest: ['ww', 'wr'] },
  { name: 'G2', title: 'a cycle of anti-dependencies', first: ['rw'], rest: ['ww', 'wr', 'rw'] },
];

/** Elle's name for the part of G2 that snapshot isolation forbids (Cerone and Gotsman, 2016), such as a long fork. */
const NONADJACENT = {
  name: 'G-nonadjacent',
  title: 'a cycle in which no two anti-dependencies are adjacent',
};

/** The names of all cycle anomalies, most severe first. */
export const CYCLE_NAMES: readonly string[] = ['', '-realtime'].flatMap((suffix) =>
  ['G0', 'G1c', 'G-single', NONADJACENT.name, 'G2'].map((name) => name + suffix),
);

/** The transactions whose dependencies are searched for cycles. */
export interface CycleProblem {
  readonly history: History;
  readonly operations: readonly Operation[];
  readonly realTime: boolean;
  readonly deadline: Deadline;
  /** The cycle of a lost update. The graph lacks it if no read shows which of the two writes came first. */
  readonly lostUpdate?: readonly Dependency[] | undefined;
}

/** Yields one short cycle for each anomaly class that occurs. */
export function* cycleAnomalies(
  graph: DependencyGraph,
  { history, operations, realTime, deadline, lostUpdate }: CycleProblem,
): Generator<CycleAnomaly, void, undefined> {
  let found = 0;
  for (const cycleClass of CLASSES) {
    const { name, first, rest } = cycleClass;
    // A G2 cycle adds no information once a more severe cycle has been found.
    if (name === 'G2' && found > 0) return;
    for (const withRealTime of realTime ? [false, true] : [false]) {
      const route = {
        kinds: new Set(withRealTime ? [...rest, 'rt' as const] : rest),
        realTime: withRealTime,
      };
      let cycle = graph.cycle({ kinds: new Set(first), realTime: withRealTime }, route, deadline);
      let named: Pick<CycleClass, 'name' | 'title'> = cycleClass;
      if (name === 'G-single' && cycle === undefined && lostUpdate !== undefined)
        [cycle, named] = [lostUpdate, { name, title: 'a lost update' }];
      if (cycle === undefined) continue;
      const nonadjacent = name === 'G2' ? nonadjacentCycle(graph, route, deadline) : undefined;
      if (nonadjacent !== undefined) [cycle, named] = [nonadjacent, NONADJACENT];
      found += 1;
      yield withRealTime
        ? violation(history, operations, cycle, `${named.name}-realtime`, `${named.title} and real time`)
        : violation(history, operations, cycle, named.name, named.title);
      break;
    }
  }
}

/**
 * Searches a graph with two vertices for each transaction. Anti-dependencies lead to the odd vertex, and none
 * leaves it.
 */
function nonadjacentCycle(
  graph: DependencyGraph,
  route: Route,
  deadline: Deadline,
): Dependency[] | undefined {
  const split = new DependencyGraph(2 * graph.size);
  for (let at = 0; at < graph.size; at++) {
    for (const kind of route.kinds) {
      for (const dependency of graph.from(at, { ...route, kinds: new Set([kind]) })) {
        const to = 2 * dependency.to + Number(kind === 'rw');
        for (const from of kind === 'rw' ? [2 * at] : [2 * at, 2 * at + 1])
          split.add({ ...dependency, from, to });
      }
    }
  }
  const cycle = split.cycle({ ...route, kinds: new Set(['rw']) }, route, deadline);
  return cycle?.map((dependency) => ({ ...dependency, from: dependency.from >> 1, to: dependency.to >> 1 }));
}

function violation(
  history: History,
  operations: readonly Operation[],
  cycle: readonly Dependency[],
  name: string,
  title: string,
): CycleAnomaly {
  const members = cycle.map(({ from }) => from);
  const names = new Map(members.map((member, index) => [member, `T${index + 1}`]));
  const nameOf = (member: number) => names.get(member)!;
  const arrows = cycle.map(({ from, to, kind }) => `  ${nameOf(from)} ──${kind}──▶ ${nameOf(to)}  `);
  const drawing = [
    `${name}: ${title}; each transaction must precede the next, and the last must precede the first:`,
    ...members.map((member) => `  ${nameOf(member)}  ${describe(history, operations[member]!)}`),
    '',
    ...cycle.map(({ from, to, explain }, index) => `${arrows[index]}${explain(nameOf(from), nameOf(to))}`),
  ].join('\n');
  return {
    name,
    operations: members.map((member) => operations[member]!),
    drawing,
    cycle: cycle.map(({ kind, from, to }) => ({ kind, from: operations[from]!, to: operations[to]! })),
  };
}
