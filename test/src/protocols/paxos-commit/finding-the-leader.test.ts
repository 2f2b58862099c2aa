import { expect } from 'chai';
import { CLIENTS } from '../../../../actors/core/host.ts';
import type { PaxosCommitSettings } from '../../../../machines/paxos-commit/settings.ts';
import { createSimulatedCluster } from '../../../../src/simulation.ts';
import { codeOf, orAborted } from '../../../errors.ts';

const LIMIT_MS = 60_000;
const MOVE_MS_MAX = 5000;

async function startPaxosCommit(nodes: number, settings: Partial<PaxosCommitSettings> = {}) {
  const { cluster, world } = createSimulatedCluster({
    protocol: '2pc',
    coordinator: 'replicated',
    nodes,
    seed: 1,
    settings,
  });
  const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
  await run(cluster.start());
  const client = await run(cluster.client());
  expect(await run(client.put('key', 'first'))).to.equal('committed');
  /** Repeats a transaction until it commits, which must happen soon. */
  async function expectCommit(attempt = () => orAborted(client.put('key', 'last'))): Promise<void> {
    const untilMs = world.clock.now() + MOVE_MS_MAX;
    while ((await run(attempt())) !== 'committed') expect(world.clock.now()).to.be.below(untilMs);
  }
  return {
    cluster,
    world,
    client,
    run,
    expectCommit,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

describe('a new client of Paxos Commit', () => {
  for (const down of [[0], [0, 1, 2]])
    it(`commits without node 0 if it was created while the nodes ${down.join(', ')} were down`, async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol: '2pc',
        coordinator: 'replicated',
        nodes: 3,
        seed: 1,
      });
      await using _ = cluster;
      await world.runWhile(cluster.start(), LIMIT_MS);
      for (const node of down) await world.runWhile(cluster.crash(node), LIMIT_MS);
      const client = await world.runWhile(cluster.client(), LIMIT_MS);
      const writing = client.put('key', 'value');
      for (const node of down.slice(1)) await world.runWhile(cluster.restart(node), LIMIT_MS);
      expect(await world.runWhile(writing, LIMIT_MS)).to.equal('committed');
    });
});

describe('a Paxos Commit cluster whose leader is cut off', () => {
  /** The leader aborts before the client would resend to another node. */
  const IMPATIENT = { voteTimeoutMs: 50 };

  it('commits if the leader was already waiting for a follower', async () => {
    await using system = await startPaxosCommit(3, IMPATIENT);
    const { cluster, world, client, run } = system;
    await run(cluster.crash(2));
    expect(await codeOf(run(client.put('key', 'second')))).to.equal('SYNOD_ABORTED');
    for (const node of ['1', '2']) await world.link('0', node, false);
    await run(cluster.restart(2));
    await system.expectCommit();
  });

  it('commits read-only transactions', async () => {
    await using system = await startPaxosCommit(3, IMPATIENT);
    for (const node of ['1', '2']) await system.world.link('0', node, false);
    await system.expectCommit(async () => {
      const transaction = system.client.begin();
      await transaction.get('key');
      return orAborted(transaction.commit());
    });
  });

  it('commits if the heartbeats of the leader arrive, but nothing reaches it', async () => {
    await using system = await startPaxosCommit(3);
    for (const node of ['1', '2', CLIENTS]) system.world.linkOneWay(node, '0', false);
    await system.expectCommit();
  });

  for (const cutAtMs of [1070, 1090])
    it(`commits if the leader stops receiving during a recovery, ${cutAtMs} ms after a late vote was requested`, async () => {
      await using system = await startPaxosCommit(3);
      const { cluster, world, run } = system;
      for (const node of ['1', '2']) {
        await world.changeLink(node, '0', { delayMs: 20 });
        await world.changeLink('0', node, { delayMs: 20 });
      }
      await run(cluster.delayVote(1, 1500));
      const late = orAborted(system.client.put('late', 'vote'));
      await world.run(cutAtMs);
      for (const node of ['1', '2']) world.linkOneWay(node, '0', false);
      await system.expectCommit();
      await run(late);
    });

  it('commits if only a node that the leader cannot reach is connected to all followers', async () => {
    await using system = await startPaxosCommit(4);
    await system.world.link('0', '1', false);
    await system.world.link('2', '3', false);
    await system.expectCommit();
  });

  it('aborts at most one transaction of an idle client of the deposed leader', async () => {
    await using system = await startPaxosCommit(3, { retryMs: 10, electionSpreadMs: 500 });
    const { world, client, run } = system;
    for (const node of ['1', '2']) await world.link('0', node, false);
    await world.run(2 * MOVE_MS_MAX);
    await run(orAborted(client.put('key', 'second')));
    expect(await run(client.put('key', 'third'))).to.equal('committed');
  });
});
