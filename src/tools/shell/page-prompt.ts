import type { Application } from '../../../machines/replication/application/application.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { ActorSystem } from '../../durable/system/actor-system.ts';
import { type Action, actionNamed } from '../scenario/actions.ts';
import { Language, type Place } from '../scenario/language.ts';
import { ACTOR_ACTIONS, actorCommands } from './actor-commands.ts';
import { type ClusterCommands, commandsOf, readCommand, withSystem } from './cluster-commands.ts';
import { isLocal } from './remedies.ts';
import type { ShellScope } from './shell-language.ts';

/** Runs shell commands that are entered on the inspector page. */
export interface Prompt {
  readonly commands: readonly {
    readonly name: string;
    readonly synopsis: string;
    readonly meaning: string;
  }[];
  /** Runs a command and returns its output. @throws SynodError if the command fails. */
  run(line: string): Promise<string>;
}

const ENTRIES_MAX = 100;

/** Creates the inspector's prompt for a `synod start` cluster. The prompt uses its own client. */
export function pagePrompt(cluster: AnyCluster, applications: readonly Application[] = []): Prompt {
  return promptOf(commandsOf(cluster, applications), cluster, isLocal(cluster) ? 'local' : 'remote');
}

/** Creates the inspector's prompt for user-defined machines. */
export function actorPrompt(system: Pick<ActorSystem, 'start' | 'get'>): Prompt {
  return promptOf(
    withSystem('module', actorCommands, async () => ({ system })),
    { nodes: [] },
    'local',
    ACTOR_ACTIONS,
  );
}

function promptOf(
  { protocol, commands, open }: ClusterCommands,
  scope: ShellScope,
  place: Place,
  actions?: readonly Action[],
): Prompt {
  const language = new Language(protocol, place, commands, actions);
  let opened: Promise<void> | undefined;
  return {
    commands: language.offered.map(({ action: { name, meaning }, command: { synopsis } }) => ({
      name,
      synopsis,
      meaning,
    })),
    async run(line) {
      if (actionNamed(line.trim())?.name === 'help') return language.names.join(', ');
      // Parse first, so that an invalid line is reported without waiting for the client to open.
      const typed = readCommand(language, line, scope);
      opened ??= open();
      await opened;
      const printed: string[] = [];
      const print = (text: string): void => void printed.push(text);
      await typed?.act({ print, note: print, isInteractive: true, entriesMax: ENTRIES_MAX });
      return printed.join('\n');
    },
  };
}
