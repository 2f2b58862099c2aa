import { chmod, readFile, writeFile } from 'node:fs/promises';
import { createInterface, type Interface } from 'node:readline';
import { addAbortSignal, type Readable } from 'node:stream';
import { SynodError } from '../../../actors/support/errors.ts';
import { inert, inertLines } from '../../../actors/support/inert.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, EXIT_OK } from '../../support/exit-status.ts';
import { linesOfStream } from '../../support/text-file.ts';
import { LineError } from '../scenario/errors.ts';
import type { Language } from '../scenario/language.ts';
import { rejectOnAbort } from '../scenario/run-script.ts';
import { inColumns, topicsOf, wrapped } from './help.ts';
import type { ShellOutput } from './shell-language.ts';
import { colorsFor, type Output } from './terminal.ts';

const HISTORY_LINES_MAX = 1000;
/** Maximum number of entries that one command shows in an interactive shell. */
const ENTRIES_MAX = 1000;

/** After this long, the shell says that a command is still running. */
const PATIENCE_MS = 3000;

interface Outcome {
  readonly status: number;
  readonly problem?: string;
}

const UNREADABLE: Outcome = {
  status: EXIT_BAD_INPUT,
  problem: 'this line is not valid UTF-8 or UTF-16. Convert the input to UTF-8',
};

/** The streams and settings of a shell. */
export interface ShellOptions {
  readonly input: Readable & { readonly isTTY?: boolean };
  readonly output: Output;
  readonly errors: Output;
  /** A banner that names the cluster and its data folder. Without a terminal, it becomes one line. */
  readonly greeting: string;
  readonly suggestions: Suggestions;
  /** The file that persists the command history. */
  readonly historyFile: string | undefined;
  readonly signal: AbortSignal;
}

/** The commands that the banner suggests at a terminal. */
export type Suggestions = readonly (readonly [line: string, effect: string])[];

/** What the shell provides to one line. */
export interface LineContext extends ShellOutput {
  /** Prints a problem that does not fail the command. In a pipe, it goes to standard error. */
  warn(line: string): void;
  /** Exits the shell after this line. */
  exit(): void;
  /** Aborted when the user no longer waits for the line. */
  readonly signal: AbortSignal;
}

/** Gives the lines of a shell their meaning. */
export interface Interpreter {
  /** The commands that Tab completes. */
  readonly language: Language<never, never>;
  /** Must settle soon after the signal is aborted. @throws LineError if the line is invalid. */
  run(line: string, context: LineContext): Promise<void>;
}

/**
 * Reads commands from a terminal (with a prompt) or from a pipe (without one) and runs them in order until
 * the input ends. A failed command does not stop the shell. For a pipe, resolves to the worst status of any
 * line: 2 for an invalid command, 1 for a failed one.
 */
export function runShell(interpreter: Interpreter, options: ShellOptions): Promise<number> {
  return isTerminal(options.input, options.output)
    ? fromKeyboard(interpreter, options)
    : fromPipe(interpreter, options);
}

export function isTerminal(input: ShellOptions['input'], output: Output): boolean {
  return input.isTTY === true && output.isTTY === true;
}

/** Waits for work, but rejects as soon as a signal is aborted. The work itself continues. */
export async function untilAborted(work: void | Promise<void>, signal: AbortSignal): Promise<void> {
  using aborted = rejectOnAbort(signal);
  await Promise.race([work, aborted.promise]);
}

async function fromPipe(
  interpreter: Interpreter,
  { input, output, errors, greeting, signal }: ShellOptions,
): Promise<number> {
  errors.write(`synod: ${inert(greeting.replaceAll('\n', '; '))}\n`);
  let status = EXIT_OK;
  let exited = false;
  const context: LineContext = {
    print: (line) => void output.write(`${inert(line)}\n`),
    note: () => {},
    warn: (line) => void errors.write(`${inert(line)}\n`),
    isInteractive: false,
    signal,
    entriesMax: Number.POSITIVE_INFINITY,
    exit: () => {
      exited = true;
    },
  };
  let number = 0;
  for await (const line of linesOfStream(addAbortSignal(signal, input))) {
    number++;
    const outcome = line === undefined ? UNREADABLE : await runLine(interpreter, line, context);
    if (outcome.problem !== undefined) errors.write(`line ${number}: ${outcome.problem}\n`);
    status = Math.max(status, outcome.status);
    if (exited || signal.aborted) break;
  }
  signal.throwIfAborted();
  return status;
}

