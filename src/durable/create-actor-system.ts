import { AsyncResource } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { type Chart, chartOf } from '../../actors/core/inspection/chart.ts';
import { assertNotOnNodeThread } from '../../actors/hosts/threads/nodes/nested-host.ts';
import { nextTurn } from '../../actors/platform/real-time.ts';
import { BadOptionError } from '../../actors/support/errors.ts';
import {
  anything,
  callback,
  checkOptions,
  optionsOf,
  type Rule,
  required,
  whole,
} from '../../actors/support/options.ts';
import { shallowCopyOf } from '../../actors/support/shallow-copy.ts';
import { GROUP_RULES, NodeGroup } from '../cluster/node-group.ts';
import { checkDataDir, THREAD_RULES, type ThreadOptions } from '../cluster/start-on-threads.ts';
import type { BackendOptions } from './backends/backend-options.ts';
import { startLocal } from './backends/local/start-local.ts';
import type { PostgresTarget } from './backends/postgres/options.ts';
import type { PostgresActorSystem } from './backends/postgres/postgres-actor-system.ts';
import type { ReplicatedActorSystem } from './backends/replicated/replicated-backend.ts';
import type { ReplicateMemberOptions, ReplicateOptions } from './backends/replicated/start-replicated.ts';
import { loadMachines, type MachinesModule, URL_RULE } from './client/machines-module.ts';
import { packConfig } from './executor/module/config.ts';
import { INSPECT_RULE, type Inspect, ObserverAdapter } from './inspection/observer.ts';
import { InspectionReceiver } from './inspection/receiver.ts';
import type { ConfigOf } from './logic/provide.ts';
import type { ServicesOf } from './logic/services.ts';
import { LISTEN_METRICS } from './monitoring/system-metrics.ts';
import type { ListenMetricsOptions } from './monitoring/types.ts';
import { type OnOpenOption, openSystem } from './opening/open-system.ts';
import { SERVICE_RULES, type ServiceOptions } from './services/options.ts';
import {
  ACTOR_RULES,
  type ActorSettings,
  actorSettings,
  checkPerProcess,
  checkRetention,
} from './settings.ts';
import { ActorSystem } from './system/actor-system.ts';
import type { ActorSystemEvents } from './system/base-actor-system.ts';
import { CLOSE_RULES, type CloseOptions } from './system/closing.ts';

/** Options for {@link createActorSystem}. */
export interface CreateActorSystemOptions<Config = never, Services = object>
  extends ActorSystemEvents,
    ActorSettings,
    ServiceOptions<Services>,
    ListenMetricsOptions,
    CloseOptions,
    Omit<ThreadOptions, 'journal' | 'trace' | 'seed'> {
  /**
   * The folder in which the actors are stored. It must be on a local disk, and serves one process. Without the option,
   * actors exist only in memory. An explicit `undefined`, as from an environment variable that is not set, is rejected with
   * `SYNOD_BAD_OPTION`.
   */
  readonly dataDir?: string;
  /**
   * The URL of the module that exports the machines. The name of each export is the name to pass to `start`
   * and `get`.
   *
   * A relative path starts at the working directory. If a `.ts`, `.mts` or `.cts` file is missing, Synod loads its
   * JavaScript counterpart, and vice versa.
   */
  readonly machines: URL | string;
  /**
   * Plain data for the `provide` function of the machines module, such as addresses and credentials. Each
   * executor thread of this process gets a copy. It is never stored, traced or sent to another host. Its
   * values of twelve or more characters are redacted in the errors of actors. Defaults to `undefined`.
   *
   * It can hold primitives, plain objects, arrays, `Map`, `Set`, `Date`, Temporal values, `RegExp`, `Buffer`,
   * `Uint8Array` and `process.env`. Any other value is rejected with `SYNOD_BAD_OPTION`, and so is a `config` for a module
   * that exports no `provide`.
   */
  readonly config?: Config;
  /**
   * An observer for the actors that run in this process and their children, as for XState's `createActor`. It
   * receives copies of their events and snapshots asynchronously. See docs/actors/stately-inspector.md.
   *
   * When the observer converts a value to JSON, a BigInt becomes a string, and a `Set` becomes an array. A
   * `Map` becomes an object, or an array of pairs if any key is an object.
   *
   * Synod announces each actor with an `@xstate.actor` event, and uses up to 64 MiB to remember which actors
   * it has announced. Beyond that, it forgets the least recently active actors, and announces each of them
   * again when that actor is next active.
   */
  readonly inspect?: Inspect | undefined;
  /**
   * The number of threads across which the actors are partitioned. The default is the number of processors minus one,
   * but at most 8, and at most one for each 256 MiB of the container's or the host's memory.
   *
   * An existing data folder keeps the number that it was created with. To change that number, restore a backup.
   *
   * With `replicate`, this is the number of executor threads on each node, and with `postgres`, in this process. It
   * then defaults to 1.
   */
  readonly threads?: number;
}

