import { join } from 'node:path';
import type { RootDatabase, Transaction } from 'lmdb';
import { CorruptRecordError } from '../../errors.ts';
import type { JournalKey, JournalView } from '../../journal.ts';
import { boundsBelow, KEY_BYTES_MAX, keyBytes, keyOf } from '../../key-bytes.ts';
import { payloadOf } from '../../packed-writes.ts';
import { diskErrorOf } from './disk-errors.ts';

/** An environment that this thread cannot write. */
export type Reader = RootDatabase<Buffer, Uint8Array>;

/** Reads records, as they stand now or in one read transaction. */
export class LmdbView implements JournalView, Disposable {
  readonly #folder: string;
  readonly #db: Reader;
  readonly #transaction: Transaction | undefined;
  readonly #damaged: () => void;
  #disposed = false;

  /** `damaged` is called before a read fails. */
  constructor(folder: string, db: Reader, transaction: Transaction | undefined, damaged: () => void) {
    this.#damaged = damaged;
    this.#folder = folder;
    this.#db = db;
    this.#transaction = transaction;
  }

  get(key: JournalKey): Uint8Array | undefined {
    const bytes = keyBytes(key);
    if (bytes.byteLength > KEY_BYTES_MAX) return undefined;
    const record = this.#guarded(() => this.#db.get(bytes, this.#options()));
    return record === undefined ? undefined : this.#payloadOf(bytes, record);
  }

  *range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    const { start, end } = boundsBelow(prefix, from);
    if (end.byteLength > KEY_BYTES_MAX) return;
    const bounds = { start: start.subarray(0, KEY_BYTES_MAX), end };
    const entries = this.#guarded(() =>
      this.#db.getRange({ ...bounds, ...this.#options() })[Symbol.iterator](),
    );
    try {
      for (;;) {
        const next = this.#guarded(() => entries.next());
        if (next.done === true) return;
        const { key, value } = next.value;
        // LMDB takes no longer key to start from, so the first may stand before it.
        if (start.byteLength > KEY_BYTES_MAX && start.compare(key) > 0) continue;
        yield [keyOf(key), this.#payloadOf(key, value)];
      }
    } finally {
      entries.return?.();
    }
  }

  [Symbol.dispose](): void {
    if (this.#disposed) return;
    this.#disposed = true;
    this.#transaction?.done();
  }

  #options(): { transaction?: Transaction } {
    if (this.#disposed) throw new Error('the snapshot of a journal was read after it was disposed of');
    return this.#transaction === undefined ? {} : { transaction: this.#transaction };
  }

  #payloadOf(key: Uint8Array, record: Uint8Array): Uint8Array {
    const payload = payloadOf(key, record);
    if (payload !== undefined) return payload;
    this.#damaged();
    throw new CorruptRecordError(this.#folder, JSON.stringify(keyOf(key)));
  }

  #guarded<T>(read: () => T): T {
    try {
      return read();
    } catch (cause) {
      this.#damaged();
      throw diskErrorOf(join(this.#folder, 'data.mdb'), cause);
    }
  }
}
