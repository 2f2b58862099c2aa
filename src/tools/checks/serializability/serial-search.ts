import { BacktrackingSearch, type Branch, type SearchResult, UnplacedQueue } from '../backtracking-search.ts';
import type { Deadline } from '../verdict.ts';
import type { DependencyGraph } from './dependency-graph.ts';
import { NO_VERSION, type RegisterKey, readersOf, type Span } from './versions.ts';

export interface SerialResult {
  readonly result: SearchResult;
  /** If no order exists: the transactions that could not be placed next after the longest prefix found. */
  readonly stuck: readonly number[];
}

/**
 * Searches for a serial order of transactions that respects real time and the dependencies, and in which
 * every transaction reads the current version of each register. Values are unique, so a version is never
 * replaced while one of its readers is still unplaced. The set of placed transactions therefore determines
 * the configuration.
 */
export function searchSerialOrder(
  graph: DependencyGraph,
  spans: readonly Span[],
  registers: readonly RegisterKey[],
  deadline: Deadline,
): SerialResult {
  return new SerialSearch(graph, spans, registers, deadline).run();
}

interface Version {
  /** The number of unplaced transactions that read this version. */
  pending: number;
  /** The invocation time of this version's last reader. */
  readonly lastReader: number;
}

interface Write {
  readonly register: Register;
  readonly version: Version;
  /** Whether the transaction read the version that it replaces. */
  readonly replacesRead: boolean;
}

interface Register {
  current: Version;
  /** The transactions that write this register, in completion order. */
  readonly writers: UnplacedQueue;
}

interface Point extends Branch {
  readonly trail: number;
  readonly prefix: number;
}

class SerialSearch extends BacktrackingSearch<Point> {
  readonly #graph: DependencyGraph;
  readonly #spans: readonly Span[];
  /** Completed transactions first and pending ones last, each group in invocation order. */
  readonly #order: readonly number[];
  readonly #completedCount: number;
  readonly #waitsFor: Int32Array;
  readonly #reads: readonly Version[][];
  readonly #writes: readonly Write[][];
  readonly #trail: { readonly transaction: number; readonly replaced: readonly Version[] }[] = [];
  #prefix = 0;
  #furthest = 0;
  #stuck: readonly number[] = [];

  constructor(
    graph: DependencyGraph,
    spans: readonly Span[],
    registers: readonly RegisterKey[],
    deadline: Deadline,
  ) {
    super(spans.length, deadline);
    this.#graph = graph;
    this.#spans = spans;
    const all = spans.map((_span, index) => index).sort((a, b) => spans[a]!.invoked - spans[b]!.invoked);
    const isCompleted = (index: number) => spans[index]!.completed < Number.POSITIVE_INFINITY;
    this.#order = [...all.filter(isCompleted), ...all.filter((index) => !isCompleted(index))];
    this.#completedCount = all.filter(isCompleted).length;
    this.#waitsFor = new Int32Array(spans.length);
    for (const from of all) for (const to of graph.after(from)) this.#waitsFor[to]! += 1;
    this.#reads = spans.map(() => []);
    this.#writes = spans.map(() => []);
    for (const register of registers) this.#addRegister(register);
  }

