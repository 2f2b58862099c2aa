import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { FORMAT_BYTE, STORED_APART } from './codec/tags.ts';
import { TokenReader } from './codec/token-reader.ts';
import { TokenWriter } from './codec/token-writer.ts';
import { applyPatches, isPatch, PATCHED_BYTES_MIN, partsOf, sizeOf } from './patches/patch.ts';
import { remove, TABLES } from './records.ts';

/** What a patch costs to store and to load, in addition to its bytes. */
const PATCH_OVERHEAD_BYTES = 512;
/** The stored patches never outweigh the snapshot by more than this factor. */
const WEIGHT_FACTOR_MAX = 8;

/** The records that hold a snapshot: a whole one with the number `first`, and a patch for each version up to `last`. */
interface Stored {
  readonly first: number;
  last: number;
  /** The total cost of the patches. */
  weight: number;
}

/**
 * The packed snapshot of an actor, as its shard holds and stores it. A small snapshot is part of the actor's record. A
 * large one has records of its own, to which each macrostep appends a patch. Once the patches outweigh the
 * snapshot, one whole snapshot replaces them.
 */
export class SnapshotLog {
  /** Increases with each update. */
  version = 0;
  byteLength: number;
  #bytes: Uint8Array;
  /** The patches that `#bytes` lacks. Most macrosteps have no reader, so they are applied on demand. */
  #unapplied: Uint8Array[] | undefined;
  #unappliedWeight = 0;
  #stored: Stored | undefined;
  /** The patches that follow the stored ones. Undefined if the whole snapshot must be written. */
  #unwritten: Uint8Array[] | undefined;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.byteLength = bytes.byteLength;
  }

  /**
   * Reads the snapshot of an actor. If one of its records is missing or corrupt, the result cannot be unpacked, so only
   * this actor is stranded, and its records stay as they are.
   * @param field The snapshot in the actor's record.
   */
  static read(journal: JournalView, key: ActorKey, field: Uint8Array): SnapshotLog {
    if (field[0] !== FORMAT_BYTE || field[2] !== (STORED_APART & 0xff)) return new SnapshotLog(field);
    const reader = new TokenReader(field);
    reader.next(); // Skips STORED_APART.
    const first = reader.next() as number;
    const last = reader.next() as number;
    const records = readRecords(journal, key);
    // A corrupt patch must not be mistaken for a whole snapshot.
    const mayBeIntact = first === last || isPatch(records.get(last) ?? field);
    const log = new SnapshotLog((mayBeIntact && versionIn(records, last)) || field);
    log.version = last;
    log.#stored = { first, last, weight: weightOf([...records.values()].slice(1)) };
    log.#unwritten = [];
    return log;
  }

  /** The whole snapshot. An update leaves earlier results unchanged. */
  get bytes(): Uint8Array {
    return this.#applyPatches();
  }

  /** The snapshot for the actor's record. Call {@link collect} first. */
  get field(): Uint8Array {
    if (this.#stored === undefined) return this.bytes;
    const writer = new TokenWriter();
    for (const token of [STORED_APART, this.#stored.first, this.#stored.last]) writer.addToken(token);
    return writer.finish();
  }

  /** Returns whether the records can reproduce a version. */
  isStored(version: number): boolean {
    return this.#stored !== undefined && version >= this.#stored.first && version <= this.#stored.last;
  }

  /** @param data A whole snapshot, or a patch for the current one. */
  update(data: Uint8Array): void {
    this.version += 1;
    if (!isPatch(data)) {
      this.#setBytes(data);
      this.#unwritten = undefined;
      return;
    }
    this.byteLength = sizeOf(partsOf(data, this.byteLength));
    this.#unwritten?.push(data);
    this.#unapplied ??= [];
    this.#unapplied.push(data);
    this.#unappliedWeight += weightOf([data]);
    if (this.#unappliedWeight > this.byteLength) this.#applyPatches();
  }

  /**
   * Adds the writes that bring the records up to date. Returns whether earlier records were deleted.
   * @param referrers The number of replies that refer to the records, and that must be rewritten if the records are replaced.
   */
  collect(key: ActorKey, writes: JournalWrite[], referrers: number): boolean {
    const stored = this.#stored;
    const patches = this.#unwritten;
    if (patches?.length === 0) return false;
    if (stored !== undefined && patches !== undefined) {
      stored.weight += weightOf(patches);
      if (stored.weight <= this.byteLength * Math.min(1 + referrers, WEIGHT_FACTOR_MAX)) {
        for (const value of patches.splice(0)) writes.push({ key: keyOfVersion(key, ++stored.last), value });
        return false;
      }
    }
    this.delete(key, writes);
    if (this.byteLength >= PATCHED_BYTES_MIN) {
      writes.push({ key: keyOfVersion(key, this.version), value: this.bytes });
      this.#stored = { first: this.version, last: this.version, weight: 0 };
      this.#unwritten = [];
    }
    return stored !== undefined;
  }

  /** Adds the writes that delete the records. */
  delete(key: ActorKey, writes: JournalWrite[]): void {
    const { first = 1, last = 0 } = this.#stored ?? {};
    for (let version = first; version <= last; version++) writes.push(remove(keyOfVersion(key, version)));
    this.#stored = undefined;
    this.#unwritten = undefined;
  }

  #applyPatches(): Uint8Array {
    if (this.#unapplied !== undefined) this.#setBytes(applyPatches(this.#bytes, this.#unapplied));
    return this.#bytes;
  }

  #setBytes(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.byteLength = bytes.byteLength;
    this.#unapplied = undefined;
    this.#unappliedWeight = 0;
  }
}

/** Returns the records of an actor's snapshot by version, in order. */
export function readRecords(journal: JournalView, key: ActorKey): Map<number, Uint8Array> {
  const records = new Map<number, Uint8Array>();
  // The journal may reuse its buffer.
  for (const [[, , , version], value] of journal.range([TABLES.snapshot, ...key]))
    records.set(Number(version), new Uint8Array(value));
  return records;
}

/** Returns a version of a snapshot, or undefined if the records cannot reproduce it. */
export function versionIn(records: ReadonlyMap<number, Uint8Array>, version: number): Uint8Array | undefined {
  const patches: Uint8Array[] = [];
  for (
    let record = records.get(version);
    record !== undefined;
    record = records.get(version - patches.length)
  ) {
    if (isPatch(record)) {
      patches.push(record);
      continue;
    }
    try {
      return applyPatches(record, patches.reverse());
    } catch {
      break;
    }
  }
  return undefined;
}

function keyOfVersion([machine, id]: ActorKey, version: number): JournalKey {
  return [TABLES.snapshot, machine, id, version];
}

function weightOf(patches: readonly Uint8Array[]): number {
  return patches.reduce((weight, patch) => weight + patch.byteLength + PATCH_OVERHEAD_BYTES, 0);
}
