import { Span } from '../../../actors/encoding/span.ts';
import { BadGossipError, UnknownMemberError } from '../errors.ts';
import { type Context, NO_CONTEXT } from '../versions/causality.ts';
import { type Origin, serverOf } from '../versions/origin.ts';
import { NO_CLOCK, type VectorClock, withEntry } from '../versions/vector-clock.ts';
import { checkSizes, skipContents } from './operations.ts';
import { VARINT_BYTES_MAX, VarintReader, writeVarint } from './varint.ts';

/*
 * A run is a sequence of encoded versions, used in messages and in the journal. Consecutive versions with the
 * same context form a section. The section header encodes the context as its differences from that of the
 * previous section.
 *
 *   section    0 | origin | counter before the first version | order: changes | limit: changes
 *   changes    count | origin, counter (0 removes the origin) | ...
 *   version    counter increment, at least 1 | key bytes | key ... | contents     as in operations.ts
 *
 * The context of a version consists of its `order` and `limit` clocks (causality.ts).
 */
const SECTION = 0;

const BYTES_MIN = 4096;

/** Encodes versions as a run. */
export class RunWriter {
  #bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
  #position = 0;
  #origin: Origin = -1;
  #counter = 0;
  #context: Context | undefined;
  #order: VectorClock = NO_CLOCK;
  #limit: VectorClock = NO_CLOCK;
  #count = 0;

  get size(): number {
    return this.#position;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Adds a version whose key and contents are in `bytes`, encoded as in operations.ts. This is fastest when
   * consecutive versions share one context object.
   */
  add(origin: Origin, counter: number, context: Context, bytes: Buffer, start: number, end: number): void {
    this.#beginVersion(origin, counter, context, end - start);
    this.#position += bytes.copy(this.#bytes, this.#position, start, end);
  }

  /** Adds a version from a stored record, where `bytes` has the contents but not the key. */
  addStored(
    origin: Origin,
    counter: number,
    context: Context,
    key: string,
    bytes: Buffer,
    contents: number,
    end: number,
  ): void {
    const keyBytes = Buffer.byteLength(key);
    this.#beginVersion(origin, counter, context, VARINT_BYTES_MAX + keyBytes + end - contents);
    this.#write(keyBytes);
    this.#position += this.#bytes.write(key, this.#position);
    this.#position += bytes.copy(this.#bytes, this.#position, contents, end);
  }

  /** Returns the run and resets the writer for the next one. */
  take(): Uint8Array {
    const run = new Uint8Array(this.#bytes.subarray(0, this.#position));
    this.#position = 0;
    this.#count = 0;
    this.#origin = -1;
    this.#context = undefined;
    this.#order = NO_CLOCK;
    this.#limit = NO_CLOCK;
    if (this.#bytes.length > 1024 * 1024) this.#bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
    return run;
  }

  #beginVersion(origin: Origin, counter: number, context: Context, bytes: number): void {
    if (origin !== this.#origin || counter <= this.#counter || context !== this.#context) {
      const order = changesBetween(this.#order, context.order);
      const limit = changesBetween(this.#limit, context.limit);
      if (origin !== this.#origin || counter <= this.#counter || order.length + limit.length > 0) {
        this.#writeSection(origin, counter - 1, order, limit);
      }
      this.#context = context;
      this.#order = context.order;
      this.#limit = context.limit;
    }
    this.#reserve(VARINT_BYTES_MAX + bytes);
    this.#write(counter - this.#counter);
    this.#counter = counter;
    this.#count += 1;
  }

  #writeSection(origin: Origin, counter: number, order: readonly number[], limit: readonly number[]): void {
    this.#reserve((5 + order.length + limit.length) * VARINT_BYTES_MAX);
    this.#write(SECTION);
    this.#write(origin);
    this.#write(counter);
    this.#position = writePairs(limit, this.#bytes, writePairs(order, this.#bytes, this.#position));
    this.#origin = origin;
    this.#counter = counter;
  }

  #write(value: number): void {
    this.#position = writeVarint(value, this.#bytes, this.#position);
  }

  #reserve(bytes: number): void {
    const needed = this.#position + bytes;
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#position);
    this.#bytes = larger;
  }
}

/** Decodes a run one version at a time. The fields describe the current version. */
export class RunReader {
  readonly #reader: VarintReader;
  origin: Origin = -1;
  counter = 0;
  /** The reader creates a new context object for each section. */
  context: Context = NO_CONTEXT;
  /** The offsets of the version's key, its contents and its end (see operations.ts). */
  start = 0;
  contents = 0;
  end = 0;
  isTombstone = false;
  readonly keySpan: Span;
  readonly contentsSpan = new Span();

