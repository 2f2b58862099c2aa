import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { ChatStatus } from '../../applications/chat-service/chat-status.ts';
import type { ChatService } from '../../applications/chat-service/client.ts';
import type { Chatroom } from '../../applications/chatroom/client.ts';
import type { KeyValueStore } from '../../applications/key-value-store/client.ts';
import type { Client } from '../../client/client.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import { NodeDownError, NoQuorumError } from '../../errors.ts';
import {
  CALL_DETAILS,
  CALL_EXAMPLES,
  callArgument,
  outputOfCall,
  type TypedCall,
} from '../scenario/chat/application-calls.ts';
import { BOMB_MESSAGES_MAX } from '../scenario/chat/chat-grammar.ts';
import {
  describeResponse,
  linesOfResponse,
  type ServiceResponse,
  type ServiceRun,
  serviceCommands,
} from '../scenario/chat/service-commands.ts';
import type { TypedLocks } from '../scenario/chat/typed-locks.ts';
import {
  type Commands,
  command,
  optional,
  quotable,
  runningOn,
  text,
  wholeNumber,
} from '../scenario/command.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import type { Caller, CallKind } from '../simulation/user-applications.ts';
import { promptFaults } from './prompt-faults.ts';
import { node, type ShellOutput, type ShellScope, statusCommand } from './shell-language.ts';
import { printEntries, printEntry } from './shell-values.ts';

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
  readonly cluster: Cluster;
  /** The client that the store and the room use. */
  readonly client: Pick<Client, 'idle'> & Caller;
  readonly store: KeyValueStore;
  readonly locks: TypedLocks;
  /** Returns status 199 immediately if no majority is up and connected. */
  readonly service: ChatService;
  readonly room: Omit<Chatroom, keyof AsyncDisposable>;
}

type ShellSession = ReplicationSystem & ShellOutput;

const plain = command<ShellScope, ShellSession, []>;
const stringCommand = command<ShellScope, ShellSession, [string]>;
const nodeCommand = command<ShellScope, ShellSession, [number]>;

/** Returns the shell commands for a cluster with a replicated log. */
export function shellCommands(
  protocol: ProtocolName,
  applications: readonly Application[] = [],
): Commands<ShellScope, ShellSession> {
  const callCommand = (kind: CallKind) =>
    command<ShellScope, ShellSession, [TypedCall]>({
      arguments: [callArgument(applications, kind)],
      example: CALL_EXAMPLES[kind],
      details: CALL_DETAILS,
      async act({ cluster, client, print }, call) {
        requireMajority(cluster);
        print(inert(await outputOfCall(client, kind, call)));
      },
    });
  const faults = promptFaults<ShellSession>(protocol, {
    describeCrash: (id, { cluster }) =>
      `node ${id} is down${cluster.hasQuorum() ? '' : ', and no majority is left: restart one'}`,
    describeCut: ({ cluster }) =>
      cluster.hasQuorum() ? '' : ', and no majority is left: connect some nodes',
    settle: ({ cluster }) => cluster.settled(),
  });
  return { ...commands, ...faults, execute: callCommand('execute'), query: callCommand('query') };
}

