import type { AnyStateMachine } from 'xstate';
import type { ApplicationTransaction, StartOptions, WaitOptions } from '../client/types.ts';
import type { JobPhase, QueueLimits, QueueWorker } from '../messages/queues.ts';

/** The result of `queue.describe()`. The jobs of paused, failed and stranded actors do not count as waiting. */
export interface QueueDescription {
  readonly name: string;
  /** The number of attempts that wait for a permit. An attempt that is backing off has not joined the queue yet. */
  readonly waiting: number;
  /** The number of attempts that hold a permit. */
  readonly running: number;
  /** The earliest `since` of the waiting jobs, or undefined if there are none. */
  readonly oldestWaitingSince: number | undefined;
  readonly isPaused: boolean;
  /** The limits in force. For inline limits, those of one attempt. */
  readonly limits: QueueLimits;
  /**
   * The processes that run actors, each with its own limit. Set for a declared queue on PostgreSQL, and elsewhere if the option
   * `perProcess` names the queue.
   */
  readonly workers?: readonly QueueWorker[];
  /** Set while `count` of the waiting jobs cannot start on any worker. */
  readonly blocked?: {
    readonly count: number;
    readonly code: 'SYNOD_NO_WORKER';
    readonly message: string;
  };
  /** The part of the limits that `set` has overridden, if any. */
  readonly overrides?: QueueLimits;
  /** The limits in the code. Set together with `overrides`. */
  readonly declared?: QueueLimits;
  /** Set if the attempts bring their own limits, which cannot be steered. */
  readonly isInline?: true;
  /** Set while jobs that were accepted earlier have not reached their steps. Any of them may be for this queue. */
  readonly isIncomplete?: true;
}

/** An attempt that waits in a queue, or runs with one of its permits. */
export interface QueuedJob {
  readonly machine: string;
  readonly id: string;
  /** The name of the step, or the id of the `withRetry` invocation. */
  readonly step: string;
  /** A key with more than 128 characters is shortened, and ends with its hash. */
  readonly key: string | undefined;
  readonly priority: number;
  /** When the job began to wait, or to run, in milliseconds since the Unix epoch. */
  readonly since: number;
  /** For a running job of a declared queue, the `process` of its worker, if the system has several. */
  readonly process?: string;
  /** Set unless the filter has named a phase. */
  readonly phase?: JobPhase;
}

/** Selects the jobs of `queue.list()`. */
export interface JobFilter {
  /** By default, the jobs of both phases are listed. */
  readonly phase?: JobPhase | undefined;
  /** The maximum number of jobs. */
  readonly limit?: number | undefined;
}

/** An actor for `enqueue` to start. `input` is required if the machine declares an input. */
export type Job<Machine extends AnyStateMachine> = Pick<StartOptions<Machine>, 'input'> & {
  /** Defaults to a random UUID. A job is skipped if its id already exists with the same input. */
  readonly id?: string | undefined;
};

/** Options for `enqueue`. */
export interface EnqueueOptions extends WaitOptions {
  /**
   * Accepts an existing function or job even if it was started with a different input, and drops this input. By
   * default, that is a conflict. An existing statechart is always accepted.
   */
  readonly keepExisting?: boolean | undefined;
  /** On PostgreSQL, starts the actors only if this transaction commits. */
  readonly transaction?: ApplicationTransaction;
}
