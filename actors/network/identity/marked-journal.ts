import type { Clock } from '../../core/world.ts';
import { pack, unpack } from '../../encoding/codec.ts';
import { ForwardingJournal } from '../../storage/forwarding-journal.ts';
import type { Journal, JournalKey, JournalWrite } from '../../storage/journal.ts';
import type { Mark } from './runs.ts';

/** The key of the record that holds the count of transactions and the marks. */
export const MARKS: JournalKey = ['#marks'];

/** New marks wait this long for a transaction of the program before they are written separately. */
const DELAY_MS = 10;

type StoredMark = readonly [peer: string, run: number, id: number, writes: number, incarnation?: number];

/**
 * Wraps a journal to count its transactions, and stores that count and the peers' marks with each
 * transaction. A mark arrives ahead of the peer's messages, so no write caused by a message reaches the disk
 * without it.
 */
export class MarkedJournal extends ForwardingJournal {
  readonly #clock: Clock;
  readonly #marks = new Map<string, Mark>();
  #begun = 0;
  #durable = 0;
  #hasRecords: boolean;
  #hasNewMarks = false;
  #isWriteScheduled = false;

  /**
   * @param hasRecords whether the journal has records. An empty journal must stay empty until the program
   * writes, because that is how a lost journal is recognized.
   */
  constructor(journal: Journal, clock: Clock, hasRecords: boolean) {
    super(journal);
    this.#clock = clock;
    this.#hasRecords = hasRecords;
    const record = journal.get(MARKS);
    if (record === undefined) return;
    const [writes, marks] = unpack(record) as [number, StoredMark[]];
    this.#begun = writes;
    this.#durable = writes;
    for (const [peer, run, id, written, life] of marks)
      this.#marks.set(peer, { ...(life !== undefined && { life }), run, id, writes: written });
  }

  /** The number of the program's transactions that are on disk. */
  get writes(): number {
    return this.#durable;
  }

  markOf(peer: string): Mark | undefined {
    return this.#marks.get(peer);
  }

  noteMark(peer: string, mark: Mark): void {
    const known = this.#marks.get(peer);
    if (known?.id === mark.id && known.writes >= mark.writes) return;
    this.#marks.set(peer, mark);
    this.#hasNewMarks = true;
    if (this.#isWriteScheduled) return;
    this.#isWriteScheduled = true;
    this.#clock.after(DELAY_MS, () => {
      this.#isWriteScheduled = false;
      if (this.#hasNewMarks && this.#hasRecords) this.inner.commit([this.#record()], () => {});
    });
  }

  /** Drops the mark of a removed node, which would otherwise be written with every transaction. */
  forget(peer: string): void {
    this.#marks.delete(peer);
  }

  commit(writes: readonly JournalWrite[], durable: () => void): void {
    const number = ++this.#begun;
    this.#hasRecords = true;
    this.inner.commit([...writes, this.#record()], () => {
      this.#durable = number;
      durable();
    });
  }

  #record(): JournalWrite {
    this.#hasNewMarks = false;
    const marks = Array.from(
      this.#marks,
      ([peer, { life, run, id, writes }]): StoredMark =>
        life === undefined ? [peer, run, id, writes] : [peer, run, id, writes, life],
    );
    return { key: MARKS, value: pack([this.#begun, marks]) };
  }
}

/** Returns the count of transactions in the record at {@link MARKS}; 0 if there is none. */
export function writesIn(record: Uint8Array | undefined): number {
  return record === undefined ? 0 : (unpack(record) as [number, StoredMark[]])[0];
}
