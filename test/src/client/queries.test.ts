import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import type { Message } from '../../../actors/core/address.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type {
  Answers,
  PackedQueries,
  Query,
} from '../../../machines/replication/sessions/client-messages.ts';
import { TimeoutError } from '../../../src/errors.ts';
import { openStore } from './eventual/staged-store.ts';

/** The interval at which the gateway checks for pending calls. */
const TICK_MS = 25;
const LIMIT_MS = 60_000;

describe('a query', () => {
  it('is resent after being lost, even if it was made just before a tick that found nothing pending', async () => {
    const { host, gateway, store } = openStore();
    let asked: Promise<unknown> = Promise.resolve();
    // Make the query at the same time as the tick but ahead of it, so that the query is sent after the tick.
    host.clock.after(TICK_MS, () => {
      asked = store.get('key').catch((error: unknown) => error);
    });
    gateway.requestFlush();
    await host.pass(TICK_MS);
    expect(host.arrived.splice(0).map(({ message }) => message.type)).to.deep.equal(['query']);
    await host.pass(1000);
    expect(host.arrived.splice(0).map(({ message }) => message.type)).to.include('query');
    await host.pass(20_000);
    expect(await asked).to.be.instanceOf(TimeoutError);
  });

  it('starts its timeout when it can be sent, however long the caller blocked the event loop before', async () => {
    let busyMs = 0;
    const { host, store } = openStore(() => busyMs);
    const getWhileBusy = (): Promise<unknown> => {
      const answer = store.get('key', { timeoutMs: 150 }).catch((error: unknown) => error);
      busyMs += 2000;
      return answer;
    };

    const answered = getWhileBusy();
    await host.pass(100);
    const [query] = host.arrived.splice(0);
    const { id } = query!.message as Query;
    host.answer(query!, { type: 'answers', id, first: 0, answers: [['value']] } satisfies Answers);
    expect(await answered).to.equal('value');

    const unanswered = getWhileBusy();
    await host.pass(200);
    expect(await unanswered).to.be.instanceOf(TimeoutError);
  });
});

describe('a stale query', () => {
  it('names the node if it never existed or was removed', async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'raft',
      application: kv,
      nodes: 4,
      seed: 1,
    });
    await world.runWhile(cluster.start(), LIMIT_MS);
    const store = openKeyValueStore(await world.runWhile(cluster.client(), LIMIT_MS));
    await world.runWhile(cluster.removeNode(3), LIMIT_MS);
    for (const node of [3, 7]) {
      const failed = store.get('key', { consistency: 'stale', node }).catch((error: unknown) => error);
      expect(await world.runWhile(failed, LIMIT_MS)).to.include({
        code: 'SYNOD_NO_SUCH_NODE',
        message: `unknown node ${node}; the nodes are 0, 1, 2`,
      });
    }
    await world.runWhile(cluster[Symbol.asyncDispose](), LIMIT_MS);
  });
});

describe('concurrent queries', () => {
  const KEYS = ['a', 'b', 'c', 'd'];

  it('are encoded as one array, and each receives its own response', async () => {
    const { host, store } = openStore();
    const values = Promise.all(KEYS.map((key) => store.get(key)));
    await host.pass(1);
    const { id, queries } = host.arrived[0]!.message as Query;
    expect(unpack((queries as PackedQueries).packed)).to.deep.equal(KEYS.map((key) => [0, key]));
    host.answer(host.arrived[0]!, { type: 'answers', id, first: 0, answers: pack(['A', null, '', 'D']) });
    expect(await values).to.deep.equal(['A', undefined, '', 'D']);
  });

  it('are not resent while they wait behind large responses, but are once a probe has overtaken them', async () => {
    const { host, store } = openStore();
    for (const key of KEYS) {
      store.get(key).catch(() => {});
      await host.pass(1);
    }
    const [lost, ...others] = host.arrived.splice(0);
    const idOf = (query: typeof lost): number => (query!.message as Query).id;
    for (const query of others) {
      await host.pass(200);
      host.answer(query, { type: 'answers', id: idOf(query), first: 0, answers: [['x']], isLarge: true });
    }
    const probes = host.arrived.splice(0);
    expect(new Set(probes.map(({ message }) => message.type))).to.have.keys('synod.probe');
    host.answer(probes[0], { ...probes[0]!.message, type: 'synod.probeReply', limitMs: 0 } as Message);
    await host.pass(5000);
    const resent = host.arrived.filter(({ message }) => message.type === 'query');
    expect([...new Set(resent.map(idOf))]).to.deep.equal([idOf(lost)]);
    await host.pass(20_000);
  });

  it('are resent from the first unanswered query after a partial response, and fail individually', async () => {
    const { host, store } = openStore();
    const values = Promise.all(KEYS.map((key) => store.get(key).catch(({ code }) => code)));
    const answer = async (answers: Answers['answers']) => {
      await host.pass(1);
      const query = host.arrived.pop()!;
      const { id, queries } = query.message as Query;
      host.answer(query, { type: 'answers', id, first: 0, answers, askAgain: true });
      return queries;
    };
    await answer([['A']]);
    const rest = await answer([[undefined, 'SYNOD_QUERY_FAILED', 'no'], ['C']]);
    expect(rest).to.deep.equal(KEYS.slice(1).map((key) => ['kv', [0, key]]));
    await host.pass(20_000);
    expect(await values).to.deep.equal(['A', 'SYNOD_QUERY_FAILED', 'C', 'SYNOD_TIMEOUT']);
  });
});
