import { expect } from 'chai';
import { createSimulatedCluster } from '../../../../src/tools/simulation/index.ts';

const LIMIT_MS = 60_000;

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

describe('a client of a Paxos Commit leader that is cut off from the other nodes', () => {
  const MOVE_MS_MAX = 5000;

  for (const kind of ['writing', 'read-only'])
    it(`moves to the next leader, and commits a ${kind} transaction there`, async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol: '2pc',
        coordinator: 'replicated',
        nodes: 3,
        seed: 1,
        // The leader aborts before the client would resend to another node.
        settings: { voteTimeoutMs: 50 },
      });
      await using _ = cluster;
      const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
      await run(cluster.start());
      const client = await run(cluster.client());
      expect(await run(client.put('key', 'first'))).to.equal('committed');
      if (kind === 'writing') {
        // The leader waits for this follower, so it starts no ballot that could reveal its isolation.
        await run(cluster.crash(2));
        expect(await run(client.put('key', 'second'))).to.equal('aborted');
      }
      for (const node of ['1', '2']) await world.link('0', node, false);
      if (kind === 'writing') await run(cluster.restart(2));

      const attempt = async () => {
        const transaction = client.begin();
        await transaction.get('key');
        if (kind === 'writing') transaction.put('key', 'third');
        return transaction.commit();
      };
      const untilMs = world.clock.now() + MOVE_MS_MAX;
      while ((await run(attempt())) !== 'committed') expect(world.clock.now()).to.be.below(untilMs);
    });
});
