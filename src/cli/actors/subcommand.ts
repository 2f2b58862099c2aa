import type { Command } from 'commander';
import { isSynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import { describeThrown } from '../../durable/logic/thrown.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, interruptible, UsageError } from '../../support/exit-status.ts';
import { HttpOperator } from '../../tools/inspector/api/http-operator.ts';
import type { Operator } from '../../tools/inspector/api/operator.ts';
import { untilOutputCloses } from '../closed-output.ts';
import { withoutCredentials } from '../output/usage-errors.ts';
import { withCommands } from './remedies.ts';
import { type SourceArguments, withOperator, withSourceOptions } from './sources.ts';
import { note, type Terminal } from './terminal.ts';
import { Times } from './times.ts';

const BAD_INPUT_CODES: readonly string[] = ['SYNOD_BAD_OPTION', 'SYNOD_READ_ONLY'];

export interface CommandGroup {
  readonly parent: Command;
  readonly terminal: Terminal;
  readonly setExitStatus: (status: number) => void;
}

export interface CommonArguments extends SourceArguments {
  readonly json: boolean;
}

/** What a command works with once its source is open. */
export interface Run {
  readonly operator: Operator;
  readonly terminal: Terminal;
  readonly times: Times;
  readonly signal: AbortSignal;
  readonly isJson: boolean;
  /** Whether the source has the machines, and so rejects the names of unknown machines and states. */
  readonly hasMachines: boolean;
}

/** Resolves with the exit status. */
export type Work = (run: Run) => Promise<number>;

/**
 * Adds a command with the options that all sources need.
 * @param prepare Validates the arguments before the source is opened, and returns the work to do.
 */
export function addSubcommand<Options>(
  { parent, terminal, setExitStatus }: CommandGroup,
  command: Command,
  prepare: (options: Options & CommonArguments, operands: readonly string[]) => Work,
): void {
  command
    .optionsGroup('Options:')
    .option('--json', 'print JSON, one line per item', false)
    .helpOption('-h, --help', 'display help for command')
    .exitOverride()
    .showHelpAfterError(`(run synod ${parent.name()} ${command.name()} --help for usage)`)
    .configureOutput({
      writeErr: (text) => terminal.stderr.write(text),
      outputError: (text, write) => write(withoutCredentials(text).split('\n').map(inert).join('\n')),
    });
  const repeated = repeatedOptionsOf(withSourceOptions(command));
  const act = async (): Promise<number> => {
    if (repeated.size > 0) throw new UsageError(`${[...repeated].join(' and ')} can only be given once`);
    const options = command.opts() as Options & CommonArguments;
    const work = prepare(options, command.args);
    const times = new Times(terminal);
    return interruptible((interruption) =>
      untilOutputCloses([terminal.stdout, terminal.stderr], interruption, (signal) =>
        withOperator(options, terminal, signal, (operator) =>
          work({
            operator,
            terminal,
            times,
            signal,
            isJson: options.json,
            hasMachines: operator instanceof HttpOperator,
          }).finally(() => times.noteZone()),
        ),
      ),
    );
  };
  const report = (error: unknown): number => {
    note(terminal, `synod: ${messageOf(error, command)}`);
    const isBadInput = isSynodError(error) && BAD_INPUT_CODES.includes(error.code);
    return isBadInput || error instanceof UsageError ? EXIT_BAD_INPUT : EXIT_FAILED;
  };
  parent.addCommand(command.action(async () => setExitStatus(await act().catch(report))));
}

/** The parser of an option that may be repeated. */
export function collect(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value];
}

/** Returns a set to which parsing adds each option that gets several values. Commander keeps only the last value. */
function repeatedOptionsOf(command: Command): ReadonlySet<string> {
  const repeated = new Set<string>();
  for (const option of command.options.filter(({ required, parseArg }) => required && parseArg !== collect)) {
    let count = 0;
    command.on(`option:${option.name()}`, () => {
      if (++count > 1) repeated.add(`--${option.name()}`);
    });
  }
  return repeated;
}

/** Returns the message of an error, in which an invalid option has the name of its flag. */
function messageOf(error: unknown, command: Command): string {
  if (error instanceof UsageError) return error.message;
  if (!isSynodError(error)) return describeThrown(error);
  const flagOf = (name: string) =>
    command.options.find((option) => option.attributeName() === name && name in command.opts())?.long;
  return `${withCommands(error).message} (${error.code})`.replace(
    /^\w+(?=: expected )/,
    (name) => flagOf(name) ?? name,
  );
}
