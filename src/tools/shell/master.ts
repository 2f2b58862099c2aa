import { CLUSTER_PROTOCOL_NAMES } from '../built-in-protocols.ts';
import { bindCommand } from '../scenario/command.ts';
import { BadScenarioError, LineError, withHint } from '../scenario/errors.ts';
import type { ScenarioRun } from '../scenario/grammar.ts';
import { headingsIn } from '../scenario/headings.ts';
import { Language } from '../scenario/language.ts';
import { LineReader } from '../scenario/line-reader.ts';
import type { Placement } from '../scenario/open-cluster.ts';
import { ScriptReader } from '../scenario/parse.ts';
import { type Dialect, dialectOf } from '../scenario/scenario.ts';
import { loadUserCode, NO_USER_CODE, type UserCode } from '../scenario/user-code.ts';
import { CommandRecording } from './command-recording.ts';
import { controlCommands } from './control-commands.ts';
import { type Interpreter, type LineContext, type Suggestions, untilAborted } from './shell.ts';

/** Relative paths in directives then start in the working directory. */
const FILE = '<prompt>';

/** What the codes in the output of a script mean. */
const CODES: Readonly<Record<string, string>> = {
  ERR_ACTOR: 'the actor does not exist',
  ERR_CONN: 'no server could respond. Use restart, connect or pass',
  ERR_DEP: 'the server lacks a write that this client has read or made. Use allClear, connect or move',
  ERR_KEY: 'the key has no value',
  UNKNOWN: 'no leader has responded, so the transaction may or may not be committed',
};

export interface MasterOptions extends Omit<Placement, 'dataDir'> {
  /** Takes precedence over a directive and over the first command. */
  readonly protocol: string | undefined;
  /** The URL of a module, which takes precedence over a directive. */
  readonly application?: string | undefined;
}

/** A script that is being typed. */
interface OpenScript {
  readonly dialect: Dialect;
  readonly reader: ScriptReader<unknown, ScenarioRun>;
  readonly recording: CommandRecording;
}

/** Runs the commands of a script as they are typed. Its first command that succeeds fixes the protocol. */
export class Master implements Interpreter, AsyncDisposable {
  readonly #options: MasterOptions;
  /** The comments before the first command, which may be directives. The latest comes first, and so takes precedence. */
  #headings: readonly string[] = [];
  #running: { readonly script: OpenScript; readonly run: ScenarioRun; close(): Promise<void> } | undefined;
  /** Receives the output of the current line. */
  #context: LineContext | undefined;
  #hasAnswered = false;
  #code: UserCode;

  /** @param code What the options name. */
  constructor(options: MasterOptions, code = NO_USER_CODE) {
    this.#options = options;
    this.#code = code;
  }

  get greeting(): string {
    const hint = this.#options.protocol === undefined ? '; begin with "# protocol: NAME" for another' : '';
    return `type a scenario, and each command runs immediately\nthe protocol is ${this.#scriptFor('').dialect.protocol}${hint}`;
  }

  get suggestions(): Suggestions {
    const { language } = this;
    if (language.protocol === 'eventual')
      return [
        ['join 0', 'start server 0'],
        ['move 5 0', 'connect client 5 to it'],
        ['set 5 colour blue', 'let that client store a value'],
      ];
    const names = language.protocol === 'module' ? ['start', 'crash', 'save'] : ['start', 'set', 'save'];
    return names
      .map((name) => language.find(name))
      .map(({ action, command }) => [`${action.name} ${command.example}`, action.meaning]);
  }

