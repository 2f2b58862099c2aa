import { BadOptionError } from '../../../actors/support/errors.ts';
import { checkOptions, oneOf, optionsOf, whole } from '../../../actors/support/options.ts';
import { type CallLimits, limitsOf } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import type { JobsInquiry } from '../messages/inquiries.ts';
import {
  compareJobs,
  JOB_PHASES,
  type JobPhase,
  type ListedJob,
  type QueueLimits,
  type QueueReport,
  withOverrides,
} from '../messages/queues.ts';
import type { InquiredShard } from '../operating/actor-reader.ts';
import type { JobFilter, QueueDescription, QueuedJob } from './types.ts';

/** The numbers of jobs that all shards together return at first, and then at a time. */
const PAGE = { first: 1000, later: 4000, ofShardMin: 32 };
const OBSTACLES = {
  noWorker: {
    code: 'SYNOD_NO_WORKER',
    message:
      'No worker takes these jobs: each has a perProcess limit of 0 for this queue, is closing, or has code that does not fit them. Start a worker that takes the queue, or complete the deploy.',
  },
} as const;

const JOB_FILTER = optionsOf<JobFilter>({ phase: oneOf(JOB_PHASES), limit: whole(0) });

/** Combines what the shards know about queues. Each has the jobs of its own actors. */
export class QueueReader {
  readonly #shards: readonly InquiredShard[];

  constructor(shards: readonly InquiredShard[]) {
    this.#shards = shards;
  }

  async describeAll(options?: WaitOptions): Promise<QueueDescription[]> {
    const limits = limitsOf(options);
    const results = await Promise.all(this.#shards.map((shard) => shard.inquire(limits, { kind: 'queues' })));
    const queues = describeQueues(results.flatMap(({ list }) => list));
    if (!results.some(({ isIncomplete }) => isIncomplete)) return queues;
    return queues.map((queue) => ({ ...queue, isIncomplete: true }));
  }

  async describe(name: string, options?: WaitOptions): Promise<QueueDescription> {
    const all = await this.describeAll(options);
    const found = all.find((queue) => queue.name === name);
    if (found !== undefined) return found;
    const names = all.filter(({ isInline }) => !isInline).map((queue) => `'${queue.name}'`);
    throw new BadOptionError(
      'queue',
      name,
      `the name of a valid entry in the export \`queues\` of the running code (${names.join(', ') || 'it has none'}), or of an inline limit that has jobs`,
    );
  }

  /** Merges the sorted listings of the shards. */
  async *list(name: string, filter?: JobFilter, options?: WaitOptions): AsyncGenerator<QueuedJob> {
    checkOptions(JOB_FILTER, filter);
    const { phase, limit = Number.POSITIVE_INFINITY } = filter ?? {};
    const limits = limitsOf(options);
    const listings = this.#shards.map((shard) => this.#jobsOf(shard, { name, phase }, limits));
    const heads = await Promise.all(listings.map(async (listing) => (await listing.next()).value));
    // A misspelled name must not look like an empty queue.
    if (heads.every((head) => head === undefined)) await this.describe(name, options);
    for (let count = 0; count < limit; count++) {
      const job = heads.reduce((best, head) =>
        !best || (head && compareJobs(head, best) < 0) ? head : best,
      );
      if (job === undefined) return;
      const { machine, id, step, key, priority, sinceMs, grantedMs, process } = job;
      const own: JobPhase = grantedMs === undefined ? 'waiting' : 'running';
      yield {
        machine,
        id,
        step,
        key,
        priority,
        since: Math.floor(grantedMs ?? sinceMs),
        ...(own === 'running' && process && { process }),
        ...(phase === undefined && { phase: own }),
      };
      const shard = heads.indexOf(job);
      heads[shard] = (await listings[shard]!.next()).value;
    }
  }

  async *#jobsOf(
    shard: InquiredShard,
    wanted: Pick<JobsInquiry, 'name' | 'phase'>,
    limits: CallLimits,
  ): AsyncGenerator<ListedJob, undefined> {
    for (let from: ListedJob | undefined; ;) {
      const countMax = Math.max(
        PAGE.ofShardMin,
        Math.ceil((from ? PAGE.later : PAGE.first) / this.#shards.length),
      );
      const { list: page } = await shard.inquire(limits, { kind: 'jobs', ...wanted, from, countMax });
      yield* page;
      if (page.length < countMax) return undefined;
      from = page.at(-1);
    }
  }
}

/** Adds up the reports of some shards. The result is sorted by name. */
function describeQueues(reports: readonly QueueReport[]): QueueDescription[] {
  const byName = new Map<string, QueueReport[]>();
  for (const report of reports) if (!byName.get(report.name)?.push(report)) byName.set(report.name, [report]);
  return [...byName.keys()].sort().map((name) => describeQueue(name, byName.get(name)!));
}

function describeQueue(name: string, reports: readonly QueueReport[]): QueueDescription {
  const sumOf = (field: JobPhase | 'permits' | 'blocked'): number =>
    reports.reduce((sum, report) => sum + (report[field] ?? 0), 0);
  const { isPaused = false, overrides = {} } = reports.find(({ steering }) => steering)?.steering ?? {};
  const [declared] = reports.flatMap((report) => report.declared ?? []).sort((a, b) => b.rank - a.rank);
  const inline = declared ? undefined : reports.find((report) => report.inline)?.inline;
  const workers = reports.flatMap((report) => report.workers ?? []);
  const obstacle = reports.find((report) => report.obstacle)?.obstacle;
  const times = reports.flatMap(({ oldestMs }) => oldestMs ?? []);
  return {
    name,
    waiting: sumOf('waiting'),
    // An operator who waits for a paused queue to become idle must also see the permits in transit.
    running: Math.max(sumOf('running'), isPaused ? sumOf('permits') : 0),
    oldestWaitingSince: times.length === 0 ? undefined : Math.floor(Math.min(...times)),
    isPaused: isPaused && !inline,
    limits: withoutUnlimited(inline ?? withOverrides(declared?.limits ?? {}, overrides)),
    ...(workers.length > 0 && { workers }),
    ...(obstacle && { blocked: { count: sumOf('blocked'), ...OBSTACLES[obstacle] } }),
    ...(inline
      ? { isInline: true }
      : Object.keys(overrides).length > 0 && {
          overrides,
          declared: withoutUnlimited(declared?.limits ?? {}),
        }),
  };
}

function withoutUnlimited(limits: QueueLimits): QueueLimits {
  const finite = ({ concurrencyMax, rate }: QueueLimits = {}): QueueLimits =>
    Number.isFinite(concurrencyMax) ? { concurrencyMax, rate } : { rate };
  return withOverrides(
    {},
    { ...finite(limits), total: finite(limits.total), perProcess: finite(limits.perProcess) },
  );
}
