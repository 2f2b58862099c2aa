import type { EventualClient } from '../../client/eventual/eventual-client.ts';
import { SERVER_ID_LIMIT } from '../../client/eventual/limits.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import type { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { type Commands, command, wholeNumber } from '../scenario/command.ts';
import { key, prefix, value } from '../scenario/store-arguments.ts';
import { promptFaults } from './prompt-faults.ts';
import { node, type ShellOutput, type ShellScope } from './shell-language.ts';
import { printEntries, printEntry } from './shell-values.ts';
import { printStatus, statusOf } from './status.ts';

/** Timeout of the interactive `allClear` command. */
const STABILIZE_MS_MAX = 15_000;

/** The cluster and client that the commands operate on. */
export interface EventualSystem {
  readonly cluster: EventualCluster;
  readonly client: Pick<EventualClient, 'node' | 'moveTo' | 'get' | 'put' | 'delete'>;
}

type Session = EventualSystem & ShellOutput;

const plain = command<ShellScope, Session, []>;
const stringCommand = command<ShellScope, Session, [string]>;
const nodeCommand = command<ShellScope, Session, [number]>;

/** Shell commands for the eventually consistent store. */
export const eventualCommands: Commands<ShellScope, Session> = {
  get: stringCommand({
    arguments: [key],
    example: 'colour',
    details: 'Reads from your server. Use move to choose another.',
    async act(session, name) {
      printEntry(session, name, await session.client.get(name));
    },
  }),
  set: command<ShellScope, Session, [string, string]>({
    arguments: [key, value],
    example: 'colour blue',
    details: 'The value is the rest of the line. Put a key with spaces, or an empty value, in double quotes.',
    async act({ client, note }, name, stored) {
      await client.put(name, stored);
      note(`stored on server ${client.node}`);
    },
  }),
  del: stringCommand({
    arguments: [key],
    example: 'colour',
    async act({ client, note }, name) {
      await client.delete(name);
      note(`deleted on server ${client.node}`);
    },
  }),
  scan: stringCommand({
    arguments: [prefix],
    example: 'col',
    act: (session, keyPrefix) => printEntries(session, entriesAt(session, session.client.node, keyPrefix)),
  }),
  printStore: nodeCommand({
    arguments: [node],
    example: '1',
    act: (session, id) => printEntries(session, entriesAt(session, id, '')),
  }),
  move: nodeCommand({
    arguments: [node],
    example: '1',
    async act({ client, cluster, note }, id) {
      await client.moveTo(id);
      note(`you are on server ${id}${cluster.isUp(id) ? '' : ', which is down'}`);
    },
  }),
  join: nodeCommand({
    arguments: [wholeNumber('N', 0, SERVER_ID_LIMIT - 1)],
    example: '3',
    async act({ cluster, note }, id) {
      await cluster.join(id);
      note(`server ${id} is up`);
    },
  }),
  ...promptFaults<Session>('eventual', {
    describeCrash: (id, { client }: Partial<Session>) =>
      `server ${id} is down${client?.node === id ? '; it was your server, so move to another one' : ''}`,
    describeCut: () => '; other servers may still relay between them',
    settle: ({ cluster }) => cluster.stabilize({ timeoutMs: STABILIZE_MS_MAX }),
  }),
  allClear: plain({
    arguments: [],
    async act({ cluster, note }) {
      await cluster.stabilize({ timeoutMs: STABILIZE_MS_MAX });
      note('all connected servers have converged');
    },
  }),
  status: plain({
    arguments: [],
    details:
      '"unacknowledged" counts the writes that some other server has not confirmed. "tombstones" counts the markers of deleted keys that the server has not removed yet.',
    async act(session) {
      const { cluster, print, isInteractive } = session;
      const own = (session as Partial<Session>).client?.node;
      printStatus({ ...(await statusOf(cluster)), own }, print, isInteractive);
    },
  }),
};

/** Yields a server's entries whose keys start with a prefix. Yields nothing if `server` is undefined. */
async function* entriesAt(
  { cluster }: Session,
  server: number | undefined,
  keyPrefix: string,
): AsyncGenerator<readonly [string, StoreValue], void, undefined> {
  if (server === undefined) return;
  for await (const entry of cluster.entries(server)) if (entry[0].startsWith(keyPrefix)) yield entry;
}