  constructor(run: Uint8Array) {
    this.#reader = new VarintReader(run);
    this.keySpan = new Span(this.#reader.bytes);
  }

  get bytes(): Buffer {
    return this.#reader.bytes;
  }

  get key(): string {
    return this.bytes.toString(undefined, this.keySpan.start, this.contents);
  }

  /**
   * Advances to the next version. Returns false at the end of the run.
   * @throws RangeError or SynodError if the bytes are invalid.
   */
  next(): boolean {
    const reader = this.#reader;
    if (!reader.hasMore) return false;
    let step = reader.next();
    while (step === SECTION) {
      this.#readSection();
      step = reader.next();
    }
    if (this.origin < 0) throw new RangeError('a run of versions does not start with a section header');
    this.counter += step;
    this.start = reader.position;
    const keyBytes = reader.next();
    this.keySpan.start = reader.skip(keyBytes);
    this.keySpan.end = reader.position;
    this.contents = reader.position;
    const payloadBytes = skipContents(reader);
    checkSizes(keyBytes, payloadBytes ?? 0);
    this.isTombstone = payloadBytes === undefined;
    this.end = reader.position;
    this.contentsSpan.pointAt(this.keySpan, this.contents, this.end);
    return true;
  }

  #readSection(): void {
    this.origin = this.#reader.next();
    this.counter = this.#reader.next();
    const order = this.#readChanged(this.context.order);
    const limit = this.#readChanged(this.context.limit);
    this.context = { order, limit };
  }

  #readChanged(clock: VectorClock): VectorClock {
    let changed = clock;
    for (let left = this.#reader.next(); left > 0; left--) {
      const origin = this.#reader.next();
      const counter = this.#reader.next();
      changed = withEntry(changed, origin, counter);
    }
    return changed;
  }
}

/**
 * Returns the differences between two clocks as pairs of origin and counter. A counter of 0 marks a removed
 * origin.
 */
function changesBetween(from: VectorClock, to: VectorClock): number[] {
  if (from === to) return [];
  const changes: number[] = [];
  let at = 0;
  for (let next = 0; next < to.length; next += 2) {
    while (at < from.length && from[at]! < to[next]!) {
      changes.push(from[at]!, 0);
      at += 2;
    }
    if (from[at] === to[next]) {
      if (from[at + 1] !== to[next + 1]) changes.push(to[next]!, to[next + 1]!);
      at += 2;
    } else {
      changes.push(to[next]!, to[next + 1]!);
    }
  }
  for (; at < from.length; at += 2) changes.push(from[at]!, 0);
  return changes;
}

/**
 * Encodes a context into `target` in its stored form: for each clock, the number of entries and then the
 * pairs of origin and counter.
 */
export function packContext({ order, limit }: Context, target: Span): void {
  target.end = 0;
  const { bytes } = target.reserve((2 + order.length + limit.length) * VARINT_BYTES_MAX);
  target.end = writePairs(limit, bytes, writePairs(order, bytes, 0));
}

/** Writes the number of pairs followed by the pairs, and returns the end offset. */
function writePairs(numbers: readonly number[], target: Buffer, start: number): number {
  let position = writeVarint(numbers.length / 2, target, start);
  for (let at = 0; at < numbers.length; at++) position = writeVarint(numbers[at]!, target, position);
  return position;
}

/**
 * Decodes a context that {@link packContext} encoded.
 * @throws RangeError if the bytes are invalid.
 */
export function readContext(reader: VarintReader): Context {
  const order = readClock(reader);
  return { order, limit: readClock(reader) };
}

function readClock(reader: VarintReader): VectorClock {
  const clock: number[] = [];
  for (let left = reader.next(); left > 0; left--) clock.push(reader.next(), reader.next());
  return clock;
}

/**
 * Validates a run from another server before it is applied.
 * @throws BadGossipError if the run cannot be decoded.
 * @throws UnknownMemberError if the run refers to a server that is not a member.
 */
export function checkRun(run: Uint8Array, isMember: (server: number) => boolean): void {
  const check = (origin: Origin) => {
    if (!isMember(serverOf(origin))) throw new UnknownMemberError(serverOf(origin), 'a clock');
  };
  const version = new RunReader(run);
  let context: Context | undefined;
  try {
    while (version.next()) {
      if (version.context === context) continue;
      context = version.context;
      check(version.origin);
      for (const clock of [context.order, context.limit]) {
        for (let at = 0; at < clock.length; at += 2) check(clock[at]!);
      }
    }
  } catch (cause) {
    if (cause instanceof UnknownMemberError) throw cause;
    throw new BadGossipError('a run of versions cannot be decoded', { cause });
  }
}
