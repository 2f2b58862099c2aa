import { type Deadline, OUT_OF_MEMORY, OUT_OF_TIME } from '../verdict.ts';
import { type Dependency, DependencyGraph, type DependencyKind } from './dependency-graph.ts';
import { type RegisterKey, readersOf } from './versions.ts';

/**
 * `ordered` means that an acyclic version order exists. A graph means that every order has a cycle, and is an
 * example of one.
 */
export type ChoiceResult = 'ordered' | DependencyGraph | typeof OUT_OF_TIME | typeof OUT_OF_MEMORY;

interface Version {
  readonly name: string;
  readonly text: string;
  readonly writer: number;
  readonly readers: readonly number[];
}

/** Two versions of a register whose order is unknown. */
type Choice = readonly [Version, Version];

/** Approximate memory limit of the search, in bytes. */
const BYTES_MAX = 256 * 1024 * 1024;
const CHOICES_MAX = 2_000_000;
/** Approximate size of one dependency, in bytes. */
const EDGE_BYTES = 200;

/**
 * Searches for a version order of each register that keeps the known dependencies acyclic. This is the
 * polygraph problem (Papadimitriou, 1979). If one order of two versions creates a cycle, the opposite order
 * is forced. If both do, there is no solution. The remaining choices are resolved by backtracking.
 */
export function chooseVersions(
  graph: DependencyGraph,
  registers: readonly RegisterKey[],
  realTime: boolean,
  deadline: Deadline,
): ChoiceResult {
  const versions = registers.map(versionsOf);
  const order = graph.topologicalOrder();
  if (order === undefined) return graph;
  const pairs = versions.reduce((sum, { length }) => sum + length ** 2 / 2, 0);
  if (pairs > CHOICES_MAX || bytesFor(graph) > BYTES_MAX) return OUT_OF_MEMORY;
  const choices = versions.flatMap(choicesOf);
  return new Chooser(graph, versions, realTime, deadline).choose({
    graph,
    reach: Reachability.of(graph, order),
    choices,
  });
}

/** The number of dependencies in all graphs of {@link allVersionOrders} together. */
const ALL_ORDERS_EDGES_MAX = 100_000;

/** Yields the graph of every version order, or nothing if there are too many. */
export function* allVersionOrders(
  graph: DependencyGraph,
  registers: readonly RegisterKey[],
): Generator<DependencyGraph, void, undefined> {
  const versions = registers.map(versionsOf).filter(({ length }) => length > 1);
  const orders = versions
    .flatMap((ofKey) => [...ofKey.keys()])
    .reduce((product, index) => product * (index + 1), 1);
  if (orders * (graph.size + graph.edges) > ALL_ORDERS_EDGES_MAX) return;
  for (let order = 0; order < orders; order++) {
    const whole = graph.copy();
    // The number of an order is read in the factorial number system.
    let digits = order;
    for (const ofKey of versions) {
      const left = [...ofKey];
      for (let previous: Version | undefined; left.length > 0;) {
        const { length } = left;
        const [next] = left.splice(digits % length, 1) as [Version];
        digits = Math.floor(digits / length);
        if (previous !== undefined)
          for (const dependency of orderOf(previous, next, false)) whole.add(dependency);
        previous = next;
      }
    }
    yield whole;
  }
}

/** A partial solution: the dependencies so far and the remaining choices. */
interface PartialSolution {
  readonly graph: DependencyGraph;
  readonly reach: Reachability;
  readonly choices: readonly Choice[];
}

class Chooser {
  readonly #versions: readonly (readonly Version[])[];
  readonly #realTime: boolean;
  readonly #deadline: Deadline;
  readonly #copiesMax: number;
  #copies = 0;

  constructor(
    graph: DependencyGraph,
    versions: readonly (readonly Version[])[],
    realTime: boolean,
    deadline: Deadline,
  ) {
    this.#versions = versions;
    this.#realTime = realTime;
    this.#deadline = deadline;
    this.#copiesMax = BYTES_MAX / bytesFor(graph);
  }

