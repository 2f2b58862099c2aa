import { countUpTo } from '../../../../actors/support/binary-search.ts';
import {
  BacktrackingSearch,
  type Branch,
  REACHED_BYTES_MAX,
  type SearchResult,
} from '../backtracking-search.ts';
import { atMost, type Deadline, OUT_OF_MEMORY } from '../verdict.ts';
import type { Call } from './calls.ts';
import { type ModelAction, ModelStates } from './custom-model.ts';

/** A state takes several times as many bytes as its text has characters, and its transitions take more. */
const STATES_SIZE_MAX = REACHED_BYTES_MAX / 32;
/** The number of calls that a report shows. */
const SHOWN_MAX = 8;
/** The maximum number of deadline checks for one search of a report. */
const CHECKS_MAX = 2000;

/** Searches for a linearization of the calls to one object of a user's model. */
export function searchModelOrder(calls: readonly Call<ModelAction>[], deadline: Deadline): SearchResult {
  if (calls.length === 0) return 'found';
  const states = new ModelStates(calls[0]!.action.model);
  const isFull = (): boolean => states.size > STATES_SIZE_MAX;
  const result = new ModelSearch(calls, states, () => isFull() || deadline()).run();
  return result !== 'found' && result !== 'none' && isFull() ? OUT_OF_MEMORY : result;
}

/**
 * Returns the first call whose result no order explains, among the calls that were invoked last before it completed.
 * Nothing is known about the model, so any earlier call may matter too.
 */
export function lastCallsBeforeFailure<Known extends Call<ModelAction>>(
  calls: readonly Known[],
  deadline: Deadline,
): readonly Known[] {
  const completed = calls.filter(isCompleted).sort((a, b) => a.completed - b.completed);
  const passing = countUpTo(completed.slice(0, -1), (call) => {
    const prefix = historyUntil(calls, call.completed);
    return searchModelOrder(prefix, atMost(CHECKS_MAX, deadline)) !== 'none';
  });
  const culprit = completed[passing]!;
  const last = calls
    .filter((call) => call !== culprit && call.invoked < culprit.completed)
    .slice(1 - SHOWN_MAX);
  return calls.filter((call) => call === culprit || last.includes(call));
}

/** Returns the calls as they were known at a moment. */
function historyUntil(calls: readonly Call<ModelAction>[], moment: number): Call<ModelAction>[] {
  return calls
    .filter(({ invoked }) => invoked < moment)
    .map((call) =>
      call.completed <= moment
        ? call
        : { ...call, action: { ...call.action, outcome: 'info' }, completed: Number.POSITIVE_INFINITY },
    );
}

function isCompleted({ completed }: Call<ModelAction>): boolean {
  return completed < Number.POSITIVE_INFINITY;
}

interface Point extends Branch {
  readonly possible: readonly number[];
  readonly prefix: number;
  /** The number of calls placed at this point. */
  readonly trail: number;
}

/** A configuration consists of the placed calls, and of all states in which they may have left the model. */
class ModelSearch extends BacktrackingSearch<Point> {
  /** The completed calls, followed by the pending ones, each in the order of invocation. */
  readonly #calls: readonly Call<ModelAction>[];
  readonly #completedCount: number;
  readonly #states: ModelStates;
  readonly #trail: number[] = [];
  #possible: readonly number[] = [0];
  /** All calls with a lower number are placed. */
  #prefix = 0;

  constructor(calls: readonly Call<ModelAction>[], states: ModelStates, deadline: Deadline) {
    super(calls.length, deadline);
    const inOrder = calls.toSorted((a, b) => a.invoked - b.invoked);
    this.#calls = [...inOrder.filter(isCompleted), ...inOrder.filter((call) => !isCompleted(call))];
    this.#completedCount = inOrder.filter(isCompleted).length;
    this.#states = states;
  }

  run(): SearchResult {
    return this.search();
  }

  protected override get isComplete(): boolean {
    return this.#prefix === this.#completedCount;
  }

  protected override settle(): void {}

  protected override place(call: number): boolean {
    const { action } = this.#calls[call]!;
    const after = new Set(this.#possible.flatMap((state) => this.#states.after(state, action)));
    // A pending call that changes nothing may just as well never take effect.
    const isUseless =
      call >= this.#completedCount && [...after].every((state) => this.#possible.includes(state));
    if (after.size === 0 || isUseless) return false;
    this.#possible = [...after].sort((a, b) => a - b);
    this.placed[call] = 1;
    this.#trail.push(call);
    while (this.#prefix < this.#completedCount && this.placed[this.#prefix]) this.#prefix += 1;
    return true;
  }

  protected override branch(): Point {
    // Calls usually take effect in the order in which they complete.
    const candidates = this.#window()
      .filter((call) => !this.placed[call])
      .sort((a, b) => this.#calls[a]!.completed - this.#calls[b]!.completed || a - b);
    return { candidates, next: 0, possible: this.#possible, prefix: this.#prefix, trail: this.#trail.length };
  }

  protected override backtrack({ possible, prefix, trail }: Point): void {
    for (const call of this.#trail.splice(trail)) this.placed[call] = 0;
    this.#possible = possible;
    this.#prefix = prefix;
  }

  protected override configuration(): string {
    return `${this.#prefix} ${this.#possible} ${this.#window().filter((call) => this.placed[call])}`;
  }

  /** Returns the calls after the prefix that were invoked before any remaining call completed. No later call is placed. */
  #window(): number[] {
    const calls = this.#calls;
    const window: number[] = [];
    let end = Number.POSITIVE_INFINITY;
    for (let call = this.#prefix; call < this.#completedCount && calls[call]!.invoked < end; call++) {
      window.push(call);
      if (!this.placed[call]) end = Math.min(end, calls[call]!.completed);
    }
    for (let call = this.#completedCount; call < calls.length && calls[call]!.invoked < end; call++)
      window.push(call);
    return window;
  }
}
