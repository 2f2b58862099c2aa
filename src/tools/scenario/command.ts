import { excerpt } from '../../support/text.ts';
import { LineError, UsageError } from './errors.ts';
import type { LineReader } from './line-reader.ts';

/** Parses one argument of a command and validates it against the script's declarations so far. */
export interface Argument<Scope, Value> {
  readonly label: string;
  /** @throws LineError if the argument is invalid. */
  read(line: LineReader, scope: Scope): Value;
}

/** Executes a script line. If it returns no promise, the next line runs in the same tick. */
export type Act<Run> = (run: Run) => void | Promise<void>;

/** A command with its arguments. */
export interface Bound<Run> {
  readonly values: readonly unknown[];
  act(run: Run): ReturnType<Act<Run>>;
}

/** The arguments and the effect of an action in one place. Its name and meaning are in `actions.ts`. */
export interface Command<Scope, Run> {
  /** The argument labels for help and error messages, such as `c text`. */
  readonly synopsis: string;
  /** The arguments of the example in the help. */
  readonly example: string;
  /** What the help adds for this place, such as the form of the output. */
  readonly details: string | undefined;
  /** Parses the arguments and returns the action to run. @throws LineError if the line is invalid. */
  bind(line: LineReader, scope: Scope): Bound<Run>;
}

/** The commands of a place, by the names of their actions. */
export type Commands<Scope, Run> = Readonly<Record<string, Command<Scope, Run>>>;

/** Defines a command from its arguments, its action, and any declarations that it makes for later lines. */
export function command<Scope, Run, Values extends readonly unknown[]>(definition: {
  readonly arguments: { readonly [Index in keyof Values]: Argument<Scope, Values[Index]> };
  readonly example?: string;
  readonly details?: string;
  readonly declare?: (scope: Scope, ...values: Values) => void;
  readonly act: (run: Run, ...values: Values) => void | Promise<void>;
}): Command<Scope, Run> {
  const list: readonly Argument<Scope, unknown>[] = definition.arguments;
  return {
    synopsis: list.map(({ label }) => label).join(' '),
    example: definition.example ?? '',
    details: definition.details,
    bind(line, scope) {
      // The mapped type ties each argument to its value; reading them in order yields exactly Values.
      const values = list.map((argument) => argument.read(line, scope)) as unknown as Values;
      const extra = line.text();
      if (extra !== undefined) throw new UsageError(`unexpected extra argument "${excerpt(extra.trim())}"`);
      definition.declare?.(scope, ...values);
      return { values, act: (run) => definition.act(run, ...values) };
    },
  };
}

/** Adapts commands to another kind of run, from which `runOf` derives the one that they need. */
export function runningOn<Scope, Inner, Outer>(
  commands: Commands<Scope, Inner>,
  runOf: (outer: Outer) => Inner,
): Commands<Scope, Outer> {
  const adapt = (inner: Command<Scope, Inner>): Command<Scope, Outer> => ({
    ...inner,
    bind(line, scope) {
      const { values, act } = inner.bind(line, scope);
      return { values, act: (outer) => act(runOf(outer)) };
    },
  });
  return Object.fromEntries(Object.entries(commands).map(([name, inner]) => [name, adapt(inner)]));
}

/** Parses a command's arguments. @throws LineError, which includes the usage if the argument count is wrong. */
export function bindCommand<Scope, Run>(
  name: string,
  { synopsis, bind }: Command<Scope, Run>,
  line: LineReader,
  scope: Scope,
): Bound<Run> {
  let failure: unknown;
  for (const reading of [line, ...line.readings()]) {
    try {
      return bind(reading, scope);
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      failure = error;
    }
  }
  if (!(failure instanceof UsageError)) throw failure;
  throw new LineError(`${failure.message}; write "${`${name} ${synopsis}`.trim()}"`);
}

/** Defines an argument that is a single word. */
export function word(label: string): Argument<unknown, string> {
  return { label, read: (line) => present(line.word(), label) };
}

/** Defines an argument that is a single word or a double-quoted string. */
export function quotable(label: string): Argument<unknown, string> {
  return { label, read: (line) => present(line.quotable(), label) };
}

/** Defines an argument that consumes the rest of the line, preserving inner spaces. */
export function text(label: string): Argument<unknown, string> {
  return { label, read: (line) => present(line.text(), label) };
}

/** Lets a line end before an argument, which then has the value `fallback`. */
export function optional<Scope, Value, Fallback>(
  argument: Argument<Scope, Value>,
  fallback: Fallback,
): Argument<Scope, Value | Fallback> {
  return {
    label: `[${argument.label}]`,
    read: (line, scope) => (line.fork().word() === undefined ? fallback : argument.read(line, scope)),
  };
}

/** Limits an argument's length in UTF-8 bytes. */
export function bounded<Scope>(argument: Argument<Scope, string>, bytesMax: number): Argument<Scope, string> {
  return {
    label: argument.label,
    read(line, scope) {
      const value = argument.read(line, scope);
      const bytes = Buffer.byteLength(value);
      if (bytes > bytesMax)
        throw new LineError(`${argument.label} has ${bytes} bytes; at most ${bytesMax} are allowed`);
      return value;
    },
  };
}

/** Returns a copy of an argument with a different label. */
export function labelled<Scope, Value>(
  argument: Argument<Scope, Value>,
  label: string,
): Argument<Scope, Value> {
  return { ...argument, label };
}

/** Defines an integer argument from `min` to `max`, inclusive. */
export function wholeNumber(label: string, min: number, max: number): Argument<unknown, number> {
  return {
    label,
    read(line) {
      const value = parseWholeNumber(present(line.word(), label), label);
      if (value < min) throw new LineError(`${label} is ${value}; it must be at least ${min}`);
      if (value > max) throw new LineError(`${label} is ${value}; it must be at most ${max}`);
      return value;
    },
  };
}

/** Parses a non-negative integer. @throws LineError if the word is not one. */
export function parseWholeNumber(word: string, label: string): number {
  const value = /^\d+$/.test(word) ? Number(word) : Number.NaN;
  if (!Number.isSafeInteger(value))
    throw new LineError(`${label} must be a non-negative integer, not "${excerpt(word)}"`);
  return value;
}

/** Returns the value of a required argument. @throws UsageError if it is missing. */
export function present<Value>(value: Value | undefined, label: string): Value {
  if (value === undefined) throw new UsageError(`missing argument ${label}`);
  return value;
}
