import { expect } from 'chai';
import {
  createCluster,
  kv,
  openChatroom,
  openKeyValueStore,
  type SynodError,
  type TransactionClient,
} from 'synod';
import { chatroom } from '../../../src/applications/chatroom/application.ts';
import { publicMethodsOf } from '../public-methods.ts';

/** Methods that only use local state, so they still work after the cluster is closed. */
const LOCAL_METHODS = [
  'isUp',
  'whyDown',
  'finalErrorOf',
  'whenUp',
  'hasQuorum',
  'canDecide',
  'idle',
  'log',
  'abort',
];
/** The arguments for methods that do not take a node or a key. */
const ARGUMENTS: Readonly<Record<string, readonly unknown[]>> = {
  inspect: [() => {}],
  onNodeAdded: [() => {}],
  caughtUp: [99],
  scan: ['a'],
  waitForVersion: [kv],
};

/** Calls a method, and returns its error code if it fails or its result otherwise. */
async function outcomeOf(receiver: object, method: string, ...callArguments: unknown[]): Promise<unknown> {
  try {
    const called = (receiver as Record<string, (...args: unknown[]) => unknown>)[method]?.(...callArguments);
    const isIterator = typeof called === 'object' && called !== null && 'next' in called;
    return await (isIterator ? (called as AsyncIterator<unknown>).next() : called);
  } catch (error) {
    return (error as SynodError).code;
  }
}

describe('a closed cluster', () => {
  for (const protocol of ['paxos', 'raft', '2pc', 'eventual'] as const) {
    it(`immediately rejects all calls on the cluster and its clients: ${protocol}`, async () => {
      const isLog = protocol === 'paxos' || protocol === 'raft';
      const application = isLog ? { application: [kv, chatroom] } : {};
      const cluster = await createCluster({
        protocol,
        nodes: 3,
        journal: 'memory',
        ...application,
      } as Parameters<typeof createCluster>[0]);
      const client = await cluster.client({ node: 0 } as object);
      const store = isLog ? [openKeyValueStore(client as never)] : [];
      const room = isLog ? [openChatroom(cluster as never, client as never, 'anna')] : [];
      const transactions = protocol === '2pc' ? [(client as unknown as TransactionClient).begin()] : [];
      const inFlight = Promise.all([
        outcomeOf(cluster, 'status'),
        outcomeOf(cluster, 'tally'),
        ...room.map((member) => outcomeOf(member, 'caughtUp', 99)),
      ]);
      await cluster[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
      // The first two calls may complete before the cluster closes, so only the others are checked.
      expect((await inFlight).slice(2)).to.deep.equal(room.map(() => 'SYNOD_CLOSED'));

      const wrong: string[] = [];
      for (const receiver of [cluster, client, ...store, ...room, ...transactions]) {
        for (const method of publicMethodsOf(receiver)) {
          if (LOCAL_METHODS.includes(method)) continue;
          const callArguments =
            method === 'watch'
              ? [...(receiver === client ? [kv] : []), 'a']
              : (ARGUMENTS[method] ?? [0, 1, {}]);
          const outcome = await outcomeOf(receiver, method, ...callArguments);
          if (outcome !== 'SYNOD_CLOSED') wrong.push(`${receiver.constructor.name}.${method}: ${outcome}`);
        }
      }
      expect(wrong).to.deep.equal([]);
      expect(cluster.isUp(0)).to.equal(false);
    });
  }
});
