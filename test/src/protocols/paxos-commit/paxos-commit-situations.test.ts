import { expect } from 'chai';
import { rejectionIfAny } from '../../../errors.ts';
import {
  ANSWERS_FOR_OTHERS,
  FILLS_NOTHING,
  type PaxosCommitBug,
} from '../../tools/simulation/support/paxos-commit/bugs.ts';
import { PaxosCommitWorld } from '../../tools/simulation/support/paxos-commit/paxos-commit-world.ts';

const SETTINGS = { voteTimeoutMs: 400, decisionTimeoutMs: 50 };

async function retryUntil(world: PaxosCommitWorld, condition: () => Promise<boolean>): Promise<void> {
  const untilMs = world.host.clock.now() + 5000;
  while (!(await condition())) expect(world.host.clock.now()).to.be.below(untilMs);
}

/** Returns the number of undecided groups on a node, or -1 if the node does not respond. */
async function undecidedAt(world: PaxosCommitWorld, node: string): Promise<number> {
  const report = (await world.reports()).get(`${node}/participant`);
  return report !== undefined && 'undecided' in report ? report.undecided.length : -1;
}

async function startedWorld(bug?: PaxosCommitBug): Promise<PaxosCommitWorld> {
  const world = new PaxosCommitWorld({
    settings: SETTINGS,
    instruments: bug === undefined ? [] : [bug.instrument],
  });
  await world.start();
  await world.runWhile(world.attempt('a', { writes: [['x', 'before']] }), 1000);
  await world.settle();
  return world;
}

/**
 * Lets each vote be accepted only on the node that cast it. One leader finds just one of the two votes and
 * aborts the group. The next leader then finds the other vote too.
 */
async function discoverVotesOneByOne(world: PaxosCommitWorld): Promise<void> {
  const { host } = world;
  for (const [from, to] of [
    ['1', '0'],
    ['2', '0'],
    ['1', '2'],
    ['2', '1'],
  ] as const) {
    host.linkOneWay(from, to, false);
  }
  void world.attempt('a', { writes: [['x', 'after']] });
  await retryUntil(
    world,
    async () => (await undecidedAt(world, '1')) === 1 && (await undecidedAt(world, '2')) === 1,
  );
  await world.kill('2');
  await world.kill('0');
  for (const from of ['1', '2']) for (const to of ['0', '1', '2']) host.linkOneWay(from, to, true);
  await world.restart('0');
  // Stop as soon as a follower learns the decision, before the acceptors drop the decided slots.
  const isDecided = () => world.decisions.isDecided(world.lastGroup());
  while (!isDecided()) await world.step();
  await world.kill('0');
  await world.kill('1');
  await world.restart('2');
  await world.restart('0');
  await retryUntil(world, async () => (await undecidedAt(world, '2')) === 0);
  await world.restart('1');
  await world.settle();
  world.checkState();
}

/**
 * Makes a follower ask a deposed leader, which still believes that it leads, about a group of the current
 * leader.
 */
async function askDeposedLeader(world: PaxosCommitWorld): Promise<void> {
  const { host } = world;
  for (const other of ['1', '2']) await host.link('0', other, false);
  await retryUntil(world, async () => ['1', '2'].includes((await leaderAmong(world, ['1', '2'])) ?? ''));
  const leader = (await leaderAmong(world, ['1', '2']))!;
  const other = leader === '1' ? '2' : '1';
  await host.link('0', other, true);
  expect(await leaderAmong(world, ['0'])).to.equal('0');
  world.send(leader, 'participant', { type: 'delayVote', id: 1, ms: 200 });
  await world.run(5);
  host.linkOneWay('clients', '0', false);
  const outcome = world.attempt('b', { writes: [['x', 'after']] });
  await world.runWhile(outcome, 2000);
  expect((await outcome)[1]).to.equal('committed');
  host.linkOneWay('clients', '0', true);
  await host.link('0', leader, true);
  await world.settle();
  world.checkState();
}

/** Returns the leader that the given nodes report, or undefined if they disagree. */
async function leaderAmong(world: PaxosCommitWorld, nodes: readonly string[]): Promise<string | undefined> {
  const reports = await world.reports();
  const leaders = nodes.map((node) => {
    const report = reports.get(`${node}/coordinator`);
    return report !== undefined && 'leader' in report ? report.leader : undefined;
  });
  return leaders.every((leader) => leader === leaders[0]) ? leaders[0] : undefined;
}

const SITUATIONS = [
  { what: 'successive leaders discover different votes', run: discoverVotesOneByOne, bug: FILLS_NOTHING },
  {
    what: 'a follower asks a deposed leader for the decision',
    run: askDeposedLeader,
    bug: ANSWERS_FOR_OTHERS,
  },
];

describe('Paxos Commit in rare interleavings', () => {
  for (const { what, run, bug } of SITUATIONS) {
    it(`keeps all nodes in agreement when ${what}`, async () => {
      await using world = await startedWorld();
      await run(world);
    });

    it(`violates agreement when ${what}, if ${bug.what}`, async () => {
      await using world = await startedWorld(bug);
      const error = await rejectionIfAny(run(world));
      expect(String(error)).to.match(/agreement on the decision|has the opposite decision|one vote per slot/);
    });
  }
});
