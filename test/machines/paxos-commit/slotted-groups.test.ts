import { expect } from 'chai';
import { ACCEPTED_SLOTS_MAX } from '../../../machines/paxos/acceptor/acceptor-records.ts';
import type { IdRange } from '../../../machines/paxos-commit/ids.ts';
import { PAXOS_COMMIT_DEFAULTS } from '../../../machines/paxos-commit/settings.ts';
import { HANDED_OUT_MAX, SlottedGroups } from '../../../machines/paxos-commit/slotted-groups.ts';
import type { CoordinatedGroup } from '../../../machines/two-phase-commit/coordinator/open-groups.ts';
import { noVotes } from '../../../machines/two-phase-commit/coordinator/outcomes.ts';
import { ABORTED } from '../../../machines/two-phase-commit/presumption.ts';
import { packGroup } from '../../../machines/two-phase-commit/transaction-bytes.ts';

const BALLOT = { round: 1, leader: '0' };
const FOLLOWERS = ['1', '2'];
const COMMITTED = { commits: true, refused: [] };
const BOUNDS = { groupsOpenMax: 10, acceptedSlotsMax: ACCEPTED_SLOTS_MAX };

function idsFrom(first: number): IdRange {
  return { first, below: first + 2 * PAXOS_COMMIT_DEFAULTS.groupTransactionsMax };
}

function group(id: number): CoordinatedGroup {
  return {
    id,
    count: 1,
    participants: FOLLOWERS,
    transactions: packGroup([]),
    members: [],
    votes: noVotes(),
    decision: undefined,
    acknowledged: new Set(),
    learner: undefined,
  };
}

function slotted(nextSlot = 1): SlottedGroups {
  const groups = new SlottedGroups(BALLOT, PAXOS_COMMIT_DEFAULTS);
  groups.beginBallot(BALLOT, nextSlot, idsFrom(100));
  return groups;
}

describe('SlottedGroups', () => {
  it('assigns consecutive slots, one per participant', () => {
    const groups = slotted(5);
    groups.add(group(100));
    groups.add(group(101));
    expect(groups.instancesOf(100)).to.deep.equal({ ballot: BALLOT, firstSlot: 5 });
    expect(groups.instancesOf(101).firstSlot).to.equal(7);
    expect(groups.undecidedSlots()).to.deep.equal([5, 6, 7, 8]);
  });

  it('keeps each group in the ballot in which it started', () => {
    const groups = slotted();
    groups.add(group(100));
    groups.beginBallot({ round: 2, leader: '0' }, 40, idsFrom(200));
    groups.add(group(200));
    expect(groups.instancesOf(100).ballot).to.deep.equal(BALLOT);
    expect(groups.instancesOf(200)).to.deep.equal({ ballot: { round: 2, leader: '0' }, firstSlot: 40 });
  });

  it('starts groups only within HANDED_OUT_MAX slots of the first unchosen slot', () => {
    const groups = slotted();
    let id = 100;
    while (groups.mayBegin(2)) groups.add(group(id++));
    expect(groups.nextSlot - 1).to.equal(HANDED_OUT_MAX);
    // Deciding a later group frees no slots. Deciding the first group does.
    groups.get(101)!.decision = ABORTED;
    expect(groups.mayBegin(2)).to.equal(false);
    groups.get(100)!.decision = ABORTED;
    expect(groups.mayBegin(2)).to.equal(true);
  });

  it('keeps the floor at the first slot of the oldest open group', () => {
    const groups = slotted();
    groups.add(group(100));
    groups.add(group(101));
    groups.end(101);
    expect(groups.floor).to.equal(1);
    groups.end(100);
    expect(groups.floor).to.equal(5);
  });

  describe('with a group that one follower has not acknowledged', () => {
    const FEW = { groupsOpenMax: 10, acceptedSlotsMax: 100 };

    /** Creates a group in slots 1 and 2 that makes the acceptors retain 25 slots. */
    function held(...acknowledged: string[]): { groups: SlottedGroups; first: CoordinatedGroup } {
      const groups = slotted();
      const first = group(100);
      groups.add(first);
      for (const node of acknowledged) first.acknowledged.add(node);
      groups.beginBallot(BALLOT, 26, idsFrom(200));
      return { groups, first };
    }

    it('carries the group over once it has committed and all other followers have acknowledged it', () => {
      const { groups, first } = held('1');
      expect(groups.toCarry(FEW), 'the group is undecided').to.equal(undefined);
      first.decision = ABORTED;
      expect(groups.toCarry(FEW), 'the group has aborted').to.equal(undefined);
      first.decision = COMMITTED;
      expect(groups.toCarry(FEW)).to.equal(first);
      expect(groups.toCarry({ ...FEW, acceptedSlotsMax: 200 }), 'the acceptors have enough room').to.equal(
        undefined,
      );
      const other = held();
      other.first.decision = COMMITTED;
      expect(other.groups.toCarry(FEW), 'two followers have not acknowledged').to.equal(undefined);
    });

    it("raises the floor to the carried group's new slot once that slot is chosen", () => {
      const { groups, first } = held('1');
      first.decision = COMMITTED;
      expect(groups.beginCarrying(first)).to.equal(26);
      expect(groups.undecidedSlots()).to.deep.equal([26]);
      expect(groups.floor).to.equal(1);
      groups.add(group(200));
      groups.endCarrying();
      expect(groups.floor).to.equal(26);
      groups.end(100);
      expect(groups.floor).to.equal(27);
    });

    it('retains the new slot until it is chosen, even if the carried group has ended', () => {
      const { groups, first } = held('1');
      first.decision = COMMITTED;
      groups.beginCarrying(first);
      groups.add(group(200));
      groups.end(100);
      expect(groups.floor).to.equal(26);
      groups.endCarrying();
      expect(groups.floor).to.equal(27);
    });

    it('does not carry the group over when most retained slots belong to other open groups', () => {
      const { groups, first } = held('1');
      first.decision = COMMITTED;
      for (let id = 200; id < 213; id++) groups.add(group(id));
      expect(groups.toCarry(FEW)).to.equal(first);
      for (let id = 213; id < 250; id++) groups.add(group(id));
      expect(groups.toCarry(FEW)).to.equal(undefined);
    });
  });

  it('keeps the mark at the lowest open id when a carried group is inherited after later groups', () => {
    const groups = slotted();
    groups.inherit(group(51), 3);
    groups.inherit(group(50), 5);
    expect(groups.mark).to.equal(50);
  });

  it('starts no group while the votes since the oldest open group may exceed acceptedBytesMax', () => {
    const groups = new SlottedGroups(BALLOT, { ...PAXOS_COMMIT_DEFAULTS, acceptedBytesMax: 16_384 });
    groups.beginBallot(BALLOT, 1, idsFrom(100));
    groups.add(group(100));
    expect(groups.mayBegin(2)).to.equal(true);
    groups.add({ ...group(101), count: 1000 });
    groups.end(101);
    expect(groups.mayBegin(2)).to.equal(false);
    groups.end(100);
    expect(groups.mayBegin(2)).to.equal(true);
  });

  it('reports no room for new groups once half of acceptedSlotsMax is retained', () => {
    const groups = slotted();
    groups.add(group(100));
    groups.get(100)!.decision = ABORTED;
    groups.beginBallot(BALLOT, 1 + ACCEPTED_SLOTS_MAX / 2, idsFrom(200));
    expect(groups.hasRoom(BOUNDS)).to.equal(false);
    groups.end(100);
    expect(groups.hasRoom(BOUNDS)).to.equal(true);
  });
});
