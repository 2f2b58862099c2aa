import { Heap } from 'heap-js';
import type { Deadline } from '../verdict.ts';

/**
 * The reason why transaction A must precede transaction B (Adya, 1999):
 *
 * - `ww`: A wrote the version that B replaced.
 * - `wr`: A wrote the version that B read.
 * - `rw`: A read the version that B replaced (an anti-dependency).
 * - `rt`: A completed before B was invoked.
 */
export type DependencyKind = 'ww' | 'wr' | 'rw' | 'rt';

export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: DependencyKind;
  /** Whether the dependency holds only if the order must respect real time. */
  readonly realTime: boolean;
  /** Describes the dependency in a sentence, given the names of both transactions. */
  readonly explain: (from: string, to: string) => string;
}

/** Selects the dependencies that a traversal follows. */
export interface Route {
  readonly kinds: ReadonlySet<DependencyKind>;
  /** Whether to also follow dependencies that hold only in real time. */
  readonly realTime: boolean;
}

/** A directed graph of dependencies between numbered transactions. */
export class DependencyGraph {
  readonly size: number;
  readonly #out: Map<number, Dependency[]>[];
  #edges = 0;

  constructor(size: number) {
    this.size = size;
    this.#out = Array.from({ length: size }, () => new Map());
  }

  /** The number of dependencies. */
  get edges(): number {
    return this.#edges;
  }

  /** Adds a dependency, unless the two transactions already have one of the same kind. */
  add(dependency: Dependency): void {
    const { from, to, kind, realTime } = dependency;
    if (from === to) return;
    const known = this.#out[from]!.get(to);
    if (known === undefined) this.#out[from]!.set(to, [dependency]);
    else if (known.every((other) => other.kind !== kind || other.realTime !== realTime))
      known.push(dependency);
    else return;
    this.#edges += 1;
  }

  *from(transaction: number, { kinds, realTime }: Route): Generator<Dependency, void, undefined> {
    for (const dependencies of this.#out[transaction]!.values()) {
      const dependency = dependencies.find((known) => kinds.has(known.kind) && (realTime || !known.realTime));
      if (dependency !== undefined) yield dependency;
    }
  }

  copy(): DependencyGraph {
    const copy = new DependencyGraph(this.size);
    for (const out of this.#out)
      for (const dependencies of out.values()) for (const dependency of dependencies) copy.add(dependency);
    return copy;
  }

  /**
   * Returns a topological order that breaks ties by transaction number, or undefined if the graph has a
   * cycle.
   */
  topologicalOrder(): readonly number[] | undefined {
    const waitsFor = new Int32Array(this.size);
    for (const out of this.#out) for (const to of out.keys()) waitsFor[to]! += 1;
    const ready = new Heap<number>((a, b) => a - b);
    for (let at = 0; at < this.size; at++) if (waitsFor[at] === 0) ready.push(at);
    const order: number[] = [];
    for (let at = ready.pop(); at !== undefined; at = ready.pop()) {
      order.push(at);
      for (const to of this.#out[at]!.keys()) if (--waitsFor[to]! === 0) ready.push(to);
    }
    return order.length === this.size ? order : undefined;
  }

  /** Returns the transactions that depend directly on `transaction`. */
  after(transaction: number): Iterable<number> {
    return this.#out[transaction]!.keys();
  }

  /** Finds a short cycle whose first dependency matches `first` and whose other dependencies match `rest`. */
  cycle(first: Route, rest: Route, deadline: Deadline): readonly Dependency[] | undefined {
    const components = this.#components({
      kinds: new Set([...first.kinds, ...rest.kinds]),
      realTime: first.realTime || rest.realTime,
    });
    let best: readonly Dependency[] | undefined;
    let tries = 0;
    for (let from = 0; from < this.size; from++) {
      for (const start of this.from(from, first)) {
        if (components[start.from] !== components[start.to]) continue;
        const back = this.#path(start.to, start.from, rest, components);
        if (back !== undefined && (best === undefined || back.length + 1 < best.length))
          best = [start, ...back];
        if (best !== undefined && (best.length === 2 || ++tries > TRIES_MAX)) return best;
        if (deadline()) return best;
      }
    }
    return best;
  }

  /** Finds the shortest path within one strongly connected component. */
  #path(start: number, end: number, route: Route, components: Int32Array): Dependency[] | undefined {
    const reachedBy = new Map<number, Dependency>();
    const queue = [start];
    for (const here of queue) {
      for (const dependency of this.from(here, route)) {
        const { to } = dependency;
        if (components[to] !== components[start] || to === start || reachedBy.has(to)) continue;
        reachedBy.set(to, dependency);
        if (to === end) return backwards(reachedBy, end, start);
        queue.push(to);
      }
    }
    return undefined;
  }

