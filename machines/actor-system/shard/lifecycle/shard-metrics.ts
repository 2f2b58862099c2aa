import { type Measurement, type Total, Totals } from '../../messages/measurements.ts';
import type { Executors } from '../executors/executors.ts';
import type { Notices } from '../responses/notices.ts';
import type { Directory } from '../state/directory.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';

interface MeasuredParts {
  readonly directory: Directory;
  readonly entries: MailboxEntries;
  readonly executors: Executors;
  readonly notices: Notices;
  readonly timeMs: () => number;
}

/** Counts what the actors of a shard have done since the shard started. */
export class ShardMetrics {
  readonly #totals = new Totals();
  #epoch: string | undefined;

  noteEvent(machine: string): void {
    this.#totals.increment('events', machine);
  }

  noteFailure(machine: string, willRestart: boolean): void {
    this.#totals.increment('failures', machine);
    if (willRestart) this.#totals.increment('restart', machine);
  }

  /** Adds what an executor has counted. */
  add(totals: readonly Total[]): void {
    for (const total of totals) this.#totals.add(total);
  }

  measure({ directory, entries, executors, notices, timeMs }: MeasuredParts): Omit<Measurement, 'groups'> {
    this.#epoch ??= `${executors.run} ${timeMs()}`;
    let mailboxDepthMax = 0;
    for (const { mailbox, parked } of directory.all)
      mailboxDepthMax = Math.max(mailboxDepthMax, mailbox.length + (parked?.length ?? 0));
    for (const { sequences } of entries.recovered.values())
      mailboxDepthMax = Math.max(mailboxDepthMax, sequences.length);
    return {
      epoch: this.#epoch,
      totals: [...this.#totals.all, ...notices.totals.all],
      inMemory: directory.size,
      mailboxDepth: entries.size,
      mailboxDepthMax,
    };
  }
}
