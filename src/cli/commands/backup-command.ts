import { Command } from 'commander';
import { backUpFolder } from '../../actor-system/stored/back-up-folder.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { connectAny } from '../../cluster/connect-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import { UnsupportedError } from '../../errors.ts';
import { EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import {
  addressList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { LoggedProgress } from '../output/progress-bar.ts';

interface BackupArguments extends NetworkArguments {
  readonly connect?: Members | readonly string[];
  readonly data?: string;
}

/** `synod backup`: writes all data of a running cluster, or of a stopped actor system, to a file. */
export function backupCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('backup')
    .description(
      'Write a consistent backup of a running cluster, or of a stopped actor system, to a file. It includes every write acknowledged before the backup started.',
    )
    .argument('<file>', 'backup file; an existing file is replaced once the backup is complete')
    .option('--connect <addresses>', 'addresses of one or more nodes: host0:7400,host1:7400', addressList)
    .option('--data <folder>', 'data folder of an actor system without replicate that is not running');
  return withNetworkOptions(command).action(
    async (file: string, { connect, data, ...options }: BackupArguments) => {
      if ((connect === undefined) === (data === undefined))
        throw new UsageError(
          'specify either --connect (a running cluster) or --data (a data folder that is not in use)',
        );
      setExitStatus(
        await interruptible((signal) =>
          connect === undefined
            ? backUpData(file, data!, signal)
            : backUpCluster(file, connect, options, signal),
        ),
      );
    },
  );
}

async function backUpData(file: string, data: string, signal: AbortSignal): Promise<number> {
  {
    using progress = new LoggedProgress();
    await backUpFolder(data, file, {
      signal,
      onProgress: (part) => progress.update(part, 'reading the folder'),
    });
  }
  process.stdout.write(`${file} contains all actors of ${data}\n`);
  return EXIT_OK;
}

async function backUpCluster(
  file: string,
  members: Members | readonly string[],
  options: NetworkArguments,
  signal: AbortSignal,
): Promise<number> {
  await using cluster = await connectAny({
    ...networkOptionsOf(options),
    members,
    onNodeEnded: () => {},
    onWarning: (warning) => void process.stderr.write(`${warning.message}\n`),
  });
  if (!(cluster instanceof Cluster))
    throw new UnsupportedError('a backup', cluster.protocol, 'stop all nodes, then copy their data folders');
  const { position } = await cluster.backUp(file, { signal });
  process.stdout.write(`${file} contains all data up to position ${position}\n`);
  return EXIT_OK;
}
