import { expect } from 'chai';
import { PAXOS_COMMIT_DEFAULTS } from '../../../../machines/paxos-commit/settings.ts';
import { settingsBetweenHosts } from '../../../../src/cluster/network/multi-host-settings.ts';
import {
  PaxosCommitWorld,
  type PaxosCommitWorldOptions,
} from '../../tools/simulation/support/paxos-commit/paxos-commit-world.ts';

async function startedWorld(options: PaxosCommitWorldOptions): Promise<PaxosCommitWorld> {
  const world = new PaxosCommitWorld(options);
  await world.start();
  await world.runWhile(world.attempt('a', { writes: [['x', 'first']] }), 5000);
  return world;
}

describe('Paxos Commit with its default timeouts', () => {
  for (const [place, settings] of Object.entries({
    threads: PAXOS_COMMIT_DEFAULTS,
    hosts: settingsBetweenHosts('2pc, replicated', {}),
  }))
    it(`aborts no transaction on ${place} while any node stalls for less than the vote timeout`, async () => {
      await using world = await startedWorld({ settings });
      for (const stallMs of [150, 300, 500, 800])
        for (const node of world.nodes) {
          world.host.pause(node, stallMs);
          await world.runWhile(world.attempt('a', { writes: [['x', `${node} ${stallMs}`]] }), 5000);
          await world.settle();
        }
      expect(world.attempts.filter(({ outcome }) => outcome![1] !== 'committed')).to.have.length(0);
    });

  it('replaces a leader without that delay once the others have lost their connections to it', async () => {
    // With this seed, the other nodes notice both crashes.
    await using world = await startedWorld({ seed: 7, settings: PAXOS_COMMIT_DEFAULTS, isComplete: true });
    for (let crashes = 0; crashes < 2; crashes++) {
      const leader = (await world.leader())!;
      await world.kill(leader);
      await world.run(PAXOS_COMMIT_DEFAULTS.electionTimeoutMs / 4);
      expect(await world.leader()).to.be.oneOf(world.nodes.filter((node) => node !== leader));
      await world.restart(leader);
      await world.settle();
    }
  });

  it('elects a leader within seconds if the first node of a new cluster never starts', async () => {
    await using world = new PaxosCommitWorld({ settings: PAXOS_COMMIT_DEFAULTS });
    await world.host.start(world.followers);
    await world.run(3000);
    expect(await world.leader()).to.be.oneOf(world.followers);
  });
});