  run(): SerialResult {
    const result = this.search();
    return { result, stuck: result === 'none' ? this.#stuck : [] };
  }

  protected override get isComplete(): boolean {
    return this.#trail.length === this.#order.length;
  }

  #addRegister({ visits }: RegisterKey): void {
    const readers = readersOf(visits);
    const versionOf = (version: string): Version => {
      const ofVersion = readers.get(version) ?? [];
      const lastReader = ofVersion.reduce((last, reader) => Math.max(last, this.#spans[reader]!.invoked), -1);
      return { pending: ofVersion.length, lastReader };
    };
    const initial = versionOf(NO_VERSION);
    const versions = new Map([[NO_VERSION, initial]]);
    const writers: number[] = [];
    for (const { transaction, written } of visits) {
      if (written === undefined) continue;
      versions.set(written, versionOf(written));
      writers.push(transaction);
    }
    writers.sort((a, b) => this.#spans[a]!.completed - this.#spans[b]!.completed);
    const register: Register = { current: initial, writers: new UnplacedQueue(writers, this.placed) };
    for (const { transaction, read, written } of visits) {
      const seen = read === undefined ? undefined : versions.get(read);
      if (seen !== undefined) this.#reads[transaction]!.push(seen);
      if (written === undefined) continue;
      const version = versions.get(written)!;
      this.#writes[transaction]!.push({ register, version, replacesRead: seen !== undefined });
    }
  }

  protected override branch(): Point {
    const open = [...this.#open()];
    const candidates = open
      .filter((transaction) => this.#canPlace(transaction))
      .sort((a, b) => this.#spans[a]!.completed - this.#spans[b]!.completed);
    if (candidates.length === 0 && this.#trail.length >= this.#furthest) {
      this.#furthest = this.#trail.length;
      this.#stuck = open;
    }
    return { candidates, next: 0, trail: this.#trail.length, prefix: this.#prefix };
  }

  /** Yields the remaining transactions that were invoked before any remaining transaction completed. */
  *#open(): Generator<number, void, undefined> {
    let end = Number.POSITIVE_INFINITY;
    for (const [from, to] of [
      [this.#prefix, this.#completedCount],
      [this.#completedCount, this.#order.length],
    ] as const) {
      for (let place = from; place < to; place++) {
        const transaction = this.#order[place]!;
        const { invoked, completed } = this.#spans[transaction]!;
        if (invoked > end) break;
        if (this.placed[transaction]) continue;
        yield transaction;
        end = Math.min(end, completed);
      }
    }
  }

  #canPlace(transaction: number): boolean {
    return (
      this.#waitsFor[transaction] === 0 &&
      this.#writes[transaction]!.every(({ register, version, replacesRead }) => {
        if (register.current.pending > (replacesRead ? 1 : 0)) return false;
        const other = register.writers.firstExcept(transaction);
        // Otherwise, another write would have to come between this write and its readers.
        return other === undefined || this.#spans[other]!.completed > version.lastReader;
      })
    );
  }

  /** Places transactions that write no registers immediately, because doing so rules out no order. */
  protected override settle(): void {
    for (let again = true; again;) {
      again = false;
      for (const transaction of this.#open()) {
        if (this.#writes[transaction]!.length > 0 || this.#waitsFor[transaction] !== 0) continue;
        this.#put(transaction);
        again = true;
      }
    }
  }

  protected override place(transaction: number): boolean {
    this.#put(transaction);
    this.settle();
    return true;
  }

  #put(transaction: number): void {
    this.placed[transaction] = 1;
    for (const version of this.#reads[transaction]!) version.pending -= 1;
    const replaced = this.#writes[transaction]!.map(({ register, version }) => {
      const before = register.current;
      register.current = version;
      return before;
    });
    for (const to of this.#graph.after(transaction)) this.#waitsFor[to]! -= 1;
    this.#trail.push({ transaction, replaced });
    while (this.#prefix < this.#completedCount && this.placed[this.#order[this.#prefix]!]) this.#prefix += 1;
  }

  protected override backtrack(branch: Point): void {
    while (this.#trail.length > branch.trail) {
      const { transaction, replaced } = this.#trail.pop()!;
      this.placed[transaction] = 0;
      for (const version of this.#reads[transaction]!) version.pending += 1;
      for (const [index, { register }] of this.#writes[transaction]!.entries()) {
        register.current = replaced[index]!;
        register.writers.putBack(transaction);
      }
      for (const to of this.#graph.after(transaction)) this.#waitsFor[to]! += 1;
    }
    this.#prefix = branch.prefix;
  }

  protected override configuration(): string {
    return (
      String.fromCharCode(this.#prefix & 0xffff, this.#prefix >>> 16) +
      this.#bits(this.#prefix, this.#completedCount) +
      this.#bits(this.#completedCount, this.#order.length)
    );
  }

  /**
   * Encodes which transactions in a range are placed, one bit each. Transactions invoked after the first
   * remaining one completed cannot have been placed, so they are omitted.
   */
  #bits(from: number, to: number): string {
    const first = this.#order[this.#prefix];
    const end =
      first === undefined || this.#prefix >= this.#completedCount
        ? Number.POSITIVE_INFINITY
        : this.#spans[first]!.completed;
    let text = '';
    let bits = 0;
    let width = 0;
    for (let place = from; place < to; place++) {
      const transaction = this.#order[place]!;
      if (this.#spans[transaction]!.invoked > end) break;
      bits |= this.placed[transaction]! << width;
      if (++width === 16) {
        text += String.fromCharCode(bits);
        bits = 0;
        width = 0;
      }
    }
    return text + String.fromCharCode(bits);
  }
}
