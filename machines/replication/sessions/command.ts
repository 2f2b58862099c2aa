import type { Random } from '../../../actors/core/world.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { PackedReader } from '../../../actors/encoding/packed-reader.ts';
import { isIntegerAtLeast } from '../../shared/integers.ts';
import { BadChunkError } from '../errors.ts';
import { areStringPairs } from '../state-records.ts';
import { decodeClaim, encodeClaim, type KeyClaim, type KeyStamp, NO_KEY } from './key-claim.ts';

/** An operation together with the name of its application, and its idempotency key if it has one. */
export type NamedOperation = readonly [application: string, operation: unknown, claim?: KeyClaim];

/** Opens a session (RegisterClient in the Raft thesis, section 6.3). The reply carries the same nonce. */
export interface OpenChunk {
  readonly kind: 'open';
  readonly nonce: string;
  /**
   * A random number that is added to the session counter. The counter alone would repeat its numbers after the disks
   * are restored from a copy. Older log entries have no offset.
   */
  readonly offset?: number;
}

/** Closes a session. */
export interface CloseChunk {
  readonly kind: 'close';
  readonly session: number;
}

/** Has no effect. A replica that applies its own barrier has applied everything that was proposed earlier. */
export interface BarrierChunk {
  readonly kind: 'barrier';
  readonly nonce: string;
}

/** Changes an application's version in force, if it is still `from`. Null stands for code without a version. */
export interface SwitchChunk {
  readonly kind: 'switch';
  readonly application: string;
  readonly from: string | null;
  readonly to: string | null;
}

/** The digests of the code of applications, by name. */
export type CodeDigests = readonly (readonly [application: string, digest: string])[];

/** The first chunk of a slot, if the slot needs one. It has what only the leader knows, and all replicas must agree on. */
export interface StampChunk {
  readonly kind: 'stamp';
  /** The leader's date, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The seed of the random values of the slot's operations. */
  readonly seed: string;
  readonly code: CodeDigests;
}

/** Consecutive operations of one session, numbered `first`, `first + 1`, ... */
export interface OperationsChunk {
  readonly kind: 'operations';
  readonly session: number;
  /** The sequence number of the first operation in this chunk. A session's numbers start at 1. */
  readonly first: number;
  /** The client has the results of all operations up to this number; replicas need not keep them. */
  readonly acknowledged: number;
  readonly operations: readonly NamedOperation[];
}

export type ChunkNumbers = Omit<OperationsChunk, 'kind' | 'operations'>;

/**
 * A group of commands from one client. The client encodes the chunk, and nodes forward the bytes unchanged.
 */
export type SessionChunk = OpenChunk | OperationsChunk | CloseChunk;
/** The commands of a client, or a command of a replica. */
export type Chunk = SessionChunk | BarrierChunk | SwitchChunk | StampChunk;

/** Maximum number of operations in one chunk. */
export const CHUNK_OPERATIONS_MAX = 65_536;
/** Maximum nonce length in UTF-16 code units. */
export const NONCE_LENGTH_MAX = 128;
/** The range of {@link OpenChunk.offset}. A session with a lower number has no offset. */
export const OFFSET_MIN = 2 ** 40;
const OFFSET_MAX = 2 ** 52;

/*
 * The wire format. In the third form, each i is the index of an operation's application. The fourth form adds the
 * claim of each operation, or null if it has no idempotency key.
 *
 *   [0, nonce, offset]
 *   [1, session, first, acknowledged, [operation, ...], application]
 *   [1, session, first, acknowledged, [operation, ...], [application, ...], [i, ...]]
 *   [1, session, first, acknowledged, [operation, ...], [application, ...], [i, ...], [claim, ...]]
 *   [2, session]
 *   [3, nonce]
 *   [4, application, from, to]
 *   [5, timeMs, seed, [[application, digest], ...]]
 */
const OPEN = 0;
const OPERATIONS = 1;
const CLOSE = 2;
const BARRIER = 3;
const SWITCH = 4;
const STAMP = 5;
/** The first byte of a switch or a stamp: msgpack's tag for an array of four items. */
const FOUR_ITEMS = 0x94;
/** The first byte of the second form. */
const SIX_ITEMS = 0x96;
/** The first byte of the fourth form. */
const EIGHT_ITEMS = 0x98;

