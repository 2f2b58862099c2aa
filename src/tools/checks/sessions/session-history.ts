import type { History, Operation } from '../history.ts';
import { sameValue, textOf, type Value } from '../values.ts';

/** A put that took effect or may have taken effect. */
export interface SessionPut {
  readonly kind: 'put';
  readonly operation: Operation;
  readonly key: string;
  /** Puts are numbered by key, and within a key in invocation order. */
  number: number;
}

/** A get that returned a result. */
export interface SessionGet {
  readonly kind: 'get';
  readonly operation: Operation;
  readonly key: string;
  /** The put whose value the get returned, or undefined if it found no value. */
  readonly put: SessionPut | undefined;
}

/** A get that returned a value that was never put, was put only later, or came from a failed put. */
export interface WrongRead {
  readonly operation: Operation;
  readonly name: 'garbage read' | 'aborted read' | 'read from the future';
  readonly put: Operation | undefined;
}

/** The range of put numbers that belong to one key. */
export interface PutRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

/** The operations of all sessions, on all keys or on one. */
export interface SessionHistory {
  /** Indexed by put number. */
  readonly puts: readonly SessionPut[];
  readonly ranges: ReadonlyMap<string, PutRange>;
  /** Puts and gets in time order. Puts are ordered by invocation and gets by completion. */
  readonly steps: readonly (SessionPut | SessionGet)[];
  readonly wrongReads: readonly WrongRead[];
}

/**
 * Extracts the puts and gets of a history, in parts that are checked independently: one part for each key
 * with `perKey`, and otherwise a single part.
 * @throws BadHistoryError if the history contains other operations or values are not unique.
 */
export function sessionHistoriesOf(history: History, perKey: boolean): SessionHistory[] {
  if (!perKey) return [sessionHistoryOf(history, history.operations)];
  const byKey = new Map<string, Operation[]>();
  for (const operation of history.operations) {
    const key = textOf(operation.key);
    const ofKey = byKey.get(key) ?? [];
    byKey.set(key, ofKey);
    ofKey.push(operation);
  }
  return [...byKey.values()].map((operations) => sessionHistoryOf(history, operations));
}

function sessionHistoryOf(history: History, operations: readonly Operation[]): SessionHistory {
  const byKey = new Map<string, SessionPut[]>();
  const byVersion = new Map<string, SessionPut>();
  const gets: Operation[] = [];
  for (const operation of operations) {
    const { f, key, argument, outcome, invoked } = operation;
    checkForm(history, operation);
    if (f === 'get') {
      if (outcome === 'ok') gets.push(operation);
      continue;
    }
    const other = byVersion.get(versionOf(key, argument));
    if (other !== undefined)
      throw history.wrong(
        invoked,
        `${textOf(argument)} was already written to ${textOf(key)} on line ${history.lineOf(other.operation.invoked)}. ` +
          'Values must be unique because they identify versions',
      );
    const put: SessionPut = { kind: 'put', operation, key: textOf(key), number: 0 };
    byVersion.set(versionOf(key, argument), put);
    const ofKey = byKey.get(put.key) ?? [];
    byKey.set(put.key, ofKey);
    if (outcome !== 'fail') ofKey.push(put);
  }

  const puts = [...byKey.values()].flat();
  for (const [number, put] of puts.entries()) put.number = number;
  const wrongReads: WrongRead[] = [];
  const seen: SessionGet[] = [];
  for (const operation of gets) {
    const { key, result } = operation;
    const put = result === null ? undefined : byVersion.get(versionOf(key, result));
    const wrong = result === null ? undefined : wrongReadName(operation, put?.operation);
    if (wrong === undefined) seen.push({ kind: 'get', operation, key: textOf(key), put });
    else wrongReads.push({ operation, name: wrong, put: put?.operation });
  }
  const steps = [...puts, ...seen].sort((a, b) => timeOf(a) - timeOf(b));
  return { puts, ranges: rangesOf(byKey), steps, wrongReads };
}

function checkForm(
  history: History,
  { f, key, argument, result, outcome, invoked, completed }: Operation,
): void {
  if (f !== 'get' && f !== 'put')
    throw history.wrong(invoked, `the sessions model does not support :${f}. Use :get or :put`);
  if (key === null) throw history.wrong(invoked, `:${f} requires a :key in the sessions model`);
  if (f === 'get') return;
  if (argument === null)
    throw history.wrong(invoked, 'nil cannot be written, because it represents the initial state');
  if (outcome === 'ok' && result !== null && !sameValue(argument, result))
    throw history.wrong(
      completed,
      `:put completed with ${textOf(result)}, but was invoked with ${textOf(argument)}`,
    );
}

function rangesOf(byKey: ReadonlyMap<string, readonly SessionPut[]>): Map<string, PutRange> {
  const ranges = new Map<string, PutRange>();
  let start = 0;
  for (const [key, { length }] of byKey) {
    ranges.set(key, { start, end: start + length });
    start += length;
  }
  return ranges;
}

function wrongReadName(get: Operation, put: Operation | undefined): WrongRead['name'] | undefined {
  if (put === undefined) return 'garbage read';
  if (put.outcome === 'fail') return 'aborted read';
  return get.completed < put.invoked ? 'read from the future' : undefined;
}

function timeOf({ kind, operation }: SessionPut | SessionGet): number {
  return kind === 'put' ? operation.invoked : operation.completed;
}

function versionOf(key: Value, value: Value): string {
  return `${textOf(key)} ${textOf(value)}`;
}
