import { join } from 'node:path';
import type { Transaction } from 'lmdb';
import { boundsBelow, KEY_BYTES_MAX, keyBytes, keyOf } from '../../encoding/key-bytes.ts';
import { CHECKSUM_BYTES, payloadOf, type WriteCursor } from '../../encoding/packed-writes.ts';
import { Span } from '../../encoding/span.ts';
import { CorruptRecordError } from '../../support/errors.ts';
import { diskErrorOf, isDamage } from '../disk/disk-errors.ts';
import type { JournalKey, JournalView } from '../journal.ts';
import { MANIFEST_KEY, manifestOf } from '../tables/manifest.ts';
import { TableSet } from '../tables/table-set.ts';
import type { Database } from './lmdb.ts';

type Entries = IterableIterator<readonly [key: Uint8Array, payload: Uint8Array]>;

/**
 * Reads the records of an environment and its tables, either live or from a snapshot in one read transaction.
 */
export class LmdbView implements JournalView, Disposable {
  readonly #folder: string;
  readonly #db: Database;
  readonly #damaged: (damage: Error) => void;
  #transaction: Transaction | undefined;
  #tables: TableSet;
  #snapshots: LmdbView[] = [];
  #disposed = false;

  /**
   * Tables are not visible until the first {@link refresh}.
   * @param damaged Called before a read throws because of corruption.
   */
  constructor(folder: string, db: Database, damaged: (damage: Error) => void) {
    this.#damaged = damaged;
    this.#folder = folder;
    this.#db = db;
    this.#tables = new TableSet(folder, []);
  }

  get hasSnapshots(): boolean {
    return this.#snapshots.some((snapshot) => !snapshot.#disposed);
  }

  /**
   * Advances the view to the latest commit, and releases replaced tables. Must not be called on a snapshot.
   */
  refresh(): void {
    using known = this.#tables;
    this.#open(known, false);
  }

  snapshot(): LmdbView {
    const view = new LmdbView(this.#folder, this.#db, this.#damaged);
    view.#open(this.#tables, true);
    this.#snapshots = [...this.#snapshots.filter((other) => !other.#disposed), view];
    return view;
  }

  get(key: JournalKey): Uint8Array | undefined {
    const bytes = keyBytes(key);
    if (bytes.byteLength > KEY_BYTES_MAX) return undefined;
    try {
      const write = this.#tables.isEmpty ? undefined : this.#tables.find(new Span(bytes));
      if (write !== undefined) return payloadIn(write);
      const record = this.#read(bytes);
      return record === undefined ? undefined : this.#payloadOf(bytes, record);
    } catch (cause) {
      throw this.#errorOf(cause);
    }
  }

  *range(
    prefix: JournalKey,
    from?: JournalKey,
    withDeletes = false,
  ): IterableIterator<readonly [JournalKey, Uint8Array]> {
    const { start: first, end } = boundsBelow(prefix, from);
    if (end.byteLength > KEY_BYTES_MAX) return;
    // The upper bound is the prefix and one more byte.
    const prefixBytes = end.byteLength - 1;
    try {
      for (let start: Buffer | undefined = first; start !== undefined;) {
        const tables = this.#tables;
        const hasTables = !tables.isEmpty;
        const entries: Entries = hasTables
          ? this.#withTables(start, end, withDeletes)
          : this.#inLmdb(start, end);
        start = undefined;
        for (const [key, payload] of entries) {
          yield [prefix.concat(keyOf(key, prefixBytes)), payload];
          if (!hasTables || !tables.isEmpty) continue;
          // The tables were closed while the iterator was suspended. Resume after this key.
          start = Buffer.concat([key, Buffer.of(0)]);
          break;
        }
      }
    } catch (cause) {
      throw this.#errorOf(cause);
    }
  }

  [Symbol.dispose](): void {
    if (this.#disposed) return;
    this.#disposed = true;
    if (this.#transaction !== undefined) this.#db.endRead(this.#transaction);
    this.#tables[Symbol.dispose]();
  }

  #open(known: TableSet, isSnapshot: boolean): void {
    try {
      this.#db.refresh();
      if (isSnapshot) this.#transaction = this.#db.beginRead();
      const manifest = manifestOf(this.#folder, this.#read(MANIFEST_KEY));
      this.#tables = new TableSet(this.#folder, manifest, known);
    } catch (cause) {
      this[Symbol.dispose]();
      throw this.#errorOf(cause);
    }
  }

  #read(key: Uint8Array): Buffer | undefined {
    return this.#db.get(key, this.#options());
  }

  *#inLmdb(start: Buffer, end: Buffer): Entries {
    const range = this.#db.range({ start: start.subarray(0, KEY_BYTES_MAX), end, ...this.#options() });
    for (const { key, value } of range) {
      // LMDB limits the length of a start key. If the key was truncated, the first result may precede
      // `start`.
      if (start.byteLength <= KEY_BYTES_MAX || start.compare(key) <= 0)
        yield [key, this.#payloadOf(key, value)];
    }
  }

  *#withTables(start: Buffer, end: Buffer, withDeletes: boolean): Entries {
    const writes = this.#tables.writes(new Span(start));
    const bound = new Span(end);
    const stored = this.#inLmdb(start, end);
    try {
      let older = stored.next();
      while (writes.next() && writes.write.key.compare(bound) < 0) {
        const key = writes.write.key.pooledCopy();
        for (; older.done !== true; older = stored.next()) {
          const order = key.compare(older.value[0]);
          if (order < 0) break;
          if (order > 0) yield older.value;
        }
        const payload = payloadIn(writes.write);
        if (payload !== undefined) yield [key, payload];
        else if (withDeletes) yield [key, new Uint8Array()];
      }
      for (; older.done !== true; older = stored.next()) yield older.value;
    } finally {
      stored.return?.();
    }
  }

  #options(): { transaction?: Transaction } {
    if (this.#disposed) throw new Error('a journal snapshot was read after it was disposed');
    return this.#transaction === undefined ? {} : { transaction: this.#transaction };
  }

  #payloadOf(key: Uint8Array, record: Uint8Array): Uint8Array {
    const payload = payloadOf(key, record);
    if (payload === undefined) throw new CorruptRecordError(this.#folder, JSON.stringify(keyOf(key)));
    return payload;
  }

  #errorOf(cause: unknown): Error {
    const error = diskErrorOf(join(this.#folder, 'data.mdb'), cause);
    if (isDamage(error)) this.#damaged(error);
    return error;
  }
}

/**
 * Returns the payload of a write in a table, or undefined for a delete. The block's checksum has already been
 * verified.
 */
function payloadIn({ record }: WriteCursor): Buffer | undefined {
  return record.length === 0 ? undefined : record.pooledCopy(record.length - CHECKSUM_BYTES);
}
