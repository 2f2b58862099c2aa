import { compareKeys } from '../../../actors/storage/cache/key-order.ts';

/**
 * No period of `perMs` milliseconds has more than `count` starts.
 *
 * A start counts for a few milliseconds longer than `perMs`, because its permit must first be stored and
 * delivered. The added time is longer if `count` is above 64.
 *
 * After a crash, Synod may not know whether an attempt has started. It then counts the attempt as if it had
 * started at the time of the recovery.
 *
 * If a deploy changes a rate, only the starts that still counted against the old rate count against the new one. If it adds
 * a rate, no earlier start counts.
 */
export interface Rate {
  /** The maximum number of attempts that start in one period, including retries. */
  readonly count: number;
  /** The length of the period in milliseconds. The window slides, and survives restarts. */
  readonly perMs: number;
}

/**
 * The limits of a queue. A limit that is omitted does not apply.
 *
 * If `concurrencyMax` or `total.concurrencyMax` is 1, the jobs of a key start in their exact order, so a job that waits for
 * `perProcess` holds up its key. Otherwise, a later job can overtake one that is still starting, or whose process is full.
 *
 * If a thread or node fails, the permits of its jobs stay in use until it restarts or its actors move.
 */
export interface QueueLimits {
  /** The most attempts of each `key` that run at the same time. The attempts without a key count as one key. */
  readonly concurrencyMax?: number | undefined;
  /** The most attempts of each `key` that start in any period. */
  readonly rate?: Rate | undefined;
  /** Limits all keys together. Among equal priorities, the keys take turns. */
  readonly total?: Pick<QueueLimits, 'concurrencyMax' | 'rate'> | undefined;
  /**
   * Limits all keys together in each process, so that another worker adds capacity. A running attempt counts
   * in the process that runs its code, even after its shard has moved to another process.
   *
   * All threads of a data folder share this limit. In a replicated system, it applies to each node.
   */
  readonly perProcess?: Pick<QueueLimits, 'concurrencyMax'> | undefined;
}

/** A process that runs the attempts of a queue. */
export interface QueueWorker {
  /** On PostgreSQL, its `id` in `status().processes`. In a cluster, the number of its node, and otherwise `local`. */
  readonly process: string;
  /** Its limit in force. Missing if it has none. */
  readonly concurrencyMax?: number;
  /** The number of attempts that hold a permit for this process. */
  readonly running: number;
}

/** Why a job cannot start, however many permits are free. */
export type Obstacle = 'noWorker';

/** The queues of a machines module, in the order of their names. */
export type QueueList = readonly (readonly [name: string, limits: QueueLimits])[];

/** The queues of the code that a shard runs. Code that has been deployed later has a higher rank. */
export interface RankedQueues {
  readonly rank: number;
  readonly queues: QueueList;
}

/** What operators have changed about a queue. Its coordinator stores this. */
export interface Steering {
  readonly isPaused: boolean;
  readonly overrides: QueueLimits;
}

/** What operators see of an attempt that needs a permit. */
export interface JobLabel {
  /** The name of the queue, or of the inline limit. */
  readonly name: string;
  /** The name of the step, or the id of the invocation. */
  readonly step: string;
  readonly key: string | undefined;
}

/** What one shard knows about a queue or an inline limit. */
export interface QueueReport {
  readonly name: string;
  waiting: number;
  running: number;
  oldestMs?: number;
  /** The limits of one attempt that has brought its own. */
  inline?: QueueLimits;
  /** From the latest code that the shard knows about. */
  declared?: { readonly rank: number; readonly limits: QueueLimits } | undefined;
  /** Set by the coordinator, whose `permits` include those in transit. */
  steering?: Steering;
  permits?: number;
  workers?: readonly QueueWorker[];
  /** The number of waiting jobs that have an obstacle, and one of those obstacles. */
  blocked?: number;
  obstacle?: Obstacle;
}

export const JOB_PHASES = ['waiting', 'running'] as const;
export type JobPhase = (typeof JOB_PHASES)[number];

/** The fields that order a listing of jobs. They stay the same when the job starts to run. */
export interface JobCursor {
  readonly priority: number;
  readonly sinceMs: number;
  readonly machine: string;
  readonly id: string;
  /** The id of the attempt. */
  readonly ticket: string;
}

export interface ListedJob extends JobCursor, Omit<JobLabel, 'name'> {
  /** When the job has received its permit. */
  readonly grantedMs: number | undefined;
  /** Where it runs, in a system of several processes. */
  readonly process?: string | undefined;
}

export function compareJobs(a: JobCursor, b: JobCursor): number {
  return (
    a.priority - b.priority ||
    a.sinceMs - b.sinceMs ||
    compareKeys(a.machine, b.machine) ||
    compareKeys(a.id, b.id) ||
    Number.parseFloat(a.ticket) - Number.parseFloat(b.ticket)
  );
}

/** Returns the name of the semaphore for all keys of a declared queue. No semaphore of an inline limit starts like it. */
export function semaphoreOfQueue(name: string): string {
  return `@${name}`;
}

export function isQueueSemaphore(semaphore: string | undefined): semaphore is string {
  return semaphore?.startsWith('@') === true;
}

export function queueOfSemaphore(semaphore: string): string {
  return semaphore.slice(1);
}

/** Returns plain limits that have each field of `overrides`, and otherwise that of `base`. */
export function withOverrides(base: QueueLimits, overrides: QueueLimits): QueueLimits {
  const merge = (own: QueueLimits = {}, other: QueueLimits = {}): QueueLimits | undefined => {
    const { concurrencyMax = own.concurrencyMax, rate = own.rate } = other;
    if ((concurrencyMax ?? rate) === undefined) return undefined;
    return {
      ...(concurrencyMax && { concurrencyMax }),
      ...(rate && { rate: { count: rate.count, perMs: rate.perMs } }),
    };
  };
  const total = merge(base.total, overrides.total);
  const perProcess = merge(base.perProcess, overrides.perProcess);
  return { ...merge(base, overrides), ...(total && { total }), ...(perProcess && { perProcess }) };
}
