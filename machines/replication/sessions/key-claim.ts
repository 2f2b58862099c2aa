import { createHash } from 'node:crypto';
import type { ProgramContext } from '../../../actors/core/program.ts';
import { isBinary } from '../../../actors/encoding/plain-data.ts';
import { isNonNegativeInteger } from '../../shared/integers.ts';

/**
 * The idempotency key of an operation, as it travels in the log. The client sets the hashes, and the leader adds the
 * stamp. So the replicas need neither a clock nor equal settings to agree on when a key expires.
 */
export interface KeyClaim {
  /** The hash of the key. */
  readonly key: string;
  /** The hash of the operation. */
  readonly digest: string;
  readonly stamp?: KeyStamp;
}

/** A reading of a node's monotonic clock. */
export interface ClockReading {
  /** Names the clock, which is new at each start of a node. Readings of different clocks cannot be compared. */
  readonly clock: string;
  readonly readingMs: number;
}

/** A reading of a node's clock, and the last slot that the node had applied then. */
export interface Moment {
  readonly readingMs: number;
  readonly applied: number;
}

/** What the leader knew when it received an operation. */
export interface KeyStamp extends ClockReading {
  /** The last slot that the leader had applied. */
  readonly applied: number;
  /** An earlier moment, soon after the leader had applied the application's last operation. Only for `usesTime`. */
  readonly quietSince?: Moment | undefined;
  /** The leader's setting `idempotencyKeysMs`. */
  readonly keysMs: number;
  /** The leader's setting `idempotencyBytesMax`. */
  readonly bytesMax: number;
}

/** The leader adds this claim to an operation that has no key, but needs a stamp for its time. */
export const NO_KEY: KeyClaim = { key: '', digest: '' };

/** 162 bits in Base64. */
const HASH_LENGTH = 27;

/** Returns the claim for an operation, which must be plain data. Claims are stored, so the result must never change. */
export function claimOf(idempotencyKey: string, operation: unknown): KeyClaim {
  return { key: hashOf(idempotencyKey), digest: hashOf(operation) };
}

/** Returns a function that reads the clock of a starting node. */
export function clockReader({ node, clock, unpausedMs, random }: ProgramContext): () => ClockReading {
  let name: string | undefined;
  return () => {
    name ??= `${node}.${random.integer(0, 2 ** 48).toString(36)}`;
    return { clock: name, readingMs: Math.floor(unpausedMs?.() ?? clock.now()) };
  };
}

export function encodeClaim({ key, digest, stamp }: KeyClaim): unknown[] {
  if (stamp === undefined) return [key, digest];
  const quiet = stamp.quietSince === undefined ? [] : [stamp.quietSince.readingMs, stamp.quietSince.applied];
  return [key, digest, stamp.clock, stamp.readingMs, stamp.applied, stamp.keysMs, stamp.bytesMax, ...quiet];
}

/** Reverses {@link encodeClaim}. Returns undefined if the value is invalid. */
export function decodeClaim(encoded: unknown): KeyClaim | undefined {
  if (!Array.isArray(encoded)) return undefined;
  const [key, digest, clock, readingMs, applied, keysMs, bytesMax, quietMs, quietSlot]: unknown[] = encoded;
  if (!isHash(key) || !isHash(digest)) return undefined;
  if (encoded.length === 2) return { key, digest };
  if (typeof clock !== 'string' || !isNonNegativeInteger(readingMs)) return undefined;
  if (!isNonNegativeInteger(applied) || !isNonNegativeInteger(keysMs)) return undefined;
  if (typeof bytesMax !== 'number') return undefined;
  const stamp = { clock, readingMs, applied, keysMs, bytesMax };
  if (!isNonNegativeInteger(quietMs) || !isNonNegativeInteger(quietSlot)) return { key, digest, stamp };
  return { key, digest, stamp: { ...stamp, quietSince: { readingMs: quietMs, applied: quietSlot } } };
}

function isHash(value: unknown): value is string {
  return typeof value === 'string' && (value.length === HASH_LENGTH || value === NO_KEY.key);
}

function hashOf(value: unknown): string {
  const hash = createHash('sha256');
  describe(value, hash);
  return hash.digest('base64url').slice(0, HASH_LENGTH);
}

/**
 * Adds an unambiguous description of plain data to a hash. It ignores the order of properties, and properties that are
 * undefined, because another instance of a service may build the same operation differently.
 */
function describe(value: unknown, hash: ReturnType<typeof createHash>): void {
  if (typeof value === 'string') {
    hash.update(`string ${value.length}:${value}`);
  } else if (typeof value !== 'object' || value === null) {
    hash.update(`${value};`);
  } else if (isBinary(value)) {
    hash.update(`bytes ${value.byteLength}:`).update(value);
  } else if (Array.isArray(value)) {
    hash.update(`array ${value.length}:`);
    for (const item of value) describe(item, hash);
  } else {
    const entries = Object.entries(value).filter(([, item]) => item !== undefined);
    hash.update(`object ${entries.length}:`);
    for (const [name, item] of entries.sort(([a], [b]) => (a < b ? -1 : 1))) {
      describe(name, hash);
      describe(item, hash);
    }
  }
}
