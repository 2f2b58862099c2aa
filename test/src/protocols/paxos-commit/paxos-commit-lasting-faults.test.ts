import { expect } from 'chai';
import { unpack } from '../../../../actors/encoding/codec.ts';
import type { Ballot } from '../../../../machines/paxos/ballot.ts';
import type { PaxosCommitOptions } from '../../../../machines/paxos-commit/program.ts';
import { HANDED_OUT_MAX } from '../../../../machines/paxos-commit/slotted-groups.ts';
import type { Instrument } from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { PaxosCommitWorld } from '../../tools/simulation/support/paxos-commit/paxos-commit-world.ts';
import {
  ABORTS_ENDED_GROUPS,
  FILLS_THE_ACCEPTORS,
  IGNORES_MISSING_FOLLOWER,
  NEVER_HANDS_OVER,
  type RareBug,
} from '../../tools/simulation/support/paxos-commit/rare-bugs.ts';

/** A low slot limit, so that the acceptors fill up quickly. */
const FEW_SLOTS = { acceptedSlotsMax: 96 };

async function startedWorld(
  settings: PaxosCommitOptions['settings'] = {},
  bug?: RareBug,
): Promise<PaxosCommitWorld> {
  const world = new PaxosCommitWorld({
    settings: { ...settings, ...bug?.settings },
    instruments: bug === undefined ? [] : [bug.instrument],
  });
  await world.start();
  await world.runWhile(world.attempt('a', { writes: [['x', 'before']] }), 1000);
  await world.settle();
  return world;
}

/** Reads from disk the ballot that a node's acceptor has promised. */
function promiseOf({ host }: PaxosCommitWorld, node: string): Ballot {
  const records = [...host.diskOf(node).records.from('')];
  const promise = records.find(({ key }) => key[0] === 'acceptor' && key[1] === 'ballot')!;
  const [round, leader] = unpack(promise.value) as [number, string];
  return { round, leader };
}

/**
 * Isolates the leader, lets its successor finish the open groups and crash, then lets the first leader lead
 * again.
 */
async function previousLeaderReturns(world: PaxosCommitWorld): Promise<void> {
  const { host } = world;
  for (const node of ['1', '2']) {
    host.linkOneWay(node, '0', false);
    await host.link('clients', node, false);
  }
  const outcome = world.attempt('b', { writes: [['x', 'after']] });
  await world.run(5);
  for (const node of ['1', '2']) host.linkOneWay('0', node, false);
  await world.run(170);
  const successor = promiseOf(world, '1').leader;
  await world.kill(successor);
  await host.link('0', successor === '1' ? '2' : '1', true);
  await world.run(400);
  await world.restart(successor);
  host.mendLinks();
  await world.runWhile(outcome, 5000);
  await world.settle();
  world.checkState();
}

/**
 * Permanently cuts the link between the leader and a follower, then retries a transaction for up to 5 s.
 * Returns the last outcome.
 */
async function oneLinkIsCut(world: PaxosCommitWorld): Promise<string> {
  await world.host.link('0', '1', false);
  const untilMs = world.host.clock.now() + 5000;
  let outcome = 'nothing';
  while (outcome !== 'committed' && world.host.clock.now() < untilMs) {
    [, outcome] = await world.runWhile(world.attempt('a', { writes: [['x', 'after']] }), 5000);
  }
  return outcome;
}

/** Submits transactions while a follower is down. Returns the number of new ballots that this causes. */
async function aFollowerIsDown(world: PaxosCommitWorld): Promise<number> {
  const { round } = promiseOf(world, '0');
  await world.kill('2');
  for (let attempt = 0; attempt < 10; attempt++) {
    const [, outcome] = await world.runWhile(world.attempt('a', { writes: [['x', 'after']] }), 5000);
    expect(outcome).to.equal('aborted');
  }
  const ballots = promiseOf(world, '0').round - round;
  await world.restart('2');
  const [, outcome] = await world.runWhile(world.attempt('a', { writes: [['x', 'last']] }), 5000);
  expect(outcome).to.equal('committed');
  await world.settle();
  world.checkState();
  return ballots;
}

/**
 * Crashes a follower before it learns of a commit, then restarts leaders often enough to use up all acceptor
 * slots.
 */
async function leadersRestart(world: PaxosCommitWorld): Promise<void> {
  void world.attempt('a', { writes: [['x', 'after']] });
  while (world.attempts.at(-1)?.outcome === undefined) await world.step();
  await world.kill('2');
  for (let restart = 0; restart <= FEW_SLOTS.acceptedSlotsMax / HANDED_OUT_MAX; restart++) {
    const { leader } = promiseOf(world, '0');
    await world.kill(leader);
    await world.restart(leader);
    await world.run(300);
  }
}

