import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import type { Inbox, StoredOperation } from '../../../../../machines/actor-system/shard/backend.ts';
import { Arrivals } from '../../../../../machines/shared/arrivals.ts';
import { Queue } from '../../../../../machines/shared/queue.ts';
import type { InboxPage, InboxRow } from '../database.ts';
import { operationOf, type Validator } from './inbox-rows.ts';

/** A shard deletes an inbox row as if it were a record in this table of its journal. */
const INBOX = 'inbox';

/** A read of the inbox of one shard. It may never get a result. */
export interface InboxRead {
  readonly shard: number;
  deliver(page: InboxPage): void;
}

/** Converts rows to operations, in the same order. It may call `done` later. */
export type ConvertRows = (
  rows: readonly InboxRow[],
  done: (operations: readonly StoredOperation[]) => void,
) => void;

export const convertRows: ConvertRows = (rows, done) => done(rows.map((row) => storedOperationOf(row)));

interface Read {
  readonly number: number;
  readonly beganMs: number;
  readonly readMs?: InboxPage['readMs'];
}

/** Passes the rows of a shard's inbox to the shard. The reads are numbered in the order in which they begin. */
export class ShardInbox implements Inbox {
  acceptedCount = 0;
  readonly #shard: number;
  readonly #timeMs: () => number;
  readonly #requestRead: () => void;
  readonly #convert: ConvertRows;
  readonly #places = new Arrivals(() => this.#accepted.readMs!);
  #accept: Parameters<Inbox['listen']>[0] | undefined;
  #isDelivering = false;
  #begun = 0;
  /** The shard has accepted all rows that were committed before this read. */
  #accepted: Read = { number: 0, beganMs: 0 };
  /** The later reads that have left rows behind. A steady stream of rows may never let the inbox become empty. */
  readonly #partial = new Queue<Read & { readonly lastId: number }>();
  /** Rows are read in the order in which they were written, so that read has left none from before its last row. */
  #lastPage: { readonly read: number; readonly untilMs?: number | undefined } = { read: 0 };
  /** The last read that the shard has waited for. */
  #awaited = 0;

  constructor(
    shard: number,
    timeMs: () => number,
    requestRead: () => void,
    convert: ConvertRows = convertRows,
  ) {
    this.#shard = shard;
    this.#timeMs = timeMs;
    this.#requestRead = requestRead;
    this.#convert = convert;
  }

  get acceptedUntilMs(): number {
    return this.#accepted.beganMs;
  }

  nextPlaceMs(): number | undefined {
    return this.#accepted.readMs === undefined ? undefined : this.#places.nextMs();
  }

  listen(accept: Parameters<Inbox['listen']>[0]): void {
    this.#accept = accept;
    this.#requestRead();
  }

  mark(): () => boolean {
    const read = this.#begun + 1;
    return () => {
      if (this.#accepted.number >= read) return true;
      if (this.#awaited < read) this.#requestRead();
      this.#awaited = Math.max(this.#awaited, read);
      return false;
    };
  }

  markProgress(): () => number | undefined {
    const before = this.#begun;
    const isRead = this.mark();
    return () => {
      if (isRead()) return Number.POSITIVE_INFINITY;
      return this.#lastPage.read > before ? this.#lastPage.untilMs : undefined;
    };
  }

  /** Returns undefined until the earlier rows are durably deleted, so that none is delivered twice. */
  beginRead(): InboxRead | undefined {
    if (this.#accept === undefined || this.#isDelivering) return undefined;
    const read = { number: ++this.#begun, beganMs: this.#timeMs() };
    return { shard: this.#shard, deliver: (page) => this.#deliver({ ...read, readMs: page.readMs }, page) };
  }

  #deliver(read: Read, page: InboxPage): void {
    const { rows } = page;
    if (rows.length === 0 && this.#awaited <= this.#accepted.number) {
      this.#noteAccepted(read, page);
      return;
    }
    this.#isDelivering = true;
    const deleted = (): void => {
      this.#isDelivering = false;
      this.#noteAccepted(read, page);
      if (rows.length > 0 || this.#awaited > this.#accepted.number) this.#requestRead();
    };
    const nowMs = this.#timeMs();
    this.#convert(rows, (operations) =>
      this.#accept!(
        operations.map((stored, index) => ({
          ...stored,
          writtenMs: writtenMsOf(rows[index]!, read, nowMs),
          acceptedMs: rows[index]!.writtenMs ?? undefined,
        })),
        deleted,
      ),
    );
  }

  #noteAccepted(read: Read, { rows, hasMore, lastId }: InboxPage): void {
    const partial = this.#partial;
    this.acceptedCount += rows.length;
    this.#lastPage = { read: read.number, untilMs: rows.at(-1)?.writtenMs ?? 0 };
    partial.push({ ...read, lastId: lastId ?? Number.POSITIVE_INFINITY });
    const reachedId = hasMore ? (rows.at(-1)?.id ?? Number.NEGATIVE_INFINITY) : Number.POSITIVE_INFINITY;
    while (partial.length > 0 && partial.at(0)!.lastId <= reachedId) this.#accepted = partial.shift()!;
  }
}

/**
 * Converts the time of a row to the shard's clock. The two clocks differ at least as much as the database's time of the
 * read is outside its duration.
 */
function writtenMsOf({ writtenMs }: InboxRow, { beganMs, readMs }: Read, nowMs: number): number | undefined {
  if (typeof writtenMs !== 'number' || readMs === undefined) return undefined;
  return writtenMs + (Math.min(Math.max(readMs, beganMs), nowMs) - readMs);
}

export function storedOperationOf(row: InboxRow, validator?: Validator): StoredOperation {
  return { key: [INBOX, row.id], operation: operationOf(row, validator) };
}

/** Returns the id of the inbox row that a key stands for, if any. */
export function inboxIdOf([table, id]: JournalKey): number | undefined {
  return table === INBOX ? Number(id) : undefined;
}