  get language(): Language<never, never> {
    return languageOf(this.#scriptFor(''));
  }

  async run(source: string, context: LineContext): Promise<void> {
    const line = new LineReader(source);
    const word = line.word();
    if (word === undefined) return;
    if (word.startsWith('#')) return this.#readComment(source, context);
    const script = this.#scriptFor(source);
    const language = languageOf(script);
    const { action, command } = language.find(word);
    const control = controlCommands(script.recording)[action.name];
    if (control !== undefined)
      return bindCommand(word, control, line, undefined).act({ ...context, language });
    const { values, act } = withHint(
      () => script.reader.tryRead(source),
      command.example && `An example is "${action.name} ${command.example}"`,
    );
    const typed = { action, text: line.text() ?? '', values };
    this.#context = context;
    this.#hasAnswered = false;
    try {
      if (this.#running === undefined) await this.#begin(script, act);
      else await untilAborted(act(this.#running.run), context.signal);
    } catch (error) {
      script.recording.record({ ...typed, omission: 'it has not succeeded' });
      throw error;
    }
    script.recording.record(typed);
    if (!this.#hasAnswered) context.note('done');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running?.close();
  }

  /** Runs the first command. Ctrl-C does not end this wait, because no other command could use a half-started cluster. */
  async #begin(script: OpenScript, act: (run: ScenarioRun) => void | Promise<void>): Promise<void> {
    const closing = new AbortController();
    const run = script.dialect.grammar.open({
      ...this.#options,
      signal: AbortSignal.any([closing.signal, this.#options.signal ?? closing.signal]),
      print: (line) => this.#print(line),
      note: (line) => this.#context!.note(line),
    });
    const close = async (): Promise<void> => {
      closing.abort();
      await run[Symbol.asyncDispose]();
    };
    try {
      await act(run);
    } catch (error) {
      await close();
      throw error;
    }
    this.#running = { script, run, close };
  }

  #print(line: string): void {
    const { print, note } = this.#context!;
    const code = line.slice(line.lastIndexOf(':') + 1);
    this.#hasAnswered = true;
    print(line);
    if (Object.hasOwn(CODES, code)) note(CODES[code]!);
  }

  async #readComment(source: string, { note }: LineContext): Promise<void> {
    const before = this.#scriptFor('').dialect;
    const headings = [source, ...this.#headings];
    const { doubts, named } = headingsIn(source);
    if (doubts[0] !== undefined) throw new LineError(doubts[0].what);
    if (named.size === 0) return;
    if (this.#running !== undefined)
      throw new LineError(
        `the cluster already runs ${before.protocol}. Exit to choose another protocol or application`,
      );
    const code = await loadUserCode(FILE, headings.join('\n'), this.#options).catch(asLineError);
    const dialect = this.#dialectOf(headings, code);
    const doubt = dialect.doubts.find(({ line }) => line === 1);
    if (doubt !== undefined) throw new LineError(doubt.what);
    this.#headings = headings;
    this.#code = code;
    if (named.has('application'))
      note(`execute and query call ${code.user.applications.map(({ name }) => name).join(', ')}`);
    else note(`the protocol is ${moduleOf(dialect) ?? dialect.grammar.protocol}`);
  }

  /** Returns the running script, or else the one that a line would begin. */
  #scriptFor(source: string): OpenScript {
    if (this.#running !== undefined) return this.#running.script;
    const dialect = this.#dialectOf([...this.#headings, source], this.#code);
    const recording = new CommandRecording({
      protocol: dialect.grammar.protocol,
      module: moduleOf(dialect),
      application: this.#code.user.module,
    });
    return { dialect, reader: new ScriptReader(dialect.grammar), recording };
  }

  #dialectOf(lines: readonly string[], code: UserCode): Dialect {
    try {
      return dialectOf(FILE, lines.join('\n'), this.#options.protocol, code);
    } catch (error) {
      return asLineError(error);
    }
  }
}

function asLineError(error: unknown): never {
  throw error instanceof BadScenarioError ? new LineError(error.mistakes[0]!.what) : error;
}

/** Returns undefined for a built-in protocol. */
function moduleOf({ protocol }: Dialect): string | undefined {
  return CLUSTER_PROTOCOL_NAMES.some((name) => name === protocol) ? undefined : protocol;
}

function languageOf({ dialect: { grammar }, recording }: OpenScript): Language<never, never> {
  return new Language<never, never>(grammar.protocol, 'master', {
    ...grammar.commands,
    ...controlCommands(recording),
  });
}