/** Returns a request for a session whose number no other client has had, even before a restore. */
export function newOpenChunk(nonce: string, random: Pick<Random, 'integer'>): OpenChunk {
  return { kind: 'open', nonce, offset: random.integer(OFFSET_MIN, OFFSET_MAX) };
}

/**
 * Returns whether a client of 0.5.0 or an earlier release has opened a session. Such a release cannot have applied the
 * operations of any other session, because its nodes do not connect to newer clients.
 */
export function isLegacySession(session: number): boolean {
  return session < OFFSET_MIN;
}

/** @throws BadChunkError if {@link decodeChunk} would reject the chunk. */
export function encodeChunk(chunk: Chunk): Uint8Array<ArrayBuffer> {
  if (chunk.kind === 'open') {
    const { nonce, offset } = checkedOpen(chunk.nonce, chunk.offset);
    return pack(offset === undefined ? [OPEN, nonce] : [OPEN, nonce, offset]);
  }
  if (chunk.kind === 'close') return pack([CLOSE, checkedSession(chunk.session)]);
  if (chunk.kind === 'barrier') return pack([BARRIER, checkedNonce(chunk.nonce)]);
  if (chunk.kind === 'switch') return pack([SWITCH, chunk.application, chunk.from, chunk.to]);
  if (chunk.kind === 'stamp') return pack([STAMP, chunk.timeMs, chunk.seed, chunk.code]);
  return encodeOperations(
    chunk,
    chunk.operations.map(([application, operation, claim]) => ({
      application,
      operations: [operation],
      claim,
    })),
  );
}

/** Consecutive operations of one application. A part with a claim has one operation. */
export interface ChunkPart {
  readonly application: string;
  readonly operations: readonly unknown[];
  readonly claim?: KeyClaim | undefined;
}

/** Encodes a chunk from operations that are grouped by application. */
export function encodeOperations(
  { session, first, acknowledged }: ChunkNumbers,
  parts: readonly ChunkPart[],
): Uint8Array<ArrayBuffer> {
  const all = parts.length === 1 ? parts[0]!.operations : parts.flatMap(({ operations }) => operations);
  checkNumbers(session, first, acknowledged, all.length);
  const names = [...new Set(parts.map(({ application }) => application))];
  const hasClaims = parts.some(({ claim }) => claim !== undefined);
  if (names.length === 1 && !hasClaims)
    return pack([OPERATIONS, session, first, acknowledged, all, names[0]]);
  const indexes = parts.flatMap(({ application, operations }) =>
    operations.map(() => names.indexOf(application)),
  );
  const fields = [OPERATIONS, session, first, acknowledged, all, names, indexes];
  if (!hasClaims) return pack(fields);
  const claims = parts.flatMap(({ claim, operations }) =>
    operations.map(() => (claim === undefined ? null : encodeClaim(claim))),
  );
  return pack([...fields, claims]);
}

/**
 * Returns the chunk with a stamp on each of its claims. Takes constant time if it has none, and `timed` is empty.
 * @param timed The applications whose operations get a stamp even without a key.
 */
export function stampClaims(
  bytes: Uint8Array,
  newStamp: (application: string) => KeyStamp,
  timed: readonly string[] = [],
): Uint8Array {
  if (bytes[0] !== EIGHT_ITEMS && timed.length === 0) return bytes;
  const chunk = decodeIfOperations(bytes);
  if (chunk === undefined) return bytes;
  const stamps = new Map<string, KeyStamp>();
  const operations = chunk.operations.map((named): NamedOperation => {
    const [application, operation, claim = timed.includes(application) ? NO_KEY : undefined] = named;
    if (claim === undefined) return named;
    return [application, operation, { ...claim, stamp: stamps.getOrInsertComputed(application, newStamp) }];
  });
  return encodeChunk({ ...chunk, operations });
}

/** Decodes a chunk of operations. Returns undefined if the chunk is invalid or of another kind. */
export function decodeIfOperations(bytes: Uint8Array): OperationsChunk | undefined {
  const chunk = decodeIfValid(bytes);
  return chunk?.kind === 'operations' ? chunk : undefined;
}

