import type { Measurement } from '../../messages/measurements.ts';
import type { GroupCount } from '../../messages/summary.ts';
import type { Deploys } from '../deploys/deploys.ts';
import type { Balancer } from '../executors/balancer.ts';
import type { Monitor } from '../lifecycle/monitor.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Probation } from '../probation/probation.ts';
import type { Notices } from '../responses/notices.ts';
import type { Directory } from '../state/directory.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';
import type { ScheduleWatch } from '../supervision/schedule-watch.ts';
import type { StrandedActors } from '../supervision/stranded-actors.ts';

interface MeterOptions {
  readonly directory: Directory;
  readonly entries: MailboxEntries;
  readonly monitor: Monitor;
  readonly notices: Notices;
  readonly limiter: Limiter;
  readonly stranded: StrandedActors;
  readonly deploys: Deploys;
  readonly schedules: ScheduleWatch;
  readonly balancer: Balancer | undefined;
  readonly probation: Probation | undefined;
  readonly run: number;
  readonly timeMs: () => number;
}

/** Reads the current metrics of a shard. */
export class Meter {
  readonly #options: MeterOptions;
  #epoch: string | undefined;

  constructor(options: MeterOptions) {
    this.#options = options;
  }

  measure(groups: Measurement['groups']): Measurement {
    const { directory, entries, monitor, notices, limiter, balancer, probation, run, timeMs } = this.#options;
    this.#epoch ??= `${run} ${timeMs()}`;
    const { skips } = this.#options.schedules;
    let mailboxDepthMax = 0;
    for (const { mailbox } of directory.all)
      mailboxDepthMax = Math.max(mailboxDepthMax, mailbox.length + mailbox.parkedCount);
    for (const { sequences } of entries.unloaded.values())
      mailboxDepthMax = Math.max(mailboxDepthMax, sequences.length);
    return {
      epoch: this.#epoch,
      atMs: timeMs(),
      totals: [...monitor.totals.all, ...notices.totals.all, ...limiter.census.totals.all],
      inMemory: directory.size,
      mailboxDepth: entries.size,
      mailboxDepthMax,
      attemptsWaiting: limiter.census.waitingCount,
      queues: limiter.isCounted() ? limiter.census.reports() : undefined,
      stranded: this.#stranded(groups ?? []),
      ...(skips.length > 0 && { skips }),
      ...(probation?.isActive && { isOnProbation: true }),
      groups,
      partitions: balancer?.status.map(({ node, partitions }) => ({ node, count: partitions })),
    };
  }

  /** All actors of a missing machine count, although most have never been marked. */
  #stranded(groups: readonly GroupCount[]): NonNullable<Measurement['stranded']> {
    const { stranded, deploys } = this.#options;
    const missing = groups.filter(({ machine }) => deploys.deployed?.has(machine) === false);
    return [
      ...Array.from(
        deploys.deployed?.keys() ?? [],
        (machine) => [machine, stranded.countOf(machine)] as const,
      ),
      ...missing.map(({ machine, count }) => [machine, count] as const),
    ];
  }
}
