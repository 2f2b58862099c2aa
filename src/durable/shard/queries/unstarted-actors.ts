import type { JournalView } from '../../../../actors/storage/journal.ts';
import { keyOf, machineOf, namesOf, uniqueName } from '../../messages/addresses.ts';
import type { ActorPage, ListedActor } from '../../messages/inquiries.ts';
import {
  type GroupCount,
  hasStatus,
  matchesActor,
  matchesKey,
  NO_STATE,
  needsState,
  type SummaryFilter,
} from '../../messages/summary.ts';
import type { Group } from '../state/index-records.ts';
import { byTime } from '../state/index-scans.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';
import type { UnloadedMailbox } from '../state/unloaded-mailboxes.ts';

type Mailboxes = IterableIterator<[name: string, mailbox: UnloadedMailbox]>;

interface UnstartedActorsOptions {
  readonly entries: Pick<MailboxEntries, 'unloaded' | 'hasRecovered'>;
  readonly journal: JournalView;
  readonly index: { groups(filter: SummaryFilter): readonly Group[] };
}

/**
 * Counts and lists the actors whose `start` waits in an unloaded mailbox. They are active, and have no state. The index lacks
 * them, which saves several writes for each job of a backlog.
 */
export class UnstartedActors {
  readonly #options: UnstartedActorsOptions;
  /** Where the last page has ended. Searching for that position for each page would take quadratic time. */
  #bookmark: { readonly after: number; readonly rest: Mailboxes } | undefined;

  constructor(options: UnstartedActorsOptions) {
    this.#options = options;
  }

  /** Makes the reads of the other methods. See `Reads`. */
  probe(filter: SummaryFilter): void {
    this.#indexed(filter);
  }

  groups(filter: SummaryFilter): GroupCount[] {
    const counts = new Map<string, number>();
    for (const { key } of this.#matching(filter, this.#options.entries.unloaded.entries()))
      counts.set(machineOf(key), (counts.get(machineOf(key)) ?? 0) + 1);
    return Array.from(counts, ([machine, count]) => ({ machine, status: 'active', state: NO_STATE, count }));
  }

  /** Returns the actors whose starts follow a sequence number, or undefined if there are none. */
  page(filter: SummaryFilter, after: number, countMax: number): ActorPage | undefined {
    const rest =
      this.#bookmark?.after === after ? this.#bookmark.rest : this.#options.entries.unloaded.entries();
    this.#bookmark = undefined;
    const actors: ListedActor[] = [];
    for (const { key, sequences, startMs } of this.#matching(filter, rest)) {
      const sequence = sequences[0]!;
      if (sequence <= after) continue;
      actors.push({ ...namesOf(key), status: 'active', state: NO_STATE, enteredAt: Math.floor(startMs!) });
      if (actors.length < countMax) continue;
      this.#bookmark = { after: sequence, rest };
      return { actors, next: undefined, unstarted: { next: sequence } };
    }
    return actors.length === 0 ? undefined : { actors, next: undefined, unstarted: { next: undefined } };
  }

  *#matching(filter: SummaryFilter, mailboxes: Mailboxes): IterableIterator<UnloadedMailbox> {
    if (needsState(filter) || !hasStatus('active', filter)) return;
    const indexed = this.#indexed(filter);
    for (const [name, mailbox] of mailboxes) {
      const { key, startMs, isStopped } = mailbox;
      if (startMs === undefined || isStopped || indexed.has(name)) continue;
      if (matchesKey(filter, key) && matchesActor(filter, key[1], Math.floor(startMs))) yield mailbox;
    }
  }

  /** Returns the unique names of the actors that an earlier run has indexed, but whose `start` it has not completed. */
  #indexed({ machine }: SummaryFilter): Set<string> {
    const { entries, journal, index } = this.#options;
    if (!entries.hasRecovered) return new Set();
    const groups = index.groups({ machine, status: 'active' }).filter(({ state }) => state === NO_STATE);
    return new Set(
      Array.from(byTime(journal, groups, undefined, undefined), ({ actor }) => uniqueName(keyOf(actor))),
    );
  }
}
