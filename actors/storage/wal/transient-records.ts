import { Span } from '../../encoding/span.ts';
import { hashOf, NULL_ADDRESS, RecordIndex } from '../cache/record-index.ts';

/** The location of a transient record's write in the log. */
export interface LogLocation {
  readonly sequence: number;
  readonly position: number;
  readonly bytes: number;
}

/** The transient records that were written to one extent of the log. */
export class ExtentRecords {
  /** The total size of the records that are not replaced yet. */
  liveBytes = 0;
  /** The positions of the replaced records. */
  readonly dead: number[] = [];
  /** The keys of the records, back to back. */
  readonly keys = new Span();
  /** The addresses that the records were given. A later record may reuse the address of a replaced one. */
  readonly addresses: number[] = [];
}

interface LiveRecord extends LogLocation {
  readonly extent: ExtentRecords;
  readonly hash: number;
  readonly keyStart: number;
  readonly keyEnd: number;
}

/**
 * Finds the transient records of a write-ahead log that no later write has replaced. Every write to the log
 * needs a lookup, so keys are compared as bytes, and never converted to strings.
 */
export class TransientRecords {
  readonly #index = new RecordIndex();
  /** By address. The first element is unused, so that no address equals {@link NULL_ADDRESS}. */
  readonly #records: (LiveRecord | undefined)[] = [undefined];
  readonly #freeAddresses: number[] = [];
  readonly #key = new Span();

  get isEmpty(): boolean {
    return this.#freeAddresses.length === this.#records.length - 1;
  }

  get(key: Span): LogLocation | undefined {
    return this.#records[this.#addressOf(key, hashOf(key))];
  }

  /** Adds a record, which replaces any earlier one with its key. */
  put(key: Span, extent: ExtentRecords, { sequence, position, bytes }: LogLocation): void {
    const hash = hashOf(key);
    this.#replace(this.#addressOf(key, hash));
    const address = this.#freeAddresses.pop() ?? this.#records.length;
    const { keys } = extent;
    const keyStart = keys.end;
    keys.append(key);
    this.#records[address] = { sequence, position, bytes, extent, hash, keyStart, keyEnd: keys.end };
    this.#index.add(hash, address);
    extent.addresses.push(address);
    extent.liveBytes += bytes;
  }

  /** Marks the record with this key as replaced, if there is one. */
  replace(key: Span): void {
    if (!this.isEmpty) this.#replace(this.#addressOf(key, hashOf(key)));
  }

  /** Marks the records whose keys extend `prefix` as replaced. */
  replaceBelow(prefix: Span): void {
    for (const [address, record] of this.#records.entries()) {
      const key = record && this.#keyOf(record);
      if (key !== undefined && key.length > prefix.length && prefix.isAt(key, key.start))
        this.#replace(address);
    }
  }

  /** Forgets the records of an extent that is now in LMDB. */
  release(extent: ExtentRecords): void {
    if (extent.liveBytes === 0) return;
    for (const address of extent.addresses)
      if (this.#records[address]?.extent === extent) this.#replace(address);
  }

  #addressOf(key: Span, hash: number): number {
    const index = this.#index;
    for (let bucket = index.first(hash); ; bucket = index.next(hash, bucket)) {
      const address = index.addressIn(bucket);
      if (address === NULL_ADDRESS || this.#keyOf(this.#records[address]!).compare(key) === 0) return address;
    }
  }

  #keyOf({ extent, keyStart, keyEnd }: LiveRecord): Span {
    return this.#key.pointAt(extent.keys, keyStart, keyEnd);
  }

  #replace(address: number): void {
    if (address === NULL_ADDRESS) return;
    const { extent, hash, bytes, position } = this.#records[address]!;
    extent.liveBytes -= bytes;
    extent.dead.push(position);
    this.#index.remove(hash, address);
    this.#records[address] = undefined;
    this.#freeAddresses.push(address);
  }
}
