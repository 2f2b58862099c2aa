import type { ActorSystem } from '../../actor-system/system/actor-system.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { Commands } from '../scenario/command.ts';
import { actorCommands } from './actor-commands.ts';
import { withCommandsOf } from './cluster-shell.ts';
import { readCommand, type ShellSystem } from './shell.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';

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
/** The page omits these commands: it has no shell to exit and shows its own help. */
const TERMINAL_ONLY_COMMANDS: readonly string[] = ['exit', 'help'];

/** Creates the inspector's prompt for a `synod start` cluster. The prompt uses its own client. */
export function pagePrompt(cluster: AnyCluster): Prompt {
  return withCommandsOf(cluster, (language, open) => promptOf(language, cluster, open));
}

/** Creates the inspector's prompt for user-defined machines. */
export function actorPrompt(system: Pick<ActorSystem, 'start' | 'get'>): Prompt {
  return promptOf(actorCommands, { nodes: [] }, async () => ({ system }));
}

function promptOf<System>(
  language: Commands<ShellScope, System & ShellOutput>,
  cluster: ShellSystem['cluster'],
  open: () => Promise<System>,
): Prompt {
  let system: Promise<System> | undefined;
  return {
    commands: Object.entries(language)
      .filter(([name]) => !TERMINAL_ONLY_COMMANDS.includes(name))
      .map(([name, { synopsis, meaning }]) => ({ name, synopsis, meaning })),
    async run(line) {
      // Parse first, so that an invalid line is reported without waiting for the client to open.
      const act = readCommand(language, line, cluster);
      system ??= open();
      const printed: string[] = [];
      await act({
        ...(await system),
        print: (text) => void printed.push(text),
        note: (text) => void printed.push(text),
        entriesMax: ENTRIES_MAX,
        exit: () => {},
      });
      return printed.join('\n');
    },
  };
}
