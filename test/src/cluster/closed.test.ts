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

/** What only tells what is known already: it has no need of the nodes. */
const STILL_ANSWERED = [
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
/** What is to be given to methods that take no node and no key. */
const GIVEN: Readonly<Record<string, readonly unknown[]>> = {
  inspect: [() => {}],
  onNodeAdded: [() => {}],
  caughtUp: [99],
  scan: ['a'],
};

/** The code that a call fails with; what it gives otherwise. */
async function outcomeOf(receiver: object, method: string, ...given: unknown[]): Promise<unknown> {
  try {
    const called = (receiver as Record<string, (...args: unknown[]) => unknown>)[method]?.(...given);
    const isIterator = typeof called === 'object' && called !== null && 'next' in called;
    return await (isIterator ? (called as AsyncIterator<unknown>).next() : called);
  } catch (error) {
    return (error as SynodError).code;
  }
}

describe('a cluster that is closed', () => {
  for (const protocol of ['paxos', 'raft', '2pc', 'eventual'] as const) {
    it(`refuses every call at once, and its clients do: ${protocol}`, async () => {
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
      const underWay = Promise.all([
        outcomeOf(cluster, 'status'),
        outcomeOf(cluster, 'tally'),
        ...room.map((member) => outcomeOf(member, 'caughtUp', 99)),
      ]);
      await cluster[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
      // They ended before it was closed, or with it.
      expect((await underWay).slice(2)).to.deep.equal(room.map(() => 'SYNOD_CLOSED'));

      const wrong: string[] = [];
      for (const receiver of [cluster, client, ...store, ...room, ...transactions]) {
        for (const method of publicMethodsOf(receiver)) {
          if (STILL_ANSWERED.includes(method)) continue;
          const given = GIVEN[method] ?? [0, 1, {}];
          const outcome = await outcomeOf(receiver, method, ...given);
          if (outcome !== 'SYNOD_CLOSED') wrong.push(`${receiver.constructor.name}.${method}: ${outcome}`);
        }
      }
      expect(wrong).to.deep.equal([]);
      expect(cluster.isUp(0)).to.equal(false);
    });
  }
});
