import { expect } from 'chai';
import type { Cluster } from '../../src/cluster/cluster.ts';
import { rejectionIfAny } from '../errors.ts';
import { FOUNDERS, type Site, simulate, votersOf } from './support/operator/raft-site.ts';

const SEEDS = Array.from({ length: 20 }, (_, index) => index + 1);
const REPAIR_MS = 20_000;

interface Interruption {
  readonly site: Site;
  readonly cluster: Cluster;
  /** The voter that `learner` was about to replace. */
  readonly old: number;
  readonly learner: number;
  /** The other two voters. */
  readonly others: readonly [number, number];
}

async function learnersOf(cluster: Cluster): Promise<number[]> {
  const { nodes } = await cluster.status();
  return nodes.filter(({ member }) => member === 'learner').map(({ node }) => node);
}

/** Aborts a replacement later with each seed, and restarts the leader. Runs `work` whenever that leaves a learner. */
async function afterInterruption(work: (interruption: Interruption) => Promise<void>): Promise<void> {
  let runs = 0;
  await simulate(SEEDS, [3, 4], async (site, cluster, seed) => {
    const leader = (await cluster.status()).leader!;
    const old = (leader + 1) % 3;
    const controller = new AbortController();
    const interrupted = rejectionIfAny(cluster.replaceNode(old, { signal: controller.signal }));
    await site.pause(5 * seed);
    controller.abort();
    if ((await interrupted) === undefined) return;
    await site.stopNodes(cluster, [leader]);
    site.launch(leader);
    await site.pause(10_000);
    const [learner] = await learnersOf(cluster);
    if (learner === undefined) return;
    runs += 1;
    await work({ site, cluster, old, learner, others: [leader, (leader + 2) % 3] });
  });
  expect(runs, 'runs that left a learner behind').to.be.above(2);
}

describe('the learner of a replacement that an election has interrupted', () => {
  it('becomes a voter when the call is repeated', () =>
    afterInterruption(async ({ cluster, old, learner, others }) => {
      expect(await cluster.replaceNode(old)).to.equal(learner);
      expect(await votersOf(cluster)).to.have.members([...others, learner]);
    }));

  it('becomes a voter when the call is repeated while the learner restarts', () =>
    afterInterruption(async ({ site, cluster, old, learner }) => {
      await site.stopNodes(cluster, [3, 4]);
      const repeated = cluster.replaceNode(old).catch(String);
      await site.pause(2000);
      site.launch(learner);
      expect(await repeated).to.equal(learner);
    }));

  it('is kept by the removal of another node, even on a connection that has not reached it yet', () =>
    afterInterruption(async ({ site, cluster, old, learner, others: [removed, remaining] }) => {
      await using second = await site.connectTo([]);
      await second.removeNode(removed);
      await site.pause(5000);
      expect(await learnersOf(cluster)).to.deep.equal([learner]);
      expect(await cluster.replaceNode(old)).to.equal(learner);
      expect(await votersOf(cluster)).to.have.members([remaining, learner]);
    }));

  it('is kept by the repair of a voter that has lost its data', () =>
    afterInterruption(async ({ site, cluster, old, learner, others }) => {
      await site.wipe(cluster, others[0]);
      await site.pause(REPAIR_MS);
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
      expect(await learnersOf(cluster)).to.deep.equal([learner]);
      expect(await cluster.replaceNode(old)).to.equal(learner);
    }));

  it('is repaired if it loses its own data', () =>
    afterInterruption(async ({ site, cluster, old, learner, others }) => {
      await site.wipe(cluster, learner);
      await site.pause(REPAIR_MS);
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
      expect(await cluster.replaceNode(old)).to.equal(learner);
      expect(await votersOf(cluster)).to.have.members([...others, learner]);
    }));

  it('is removed by name', () =>
    afterInterruption(async ({ cluster, learner }) => {
      await cluster.removeNode(learner);
      expect(await learnersOf(cluster)).to.deep.equal([]);
      expect(await votersOf(cluster)).to.have.members(FOUNDERS);
    }));

  it('is removed by another change if it is down', () =>
    afterInterruption(async ({ site, cluster, old, learner, others }) => {
      await site.stopNodes(cluster, [learner]);
      const added = await cluster.replaceNode(old);
      expect(await learnersOf(cluster)).to.deep.equal([]);
      expect(await votersOf(cluster)).to.have.members([...others, added]);
    }));
});

describe('a voter that stops during its repair', () => {
  it('does not block the addition of a node, and is repaired when it returns', () =>
    simulate(SEEDS.slice(0, 3), [3], async (site, cluster) => {
      const wiped = ((await cluster.status()).leader! + 1) % 3;
      await site.wipe(cluster, wiped);
      const isRepairing = async (): Promise<boolean | undefined> =>
        (await cluster.report((wiped + 1) % 3))?.leader.members?.learners.includes(String(wiped));
      while (!(await isRepairing())) await site.pause(5);
      await site.stopNodes(cluster, [wiped]);
      expect(await cluster.addNode({ timeoutMs: 10_000 })).to.equal(3);
      expect(await isRepairing()).to.equal(true);
      site.launch(wiped);
      await site.pause(REPAIR_MS);
      expect(await votersOf(cluster)).to.have.members([...FOUNDERS, 3]);
    }));
});
