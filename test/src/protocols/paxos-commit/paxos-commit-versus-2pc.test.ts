import { expect } from 'chai';
import { PaxosCommitWorld } from '../../tools/simulation/support/paxos-commit/paxos-commit-world.ts';
import { TwoPhaseWorld } from '../../tools/simulation/support/two-phase/two-phase-world.ts';

type World = PaxosCommitWorld | TwoPhaseWorld;

/**
 * Crashes the leader after both followers have voted yes but before it receives the votes, so no decision
 * exists.
 */
async function leaderDiesAfterTheVotes(world: World) {
  await world.start();
  await world.runWhile(world.attempt('a', { writes: [['x', 'before']] }), 1000);
  await world.settle();
  for (const follower of world.followers) world.host.linkOneWay(follower, '0', false);
  const outcome = world.attempt('a', { writes: [['x', 'after']] });
  const areReady = async () => {
    const reports = [...(await world.reports()).values()];
    const undecided = reports.flatMap((report) => ('undecided' in report ? report.undecided : []));
    return undecided.length === 2 && undecided.every(({ state }) => state === 'ready');
  };
  while (!(await areReady())) world.check();
  await world.kill('0');
  for (const follower of world.followers) world.host.linkOneWay(follower, '0', true);
  const read = world.client('b').read(['x'], '1');
  return { outcome, read };
}

async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  const pending = {};
  return (await Promise.race([promise, Promise.resolve(pending)])) !== pending;
}

describe('when the leader crashes after the votes', () => {
  it('two-phase commit blocks, and followers hold their locks until the leader restarts', async () => {
    await using world = new TwoPhaseWorld();
    const { outcome, read } = await leaderDiesAfterTheVotes(world);
    await world.run(60_000);
    expect(await isSettled(outcome)).to.equal(false);
    expect(await isSettled(read)).to.equal(false);
    await world.restart('0');
    expect((await world.runWhile(outcome, 2000))[1]).to.equal('unknown');
    const [[, value] = []] = await world.runWhile(read, 2000);
    expect(value).to.equal('before');
  });

  it('Paxos Commit elects a new leader, which recovers the yes votes and commits', async () => {
    await using world = new PaxosCommitWorld();
    const { outcome, read } = await leaderDiesAfterTheVotes(world);
    const [, what, version] = await world.runWhile(outcome, 1000);
    expect(what).to.equal('committed');
    expect(await world.runWhile(read, 1000)).to.deep.equal([[version, 'after']]);
    expect(world.host.running).to.deep.equal(['1', '2']);
    const next = world.attempt('a', { writes: [['x', 'and on']] });
    expect((await world.runWhile(next, 1000))[1]).to.equal('committed');
  });
});
