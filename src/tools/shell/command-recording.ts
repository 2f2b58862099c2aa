import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, extname, isAbsolute, relative, resolve, sep } from 'node:path';
import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import { pathOf } from '../../../actors/support/module-files.ts';
import { excerpt, shellQuoted } from '../../support/text.ts';
import type { ProtocolKind } from '../scenario/actions.ts';
import { LineError } from '../scenario/errors.ts';
import { compareLines, expectedLines } from '../scenario/output/compare.ts';
import { commandLines } from '../scenario/parse.ts';
import { dialectOf, parseScenario, type Scenario } from '../scenario/scenario.ts';
import { loadUserCode, type UserCode } from '../scenario/user-code.ts';
import { ScriptWriter, type TypedCommand } from './script-writer.ts';
import type { LineContext } from './shell.ts';

/** A pipe can bring any amount of commands, and a recording keeps them in memory. */
const LIMITS = { commands: 100_000, characters: 32 * 1024 * 1024 };
const OMISSIONS_SHOWN_MAX = 20;

/** Scripts lack these commands, which change the leader or the members. */
const CHANGING = ['add', 'fail', 'remove', 'replace', 'transfer'];

export interface CommandRecordingOptions {
  readonly protocol: ProtocolKind;
  /** The path or URL of a user's protocol or variant. */
  readonly module: string | undefined;
  /** The URL of the module with a user's applications. */
  readonly application?: string | undefined;
  /** The nodes that were running before the first command. Undefined if the commands are a script's, which starts its own. */
  readonly nodes?: readonly number[];
}

class NotSavedError extends SynodError {
  constructor(problem: string) {
    super('SYNOD_NOT_SAVED', `nothing was saved: ${problem}`);
  }
}

/** Remembers the commands that were typed at a prompt, and saves them as a scenario. */
export class CommandRecording {
  readonly #options: CommandRecordingOptions;
  readonly #commands: TypedCommand[] = [];
  #characters = 0;

  constructor(options: CommandRecordingOptions) {
    this.#options = options;
  }

