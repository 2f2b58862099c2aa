import { ChatStatus } from '../../applications/chat-service/chat-status.ts';
import { chatServiceThrough } from '../../applications/chat-service/client.ts';
import { openChatroom } from '../../applications/chatroom/client.ts';
import { openKeyValueStore } from '../../applications/key-value-store/client.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import type { Commands } from '../scenario/command.ts';
import { eventualCommands } from './eventual-commands.ts';
import { programCommands } from './program-commands.ts';
import { runShell, type ShellOptions, type ShellSystem } from './shell.ts';
import { type ReplicationSystem, shellCommands } from './shell-commands.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';
import { transactionCommands } from './transaction-commands.ts';

/** The shell's sender name in the chat room. */
const SENDER = 'shell';

/**
 * A callback that receives a cluster's shell commands and a function that opens their context, including a
 * dedicated client.
 */
type Use<Result> = <System extends ShellSystem>(
  language: Commands<ShellScope, System & ShellOutput>,
  open: () => Promise<System>,
) => Result;

/** Calls `use` with the shell commands for the cluster's protocol. */
export function withCommandsOf<Result>(cluster: AnyCluster, use: Use<Result>): Result {
  if (cluster instanceof Cluster) return use(shellCommands, () => replicationSystem(cluster));
  if (cluster instanceof ProgramCluster) return use(programCommands, async () => ({ cluster }));
  if (cluster instanceof EventualCluster)
    return use(eventualCommands, async () => ({
      cluster,
      client: await cluster.client({ node: cluster.nodes[0]! }),
    }));
  return use(transactionCommands, async () => ({ cluster, client: await cluster.client() }));
}

/** Runs a shell on a cluster of any protocol. */
export function runClusterShell(cluster: AnyCluster, shell: ShellOptions): Promise<number> {
  return withCommandsOf(cluster, async (language, open) => runShell(language, await open(), shell));
}

async function replicationSystem(cluster: Cluster): Promise<ReplicationSystem & { cluster: Cluster }> {
  const client = await cluster.client();
  return {
    cluster,
    client,
    store: openKeyValueStore(client),
    service: chatServiceThrough(async (work) => (cluster.hasQuorum() ? work(client) : ChatStatus.failed)),
    room: openChatroom(cluster, client, SENDER),
  };
}
