import { relative } from 'node:path';
import { Command } from 'commander';
import { type CheckedFile, checkFolder } from '../../../actors/hosts/check-folder.ts';
import { EXIT_FAILED, EXIT_OK, interruptible } from '../../support/exit-status.ts';
import { withConfigFile } from '../config-file.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { messageWithCode } from '../output/service-log.ts';
import { writeOut } from '../output/streams.ts';
import { serveCommand } from './serve-command.ts';

/** `synod check`: verifies a data folder that is not in use. */
export function checkCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('check')
    .description(
      'Verify all files of a data folder that is not in use, and list the damaged ones. Changes nothing.',
    )
    .requiredOption('--data <folder>', 'the data folder of a cluster, a node or an actor system');
  // Accepts the config file of `synod serve`.
  withConfigFile(command, ['data'], serveCommand(setExitStatus).options);
  return command.action(async ({ data }: { readonly data: string }) => {
    setExitStatus(await interruptible(async (signal) => report(data, await checkWithBar(data, signal))));
  });
}

async function checkWithBar(folder: string, signal: AbortSignal): Promise<CheckedFile[]> {
  using bar = new ProgressBar('cluster.json');
  return await checkFolder(folder, {
    signal,
    onProgress: (part, path) => bar.update(part, relative(folder, path)),
  });
}

/** Prints the results and returns the exit status. */
function report(folder: string, files: readonly CheckedFile[]): number {
  const failures = files.flatMap(({ path, error }) =>
    error === undefined ? [] : [`${path}: ${messageWithCode(error)}\n`],
  );
  const checked = `${files.length} ${files.length === 1 ? 'file' : 'files'} checked`;
  const result = failures.length === 0 ? 'no damage found' : `${failures.length} failed`;
  writeOut(`${failures.join('')}${folder}: ${checked}, ${result}\n`);
  return failures.length === 0 ? EXIT_OK : EXIT_FAILED;
}
