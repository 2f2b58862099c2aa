import { keepReads, Span } from '../../encoding/span.ts';
import { ChangeQueue } from './change-queue.ts';
import { hashOf, NULL_ADDRESS, RecordIndex } from './record-index.ts';

/** The approximate size limit of an application's cache. Unflushed records do not count toward it. */
export const CACHE_BYTES_MAX = 48 * 1024 * 1024;

/** Maximum length of an application's record key, in UTF-8 bytes. */
export const RECORD_KEY_BYTES_MAX = 768;

/*
 * Layout of a record in its slab. An empty payload means that the key has no value.
 *
 *   | size 4 | payload bytes 4 | last change 8 | key bytes 2 | state 1 | is new 1 | key ... | payload ... | unused |
 */
const SIZE = 0;
const PAYLOAD_BYTES = 4;
const CHANGE = 8;
const KEY_BYTES = 16;
const STATE = 18;
const IS_NEW = 19;
const HEADER_BYTES = 20;

/** Record states: not accessed since it was appended, accessed since then, moved to another address, or discarded. */
const UNUSED = 0;
const USED = 1;
const MOVED = 2;
const DISCARDED = 3;

/** The cache reclaims discarded records early once they take this much, and a quarter of its size. */
const DISCARDED_BYTES_MAX = 1024 * 1024;

/** An address combines a slab number and an offset in that slab, in units of the alignment. */
const ALIGNMENT = 8;
const POSITION_BITS = 13;
const POSITION_MASK = 2 ** POSITION_BITS - 1;
const SLABS_MAX = 2 ** (32 - POSITION_BITS);
const SLAB_BYTES_MAX = ALIGNMENT * 2 ** POSITION_BITS;
/** Slabs start small, because most stores in a simulation hold only a few records. */
const SLAB_BYTES_MIN = 1024;
/** A record larger than this gets its own slab. */
const SHARING_BYTES_MAX = SLAB_BYTES_MAX / 4;

/** The average size of a record's index entry. */
const INDEX_BYTES = 24;
/** The maximum size of a record, excluding its key and payload. */
const OVERHEAD_BYTES = HEADER_BYTES + ALIGNMENT + INDEX_BYTES;
/**
 * A full cache examines this many bytes for each byte added, so that eviction keeps up without long pauses.
 */
const EXAMINED_PER_ADDED = 4;
const EXAMINED_PER_DISCARDED = 8;

/**
 * An off-heap cache of records. It allocates no object per record, so the garbage collector has nothing to
 * trace. Records are appended to slabs and evicted in FIFO order. A record that was accessed in the meantime,
 * or is not on disk yet, is appended again (second chance).
 *
 * The class works as a cursor: {@link key}, {@link payload} and {@link change} refer to the most recently
 * selected record.
 */
export class RecordMemory {
  readonly changes = new ChangeQueue();
  /**
   * An upper bound on the size of unflushed keys and payloads. The owner of the cache adds to it on each
   * write.
   */
  unwrittenBytes = 0;
  readonly #bytesMax: number;
  readonly #index = new RecordIndex();
  /**
   * Slabs by number, each a span over its records. Number 0 is unused, so that no address equals
   * {@link NULL_ADDRESS}.
   */
  readonly #slabs: (Span | undefined)[] = [undefined];
  readonly #freeNumbers: number[] = [];
  /** Slab numbers, oldest first. */
  readonly #order: number[] = [];
  /** The number of the slab that new records are appended to. */
  #open = 0;
  /**
   * Freed slabs kept for reuse. Under load the cache shrinks after each transaction and grows again, and
   * allocating new slabs would trigger full garbage collections.
   */
  readonly #spares: Span[] = [];
  #sparesMax = 1;
  #bytes = 0;
  #discardedBytes = 0;
  /** Scratch space for the addresses that {@link prefetch} loads. */
  #addresses = new Int32Array(0);

  #address = NULL_ADDRESS;
  #slab = new Span();
  #position = 0;
  readonly #key = new Span();
  readonly #payload = new Span();

