import { nearestName } from '../../../actors/support/wording.ts';
import { excerpt } from '../../support/text.ts';
import { ACTIONS, type Action, actionNamed, type ProtocolKind } from './actions.ts';
import type { Command, Commands } from './command.ts';
import { LineError } from './errors.ts';

/** Where commands are read: in a script, at the prompt of `synod run`, or at that of a local or a remote cluster. */
export type Place = 'script' | 'master' | 'local' | 'remote';

export interface Entry<Scope, Run> {
  readonly action: Action;
  readonly command: Command<Scope, Run>;
}

const LIST = new Intl.ListFormat('en-GB');

/** Finds the commands of one place and protocol by the names in `actions.ts`, and explains those that it lacks. */
export class Language<Scope, Run> {
  readonly protocol: ProtocolKind;
  readonly place: Place;
  /** The commands that this place can carry out, in the order of the help. */
  readonly offered: readonly Entry<Scope, Run>[];
  /** By each name and alias in lower case. It also has the commands that are accepted, but whose cluster rejects them. */
  readonly #byWord = new Map<string, Entry<Scope, Run>>();
  readonly #actions: readonly Action[];

  constructor(protocol: ProtocolKind, place: Place, commands: Commands<Scope, Run>, actions = ACTIONS) {
    this.protocol = protocol;
    this.place = place;
    this.#actions = actions;
    const entries = actions.flatMap((action) =>
      commands[action.name] ? { action, command: commands[action.name]! } : [],
    );
    this.offered = entries.filter(({ action }) => this.obstacleTo(action) === undefined);
    for (const entry of entries)
      for (const alias of entry.action.aliases ?? []) this.#byWord.set(alias.toLowerCase(), entry);
    for (const entry of entries) this.#byWord.set(entry.action.name.toLowerCase(), entry);
  }

  get names(): string[] {
    return this.offered.map(({ action }) => action.name);
  }

  /** The names and the aliases. */
  get words(): string[] {
    return this.offered.flatMap(({ action }) => [action.name, ...this.aliasesOf(action)]);
  }

  /** Explains an alias that is a command of its own in other protocols. Returns '' for any other command. */
  otherMeaningOf(word: string): string {
    const { action } = this.find(word);
    const other = actionNamed(word, this.#actions)!;
    if (other === action) return '';
    return `Here, ${other.name} means ${action.name}. Only in ${LIST.format(other.prompts)} does it ${other.meaning}`;
  }

  /** Returns the aliases that mean an action here. */
  aliasesOf(action: Action): string[] {
    return action.aliases?.filter((alias) => this.#byWord.get(alias.toLowerCase())?.action === action) ?? [];
  }

  /** @throws LineError if the word is no command here. */
  find(word: string): Entry<Scope, Run> {
    const entry = this.#byWord.get(word.toLowerCase());
    if (entry !== undefined) return entry;
    const action = actionNamed(word, this.#actions);
    if (action === undefined)
      throw new LineError(`unknown command "${excerpt(word)}". ${this.#suggestionFor(word)}`);
    const isScripted = this.place === 'script' || this.place === 'master';
    const elsewhere =
      isScripted || action.prompts.includes(this.protocol)
        ? 'at the prompt of `npx synod start`'
        : 'in scripts, and at the prompt of `npx synod run`';
    throw new LineError(
      this.obstacleTo(action) ?? `${action.name} is not available here. It works ${elsewhere}`,
    );
  }

  /** Returns why this kind of cluster cannot carry out an action, if so. */
  obstacleTo({ name, prompts, scripts, remotely }: Action): string | undefined {
    const protocols = [...new Set([...prompts, ...scripts])];
    if (!protocols.includes(this.protocol)) {
      const choice = protocols[0] === 'module' ? 'FILE' : protocols[0];
      const staysScripted = this.place === 'master' && scripts.length > 0;
      const program = staysScripted || prompts.length === 0 ? 'run' : 'start';
      const remedy =
        this.place === 'script' && scripts.length > 0
          ? `Begin the script with "# protocol: ${choice}"`
          : `To try it, run \`npx synod ${program} --protocol ${choice}\``;
      return `${name} is a command of ${LIST.format(protocols.map(titleOf))}, not of ${titleOf(this.protocol)}. ${remedy}`;
    }
    if (this.place !== 'remote' || remotely === undefined) return undefined;
    return `${name} is not possible here, because the nodes run in other processes. ${remotely}. \`npx synod start\` has this command`;
  }

  #suggestionFor(word: string): string {
    const nearest = nearestWord(
      word,
      this.words.filter((known) => known.length > 1),
    );
    if (nearest !== undefined) return `Did you mean ${this.find(nearest).action.name}?`;
    return this.place === 'script'
      ? `Use one of ${this.names.sort().join(', ')}`
      : 'Type help to list the commands';
  }
}

/** Returns the word that a typo probably means. */
export function nearestWord(word: string, words: readonly string[]): string | undefined {
  // The distances would take long to compute for a whole line of garbage.
  const typed = excerpt(word).toLowerCase();
  return (
    words.find((known) => lettersOf(known) === lettersOf(typed)) ??
    words.find((known) => typed.length > 2 && known.toLowerCase().startsWith(typed)) ??
    nearestName(typed, words)
  );
}

/** Swapped letters are the most common typo, but count as two edits, which is too many for a short name. */
function lettersOf(word: string): string {
  return [...word.toLowerCase()].sort().join('');
}

function titleOf(protocol: ProtocolKind): string {
  return protocol === 'module' ? 'your own protocols' : protocol;
}