const commands: Commands<ShellScope, ShellSession> = {
  get: stringCommand({
    arguments: [key],
    example: 'colour',
    async act(session, name) {
      requireMajority(session.cluster);
      printEntry(session, name, await session.store.get(name));
    },
  }),
  set: command<ShellScope, ShellSession, [string, string]>({
    arguments: [key, value],
    example: 'colour blue',
    details: 'The value is the rest of the line. Put a key with spaces, or an empty value, in double quotes.',
    async act({ cluster, store, note }, name, stored) {
      requireMajority(cluster);
      await store.put(name, stored);
      note('stored');
    },
  }),
  del: stringCommand({
    arguments: [key],
    example: 'colour',
    async act({ cluster, store, note }, name) {
      requireMajority(cluster);
      note((await store.delete(name)) ? 'deleted' : 'key not found');
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    example: 'col',
    async act(session, keyPrefix) {
      requireMajority(session.cluster);
      await printEntries(session, session.store.scan(keyPrefix, { limit: session.entriesMax + 1 }));
    },
  }),
  lock: stringCommand({
    arguments: [quotable('NAME')],
    example: 'import',
    details: 'The prompt holds the lock until you unlock it or exit.',
    async act({ cluster, locks, isInteractive, print }, name) {
      requireMajority(cluster);
      const token = await locks.lock(name);
      if (!isInteractive) print(`${name}:${token ?? 'ERR_HELD'}`);
      else print(token === undefined ? 'the lock has a holder' : `locked, with token ${token}`);
    },
  }),
  unlock: stringCommand({
    arguments: [quotable('NAME')],
    example: 'import',
    async act({ cluster, locks, isInteractive, print }, name) {
      requireMajority(cluster);
      const wasHeld = await locks.unlock(name);
      if (isInteractive) print(wasHeld ? 'released' : 'this prompt does not hold the lock');
      else if (!wasHeld) print(`${name}:ERR_NOT_HELD`);
    },
  }),
  locks: stringCommand({
    arguments: [prefix],
    example: 'imp',
    details: 'Each line has the name, the token, and the value of the holder.',
    async act({ cluster, locks, print, note }, namePrefix) {
      requireMajority(cluster);
      const lines = await locks.list(namePrefix);
      for (const line of lines) print(inert(line));
      if (lines.length === 0) note('no lock is held');
    },
  }),
  send: stringCommand({
    arguments: [text('TEXT')],
    example: 'hello',
    async act({ cluster, room, note }, message) {
      const sent = room.send(message);
      if (cluster.hasQuorum()) return note(`sent as message ${await sent}`);
      // The room keeps waiting for a majority. Ignore the rejection that follows if the shell exits first.
      sent.catch(() => undefined);
      note('the message is queued until a majority is available: restart or connect nodes');
    },
  }),
  log: plain({
    arguments: [],
    async act({ cluster, client, room, print, note }) {
      // Let queued messages commit first.
      if (cluster.hasQuorum()) await client.idle();
      await room.caughtUp(await room.latestLength());
      const lines = room.log();
      for (const { slot, sender, text: message } of lines) print(`${slot} ${sender}: ${message}`);
      if (lines.length === 0) note('no messages');
    },
  }),
  ...runningOn(serviceCommands<ShellScope, ServiceRun>(), serviceRunOf),
  add: plain({
    arguments: [],
    async act({ cluster, note }) {
      requireMajority(cluster);
      note(`node ${await cluster.addNode()} is a voter`);
    },
  }),
  remove: nodeCommand({
    arguments: [node],
    example: '2',
    async act({ cluster, note }, id) {
      requireMajority(cluster);
      await cluster.removeNode(id);
      note(`node ${id} was removed; the nodes are ${cluster.nodes.join(', ')}`);
    },
  }),
  replace: nodeCommand({
    arguments: [node],
    example: '0',
    async act({ cluster, note }, id) {
      requireMajority(cluster);
      note(`node ${await cluster.replaceNode(id)} replaced node ${id}`);
    },
  }),
  transfer: command<ShellScope, ShellSession, [number | undefined]>({
    arguments: [optional(node, undefined)],
    example: '1',
    details: 'Without N, the most up-to-date node becomes the leader.',
    async act({ cluster, note }, to) {
      requireMajority(cluster);
      await cluster.transferLeadership(to);
      note(`node ${(await cluster.status()).leader ?? to} is the leader`);
    },
  }),
  timeBombLeader: nodeCommand({
    arguments: [wholeNumber('COUNT', 0, BOMB_MESSAGES_MAX)],
    example: '1',
    details: 'Heartbeats do not count, so make the leader work, as with set. With 0, it crashes immediately.',
    async act({ cluster, note, isImmediate }, count) {
      requireMajority(cluster);
      // The messages of earlier commands must not count.
      if (!isImmediate) await cluster.settled();
      await cluster.crashLeaderAfter(count);
      if (count > 0)
        note(`the leader will crash after ${count} more of its messages; a set makes it send some`);
    },
  }),
  allClear: plain({
    arguments: [],
    async act({ cluster, client, note }) {
      if (cluster.hasQuorum()) await client.idle();
      await cluster.settled();
      note(
        cluster.hasQuorum()
          ? 'the nodes that reach the majority have applied every command'
          : 'nothing more can happen without a majority',
      );
    },
  }),
  printStore: nodeCommand({
    arguments: [node],
    example: '1',
    details: 'A node that is cut off may have outdated values.',
    async act(session, id) {
      const { cluster, store, entriesMax } = session;
      if (!cluster.isUp(id)) throw new NodeDownError(String(id));
      await printEntries(session, store.scan('', { consistency: 'stale', node: id, limit: entriesMax + 1 }));
    },
  }),
  status: statusCommand(
    'A leader proposes entries of the log, acceptors or followers vote on them, and replicas apply them. ' +
      'The ballot or term rises with each election. ' +
      '"applied" is how far a node has applied the log, and "checkpoint" how far it has saved the result.',
  ),
};

function serviceRunOf({ cluster, service, isInteractive, print, note }: ShellSession): ServiceRun {
  const respond = (response: ServiceResponse): void => {
    if (isInteractive && response.status === ChatStatus.failed && !cluster.hasQuorum())
      throw new NoQuorumError(undefined, 0);
    for (const line of isInteractive ? (response.items ?? []) : linesOfResponse(response)) print(line);
    note(describeResponse(response, true));
  };
  return { service, isExplained: isInteractive, respond };
}

/** Fails fast instead of waiting for a timeout. @throws NothingDoneError if there is no quorum. */
function requireMajority(cluster: Pick<Cluster, 'hasQuorum'>): void {
  if (!cluster.hasQuorum()) throw new NothingDoneError();
}