/** Returns the stamp of a slot, if it has one. */
export function stampOfSlot([first]: readonly Uint8Array[]): StampChunk | undefined {
  if (first?.[0] !== FOUR_ITEMS) return undefined;
  const chunk = decodeIfValid(first);
  return chunk?.kind === 'stamp' ? chunk : undefined;
}

function decodeIfValid(bytes: Uint8Array): Chunk | undefined {
  try {
    return decodeChunk(bytes);
  } catch (error) {
    if (error instanceof BadChunkError) return undefined;
    throw error;
  }
}

/**
 * Decodes a chunk. Binary values in its operations are views into `bytes`.
 * @throws BadChunkError if the bytes are invalid.
 */
export function decodeChunk(bytes: Uint8Array): Chunk {
  let decoded: unknown;
  try {
    decoded = unpack(bytes);
  } catch (cause) {
    throw new BadChunkError('a chunk cannot be decoded', { cause });
  }
  if (!Array.isArray(decoded)) throw new BadChunkError('a chunk is not an array');
  const parts: readonly unknown[] = decoded;
  if (parts[0] === OPEN && parts.length <= 3) return checkedOpen(parts[1], parts[2]);
  if (parts[0] === CLOSE && parts.length === 2) return { kind: 'close', session: checkedSession(parts[1]) };
  if (parts[0] === BARRIER && parts.length === 2) return { kind: 'barrier', nonce: checkedNonce(parts[1]) };
  if (parts[0] === SWITCH && parts.length === 4) return checkedSwitch(parts);
  if (parts[0] === STAMP && parts.length === 4) return checkedStamp(parts);
  if (parts[0] === OPERATIONS && parts.length >= 6 && parts.length <= 8) return decodeOperations(parts);
  throw new BadChunkError('a chunk has an unknown kind');
}

/**
 * Returns true only if no operation of the chunk is for another valid application name. Takes constant time, because
 * the name is the last item of the chunk. A packed name begins with a byte that no valid name contains, so it cannot be
 * the end of a longer name.
 */
export function isOnlyFor(bytes: Uint8Array, packedName: Uint8Array): boolean {
  return bytes[0] === SIX_ITEMS && Buffer.compare(bytes.subarray(-packedName.length), packedName) === 0;
}

/** The operations of one session from `first` up to, but not including, `end`. */
export interface OperationRange {
  readonly first: number;
  readonly end: number;
}

/** Returns the numbers of a chunk's operations in constant time, or undefined for another kind of chunk. */
export function rangeOf(bytes: Uint8Array): (OperationRange & { readonly session: number }) | undefined {
  try {
    const reader = new PackedReader(bytes);
    if (reader.arrayLength() < 6 || !reader.skipIfEquals(OPERATIONS)) return undefined;
    const numbers = [reader.value(), reader.value(), reader.value(), reader.arrayLength()] as const;
    const { session, first } = checkNumbers(...numbers);
    return { session, first, end: first + numbers[3] };
  } catch {
    return undefined;
  }
}

/** A chunk for one application whose operations have been validated but not decoded. */
export interface ScannedChunk extends ChunkNumbers {
  readonly application: string;
  readonly reader: PackedReader;
  /** The byte offset of each operation. */
  readonly starts: readonly number[];
}

/**
 * Validates a chunk without decoding its operations. Returns undefined unless it is valid, has a single
 * application, and its operations are flat arrays. Use {@link decodeChunk} for all other chunks.
 */
export function scanChunk(bytes: Uint8Array): ScannedChunk | undefined {
  const reader = new PackedReader(bytes);
  try {
    if (reader.arrayLength() !== 6 || !reader.skipIfEquals(OPERATIONS)) return undefined;
    const numbers = [reader.value(), reader.value(), reader.value(), reader.arrayLength()] as const;
    const { session, first, acknowledged } = checkNumbers(...numbers);
    const starts = new Array<number>(numbers[3]);
    for (let index = 0; index < starts.length; index++) {
      starts[index] = reader.position;
      if (!reader.skipTuple()) return undefined;
    }
    const application = reader.value();
    if (typeof application !== 'string' || !reader.isAtEnd) return undefined;
    return { session, first, acknowledged, application, reader, starts };
  } catch {
    return undefined;
  }
}

