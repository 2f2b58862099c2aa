import {
  BacktrackingSearch,
  type Branch,
  REACHED_BYTES_MAX,
  type SearchResult,
  UnplacedQueue,
} from '../backtracking-search.ts';
import type { Deadline } from '../verdict.ts';
import {
  APPEND,
  CAS,
  type Call,
  CallTable,
  IMPOSSIBLE,
  MISS,
  NOTHING,
  READ,
  type State,
  TAKE,
  UNOBSERVED,
  WRITE,
} from './calls.ts';

/**
 * Searches for a linearization of the calls to a register: an order that respects real time and explains the
 * result of every call.
 *
 * A call may be placed next if it was invoked before any remaining call completed. A configuration consists
 * of the set of placed calls and the value of the register. The following rules prune the search but preserve
 * at least one linearization, if any exists:
 *
 * - A read that matches the current value is placed immediately, because it changes nothing.
 * - All values that no remaining call observes are merged into {@link UNOBSERVED}.
 * - A write of such a value is placed just before another write, or immediately if no remaining call observes
 *   the current value.
 * - A value is not overwritten if a remaining call must observe it and no write could restore it before that
 *   call completes.
 * - Among equal calls, the first to complete is placed first.
 */
export function searchOrder(
  calls: readonly Call[],
  deadline: Deadline,
  reachedBytesMax = REACHED_BYTES_MAX,
): SearchResult {
  return new OrderSearch(new CallTable(calls), deadline, reachedBytesMax).run();
}

/** A search that makes some assumption about the register's value before the calls. */
export type OrderSearcher = (calls: readonly Call[], deadline: Deadline) => SearchResult;

interface Point extends Branch {
  readonly state: State;
  readonly prefix: number;
  /** The number of calls placed at this point. */
  readonly trail: number;
}

/** Builds one queue per value, ordered by `times`. `sort` assigns each call to its queues. */
function queuesOf(
  values: number,
  placed: Uint8Array,
  times: Float64Array,
  assign: (call: number, add: (value: State) => void) => void,
): UnplacedQueue[] {
  const queues: number[][] = Array.from({ length: values }, () => []);
  for (let call = 0; call < placed.length; call++) assign(call, (value) => queues[value]!.push(call));
  return queues.map(
    (calls) =>
      new UnplacedQueue(
        calls.sort((a, b) => times[a]! - times[b]!),
        placed,
      ),
  );
}

class OrderSearch extends BacktrackingSearch<Point> {
  readonly #calls: CallTable;
  /** The placed calls, in order. */
  readonly #trail: number[] = [];
  /** All completed calls with a lower number are placed. */
  #prefix = 0;
  #completedLeft: number;
  #state: State = NOTHING;

  /** Indexed by value: the number of remaining calls that observe the value. */
  readonly #observers: Int32Array;
  /** Indexed by value: the completed calls that observe the value, in completion order. */
  readonly #reads: readonly UnplacedQueue[];
  /** Indexed by value: the calls that may write the value, in invocation order. */
  readonly #writes: readonly UnplacedQueue[];

  /**
   * Whether all unobserved values are merged into one state. False if there are appends, which may turn them
   * into observed values.
   */
  readonly #merges: boolean;
  /** Whether writes of unobserved values may be placed early. */
  readonly #placesEarly: boolean;