/** Options for a replicated actor system. Every node stores all actors, and the leader's threads run them. */
export interface CreateReplicatedActorSystemOptions<Config = never, Services = object>
  extends CreateActorSystemOptions<Config, Services> {
  /**
   * Replicates the actors with Raft or Multi-Paxos. Set `nodes` to run all nodes in this process, or `node` and
   * `members` to run one of them.
   */
  readonly replicate: ReplicateOptions | ReplicateMemberOptions;
}

/** Options for an actor system whose processes are identical, and share the actors through PostgreSQL. */
export interface CreatePostgresActorSystemOptions<Config = never, Services = object>
  extends Omit<CreateActorSystemOptions<Config, Services>, 'dataDir' | 'journalBytesMax'> {
  /** A connection string, or options. An undefined or empty value is rejected. Needs the package `pg`. */
  readonly postgres: PostgresTarget;
}

type AnyOptions<Config> = CreateActorSystemOptions<Config> &
  OnOpenOption<never> &
  Partial<CreateReplicatedActorSystemOptions<Config> & CreatePostgresActorSystemOptions<Config>>;

/** Services must not inherit the `AsyncLocalStorage` of a request that happens to open the system. */
const OUTSIDE_REQUESTS = new AsyncResource('SynodServices', { requireManualDestroy: true });

const loadPostgres = () => import('./backends/postgres/start-postgres.ts');
const loadServices = () => import('./services/service-host.ts');
/** Only a system with `replicate` loads the replication protocols. */
const loadReplication = () => import('./backends/replicated/start-replicated.ts');

const optionsRule = (replicate: Rule): Rule =>
  required(
    optionsOf<AnyOptions<never>>({
      ...GROUP_RULES,
      onActorFailed: callback,
      onDeadLetter: callback,
      onOpen: callback,
      dataDir: THREAD_RULES.dataDir,
      journalBytesMax: THREAD_RULES.journalBytesMax,
      memoryMbMax: THREAD_RULES.memoryMbMax,
      loadingMsMax: THREAD_RULES.loadingMsMax,
      ref: THREAD_RULES.ref,
      machines: required(URL_RULE),
      config: anything,
      inspect: INSPECT_RULE,
      listenMetrics: LISTEN_METRICS,
      threads: whole(1),
      ...ACTOR_RULES,
      ...CLOSE_RULES,
      ...SERVICE_RULES,
      replicate,
      postgres: anything,
    }),
  );

/**
 * Starts an actor system that runs XState machines on worker threads of this process.
 *
 * With `dataDir`, actors are durable: after a crash or restart, their states, children, delays and
 * unprocessed events are restored. Actions and invoked promises may then run again, so use `idempotencyKey`
 * for external side effects. Without `dataDir`, actors exist only in memory. With `replicate`, the system
 * also survives the loss of a minority of its nodes. With `postgres`, the actors are stored in a database, and any
 * number of processes share them.
 *
 * Rejects if the data of a thread is damaged or missing.
 *
 * @throws BadOptionError if an option is invalid or the module exports no machines.
 * @throws ModuleFailedError if the machines module fails to load.
 * @throws ProvideFailedError if the module's `provide` function throws or returns invalid implementations.
 *
 * @example
 * await using system = await createActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.ts', import.meta.url),
 *   dataDir: './data',
 *   replicate: { protocol: 'raft', nodes: 3 }, // optional
 * });
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await order.send({ type: 'pay', card: '4242' });
 */
export function createActorSystem<Module>(
  options: CreateReplicatedActorSystemOptions<ConfigOf<Module>, ServicesOf<Module>> &
    OnOpenOption<ReplicatedActorSystem<Module>>,
): Promise<ReplicatedActorSystem<Module>>;
/**
 * Starts an actor system that stores its actors in PostgreSQL, and shares them with all processes that use the
 * same schema. If a process dies, the others take over its actors after `leaseMs`. Actions and invoked promises
 * may then run again, so use `idempotencyKey` for external side effects.
 *
 * @throws BadOptionError if an option is invalid or the module exports no machines.
 * @throws ModuleFailedError if the machines module fails to load.
 * @throws ProvideFailedError if the module's `provide` function throws or returns invalid implementations.
 * @throws PostgresError if the database cannot be used.
 *
 * @example
 * await using system = await createActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.ts', import.meta.url),
 *   postgres: process.env.DATABASE_URL,
 * });
 * await system.start('order', { id: 'o-17', input: { item: 'book' } });
 */
