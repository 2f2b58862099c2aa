import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { forRaft } from '../../../../src/protocols/shared/instruments.ts';
import { PROTOCOL_MODEL_NAMES } from '../../../../src/tools/built-in-protocols.ts';
import {
  type Explored,
  exploreSmallWorld,
  type ModelSettings,
  replayModel,
} from '../../../../src/tools/model-checker/index.ts';
import { ROOT } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { plantedBug } from '../simulation/support/planted-bugs.ts';
import { RAFT_BUGS } from '../simulation/support/raft-bugs.ts';
import { RAFT_RARE_BUGS } from '../simulation/support/raft-rare-bugs.ts';

const SPLIT_VOTE = new URL('test/src/tools/model-checker/split-vote.json', ROOT);

/** One write and one timer. Exploring every order takes a few seconds. */
const TINY = {
  protocol: 'raft',
  operations: 1,
  timers: 1,
  crashes: 0,
  cuts: 0,
  batches: 0,
  overlaps: 0,
  retries: 0,
} as const;

/** Planted bugs, each with the world that exposes it soonest and the invariant that it violates there. */
const EXPOSED_BUGS: readonly (readonly [bug: string, world: ModelSettings, invariant: string])[] = [
  [
    'a follower keeps entries that conflict with the leader',
    { protocol: 'raft', operations: 3, crashes: 0, cuts: 0 },
    'agreement',
  ],
  [
    'an acceptor accepts a ballot below its promise',
    { protocol: 'paxos', operations: 3, crashes: 0, cuts: 0 },
    'promises are monotonic',
  ],
  [
    'a follower votes yes without recording READY (presume nothing)',
    { protocol: '2pc', operations: 1 },
    'a commit has all votes',
  ],
  [
    'the leader sends a decision without recording it (presume nothing)',
    { protocol: '2pc', operations: 1 },
    'responses follow decisions',
  ],
  ['a follower locks nothing (presume nothing)', { protocol: '2pc', operations: 1 }, 'ready keys are locked'],
  [
    'a follower acknowledges a commit without recording it (presume nothing)',
    { protocol: '2pc', operations: 1 },
    'equal stores',
  ],
  [
    'an acceptor accepts a vote without recording it',
    { protocol: 'paxos-commit', operations: 1 },
    'votes are chosen',
  ],
  [
    'an acceptor promises a ballot without recording it',
    { protocol: 'paxos-commit', operations: 1 },
    'promises are monotonic',
  ],
  [
    'a follower proposes its vote without recording it',
    { protocol: 'paxos-commit', operations: 1 },
    'equal stores',
  ],
  ['a write is acknowledged before the flush', { protocol: 'eventual' }, 'acknowledged writes are durable'],
  ['the version from the higher server always wins', { protocol: 'eventual' }, 'held versions are stored'],
  ['a lost receipt is never requested again', { protocol: 'eventual' }, 'eventual quiescence'],
];

/** Returns the counterexample, and checks that it is short enough to read. */
function counterexampleOf({ found }: Explored) {
  expect(found?.story.lines.length).to.be.at.most(20);
  return found?.story;
}

describe('exhaustive exploration of a model', () => {
  it('explores a tiny world completely and finds a fixed number of states', async () => {
    const explored = await exploreSmallWorld(TINY);
    expect(explored).to.include({ isWhole: true, found: undefined, states: 1355 });
  });

  it('reaches the same states with more events when partial-order reduction is off', async () => {
    const reduced = await exploreSmallWorld(TINY);
    const full = await exploreSmallWorld({ ...TINY, reduces: false });
    expect(full.states).to.equal(reduced.states);
    expect(full.events).to.be.above(reduced.events);
  });

  it('stops when isOver returns true, and reports the exploration as incomplete', async () => {
    const explored = await exploreSmallWorld({ protocol: 'raft', isOver: () => true });
    expect(explored.isWhole).to.equal(false);
  });

  it('finds a minimal, replayable counterexample for a server that loses its term', async () => {
    const instruments = [forRaft(RAFT_BUGS['a server forgets its term when it restarts']!)];
    const settings = { protocol: 'raft', operations: 1, instruments } as const;
    const explored = await exploreSmallWorld({ ...settings, surprises: 1 });
    const { found } = explored;
    const story = counterexampleOf(explored);
    expect(story?.violation?.invariant).to.equal('terms are monotonic');
    expect(story?.lines.length).to.be.at.most(3);
    expect(await replayModel(settings, found!.events)).to.deep.equal(found!.story);
    const fixed = await replayModel({ ...settings, instruments: [] }, found!.events);
    expect(fixed.violation).to.equal(undefined);
  });

  for (const protocol of PROTOCOL_MODEL_NAMES) {
    it(`finds no violation in ${protocol} without surprises`, async () => {
      const explored = await exploreSmallWorld({ protocol, surprises: 0 });
      expect(explored).to.include({ found: undefined, isWhole: true });
      expect(explored.states).to.be.above(10);
    });
  }

  for (const [bug, world, invariant] of EXPOSED_BUGS) {
    it(`finds the planted ${world.protocol} bug: ${bug}`, async () => {
      const explored = await exploreSmallWorld({ ...world, surprises: 4, instruments: [plantedBug(bug)] });
      expect(counterexampleOf(explored)?.violation?.invariant).to.equal(invariant);
    });
  }

  for (const protocol of ['raft', 'paxos'] as const) {
    it(`finds no violation in ${protocol} with surprises`, async () => {
      const explored = await exploreSmallWorld({
        protocol,
        operations: 1,
        timers: 7,
        surprises: isLong ? 2 : 1,
      });
      expect(explored).to.include({ found: undefined, isWhole: true });
    });
  }

  it('finds no violation in eventual if a server is cut off while it sends a write', async () => {
    const explored = await exploreSmallWorld({
      protocol: 'eventual',
      operations: 1,
      timers: 3,
      surprises: 1,
    });
    expect(explored).to.include({ found: undefined, isWhole: true });
  });

  it('finds no violation in eventual if a client repeats a write', async () => {
    const explored = await exploreSmallWorld({
      ...TINY,
      protocol: 'eventual',
      timers: 0,
      retries: 1,
      surprises: 2,
    });
    expect(explored).to.include({ found: undefined, isWhole: true });
  });

  // Two candidates run in the same term. One becomes leader and removes members, while earlier votes for the
  // other are still in flight.
  describe('starting from a split vote', () => {
    const { settings, events } = JSON.parse(readFileSync(SPLIT_VOTE, 'utf8'));
    const split = { ...settings, after: events, timers: 0, crashes: 0, cuts: 1, surprises: 0 };

    it('finds at most one leader per term in every order of events', async () => {
      expect(await exploreSmallWorld(split)).to.include({ found: undefined, isWhole: true });
    });

    it('finds two leaders when a candidate counts earlier votes against newly learned members', async () => {
      const bug = RAFT_RARE_BUGS['a candidate counts earlier votes against newly learned members']!;
      const explored = await exploreSmallWorld({ ...split, instruments: [forRaft(bug)] });
      expect(counterexampleOf(explored)?.violation?.message).to.equal(
        'agreement: leader of term 2 is 3, but was previously 1',
      );
    });
  });
});
