import { Command } from 'commander';
import { programNameIn } from '../../../actors/core/user-programs.ts';
import { readClusterFile } from '../../../actors/storage/folder/cluster-file.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { connectAny } from '../../cluster/connect-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import { type PostgresSettings, postgresSettings } from '../../durable/backends/postgres/options.ts';
import { backUpSchema } from '../../durable/backends/postgres/stored/back-up.ts';
import { backUpFolder } from '../../durable/stored/back-up-folder.ts';
import { UnsupportedError } from '../../errors.ts';
import { EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import {
  addressList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { type PostgresArguments, postgresOptionsOf, withPostgresOptions } from '../postgres-arguments.ts';
import { nodeNumber } from './serve-command.ts';

interface BackupArguments extends NetworkArguments, PostgresArguments {
  readonly connect?: Members | readonly string[];
  readonly data?: string;
  readonly node?: number;
}

/** `synod backup`: writes all data of a running cluster, a stopped actor system or a schema in PostgreSQL to a file. */
export function backupCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('backup')
    .description(
      'Write a consistent backup of a running cluster, a stopped actor system or an actor system on PostgreSQL to a file. It includes every write acknowledged before the backup started.',
    )
    .argument(
      '<file>',
      'backup file; an earlier backup of the same system is replaced once the new one is complete',
    )
    .option('--connect <addresses>', 'addresses of one or more nodes: host0:7400,host1:7400', addressList)
    .option(
      '--node <number>',
      'with --connect: the node to copy, even if its data differs from that of others',
      nodeNumber,
    )
    .option('--data <folder>', 'data folder of an actor system without replicate that is not running');
  return withNetworkOptions(withPostgresOptions(command)).action(
    async (file: string, options: BackupArguments) => {
      const { connect, data } = options;
      const postgres = postgresOptionsOf(options, ['connect', 'data'], process.env);
      if (postgres === undefined && (connect === undefined) === (data === undefined))
        throw new UsageError(
          'specify either --connect (a running cluster), --data (a data folder that is not in use) or --postgres',
        );
      if (options.node !== undefined && connect === undefined) throw new UsageError('--node needs --connect');
      const backUp = (signal: AbortSignal): Promise<number> => {
        if (postgres !== undefined) return backUpPostgres(file, postgresSettings(postgres), signal);
        return connect === undefined
          ? backUpData(file, data!, signal)
          : backUpCluster(file, connect, options, signal);
      };
      setExitStatus(await interruptible(backUp));
    },
  );
}

async function backUpPostgres(
  file: string,
  settings: PostgresSettings,
  signal: AbortSignal,
): Promise<number> {
  {
    using progress = new LoggedProgress();
    await backUpSchema(settings, file, {
      signal,
      onProgress: (part) => progress.update(part, 'reading the schema'),
      onDoubt: (text) => writeError(`warning: ${text}\n`),
    });
  }
  writeOut(`${file} contains all actors of the schema ${settings.schema}\n`);
  return EXIT_OK;
}

async function backUpData(file: string, data: string, signal: AbortSignal): Promise<number> {
  const program = programNameIn(readClusterFile(data)?.protocol ?? '');
  if (program !== undefined) throw programBackupError(program);
  {
    using progress = new LoggedProgress();
    await backUpFolder(data, file, {
      signal,
      onProgress: (part) => progress.update(part, 'reading the folder'),
    });
  }
  writeOut(`${file} contains all actors of ${data}\n`);
  return EXIT_OK;
}

async function backUpCluster(
  file: string,
  members: Members | readonly string[],
  options: BackupArguments,
  signal: AbortSignal,
): Promise<number> {
  await using cluster = await connectAny(
    {
      ...networkOptionsOf(options),
      members,
      onNodeEnded: () => {},
      onWarning: (warning) => writeError(`${warning.message}\n`),
    },
    { needsNoMajority: options.node !== undefined },
  );
  if (cluster instanceof ProgramCluster) throw programBackupError(cluster.protocol);
  if (!(cluster instanceof Cluster))
    throw new UnsupportedError('a backup', cluster.protocol, 'stop all nodes, then copy their data folders');
  const { position } = await cluster.backUp(file, { signal, node: options.node });
  writeOut(`${file} contains all data up to position ${position}\n`);
  return EXIT_OK;
}

function programBackupError(name: string): UnsupportedError {
  return new UnsupportedError(
    'a backup',
    name,
    'it comes from a module, so Synod cannot know which states of its nodes belong together. Stop all nodes, then copy their data folders',
  );
}
