import { readFile, writeFile } from 'node:fs/promises';
import { createInterface, type Interface } from 'node:readline';
import { addAbortSignal, type Readable } from 'node:stream';
import { SynodError } from '../../../actors/support/errors.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, EXIT_OK } from '../../support/exit-status.ts';
import { excerpt } from '../../support/text.ts';
import { linesOfStream } from '../../support/text-file.ts';
import { type Act, bindCommand, type Commands } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import { LineReader } from '../scenario/line-reader.ts';
import { rejectOnAbort } from '../scenario/run-script.ts';
import { type ShellOutput, type ShellScope, withInspect } from './shell-language.ts';
import { colorsFor, type Output } from './terminal.ts';

const HISTORY_LINES_MAX = 1000;
/** Maximum number of entries that one command shows in an interactive shell. */
const ENTRIES_MAX = 1000;

/** The streams and settings of a shell. */
export interface ShellOptions {
  readonly input: Readable & { readonly isTTY?: boolean };
  readonly output: Output;
  readonly errors: Output;
  /** A banner that names the cluster and its data folder. Without a terminal, it becomes one line. */
  readonly greeting: string;
  /** The file that persists the command history. */
  readonly historyFile: string | undefined;
  readonly signal: AbortSignal;
  /** Starts the inspector unless it is running, and returns its URL. Adds the command `inspect`. */
  readonly inspect?: () => Promise<string>;
}

/** The system that a shell operates on. */
export interface ShellSystem {
  readonly cluster: { readonly nodes: readonly number[] };
}

/** The command table of a shell. */
type Language<System> = Commands<ShellScope, System & ShellOutput>;

/**
 * Reads commands from a terminal (with a prompt) or from a pipe (without one) and runs them in order until
 * the input ends. A failed command does not stop the shell. For a pipe, resolves to the worst status of any
 * line: 2 for an invalid command, 1 for a failed one.
 */
export function runShell<System extends ShellSystem>(
  commands: Language<System>,
  system: System,
  options: ShellOptions,
): Promise<number> {
  const language = options.inspect === undefined ? commands : withInspect(commands, options.inspect);
  const isKeyboard = options.input.isTTY === true && options.output.isTTY === true;
  return isKeyboard ? fromKeyboard(language, system, options) : fromPipe(language, system, options);
}

async function fromPipe<System extends ShellSystem>(
  language: Language<System>,
  system: System,
  { input, output, errors, greeting, signal }: ShellOptions,
): Promise<number> {
  errors.write(`synod: ${greeting.replaceAll('\n', '; ')}\n`);
  let status = EXIT_OK;
  let exited = false;
  const session: System & ShellOutput = {
    ...system,
    print: (line) => void output.write(`${line}\n`),
    note: () => {},
    entriesMax: Number.POSITIVE_INFINITY,
    exit: () => {
      exited = true;
    },
  };
  let number = 0;
  for await (const line of linesOfStream('<stdin>', addAbortSignal(signal, input))) {
    number++;
    const outcome = await runLine(language, line, session, signal);
    if (outcome.problem !== undefined) errors.write(`line ${number}: ${outcome.problem}\n`);
    status = Math.max(status, outcome.status);
    if (exited || signal.aborted) break;
  }
  signal.throwIfAborted();
  return status;
}

async function fromKeyboard<System extends ShellSystem>(
  language: Language<System>,
  system: System,
  options: ShellOptions,
): Promise<number> {
  const { input, output, greeting, historyFile, signal } = options;
  const colors = colorsFor(output);
  output.write(`${greeting}\n${colors.dim('Type help to list the commands. Tab completes, Ctrl-D exits')}\n`);
  const lines = createInterface({
    input,
    output,
    prompt: colors.bold('synod> '),
    completer: (line: string) => complete(Object.keys(language), line),
    history: historyFile === undefined ? [] : await readHistory(historyFile),
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
  });
  const exiting = new AbortController();
  /** Aborted by Ctrl-C while a command runs. */
  let running: AbortController | undefined;
  const session: System & ShellOutput = {
    ...system,
    print: (line) => void output.write(`${line}\n`),
    note: (line) => void output.write(`${colors.dim(line)}\n`),
    entriesMax: ENTRIES_MAX,
    exit: () => exiting.abort(),
  };
  lines.on('SIGINT', () => {
    if (running !== undefined)
      running.abort(new LineError('stopped waiting; the command may still take effect'));
    else if (lines.line === '') exiting.abort();
    else clearLine(lines);
  });
  if (historyFile !== undefined)
    lines.on('history', (history: string[]) => void writeHistory(historyFile, history));
  const stop = () => lines.close();
  signal.addEventListener('abort', stop, { once: true });
  exiting.signal.addEventListener('abort', stop, { once: true });
  lines.prompt();
  for await (const line of lines) {
    running = new AbortController();
    const { problem } = await runLine(language, line, session, AbortSignal.any([running.signal, signal]));
    running = undefined;
    if (problem !== undefined) output.write(`${colors.red(problem)}\n`);
    if (exiting.signal.aborted || signal.aborted) break;
    lines.prompt();
  }
  if (lines.line !== '' || !exiting.signal.aborted) output.write('\n');
  signal.removeEventListener('abort', stop);
  signal.throwIfAborted();
  return EXIT_OK;
}

/** Runs one line and returns its exit status and any error message. */
async function runLine<System extends ShellSystem>(
  language: Language<System>,
  line: string,
  session: System & ShellOutput,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly problem?: string }> {
  try {
    using aborted = rejectOnAbort(signal);
    await Promise.race([readCommand(language, line, session.cluster)(session), aborted.promise]);
    return { status: EXIT_OK };
  } catch (error) {
    if (error instanceof LineError) return { status: EXIT_BAD_INPUT, problem: error.message };
    if (error instanceof SynodError)
      return { status: EXIT_FAILED, problem: `${error.message} (${error.code})` };
    throw error;
  }
}

/** Parses a line into an action. @throws LineError if the line is invalid. */
export function readCommand<Session>(
  language: Commands<ShellScope, Session>,
  line: string,
  { nodes }: ShellSystem['cluster'],
): Act<Session> {
  const reader = new LineReader(line);
  const name = reader.word();
  if (name === undefined || name.startsWith('#')) return () => {};
  const command = Object.hasOwn(language, name) ? language[name] : undefined;
  if (command === undefined)
    throw new LineError(`unknown command "${excerpt(name)}". Type help to list the commands`);
  return bindCommand(name, command, reader, { nodes });
}

function complete(names: readonly string[], line: string): [string[], string] {
  const found = names.filter((name) => name.startsWith(line.trimStart()));
  return [found.map((name) => `${name} `), line];
}

function clearLine(lines: Interface): void {
  lines.write(null, { ctrl: true, name: 'e' });
  lines.write(null, { ctrl: true, name: 'u' });
}

/** Reads the command history, most recent line first. Returns an empty array if the file cannot be read. */
export async function readHistory(file: string): Promise<string[]> {
  try {
    return (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '');
  } catch {
    return [];
  }
}

/** Saves the command history. */
export async function writeHistory(file: string, history: readonly string[]): Promise<void> {
  try {
    await writeFile(file, `${history.join('\n')}\n`);
  } catch {
    // The history is only a convenience, so write errors are ignored.
  }
}
