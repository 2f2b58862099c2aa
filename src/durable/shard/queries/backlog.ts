import type { Arrivals } from '../../../../machines/shared/arrivals.ts';
import { type ActorKey, keyOf, uniqueName } from '../../messages/addresses.ts';
import type { BacklogInquiry, BacklogMark, BacklogReport } from '../../messages/inquiries.ts';
import type { Operation } from '../../messages/operations.ts';
import { matchesKey, type SummaryFilter } from '../../messages/summary.ts';
import type { Inbox, InboxScope } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Outbox } from '../delivery/outbox.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

interface BacklogOptions {
  readonly inbox: Inbox | undefined;
  readonly outbox: Outbox;
  readonly entries: MailboxEntries;
  readonly directory: Directory;
  readonly runner: Runner;
  readonly arrivals: Arrivals;
  readonly clock: ShardClock;
}

/** Waits for the operations that a shard has accepted, but not processed, and measures their progress. */
export class Backlog {
  readonly #options: BacklogOptions;

  constructor(options: BacklogOptions) {
    this.#options = options;
  }

  mark(): BacklogMark {
    const { clock, arrivals, entries } = this.#options;
    return { timeMs: clock.timeMs(), arrivalMs: arrivals.nextMs(), sequence: entries.last };
  }

  *untilInboxRead(filter: SummaryFilter): Work {
    const isRead = this.#options.inbox?.mark();
    while (isRead?.(scopeOf(filter)) === false) yield;
  }

  /** Returns whether the shard has accepted the rows of the inbox that were written up to a time. */
  hasReadInbox(filter: SummaryFilter, timeMs: number): boolean {
    const { inbox } = this.#options;
    return inbox === undefined || inbox.acceptedUntilMs(scopeOf(filter)) > timeMs;
  }

  /** Waits until the other shards have accepted the starts that the actors of this one have sent. */
  *untilForwarded(filter: SummaryFilter): Work {
    const { outbox } = this.#options;
    const receivers = [...outbox.countsOf((operation) => isStartFor(filter, operation)).keys()];
    for (const isAcknowledged of receivers.map((node) => outbox.mark(node))) while (!isAcknowledged()) yield;
  }

  /** Waits for the entries so far of the actors in memory, and of the unloaded ones that a filter may find. */
  *untilProcessed(filter: SummaryFilter, skipsStarts = false): Work {
    const { entries, runner } = this.#options;
    const { last, unloaded } = entries;
    for (const [name, mailbox] of unloaded.entries()) {
      if (mailbox.sequences[0]! > last) break;
      if (!matchesKey(filter, mailbox.key) || (skipsStarts && mailbox.startMs !== undefined)) continue;
      while (unloaded.get(name) === mailbox) yield;
    }
    const isStarting = ({ mailbox }: ManagedActor): boolean =>
      mailbox.length === 1 && mailbox.at(0)!.operation.kind === 'start';
    const busy = [...runner.busy].filter((actor) => !(skipsStarts && isStarting(actor)));
    for (const actor of busy) while (this.#isBehind(actor, last)) yield;
  }

  *untilProcessedBy(key: ActorKey): Work {
    const { entries, directory } = this.#options;
    const { last } = entries;
    while (entries.unloaded.has(uniqueName(key)) || this.#isBehind(directory.inMemory(key), last)) yield;
  }

  /** Returns the state of the starts before a mark, after a wait for them has not ended in time. */
  report({ filter, place }: BacklogInquiry, mark: BacklogMark): BacklogReport {
    const { inbox, outbox } = this.#options;
    if (place === 'mailboxes') {
      const count = this.#countStarts(filter, mark.sequence);
      return { mark, isEmpty: count === 0, progress: -count };
    }
    const counts = outbox.countsOf((operation) => isStartFor(filter, operation, mark.arrivalMs));
    const count = [...counts.values()].reduce((sum, each) => sum + each, 0);
    if (this.hasReadInbox(filter, mark.timeMs)) return { mark, isEmpty: count === 0, progress: -count };
    return { mark, isEmpty: false, progress: inbox!.acceptedCount - count };
  }

  #countStarts(filter: SummaryFilter, last: number): number {
    const { entries, runner } = this.#options;
    let count = 0;
    for (const { key, sequences, startMs } of entries.unloaded.values()) {
      if (sequences[0]! > last) break;
      if (startMs !== undefined && matchesKey(filter, key)) count += 1;
    }
    for (const actor of runner.busy)
      if (this.#isBehind(actor, last) && isStartFor(filter, actor.mailbox.at(0)!.operation)) count += 1;
    return count;
  }

  #isBehind(actor: ManagedActor | undefined, last: number): boolean {
    if (actor === undefined || !this.#options.runner.busy.has(actor)) return false;
    return (actor.mailbox.at(0)?.sequence ?? Number.POSITIVE_INFINITY) <= last;
  }
}

function scopeOf({ machine }: SummaryFilter): InboxScope {
  return (name) => machine === undefined || name === machine;
}

function isStartFor(
  filter: SummaryFilter,
  operation: Operation,
  untilMs = Number.POSITIVE_INFINITY,
): boolean {
  if (operation.kind !== 'start') return false;
  return (operation.acceptedMs ?? 0) <= untilMs && matchesKey(filter, keyOf(operation));
}
