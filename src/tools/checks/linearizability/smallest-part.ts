import { sameValue, textOf } from '../values.ts';
import type { Deadline } from '../verdict.ts';
import type { Call } from './calls.ts';
import type { OrderSearcher } from './order-search.ts';
import { searchOrder } from './order-search.ts';
import type { Action } from './sequential-models.ts';
import { searchAfterAnyValue } from './unknown-past.ts';

/** The initial window size, in calls. */
const WINDOW = 16;

/**
 * Shrinks a non-linearizable history to a subset that is still not linearizable, as far as the deadline
 * allows. The subset fails regardless of the preceding value and of the effects and results of all other
 * calls, so it explains why the whole history fails. Returns the calls of the subset and the writes whose
 * values they observe.
 */
export function smallestPart<Known extends Call>(
  calls: readonly Known[],
  deadline: Deadline,
  searchFromStart: OrderSearcher = searchOrder,
): readonly Known[] {
  const budget = new SearchBudget(deadline);
  const fails = ({ kept, since }: Part<Known>) =>
    !budget.isSpent() && hasNoOrder(calls, kept, since, budget.forOneSearch(), searchFromStart);
  const inOrder = calls.filter(isCompleted).sort((a, b) => a.completed - b.completed);
  let part: Part<Known> = failingWindow(inOrder, fails) ?? { kept: inOrder, since: Number.NEGATIVE_INFINITY };
  for (let size = part.kept.length >> 1; size > 0; size >>= 1) {
    for (let start = part.kept.length - size; start >= 0; start -= size) {
      const fewer = { ...part, kept: part.kept.toSpliced(start, size) };
      if (fails(fewer)) part = fewer;
    }
  }
  const kept = new Set(part.kept);
  const writers = new Set(part.kept.flatMap((observer) => latestWriters(calls, observer)));
  return calls.filter((call) => kept.has(call) || writers.has(call));
}

/** A subset of calls that were all invoked after `since`. */
interface Part<Known extends Call> {
  readonly kept: readonly Known[];
  readonly since: number;
}

/**
 * Finds a window of consecutive calls, in completion order, that is not linearizable on its own. The window
 * is small if the violation is local.
 */
function failingWindow<Known extends Call>(
  inOrder: readonly Known[],
  fails: (part: Part<Known>) => boolean,
): Part<Known> | undefined {
  for (let size = WINDOW; size < inOrder.length; size *= 2) {
    for (let end = size; end < inOrder.length + size / 2; end += size / 2) {
      const since = inOrder[end - size]!.completed;
      const part = { since, kept: inOrder.slice(end - size, end).filter(({ invoked }) => invoked > since) };
      if (fails(part)) return part;
    }
  }
  return undefined;
}

/** The maximum number of deadline checks for one search, and for all searches together. */
const CHECKS_MAX = 100;
const TOTAL_CHECKS_MAX = 2500;

/**
 * Limits the work by counting deadline checks, so that the result is the same on any machine that meets the
 * deadline.
 */
class SearchBudget {
  readonly #deadline: Deadline;
  #checks = 0;

  constructor(deadline: Deadline) {
    this.#deadline = deadline;
  }

  isSpent(): boolean {
    return this.#checks > TOTAL_CHECKS_MAX || this.#deadline();
  }

  forOneSearch(): Deadline {
    const end = this.#checks + CHECKS_MAX;
    return () => ++this.#checks > end || this.isSpent();
  }
}

function isCompleted({ completed }: Call): boolean {
  return completed < Number.POSITIVE_INFINITY;
}

/**
 * Returns whether the kept calls are non-linearizable regardless of the effects of the other calls. Calls
 * that completed before `since` are ignored.
 */
function hasNoOrder(
  calls: readonly Call[],
  kept: readonly Call[],
  since: number,
  deadline: Deadline,
  searchFromStart: OrderSearcher,
): boolean {
  const part = new Set(kept);
  const end = kept.reduce((latest, { completed }) => Math.max(latest, completed), 0);
  const observed = observedBy(kept);
  const left = calls.flatMap((call) => {
    if (part.has(call)) return call;
    const action = relaxed(call.action);
    if (action === undefined || call.completed < since || call.invoked > end) return [];
    if (observed !== undefined && action.kind === 'write' && !observed.has(textOf(action.value))) return [];
    return { action, invoked: call.invoked, completed: Number.POSITIVE_INFINITY };
  });
  const search = since === Number.NEGATIVE_INFINITY ? searchFromStart : searchAfterAnyValue;
  return search(left, deadline) === 'none';
}

/** Returns the effect that a call may have had, ignoring its result. */
function relaxed(action: Action): Action | undefined {
  switch (action.kind) {
    case 'read':
    case 'miss':
      return undefined;
    case 'cas':
      return { kind: 'write', value: action.to };
    case 'take':
      return { kind: 'write', value: null };
    default:
      return action;
  }
}

/**
 * Returns the values that the calls observe, or undefined if any call depends on the state without observing
 * one specific value.
 */
function observedBy(calls: readonly Call[]): ReadonlySet<string> | undefined {
  const observed = new Set<string>();
  for (const { action } of calls) {
    if (action.kind === 'read') observed.add(textOf(action.value));
    else if (action.kind === 'cas') observed.add(textOf(action.from));
    else if (action.kind !== 'write') return undefined;
  }
  return observed;
}

/**
 * Returns the writes of the value that `observer` observes: all that overlap the observer, and the one
 * invoked last.
 */
function latestWriters<Known extends Call>(calls: readonly Known[], observer: Known): Known[] {
  const writers = calls.filter((call) => call.invoked < observer.completed && wrote(call, observer));
  const latest = writers.reduce((last, { invoked }) => Math.max(last, invoked), -1);
  return writers.filter(({ invoked, completed }) => invoked === latest || completed > observer.invoked);
}

function wrote({ action: by }: Call, { action: observer }: Call): boolean {
  if (observer.kind !== 'read' && observer.kind !== 'cas') return false;
  const wanted = observer.kind === 'cas' ? observer.from : observer.value;
  if (by.kind === 'write') return sameValue(by.value, wanted);
  if (by.kind === 'cas') return sameValue(by.to, wanted);
  if (by.kind === 'take') return wanted === null;
  if (by.kind !== 'append') return false;
  if (typeof wanted === 'string') return typeof by.value === 'string' && wanted.endsWith(by.value);
  const last = Array.isArray(wanted) ? wanted.at(-1) : undefined;
  return last !== undefined && sameValue(last, by.value);
}
