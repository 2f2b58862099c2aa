import { firstEntries, LISTED, SHOWN } from '../../../actors/core/inspection/inspection.ts';
import { isPlainKeyText } from '../../../actors/encoding/key-bytes.ts';
import { Span } from '../../../actors/encoding/span.ts';
import { hashOf } from '../../../actors/storage/cache/record-index.ts';
import { RecordStore } from '../../../actors/storage/cache/record-store.ts';
import type { JournalKey, JournalView } from '../../../actors/storage/journal.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { packContext, RunReader, type RunWriter } from '../encoding/run.ts';
import { VarintReader } from '../encoding/varint.ts';
import { corrupt } from '../replica/records.ts';
import {
  arbitrate,
  type Context,
  type Dot,
  type DottedVersion,
  dependenciesOfRead,
  historyOf,
  mergeSiblings,
  obsoletes,
  ranked,
  supersededBy,
  type Version,
} from './causality.ts';
import { DotDigest } from './digest.ts';
import { DotIndex } from './dot-index.ts';
import type { Origin } from './origin.ts';
import {
  type DecodedSibling,
  decodeSibling,
  readSiblings,
  type Sibling,
  siblingBytes,
  valueIn,
  writeSiblingHead,
} from './siblings.ts';
import { mergeClocks, NO_CLOCK, type VectorClock } from './vector-clock.ts';
import type { WriteSet } from './write-set.ts';

/** The visible value of a key, and what a session that has read it must remember. */
export interface Shown {
  /** Undefined for a missing key. */
  readonly value: unknown;
  /** The concurrent puts, beginning with that of the value. */
  readonly puts: readonly Dot[];
  /** Covers all versions of the key, and the writes that they are ordered after. */
  readonly order: VectorClock;
  readonly dependencies: readonly Dot[];
}

/** A stored tombstone, with the clock of the writes that it supersedes. */
export interface Tombstone extends Version {
  readonly key: string;
  readonly superseded: VectorClock;
}

export const VERSIONS: JournalKey = ['versions'];

interface KeyRecord {
  readonly bytes: Buffer;
  readonly siblings: readonly Sibling[];
}

/**
 * The version of a key that has exactly one, and not a tombstone. The next write updates this object in
 * place.
 */
class OnlyVersion implements Version {
  readonly key: string;
  origin = 0;
  counter = 0;
  readonly isTombstone = false;

  constructor(key: string, { origin, counter }: Version) {
    this.key = key;
    this.origin = origin;
    this.counter = counter;
  }
}

/** With fewer keys, the data stays in the CPU cache without prefetching. */
const PREFETCH_KEYS_MIN = 1024;
const hashes = new Int32Array(2048);

const NO_RECORD: KeyRecord = { bytes: Buffer.alloc(0), siblings: [] };
const NO_VERSIONS: readonly Version[] = [];
const NO_SIBLINGS: readonly DecodedSibling[] = [];
const NO_BYTES: readonly Buffer[] = [];

/**
 * Stores a server's versions by key, and indexes them by dot. The result is the same regardless of the order
 * in which versions arrive, and of duplicates.
 *
 * The dots of each key's versions are kept in memory, so a version that supersedes all others replaces them
 * without a disk read.
 */
export class VersionStore {
  readonly records: RecordStore;
  /** The versions of each key, in the order of {@link ranked}. */
  readonly #byKey = new Map<string, OnlyVersion | readonly Version[]>();
  readonly #index = new DotIndex();
  readonly #versions = new DotDigest();
  readonly #shown = new DotDigest();
  readonly #tombstones = new Set<Version>();
  #keys = 0;
  #context: Context | undefined;
  readonly #packedContext = new Span();
  readonly #dotReader = new VarintReader(NO_RECORD.bytes);

  /**
   * Reads all stored records to build the indexes.
   * @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid.
   */
  constructor(store: JournalView, cacheBytesMax?: number) {
    this.records = new RecordStore(store, VERSIONS, cacheBytesMax);
    for (const [parts, record] of store.range(VERSIONS)) {
      const key = String(parts[VERSIONS.length]);
      const bytes = Buffer.from(record.buffer, record.byteOffset, record.byteLength);
      this.#reindex(key, NO_VERSIONS, this.#readStored(key, bytes));
    }
  }

