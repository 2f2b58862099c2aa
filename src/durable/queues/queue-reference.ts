import { BadOptionError } from '../../../actors/support/errors.ts';
import { checkOption, required, text } from '../../../actors/support/options.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import { QUEUE_LIMITS } from '../logic/retry/limits.ts';
import type { SteerOperation } from '../messages/operations/steer.ts';
import { type QueueLimits, semaphoreOfQueue, withOverrides } from '../messages/queues.ts';
import type { QueueReader } from './queue-reader.ts';
import type { JobFilter, QueueDescription, QueuedJob } from './types.ts';

/**
 * Shows and steers a queue. Get one from `system.queue(name)`. Its calls reject with `SYNOD_BAD_OPTION` if the running code
 * has no such queue. Changes are stored, and survive deploys and backups.
 */
export class QueueReference {
  readonly name: string;
  readonly #client: ActorClient;
  readonly #reader: QueueReader;

  /** Not for direct use. */
  constructor(name: string, client: ActorClient, reader: QueueReader) {
    checkOption(required(text), name, 'queue');
    this.name = name;
    this.#client = client;
    this.#reader = reader;
  }

  /**
   * Resolves with the numbers of waiting and running jobs, and with the limits in force. It loads no actor.
   *
   * The call first waits for up to 250 ms, so that jobs that were accepted earlier can reach their steps. If
   * some take longer, the description of every queue has `isIncomplete: true`, because Synod does not know a
   * job's queue until the job reaches its step.
   *
   * Every shard must respond, so this call and {@link list} time out while a shard is down.
   *
   * @example
   * const { waiting, running } = await system.queue('video').describe();
   */
  describe(options?: WaitOptions): Promise<QueueDescription> {
    return this.#reader.describe(this.name, options);
  }

  /**
   * Yields the jobs that wait or run, by priority and then in order of arrival. It loads no actor. A job that matches for as
   * long as the iteration lasts is yielded exactly once.
   *
   * Like {@link describe}, the call first waits for up to 250 ms, so that jobs that were accepted earlier can reach
   * their steps.
   *
   * A job's place in that order is the time at which Synod accepted the start, the event or the result that led to it, or
   * the due time of its timer. In a transaction, the time of the call counts, and not that of the commit.
   *
   * @example
   * for await (const { id, since } of system.queue('video').list({ phase: 'running' })) console.log(id, Date.now() - since);
   */
  list(filter?: JobFilter, options?: WaitOptions): AsyncGenerator<QueuedJob> {
    return this.#reader.list(this.name, filter, options);
  }

  /**
   * Resolves once the queue grants no further permit. Jobs that already have one still run, and all others keep their places.
   *
   * If a crash interrupts a running job, the job does not run again until {@link resume}.
   *
   * @example
   * await system.queue('video').pause();
   */
  pause(options?: WaitOptions): Promise<void> {
    return this.#steer({ action: 'pause' }, options);
  }

  /**
   * Ends a pause.
   *
   * When you resume many paused actors or repair many stranded ones, their jobs return to their old places, but a later
   * job can return and start first. To keep the order, pause the queue until {@link list} shows all of them.
   *
   * @example
   * await system.queue('video').resume();
   */
  resume(options?: WaitOptions): Promise<void> {
    return this.#steer({ action: 'resume' }, options);
  }

  /**
   * Overrides the named limits until {@link reset}, whatever later code declares. A lower limit aborts no running job.
   *
   * To lift a limit, pass `concurrencyMax: Infinity`, or a rate with a large `count`.
   *
   * @example
   * await system.queue('video').set({ total: { concurrencyMax: 40 } });
   */
  async set(limits: QueueLimits, options?: WaitOptions): Promise<void> {
    checkOption(QUEUE_LIMITS, limits, 'limits');
    const overrides = withOverrides({}, limits);
    if (Object.keys(overrides).length === 0)
      throw new BadOptionError('limits', limits, 'at least one limit. To remove the overrides, call reset');
    await this.#steer({ action: 'set', limits: overrides }, options);
  }

  /**
   * Returns to the limits of the code. A paused queue stays paused.
   *
   * @example
   * await system.queue('video').reset();
   */
  reset(options?: WaitOptions): Promise<void> {
    return this.#steer({ action: 'reset' }, options);
  }

  async #steer(
    change: Pick<SteerOperation, 'action' | 'limits'>,
    options: WaitOptions | undefined,
  ): Promise<void> {
    const client = this.#client;
    const limits = limitsOf(options);
    const operation: SteerOperation = {
      kind: 'steer',
      machine: '',
      id: semaphoreOfQueue(this.name),
      ...change,
    };
    let reply = await client.submit(operation, limits);
    if (reply?.kind === 'noActor') {
      // The code that declares the queue may have just started.
      if ((await this.describe(options)).isInline)
        throw new BadOptionError(
          'queue',
          this.name,
          'a name in the export `queues`, because inline limits cannot be steered',
        );
      reply = await client.submit({ ...operation, isDeclared: true }, limits);
    }
    client.accepted(operation, reply);
  }
}

/** The methods that show and steer queues. */
export interface QueueOperations {
  /**
   * Returns a reference to a queue without checking that it exists. An inline limit can be described and listed while it has jobs.
   *
   * @example
   * const video = system.queue('video');
   */
  queue(name: string): QueueReference;
  /**
   * Describes all declared queues, and the inline limits that have jobs, in the order of their names. It loads no actor.
   *
   * A queue that a deploy has removed stays listed if it is paused or has overrides. These apply again if the queue returns.
   *
   * @example
   * for (const { name, waiting } of await system.queues()) console.log(name, waiting);
   */
  queues(options?: WaitOptions): Promise<QueueDescription[]>;
}
