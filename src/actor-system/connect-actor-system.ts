import { randomUUID } from 'node:crypto';
import { callback, checkOptions, flag, optionsOf, required } from '../../actors/support/options.ts';
import type { ActorSettings } from '../../machines/actor-system/shard/settings.ts';
import type { Cluster } from '../cluster/cluster.ts';
import {
  assertProtocol,
  type ConnectClusterOptions,
  connectAny,
  connectRules,
} from '../cluster/connect-cluster.ts';
import { openReplicated, type ReplicatedActorSystem } from './backends/replicated/replicated-backend.ts';
import { loadMachines, URL_RULE } from './client/machines-module.ts';
import { LISTEN_METRICS } from './monitoring/system-metrics.ts';
import type { ListenMetricsOptions } from './monitoring/types.ts';
import type { ActorSystemEvents } from './system/base-actor-system.ts';

/** Options for {@link connectActorSystem}. */
export interface ConnectActorSystemOptions
  extends Omit<ConnectClusterOptions, 'protocol'>,
    Pick<ActorSystemEvents, 'onActorFailed' | 'onDeadLetter'>,
    ListenMetricsOptions,
    Pick<ActorSettings, 'strictData'> {
  /** The URL of the module that exports the machines. The nodes must use the same module. */
  readonly machines: URL | string;
}

/**
 * Connects to a replicated actor system whose nodes run in other processes. Resolves when the system is ready
 * for calls.
 *
 * Calls follow the leader across failovers, and each is applied at most once. The connection does not follow
 * a cluster that was restored from a backup: its calls then reject, and the application must connect again.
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
export async function connectActorSystem<Module>(
  options: ConnectActorSystemOptions,
): Promise<ReplicatedActorSystem<Module>> {
  const { protocol: _, ...rules } = connectRules(options);
  checkOptions(
    required(
      optionsOf<ConnectActorSystemOptions>({
        ...rules,
        machines: required(URL_RULE),
        onActorFailed: callback,
        onDeadLetter: callback,
        strictData: flag,
        listenMetrics: LISTEN_METRICS,
      }),
    ),
    options,
  );
  const { machines: module, onActorFailed, onDeadLetter, strictData, listenMetrics, ...connection } = options;
  const { machines, codecs } = await loadMachines(module);
  const settings = { codecs, strictData, onActorFailed, onDeadLetter, onWarning: connection.onWarning };
  // Do not follow a restore: it would roll back the actors behind existing references and subscriptions.
  const cluster = await connectAny(connection, {
    check: (found) => assertProtocol(undefined, found),
    followsRestore: false,
  });
  return openReplicated(cluster as Cluster, {
    machines,
    clientId: randomUUID(),
    ...settings,
    ...(listenMetrics !== undefined && { listenMetrics }),
  });
}
