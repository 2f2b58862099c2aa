import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import type { Client } from '../../client/client.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { assertProtocol, connectAny } from '../../cluster/connect-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { connectPostgres } from '../../durable/backends/postgres/start-postgres.ts';
import { connectActors } from '../../durable/backends/replicated/connect-actors.ts';
import { ACTORS, type ActorsApplication } from '../../durable/programs/replicated.ts';
import { openStoredActors, type StoredActors } from '../../durable/stored/stored-actors.ts';
import { BaseActorSystem } from '../../durable/system/base-actor-system.ts';
import { UsageError } from '../../support/exit-status.ts';
import { HttpOperator } from '../../tools/inspector/api/http-operator.ts';
import { LocalOperator } from '../../tools/inspector/api/local-operator.ts';
import type { Operator } from '../../tools/inspector/api/operator.ts';
import {
  addressList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { messageWithCode } from '../output/service-log.ts';
import { type PostgresArguments, postgresOptionsOf, withPostgresOptions } from '../postgres-arguments.ts';
import { note, type Terminal } from './terminal.ts';

const NO_ENTRY_TIMES =
  'an earlier release wrote this folder, and did not store when some actors entered their state. They are shown with the current time, so --entered-before does not find them';

export interface SourceArguments extends NetworkArguments, PostgresArguments {
  readonly url?: string;
  readonly connect?: Members | readonly string[];
  readonly data?: string;
  readonly application?: string;
}

export function withSourceOptions(command: Command): Command {
  command
    .optionsGroup('Source (one of --url, --connect, --data and --postgres):')
    .option('--url <url>', "the URL of the application's inspector (default: $SYNOD_INSPECTOR_URL)")
    .option('--connect <addresses>', 'addresses of one or more nodes: host0:7400,host1:7400', addressList)
    .option('--data <folder>', 'a data folder that is not in use; read-only')
    .option('--application <name>', 'with --connect or --data: the name of a fromMachine application');
  return withNetworkOptions(withPostgresOptions(command).optionsGroup('With --connect:'));
}

/** Opens the source that the arguments name, calls `work` with it, and closes it. */
export async function withOperator<Result>(
  source: SourceArguments,
  terminal: Terminal,
  signal: AbortSignal,
  work: (operator: Operator) => Promise<Result>,
): Promise<Result> {
  const { url = terminal.env.SYNOD_INSPECTOR_URL || undefined, connect, data, application = ACTORS } = source;
  const given = (['url', 'connect', 'data'] as const).filter((name) => source[name] !== undefined);
  if (given.length > 1) throw new UsageError(`--${given.join(' and --')} cannot be used together`);
  const network = networkOptionsOf(source);
  const postgres = postgresOptionsOf(source, given, terminal.env);
  const onWarning = (warning: Error) => note(terminal, `synod: ${messageWithCode(warning)}`);
  const settings = { machines: {}, clientId: randomUUID(), onWarning, ignoresNotices: true };
  if (connect !== undefined) {
    await using cluster = (await connectAny(
      { ...network, members: connect, onNodeEnded: () => {}, onWarning },
      { check: (found) => assertProtocol(undefined, found), followsRestore: false },
    )) as Cluster;
    const client = await cluster.client();
    await assertRunsActors(client, application);
    return await work(new LocalOperator(connectActors(client, { ...settings, application })));
  }
  if (Object.keys(network).length > 0)
    throw new UsageError('--cluster, --tls, --insecure and --nats can only be used with --connect');
  if (data !== undefined) {
    await using stored = await openFolder(data, application, signal);
    let hasWarned = false;
    const reader = stored.reader(
      application,
      () => {
        if (!hasWarned) note(terminal, `synod: warning: ${NO_ENTRY_TIMES}`);
        hasWarned = true;
      },
      onWarning,
    );
    return await work(new LocalOperator({ reader }));
  }
  if (url === undefined && postgres === undefined)
    throw new UsageError(
      'say where the actors are: use --url (or SYNOD_INSPECTOR_URL), --connect, --data or --postgres (or SYNOD_POSTGRES_URL)',
    );
  if (source.application !== undefined)
    throw new UsageError('--application can only be used with --connect or --data');
  if (postgres !== undefined) {
    // The two variables may name different systems, and a command can delete actors.
    if (url !== undefined && source.postgres === undefined && source.schema === undefined)
      throw new UsageError('SYNOD_INSPECTOR_URL and SYNOD_POSTGRES_URL are both set; unset one of them');
    await using system = await connectPostgres({ host: { onWarning }, system: settings }, postgres, {
      signal,
    });
    return await work(new LocalOperator(BaseActorSystem.actorsOf(system)));
  }
  // The message omits the URL, because it is a secret.
  if (url === undefined || !/^https?:\/\//.test(url) || !URL.canParse(url))
    throw new UsageError('--url or SYNOD_INSPECTOR_URL must have the form http://127.0.0.1:PORT/TOKEN/');
  using operator = new HttpOperator(new URL(url));
  return await work(operator);
}

/** A query fails immediately if the cluster lacks the application, whereas a connection waits for it. */
async function assertRunsActors(client: Client, name: string): Promise<void> {
  await client.query({ name } as ActorsApplication, ['look', ['', '']], { consistency: 'stale' });
}

async function openFolder(folder: string, application: string, signal: AbortSignal): Promise<StoredActors> {
  using progress = new LoggedProgress();
  return await openStoredActors(folder, {
    applications: [application],
    signal,
    onProgress: (part) => progress.update(part, 'copying the folder'),
  });
}
