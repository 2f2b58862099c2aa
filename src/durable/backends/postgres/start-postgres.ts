import { freshId } from '../../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { warningCallback } from '../../../../actors/support/isolated-callback.ts';
import { startOnThreads } from '../../../cluster/start-on-threads.ts';
import { limitsOf } from '../../client/call-limits.ts';
import type { MachinesModule } from '../../client/machines-module.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import { executorOf } from '../../programs/shard-program.ts';
import { actorSettings, retentionFor } from '../../settings.ts';
import { ActorSystem } from '../../system/actor-system.ts';
import type { ActorBackup, BackUpOptions } from '../../system/back-up.ts';
import type { BackendOptions } from '../backend-options.ts';
import type { Validator } from '../fleet/exchange/inbox-rows.ts';
import { clientIdOf } from '../fleet/leases/plan.ts';
import { defaultApplicationOf } from './application-name.ts';
import type { MemberActors } from './member/member-program.ts';
import { type PostgresSettings, postgresSettings, withVisibleKey } from './options.ts';
import type { PostgresActorSystem } from './postgres-actor-system.ts';
import { PostgresBackend } from './postgres-backend.ts';
import { releaseOf } from './release.ts';
import { serveSchemas } from './schema-bridge.ts';
import { InboxConnection } from './sql/inbox-connection.ts';
import { type OpenOptions, openSchema } from './sql/open-schema.ts';
import { servePassword } from './sql/password-bridge.ts';
import { inboxWriter } from './sql/transactions.ts';
import { backUpSchema } from './stored/back-up.ts';
import { threadProgram } from './thread-program.ts';

const NODE = '0';

/** Starts a process that runs its share of the actors. It creates the schema if necessary. */
export function startPostgres<Module>(
  { shards, host, system }: BackendOptions,
  target: unknown,
  module: MachinesModule,
): Promise<PostgresActorSystem<Module>> {
  const settings = postgresSettings(target);
  for (const name of ['dataDir', 'journalBytesMax'] as const)
    if (host[name] !== undefined)
      throw new BadOptionError(name, host[name], 'no value, because `postgres` is set');
  // The actors of any other machine may belong to an application that has shared the schema.
  const retention = retentionFor([...Object.keys(module.machines), SCHEDULE_MACHINE], shards.retention ?? {});
  return openMember(
    settings,
    { host, system },
    { ...shards, retention, threads: shards.threads ?? 1, release: releaseOf(module) },
    { application: settings.application ?? defaultApplicationOf(module.url) },
  );
}

/**
 * Connects a process that runs no actors.
 * @param opening Its `signal` ends the wait for the leases of old processes.
 */
export function connectPostgres<Module>(
  options: Omit<BackendOptions, 'shards'>,
  target: unknown,
  opening: OpenOptions,
): Promise<PostgresActorSystem<Module>> {
  return openMember(postgresSettings(target), options, undefined, opening);
}

async function openMember<Module>(
  settings: PostgresSettings,
  { host, system }: Omit<BackendOptions, 'shards'>,
  actors: MemberActors | undefined,
  opening: OpenOptions = {},
): Promise<PostgresActorSystem<Module>> {
  const { schema, leaseMs, encryption, client } = settings;
  const runsActors = actors !== undefined;
  const shards = await openSchema(settings, runsActors, {
    warn: warningCallback(host.onWarning),
    ...opening,
  });
  const id = runsActors ? freshId() : clientIdOf(freshId());
  const inbox = new InboxConnection(settings);
  const bridge =
    typeof client.password === 'function' ? servePassword(client.password as () => string) : undefined;
  const connection = {
    schema,
    encryption,
    actorTable: runsActors && settings.actorTable,
    client: withVisibleKey(bridge ? { ...client, password: undefined } : client),
  };
  const machines = runsActors ? [...(system.schemas?.keys() ?? [])] : [];
  const schemaBridge = machines.length > 0 ? { channel: `synod schemas ${id}`, machines } : undefined;
  let validator: Validator | undefined;
  const served = schemaBridge && serveSchemas(schemaBridge, () => validator!);
  const closeBridges = (): void => {
    bridge?.close();
    served?.close();
  };
  const closing = new AbortController();
  const backUp = (file: string, options: BackUpOptions | undefined): Promise<ActorBackup> => {
    const { timeoutMs, signal = closing.signal } = limitsOf(options);
    return backUpSchema(
      settings,
      file,
      { timeoutMs, signal: AbortSignal.any([signal, closing.signal]) },
      validator,
    );
  };
  const backend = {
    id,
    node: NODE,
    shards,
    runsActors,
    backUp,
    inbox,
    writeInTransaction: inboxWriter(schema, encryption),
    onClient(client: Validator): void {
      validator = client;
    },
  };
  let opened: PostgresActorSystem<Module> | undefined;
  try {
    await startOnThreads(
      {
        protocol: 'actors',
        nodes: [NODE],
        program: threadProgram({
          id,
          shards,
          leaseMs,
          actors,
          ...connection,
          passwordChannel: bridge?.channel,
          schemaBridge,
          functions: Object.keys(system.machines).filter((name) => functionOf(system.machines[name])),
        }),
        ...(actors && {
          preloadedWorker: executorOf(actors.machines, { ...actorSettings(actors), isDurable: true }).module,
        }),
        usesStore: false,
        damaged: 'refuse',
        events: host,
        threads: { ...host, journal: 'memory' },
      },
      (threads, group, afterClose) =>
        new PostgresBackend(backend, threads, group, () => {
          closing.abort();
          return afterClose()
            .finally(closeBridges)
            .finally(() => inbox.close());
        }),
      async (started) => {
        opened = await ActorSystem.open(started, system);
      },
    );
  } catch (error) {
    closeBridges();
    throw error;
  }
  return opened!;
}
