import { linesOf } from '../../support/text.ts';
import { type Act, type Bound, bindCommand } from './command.ts';
import { BadScenarioError, type CommandLine, LineError, type Mistake } from './errors.ts';
import type { Environment, Grammar, ScenarioRun } from './grammar.ts';
import { Language } from './language.ts';
import { LineReader } from './line-reader.ts';

/** A parsed script command that is ready to run. */
export interface Step {
  /** The 1-based line number. */
  readonly line: number;
  readonly source: string;
  /** Runs the command. Returns no promise if the next line need not wait. */
  act(): void | Promise<void>;
}

/** The steps of a script, bound to the state of one run. */
export interface OpenScript {
  readonly run: ScenarioRun;
  readonly steps: readonly Step[];
}

/** A fully validated script. */
export interface Script {
  /** Prepares a run without starting any servers. */
  open(environment: Environment): OpenScript;
}

/** Returns the lines that contain commands, skipping blank lines and comments. */
export function commandLines(content: string): CommandLine[] {
  return linesOf(content)
    .map((source, index) => ({ line: index + 1, source: source.trim() }))
    .filter(({ source }) => source !== '' && !source.startsWith('#'));
}

/**
 * Parses and validates a whole script.
 * @param doubts The comments that look like directives but have no effect.
 * @throws BadScenarioError listing those, and every invalid line.
 */
export function parseScript<Scope, Run extends ScenarioRun>(
  grammar: Grammar<Scope, Run>,
  file: string,
  content: string,
  doubts: readonly Mistake[] = [],
): Script {
  const reader = new ScriptReader(grammar);
  const bound = bindLines(file, content, (source) => reader.read(source), doubts);
  return {
    open(environment) {
      const run = grammar.open(environment);
      return { run, steps: bound.map(({ line, source, act }) => ({ line, source, act: () => act(run) })) };
    },
  };
}

/** A valid command. */
export interface BoundLine<Run> extends CommandLine {
  readonly act: Act<Run>;
}

/** Reads each command of a script. @throws BadScenarioError listing the doubts, and every line for which `read` throws. */
export function bindLines<Run>(
  file: string,
  content: string,
  read: (source: string) => Bound<Run>,
  doubts: readonly Mistake[] = [],
): BoundLine<Run>[] {
  const mistakes = [...doubts];
  const bound: BoundLine<Run>[] = [];
  for (const { line, source } of commandLines(content)) {
    try {
      bound.push({ line, source, act: read(source).act });
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      mistakes.push({ line, what: error.message });
    }
  }
  if (mistakes.length > 0) throw new BadScenarioError(file, mistakes);
  return bound;
}

/** Reads the commands of a script in order, and checks each against the declarations of the earlier ones. */
export class ScriptReader<Scope, Run extends ScenarioRun> {
  readonly #grammar: Grammar<Scope, Run>;
  readonly #language: Language<Scope, Run>;
  #scope: Scope;

  constructor(grammar: Grammar<Scope, Run>) {
    this.#grammar = grammar;
    this.#language = new Language(grammar.protocol, 'script', grammar.commands);
    this.#scope = grammar.scope();
  }

  /**
   * An invalid line keeps what it has declared, so that one mistake does not invalidate the rest of a file.
   * @throws LineError if the line is invalid.
   */
  read(source: string): Bound<Run> {
    const reader = new LineReader(source);
    const word = reader.word() ?? '';
    const { action, command } = this.#language.find(word);
    this.#grammar.allow(this.#scope, action.name);
    return bindCommand(word, command, reader, this.#scope);
  }

  /** Like {@link read}, but an invalid line has no effect. */
  tryRead(source: string): Bound<Run> {
    const before = this.#grammar.scope(this.#scope);
    try {
      return this.read(source);
    } catch (error) {
      this.#scope = before;
      throw error;
    }
  }
}
