import type { Application } from '../../../machines/replication/application/application.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { ActorSystem } from '../../durable/system/actor-system.ts';
import { type Action, actionNamed } from '../scenario/actions.ts';
import { Language, type Place } from '../scenario/language.ts';
import { ACTOR_ACTIONS, actorCommands } from './actor-commands.ts';
import { type ClusterCommands, commandsOf, readCommand, withSystem } from './cluster-commands.ts';
import { helpOf } from './help.ts';
import { isLocal } from './remedies.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';

/** Runs shell commands that are entered on the inspector page. */
export interface Prompt {
  readonly commands: readonly {
    readonly name: string;
    readonly synopsis: string;
    readonly meaning: string;
  }[];
  /**
   * Parses a line without running it. Returns its action, or else the text that answers it.
   * @throws LineError if the line is invalid.
   */
  check(line: string): { readonly action?: Action; readonly help?: string };
  /**
   * Runs a command and returns its output.
   * @param tab Each tab has its own client, and so its own transaction and locks.
   * @throws SynodError if the command fails.
   */
  run(line: string, tab?: string): Promise<string>;
}

const ENTRIES_MAX = 100;

/** Creates the inspector's prompt for a `synod start` cluster. The prompt uses its own clients. */
export function pagePrompt(cluster: AnyCluster, applications: readonly Application[] = []): Prompt {
  return promptOf(() => commandsOf(cluster, applications), cluster, isLocal(cluster) ? 'local' : 'remote');
}

/** Creates the inspector's prompt for user-defined machines. */
export function actorPrompt(system: Pick<ActorSystem, 'start' | 'get'>): Prompt {
  const create = () => withSystem('module', actorCommands, { system }, async () => ({}));
  return promptOf(create, { nodes: [] }, 'local', ACTOR_ACTIONS);
}

interface Tab {
  readonly language: Language<ShellScope, ShellOutput>;
  readonly open: () => Promise<void>;
}

function promptOf(
  create: () => ClusterCommands,
  scope: ShellScope,
  place: Place,
  actions?: readonly Action[],
): Prompt {
  const newTab = (): Tab => {
    const { protocol, commands, open } = create();
    let opening: Promise<void> | undefined;
    return {
      language: new Language(protocol, place, commands, actions),
      open() {
        // The next command tries again, because the majority may be back by then.
        opening ??= open().catch((error: unknown) => {
          opening = undefined;
          throw error;
        });
        return opening;
      },
    };
  };
  const first = newTab();
  const tabs = new Map([['', first]]);
  return {
    commands: first.language.offered.map(({ action: { name, meaning }, command: { synopsis } }) => ({
      name,
      synopsis,
      meaning,
    })),
    check(line) {
      const [word = '', topic] = line.trim().split(/\s+/);
      if (actionNamed(word)?.name === 'help') return { help: helpText(first.language, topic) };
      const action = readCommand(first.language, line, scope)?.action;
      return action === undefined ? { help: '' } : { action };
    },
    async run(line, tab = '') {
      const { language, open } = tabs.getOrInsertComputed(tab, newTab);
      const typed = readCommand(language, line, scope);
      if (typed?.action.needsNoClient !== true) await open();
      const printed: string[] = [];
      const print = (text: string): void => void printed.push(text);
      await typed?.act({
        print,
        note: print,
        isInteractive: true,
        isImmediate: true,
        entriesMax: ENTRIES_MAX,
      });
      return printed.join('\n');
    },
  };
}

function helpText(language: Language<never, never>, topic: string | undefined): string {
  if (topic === undefined || actionNamed(topic)?.name === 'help')
    return `${language.names.join(', ')}\nType help COMMAND to see its arguments and an example.`;
  return helpOf(language, topic).join('\n');
}
