import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import type { Inbox, StoredOperation } from '../../../../../machines/actor-system/shard/backend.ts';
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

/** Passes the rows of a shard's inbox to the shard. The reads are numbered in the order in which they begin. */
export class ShardInbox implements Inbox {
  readonly #shard: number;
  readonly #requestRead: () => void;
  readonly #convert: ConvertRows;
  #accept: Parameters<Inbox['listen']>[0] | undefined;
  #isDelivering = false;
  #begun = 0;
  /** The last read that has emptied the inbox. */
  #accepted = 0;
  /** The last read that the shard has waited for. */
  #awaited = 0;

  constructor(shard: number, requestRead: () => void, convert: ConvertRows = convertRows) {
    this.#shard = shard;
    this.#requestRead = requestRead;
    this.#convert = convert;
  }

  listen(accept: Parameters<Inbox['listen']>[0]): void {
    this.#accept = accept;
    this.#requestRead();
  }

  mark(): () => boolean {
    const read = this.#begun + 1;
    return () => {
      if (this.#accepted >= read) return true;
      if (this.#awaited < read) this.#requestRead();
      this.#awaited = Math.max(this.#awaited, read);
      return false;
    };
  }

  /** Returns undefined until the earlier rows are durably deleted, so that none is delivered twice. */
  beginRead(): InboxRead | undefined {
    if (this.#accept === undefined || this.#isDelivering) return undefined;
    const read = ++this.#begun;
    return { shard: this.#shard, deliver: (page) => this.#deliver(read, page) };
  }

  #deliver(read: number, { rows, hasMore }: InboxPage): void {
    if (rows.length === 0 && this.#awaited <= this.#accepted) {
      this.#accepted = read;
      return;
    }
    this.#isDelivering = true;
    const deleted = (): void => {
      this.#isDelivering = false;
      if (!hasMore) this.#accepted = read;
      if (rows.length > 0 || this.#awaited > read) this.#requestRead();
    };
    this.#convert(rows, (operations) => this.#accept!(operations, deleted));
  }
}

export function storedOperationOf(row: InboxRow, validator?: Validator): StoredOperation {
  return { key: [INBOX, row.id], operation: operationOf(row, validator) };
}

/** Returns the id of the inbox row that a key stands for, if any. */
export function inboxIdOf([table, id]: JournalKey): number | undefined {
  return table === INBOX ? Number(id) : undefined;
}
