#!/usr/bin/env node
/**
 * The CLI entry point. Parses arguments, dispatches to the command's module, and converts the outcome to an
 * exit status.
 */
import { Command, CommanderError } from 'commander';
import { CertificateError } from '../../actors/network/tls/tls-errors.ts';
import { SynodError } from '../../actors/support/errors.ts';
import { isError } from '../../actors/support/realms.ts';
import { BadBackupError, BadOptionError, UnreadableTextError } from '../errors.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, EXIT_OK, UsageError } from '../support/exit-status.ts';
import { versionOfPackage } from '../support/version.ts';
import { BadHistoryError } from '../tools/checks/history.ts';
import { BadScenarioError } from '../tools/scenario/errors.ts';
import { isMistake } from '../tools/simulation/own-protocol/mistakes.ts';
import { BadTraceError, NotReplayableError } from '../traces/errors.ts';
import { exitOnClosedOutput } from './closed-output.ts';
import { rejectEmptyPaths } from './empty-paths.ts';
import { messageWithCode } from './output/service-log.ts';
import { USAGE_OUTPUT } from './output/usage-errors.ts';

/**
 * Command loaders, in the order of `synod --help`. Only the requested command is loaded, because loading all
 * of them takes several times as long.
 */
const COMMANDS: Readonly<
  Record<string, () => Promise<(setExitStatus: (status: number) => void) => Command>>
> = {
  init: async () => (await import('./commands/init-command.ts')).initCommand,
  run: async () => (await import('./commands/run-command.ts')).runCommand,
  start: async () => (await import('./commands/start-command.ts')).startCommand,
  serve: async () => (await import('./commands/serve-command.ts')).serveCommand,
  connect: async () => (await import('./commands/connect-command.ts')).connectCommand,
  status: async () => (await import('./commands/status-command.ts')).statusCommand,
  backup: async () => (await import('./commands/backup-command.ts')).backupCommand,
  restore: async () => (await import('./commands/restore-command.ts')).restoreCommand,
  check: async () => (await import('./commands/check-command.ts')).checkCommand,
  actors: async () => (await import('./commands/actors-command.ts')).actorsCommand,
  queues: async () => (await import('./commands/queues-command.ts')).queuesCommand,
  schedules: async () => (await import('./commands/schedules-command.ts')).schedulesCommand,
  postgres: async () => (await import('./commands/postgres-command.ts')).postgresCommand,
  bench: async () => (await import('./commands/bench-command.ts')).benchCommand,
  generate: async () => (await import('./commands/generate-command.ts')).generateCommand,
  verify: async () => (await import('./commands/verify-command.ts')).verifyCommand,
  simulate: async () => (await import('./commands/simulate-command.ts')).simulateCommand,
  search: async () => (await import('./commands/search-command.ts')).searchCommand,
  explore: async () => (await import('./commands/explore-command.ts')).exploreCommand,
  replay: async () => (await import('./commands/replay-command.ts')).replayCommand,
  chart: async () => (await import('./commands/chart-command.ts')).chartCommand,
  export: async () => (await import('./commands/export-command.ts')).exportCommand,
};

/** Returns the commands to load. Help and the suggestions for a mistyped command need all of them. */
function commandsFor(firstArgument: string): string[] {
  if (firstArgument === '--version' || firstArgument === '-V') return [];
  return Object.hasOwn(COMMANDS, firstArgument) ? [firstArgument] : Object.keys(COMMANDS);
}

function statusOf(error: unknown): number {
  // If a cleanup fails too, `await using` wraps both errors. The first is the cause.
  if (isError(error) && 'suppressed' in error) return statusOf(error.suppressed);
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_OK : EXIT_BAD_INPUT;
  process.stderr.write(`${messageOf(error)}\n`);
  const isUsage = [UsageError, BadOptionError, NotReplayableError, BadBackupError, CertificateError].some(
    (kind) => error instanceof kind,
  );
  return isBadInput(error) || isUsage || isMistake(error) ? EXIT_BAD_INPUT : EXIT_FAILED;
}

function messageOf(error: unknown): string {
  if (isBadInput(error)) return error.message;
  if (error instanceof UsageError) return `synod: ${error.message}`;
  if (error instanceof SynodError || isMistake(error)) return `synod: ${messageWithCode(error)}`;
  return `synod: ${isError(error) ? (error.stack ?? error.message) : String(error)}`;
}

/**
 * Returns whether the error is about an input file. The message of such an error already names the file and
 * line.
 */
function isBadInput(
  error: unknown,
): error is BadScenarioError | BadHistoryError | BadTraceError | UnreadableTextError {
  return [BadScenarioError, BadHistoryError, BadTraceError, UnreadableTextError].some(
    (kind) => error instanceof kind,
  );
}

/** Exits after stdout and stderr have been flushed. */
function exit(status: number): void {
  process.stdout.write('', () => process.stderr.write('', () => process.exit(status)));
}

exitOnClosedOutput();

let status = EXIT_OK;
const setExitStatus = (outcome: number) => {
  status = outcome;
};
const program = new Command('synod')
  .description('Run, test and benchmark replicated systems built from statecharts.')
  .version(versionOfPackage())
  .hook('preAction', (_, command) => rejectEmptyPaths(command))
  .configureOutput(USAGE_OUTPUT)
  .exitOverride()
  .showHelpAfterError('(run synod --help or synod COMMAND --help for usage)');

/** Loading a command can fail too, for example with an unsupported version of XState. */
async function run([requested = '']: readonly string[]): Promise<void> {
  for (const name of commandsFor(requested)) {
    const command = await COMMANDS[name]!();
    program.addCommand(command(setExitStatus).copyInheritedSettings(program));
  }
  await program.parseAsync();
}

run(process.argv.slice(2)).then(
  () => exit(status),
  (error: unknown) => exit(statusOf(error)),
);