async function fromKeyboard(interpreter: Interpreter, options: ShellOptions): Promise<number> {
  const { input, output, errors, greeting, suggestions, historyFile, signal } = options;
  const colors = colorsFor(output);
  output.write(inertLines([greeting, 'Three things to try:', ...inColumns(suggestions), ''].join('\n')));
  output.write(`${colors.dim('Type help to list the commands. Tab completes, Ctrl-D exits')}\n`);
  const lines = createInterface({
    input,
    output,
    prompt: colors.bold('synod> '),
    completer: (line: string) => complete(interpreter.language, line),
    history: historyFile === undefined ? [] : await readHistory(historyFile),
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
  });
  const exiting = new AbortController();
  /** Aborted by Ctrl-C while a command runs. */
  let running: AbortController | undefined;
  let isClosed = false;
  lines.once('close', () => {
    isClosed = true;
  });
  const context: Omit<LineContext, 'signal'> = {
    print: (line) => void output.write(`${inert(line)}\n`),
    note: (line) => void output.write(`${colors.dim(inert(line))}\n`),
    warn: (line) => void output.write(`${colors.yellow(fitted(inert(line), output))}\n`),
    isInteractive: true,
    entriesMax: ENTRIES_MAX,
    exit: () => exiting.abort(),
  };
  // A Ctrl-C that was meant for a command can come a moment late, and must not discard an unsaved recording.
  let hasAskedToExit = false;
  lines.on('SIGINT', () => {
    if (running !== undefined)
      running.abort(new LineError('stopped waiting; the command may still take effect'));
    else if (lines.line !== '') clearLine(lines);
    else if (hasAskedToExit) lines.close();
    else {
      hasAskedToExit = true;
      output.write(`\n${colors.dim('to exit, press Ctrl-C again, or Ctrl-D')}\n`);
      lines.prompt();
    }
  });
  if (historyFile !== undefined)
    lines.on('history', (history: string[]) => void writeHistory(historyFile, history));
  const stop = () => lines.close();
  signal.addEventListener('abort', stop, { once: true });
  exiting.signal.addEventListener('abort', stop, { once: true });
  lines.prompt();
  for await (const line of lines) {
    running = new AbortController();
    hasAskedToExit = false;
    const notice = setTimeout(
      () => errors.write(`${colors.dim('still running; Ctrl-C stops waiting')}\n`),
      PATIENCE_MS,
    );
    const { problem } = await runLine(interpreter, line, {
      ...context,
      signal: AbortSignal.any([running.signal, signal]),
    });
    clearTimeout(notice);
    running = undefined;
    if (problem !== undefined) output.write(`${colors.red(fitted(problem, output))}\n`);
    if (exiting.signal.aborted || signal.aborted) break;
    // Ctrl-D may have followed lines that were typed ahead.
    if (!isClosed) lines.prompt();
  }
  if (lines.line !== '' || !exiting.signal.aborted) output.write('\n');
  signal.removeEventListener('abort', stop);
  signal.throwIfAborted();
  return EXIT_OK;
}

/** Runs one line and returns its exit status and any error message. */
async function runLine(interpreter: Interpreter, line: string, context: LineContext): Promise<Outcome> {
  try {
    await interpreter.run(line, context);
    return { status: EXIT_OK };
  } catch (error) {
    if (error instanceof LineError) return { status: EXIT_BAD_INPUT, problem: inertLines(error.message) };
    // A signal that ends the process is no problem of the line.
    if (error === context.signal.reason) throw error;
    const problem =
      error instanceof SynodError ? `${error.message} (${error.code})` : `the command has failed: ${error}`;
    return { status: EXIT_FAILED, problem: inertLines(problem) };
  }
}

function complete(language: Interpreter['language'], line: string): [string[], string] {
  const start = line.replace(/^\s*(?:help\s+)?/i, '');
  const matches = (name: string): boolean => name.toLowerCase().startsWith(start.toLowerCase());
  const names = (start === line.trimStart() ? language.names : topicsOf(language)).filter(matches);
  // An alias such as crashServer would otherwise keep Tab from completing its command.
  const found = names.length > 0 ? names : language.words.filter(matches);
  return [found.map((name) => `${name} `), start];
}

/** Breaks long lines between their words, which a terminal would not do. */
function fitted(text: string, { columns }: Output): string {
  if (!columns) return text;
  return text
    .split('\n')
    .flatMap((line) => wrapped('', line.split(' '), ' ', columns))
    .join('\n');
}

function clearLine(lines: Interface): void {
  lines.write(null, { ctrl: true, name: 'e' });
  lines.write(null, { ctrl: true, name: 'u' });
}

/** Reads the command history, most recent line first. Returns an empty array if the file cannot be read. */
export async function readHistory(file: string): Promise<string[]> {
  try {
    return (await readFile(file, 'utf8'))
      .split('\n')
      .filter((line) => line !== '')
      .map(inert);
  } catch {
    return [];
  }
}

/** Saves the command history. It has the values that the user has typed, so only its owner may read it. */
export async function writeHistory(file: string, history: readonly string[]): Promise<void> {
  try {
    await writeFile(file, `${history.join('\n')}\n`, { mode: 0o600 });
    await chmod(file, 0o600);
  } catch {
    // The history is only a convenience, so write errors are ignored.
  }
}
