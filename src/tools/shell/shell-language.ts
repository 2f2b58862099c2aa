import Table from 'cli-table3';
import type { Cluster } from '../../cluster/cluster.ts';
import {
  type Argument,
  type Command,
  type Commands,
  command,
  parseWholeNumber,
  present,
} from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';

/** The output and control functions that are available to every shell command. */
export interface ShellOutput {
  /** Prints a result. */
  print(line: string): void;
  /** Prints an informational message on a terminal. Does nothing if the shell is used through a pipe. */
  note(line: string): void;
  /** Maximum number of store entries that one command prints. Unlimited through a pipe. */
  readonly entriesMax: number;
  /** Exits the shell after this command. */
  exit(): void;
}

/** The node ids that arguments are validated against. */
export interface ShellScope {
  readonly nodes: readonly number[];
}

/** An argument that names an existing node. */
export const node: Argument<ShellScope, number> = {
  label: 'N',
  read(line, { nodes }) {
    const id = parseWholeNumber(present(line.word(), 'N'), 'N');
    if (!nodes.includes(id)) throw new LineError(`there is no node ${id}; the nodes are ${nodes.join(', ')}`);
    return id;
  },
};
const nodeA: Argument<ShellScope, number> = { ...node, label: 'A' };
const nodeB: Argument<ShellScope, number> = { ...node, label: 'B' };

/** Adds `help` and `exit` to a command table. */
export function withHelpAndExit<Session extends ShellOutput>(
  commands: Commands<ShellScope, Session>,
): Commands<ShellScope, Session> {
  const plain = command<ShellScope, Session, []>;
  const all: Record<string, Command<ShellScope, Session>> = {
    ...commands,
    help: plain({
      arguments: [],
      meaning: 'show this list',
      act: ({ print }) => print(helpText(all)),
    }),
    exit: plain({ arguments: [], meaning: 'exit the shell', act: (session) => session.exit() }),
  };
  return all;
}

/** Adds `inspect` to a command table that already has `help` and `exit`. */
export function withInspect<Session extends ShellOutput>(
  { help: _, exit: __, ...commands }: Commands<ShellScope, Session>,
  open: () => Promise<string>,
): Commands<ShellScope, Session> {
  const inspect = command<ShellScope, Session, []>({
    arguments: [],
    meaning: 'open the inspector, and print its URL',
    act: async ({ print }) => print(await open()),
  });
  return withHelpAndExit({ ...commands, inspect });
}

/** Defines a command that cuts or restores the link between two nodes. `act` returns the message to show. */
export function linkCommand<Session extends ShellOutput>(
  meaning: string,
  act: (session: Session, a: number, b: number) => Promise<string>,
): Command<ShellScope, Session> {
  return command<ShellScope, Session, [number, number]>({
    arguments: [nodeA, nodeB],
    meaning,
    async act(session, a, b) {
      if (a === b) throw new LineError(`cannot link node ${a} to itself`);
      session.note(await act(session, a, b));
    },
  });
}

export const failCommand = command<
  ShellScope,
  ShellOutput & { readonly cluster: Pick<Cluster, 'fail' | 'isUp'> },
  [number]
>({
  arguments: [node],
  meaning: "end a node's thread as a bug would; its watchdog restarts it",
  async act({ cluster, note }, id) {
    await cluster.fail(id);
    note(cluster.isUp(id) ? `the watchdog has restarted node ${id}` : `node ${id} stays down`);
  },
});

/**
 * Returns the `crash`, `fail`, `restart`, `disconnect` and `connect` commands. `afterCrash` describes the effect of a crash, and
 * `afterDisconnect` returns a suffix for the message about a cut link.
 */
export function faultCommands<
  Session extends ShellOutput & {
    readonly cluster: Pick<Cluster, 'crash' | 'fail' | 'isUp' | 'restart' | 'disconnect' | 'connect'>;
  },
>(
  afterCrash: (id: number, cluster: Session['cluster']) => string,
  afterDisconnect: (cluster: Session['cluster']) => string = () => '',
): Commands<ShellScope, Session> {
  const nodeCommand = command<ShellScope, Session, [number]>;
  return {
    crash: nodeCommand({
      arguments: [node],
      meaning: 'crash a node immediately',
      async act({ cluster, note }, id) {
        await cluster.crash(id);
        note(afterCrash(id, cluster));
      },
    }),
    fail: failCommand,
    restart: nodeCommand({
      arguments: [node],
      meaning: 'restart a node from its disk',
      async act({ cluster, note }, id) {
        await cluster.restart(id);
        note(`node ${id} is up`);
      },
    }),
    disconnect: linkCommand<Session>('cut the link between two nodes', async ({ cluster }, a, b) => {
      await cluster.disconnect(a, b);
      return `${a} and ${b} are disconnected${afterDisconnect(cluster)}`;
    }),
    connect: linkCommand<Session>('restore the link between two nodes', async ({ cluster }, a, b) => {
      await cluster.connect(a, b);
      return `${a} and ${b} are connected`;
    }),
  };
}

/** Prints a table with one row per node, followed by the links that are cut. */
export function printStatus(
  { print }: Pick<ShellOutput, 'print'>,
  head: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  cut: readonly (readonly [number, number])[],
): void {
  const table = new Table({ head: [...head], style: { head: [], border: [] } });
  for (const row of rows) table.push([...row]);
  print(table.toString());
  if (cut.length > 0) print(`cut: ${cut.map(([a, b]) => `${a}-${b}`).join(' ')}`);
}

function helpText<Session>(commands: Commands<ShellScope, Session>): string {
  const rows = Object.entries(commands).map(
    ([name, { synopsis, meaning }]) => [`${name} ${synopsis}`, meaning] as const,
  );
  const width = Math.max(...rows.map(([usage]) => usage.length));
  return rows.map(([usage, meaning]) => `${usage.padEnd(width)}  ${meaning}`).join('\n');
}