export function createActorSystem<Module>(
  options: CreatePostgresActorSystemOptions<ConfigOf<Module>, ServicesOf<Module>> &
    OnOpenOption<PostgresActorSystem<Module>>,
): Promise<PostgresActorSystem<Module>>;
/**
 * Starts an actor system that runs XState machines on worker threads of this process. Rejects if the data of a
 * thread is damaged or missing.
 *
 * With `dataDir`, actors are durable: after a crash or restart, their states, children, delays and unprocessed
 * events are restored. Actions and invoked promises may then run again, so use `idempotencyKey` for external side
 * effects. Without `dataDir`, actors exist only in memory. To survive the loss of a host, set `replicate` or
 * `postgres`.
 *
 * @throws BadOptionError if an option is invalid or the module exports no machines.
 * @throws ModuleFailedError if the machines module fails to load.
 * @throws ProvideFailedError if the module's `provide` function throws or returns invalid implementations.
 *
 * @example
 * await using system = await createActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.ts', import.meta.url),
 *   dataDir: './data',
 * });
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await order.send({ type: 'pay', card: '4242' });
 */
export function createActorSystem<Module>(
  options: CreateActorSystemOptions<ConfigOf<Module>, ServicesOf<Module>> & OnOpenOption<ActorSystem<Module>>,
): Promise<ActorSystem<Module>>;
export async function createActorSystem<Module>(
  given: AnyOptions<unknown>,
): Promise<ActorSystem<Module> | ReplicatedActorSystem<Module>> {
  assertNotOnNodeThread();
  return openSystem(shallowCopyOf(given), create<Module>);
}

async function create<Module>(
  given: AnyOptions<unknown>,
): Promise<ActorSystem<Module> | ReplicatedActorSystem<Module>> {
  const replicateRule = given?.replicate === undefined ? anything : (await loadReplication()).REPLICATE_RULE;
  checkOptions(optionsRule(replicateRule), given);
  if (!('postgres' in given)) checkDataDir(given);
  const { inspect, onOpen: _, services, onAttemptFailed, ...options } = given;
  const module = await loadMachines(options.machines);
  const receiver = new InspectionReceiver(options.onWarning);
  if (inspect !== undefined) {
    const charts = new Map<string, Chart>();
    for (const [name, machine] of Object.entries(module.machines)) charts.set(name, chartOf(machine));
    receiver.listen('option', new ObserverAdapter(inspect, (name) => charts.get(name)).listener);
  }
  const host = (services ?? onAttemptFailed) && (await loadServices()).ServiceHost.of(given);
  let noteOpened: (later: Promise<void>) => void = () => {};
  const opened = new Promise<void>((resolve) => {
    noteOpened = resolve;
  });
  let group: NodeGroup | undefined;
  const state = { opened, isClosing: () => group !== undefined && NodeGroup.isClosing(group) };
  const stopServing = host && OUTSIDE_REQUESTS.runInAsyncScope(() => host.listen(module.codecs, state));
  const close = (): void => {
    receiver.close();
    stopServing?.();
  };
  try {
    const channels = { inspection: receiver.channel, callerChannel: host?.channel };
    const system = await startSystem<Module>(options, module, channels);
    group = ActorSystem.groupOf<Module>(system);
    NodeGroup.inspectHostedWith(group, (listener) => receiver.listen('method', listener));
    NodeGroup.monitoringOf(group).onClose(close);
    if (host !== undefined) noteOpened(nextTurn());
    return system;
  } catch (error) {
    close();
    throw error;
  }
}

async function startSystem<Module>(
  given: AnyOptions<unknown>,
  module: MachinesModule,
  channels: Pick<BackendOptions['shards'], 'inspection' | 'callerChannel'>,
): Promise<ActorSystem<Module> | ReplicatedActorSystem<Module>> {
  const { url, machines, codecs, schemas, provide } = module;
  // Only the executors receive `config`.
  const { config, listenMetrics, drainMs, postgres, ...options } = given;
  const { threads, dataDir, onActorFailed, onDeadLetter, onWarning, replicate } = options;
  checkRetention(options, Object.keys(machines));
  checkPerProcess(options, module.queues ?? [], 'postgres' in given);
  const settings = actorSettings(options);
  const start: BackendOptions = {
    shards: {
      machines: url,
      config: packConfig(config, provide),
      ...channels,
      threads,
      ...settings,
    },
    host: { ...options, ...(dataDir === undefined && { journal: 'memory' }) },
    system: {
      machines,
      clientId: randomUUID(),
      codecs,
      schemas,
      settings,
      onActorFailed,
      onDeadLetter,
      onWarning,
      drainMs,
      ...(listenMetrics !== undefined && { listenMetrics }),
    },
  };
  // The key decides, so that an environment variable that is not set never means an in-memory system.
  if ('postgres' in given) {
    if (replicate !== undefined)
      throw new BadOptionError('replicate', replicate, 'no value, because `postgres` is set');
    return (await loadPostgres()).startPostgres(start, postgres, module);
  }
  return replicate === undefined
    ? startLocal(start)
    : (await loadReplication()).startReplicated(start, replicate);
}
