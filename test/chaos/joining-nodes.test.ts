import { expect } from 'chai';
import { codeOf } from '../errors.ts';
import { FOUNDERS, simulate, votersOf } from './support/operator/raft-site.ts';

const SEEDS = [1, 2, 3];

describe('a node that waits to join on another host', () => {
  it('replaces a leader that has just stopped', () =>
    simulate(SEEDS, [3], async (site, cluster) => {
      const leader = (await cluster.status()).leader!;
      await site.stopNodes(cluster, [leader]);
      expect((await cluster.status()).leader).to.equal(undefined);
      expect(await cluster.replaceNode(leader)).to.equal(3);
      expect(await votersOf(cluster)).to.have.members([...FOUNDERS.filter((node) => node !== leader), 3]);
    }));

  it('is added during an election, which the status names as the reason for the wait', () =>
    simulate(SEEDS, [3], async (site, cluster) => {
      await site.stopNodes(cluster, [(await cluster.status()).leader!]);
      const adding = cluster.addNode();
      expect((await cluster.status()).changes).to.deep.equal([
        { what: 'adding a new node', waitsFor: 'the election of a leader' },
      ]);
      expect(await adding).to.equal(3);
    }));

  it('is not added without a majority, and is added when the call is repeated with one', () =>
    simulate(SEEDS, [3], async (site, cluster) => {
      await site.stopNodes(cluster, [0, 1]);
      await site.pause(5000);
      const startMs = site.now();
      const error = await cluster.addNode({ timeoutMs: 2000 }).catch((error: unknown) => error);
      expect(error).to.have.property('code', 'SYNOD_NO_QUORUM');
      expect(String(error)).to.include('waiting for a leader: no majority is up and connected');
      expect(site.now() - startMs).to.be.within(2000, 2100);
      site.launch(0);
      expect(await cluster.addNode()).to.equal(3);
    }));

  it('keeps waiting if the call is aborted before a leader is elected', () =>
    simulate(SEEDS, [3], async (site, cluster) => {
      await site.stopNodes(cluster, [(await cluster.status()).leader!]);
      const controller = new AbortController();
      const adding = codeOf(cluster.addNode({ signal: controller.signal }));
      await site.pause(10);
      controller.abort();
      expect(await adding).to.equal('SYNOD_GIVEN_UP');
      await site.pause(10_000);
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
      expect(await cluster.addNode()).to.equal(3);
    }));

  it('is chosen by only one of two concurrent replacements', async () => {
    await simulate(SEEDS, [3, 4], async (_, cluster) => {
      expect(await Promise.all([cluster.replaceNode(0), cluster.replaceNode(1)])).to.have.members([3, 4]);
      expect(await votersOf(cluster)).to.have.members([2, 3, 4]);
    });
    await simulate(SEEDS, [3], async (_, cluster) => {
      const outcomes = await Promise.all([cluster.replaceNode(0), codeOf(cluster.replaceNode(1))]);
      expect(outcomes).to.deep.equal([3, 'SYNOD_NO_NEW_NODE']);
      expect(await votersOf(cluster)).to.have.members([1, 2, 3]);
    });
  });

  it('is found again after a restart, although the client has dropped it from its nodes', () =>
    simulate(SEEDS, [3], async (site, cluster) => {
      await site.stopNodes(cluster, [3]);
      await site.pause(5000);
      await cluster.status();
      expect(cluster.nodes).to.deep.equal(FOUNDERS);
      site.launch(3);
      await site.pause(5000);
      expect(await cluster.addNode()).to.equal(3);
    }));

  it('cannot be removed or replaced, because it is not a member', () =>
    simulate(SEEDS, [3, 4], async (site, cluster) => {
      for (const change of [() => cluster.removeNode(3), () => cluster.replaceNode(3)])
        expect(await change().catch(String)).to.include('node 3 is not a member; the voters are 0, 1, 2');
      await site.stopNodes(cluster, [3]);
      expect(await codeOf(cluster.removeNode(3))).to.equal('SYNOD_NO_SUCH_NODE');
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
    }));

  it('is required by addNode and replaceNode', () =>
    simulate(SEEDS, [], async (_, cluster) => {
      expect(await codeOf(cluster.addNode())).to.equal('SYNOD_NO_NEW_NODE');
      expect(await codeOf(cluster.replaceNode(0))).to.equal('SYNOD_NO_NEW_NODE');
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
    }));
});