  choose(partial: PartialSolution): ChoiceResult {
    const choices = this.#settle(partial);
    if (typeof choices === 'string' || choices instanceof DependencyGraph) return choices;
    const { graph, reach } = partial;
    const order = graph.topologicalOrder();
    if (order === undefined) return graph;
    const [choice] = choices;
    if (choice === undefined || hasNoCycle(graph, order, this.#versions)) return 'ordered';
    if (this.#copies >= this.#copiesMax) return OUT_OF_MEMORY;
    this.#copies += 1;
    const [a, b] = choice;
    const guess = { graph: graph.copy(), reach: reach.copy(), choices };
    this.#applyOrder(guess, a, b);
    const result = this.choose(guess);
    this.#copies -= 1;
    if (!isCyclic(result)) return result;
    this.#applyOrder(partial, b, a);
    return this.choose({ graph, reach, choices });
  }

  /** Applies all forced choices. Returns the remaining choices, or a cyclic graph if there is no solution. */
  #settle(partial: PartialSolution): readonly Choice[] | DependencyGraph | typeof OUT_OF_TIME {
    const { graph, reach } = partial;
    let left = partial.choices;
    for (;;) {
      const undecided: Choice[] = [];
      for (const [a, b] of left) {
        if (this.#deadline()) return OUT_OF_TIME;
        const ab = leadsToCycle(reach, a, b);
        const ba = leadsToCycle(reach, b, a);
        if (ab && ba) {
          for (const dependency of orderOf(a, b, this.#realTime)) graph.add(dependency);
          return graph;
        }
        if (ab) this.#applyOrder(partial, b, a);
        else if (ba) this.#applyOrder(partial, a, b);
        else undecided.push([a, b]);
      }
      if (undecided.length === left.length) return undecided;
      left = undecided;
    }
  }

  #applyOrder({ graph, reach }: PartialSolution, first: Version, second: Version): void {
    for (const dependency of orderOf(first, second, this.#realTime)) {
      const { from, to } = dependency;
      if (from === to || reach.has(from, to)) continue;
      graph.add(dependency);
      reach.add(from, to);
    }
  }
}

/** Estimates the memory used by a graph and its reachability matrix, in bytes. */
function bytesFor(graph: DependencyGraph): number {
  return Reachability.bytesFor(graph.size) + graph.edges * EDGE_BYTES;
}

function isCyclic(result: ChoiceResult): result is DependencyGraph {
  return result instanceof DependencyGraph;
}

/**
 * Returns whether the graph stays acyclic when versions are ordered like the transactions that wrote them.
 */
function hasNoCycle(
  graph: DependencyGraph,
  order: readonly number[],
  versions: readonly (readonly Version[])[],
): boolean {
  const positions = new Map(order.map((transaction, position) => [transaction, position]));
  const whole = graph.copy();
  for (const ofKey of versions) {
    const inOrder = ofKey.toSorted((a, b) => positions.get(a.writer)! - positions.get(b.writer)!);
    for (const [index, version] of inOrder.entries()) {
      const next = inOrder[index + 1];
      if (next === undefined) continue;
      for (const dependency of orderOf(version, next, false)) whole.add(dependency);
    }
  }
  return whole.topologicalOrder() !== undefined;
}

function versionsOf({ name, visits }: RegisterKey): Version[] {
  const readers = readersOf(visits);
  return visits.flatMap(({ written, transaction }) =>
    written === undefined
      ? []
      : [{ name, text: written, writer: transaction, readers: readers.get(written) ?? [] }],
  );
}

/** Returns all pairs of versions with at least one reader. The order of unread versions does not matter. */
function choicesOf(versions: readonly Version[]): Choice[] {
  return versions.flatMap((a, index) =>
    versions
      .slice(index + 1)
      .filter((b) => a.readers.length + b.readers.length > 0)
      .map((b): Choice => [a, b]),
  );
}

/** Yields the dependencies implied by ordering `first` before `second`. */
function* orderOf(
  first: Version,
  second: Version,
  realTime: boolean,
): Generator<Dependency, void, undefined> {
  const dependency = (from: number, kind: DependencyKind, verb: string): Dependency => ({
    from,
    to: second.writer,
    kind,
    realTime,
    explain: (a, b) =>
      `${b} wrote ${second.text} to ${first.name} after ${a} ${verb} ${first.text}: the opposite order also forms a cycle`,
  });
  yield dependency(first.writer, 'ww', 'wrote');
  for (const reader of first.readers) yield dependency(reader, 'rw', 'read');
}

function leadsToCycle(reach: Reachability, first: Version, second: Version): boolean {
  const after = second.writer;
  return (
    reach.has(after, first.writer) ||
    first.readers.some((reader) => reader !== after && reach.has(after, reader))
  );
}

/** The transitive closure of an acyclic graph. */
export class Reachability {
  readonly #size: number;
  readonly #words: number;
  /** One row of bits per transaction, marking the transactions reachable from it. */
  readonly #rows: Uint32Array;

  private constructor(size: number, rows: Uint32Array) {
    this.#size = size;
    this.#words = wordsFor(size);
    this.#rows = rows;
  }

  /** Computes the closure. `order` must be a topological order of the graph. */
  static of(graph: DependencyGraph, order: readonly number[]): Reachability {
    const reach = new Reachability(graph.size, new Uint32Array(graph.size * wordsFor(graph.size)));
    for (const at of order.toReversed()) for (const to of graph.after(at)) reach.#join(at, to);
    return reach;
  }

  static bytesFor(size: number): number {
    return size * wordsFor(size) * Uint32Array.BYTES_PER_ELEMENT;
  }

  copy(): Reachability {
    return new Reachability(this.#size, this.#rows.slice());
  }

  has(from: number, to: number): boolean {
    return (this.#rows[from * this.#words + (to >>> 5)]! & (1 << (to & 31))) !== 0;
  }

  add(from: number, to: number): void {
    if (this.has(from, to)) return;
    for (let other = 0; other < this.#size; other++) {
      if (other === from || this.has(other, from)) this.#join(other, to);
    }
  }

  /** Marks `to`, and everything reachable from it, as reachable from `from`. */
  #join(from: number, to: number): void {
    const [row, other] = [from * this.#words, to * this.#words];
    for (let word = 0; word < this.#words; word++) this.#rows[row + word]! |= this.#rows[other + word]!;
    this.#rows[row + (to >>> 5)]! |= 1 << (to & 31);
  }
}

function wordsFor(size: number): number {
  return (size + 31) >>> 5;
}
