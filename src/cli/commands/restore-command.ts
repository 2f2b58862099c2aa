import { Command, Option } from 'commander';
import type { RestoreOptions } from '../../cluster/backup/restore-backup.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../cluster/protocols.ts';
import { DEFAULT_SCHEMA, type PostgresOptions } from '../../durable/backends/postgres/options.ts';
import { restoreBackup } from '../../durable/backends/restore-backup.ts';
import { EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { withConfigFile } from '../config-file.ts';
import { memberList } from '../network-arguments.ts';
import { integer } from '../option-values.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { writeOut } from '../output/streams.ts';
import {
  encryptionIn,
  type PostgresArguments,
  postgresOptionsOf,
  shardCount,
  withPostgresOptions,
} from '../postgres-arguments.ts';
import { nodeNumber, serveCommand } from './serve-command.ts';

interface RestoreArguments extends PostgresArguments {
  readonly data?: string;
  readonly threads?: number;
  readonly nodes?: number;
  readonly node?: number;
  readonly members?: Members;
  readonly protocol?: ProtocolName;
}

type CommonOptions = Pick<RestoreOptions, 'file' | 'signal' | 'onProgress'>;

const FOLDER_FLAGS = ['data', 'threads', 'nodes', 'node', 'members', 'protocol'] as const;

/** `synod restore`: restores a backup to a new data folder, or to a schema in PostgreSQL. */
export function restoreCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('restore')
    .description(
      'Create the data folder of a new cluster or actor system from a backup. For `synod start`, pass --nodes. For `synod serve`, pass ' +
        '--node and --members, and restore every node before you start any of them. For an actor system without replicate, pass --threads. ' +
        'To restore an actor system to a new or empty schema instead, pass --postgres.',
    )
    .argument('<file>', 'backup file')
    .option('--data <folder>', 'a new or empty folder')
    .option(
      '--threads <number>',
      'number of threads of an actor system without replicate (default: same as in the backup)',
      integer('--threads', 1, 999),
    )
    .option(
      '--nodes <number>',
      'number of nodes that `synod start` will run (default: 3)',
      integer('--nodes', 1, 99),
    )
    .option('--node <number>', 'id of the node that `synod serve` will run', nodeNumber)
    .option('--members <list>', 'all nodes: 0=host0:7400,1=host1:7400,2=host2:7400', memberList)
    .addOption(
      new Option(
        '--protocol <name>',
        'protocol of the new cluster (default: same as in the backup, or raft)',
      ).choices(PROTOCOL_NAMES),
    );
  withPostgresOptions(command).option(
    '--shards <number>',
    'number of shards of a new schema (default: same as in a backup of PostgreSQL, or 32)',
    shardCount,
  );
  // Accepts the config file of `synod serve`.
  withConfigFile(command, ['data'], serveCommand(setExitStatus).options);
  return command.action(async (file: string, options: RestoreArguments) => {
    const postgres = postgresOptionsOf(options, FOLDER_FLAGS, process.env);
    const restoreWithProgress = async (signal: AbortSignal): Promise<string> => {
      using progress = new LoggedProgress();
      const common = { file, signal, onProgress: (part: number) => progress.update(part, 'restoring') };
      return await (postgres === undefined ? toFolder(common, options) : toPostgres(common, postgres));
    };
    const restore = async (signal: AbortSignal): Promise<number> => {
      writeOut(`${await restoreWithProgress(signal)}\n`);
      return EXIT_OK;
    };
    setExitStatus(await interruptible(restore));
  });
}

async function toFolder(
  common: CommonOptions,
  { data, threads, nodes, node, members, protocol }: RestoreArguments,
): Promise<string> {
  if (data === undefined) throw new UsageError('specify either --data (a new or empty folder) or --postgres');
  if (nodes !== undefined && node !== undefined)
    throw new UsageError('specify either --nodes (for synod start) or --node (for synod serve), not both');
  const restored = await restoreBackup({
    ...common,
    dataDir: data,
    encryption: encryptionIn(process.env),
    ...(threads !== undefined && { threads }),
    ...(nodes !== undefined && { nodes }),
    ...(node !== undefined && { node }),
    ...(members !== undefined && { members }),
    ...(protocol !== undefined && { protocol }),
  });
  const extent =
    restored.threads === undefined
      ? `up to position ${restored.position}`
      : `with threads: ${restored.threads}`;
  return `${data} contains all data as of ${restored.time}, ${extent}`;
}

async function toPostgres(common: CommonOptions, postgres: PostgresOptions): Promise<string> {
  const { time, shards } = await restoreBackup({ ...common, postgres });
  return `the schema ${postgres.schema ?? DEFAULT_SCHEMA} contains all data as of ${time}, with shards: ${shards}`;
}
