import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { CommanderInput } from '../../../machines/paxos/leader/commander.ts';
import { INCARNATIONS_MAX, incarnationOfBallot, nextIds } from '../../../machines/paxos-commit/ids.ts';
import { NUMBERS_PER_INCARNATION, transactionId } from '../../../machines/shared/transaction-id.ts';
import { spawned } from '../role-driver.ts';
import { CoordinatorDriver } from './coordinator-driver.ts';

const NODES = ['0', '1', '10', '2'];
const GROUP_MAX = 4096;
const BALLOT = { round: 5, leader: '1' };

/** Returns the ids of the groups that the effects start. */
function idsIn(effects: readonly Effect[]): number[] {
  return spawned(effects, 'leader').map(({ key }) => Number(key));
}

/** Returns the upper bounds of the id reservations that the effects send to acceptors. */
function reservedIn(effects: readonly Effect[]): Set<number | undefined> {
  return new Set(spawned(effects, 'commander').map(({ input }) => (input as CommanderInput).idsBelow));
}

describe('the transaction ids of a Paxos Commit leader', () => {
  it('start right after the reserved ids', () => {
    const { first, below } = nextIds({ idsBelow: 700, areAllReserved: true }, BALLOT, NODES, GROUP_MAX);
    expect(first).to.equal(700);
    expect(below).to.be.above(700 + GROUP_MAX);
  });

  it('start above legacy ballot-derived ids when such ids may exist', () => {
    const ids = (idsBelow: number) =>
      nextIds({ idsBelow, areAllReserved: false }, BALLOT, NODES, GROUP_MAX).first;
    expect(ids(700)).to.equal(transactionId(5 * 4 + 1, 1));
    expect(ids(transactionId(100, 7))).to.equal(transactionId(100, 7));
  });

  it('are still available when the ballot exceeds the range of legacy ballot-derived ids', () => {
    for (const round of [INCARNATIONS_MAX, 10 * INCARNATIONS_MAX]) {
      const known = { idsBelow: 0, areAllReserved: false };
      const { first, below } = nextIds(known, { round, leader: '0' }, NODES, GROUP_MAX);
      expect(first).to.equal(INCARNATIONS_MAX * NUMBERS_PER_INCARNATION + 1);
      expect(below).to.be.below(Number.MAX_SAFE_INTEGER);
    }
  });

  it('are reserved in small ranges when few remain, and cause a RangeError when exhausted', () => {
    const known = { idsBelow: Number.MAX_SAFE_INTEGER - 10 * GROUP_MAX, areAllReserved: true };
    const { first, below } = nextIds(known, BALLOT, NODES, GROUP_MAX);
    expect(below - first).to.equal(2 * GROUP_MAX);
    const last = { idsBelow: Number.MAX_SAFE_INTEGER - GROUP_MAX, areAllReserved: true };
    expect(() => nextIds(last, BALLOT, NODES, GROUP_MAX)).to.throw(RangeError);
  });

  it('are reserved during recovery, before the leader assigns any', () => {
    const coordinator = new CoordinatorDriver();
    const [below] = reservedIn(coordinator.lead(1));
    coordinator.receiveStatusFrom('1', '2');
    const [id] = idsIn(coordinator.commit('a'));
    expect(id).to.equal(transactionId(3, 1));
    expect(below).to.be.above(id!);
  });

  it("continue in the leader's next ballot, unless another leader has reserved ids", () => {
    const coordinator = new CoordinatorDriver();
    const [below] = reservedIn(coordinator.lead(1));
    coordinator.receiveStatusFrom('1', '2');
    const [id] = idsIn(coordinator.commit('a'));
    coordinator.receive({ type: 'overdue' }, `0/leader/${id}`);
    coordinator.lead(2, { ids: { idsBelow: below!, areAllReserved: true } });
    coordinator.receiveStatusFrom('1', '2');
    expect(idsIn(coordinator.commit('b'))).to.deep.equal([id! + 1]);
    coordinator.receive({ type: 'overdue' }, `0/leader/${id}`);
    coordinator.lead(3, { ids: { idsBelow: below! + 99, areAllReserved: true } });
    coordinator.receiveStatusFrom('1', '2');
    expect(idsIn(coordinator.commit('c'))).to.deep.equal([below! + 99]);
  });
});

describe('the incarnation of a Paxos Commit leader', () => {
  it('is unique among nearby ballots, even after it wraps around', () => {
    const ballots = [INCARNATIONS_MAX - 1, INCARNATIONS_MAX, INCARNATIONS_MAX + 1].flatMap((round) =>
      NODES.map((leader) => ({ round, leader })),
    );
    const incarnations = ballots.map((ballot) => incarnationOfBallot(ballot, NODES));
    expect(new Set(incarnations).size).to.equal(incarnations.length);
    expect(Math.max(...incarnations)).to.be.below(INCARNATIONS_MAX);
  });
});
