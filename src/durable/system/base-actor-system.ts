import { NodeGroup, type NodeGroupOptions } from '../../cluster/node-group.ts';
import { versionOfPackage } from '../../support/version.ts';
import type { ActorFailedHandler, DeadLetterHandler } from '../client/actor-client.ts';
import type { MachineName, MachineOf, StartOptions, WaitOptions } from '../client/types.ts';
import { SystemMetrics } from '../monitoring/system-metrics.ts';
import type {
  ActorMetrics,
  ListenMetricsOptions,
  MetricsRegistry,
  RegisterMetricsOptions,
} from '../monitoring/types.ts';
import type { DeleteOptions } from '../operating/remove.ts';
import type {
  ActorCounts,
  ActorFilter,
  ActorOperations,
  ActorSummary,
  CancelCounts,
  DeadLetter,
  DeadLetterFilter,
  FilterOf,
  PauseAllOptions,
  PauseCounts,
  ResumeCounts,
  RetryAllOptions,
  RetryCounts,
} from '../operating/types.ts';
import type { QueueOperations, QueueReference } from '../queues/queue-reference.ts';
import type { EnqueueOptions, Job, QueueDescription } from '../queues/types.ts';
import type { Actors, Reference } from '../references/actors.ts';
import type { ScheduleReference } from '../references/schedule-reference.ts';
import { readSchedules } from '../schedules/read-schedules.ts';
import type { ScheduleDescription } from '../schedules/types.ts';
import type { ActorBackup, BackUpOptions, Backups } from './back-up.ts';
import type { Backend, ClientOptions } from './backend.ts';
import { type CloseOptions, Closing } from './closing.ts';
import type { Processes } from './processes.ts';

const STATUS_MS = 1000;
/** Longer, because a closing shard first asks its executors. */
const PROCESSES_MS = 2000;

/**
 * Callbacks through which an actor system notifies the application.
 *
 * Every system that is connected to the storage receives every failure and dead letter, even if it runs no actors. If none
 * is connected, the next one to open receives them. Each shard keeps its last 10,000 delivered reports, up to 16 MiB.
 */
export interface ActorSystemEvents extends NodeGroupOptions {
  /**
   * Called with whatever an actor's machine throws. By default, the failure is emitted as a process warning. The
   * default prints equal failures of one machine only once, and prints their number a few seconds later.
   */
  readonly onActorFailed?: ActorFailedHandler;
  /**
   * Called with each event that was not processed, and the reason. The same event may be reported again after
   * this process crashes. `status()` counts dead letters whether or not this callback is set.
   *
   * By default, Synod warns once for each machine and reason if the sender got no error. It does not warn about `threw` and
   * `stopped`, or about events for a child that has ended.
   */
  readonly onDeadLetter?: DeadLetterHandler;
}

/** The result of `system.status()`. */
export interface ActorSystemStatus {
  /** The version of Synod in this process. */
  readonly version: string;
  readonly threads: readonly {
    readonly thread: number;
    readonly up: boolean;
    /** The number of actors in memory. Undefined while the thread is down or does not respond. */
    readonly inMemory: number | undefined;
    /**
     * The number of dead letters since the thread started. Undefined while the thread is down or does not
     * respond.
     */
    readonly deadLetters: number | undefined;
  }[];
}

export interface SystemOptions extends ClientOptions, ListenMetricsOptions, CloseOptions {}

