import { expect } from 'chai';
import { INCARNATIONS_MAX, incarnationOfBallot } from '../../../machines/paxos-commit/ids.ts';
import { transactionId } from '../../../machines/shared/transaction-id.ts';
import { encodeTransaction } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import { CLIENT, CoordinatorDriver, outcomesIn } from './coordinator-driver.ts';

describe('a Paxos Commit leader with sessions from an earlier leadership', () => {
  const transactions = [encodeTransaction({ reads: [], conditions: [], writes: [['k', 'v']] })];

  it('reports an unseen transaction as aborted only if the retained slots would have contained it', () => {
    const coordinator = new CoordinatorDriver();
    coordinator.lead(1, { floor: 200, keptFrom: 72, ids: { idsBelow: 1000, areAllReserved: true } });
    const session = transactionId(2, 1);
    const reported = [72, 71, undefined].map((fromSlot, index) => {
      const message = { type: 'commit', session, first: index + 1, below: 1, transactions };
      return outcomesIn(
        coordinator.receive(fromSlot === undefined ? message : { ...message, fromSlot }, CLIENT),
      );
    });
    expect(reported).to.deep.equal([[[1, 'aborted', 'timeout']], [[2, 'unknown']], [[3, 'unknown']]]);
  });

  it('reports no outcome for a session of its successor, also if the incarnations have wrapped around', () => {
    for (const round of [1, Math.floor(INCARNATIONS_MAX / 3)]) {
      const coordinator = new CoordinatorDriver();
      coordinator.lead(round, { ids: { idsBelow: 1000, areAllReserved: true } });
      const later = incarnationOfBallot({ round: round + 1, leader: '2' }, ['0', '1', '2']);
      const message = { type: 'commit', session: transactionId(later, 1), first: 1, below: 1, transactions };
      for (const slot of [{ fromSlot: 100 }, {}])
        expect(outcomesIn(coordinator.receive({ ...message, ...slot }, CLIENT))).to.deep.equal([]);
    }
  });

  it('aborts its waiting transactions on re-election if another node has led in the meantime', () => {
    const coordinator = new CoordinatorDriver();
    coordinator.lead(1);
    // No follower has responded yet, so the transaction waits.
    expect(outcomesIn(coordinator.commit('k'))).to.deep.equal([]);
    const objection = { type: 'objection', ballot: { round: 2, leader: '1' } };
    coordinator.receive(objection, '2/coordinator');
    const effects = coordinator.lead(3, {
      ids: { idsBelow: Number.MAX_SAFE_INTEGER / 2, areAllReserved: true },
    });
    expect(outcomesIn(effects)).to.deep.equal([[1, 'aborted', 'timeout']]);
  });
});
