import { SynodError } from '../../../actors/support/errors.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { ChatStatus } from '../../applications/chat-service/chat-status.ts';
import { chatServiceThrough } from '../../applications/chat-service/client.ts';
import { openChatroom } from '../../applications/chatroom/client.ts';
import { openKeyValueStore } from '../../applications/key-value-store/client.ts';
import { openLocks } from '../../applications/locks/client.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import { nameOfChoice } from '../built-in-protocols.ts';
import type { ProtocolKind } from '../scenario/actions.ts';
import { TypedLocks } from '../scenario/chat/typed-locks.ts';
import type { Commands } from '../scenario/command.ts';
import { type Bound, bindCommand, runningOn } from '../scenario/command.ts';
import { LineError, withHint } from '../scenario/errors.ts';
import type { Language } from '../scenario/language.ts';
import { LineReader } from '../scenario/line-reader.ts';
import { eventualCommands } from './eventual-commands.ts';
import { programCommands } from './program-commands.ts';
import { reworded } from './remedies.ts';
import type { TypedCommand } from './script-writer.ts';
import { type ReplicationSystem, shellCommands } from './shell-commands.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';
import { transactionCommands } from './transaction-commands.ts';

/** The shell's name in the chat room, and as the holder of a lock. */
const SENDER = 'shell';

/** The commands of a cluster's prompt, and the clients that they share. */
export interface ClusterCommands {
  readonly protocol: ProtocolKind;
  readonly commands: Commands<ShellScope, ShellOutput>;
  /** Creates the clients. Call it before the first command that needs one. */
  open(): Promise<void>;
}

export function commandsOf(cluster: AnyCluster, applications: readonly Application[] = []): ClusterCommands {
  if (cluster instanceof Cluster)
    return withSystem(cluster.protocol, shellCommands(cluster.protocol, applications), { cluster }, () =>
      replicationClients(cluster),
    );
  if (cluster instanceof ProgramCluster)
    return withSystem('module', programCommands, { cluster }, async () => ({}));
  if (cluster instanceof EventualCluster)
    return withSystem('eventual', eventualCommands, { cluster }, async () => ({
      client: await cluster.client({
        node: cluster.nodes.find((node) => cluster.isUp(node)) ?? cluster.nodes[0]!,
      }),
    }));
  const protocol = nameOfChoice(cluster);
  return withSystem(protocol, transactionCommands(protocol), { cluster }, async () => ({
    client: await cluster.client(),
  }));
}

/** @param base What the commands have before `open` has added the clients. */
export function withSystem<Base, Clients>(
  protocol: ProtocolKind,
  commands: Commands<ShellScope, NoInfer<Base & Clients> & ShellOutput>,
  base: Base,
  open: () => Promise<Clients>,
): ClusterCommands {
  let clients: Clients;
  return {
    protocol,
    commands: runningOn(commands, (output: ShellOutput) => ({ ...base, ...clients, ...output })),
    async open() {
      clients = await open();
    },
  };
}

/** Parses a line. Returns undefined for an empty line or a comment. @throws LineError if the line is invalid. */
export function readCommand<Session>(
  language: Language<ShellScope, Session>,
  source: string,
  scope: ShellScope,
): (TypedCommand & Bound<Session>) | undefined {
  const line = new LineReader(source);
  const word = line.word();
  if (word === undefined || word.startsWith('#')) return undefined;
  const { action, command } = language.find(word);
  const text = line.fork().text() ?? '';
  const obstacle = language.obstacleTo(action);
  if (obstacle === undefined)
    return {
      action,
      text,
      ...withHint(() => bindCommand(word, command, line, scope), language.otherMeaningOf(word)),
    };
  // Despite the obstacle, the command succeeds if it has nothing to do, as for a node that is already up.
  try {
    const { values, act } = bindCommand(word, command, line, scope);
    const explain = (error: unknown): never => {
      throw error instanceof SynodError ? reworded(error, obstacle) : error;
    };
    return { action, text, values, act: (session) => act(session)?.catch(explain) };
  } catch (error) {
    throw error instanceof LineError ? new LineError(obstacle) : error;
  }
}

async function replicationClients(cluster: Cluster): Promise<Omit<ReplicationSystem, 'cluster'>> {
  const client = await cluster.client();
  return {
    client,
    store: openKeyValueStore(client),
    locks: new TypedLocks(openLocks(client), SENDER),
    service: chatServiceThrough(async (work) => (cluster.hasQuorum() ? work(client) : ChatStatus.failed)),
    room: openChatroom(cluster, client, SENDER),
  };
}
