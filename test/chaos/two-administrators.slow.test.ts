import { expect } from 'chai';
import { derivedRandom } from '../../actors/hosts/simulated/seed.ts';
import type { Cluster } from '../../src/cluster/cluster.ts';
import { errorCode, rejectionIfAny } from '../errors.ts';
import { FOUNDERS, simulate, votersOf } from './support/operator/raft-site.ts';

const SEEDS = Array.from({ length: 40 }, (_, index) => index + 1);
/** With this seed, two nodes that join at the same time lose each other's address when they are admitted. */
const UNACQUAINTED_SEED = 439;
const JOINING = [3, 4, 5, 6];

/**
 * Runs two changes on separate connections, and then checks their outcomes. The second change starts later with each
 * seed, so that it meets every phase of the first.
 */
function race(
  changes: readonly [(cluster: Cluster) => Promise<unknown>, (cluster: Cluster) => Promise<unknown>],
  check: (outcomes: readonly unknown[], voters: readonly number[], seed: string) => void,
): Promise<void> {
  return simulate(SEEDS, [3, 4], async (site, first, seed) => {
    await using second = await site.connectTo([3, 4]);
    const outcomes = await Promise.all([
      changes[0](first).catch(errorCode),
      site.pause(5 * (seed - 1)).then(() => changes[1](second).catch(errorCode)),
    ]);
    await site.pause(2000);
    check(outcomes, await votersOf(first), `seed ${seed}`);
  });
}

describe('membership changes on two connections', () => {
  it('remove both nodes', () =>
    race([(a) => a.removeNode(1), (b) => b.removeNode(2)], (outcomes, voters, seed) => {
      expect(outcomes, seed).to.deep.equal([undefined, undefined]);
      expect(voters, seed).to.deep.equal([0]);
    }));

  it('replace two nodes with different new nodes', () =>
    race([(a) => a.replaceNode(1), (b) => b.replaceNode(2)], (outcomes, voters, seed) => {
      expect(outcomes, seed).to.have.members([3, 4]);
      expect(voters, seed).to.have.members([0, 3, 4]);
    }));

  it('replace the same node only once', () =>
    race([(a) => a.replaceNode(1), (b) => b.replaceNode(1)], (outcomes, voters, seed) => {
      const added = outcomes.find((outcome) => typeof outcome === 'number');
      for (const outcome of outcomes) expect(outcome, seed).to.be.oneOf([added, 'SYNOD_NO_SUCH_NODE']);
      expect(voters, seed).to.have.members([0, 2, added]);
    }));

  it('remove one node without displacing the replacement of another', () =>
    race([(a) => a.replaceNode(1), (b) => b.removeNode(2)], ([added, removed], voters, seed) => {
      expect(removed, seed).to.equal(undefined);
      expect(voters, seed).to.have.members([0, added]);
    }));

  it('give up a replacement whose new node the other connection removes', async () => {
    let givenUp = 0;
    await race([(a) => a.replaceNode(1), (b) => b.removeNode(3)], ([added, removed], voters, seed) => {
      if (removed === undefined) expect(voters, seed).to.not.include(3);
      if (added !== 'SYNOD_GIVEN_UP') return;
      givenUp += 1;
      expect(voters, seed).to.have.members(FOUNDERS);
    });
    expect(givenUp).to.be.above(0);
  });

  it('are not ignored because the other connection has sent more orders', () =>
    simulate([1], [3, 4], async (site, first) => {
      await using second = await site.connectTo([3, 4]);
      const { leader } = await first.status();
      await first.addNode();
      await first.addNode();
      await second.removeNode(3, { timeoutMs: 5000 });
      await using third = await site.connectTo([]);
      await third.transferLeadership(undefined, { timeoutMs: 5000 });
      expect((await third.status()).leader).to.not.equal(leader);
    }));

  it('keep the number of voters, and never undo a replacement, with timeouts, retries and restarts', async () => {
    let completed = 0;
    await simulate([...SEEDS, UNACQUAINTED_SEED], JOINING, async (site, first, seed) => {
      await using second = await site.connectTo(JOINING);
      const random = derivedRandom(seed, 'administrators');
      const replaced: number[] = [];
      const replace = async (cluster: Cluster): Promise<void> => {
        for (let round = 0; round < 3; round++) {
          const old = random.integer(0, 2);
          await site.pause(random.integer(0, 200));
          const timeoutMs = random.next() < 0.3 ? random.integer(0, 150) : 20_000;
          const error = await rejectionIfAny(cluster.replaceNode(old, { timeoutMs }));
          if (error === undefined) replaced.push(old);
          else if (timeoutMs === 20_000)
            expect(errorCode(error), `seed ${seed}: ${error}`).to.be.oneOf([
              'SYNOD_NO_SUCH_NODE',
              'SYNOD_GIVEN_UP',
            ]);
        }
      };
      const restart = async (): Promise<void> => {
        await site.pause(random.integer(0, 600));
        const { leader = 0 } = await first.status();
        await site.stopNodes(first, [leader]);
        site.launch(leader);
      };
      await Promise.all([replace(first), replace(second), restart()]);
      await site.pause(10_000);
      const voters = await votersOf(first);
      expect(voters, `seed ${seed}`).to.have.length(3);
      for (const old of replaced) expect(voters, `seed ${seed}`).to.not.include(old);
      completed += replaced.length;
    });
    expect(completed).to.be.above(SEEDS.length);
  });
});