  get [PRIVATE_STATE](): unknown {
    return Array.from(this.#byKey.keys(), (key) => {
      const { bytes, siblings } = this.#find(key);
      return [key, siblings.map(({ start, end }) => bytes.subarray(start, end))];
    });
  }

  get [SHOWN](): unknown {
    return firstEntries(this.shown(''));
  }

  [LISTED](from: string): Iterable<readonly [string, unknown]> {
    return this.shown(from);
  }

  /** Digests of the visible values, and of all versions. */
  get digests(): { readonly shown: string; readonly versions: string } {
    return { shown: this.#shown.toString(), versions: this.#versions.toString() };
  }

  /** The number of keys with a value. */
  get keys(): number {
    return this.#keys;
  }

  /** The number of tombstones. */
  get tombstones(): number {
    return this.#tombstones.size;
  }

  /** Returns the tombstones in the order of their arrival. The caller may drop them during the iteration. */
  eachTombstone(): Iterable<Tombstone> {
    return this.#tombstones as Set<Tombstone>;
  }

  hasValue(key: string): boolean {
    return listOf(this.#byKey.get(key))[0]?.isTombstone === false;
  }

  get index(): DotIndex {
    return this.#index;
  }

  /** Warms the CPU cache for the keys of a run. See {@link RecordStore.prefetch}. */
  prefetch(run: Uint8Array): void {
    if (this.#byKey.size < PREFETCH_KEYS_MIN) return;
    let count = 0;
    for (const version = new RunReader(run); count < hashes.length && version.next();)
      hashes[count++] = hashOf(version.keySpan);
    this.records.prefetch(hashes, count);
  }

  /** Applies a version, unless it is already stored or a stored version supersedes it. */
  apply(version: RunReader): void {
    const { origin, counter, keySpan, isTombstone } = version;
    const hash = isPlainKeyText(keySpan) ? hashOf(keySpan) : undefined;
    const found = this.#cachedOnly(keySpan, hash) ?? this.#byKey.get(version.key);
    if (found instanceof OnlyVersion && !isTombstone && obsoletes(version, found)) {
      if (found.origin !== origin || found.counter < counter) this.#replace(found, version, hash);
      return;
    }
    const { key } = version;
    const known = listOf(found);
    const concurrent = mergeSiblings(known, version, (survivors) => this.#load(key, survivors));
    if (concurrent === undefined) return;
    this.#write(key, concurrent.map(copyOf), version, hash, known.length === 0);
    const versions = ranked<DottedVersion>([...concurrent, version]).map((one) =>
      one === version ? summaryOf(key, version) : known.find((other) => other.origin === one.origin)!,
    );
    this.#reindex(key, known, versions);
  }

  /** Deletes a version if it is stored. */
  drop(origin: Origin, counter: number): void {
    const key = this.#index.get(origin, counter);
    if (key === undefined) return;
    const known = listOf(this.#byKey.get(key));
    if (known.length === 1) {
      this.records.delete(key);
      this.#reindex(key, known, NO_VERSIONS);
      return;
    }
    const { bytes, siblings } = this.#find(key);
    const isKept = (version: Version) => version.origin !== origin || version.counter !== counter;
    const parts = siblings.filter(isKept).map(({ start, end }) => Buffer.from(bytes.subarray(start, end)));
    const record = this.records.resize(
      key,
      parts.reduce((size, part) => size + part.byteLength, 0),
    );
    let position = record.start;
    for (const part of parts) position += part.copy(record.bytes, position);
    this.#reindex(key, known, known.filter(isKept));
  }

  /**
   * Reads a key.
   * @throws if the stored value is corrupt.
   */
  read(key: string): Shown {
    const siblings = this.siblingsOf(key);
    const visible = arbitrate(siblings);
    return {
      value: visible && valueIn(visible.bytes, visible.offsets),
      puts: ranked(siblings).filter(({ isTombstone }) => !isTombstone),
      order: siblings.reduce((clock, sibling) => mergeClocks(clock, historyOf(sibling)), NO_CLOCK),
      dependencies: dependenciesOfRead(siblings, visible),
    };
  }

  /**
   * Adds a version to `run`. If the version has been superseded, adds the key's current versions that are not
   * in `held`.
   */
  packMissing(key: string, origin: Origin, counter: number, held: WriteSet, run: RunWriter): void {
    const { bytes, siblings } = this.#find(key);
    const requested = siblings.find((sibling) => sibling.origin === origin && sibling.counter === counter);
    const missing = siblings.filter((sibling) => !held.has(sibling.origin, sibling.counter));
    for (const sibling of requested === undefined ? missing : [requested]) {
      const { context } = decodeSibling(bytes, sibling);
      run.addStored(sibling.origin, sibling.counter, context, key, bytes, sibling.contents, sibling.end);
    }
  }

  /**
   * Yields the visible entries, ordered by the UTF-8 bytes of their keys. The next write invalidates the
   * iterator.
   */
  *shown(from: string): IterableIterator<readonly [key: string, value: unknown]> {
    const read = (bytes: Buffer, start: number, end: number) => {
      const shown = arbitrate(
        readSiblings(bytes, start, end).map((sibling) => decodeSibling(bytes, sibling)),
      );
      return shown && valueIn(bytes, shown.offsets);
    };
    yield* this.records.scan('', from, read);
  }

  /**
   * Finds a key's only version through the dot in its cached record. Decoding the key and looking it up in a
   * large map would take several times as long.
   */
  #cachedOnly(key: Span, hash: number | undefined): OnlyVersion | undefined {
    const record = hash === undefined ? undefined : this.records.findCached(key, hash);
    if (record === undefined) return undefined;
    const dot = this.#dotReader;
    dot.bytes = record.bytes;
    dot.position = record.start;
    const entry = this.#index.entry(dot.next(), dot.next());
    return entry instanceof OnlyVersion ? entry : undefined;
  }

  /**
   * Replaces a key's only version in place. This is the common case, and it allocates no long-lived objects.
   */
  #replace(only: OnlyVersion, version: RunReader, hash: number | undefined): void {
    this.#write(only.key, NO_BYTES, version, hash, false);
    this.#index.delete(only.origin, only.counter);
    this.#toggle(only);
    only.origin = version.origin;
    only.counter = version.counter;
    this.#index.set(only.origin, only.counter, only);
    this.#toggle(only);
  }

  #toggle({ origin, counter }: OnlyVersion): void {
    this.#versions.toggle(origin, counter);
    this.#shown.toggle(origin, counter);
  }

  /**
   * Writes a key's record: the encoded versions in `kept`, then the new version. `hash` is defined only for
   * plain keys.
   */
  #write(
    key: string,
    kept: readonly Buffer[],
    version: RunReader,
    hash: number | undefined,
    isAbsent: boolean,
  ): void {
    const { origin, counter, keySpan } = version;
    const packed = this.#packed(version.context);
    let size = siblingBytes(origin, counter, packed.length, version.end - version.contents);
    for (const part of kept) size += part.byteLength;
    const record =
      hash === undefined
        ? this.records.resize(key, size, isAbsent)
        : this.records.resizeBytes(keySpan, size, hash, isAbsent);
    let position = record.start;
    for (const part of kept) position += part.copy(record.bytes, position);
    version.contentsSpan.copyTo(record, writeSiblingHead(origin, counter, packed, record, position));
  }

  #find(key: string): KeyRecord {
    const record = this.#byKey.has(key) ? this.records.find(key) : undefined;
    if (record === undefined) return NO_RECORD;
    return { bytes: record.bytes, siblings: readSiblings(record.bytes, record.start, record.end) };
  }

  /** Returns the versions of a key. The next read or write invalidates their bytes. */
  siblingsOf(key: string): DecodedSibling[] {
    const { bytes, siblings } = this.#find(key);
    return siblings.map((sibling) => decodeSibling(bytes, sibling));
  }

  /** Decodes some versions of a key. The record is not read if `dots` is empty. */
  #load(key: string, dots: readonly Dot[]): readonly DecodedSibling[] {
    if (dots.length === 0) return NO_SIBLINGS;
    return this.siblingsOf(key).filter(({ origin }) => hasOrigin(dots, origin));
  }

  #readStored(key: string, bytes: Buffer): Version[] {
    try {
      const siblings = readSiblings(bytes, 0, bytes.byteLength);
      // The usual record needs no context.
      if (siblings.length === 1 && !siblings[0]!.isTombstone) return siblings;
      return ranked(siblings.map((sibling) => decodeSibling(bytes, sibling))).map((one) =>
        summaryOf(key, one),
      );
    } catch (cause) {
      throw corrupt(`${VERSIONS.join(' ')} ${key}`, cause);
    }
  }

  #packed(context: Context): Span {
    if (context !== this.#context) {
      this.#context = context;
      packContext(context, this.#packedContext);
    }
    return this.#packedContext;
  }

  /** Updates the indexes after the versions of a key have changed. */
  #reindex(key: string, before: readonly Version[], after: readonly Version[]): void {
    for (const version of before) {
      if (after.includes(version)) continue;
      this.#index.delete(version.origin, version.counter);
      this.#versions.toggle(version.origin, version.counter);
      if (version.isTombstone) this.#tombstones.delete(version);
    }
    const only = after.length === 1 && !after[0]!.isTombstone ? new OnlyVersion(key, after[0]!) : undefined;
    for (const version of after) {
      // Update surviving versions too: one may have become the only version, or may no longer be.
      this.#index.set(version.origin, version.counter, only ?? key);
      if (!before.includes(version)) this.#versions.toggle(version.origin, version.counter);
      if (version.isTombstone) this.#tombstones.add(version);
    }
    this.#countVisible(before[0], -1);
    this.#countVisible(after[0], 1);
    if (after.length > 0) this.#byKey.set(key, only ?? after);
    else this.#byKey.delete(key);
  }

  #countVisible(version: Version | undefined, step: 1 | -1): void {
    if (version === undefined || version.isTombstone) return;
    this.#shown.toggle(version.origin, version.counter);
    this.#keys += step;
  }
}

/** Returns what the store keeps in memory about a version. */
function summaryOf(key: string, version: DottedVersion): Version | Tombstone {
  const { origin, counter, isTombstone } = version;
  if (!isTombstone) return { origin, counter, isTombstone };
  return { origin, counter, isTombstone, key, superseded: supersededBy(version) };
}

/** Copies an encoded version, so that its record can be overwritten. */
function copyOf({ bytes, offsets }: DecodedSibling): Buffer {
  return Buffer.from(bytes.subarray(offsets.start, offsets.end));
}

function hasOrigin(dots: readonly Dot[], origin: Origin): boolean {
  return dots.some((dot) => dot.origin === origin);
}

function listOf(known: OnlyVersion | readonly Version[] = NO_VERSIONS): readonly Version[] {
  return known instanceof OnlyVersion ? [known] : known;
}
