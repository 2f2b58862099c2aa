import type { JournalView } from '../../../../actors/storage/journal.ts';
import { TABLES } from '../../data/records.ts';
import { readEntry } from '../../data/stored-entry.ts';
import type { Caller } from '../../messages/addresses.ts';
import { QueuedKeys } from './queued-keys.ts';
import { UnloadedMailboxes } from './unloaded-mailboxes.ts';

/** The mailboxes that a starting shard finds in its journal. A large backlog is read over many turns. */
export class StoredMail {
  readonly unloaded: UnloadedMailboxes = new UnloadedMailboxes();
  readonly keys: QueuedKeys = new QueuedKeys();
  /** The callers that wait for an entry. */
  readonly callers: Caller[] = [];
  /** The highest sequence number so far. */
  last = 0;
  count = 0;

  /** Makes the reads of {@link read}. See `Reads`. */
  probe(journal: JournalView, countMax: number): void {
    let left = countMax;
    for (const _ of this.#rest(journal)) if (--left === 0) return;
  }

  read(journal: JournalView, countMax = Number.POSITIVE_INFINITY): this {
    const end = this.count + countMax;
    for (const [[, sequence], bytes] of this.#rest(journal)) {
      const entry = readEntry(bytes);
      this.last = Number(sequence);
      this.unloaded.add(entry, this.last);
      this.keys.add(entry, this.last);
      if (entry.caller !== undefined) this.callers.push(entry.caller);
      if (++this.count === end) break;
    }
    return this;
  }

  #rest(journal: JournalView): ReturnType<JournalView['range']> {
    return journal.range([TABLES.mailbox], this.count === 0 ? undefined : [TABLES.mailbox, this.last + 1]);
  }
}
