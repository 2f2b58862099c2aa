import { Command } from 'commander';
import { WatchdogProcess } from '../../cluster/testbed/watchdog-process.ts';
import { EXIT_FAILED, UsageError } from '../../support/exit-status.ts';
import { writeError } from '../output/streams.ts';

/** `synod watchdog`: runs the nodes of this machine for the master at its standard input and output. */
export function watchdogCommand(): Command {
  return new Command('watchdog')
    .description(
      'Run the nodes of this machine for a master. `synod run`, `start` and `bench` start this command on each host of --on.',
    )
    .action(async () => {
      if (process.stdin.isTTY)
        throw new UsageError(
          'the watchdog needs a master, not a terminal. Use --on with `synod start`, and no -t in --via',
        );
      // The usual listeners exit immediately when the master is gone, before the nodes have stopped.
      for (const stream of [process.stdout, process.stderr])
        stream.removeAllListeners('error').on('error', () => {});
      const watchdog = new WatchdogProcess(process.stdin, process.stdout);
      for (const signal of ['SIGHUP', 'SIGTERM'])
        process.on(signal, () => watchdog.stop(`it has received ${signal}`));
      // On the master's machine, Ctrl-C reaches both. Leave the decision to the master.
      process.on('SIGINT', () => {});
      const problem = await watchdog.run();
      if (problem === undefined) return;
      writeError(`synod: ${problem}\n`);
      // The usual exit waits until the output has been read, which a silent master never does.
      process.exit(EXIT_FAILED);
    });
}