  get #isTooLong(): boolean {
    return this.#commands.length > LIMITS.commands || this.#characters > LIMITS.characters;
  }

  record(command: TypedCommand): void {
    if (this.#isTooLong) return;
    this.#characters += command.text.length;
    this.#commands.push(command);
  }

  /** Writes `NAME.test` and `NAME.sol`, or neither. */
  async save(name: string, { note, warn, signal }: LineContext): Promise<void> {
    const file = scriptFileOf(name);
    const solution = file.replace(/\.test$/, '.sol');
    const existing = [file, solution].find((path) => existsSync(path));
    if (existing !== undefined) throw new NotSavedError(`${existing} already exists. Choose another name`);
    if (this.#commands.length === 0)
      throw new NotSavedError('no command has run yet. Type some, and save again');
    if (this.#isTooLong)
      throw new NotSavedError(
        'there are more than 100,000 commands, or more than 32 MiB of them. Write a script instead',
      );
    const headings = headingsOf(this.#options, file);
    const code = await loadUserCode(file, headings.join('\n'), {});
    const { script, omissions } = this.#scriptFor(file, headings, code);
    if (commandLines(script).length === 0)
      throw new NotSavedError('a script can repeat none of these commands. Type others, and save again');
    const scenario = parseScenario(file, script, undefined, code);
    note('running the scenario on a new, empty cluster');
    const output = (await outputOf(scenario, signal)).map((line) => `${inert(line)}\n`).join('');
    const differences = compareLines(expectedLines(output), await outputOf(scenario, signal));
    signal.throwIfAborted();
    writeBoth([file, script], [solution, output]);
    for (const omission of omissions.slice(0, OMISSIONS_SHOWN_MAX)) warn(omission);
    if (omissions.length > OMISSIONS_SHOWN_MAX)
      warn(`left out ${omissions.length - OMISSIONS_SHOWN_MAX} more, which the script has as comments`);
    const changing = CHANGING.filter((other) => this.#commands.some(({ action }) => action.name === other));
    if (changing.length > 0)
      warn(
        `without ${changing.join(' and ')}, the results can differ from those that you have seen. Read ${solution}`,
      );
    if (differences !== undefined)
      warn(
        'a second run printed other lines, so the output depends on timing or chance. Edit the script before you use it as a test',
      );
    note(`saved ${file}, and its output in ${solution}`);
    note(`to check it: npx synod run ${shellQuoted(file)} --expect ${shellQuoted(solution)}`);
  }

  #scriptFor(
    file: string,
    headings: readonly string[],
    code: UserCode,
  ): { readonly script: string; readonly omissions: readonly string[] } {
    const writer = new ScriptWriter(dialectOf(file, headings.join('\n'), undefined, code).grammar);
    const { client, lines } = this.#opening();
    for (const line of lines) writer.addLine(line);
    const omissions = new Set<string>();
    for (const command of this.#commands) {
      const reason = writer.add(command, client);
      if (reason === undefined) continue;
      const omission = `left out \`${excerpt(`${command.action.name} ${command.text}`.trim())}\`: ${reason}`;
      omissions.add(omission);
      writer.lines.push(`# ${omission}`);
    }
    return {
      script: `${[...headings, ...writer.lines].join('\n')}\n`,
      omissions: [...omissions],
    };
  }

  /** Returns the lines that start a cluster like that of the prompt, and the client that stands for the prompt. */
  #opening(): { readonly client?: number; readonly lines: readonly string[] } {
    const { protocol, nodes } = this.#options;
    if (nodes === undefined) return { lines: [] };
    if (protocol === 'module') return { lines: [`start ${nodes.length}`] };
    if (protocol === 'paxos' || protocol === 'raft') return { client: 0, lines: [`start ${nodes.length} 1`] };
    if (protocol !== 'eventual') return { client: 0, lines: [`start ${nodes.length - 1} 1`] };
    // Servers and clients share their numbers.
    const joined = this.#commands.flatMap(({ action, values }) =>
      action.name === 'join' ? (values[0] as number) : [],
    );
    const client = Math.max(...new Set([99, ...nodes, ...joined])) + 1;
    return { client, lines: [...nodes.map((node) => `join ${node}`), `move ${client} ${nodes[0]}`] };
  }
}

function scriptFileOf(name: string): string {
  const path = name.replace(/^~(?=[\\/])/, homedir);
  if (extname(path) === '.test') return path;
  if (/(?:^|[\\/])[^\\/.]+$/.test(path)) return `${path}.test`;
  throw new LineError('the name of a scenario ends with .test, as in "save experiment.test"');
}

function headingsOf({ protocol, module, application }: CommandRecordingOptions, file: string): string[] {
  const pathTo = (target: string): string => {
    const path = relative(dirname(file), pathOf(target) ?? resolve(target));
    const prefix = isAbsolute(path) || path.startsWith(`..${sep}`) ? '' : './';
    return prefix + path.replaceAll(sep, '/');
  };
  return [
    `# protocol: ${module === undefined ? protocol : pathTo(module)}`,
    ...(application === undefined ? [] : [`# application: ${pathTo(application)}`]),
  ];
}

async function outputOf(scenario: Scenario, signal: AbortSignal): Promise<string[]> {
  const printed: string[] = [];
  try {
    await scenario.run({ signal, print: (line) => void printed.push(line) });
  } catch (error) {
    if (error instanceof SynodError)
      throw new NotSavedError(`the scenario fails on a new cluster: ${error.message}`);
    throw error;
  }
  return printed;
}

/** Another process may have created a file while the scenario was running, so each is opened exclusively. */
function writeBoth(...files: readonly (readonly [path: string, text: string])[]): void {
  const created: string[] = [];
  try {
    for (const [path, text] of files) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, '', { flag: 'wx' });
      created.push(path);
      writeFileSync(path, text);
    }
  } catch (error) {
    for (const path of created) rmSync(path, { force: true });
    throw new NotSavedError(`${(error as Error).message}. Choose another file`);
  }
}
