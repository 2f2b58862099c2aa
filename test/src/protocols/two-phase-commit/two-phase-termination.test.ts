import { expect } from 'chai';
import type {
  ParticipantStatus,
  UndecidedGroup,
} from '../../../../machines/two-phase-commit/client-messages.ts';
import { PRESUMPTIONS, type Presume } from '../../../../machines/two-phase-commit/settings.ts';
import {
  TwoPhaseWorld,
  type TwoPhaseWorldOptions,
} from '../../tools/simulation/support/two-phase/two-phase-world.ts';

const WRITES = { writes: [['a', 'new'] as const] };
/** Long enough for every participant to ask all other nodes more than once. */
const LONG_MS = 1500;

async function worldWith(presume: Presume, options: TwoPhaseWorldOptions = {}): Promise<TwoPhaseWorld> {
  const world = new TwoPhaseWorld({ followers: 3, settings: { presume }, ...options });
  await world.start();
  await world.runWhile(world.attempt('c', { writes: [['a', 'old']] }), 1000);
  await world.settle();
  return world;
}

async function undecided(world: TwoPhaseWorld, node: string): Promise<readonly UndecidedGroup[]> {
  return ((await world.reports()).get(node) as ParticipantStatus).undecided;
}

/** Reads key `a` from each follower, as a client would. */
async function values(world: TwoPhaseWorld): Promise<unknown[]> {
  const shown: unknown[] = [];
  for (const node of world.followers) {
    const [[, value]] = (await world.runWhile(world.client('reader').read(['a'], node), 1000)) as [
      [number, unknown],
    ];
    shown.push(value);
  }
  return shown;
}

for (const presume of PRESUMPTIONS) {
  describe(`two-phase commit when the leader crashes, with presume: '${presume}'`, () => {
    it('responds to the client first, then sends the decision to followers in id order', async () => {
      for (const notified of [1, 2]) {
        await using world = await worldWith(presume);
        world.host.killAfter('0', notified, ['COMMIT']);
        const [, outcome] = await world.runWhile(world.attempt('c', WRITES), 1000);
        expect(outcome).to.equal('committed');
        await world.run(5);
        expect(world.ended).to.deep.equal(['0']);
        const waiting = [];
        for (const node of world.followers) if ((await undecided(world, node)).length > 0) waiting.push(node);
        expect(waiting).to.deep.equal(world.followers.slice(notified));
      }
    });

    it('lets followers in doubt learn the decision from a follower that knows it', async () => {
      await using world = await worldWith(presume);
      world.host.killAfter('0', 1, ['COMMIT']);
      await world.runWhile(world.attempt('c', WRITES), 1000);
      await world.run(LONG_MS);
      expect(await values(world)).to.deep.equal(['new', 'new', 'new']);
    });

    it('aborts on all followers if one of them has not voted', async () => {
      await using world = await worldWith(presume);
      // The other followers vote and then ask follower 3 for the decision, long before it would vote.
      world.send('3', 'participant', { type: 'delayVote', id: 1, ms: 5000 });
      await world.run(2);
      void world.attempt('c', WRITES);
      await world.run(5);
      await world.kill('0');
      await world.run(LONG_MS);
      expect(await values(world)).to.deep.equal(['old', 'old', 'old']);
      await world.restart('0');
      await world.settle();
      world.checkState();
    });

    it('blocks followers and reads until the leader restarts if all followers voted yes', async () => {
      await using world = await worldWith(presume);
      world.host.killAfter('0', 3, ['VOTE-REQ']);
      void world.attempt('c', WRITES);
      await world.run(LONG_MS);
      for (const node of world.followers) {
        const [group] = await undecided(world, node);
        expect(group).to.deep.include({ state: 'ready' });
        expect(group!.rounds).to.be.greaterThan(2);
      }
      let isAnswered = false;
      void world
        .client('reader')
        .read(['a'])
        .then(() => {
          isAnswered = true;
        });
      await world.run(LONG_MS);
      expect(isAnswered).to.equal(false);
      await world.restart('0');
      await world.settle();
      world.checkState();
      expect(await values(world)).to.deep.equal(['old', 'old', 'old']);
    });
  });
}

describe('a vote that arrives after the vote timeout', () => {
  for (const presume of PRESUMPTIONS) {
    it(`does not change the abort decision (presume ${presume})`, async () => {
      await using world = await worldWith(presume);
      world.send('2', 'participant', { type: 'delayVote', id: 1, ms: 1010 });
      // The link is cut after the vote request, so the follower votes without knowing the decision.
      world.host.linkOneWay('0', '2', true);
      await world.run(2);
      const aborted = world.attempt('c', WRITES);
      await world.run(20);
      world.host.linkOneWay('0', '2', false);
      const [, outcome, reason] = await world.runWhile(aborted, 2000);
      expect([outcome, reason]).to.deep.equal(['aborted', 'timeout']);
      await world.run(100);
      world.host.linkOneWay('0', '2', true);
      await world.settle();
      world.checkState();
    });
  }
});

describe('two-phase commit with in-memory journals', () => {
  it('lets a restarted follower rejoin and fetch the store', async () => {
    await using world = await worldWith('nothing', { journal: 'memory' });
    await world.kill('2');
    await world.restart('2');
    await world.run(LONG_MS);
    expect(world.isMember('2')).to.equal(true);
    expect(await values(world)).to.deep.equal(['old', 'old', 'old']);
  });

  it('does not let the leader restart', async () => {
    await using world = await worldWith('nothing', { journal: 'memory' });
    await world.kill('0');
    let code: string | undefined;
    await world.restart('0').catch((error: { readonly code: string }) => {
      code = error.code;
    });
    expect(code).to.equal('SYNOD_LEADER_FORGOT');
  });
});