  constructor(bytesMax = CACHE_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get key(): Span {
    const start = this.#position + HEADER_BYTES;
    return this.#key.pointAt(this.#slab, start, start + this.keyBytes);
  }

  get payload(): Span {
    const start = this.#position + HEADER_BYTES + this.keyBytes;
    return this.#payload.pointAt(this.#slab, start, start + this.payloadBytes);
  }

  get keyBytes(): number {
    return this.#slab.view.getUint16(this.#position + KEY_BYTES, true);
  }

  get payloadBytes(): number {
    return this.#slab.view.getInt32(this.#position + PAYLOAD_BYTES, true);
  }

  /** The number of the selected record's last change, or 0 if it was never changed. */
  get change(): number {
    return this.#slab.view.getFloat64(this.#position + CHANGE, true);
  }

  /** Whether the journal has no record for the selected key before its last change. */
  get isNew(): boolean {
    return this.#slab.view.getUint8(this.#position + IS_NEW) === 1;
  }

  /** Selects the record of a key. Returns false if the record is not in memory. */
  find(key: Span, hash: number): boolean {
    const index = this.#index;
    for (let bucket = index.first(hash); ; bucket = index.next(hash, bucket)) {
      if (!this.#select(index.addressIn(bucket))) return false;
      if (this.keyBytes === key.length && key.isAt(this.#slab, this.#position + HEADER_BYTES)) break;
    }
    this.#setState(USED);
    return true;
  }

  /**
   * Loads the records of the first `count` hashes into the CPU cache. A single lookup stalls on main memory
   * two or three times in a row; these short loops let the stalls of many lookups overlap.
   */
  prefetch(hashes: Int32Array, count: number): void {
    const index = this.#index;
    let bits = 0;
    for (let slot = 0; slot < count; slot++) bits ^= index.peek(hashes[slot]!);
    if (this.#addresses.length < count) this.#addresses = new Int32Array(2 * count);
    const addresses = this.#addresses;
    const slabs = this.#slabs;
    let found = 0;
    for (let slot = 0; slot < count; slot++) {
      addresses[found] = index.addressIn(index.first(hashes[slot]!));
      if (addresses[found] !== NULL_ADDRESS) found++;
    }
    // This loop has no branch that could be mispredicted.
    for (let slot = 0; slot < found; slot++) {
      const address = addresses[slot]!;
      bits ^= slabs[address >>> POSITION_BITS]!.prefetch((address & POSITION_MASK) * ALIGNMENT);
    }
    keepReads(bits);
  }

  /** Selects the record of an unflushed change. Returns false if a later change has superseded it. */
  findChanged(change: number): boolean {
    return this.#select(this.changes.at(change));
  }

  /** Adds and selects a record with room for a payload, which the caller writes. */
  add(key: Span, hash: number, payloadBytes: number): void {
    this.#append(key, payloadBytes, 0, false);
    this.#index.add(hash, this.#address);
  }

  /** Resizes the selected record for a new payload, which the caller writes. */
  resize(payloadBytes: number): void {
    if (HEADER_BYTES + this.keyBytes + payloadBytes > this.#size()) this.#move(payloadBytes);
    else this.#slab.view.setInt32(this.#position + PAYLOAD_BYTES, payloadBytes, true);
  }

  /**
   * Assigns the next change number to the selected record, which pins it in memory until that change is on
   * disk.
   */
  noteChange(isNew: boolean): void {
    this.#slab.view.setUint8(this.#position + IS_NEW, isNew ? 1 : 0);
    this.changes.set(this.change, NULL_ADDRESS);
    this.#slab.view.setFloat64(this.#position + CHANGE, this.changes.push(this.#address), true);
  }

  /** Removes the selected record together with its change. Invalidates the selection. */
  discard(): void {
    this.changes.set(this.change, NULL_ADDRESS);
    this.#index.remove(hashOf(this.key), this.#address);
    this.#setState(DISCARDED);
    this.#discardedBytes += this.#size() + INDEX_BYTES;
    let left = this.#size() * EXAMINED_PER_DISCARDED;
    while (left > 0 && this.#discardedBytes > Math.max(DISCARDED_BYTES_MAX, this.#bytes / 4))
      left -= this.#evictOldest();
  }

  /** Evicts records if the cache has no room for a record of `bytes`. Invalidates the selection. */
  makeRoom(bytes: number): void {
    const added = bytes + OVERHEAD_BYTES;
    const bytesMax =
      this.#bytesMax + this.unwrittenBytes + this.changes.size * OVERHEAD_BYTES - OVERHEAD_BYTES;
    for (let left = added * EXAMINED_PER_ADDED; this.#bytes > bytesMax && this.#bytes > 0 && left > 0;)
      left -= this.#evictOldest();
  }

  /** Records that all changes before `change`, `bytes` in total, are now on disk. */
  noteWritten(change: number, bytes: number): void {
    this.changes.first = change;
    this.unwrittenBytes -= bytes;
    this.#sparesMax = 1 + (this.unwrittenBytes > 0 ? Math.floor(bytes / SLAB_BYTES_MAX) : 0);
    this.#spares.splice(this.#sparesMax);
  }

  // These are methods because V8 implements a private accessor as a runtime call.
  #size(): number {
    return this.#slab.view.getInt32(this.#position + SIZE, true);
  }

  #state(): number {
    return this.#slab.view.getUint8(this.#position + STATE);
  }

  #setState(state: number): void {
    this.#slab.view.setUint8(this.#position + STATE, state);
  }

  #select(address: number): boolean {
    if (address === NULL_ADDRESS) return false;
    this.#address = address;
    this.#slab = this.#slabs[address >>> POSITION_BITS]!;
    this.#position = (address & POSITION_MASK) * ALIGNMENT;
    return true;
  }

  /** Evicts the oldest record, or gives it its second chance. Returns its size. */
  #evictOldest(): number {
    const number = this.#order[0]!;
    const slab = this.#slabs[number]!;
    this.#select(addressOf(number, slab.start));
    const size = this.#size();
    if (this.#state() === UNUSED && this.change < this.changes.first) {
      this.#index.remove(hashOf(this.key), this.#address);
    } else if (this.#state() === DISCARDED) {
      this.#discardedBytes -= size + INDEX_BYTES;
    } else if (this.#state() !== MOVED) {
      const { payload } = this;
      this.#move(payload.length);
      payload.copyTo(this.#slab, this.#position + HEADER_BYTES + this.keyBytes);
    }
    this.#bytes -= size + INDEX_BYTES;
    slab.start += size;
    if (slab.length === 0) this.#freeOldestSlab();
    return size;
  }

  /** Moves the selected record to a new address, without copying its payload. */
  #move(payloadBytes: number): void {
    const { key, change, isNew } = this;
    const previous = this.#address;
    this.#setState(MOVED);
    this.#append(key, payloadBytes, change, isNew);
    this.#index.replace(hashOf(key), previous, this.#address);
    this.changes.set(change, this.#address);
  }

  #append(key: Span, payloadBytes: number, change: number, isNew: boolean): void {
    const size = (HEADER_BYTES + key.length + payloadBytes + ALIGNMENT - 1) & -ALIGNMENT;
    const number = this.#slabFor(size);
    const slab = this.#slabs[number]!;
    const { view, end: position } = slab;
    slab.end += size;
    this.#bytes += size + INDEX_BYTES;
    view.setInt32(position + SIZE, size, true);
    view.setInt32(position + PAYLOAD_BYTES, payloadBytes, true);
    view.setFloat64(position + CHANGE, change, true);
    view.setUint16(position + KEY_BYTES, key.length, true);
    view.setUint8(position + STATE, UNUSED);
    view.setUint8(position + IS_NEW, isNew ? 1 : 0);
    key.copyTo(slab, position + HEADER_BYTES);
    this.#select(addressOf(number, position));
  }

  /** Returns the number of a slab that has room for a record of `size` bytes. */
  #slabFor(size: number): number {
    if (size > SHARING_BYTES_MAX) return this.#addSlab(new Span(Buffer.allocUnsafeSlow(size)));
    const open = this.#slabs[this.#open];
    if (open !== undefined && open.end + size <= open.bytes.length) return this.#open;
    const bytes = Math.min(Math.max(SLAB_BYTES_MIN, this.#bytes, size), SLAB_BYTES_MAX);
    this.#open = this.#addSlab(this.#spares.pop() ?? new Span(Buffer.allocUnsafeSlow(bytes)));
    return this.#open;
  }

  #addSlab(slab: Span): number {
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    if (number >= SLABS_MAX) throw new RangeError('more than 8 GiB of records are waiting to be flushed');
    this.#slabs[number] = slab.pointAt(slab, 0, 0);
    this.#order.push(number);
    return number;
  }

  #freeOldestSlab(): void {
    const number = this.#order.shift()!;
    const slab = this.#slabs[number]!;
    if (slab.bytes.length === SLAB_BYTES_MAX && this.#spares.length < this.#sparesMax)
      this.#spares.push(slab);
    if (number === this.#open) this.#open = 0;
    this.#slabs[number] = undefined;
    this.#freeNumbers.push(number);
  }
}

function addressOf(slab: number, position: number): number {
  return (slab << POSITION_BITS) | (position / ALIGNMENT);
}
