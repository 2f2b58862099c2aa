import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { NodeDownError } from '../../errors.ts';
import { excerpt } from '../../support/text.ts';
import type { CrashMoment } from '../scenario/chat/fault-arguments.ts';
import { type Argument, type Command, type Commands, command, present } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import { printStatus, statusOf } from './status.ts';

/** The output functions that are available to every shell command. */
export interface ShellOutput {
  /** Prints one line of a result. */
  print(line: string): void;
  /** Prints an informational message on a terminal. Does nothing if the shell is used through a pipe. */
  note(line: string): void;
  /** Whether a person reads the output. Results are then in words, and otherwise in a form for programs. */
  readonly isInteractive: boolean;
  /** Maximum number of store entries that one command prints. Unlimited through a pipe. */
  readonly entriesMax: number;
}

/** The node ids that arguments are validated against. */
export interface ShellScope {
  readonly nodes: readonly number[];
}

/** An argument that names an existing node. */
export const node: Argument<ShellScope, number> = {
  label: 'N',
  read(line, { nodes }) {
    const word = present(line.word(), 'N');
    if (!/^\d+$/.test(word))
      throw new LineError(
        `"${excerpt(word)}" is not the number of a node; \`status\` lists the nodes and their roles`,
      );
    const id = Number(word);
    if (!nodes.includes(id)) throw new LineError(`there is no node ${id}; the nodes are ${nodes.join(', ')}`);
    return id;
  },
};
const nodeA: Argument<ShellScope, number> = { ...node, label: 'A' };
const nodeB: Argument<ShellScope, number> = { ...node, label: 'B' };

/** Defines a command that cuts or restores the link between two nodes. `act` returns the message to show. */
function linkCommand<Session extends ShellOutput>(
  act: (session: Session, a: number, b: number) => Promise<string>,
): Command<ShellScope, Session> {
  return command<ShellScope, Session, [number, number]>({
    arguments: [nodeA, nodeB],
    example: '0 1',
    async act(session, a, b) {
      if (a === b) throw new LineError(`cannot link node ${a} to itself`);
      session.note(await act(session, a, b));
    },
  });
}

const failCommand = command<
  ShellScope,
  ShellOutput & { readonly cluster: Pick<Cluster, 'fail' | 'isUp'> },
  [number]
>({
  arguments: [node],
  example: '1',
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
  afterCrash: (id: number, session: Session) => string,
  afterDisconnect: (cluster: Session['cluster']) => string = () => '',
): Commands<ShellScope, Session> {
  const nodeCommand = command<ShellScope, Session, [number]>;
  return {
    crash: nodeCommand({
      arguments: [node],
      example: '1',
      async act(session, id) {
        await session.cluster.crash(id);
        session.note(afterCrash(id, session));
      },
    }),
    fail: failCommand,
    restart: nodeCommand({
      arguments: [node],
      example: '1',
      async act({ cluster, note }, id) {
        const wasUp = cluster.isUp(id);
        await cluster.restart(id);
        note(wasUp ? `node ${id} was already up` : `node ${id} is up`);
      },
    }),
    disconnect: linkCommand<Session>(async ({ cluster }, a, b) => {
      await cluster.disconnect(a, b);
      return `${a} and ${b} are disconnected${afterDisconnect(cluster)}`;
    }),
    connect: linkCommand<Session>(async ({ cluster }, a, b) => {
      await cluster.connect(a, b);
      return `${a} and ${b} are connected`;
    }),
  };
}

/** @param details Explains the columns. */
export function statusCommand(
  details: string,
): Command<ShellScope, ShellOutput & { readonly cluster: AnyCluster }> {
  return command({
    arguments: [],
    details,
    async act({ cluster, print, note, isInteractive }) {
      printStatus(await statusOf(cluster), print, isInteractive);
      note('`help status` explains the columns');
    },
  });
}

export function requireUp(cluster: Pick<Cluster, 'isUp'>, id: number): void {
  if (!cluster.isUp(id)) throw new NodeDownError(String(id));
}

export async function scheduleCrash<Type extends string>(
  {
    cluster,
    note,
  }: ShellOutput & {
    readonly cluster: Pick<Cluster, 'settled' | 'isUp'> &
      Record<CrashMoment, (node: number, type: Type) => void>;
  },
  moment: CrashMoment,
  id: number,
  type: Type,
): Promise<void> {
  // The messages of earlier commands must not count.
  await cluster.settled();
  requireUp(cluster, id);
  cluster[moment](id, type);
  note(
    `node ${id} will crash ${moment === 'crashBefore' ? 'before' : 'after'} it sends ${type}; a set makes the nodes send messages`,
  );
}