function decodeOperations(parts: readonly unknown[]): OperationsChunk {
  const [, session, first, acknowledged, list, applications, indexes, claims] = parts;
  if (!Array.isArray(list)) throw new BadChunkError('the operations of a chunk are not an array');
  const numbers = checkNumbers(session, first, acknowledged, list.length);
  const named = nameOperations(list, applications, indexes);
  return {
    kind: 'operations',
    ...numbers,
    operations: parts.length === 8 ? withClaims(named, claims) : named,
  };
}

function withClaims(operations: readonly NamedOperation[], claims: unknown): NamedOperation[] {
  if (!Array.isArray(claims) || claims.length !== operations.length)
    throw new BadChunkError('a chunk does not say which of its operations have idempotency keys');
  return operations.map((named, position) => {
    if (claims[position] === null) return named;
    const claim = decodeClaim(claims[position]);
    if (claim === undefined) throw new BadChunkError('a chunk has an invalid idempotency key');
    return [named[0], named[1], claim];
  });
}

function nameOperations(list: readonly unknown[], applications: unknown, indexes: unknown): NamedOperation[] {
  if (typeof applications === 'string' && indexes === undefined) {
    return list.map((operation) => [applications, operation]);
  }
  if (!Array.isArray(applications) || !Array.isArray(indexes) || indexes.length !== list.length) {
    throw new BadChunkError('a chunk does not say which application its operations are for');
  }
  const names: readonly unknown[] = applications;
  return list.map((operation, position) => {
    const application = names[Number(indexes[position])];
    if (typeof application !== 'string')
      throw new BadChunkError('a chunk has an operation without an application');
    return [application, operation];
  });
}

function checkNumbers(session: unknown, first: unknown, acknowledged: unknown, count: number) {
  if (!isIntegerAtLeast(session, 1) || !isIntegerAtLeast(first, 1) || !isIntegerAtLeast(acknowledged, 0)) {
    throw new BadChunkError('a chunk has an invalid session, operation or acknowledged number');
  }
  if (count < 1 || count > CHUNK_OPERATIONS_MAX || !Number.isSafeInteger(first + count)) {
    throw new BadChunkError(`a chunk has ${count} operations, but must have 1 to ${CHUNK_OPERATIONS_MAX}`);
  }
  return { session, first, acknowledged };
}

function checkedOpen(nonce: unknown, offset: unknown): OpenChunk {
  const chunk: OpenChunk = { kind: 'open', nonce: checkedNonce(nonce) };
  if (offset === undefined) return chunk;
  if (isIntegerAtLeast(offset, OFFSET_MIN) && offset <= OFFSET_MAX) return { ...chunk, offset };
  throw new BadChunkError('a chunk has an invalid session offset');
}

function checkedSwitch([, application, from, to]: readonly unknown[]): SwitchChunk {
  const isVersion = (value: unknown): value is string | null => value === null || typeof value === 'string';
  if (typeof application === 'string' && isVersion(from) && isVersion(to))
    return { kind: 'switch', application, from, to };
  throw new BadChunkError('a chunk has an invalid switch of versions');
}

function checkedStamp([, timeMs, seed, code]: readonly unknown[]): StampChunk {
  if (Number.isSafeInteger(timeMs) && typeof seed === 'string' && areStringPairs(code))
    return { kind: 'stamp', timeMs: timeMs as number, seed, code };
  throw new BadChunkError('a chunk has an invalid stamp');
}

function checkedNonce(nonce: unknown): string {
  if (typeof nonce === 'string' && nonce.length >= 1 && nonce.length <= NONCE_LENGTH_MAX) return nonce;
  throw new BadChunkError(`a nonce must be a string of 1 to ${NONCE_LENGTH_MAX} characters`);
}

function checkedSession(session: unknown): number {
  if (isIntegerAtLeast(session, 1)) return session;
  throw new BadChunkError('a chunk has an invalid session number');
}
