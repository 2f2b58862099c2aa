import { Command, Option } from 'commander';
import { type RestoredBackup, restoreBackup } from '../../cluster/backup/restore-backup.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../cluster/protocols.ts';
import { EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { withConfigFile } from '../config-file.ts';
import { memberList } from '../network-arguments.ts';
import { integer } from '../option-values.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { nodeNumber, serveCommand } from './serve-command.ts';

interface RestoreArguments {
  readonly data: string;
  readonly threads?: number;
  readonly nodes?: number;
  readonly node?: number;
  readonly members?: Members;
  readonly protocol?: ProtocolName;
}

/** `synod restore`: creates the data folder of a new cluster or actor system from a backup. */
export function restoreCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('restore')
    .description(
      'Create the data folder of a new cluster or actor system from a backup. For `synod start`, pass --nodes. For `synod serve`, pass ' +
        '--node and --members, and restore every node before you start any of them. For an actor system without replicate, pass --threads.',
    )
    .argument('<file>', 'backup file')
    .requiredOption('--data <folder>', 'a new or empty folder')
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
  // Accepts the config file of `synod serve`.
  withConfigFile(command, ['data'], serveCommand(setExitStatus).options);
  return command.action(
    async (file: string, { data, threads, nodes, node, members, protocol }: RestoreArguments) => {
      if (nodes !== undefined && node !== undefined)
        throw new UsageError(
          'specify either --nodes (for synod start) or --node (for synod serve), not both',
        );
      const options = {
        file,
        dataDir: data,
        ...(threads !== undefined && { threads }),
        ...(nodes !== undefined && { nodes }),
        ...(node !== undefined && { node }),
        ...(members !== undefined && { members }),
        ...(protocol !== undefined && { protocol }),
      };
      const restoreWithProgress = async (signal: AbortSignal): Promise<RestoredBackup> => {
        using progress = new LoggedProgress();
        return await restoreBackup({
          ...options,
          signal,
          onProgress: (part) => progress.update(part, 'restoring'),
        });
      };
      const restore = async (signal: AbortSignal): Promise<number> => {
        const restored = await restoreWithProgress(signal);
        const extent =
          restored.threads === undefined
            ? `up to position ${restored.position}`
            : `with threads: ${restored.threads}`;
        process.stdout.write(`${data} contains all data as of ${restored.time}, ${extent}\n`);
        return EXIT_OK;
      };
      setExitStatus(await interruptible(restore));
    },
  );
}
