import { SynodError } from '../../../actors/support/errors.ts';
import type { ChatService } from '../../applications/chat-service/client.ts';
import type { Chatroom } from '../../applications/chatroom/client.ts';
import type { KeyValueStore } from '../../applications/key-value-store/client.ts';
import type { Client } from '../../client/client.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { serviceCommands } from '../scenario/chat/service-commands.ts';
import { type Argument, type Commands, command, text } from '../scenario/command.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import {
  faultCommands,
  node,
  printStatus,
  type ShellOutput,
  type ShellScope,
  withHelpAndExit,
} from './shell-language.ts';
import { entryLine, printEntries } from './shell-values.ts';

/** Thrown when a command needs a majority and none is connected. */
class NothingDoneError extends SynodError {
  constructor() {
    super(
      'SYNOD_NO_QUORUM',
      'the command was not run: a majority of the nodes must be up and connected. Restart or connect nodes first',
    );
  }
}

/** The cluster, client and applications that the commands operate on. */
export interface ReplicationSystem {
  readonly cluster: Pick<
    Cluster,
    | 'nodes'
    | 'hasQuorum'
    | 'crash'
    | 'fail'
    | 'isUp'
    | 'restart'
    | 'disconnect'
    | 'connect'
    | 'addNode'
    | 'removeNode'
    | 'replaceNode'
    | 'transferLeadership'
    | 'status'
  >;
  /** The client that the store and the room use. */
  readonly client: Pick<Client, 'idle'>;
  readonly store: KeyValueStore;
  /** Returns status 199 immediately if no majority is up and connected. */
  readonly service: ChatService;
  readonly room: Omit<Chatroom, keyof AsyncDisposable>;
}

type ShellSession = ReplicationSystem & ShellOutput;

const optionalNode: Argument<ShellScope, number | undefined> = {
  label: '[N]',
  read: (line, scope) => (line.fork().word() === undefined ? undefined : node.read(line, scope)),
};

const plain = command<ShellScope, ShellSession, []>;
const stringCommand = command<ShellScope, ShellSession, [string]>;
const nodeCommand = command<ShellScope, ShellSession, [number]>;

/** Shell commands for a cluster with a replicated log. */
export const shellCommands: Commands<ShellScope, ShellSession> = withHelpAndExit({
  get: stringCommand({
    arguments: [key],
    meaning: 'read a key; prints K = V or K = None',
    async act({ cluster, store, print }, name) {
      requireMajority(cluster);
      print(entryLine(name, await store.get(name)));
    },
  }),
  set: command<ShellScope, ShellSession, [string, string]>({
    arguments: [key, value],
    meaning: 'store the rest of the line as a value',
    async act({ cluster, store, note }, name, stored) {
      requireMajority(cluster);
      await store.put(name, stored);
      note('stored');
    },
  }),
  del: stringCommand({
    arguments: [key],
    meaning: 'delete a key',
    async act({ cluster, store, note }, name) {
      requireMajority(cluster);
      note((await store.delete(name)) ? 'deleted' : 'key not found');
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    meaning: 'list the entries whose keys start with PREFIX',
    async act(session, keyPrefix) {
      requireMajority(session.cluster);
      await printEntries(session, session.store.scan(keyPrefix, { limit: session.entriesMax + 1 }));
    },
  }),
  send: stringCommand({
    arguments: [text('TEXT')],
    meaning: 'send a message to the chat room',
    async act({ cluster, room, note }, message) {
      const sent = room.send(message);
      if (cluster.hasQuorum()) return note(`message ${await sent}`);
      // The room keeps waiting for a majority. Ignore the rejection that follows if the shell exits first.
      sent.catch(() => undefined);
      note('the message is queued until a majority is available: restart or connect nodes');
    },
  }),
  log: plain({
    arguments: [],
    meaning: 'print the chat room log',
    async act({ cluster, client, room, print, note }) {
      // Let queued messages commit first.
      if (cluster.hasQuorum()) await client.idle();
      await room.caughtUp(await room.latestLength());
      const lines = room.log();
      for (const { slot, sender, text: message } of lines) print(`${slot} ${sender}: ${message}`);
      if (lines.length === 0) note('no messages');
    },
  }),
  ...serviceCommands<ShellScope, ShellSession>(),
  ...faultCommands<ShellSession>(
    (id, cluster) =>
      `node ${id} is down${cluster.hasQuorum() ? '' : ', and no majority is left: restart one'}`,
    (cluster) => (cluster.hasQuorum() ? '' : ', and no majority is left: connect some nodes'),
  ),
  add: plain({
    arguments: [],
    meaning: 'add a node (Raft)',
    async act({ cluster, note }) {
      requireMajority(cluster);
      note(`node ${await cluster.addNode()} is a voter`);
    },
  }),
  remove: nodeCommand({
    arguments: [node],
    meaning: 'remove a node, up or down (Raft)',
    async act({ cluster, note }, id) {
      requireMajority(cluster);
      await cluster.removeNode(id);
      note(`node ${id} was removed; the nodes are ${cluster.nodes.join(', ')}`);
    },
  }),
  replace: nodeCommand({
    arguments: [node],
    meaning: 'replace a node, up or down, with a new one (Raft)',
    async act({ cluster, note }, id) {
      requireMajority(cluster);
      note(`node ${await cluster.replaceNode(id)} replaced node ${id}`);
    },
  }),
  transfer: command<ShellScope, ShellSession, [number | undefined]>({
    arguments: [optionalNode],
    meaning: 'transfer leadership to node N, or to the most up-to-date node (Raft)',
    async act({ cluster, note }, to) {
      requireMajority(cluster);
      await cluster.transferLeadership(to);
      note(`node ${(await cluster.status()).leader ?? to} is the leader`);
    },
  }),
  status: plain({
    arguments: [],
    meaning: 'show the state and progress of each node',
    act: (session) => printReplicationStatus(session, session.cluster),
  }),
});

/** Fails fast instead of waiting for a timeout. @throws NothingDoneError if there is no quorum. */
function requireMajority(cluster: Pick<Cluster, 'hasQuorum'>): void {
  if (!cluster.hasQuorum()) throw new NothingDoneError();
}

export async function printReplicationStatus(
  output: Pick<ShellOutput, 'print'>,
  cluster: Pick<Cluster, 'status'>,
): Promise<void> {
  const { nodes, cut } = await cluster.status();
  const rows = nodes.map(({ node: id, up, leads, member, applied, durable }) => {
    const role = leads ? 'leads' : member === 'learner' ? 'learns' : 'up';
    return [id, up ? role : 'down', applied ?? '', durable ?? ''];
  });
  // An acknowledged write is durable in the journals long before a store has it in a checkpoint.
  printStatus(output, ['node', 'state', 'applied', 'checkpoint'], rows, cut);
}