/** The implementation of every actor system. Its subclasses only add the ways to reach their nodes. */
export abstract class BaseActorSystem<Module, Status>
  implements
    ActorOperations<MachineName<Module>, FilterOf<Module>>,
    QueueOperations,
    ActorMetrics,
    Backups,
    AsyncDisposable
{
  readonly #backend: Backend<Status>;
  readonly #actors: Actors<Module>;
  readonly #metrics: SystemMetrics;
  readonly #closing: Closing;

  protected constructor(backend: Backend<Status>, actors: Actors<Module>) {
    this.#backend = backend;
    this.#actors = actors;
    this.#closing = new Closing(backend.group, actors);
    this.#metrics = new SystemMetrics(actors, NodeGroup.monitoringOf(backend.group));
  }

  /** Opens the system on a backend, and closes the backend if that fails. */
  protected static async openOn<Module, System extends BaseActorSystem<Module, unknown>>(
    backend: Backend<unknown>,
    { listenMetrics, drainMs = 0, ...client }: SystemOptions,
    create: (actors: Actors<Module>) => System,
  ): Promise<System> {
    try {
      const system = create(await backend.open<Module>(client));
      system.#closing.defaultDrainMs = drainMs;
      await system.#metrics.listen(listenMetrics);
      return system;
    } catch (error) {
      await backend.group.close();
      throw error;
    }
  }

  /** Not for direct use. Lets tools address actors whose machine this process does not have. */
  static actorsOf<Module>(system: BaseActorSystem<Module, unknown>): Actors<Module> {
    return system.#actors;
  }

  /** Not for direct use. */
  static async processesOf<Module>(system: BaseActorSystem<Module, unknown>): Promise<Processes> {
    const counters = await system.#actors.counters(PROCESSES_MS, { withAttempts: true });
    const isPartial = counters.some((counted) => counted?.attempts === undefined);
    return { ...(await system.#backend.processes(counters)), isPartial };
  }

  /** Not for direct use. */
  static groupOf<Module>(system: BaseActorSystem<Module, unknown>): NodeGroup {
    return system.#backend.group;
  }

  /**
   * Starts an actor and resolves with a reference to it once the start is stored: on disk, or with `replicate`, on a
   * majority of the nodes. An in-memory system resolves once it has processed the start.
   *
   * Starting is idempotent, so it is safe to retry. If the machine already has an actor with this id, the
   * call returns that actor. A statechart ignores `input` then, whereas a function or a job must have the same input. If the machine throws while it initializes, the error goes
   * to `onActorFailed` and does not reject this call.
   *
   * @param machine The name under which the machines module exports the machine.
   * @throws BadOptionError if the machine is unknown, or if the id or the input is invalid.
   * @throws InvalidDataError if the machine's `schemas` reject the input, even if the actor exists.
   * @throws IdempotencyConflictError if the id belongs to a function or a job with another input, unless `keepExisting` is set.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be started.
   *
   * @example
   * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
   */
  start<Name extends MachineName<Module>>(
    machine: Name,
    options: StartOptions<MachineOf<Module, Name>>,
  ): Promise<Reference<Module, Name>> {
    return this.#actors.start(machine, options);
  }

  /**
   * Starts an actor for each job, and resolves with their references once the starts are stored. It makes up missing ids, and
   * skips the jobs that exist with the same input. On PostgreSQL, it stores all jobs or none, and needs no running worker. Elsewhere, a call that
   * fails may have started some. Give the jobs ids if you may repeat the call.
   *
   * If an id belongs to a job with another input, the call starts the other jobs, and rejects with `IdempotencyConflictError`.
   * On PostgreSQL, the call resolves, the job becomes a dead letter, and `output()` of its reference rejects.
   *
   * On PostgreSQL, one statement stores the jobs. The call retries by itself if that statement was never sent, or if
   * the server has rolled it back for a transient reason. The call rejects immediately if the password is wrong or a
   * privilege is missing. On any other storage, `timeoutMs` applies to each start.
   *
   * @param jobs Up to 100,000, with up to 64 MiB together.
   * @throws BadOptionError or InvalidDataError if any job is invalid. None is started then.
   *
   * @example
   * const orders = await system.enqueue('order', [{ input: { item: 'book' } }, { id: 'o-17', input: { item: 'pen' } }]);
   */
  enqueue<Name extends MachineName<Module>>(
    machine: Name,
    jobs: readonly Job<MachineOf<Module, Name>>[],
    options?: EnqueueOptions,
  ): Promise<Reference<Module, Name>[]> {
    return this.#actors.enqueue(machine, jobs, options);
  }

  queue(name: string): QueueReference {
    return this.#actors.queue(name);
  }

  queues(options?: WaitOptions): Promise<QueueDescription[]> {
    return this.#actors.queues(options);
  }

  /**
   * Returns a reference to a schedule without checking that it exists. Its `set` creates it.
   *
   * @throws BadOptionError if the id is invalid.
   *
   * @example
   * const weekly = system.schedule('weekly');
   */
  schedule(id: string): ScheduleReference<Module> {
    return this.#actors.schedule(id);
  }

  /**
   * Describes all schedules, in the order of their ids.
   *
   * @example
   * for await (const { id, nextAt } of system.schedules()) console.log(id, nextAt);
   */
  schedules(options?: WaitOptions): AsyncGenerator<ScheduleDescription> {
    return readSchedules(this.#actors.reader, options);
  }

  /**
   * Returns a reference to an actor without checking that the actor exists. If it does not, calls on the
   * reference reject with `NoSuchActorError`.
   *
   * @throws BadOptionError if the machine is unknown or the id is invalid.
   *
   * @example
   * const order = system.get('order', 'o-17');
   * const snapshot = await order.getSnapshot();
   * console.log(snapshot.value);
   */
  get<Name extends MachineName<Module>>(machine: Name, id: string): Reference<Module, Name> {
    return this.#actors.get(machine, id);
  }

  /**
   * Erases an actor like `actor.erase()`, even if its machine is no longer exported. The actor need not exist.
   * Rejects with `SYNOD_BAD_OPTION` if the machine is not exported, has never run in this system, and has no dead letter.
   *
   * To check a name that is not exported, the call needs running shards, even with `transaction`.
   *
   * @example
   * await system.erase('retiredMachine', 'r-1');
   */
  erase(machine: string, id: string, options?: DeleteOptions): Promise<void> {
    return this.#actors.erase(machine, id, options);
  }

  list(filter?: FilterOf<Module>, options?: WaitOptions): AsyncGenerator<ActorSummary<MachineName<Module>>> {
    return this.#actors.reader.list(filter as ActorFilter, options) as AsyncGenerator<
      ActorSummary<MachineName<Module>>
    >;
  }

  count(filter?: FilterOf<Module>, options?: WaitOptions): Promise<ActorCounts> {
    return this.#actors.reader.count(filter as ActorFilter, options);
  }

  deadLetters(
    filter?: DeadLetterFilter,
    options?: WaitOptions,
  ): AsyncGenerator<DeadLetter<MachineName<Module>>> {
    return this.#actors.reader.deadLetters(filter, options) as AsyncGenerator<
      DeadLetter<MachineName<Module>>
    >;
  }

  retry(filter: FilterOf<Module>, options?: RetryAllOptions): Promise<RetryCounts> {
    return this.#actors.retry(filter as ActorFilter, options);
  }

  cancel(filter: FilterOf<Module>, options?: PauseAllOptions<CancelCounts>): Promise<CancelCounts> {
    return this.#actors.cancel(filter as ActorFilter, options);
  }

  pause(filter: FilterOf<Module>, options?: PauseAllOptions<PauseCounts>): Promise<PauseCounts> {
    return this.#actors.pause(filter as ActorFilter, options);
  }

  resume(filter: FilterOf<Module>, options?: PauseAllOptions<ResumeCounts>): Promise<ResumeCounts> {
    return this.#actors.resume(filter as ActorFilter, options);
  }

  async backUp(file: string, options?: BackUpOptions): Promise<ActorBackup> {
    return this.#backend.backUp(file, options);
  }

  get metricsAddress(): string | undefined {
    return this.#metrics.address;
  }

  registerMetrics(registry: MetricsRegistry, options?: RegisterMetricsOptions): () => void {
    return this.#metrics.register(registry, options);
  }

  /**
   * Reports which threads or nodes are up, and the numbers of actors in memory and of dead letters. A number is
   * undefined if its thread or the leader does not respond in time.
   */
  async status(): Promise<Status> {
    const status = await this.#backend.status(() => this.#actors.counters(STATUS_MS));
    return { version: versionOfPackage(), ...status } as Status;
  }

  /**
   * Closes the system, and stops the threads or nodes that run in this process. It first waits for up to `drainMs` until
   * the running steps have finished, and serves all calls meanwhile. Pending calls then reject with `ClosedError`, and
   * actors get up to `closeGraceMs` to process queued events, finish promises and clean up. The data on disk is kept,
   * and unfinished work resumes at the next start. Closing again is safe, and a smaller `drainMs` shortens the wait.
   *
   * @throws BadOptionError if an option is invalid. The system then stays open.
   *
   * @example
   * for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => system.close({ drainMs: 600_000 }));
   */
  close(options: CloseOptions | undefined): Promise<void>;
  /** Closes the system with its own `drainMs`. */
  close(): Promise<void>;
  close(options?: CloseOptions): Promise<void> {
    return this.#closing.close(options);
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
