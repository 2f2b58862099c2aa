import { randomUUID } from 'node:crypto';
import { anything, callback, checkOptions, flag, optionsOf, required } from '../../actors/support/options.ts';
import type { Cluster } from '../cluster/cluster.ts';
import {
  assertProtocol,
  type ConnectClusterOptions,
  connectAny,
  connectRules,
} from '../cluster/connect-cluster.ts';
import type { ThreadOptions } from '../cluster/start-on-threads.ts';
import type { PostgresTarget } from './backends/postgres/options.ts';
import type { PostgresActorSystem } from './backends/postgres/postgres-actor-system.ts';
import { openReplicated, type ReplicatedActorSystem } from './backends/replicated/replicated-backend.ts';
import { loadMachines, URL_RULE } from './client/machines-module.ts';
import { LISTEN_METRICS } from './monitoring/system-metrics.ts';
import type { ListenMetricsOptions } from './monitoring/types.ts';
import { type OnOpenOption, openSystem } from './opening/open-system.ts';
import { CALLER_RULES, type CallerSettings } from './settings.ts';
import type { ActorSystemEvents, SystemOptions } from './system/base-actor-system.ts';

/** Options for {@link connectActorSystem}. */
export interface ConnectActorSystemOptions
  extends Omit<ConnectClusterOptions, 'protocol'>,
    Pick<ActorSystemEvents, 'onActorFailed' | 'onDeadLetter'>,
    ListenMetricsOptions,
    CallerSettings {
  /** The URL of the module that exports the machines. The nodes must use the same module. */
  readonly machines: URL | string;
}

/** Options for connecting to a system on PostgreSQL. */
export interface ConnectPostgresActorSystemOptions
  extends Pick<
      ConnectActorSystemOptions,
      'machines' | 'onActorFailed' | 'onDeadLetter' | keyof CallerSettings | 'listenMetrics'
    >,
    Pick<ActorSystemEvents, 'onWarning'>,
    Pick<ThreadOptions, 'ref'> {
  /** As for `createActorSystem`, which must have created the schema. */
  readonly postgres: PostgresTarget;
}

const CLIENT_RULES = {
  machines: required(URL_RULE),
  onActorFailed: callback,
  onDeadLetter: callback,
  onOpen: callback,
  ...CALLER_RULES,
  listenMetrics: LISTEN_METRICS,
};

const POSTGRES_OPTIONS = optionsOf<ConnectPostgresActorSystemOptions & OnOpenOption<never>>({
  ...CLIENT_RULES,
  onWarning: callback,
  ref: flag,
  postgres: anything,
});

/**
 * Connects to an actor system on PostgreSQL, and resolves when it is ready for calls. This process runs no
 * actors, and `createActorSystem` must have created the schema.
 *
 * @throws BadOptionError if an option is invalid or the module exports no machines.
 * @throws ModuleFailedError if the machines module fails to load.
 * @throws PostgresError if the database cannot be used.
 *
 * @example
 * await using system = await connectActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.js', import.meta.url),
 *   postgres: process.env.DATABASE_URL,
 * });
 * await system.get('order', 'o-17').send({ type: 'pay', card: '4242' });
 */
export function connectActorSystem<Module>(
  options: ConnectPostgresActorSystemOptions & OnOpenOption<PostgresActorSystem<Module>>,
): Promise<PostgresActorSystem<Module>>;
/**
 * Connects to a replicated actor system whose nodes run in other processes, and resolves when it is ready for
 * calls.
 *
 * Calls follow the leader across failovers, and each is applied at most once. The connection does not follow a
 * cluster that was restored from a backup: its calls then reject, and the application must connect again.
 *
 * @throws BadOptionError if an option is invalid or the module exports no machines.
 * @throws ModuleFailedError if the machines module fails to load.
 * @throws UnknownApplicationError if the cluster does not run an actor system.
 *
 * @example
 * await using system = await connectActorSystem<typeof import('./machines.ts')>({
 *   machines: new URL('./machines.js', import.meta.url),
 *   members: { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' },
 *   tls: './certs',
 * });
 * await system.get('order', 'o-17').send({ type: 'pay', card: '4242' });
 */
export function connectActorSystem<Module>(
  options: ConnectActorSystemOptions & OnOpenOption<ReplicatedActorSystem<Module>>,
): Promise<ReplicatedActorSystem<Module>>;
export async function connectActorSystem<Module>(
  options: ConnectActorSystemOptions | ConnectPostgresActorSystemOptions,
): Promise<ReplicatedActorSystem<Module> | PostgresActorSystem<Module>> {
  return openSystem(options, connect<Module>);
}

async function connect<Module>(
  options: ConnectActorSystemOptions | ConnectPostgresActorSystemOptions,
): Promise<ReplicatedActorSystem<Module> | PostgresActorSystem<Module>> {
  if (!('postgres' in Object(options))) return connectReplicated(options as ConnectActorSystemOptions);
  checkOptions(POSTGRES_OPTIONS, options);
  const { postgres, onOpen: _, ...host } = options as ConnectPostgresActorSystemOptions & OnOpenOption<never>;
  const system = await systemOptionsOf(host);
  const { connectPostgres } = await import('./backends/postgres/start-postgres.ts');
  return connectPostgres({ host, system }, postgres, { excludesOldReleases: true });
}

async function connectReplicated<Module>(
  options: ConnectActorSystemOptions & OnOpenOption<never>,
): Promise<ReplicatedActorSystem<Module>> {
  const { protocol: _, ...rules } = connectRules(options);
  checkOptions(
    required(optionsOf<ConnectActorSystemOptions & OnOpenOption<never>>({ ...rules, ...CLIENT_RULES })),
    options,
  );
  const connection = Object.entries(options).filter(([name]) => !Object.hasOwn(CLIENT_RULES, name));
  const system = await systemOptionsOf(options);
  // Do not follow a restore: it would roll back the actors behind existing references and subscriptions.
  const cluster = await connectAny(Object.fromEntries(connection) as ConnectClusterOptions, {
    check: (found) => assertProtocol(undefined, found),
    followsRestore: false,
  });
  return openReplicated(cluster as Cluster, system);
}

async function systemOptionsOf({
  machines: module,
  onActorFailed,
  onDeadLetter,
  onWarning,
  listenMetrics,
  ...settings
}: Omit<ConnectPostgresActorSystemOptions, 'postgres'>): Promise<SystemOptions> {
  const { machines, codecs, schemas } = await loadMachines(module);
  const client = { machines, codecs, schemas, settings, onActorFailed, onDeadLetter, onWarning };
  return { ...client, clientId: randomUUID(), ...(listenMetrics !== undefined && { listenMetrics }) };
}
