import { Packr, RESET_BUFFER_MODE, REUSE_BUFFER_MODE } from 'msgpackr/pack';
import type { Envelope, Stamp } from '../core/address.ts';
import { BadFrameError } from '../support/errors.ts';
import { PackedReader } from './packed-reader.ts';
import { Span } from './span.ts';

/** Larger frames are neither sent nor decoded. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024;
/** Maximum bytes queued on a link whose receiver is not reading. Further frames are dropped. */
export const LINK_BYTES_MAX = 64 * 1024 * 1024;

const OPTIONS = { useRecords: false, mapsAsObjects: true, encodeUndefinedAsNil: false } as const;

const packr = new Packr(OPTIONS);

/**
 * The fallback for plain objects that {@link packr} throws on: objects with over 65,535 fields, and objects
 * with fields named `constructor` and `toJSON`, which it mistakes for class instances. All other data keeps
 * the encoding of {@link packr}, which is a stored format.
 */
const anyObjectPackr = new Packr({ ...OPTIONS, variableMapSize: true, useToJSON: false });

/** Makes msgpackr return its own buffer, with the range of the result, and overwrite that range in its next call. */
const BORROWED = RESET_BUFFER_MODE | REUSE_BUFFER_MODE;

let borrowed = new Span();

/** Packs plain data (numbers, strings, binaries, arrays, objects) into a transferable buffer of the exact size. */
export function pack(value: unknown): Uint8Array<ArrayBuffer> {
  const { bytes, start, end } = packBorrowed(value);
  return new Uint8Array(bytes.subarray(start, end));
}

/** Like {@link pack}, but allocates nothing. The result is valid only until the next value is packed. */
export function packBorrowed(value: unknown): Span {
  let packed: Buffer;
  try {
    packed = packr.pack(value, BORROWED);
  } catch {
    packed = anyObjectPackr.pack(value, BORROWED);
  }
  if (packed !== borrowed.bytes) borrowed = new Span(packed);
  const { start, end } = packed as Buffer & Pick<Span, 'start' | 'end'>;
  return borrowed.pointAt(borrowed, start, end);
}

/**
 * Like {@link pack}, but the result shares its buffer with other results, which saves an allocation and a copy.
 * Do not transfer the result, and copy it to keep it for long.
 */
export function packPooled(value: unknown): Uint8Array {
  try {
    return packr.pack(value);
  } catch {
    return pack(value);
  }
}

/**
 * Decodes the output of {@link pack}. Binaries in the result are views into `bytes`.
 * @throws Error if the bytes cannot be decoded.
 */
export function unpack(bytes: Uint8Array): unknown {
  return onlyValueOf(new PackedReader(bytes));
}

/** Like {@link unpack}, but the result shares no memory with the bytes. */
export function unpackCopy(bytes: Uint8Array): unknown {
  return onlyValueOf(new PackedReader(bytes, 'copies'));
}

function onlyValueOf(reader: PackedReader): unknown {
  const value = reader.value();
  if (!reader.isAtEnd) throw new RangeError('unexpected bytes after the packed value');
  return value;
}

/**
 * Packs one turn's envelopes for one destination into a frame, or into several frames if one would be too
 * large.
 * @throws BadFrameError if a single envelope is too large.
 */
export function packFrames(envelopes: readonly Envelope[]): Uint8Array<ArrayBuffer>[] {
  const large = envelopes.length > 1 ? envelopes.findIndex(({ message }) => message.isLarge === true) : -1;
  if (large >= 0) {
    const before = envelopes.slice(0, large);
    const after = envelopes.slice(large + 1);
    return [before, [envelopes[large]!], after].filter((some) => some.length > 0).flatMap(packFrames);
  }
  const frame = packFrame(envelopes);
  if (frame.byteLength <= FRAME_BYTES_MAX) return [frame];
  if (envelopes.length === 1) {
    throw new BadFrameError(
      `an envelope of ${frame.byteLength} bytes exceeds frameBytesMax (${FRAME_BYTES_MAX})`,
    );
  }
  const half = Math.ceil(envelopes.length / 2);
  return [...packFrames(envelopes.slice(0, half)), ...packFrames(envelopes.slice(half))];
}

/** Packs envelopes into a single frame, without checking its size. */
export function packFrame(envelopes: readonly Envelope[]): Uint8Array<ArrayBuffer> {
  return pack(
    envelopes.map(({ to, from, message, stamp }) =>
      stamp === undefined ? [to, from, message] : [to, from, message, stamp],
    ),
  );
}

/**
 * Decodes the envelopes of a frame.
 * @throws BadFrameError if the frame is too large, cannot be decoded, or is not an array of envelopes.
 */
export function unpackFrame(frame: Uint8Array): Envelope[] {
  if (frame.byteLength > FRAME_BYTES_MAX) {
    throw new BadFrameError(
      `a frame of ${frame.byteLength} bytes exceeds frameBytesMax (${FRAME_BYTES_MAX})`,
    );
  }
  let decoded: unknown;
  try {
    decoded = unpack(frame);
  } catch (cause) {
    throw new BadFrameError('a frame cannot be decoded', { cause });
  }
  if (!Array.isArray(decoded)) throw new BadFrameError('a frame is not an array of envelopes');
  return decoded.map(toEnvelope);
}

/**
 * Returns the message types in a frame, for tracing. Returns none for an invalid frame, which the receiver
 * reports.
 */
export function messageTypesOf(frame: Uint8Array): string[] {
  try {
    return unpackFrame(frame).map(({ message }) => message.type);
  } catch {
    return [];
  }
}

function toEnvelope(value: unknown): Envelope {
  if (Array.isArray(value) && (value.length === 3 || (value.length === 4 && isStamp(value[3])))) {
    const [to, from, message, stamp] = value as [unknown, unknown, unknown, Stamp?];
    if (isAddress(to) && isAddress(from) && isMessage(message))
      return stamp === undefined ? { to, from, message } : { to, from, message, stamp };
    const type = (message as Partial<Envelope['message']> | null)?.type;
    if (typeof type === 'string' && isReserved(type))
      throw new BadFrameError(
        `a frame contains an invalid envelope, because the message type "${type}" is reserved`,
      );
  }
  throw new BadFrameError('a frame contains an invalid envelope');
}

function isStamp(value: unknown): value is Stamp {
  return Array.isArray(value) && value.length >= 2 && value.every(Number.isFinite);
}

function isAddress(value: unknown): value is Envelope['to'] {
  return typeof value === 'string' && value.includes('/');
}

function isMessage(value: unknown): value is Envelope['message'] {
  return (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    typeof value.type === 'string' &&
    !isReserved(value.type)
  );
}

/**
 * Returns whether only the local node may send this event type. From outside, such an event could stop an
 * actor or fire its timers.
 */
export function isReserved(type: string): boolean {
  return type === 'done' || type === 'persisted' || type === '*' || type.startsWith('xstate.');
}
