import { Command } from 'commander';
import { isSynodError } from '../../../actors/support/errors.ts';
import { moduleUrlOf } from '../../../actors/support/module-files.ts';
import { type PostgresOptions, postgresSettings } from '../../durable/backends/postgres/options.ts';
import { checkSchema } from '../../durable/backends/postgres/stored/check.ts';
import {
  type ActorsReport,
  type CheckActorsOptions,
  checkActors,
} from '../../durable/stored/check-actors.ts';
import { openStoredActors } from '../../durable/stored/stored-actors.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible, UsageError } from '../../support/exit-status.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import { jsonLine } from '../../tools/inspector/http.ts';
import { addChangeCommands } from '../actors/change-commands.ts';
import { addReadCommands } from '../actors/read-commands.ts';
import type { Terminal } from '../actors/terminal.ts';
import { WatchedChecker } from '../check/watched-checker.ts';
import { nameOfInput, readInput } from '../input.ts';
import { integer } from '../option-values.ts';
import { actorsReport } from '../output/actors-report.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { messageWithCode } from '../output/service-log.ts';
import { writeOut } from '../output/streams.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';
import { type PostgresArguments, postgresOptionsOf, withPostgresOptions } from '../postgres-arguments.ts';

interface CheckArguments extends PostgresArguments {
  readonly machines: string;
  readonly data?: string;
  readonly config?: string;
  readonly provide: boolean;
  readonly json: boolean;
  readonly hungMs: number;
}

/** Shorter than the default of a system, because a check has no promises to wait for, and a person waits for it. */
const HUNG_MS = 5000;

const CHECK_HELP = `
The check runs migrations, codecs, guards, assign, input and attributes
functions, and the bodies of durable functions. It runs no other actions,
promises or steps. --data needs room for a copy in TMPDIR. --postgres blocks
nothing, and works with a read-only role or a standby.

The exit status is 1 if an actor would be stranded, 2 if the check could not
run, and 3 if some actors are undecided. Warnings, and actors that have already
failed, do not affect it.

--json prints the counts actors, unchanged, changed, undecided, stranded and
failed, and the groups causes, changes and previous.`;

/** `synod actors`: commands for the actors of a running system or of a data folder. */
export function actorsCommand(
  setExitStatus: (status: number) => void,
  terminal: Terminal = process,
): Command {
  const actors = new Command('actors')
    .description('Find, explain and repair actors, or check them before a deploy.')
    .configureOutput(USAGE_OUTPUT)
    .exitOverride();
  addReadCommands({ parent: actors, terminal, setExitStatus });
  addChangeCommands({ parent: actors, terminal, setExitStatus });
  const checkCommand = actors
    .command('check')
    .description('List the actors that a new machines module would strand or change. Changes nothing.')
    .requiredOption(
      '--machines <module>',
      'the new machines module, or a module with fromMachine applications',
    )
    .option('--data <folder>', 'the data folder of a durable or replicated system, not in use');
  withPostgresOptions(checkCommand)
    .option('--config <file>', 'JSON file with the config for the provide function; - for standard input')
    .option('--no-provide', 'check the machines as exported, without calling the provide function')
    .option(
      '--hung-ms <ms>',
      'count an actor as stranded if loading it takes longer',
      integer('--hung-ms', 1, 2 ** 31 - 1),
      HUNG_MS,
    )
    .option('--json', 'print the result as one JSON line', false)
    .addHelpText('after', CHECK_HELP)
    .showHelpAfterError('(run synod actors check --help for usage)')
    .action(async (options: CheckArguments) =>
      setExitStatus(await check(options, terminal).catch(asUsageError)),
    );
  return actors;
}

async function check(options: CheckArguments, { env }: Terminal): Promise<number> {
  const source = postgresOptionsOf(options, ['data'], env) ?? options.data;
  if (source === undefined)
    throw new UsageError('say where the actors are: use --data or --postgres (or SYNOD_POSTGRES_URL)');
  const config = await readConfig(options);
  const task = { url: moduleUrlOf(options.machines), config, provides: options.provide, nowMs: Date.now() };
  await using checker = new WatchedChecker(task, options.hungMs);
  const { applications, previous } = await checker.open();
  if (applications.length === 0)
    throw new UsageError(`${options.machines} exports no XState machines and no fromMachine applications`);
  return await interruptible(async (signal) => {
    const report = await checkSource(source, applications, {
      check: (actors) => checker.check(actors),
      previous,
      signal,
    });
    writeOut(options.json ? jsonLine(report) : actorsReport(report));
    if (report.stranded > 0) return EXIT_FAILED;
    return report.undecided === 0 ? EXIT_OK : EXIT_UNKNOWN;
  });
}

/** Status 1 is reserved for stranded actors. */
function asUsageError(error: unknown): never {
  throw isSynodError(error) ? new UsageError(messageWithCode(error)) : error;
}

async function checkSource(
  source: string | PostgresOptions,
  applications: readonly string[],
  given: CheckActorsOptions & { readonly signal: AbortSignal },
): Promise<ActorsReport> {
  using progress = new LoggedProgress();
  const options: CheckActorsOptions = {
    ...given,
    onProgress: (checked, total) =>
      progress.update(checked / Math.max(1, total), `${checked} of ${total} actors`),
  };
  if (typeof source !== 'string') return await checkSchema(postgresSettings(source), options);
  await using stored = await openStoredActors(source, {
    applications,
    signal: given.signal,
    onProgress: (part) => progress.update(part, 'copying the folder'),
  });
  return await checkActors(stored.shards, options);
}

async function readConfig({ config, provide }: CheckArguments): Promise<unknown> {
  if (config === undefined) return undefined;
  if (!provide)
    throw new UsageError('--config is for the provide function, so it cannot be used with --no-provide');
  const text = await readInput(config);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // The parser's message quotes the text, which may contain secrets.
    throw new UsageError(`${nameOfInput(config)} is not valid JSON`);
  }
  const problem = roundingProblemIn(text, false);
  if (problem !== undefined) throw new UsageError(`${nameOfInput(config)}: ${problem}`);
  return value;
}