/** Checks that a transaction commits. All nodes must be running. */
async function expectCommit(world: PaxosCommitWorld): Promise<void> {
  const outcome = await world.runWhile(world.attempt('b', { writes: [['y', 'last']] }), 5000);
  expect(outcome[1]).to.equal('committed');
  await world.settle();
  world.checkState();
}

describe('Paxos Commit when leaders restart often and a follower has not acknowledged a commit', () => {
  it('keeps enough acceptor slots free to decide new transactions', async () => {
    await using world = await startedWorld(FEW_SLOTS);
    await leadersRestart(world);
    const [, outcome] = await world.runWhile(world.attempt('b', { writes: [['y', 'next']] }), 5000);
    expect(outcome, 'while the follower is down').to.equal('aborted');
    await world.restart('2');
    await expectCommit(world);
  });

  it(`stops making progress if ${FILLS_THE_ACCEPTORS.what}`, async () => {
    await using world = await startedWorld({}, FILLS_THE_ACCEPTORS);
    await leadersRestart(world);
    await world.restart('2');
    const error = await expectCommit(world).catch((reason: unknown) => reason);
    expect(String(error)).to.contain('SimulationLimitError');
  });

  it('recovers when it restarts with acceptors that are already full', async () => {
    let isFixed = false;
    const instrument: Instrument = (program, context) => {
      if (!isFixed) FILLS_THE_ACCEPTORS.instrument(program, context);
    };
    await using world = await startedWorld({}, { ...FILLS_THE_ACCEPTORS, instrument });
    await leadersRestart(world);
    isFixed = true;
    for (const node of world.nodes) await world.kill(node);
    for (const node of world.nodes) await world.restart(node);
    await expectCommit(world);
  });
});

describe('Paxos Commit when the votes on one group exceed acceptedBytesMax', () => {
  it('decides that group and later ones', async () => {
    await using world = await startedWorld({ acceptedBytesMax: 16_384 });
    const burst = Array.from({ length: 1500 }, (_, key) =>
      world.attempt('a', { conditions: [[`key ${key}`, 'absent']], writes: [[`key ${key}`, 'new']] }),
    );
    const outcomes = await world.runWhile(Promise.all(burst), 5000);
    expect([...new Set(outcomes.map(([, , reason]) => reason))]).to.deep.equal(['condition']);
    await expectCommit(world);
  });
});

describe('Paxos Commit when the link between the leader and a follower stays cut', () => {
  it('moves leadership to the node that can reach both followers', async () => {
    await using world = await startedWorld();
    expect(await oneLinkIsCut(world)).to.equal('committed');
    expect(await world.leader()).to.equal('2');
  });

  it('moves leadership even if an unacknowledged group keeps all new groups from starting', async () => {
    await using world = await startedWorld({ groupsOpenMax: 1 });
    expect(
      (await world.runWhile(world.attempt('a', { writes: [['x', 'unacknowledged']] }), 1000))[1],
    ).to.equal('committed');
    expect(await oneLinkIsCut(world)).to.equal('committed');
  });

  it(`commits nothing if ${NEVER_HANDS_OVER.what}`, async () => {
    await using world = await startedWorld({}, NEVER_HANDS_OVER);
    expect(await oneLinkIsCut(world)).to.equal('aborted');
  });
});

describe('Paxos Commit when a follower is down and clients keep submitting', () => {
  it('needs only one new ballot to detect the missing follower', async () => {
    await using world = await startedWorld();
    expect(await aFollowerIsDown(world)).to.equal(1);
  });

  it(`needs one new ballot per transaction if ${IGNORES_MISSING_FOLLOWER.what}`, async () => {
    await using world = await startedWorld({}, IGNORES_MISSING_FOLLOWER);
    expect(await aFollowerIsDown(world)).to.equal(10);
  });
});

describe('Paxos Commit when a leader returns after its successor has completed its group', () => {
  it('reports the committed outcome to the client', async () => {
    await using world = await startedWorld();
    await previousLeaderReturns(world);
    expect(world.attempts.at(-1)?.outcome?.[1]).to.equal('committed');
  });

  it('reports an unknown outcome if the acceptors have dropped the votes', async () => {
    await using world = await startedWorld({ slotsRecalled: 0 });
    await previousLeaderReturns(world);
    expect(world.attempts.at(-1)?.outcome?.[1]).to.equal('unknown');
  });

  it(`reports a wrong outcome if ${ABORTS_ENDED_GROUPS.what}`, async () => {
    await using world = await startedWorld({}, ABORTS_ENDED_GROUPS);
    const error = await previousLeaderReturns(world).catch((reason: unknown) => reason);
    expect(String(error)).to.match(
      /reported outcomes are correct|has the opposite decision|agreement on the decision/,
    );
  });
});
