import { SERVER_ID_LIMIT } from '../../../machines/eventual/versions/origin.ts';
import type { EventualClient } from '../../client/eventual/eventual-client.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import type { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { type Commands, command, wholeNumber } from '../scenario/command.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import {
  failCommand,
  linkCommand,
  node,
  printStatus,
  type ShellOutput,
  type ShellScope,
  withHelpAndExit,
} from './shell-language.ts';
import { entryLine, printEntries } from './shell-values.ts';

/** Timeout of the interactive `stabilize` command. */
const STABILIZE_MS_MAX = 15_000;

/** The cluster and client that the commands operate on. */
export interface EventualSystem {
  readonly cluster: Pick<
    EventualCluster,
    | 'nodes'
    | 'isUp'
    | 'join'
    | 'crash'
    | 'fail'
    | 'disconnect'
    | 'connect'
    | 'stabilize'
    | 'entries'
    | 'status'
  >;
  readonly client: Pick<EventualClient, 'node' | 'moveTo' | 'get' | 'put' | 'delete'>;
}

type Session = EventualSystem & ShellOutput;

const plain = command<ShellScope, Session, []>;
const stringCommand = command<ShellScope, Session, [string]>;
const nodeCommand = command<ShellScope, Session, [number]>;

/** Shell commands for the eventually consistent store. */
export const eventualCommands: Commands<ShellScope, Session> = withHelpAndExit<Session>({
  get: stringCommand({
    arguments: [key],
    meaning: 'read a key from your server; prints K = V or K = None',
    async act({ client, print }, name) {
      print(entryLine(name, await client.get(name)));
    },
  }),
  set: command<ShellScope, Session, [string, string]>({
    arguments: [key, value],
    meaning: 'store the rest of the line as a value on your server',
    async act({ client, note }, name, stored) {
      await client.put(name, stored);
      note(`stored on server ${client.node}`);
    },
  }),
  del: stringCommand({
    arguments: [key],
    meaning: 'delete a key on your server',
    async act({ client, note }, name) {
      await client.delete(name);
      note(`deleted on server ${client.node}`);
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    meaning: 'list the entries on your server whose keys start with PREFIX',
    act: (session, keyPrefix) => printEntries(session, entriesAt(session, session.client.node, keyPrefix)),
  }),
  print: nodeCommand({
    arguments: [node],
    meaning: 'list all entries on server N',
    act: (session, id) => printEntries(session, entriesAt(session, id, '')),
  }),
  move: nodeCommand({
    arguments: [node],
    meaning: 'move your session to server N',
    async act({ client, cluster, note }, id) {
      await client.moveTo(id);
      note(`you are on server ${id}${cluster.isUp(id) ? '' : ', which is down'}`);
    },
  }),
  join: nodeCommand({
    arguments: [wholeNumber('N', 0, SERVER_ID_LIMIT - 1)],
    meaning: 'start or restart server N and connect it to all running servers',
    async act({ cluster, note }, id) {
      await cluster.join(id);
      note(`server ${id} is up`);
    },
  }),
  kill: nodeCommand({
    arguments: [node],
    meaning: 'crash a server immediately',
    async act({ cluster, client, note }, id) {
      await cluster.crash(id);
      note(`server ${id} is down${client.node === id ? '; it was your server, so move to another one' : ''}`);
    },
  }),
  fail: failCommand,
  break: linkCommand('disconnect two servers', async ({ cluster }, a, b) => {
    await cluster.disconnect(a, b);
    return `${a} and ${b} are disconnected; other servers may still relay between them`;
  }),
  create: linkCommand('connect two servers', async ({ cluster }, a, b) => {
    await cluster.connect(a, b);
    return `${a} and ${b} are connected`;
  }),
  stabilize: plain({
    arguments: [],
    meaning: 'wait until all connected servers have converged',
    async act({ cluster, note }) {
      await cluster.stabilize({ timeoutMs: STABILIZE_MS_MAX });
      note('all connected servers have converged');
    },
  }),
  status: plain({
    arguments: [],
    meaning: 'show the state, key count and reachable peers of each server',
    act: (session) => printEventualStatus(session, session.cluster, session.client.node),
  }),
});

/** Yields a server's entries whose keys start with a prefix. Yields nothing if `server` is undefined. */
async function* entriesAt(
  { cluster }: Session,
  server: number | undefined,
  keyPrefix: string,
): AsyncGenerator<readonly [string, StoreValue], void, undefined> {
  if (server === undefined) return;
  for await (const entry of cluster.entries(server)) if (entry[0].startsWith(keyPrefix)) yield entry;
}

export async function printEventualStatus(
  output: Pick<ShellOutput, 'print'>,
  cluster: Pick<EventualCluster, 'status'>,
  own?: number,
): Promise<void> {
  const { nodes, cut } = await cluster.status();
  const rows = nodes.map(({ node: id, up, keys, unacknowledged, neighbours, reachable }) => {
    const state = up ? 'up' : 'down';
    return [
      id,
      id === own ? `${state}, you` : state,
      keys ?? '',
      unacknowledged ?? '',
      neighbours?.join(' ') ?? '',
      reachable?.join(' ') ?? '',
    ];
  });
  printStatus(output, ['server', 'state', 'keys', 'unacknowledged', 'neighbours', 'reaches'], rows, cut);
}
