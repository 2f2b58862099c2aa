/* Turns typed commands into the lines of a script. */
import { isDeepStrictEqual } from 'node:util';
import { escaped, inert } from '../../../actors/support/inert.ts';
import type { Action } from '../scenario/actions.ts';
import { LineError } from '../scenario/errors.ts';
import type { AnyGrammar, ScenarioRun } from '../scenario/grammar.ts';
import { ScriptReader } from '../scenario/parse.ts';

export interface TypedCommand {
  readonly action: Action;
  /** The arguments as they were typed, and as they were understood. */
  readonly text: string;
  readonly values: readonly unknown[];
  /** Set if the command must not be repeated. */
  readonly omission?: string | undefined;
}

/** After these, the servers of the eventual store have writes to exchange. */
const SPREADING = ['set', 'del', 'join', 'restart', 'connect'];
/** These make a leader send the messages at which a crash is scheduled. */
const PROPOSING = ['set', 'del', 'execute', 'send', 'create', 'delete', 'message', 'restart', 'connect'];

/** After these commands, a later one can make a node crash. */
export const SCHEDULING: readonly string[] = ['timeBombLeader', 'crashBefore', 'crashAfter'];

export class ScriptWriter {
  readonly lines: string[] = [];
  readonly #grammar: AnyGrammar;
  readonly #reader: ScriptReader<unknown, ScenarioRun>;
  readonly #used = new Set<string>();

  constructor(grammar: AnyGrammar) {
    this.#grammar = grammar;
    this.#reader = new ScriptReader(grammar);
  }

  addLine(line: string): void {
    this.#reader.read(line);
    this.lines.push(line);
  }

  /**
   * Adds a command, or returns why a script cannot have it.
   * @param client The client that a command of a prompt stands for, where a script names one.
   */
  add(
    { action: { name }, text, values, omission }: TypedCommand,
    client: number | undefined,
  ): string | undefined {
    const command = this.#grammar.commands[name];
    if (command === undefined) return 'scripts have no such command';
    if (omission !== undefined) return omission;
    const needsClient = client !== undefined && command.synopsis.split(' ')[0] === 'c';
    let problem = 'a script cannot quote these arguments';
    for (const spelling of spellingsOf(text, values)) {
      const line = `${name}${needsClient ? ` ${client}` : ''} ${spelling}`.trim();
      if (inert(line) !== line) continue;
      try {
        if (!isDeepStrictEqual(textsOf(this.#reader.tryRead(line).values), textsOf(values))) continue;
      } catch (error) {
        if (!(error instanceof LineError)) throw error;
        if (spelling === text) problem = error.message;
        continue;
      }
      this.#append(name, line);
      return undefined;
    }
    return problem;
  }

  /** A cluster settles while a person types. Where that matters, a script has to wait for it. */
  #append(name: string, line: string): void {
    const used = this.#used.add(name);
    if (name === 'timeBombLeader' || name === 'allClear') this.#settle();
    if (name !== 'allClear') this.lines.push(line);
    const hasGossip = this.#grammar.protocol === 'eventual' && (used.has('set') || used.has('del'));
    if (hasGossip && SPREADING.includes(name)) this.#settle();
    if (
      ['paxos', 'raft'].includes(this.#grammar.protocol) &&
      SCHEDULING.some((other) => used.has(other)) &&
      PROPOSING.includes(name)
    )
      this.#settle();
  }

  #settle(): void {
    if (this.lines.at(-1) !== 'allClear') this.lines.push('allClear');
  }
}

/** Prompts and scripts quote differently, so the writer tries each spelling until the script reads the same strings. */
function spellingsOf(text: string, values: readonly unknown[]): string[] {
  if (values.some((value) => typeof value === 'object')) return [inert(text)];
  return [text, values.join(' '), values.map(String).map(quoted).join(' ')];
}

/** Writes every control character as `\uXXXX`, because only such an escape makes a script unquote a single word. */
function quoted(text: string): string {
  const isPlain = /^[^\s"]+$/.test(text) && inert(text) === text;
  return isPlain ? text : `"${inert(text.replace(/["\\]/g, '\\$&')).replaceAll('\t', escaped)}"`;
}

function textsOf(values: readonly unknown[]): unknown[] {
  return values.filter((value) => typeof value === 'string');
}
