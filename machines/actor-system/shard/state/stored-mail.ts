import type { JournalView } from '../../../../actors/storage/journal.ts';
import { TABLES } from '../../data/records.ts';
import { readEntry, type StoredEntry } from '../../data/stored-entry.ts';
import { type ActorKey, type Caller, keyOf, uniqueName } from '../../messages/addresses.ts';
import { isBarrier } from '../../messages/operations.ts';

/** The entries of an actor that is not in memory. Their operations are read on demand. */
export interface UnloadedMailbox {
  readonly key: ActorKey;
  readonly sequences: number[];
  /** When the first entry was accepted, if that is a `start`. */
  readonly startMs: number | undefined;
  /** Whether the last `start` or `stop` in the mailbox is a `stop`. */
  isStopped: boolean;
  /** Whether all entries can stay on disk for as long as the actor is paused. */
  canWait: boolean;
}

/** The mailboxes that a starting shard finds in its journal. A large backlog is read over many turns. */
export class StoredMail {
  /** By the unique name of the actor. */
  readonly unloaded = new Map<string, UnloadedMailbox>();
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
      addUnloaded(this.unloaded, entry, this.last);
      if (entry.caller !== undefined) this.callers.push(entry.caller);
      if (++this.count === end) break;
    }
    return this;
  }

  #rest(journal: JournalView): ReturnType<JournalView['range']> {
    return journal.range([TABLES.mailbox], this.count === 0 ? undefined : [TABLES.mailbox, this.last + 1]);
  }
}

export function addUnloaded(
  unloaded: Map<string, UnloadedMailbox>,
  { operation, caller, acceptedMs = 0 }: StoredEntry,
  sequence: number,
): void {
  const { kind } = operation;
  const canWait = kind !== 'start' && !isBarrier(operation) && (caller === undefined || kind === 'ask');
  const key = keyOf(operation);
  const name = uniqueName(key);
  const mailbox = unloaded.get(name);
  // An array that has grown by `push` reserves room for 16 more elements.
  if (mailbox === undefined)
    unloaded.set(name, {
      key,
      sequences: [sequence],
      startMs: kind === 'start' ? acceptedMs : undefined,
      isStopped: kind === 'stop',
      canWait,
    });
  else {
    mailbox.sequences.push(sequence);
    mailbox.canWait &&= canWait;
    if (kind === 'start' || kind === 'stop') mailbox.isStopped = kind === 'stop';
  }
}
