import { pack, unpack } from '../../actors/encoding/codec.ts';
import type { JournalKey } from '../../actors/storage/journal.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';

/*
 * The keys of a replicated state's records:
 *
 *   state                                   the header (StateHeader)
 *   agreement                               why this node does not serve an application (`verdicts.ts`)
 *   arriving                                the index of the last snapshot that began to arrive (`make-room.ts`)
 *   session | generation | session          a client session
 *   data | generation | application | key   an application record
 *   data | generation | :deferred | key     a deferred operation (`deferred-operations.ts`)
 *   data | generation | :keys | key         a record of idempotency keys (`idempotency-keys.ts`)
 *
 * Installing a snapshot fills a new generation, and writing the header switches to it.
 */
export const SESSION = 'session';
export const DATA = 'data';
/** No application can have this name. */
export const DEFERRED = ':deferred';
/** No application can have this name. */
export const KEYS = ':keys';
export const HEADER_KEY: JournalKey = ['state'];
/** Sorts before the records of a snapshot, so that each of them is the last key when it is written. */
export const ARRIVING_KEY: JournalKey = ['arriving'];

/** The digests of all writes and results, per application. */
export interface DigestTotals {
  /**
   * The totals cover the slots after this index. It is 0 unless the state comes from a release that stored no
   * digests.
   */
  readonly since: number;
  /** An application that is not listed has a total of 0. */
  readonly totals: readonly (readonly [application: string, total: number])[];
}

/** The numbers of an application's deferred operations, from `first` up to but not including `end`. */
export type DeferredRange = readonly [application: string, first: number, end: number];

/** The version in force of each application that has one. */
export type VersionsInForce = readonly (readonly [application: string, version: string])[];

/** The effect of restores from backups on the positions of operations. */
export interface Restored {
  /** Later operations have higher positions. It is 0 until the first restored cluster has logged its floor. */
  readonly floor: number;
  /** Whether the next stamp in the log raises the floor. */
  readonly awaitsFloor: boolean;
}

/** The state's counters and the current generation of its records. */
export interface StateHeader {
  readonly generation: number;
  readonly applied: number;
  readonly nextSession: number;
  readonly sessionUses: number;
  /** The number of operations that each application has applied. */
  readonly versions: readonly (readonly [application: string, count: number])[];
  /** The protocol's metadata for the applied index, as plain data. */
  readonly anchor: unknown;
  /** Older headers lack this field. */
  readonly digests?: DigestTotals | undefined;
  /** Set if an application has a version in force. Requires `digests`. */
  readonly inForce?: VersionsInForce | undefined;
  /** Set if the state descends from a backup. */
  readonly restored?: Restored | undefined;
  /** Set while there are deferred operations. They are encoded before all other fields. */
  readonly deferred?: readonly DeferredRange[] | undefined;
}

/** The header of a new state. */
export const EMPTY_HEADER: StateHeader = {
  generation: 0,
  applied: 0,
  nextSession: 1,
  sessionUses: 0,
  versions: [],
  anchor: null,
};

export function sessionPrefix(generation: number): JournalKey {
  return [SESSION, generation];
}

export function sessionKey(generation: number, session: number): JournalKey {
  return [SESSION, generation, session];
}

export function dataPrefix(generation: number, application: string): JournalKey {
  return [DATA, generation, application];
}

export function encodeHeader(header: StateHeader): Uint8Array<ArrayBuffer> {
  const { generation, applied, nextSession, sessionUses, versions, anchor, digests, deferred } = header;
  const fields = [generation, applied, nextSession, sessionUses, versions, anchor];
  if (deferred !== undefined) fields.unshift(deferred);
  const { inForce, restored } = header;
  const optional = [digests?.since, digests?.totals, inForce, restored?.floor, restored?.awaitsFloor];
  return pack([...fields, ...optional.slice(0, optional.findLastIndex((field) => field !== undefined) + 1)]);
}

/** @throws TypeError if the record is corrupt. */
export function decodeHeader(record: Uint8Array): StateHeader {
  const decoded = unpack(record);
  if (!Array.isArray(decoded)) throw corruptHeader();
  const deferred = areRanges(decoded[0]) ? decoded[0] : undefined;
  const [generation, applied, nextSession, sessionUses, versions, anchor = null, ...optional]: unknown[] =
    deferred === undefined ? decoded : decoded.slice(1);
  const hasCounts =
    isNonNegativeInteger(generation) &&
    isNonNegativeInteger(applied) &&
    isNonNegativeInteger(nextSession) &&
    isNonNegativeInteger(sessionUses);
  if (!hasCounts || !areNamedCounts(versions)) throw corruptHeader();
  const required = { generation, applied, nextSession, sessionUses, versions, anchor };
  return { ...required, ...(deferred && { deferred }), ...decodeOptional(optional) };
}

function decodeOptional([
  since,
  totals,
  inForce,
  floor,
  awaitsFloor,
]: readonly unknown[]): Partial<StateHeader> {
  if (floor !== undefined && !isNonNegativeInteger(floor)) throw corruptHeader();
  const restored = floor !== undefined && { restored: { floor, awaitsFloor: awaitsFloor === true } };
  if (since === undefined) return { ...restored };
  if (!isNonNegativeInteger(since) || !areNamedCounts(totals)) throw corruptHeader();
  if (inForce !== undefined && !areStringPairs(inForce)) throw corruptHeader();
  return { digests: { since, totals }, ...(inForce && { inForce }), ...restored };
}

function corruptHeader(): TypeError {
  return new TypeError('the header of the replicated state is corrupt');
}

function areRanges(value: unknown): value is DeferredRange[] {
  return Array.isArray(value) && value.every(isRange);
}

function isRange(value: unknown): value is DeferredRange {
  if (!Array.isArray(value) || value.length !== 3) return false;
  const [application, first, end] = value as unknown[];
  return typeof application === 'string' && isNonNegativeInteger(first) && isNonNegativeInteger(end);
}

function areNamedCounts(value: unknown): value is [string, number][] {
  return Array.isArray(value) && value.every(isNamedCount);
}

function isNamedCount(value: unknown): value is [string, number] {
  return (
    Array.isArray(value) &&
    value.length === 2 &&
    typeof value[0] === 'string' &&
    isNonNegativeInteger(value[1])
  );
}

export function areStringPairs(value: unknown): value is [string, string][] {
  const isPair = (pair: unknown): boolean =>
    Array.isArray(pair) && pair.length === 2 && pair.every((part) => typeof part === 'string');
  return Array.isArray(value) && value.every(isPair);
}
