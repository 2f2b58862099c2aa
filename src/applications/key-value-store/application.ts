import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import type {
  Application,
  ApplicationState,
  ReadableState,
} from '../../../machines/replication/application/application.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';
import { declareDirectForms } from '../../../machines/replication/application/direct-access.ts';
import { isIntegerAtLeast } from '../../../machines/shared/integers.ts';
import type { Refusal } from '../../../machines/shared/refusal.ts';
import { isSameValue } from '../../../machines/shared/same-value.ts';
import { BadOperationError } from '../../client/application-errors.ts';
import {
  boundProblemOf,
  KEY_BYTES_MAX,
  keyProblemOf,
  VALUE_BYTES_MAX,
  valueProblemOf,
} from '../../client/limits.ts';
import { checkWith, validated } from '../validation.ts';

/** Maximum number of entries in one page of a scan. */
export const SCAN_ENTRIES_MAX = 1000;
/** Approximate size limit of one page of a scan. The first entry is included regardless of its size. */
export const SCAN_BYTES_MAX = 1024 * 1024;

const NAME = 'kv';

const PUT = 0;
const DELETE = 1;
const COMPARE_AND_SET = 2;

const GET = 0;
const SCAN = 1;

/** A stored value: a string or binary data. */
export type KvValue = string | Uint8Array;

/**
 * An operation of the store, kept compact because one log slot carries thousands. Create one with
 * {@link kvOperation}.
 */
export type KvOperation =
  | readonly [type: typeof PUT, key: string, value: KvValue]
  | readonly [type: typeof DELETE, key: string]
  | readonly [type: typeof COMPARE_AND_SET, key: string, expected: KvValue | null, value: KvValue];

/** A query to the store. Create one with {@link kvQuery}. */
export type KvQuery =
  | readonly [type: typeof GET, key: string]
  | readonly [type: typeof SCAN, prefix: string, from: string, limit: number];

/**
 * A put returns true, a delete returns whether the key existed, and a compare-and-set returns whether it set
 * the key.
 */
export type KvResult = boolean | Refusal;

/** One page of a scan, ordered by the UTF-8 bytes of the keys. */
export interface KvPage {
  readonly entries: readonly (readonly [key: string, value: KvValue])[];
  /** The first key of the next page, or null on the last page. */
  readonly next: string | null;
}

/** A get returns the value, or null if there is none. A scan returns a page. */
export type KvAnswer = KvValue | null | KvPage | Refusal;

export const kvOperation = {
  /** Sets a key unconditionally. */
  put: (key: string, value: KvValue): KvOperation => [PUT, key, value],
  /** Deletes a key. */
  delete: (key: string): KvOperation => [DELETE, key],
  /**
   * Sets a key if its value is `expected`, where null means no value. A string never equals a binary value.
   */
  compareAndSet: (key: string, expected: KvValue | null, value: KvValue): KvOperation => [
    COMPARE_AND_SET,
    key,
    expected,
    value,
  ],
};

export const kvQuery = {
  /** Reads the value of a key. */
  get: (key: string): KvQuery => [GET, key],
  /** Reads up to `limit` entries whose keys start with `prefix`, beginning at `from` (inclusive). */
  scan: (prefix: string, from = prefix, limit = SCAN_ENTRIES_MAX): KvQuery => [SCAN, prefix, from, limit],
};

/** A key-value store application. Pass it to `createCluster`, and use it through `openKeyValueStore`. */
export const kv: Application<KvOperation, KvResult, KvQuery, KvAnswer> = {
  name: NAME,
  module: import.meta.url,
  check: checkWith(problemOf),
  apply: validated(problemOf, applyChecked),
  checkQuery: checkWith(queryProblemOf),
  query: validated(queryProblemOf, answerChecked),
};
declareBuiltIn(kv);

declareDirectForms(kv, { put: PUT, get: GET, keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX });

function applyChecked(operation: KvOperation, state: ApplicationState): boolean {
  const key = operation[1];
  switch (operation[0]) {
    case PUT:
      state.put(key, operation[2]);
      return true;
    case DELETE: {
      const existed = state.get(key) !== undefined;
      if (existed) state.delete(key);
      return existed;
    }
    case COMPARE_AND_SET: {
      const matches = isSameValue(state.get(key) ?? null, operation[2]);
      if (matches) state.put(key, operation[3]);
      return matches;
    }
  }
}

function answerChecked(query: KvQuery, state: ReadableState): KvAnswer {
  if (query[0] === GET) return asValue(state.get(query[1]));
  const [, prefix, from, limit] = query;
  const entries: [string, KvValue][] = [];
  let bytes = 0;
  for (const [key, value] of state.scan(prefix, from)) {
    if (!isValue(value)) continue;
    bytes += key.length + (typeof value === 'string' ? value.length : value.byteLength);
    const isFull = entries.length >= Math.min(limit, SCAN_ENTRIES_MAX) || bytes > SCAN_BYTES_MAX;
    if (isFull && entries.length > 0) return { entries, next: key };
    entries.push([key, value]);
  }
  return { entries, next: null };
}

function problemOf(operation: unknown): SynodError | undefined {
  if (!Array.isArray(operation)) return new BadOperationError(NAME, 'an operation is not an array');
  // Destructure by index, because array destructuring allocates an iterator.
  const { 0: type, 1: key, 2: first }: unknown[] = operation;
  switch (type) {
    case PUT:
      return keyProblemOf(NAME, key) ?? valueProblemOf(NAME, first);
    case DELETE:
      return keyProblemOf(NAME, key);
    case COMPARE_AND_SET:
      return (
        keyProblemOf(NAME, key) ??
        (first === null ? undefined : valueProblemOf(NAME, first)) ??
        valueProblemOf(NAME, operation[3])
      );
    default:
      return new BadOperationError(NAME, 'the operation type is unknown');
  }
}

function queryProblemOf(query: unknown): SynodError | undefined {
  if (!Array.isArray(query)) return new BadOperationError(NAME, 'a query is not an array');
  if (query[0] === GET) return keyProblemOf(NAME, query[1]);
  const [type, key, from, limit]: unknown[] = query;
  if (type !== SCAN) return new BadOperationError(NAME, 'the query type is unknown');
  if (!isIntegerAtLeast(limit, 1))
    return new BadOperationError(NAME, 'the scan limit is not a positive integer');
  return boundProblemOf(NAME, key) ?? boundProblemOf(NAME, from);
}

function isValue(value: unknown): value is KvValue {
  return typeof value === 'string' || isBinary(value);
}

function asValue(value: unknown): KvValue | null {
  return isValue(value) ? value : null;
}
