#!/usr/bin/env node
import { Command, CommanderError } from 'commander';
import { CertificateError } from '../../actors/network/tls/tls-errors.ts';
import { SynodError } from '../../actors/support/errors.ts';
import { isError } from '../../actors/support/realms.ts';
import { BadBackupError, BadOptionError, UnreadableTextError } from '../errors.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, EXIT_OK, UsageError } from '../support/exit-status.ts';
import { versionOfPackage } from '../support/version.ts';
import { BadHistoryError } from '../tools/checks/history.ts';
import { BadScenarioError } from '../tools/scenario/errors.ts';
import { isMistake } from '../tools/simulation/user-protocol/mistakes.ts';
import { BadTraceError, NotReplayableError } from '../traces/errors.ts';
import { exitOnClosedOutput } from './closed-output.ts';
/**
 * The CLI entry point. Parses arguments, dispatches to the command's module, and converts the outcome to an
 * exit status.
 */
import { COMMANDS, overview } from './command-list.ts';
import { rejectEmptyPaths } from './empty-paths.ts';
import { messageWithCode } from './output/service-log.ts';
import { writeError } from './output/streams.ts';
import { USAGE_OUTPUT } from './output/usage-errors.ts';

/** Returns the commands to load. `help COMMAND` and the suggestions for a mistyped command need all of them. */
function commandsFor(firstArgument: string): string[] {
  if (['--version', '-V', '--help', '-h'].includes(firstArgument)) return [];
  return Object.hasOwn(COMMANDS, firstArgument) ? [firstArgument] : Object.keys(COMMANDS);
}

function statusOf(error: unknown): number {
  // If a cleanup fails too, `await using` wraps both errors. The first is the cause.
  if (isError(error) && 'suppressed' in error) return statusOf(error.suppressed);
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_OK : EXIT_BAD_INPUT;
  writeError(`${messageOf(error)}\n`);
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
  .version(versionOfPackage())
  .hook('preAction', (_, command) => rejectEmptyPaths(command))
  .configureOutput(USAGE_OUTPUT)
  .exitOverride()
  .showHelpAfterError('(run synod --help or synod COMMAND --help for usage)');

program.helpInformation = overview;

/** Loading a command can fail too, for example with an unsupported version of XState. */
async function run([requested = '']: readonly string[]): Promise<void> {
  for (const name of commandsFor(requested)) {
    const { load, example } = COMMANDS[name]!;
    const command = (await load())(setExitStatus).copyInheritedSettings(program);
    program.addCommand(command.addHelpText('after', `\nExample:\n  ${example.join('\n  ')}`));
  }
  await program.parseAsync();
}

run(process.argv.slice(2)).then(
  () => exit(status),
  (error: unknown) => exit(statusOf(error)),
);