  /** Returns the number of each transaction's strongly connected component. */
  #components(route: Route): Int32Array {
    const search = new ComponentSearch(this.size, (at) => this.from(at, route));
    for (let root = 0; root < this.size; root++) search.visit(root);
    return search.components;
  }
}

const UNSET = -1;

/** Finds strongly connected components (Tarjan, 1972). It uses no recursion, which a long history would overflow. */
class ComponentSearch {
  readonly components: Int32Array;
  readonly #edgesFrom: (vertex: number) => Iterator<Dependency, void>;
  /** The order in which the search entered the vertices. */
  readonly #order: Int32Array;
  /** For each vertex, the lowest order of an open vertex that it is known to reach. */
  readonly #low: Int32Array;
  /** The entered vertices that have no component yet. */
  readonly #open: number[] = [];
  /** The path from the root to the current vertex, with the edges that remain to be followed. */
  readonly #path: { readonly vertex: number; readonly edges: Iterator<Dependency, void> }[] = [];
  #nextOrder = 0;
  #nextComponent = 0;

  constructor(size: number, edgesFrom: (vertex: number) => Iterator<Dependency, void>) {
    this.components = new Int32Array(size).fill(UNSET);
    this.#edgesFrom = edgesFrom;
    this.#order = new Int32Array(size).fill(UNSET);
    this.#low = new Int32Array(size);
  }

  /** Assigns a component to every vertex that `root` reaches. */
  visit(root: number): void {
    if (this.#order[root] !== UNSET) return;
    this.#enter(root);
    for (let last = this.#path.at(-1); last !== undefined; last = this.#path.at(-1)) {
      const edge = last.edges.next();
      if (edge.done === true) this.#leave(last.vertex);
      else this.#follow(last.vertex, edge.value.to);
    }
  }

  #enter(vertex: number): void {
    this.#order[vertex] = this.#nextOrder;
    this.#low[vertex] = this.#nextOrder;
    this.#nextOrder += 1;
    this.#open.push(vertex);
    this.#path.push({ vertex, edges: this.#edgesFrom(vertex) });
  }

  #follow(from: number, to: number): void {
    if (this.#order[to] === UNSET) this.#enter(to);
    else if (this.components[to] === UNSET) this.#lower(from, this.#order[to]!);
  }

  #leave(vertex: number): void {
    this.#path.pop();
    const parent = this.#path.at(-1);
    if (parent !== undefined) this.#lower(parent.vertex, this.#low[vertex]!);
    if (this.#low[vertex] !== this.#order[vertex]) return;
    const members = this.#open.splice(this.#open.lastIndexOf(vertex));
    for (const member of members) this.components[member] = this.#nextComponent;
    this.#nextComponent += 1;
  }

  #lower(vertex: number, order: number): void {
    this.#low[vertex] = Math.min(this.#low[vertex]!, order);
  }
}

/** After the first cycle is found, this many more paths are tried in search of a shorter one. */
const TRIES_MAX = 200;

function backwards(reachedBy: ReadonlyMap<number, Dependency>, end: number, start: number): Dependency[] {
  const path: Dependency[] = [];
  for (let at = end; at !== start;) {
    const dependency = reachedBy.get(at)!;
    path.push(dependency);
    at = dependency.from;
  }
  return path.reverse();
}
