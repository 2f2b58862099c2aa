import type { AnyStateMachine } from 'xstate';
import type { Host } from '../../../actors/core/host.ts';
import { SHARD, SYSTEM_NAME } from '../../../machines/actor-system/messages/client-messages.ts';
import { NodeGroup, type NodeGroupOptions } from '../../cluster/node-group.ts';
import type { ActorFailedHandler, ClientSettings, DeadLetterHandler } from '../client/actor-client.ts';
import type { MachineName, MachineOf, StartOptions, WaitOptions } from '../client/types.ts';
import { SystemMetrics } from '../monitoring/system-metrics.ts';
import type { ActorMetrics, MetricsRegistry, RegisterMetricsOptions } from '../monitoring/types.ts';
import type {
  ActorCounts,
  ActorFilter,
  ActorOperations,
  ActorSummary,
  DeadLetter,
  DeadLetterFilter,
  RetryAllOptions,
  RetryCounts,
} from '../operating/types.ts';
import { Actors, type Reference } from '../references/actors.ts';
import { type ActorBackup, type BackUpOptions, type Backups, backUpThreads } from './back-up.ts';

const STATUS_MS = 1000;

/** Callbacks through which an actor system notifies the application. */
export interface ActorSystemEvents extends NodeGroupOptions {
  /** Called when an actor's machine throws. By default, the failure is emitted as a process warning. */
  readonly onActorFailed?: ActorFailedHandler;
  /**
   * Called with each event that was not processed, and the reason. The same event may be reported again after
   * this process crashes. `status()` counts dead letters whether or not this callback is set.
   */
  readonly onDeadLetter?: DeadLetterHandler;
}

/** The result of `system.status()`. */
export interface ActorSystemStatus {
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

/**
 * Runs XState machines as actors on worker threads. Each actor is identified by the name of its machine and
 * an id. Create a system with `createActorSystem`.
 *
 * Close the system with `await using` or `system[Symbol.asyncDispose]()`. Closing rejects pending calls with
 * `ClosedError` and stops the threads. The data on disk is kept, and unfinished work resumes at the next
 * start.
 */
export class ActorSystem<Module = Record<string, AnyStateMachine>>
  extends NodeGroup
  implements ActorOperations<MachineName<Module>>, ActorMetrics, Backups
{
  readonly #machines: Readonly<Record<string, AnyStateMachine>>;
  readonly #clientId: string;
  readonly #settings: ClientSettings;
  #actors: Actors<Module> | undefined;
  #metrics: SystemMetrics | undefined;

  /** Not for direct use. Call `createActorSystem`, which also starts the threads. */
  constructor(
    host: Host,
    machines: Readonly<Record<string, AnyStateMachine>>,
    clientId: string,
    options: NodeGroupOptions & Omit<ClientSettings, 'onWarning'> = {},
    afterClose?: () => Promise<void>,
  ) {
    super(host, SHARD, options, afterClose);
    this.#settings = options;
    this.#machines = machines;
    this.#clientId = clientId;
  }

  /** Not for direct use. */
  static metricsOf<Module>(system: ActorSystem<Module>): SystemMetrics {
    system.#metrics ??= new SystemMetrics(system.#started, NodeGroup.monitoringOf(system));
    return system.#metrics;
  }

  /** Not for direct use. Lets tools address actors whose machine this process does not have. */
  static actorsOf(system: ActorSystem): Actors {
    return system.#started;
  }

  /**
   * Starts the threads, which then resume the stored actors. Rejects with the error of the first thread that
   * fails to start.
   */
  async startThreads(): Promise<void> {
    await this.host.open();
    const { nodes } = this.host;
    this.#actors = new Actors({
      ...this.#settings,
      gateway: this.gateway,
      name: SYSTEM_NAME,
      clientId: this.#clientId,
      nodes,
      machines: this.#machines,
      calls: this.calls,
    });
    const [failure] = (await this.startNodes(nodes)).values();
    if (failure !== undefined) throw failure;
  }

  /**
   * Starts an actor and resolves with a reference to it once the start is on disk, or, in an in-memory
   * system, once it has been processed.
   *
   * Starting is idempotent, so it is safe to retry. If the machine already has an actor with this id, the
   * call returns that actor and ignores `input`. If the machine throws while it initializes, the error goes
   * to `onActorFailed` and does not reject this call.
   *
   * @param machine The name under which the machines module exports the machine.
   * @throws BadOptionError if the machine is unknown, or if the id or the input is invalid.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be started.
   *
   * @example
   * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
   */
  start<Name extends MachineName<Module>>(
    machine: Name,
    options: StartOptions<MachineOf<Module, Name>>,
  ): Promise<Reference<Module, Name>> {
    return this.#started.start(machine, options);
  }

  /**
   * Returns a reference to an actor without checking that the actor exists. If it does not, calls on the
   * reference reject with `NoSuchActorError`.
   *
   * @throws BadOptionError if the machine is unknown or the id is invalid.
   */
  get<Name extends MachineName<Module>>(machine: Name, id: string): Reference<Module, Name> {
    return this.#started.get(machine, id);
  }

  list(
    filter?: ActorFilter<MachineName<Module>>,
    options?: WaitOptions,
  ): AsyncGenerator<ActorSummary<MachineName<Module>>> {
    return this.#started.reader.list(filter, options) as AsyncGenerator<ActorSummary<MachineName<Module>>>;
  }

  count(filter?: ActorFilter<MachineName<Module>>, options?: WaitOptions): Promise<ActorCounts> {
    return this.#started.reader.count(filter, options);
  }

  deadLetters(
    filter?: DeadLetterFilter,
    options?: WaitOptions,
  ): AsyncGenerator<DeadLetter<MachineName<Module>>> {
    return this.#started.reader.deadLetters(filter, options) as AsyncGenerator<
      DeadLetter<MachineName<Module>>
    >;
  }

  retry(filter: ActorFilter<MachineName<Module>>, options?: RetryAllOptions): Promise<RetryCounts> {
    return this.#started.retry(filter, options);
  }

  async backUp(file: string, options?: BackUpOptions): Promise<ActorBackup> {
    const { host, gateway, calls } = this;
    return backUpThreads({ host, gateway, calls, actors: this.#started as unknown as Actors }, file, options);
  }

  get metricsAddress(): string | undefined {
    return this.#metrics?.address;
  }

  registerMetrics(registry: MetricsRegistry, options?: RegisterMetricsOptions): () => void {
    return ActorSystem.metricsOf(this).register(registry, options);
  }

  /** Reports for each thread whether it is up, and its numbers of actors in memory and of dead letters. */
  status(): Promise<ActorSystemStatus> {
    return this.calls.run('the status request', async () => {
      const threads = this.host.nodes.map(async (node) => {
        const { inMemory, deadLetters } = (await this.#started.counters(node, STATUS_MS)) ?? {};
        return { thread: Number(node), up: this.topology.isUp(node), inMemory, deadLetters };
      });
      return { threads: await Promise.all(threads) };
    });
  }

  /** Closes the system. Actors get up to `closeGraceMs` to process queued events, finish promises and clean up. */
  override async close(): Promise<void> {
    this.#actors?.close();
    await super.close();
  }

  get #started(): Actors<Module> {
    if (this.#actors === undefined) throw new Error('the actor system has not been started');
    return this.#actors;
  }
}