  constructor(calls: CallTable, deadline: Deadline, reachedBytesMax?: number) {
    super(calls.size, deadline, reachedBytesMax);
    this.#calls = calls;
    this.#completedLeft = calls.completedCount;
    this.#merges = !calls.hasAppends;
    this.#placesEarly = this.#merges && !calls.hasNegatives;
    this.#observers = new Int32Array(calls.states.size);
    for (let call = 0; call < calls.size; call++) this.#countObserver(call, 1);
    const { kinds, from, to, invoked, completed, completedCount } = calls;
    this.#reads = queuesOf(calls.states.size, this.placed, completed, (call, add) => {
      if (call >= completedCount || (kinds[call] !== READ && kinds[call] !== CAS)) return;
      add(from[call]!);
      // An unobserved value stays unobserved, whatever is appended.
      if (!this.#merges) add(UNOBSERVED);
    });
    this.#writes = queuesOf(calls.states.size, this.placed, invoked, (call, add) => {
      // With appends, any write may produce a prefix of an observed value.
      if (kinds[call] === WRITE || kinds[call] === CAS || kinds[call] === TAKE)
        add(this.#merges ? to[call]! : 0);
    });
  }

  run(): SearchResult {
    return this.#observesUnwrittenValue() ? 'none' : this.search();
  }

  protected override get isComplete(): boolean {
    return this.#completedLeft === 0;
  }

  #observesUnwrittenValue(): boolean {
    return this.#merges && this.#reads.some((_reads, state) => state !== NOTHING && this.#isLost(state));
  }

  protected override branch(): Point {
    return {
      candidates: this.#candidates(),
      next: 0,
      state: this.#state,
      prefix: this.#prefix,
      trail: this.#trail.length,
    };
  }

  /** Returns the calls that may be placed next, in completion order. */
  #candidates(): number[] {
    const { actionNumbers, completed } = this.#calls;
    const first = new Map<number, number>();
    for (const call of this.#open()) {
      if (this.#calls.next(call, this.#state) === IMPOSSIBLE || this.#isUseless(call)) continue;
      // Writes of unobserved values are placed together: see `place`.
      const action = this.#isUnobservedWrite(call) ? -1 : actionNumbers[call]!;
      const known = first.get(action);
      if (known === undefined || completed[call]! < completed[known]!) first.set(action, call);
    }
    return [...first.values()].sort((a, b) => completed[a]! - completed[b]!);
  }

  /** Yields the remaining calls that were invoked before any remaining call completed. */
  *#open(): Generator<number, void, undefined> {
    const { completedCount, size, invoked, completed } = this.#calls;
    let end = Number.POSITIVE_INFINITY;
    for (let call = this.#prefix; call < completedCount && invoked[call]! < end; call++) {
      if (this.placed[call]) continue;
      yield call;
      end = Math.min(end, completed[call]!);
    }
    for (let call = completedCount; call < size && invoked[call]! < end; call++) {
      if (!this.placed[call]) yield call;
    }
  }

  /** Returns whether a call is pending and would write a value that no remaining call observes. */
  #isUseless(call: number): boolean {
    return (
      this.#placesEarly && call >= this.#calls.completedCount && this.#observers[this.#calls.to[call]!] === 0
    );
  }

  /** Returns whether a call writes a value that no remaining call observes. */
  #isUnobservedWrite(call: number): boolean {
    const { kinds, to } = this.#calls;
    return this.#placesEarly && kinds[call] === WRITE && this.#observers[to[call]!] === 0;
  }

  protected override place(call: number): boolean {
    const before = this.#state;
    const after = this.#calls.next(call, before);
    if (this.#placesEarly && this.#calls.kinds[call] === WRITE) {
      this.#state = UNOBSERVED;
      this.settle();
      // If `settle` placed this call, the call was itself a write of an unobserved value.
      if (this.placed[call]) return !this.#isLost(before);
    }
    this.#put(call);
    this.#state = after;
    if (this.#calls.states.isUnobserved(after) && this.#isLost(UNOBSERVED)) return false;
    // With appends, the previous value may be rebuilt after another write.
    const isLeft = after !== before && (this.#merges || this.#calls.kinds[call] === APPEND);
    if (isLeft && !this.#calls.states.isUnobserved(before) && this.#isLost(before)) return false;
    this.settle();
    return true;
  }

  /**
   * Returns whether a remaining call must observe this value although no write can restore it before that
   * call completes.
   */
  #isLost(state: State): boolean {
    const read = this.#reads[state]!.first();
    if (read === undefined) return false;
    const write = this.#writes[this.#merges ? state : 0]!.first();
    return write === undefined || this.#calls.invoked[write]! > this.#calls.completed[read]!;
  }

  protected override settle(): void {
    const { kinds, completedCount } = this.#calls;
    for (let again = true; again;) {
      again = false;
      if (this.#merges && this.#observers[this.#state] === 0) this.#state = UNOBSERVED;
      for (const call of this.#open()) {
        const kind = kinds[call];
        const isFree =
          kind === READ || kind === MISS
            ? this.#calls.next(call, this.#state) !== IMPOSSIBLE
            : this.#state === UNOBSERVED && call < completedCount && this.#isUnobservedWrite(call);
        if (!isFree) continue;
        this.#put(call);
        again = true;
      }
    }
  }

  #put(call: number): void {
    this.placed[call] = 1;
    this.#trail.push(call);
    this.#countObserver(call, -1);
    if (call < this.#calls.completedCount) this.#completedLeft -= 1;
    while (this.#prefix < this.#calls.completedCount && this.placed[this.#prefix]) this.#prefix += 1;
  }

  protected override backtrack(branch: Point): void {
    while (this.#trail.length > branch.trail) {
      const call = this.#trail.pop()!;
      this.placed[call] = 0;
      this.#countObserver(call, 1);
      this.#requeue(call);
      if (call < this.#calls.completedCount) this.#completedLeft += 1;
    }
    this.#prefix = branch.prefix;
    this.#state = branch.state;
  }

  #countObserver(call: number, by: number): void {
    const { kinds, from } = this.#calls;
    if (kinds[call] !== WRITE && kinds[call] !== APPEND) this.#observers[from[call]!]! += by;
  }

  #requeue(call: number): void {
    const { from, to } = this.#calls;
    this.#reads[from[call]!]!.putBack(call);
    this.#reads[UNOBSERVED]!.putBack(call);
    this.#writes[this.#merges ? to[call]! : 0]!.putBack(call);
  }

  protected override configuration(): string {
    const { completedCount, size } = this.#calls;
    return (
      String.fromCharCode(
        this.#prefix & 0xffff,
        this.#prefix >>> 16,
        this.#state & 0xffff,
        this.#state >>> 16,
      ) +
      this.#bits(this.#prefix, completedCount) +
      this.#bits(completedCount, size)
    );
  }

  /**
   * Encodes which calls in a range are placed, one bit per call. Calls invoked after the first remaining call
   * completed cannot have been placed, so they are omitted.
   */
  #bits(from: number, to: number): string {
    const { invoked, completed } = this.#calls;
    const end = completed[this.#prefix]!;
    let text = '';
    let bits = 0;
    let width = 0;
    for (let call = from; call < to && invoked[call]! < end; call++) {
      bits |= this.placed[call]! << width;
      if (++width === 16) {
        text += String.fromCharCode(bits);
        bits = 0;
        width = 0;
      }
    }
    return text + String.fromCharCode(bits);
  }
}
