import type { SearchResult } from '../backtracking-search.ts';
import type { Value } from '../values.ts';
import { isList, sameValue, textOf } from '../values.ts';
import type { Deadline } from '../verdict.ts';
import { OUT_OF_MEMORY, OUT_OF_TIME } from '../verdict.ts';
import type { Call } from './calls.ts';
import { type OrderSearcher, searchOrder } from './order-search.ts';

/*
 * Searches for the calls to a register that was in use before its history began.
 */

/** A string and a list that stand for all values which no call observes. */
const UNSEEN: readonly Value[] = ['\0unseen', ['\0unseen']];
const BEFORE_ALL = { invoked: -2, completed: -1 };

/** Returns a search for the calls to a register that starts with a value. */
export function searchAfter(value: Value): OrderSearcher {
  if (value === null) return searchOrder;
  return (calls, deadline) =>
    searchOrder([{ action: { kind: 'write', value }, ...BEFORE_ALL }, ...calls], deadline);
}

/** Returns an observed value that, as the initial one, explains all results up to a moment. */
export function startThatExplains(
  calls: readonly Call[],
  moment: number,
  deadline: Deadline,
): Value | undefined {
  const known = calls.flatMap((call) => {
    if (call.completed <= moment) return call;
    return call.invoked < moment && isChange(call) ? { ...call, completed: Number.POSITIVE_INFINITY } : [];
  });
  return [...possibleStarts(known)].find(
    (value) => !UNSEEN.includes(value) && !deadline() && searchAfter(value)(known, deadline) === 'found',
  );
}

/** Like `searchOrder`, but the register may start with any value. Only a few values can matter. */
export function searchAfterAnyValue(calls: readonly Call[], deadline: Deadline): SearchResult {
  let result: SearchResult = 'none';
  for (const value of possibleStarts(calls)) {
    const found = searchAfter(value)(calls, deadline);
    if (found === OUT_OF_MEMORY) result = found;
    else if (found !== 'none') return found;
    if (deadline()) return OUT_OF_TIME;
  }
  return result;
}

/**
 * Also allows for unfinished operations of earlier clients. They may change the register in any way until the history's
 * first change has completed. Afterwards, each may still store a value that the history does not write before it sees it.
 */
export function searchAfterUnfinished(calls: readonly Call[], deadline: Deadline): SearchResult {
  const changedAt = firstCompletion(calls.filter(isChange));
  const later = calls.filter((call) => isChange(call) || call.invoked > changedAt);
  return searchAfterAnyValue([...later, ...foreignWrites(calls, changedAt)], deadline);
}

/** Returns a pending write for each value that the history observes without an explanation. */
function foreignWrites(calls: readonly Call[], changedAt: number): Call[] {
  // Appends produce values that no single call writes.
  if (calls.some(({ action }) => action.kind === 'append')) return [];
  const explainedAt = new Map([[textOf(null), BEFORE_ALL.completed]]);
  for (const call of calls) {
    const value = isChange(call)
      ? valueAfter(call)
      : call.completed < changedAt
        ? valueBefore(call)
        : undefined;
    if (value !== undefined && !explainedAt.has(textOf(value))) explainedAt.set(textOf(value), call.invoked);
  }
  const writes: Call[] = [];
  for (const call of calls) {
    const value = valueBefore(call);
    if (value === undefined) continue;
    if ((explainedAt.get(textOf(value)) ?? Number.POSITIVE_INFINITY) < call.completed) continue;
    explainedAt.set(textOf(value), call.invoked);
    writes.push({
      action: { kind: 'write', value },
      invoked: call.invoked,
      completed: Number.POSITIVE_INFINITY,
    });
  }
  return writes;
}

/** If any call sees the initial value, the first observer in the order does, which starts before any observer completes. */
function possibleStarts(calls: readonly Call[]): Iterable<Value> {
  const observers = calls.filter((call) => valueBefore(call) !== undefined);
  const observedAt = firstCompletion(observers);
  const appended = calls.flatMap(({ action, invoked }) =>
    action.kind === 'append' && invoked < observedAt ? [action.value] : [],
  );
  const starts = new Map<string, Value>();
  let values = observers
    .filter(({ invoked }) => invoked < observedAt)
    .map((call) => valueBefore(call) ?? null);
  // Each round undoes one more append.
  for (let undone = 0; undone <= appended.length; undone++) {
    values = values.flatMap((value) => {
      if (starts.has(textOf(value))) return [];
      starts.set(textOf(value), value);
      return appended.flatMap((operand) => beforeAppend(value, operand));
    });
  }
  for (const value of [null, ...UNSEEN]) starts.set(textOf(value), value);
  return starts.values();
}

/** Returns the value, if any, from which appending the operand produces `value`. */
function beforeAppend(value: Value, operand: Value): Value[] {
  if (isList(value)) return value.length > 0 && sameValue(value.at(-1)!, operand) ? [value.slice(0, -1)] : [];
  if (typeof value !== 'string' || typeof operand !== 'string') return [];
  return value.endsWith(operand) ? [value.slice(0, value.length - operand.length)] : [];
}

function firstCompletion(calls: readonly Call[]): number {
  return calls.reduce((first, { completed }) => Math.min(first, completed), Number.POSITIVE_INFINITY);
}

function isChange({ action }: Call): boolean {
  return action.kind !== 'read' && action.kind !== 'miss';
}

function valueBefore({ action }: Call): Value | undefined {
  if (action.kind === 'cas') return action.from;
  return action.kind === 'read' ? action.value : undefined;
}

function valueAfter({ action }: Call): Value | undefined {
  if (action.kind === 'cas') return action.to;
  return action.kind === 'write' ? action.value : undefined;
}
