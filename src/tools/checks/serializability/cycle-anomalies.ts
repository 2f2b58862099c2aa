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
  problem: CycleProblem,
): Generator<CycleAnomaly, void, undefined> {
  const { history, operations, realTime } = problem;
  let hasFound = false;
  for (const cycleClass of CLASSES) {
    // A G2 cycle adds no information once a more severe cycle has been found.
    if (cycleClass.name === 'G2' && hasFound) return;
    let found = findCycle(graph, cycleClass, problem, false);
    if (realTime) found ??= findRealTimeCycle(graph, cycleClass, problem);
    if (found === undefined) continue;
    hasFound = true;
    yield violation(history, operations, found.cycle, found.name, found.title);
  }
}

interface NamedCycle extends Pick<CycleClass, 'name' | 'title'> {
  readonly cycle: readonly Dependency[];
}

/** Finds a cycle of one class, and gives it the most specific name that applies. */
function findCycle(
  graph: DependencyGraph,
  { name, title, first, rest }: CycleClass,
  { deadline, lostUpdate }: CycleProblem,
  realTime: boolean,
): NamedCycle | undefined {
  const route: Route = { kinds: new Set(realTime ? [...rest, 'rt'] : rest), realTime };
  const cycle = graph.cycle({ kinds: new Set(first), realTime }, route, deadline);
  if (cycle === undefined) {
    if (name !== 'G-single' || lostUpdate === undefined) return undefined;
    return { name, title: 'a lost update', cycle: lostUpdate };
  }
  const nonadjacent = name === 'G2' ? nonadjacentCycle(graph, route, deadline) : undefined;
  return nonadjacent === undefined ? { name, title, cycle } : { ...NONADJACENT, cycle: nonadjacent };
}

function findRealTimeCycle(
  graph: DependencyGraph,
  cycleClass: CycleClass,
  problem: CycleProblem,
): NamedCycle | undefined {
  const found = findCycle(graph, cycleClass, problem, true);
  if (found === undefined) return undefined;
  return { name: `${found.name}-realtime`, title: `${found.title} and real time`, cycle: found.cycle };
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
