import { expect } from 'chai';
import { FIRST_PAGE } from '../../../../machines/paxos/acceptor/pvalue-pages.ts';
import type { Ballot, Pvalue, Slot } from '../../../../machines/paxos/ballot.ts';
import { type ScoutOutcome, scout } from '../../../../machines/paxos/leader/scout.ts';
import type { P1b } from '../../../../machines/paxos/messages.ts';
import { early, RoleDriver, receivers, sent } from '../../role-driver.ts';
import { ballot, NODES, pvalue } from '../values.ts';

const MINE = ballot(5, 'a');
const OLDER = ballot(4, 'b');
const HIGHER = ballot(5, 'b');
const RETRY_MS = 60;

function scouting(nodes: readonly string[] = NODES, fromSlot: Slot = 1) {
  const role = new RoleDriver(scout, 'a/scout/5.a', {
    ballot: MINE,
    nodes,
    fromSlot,
    retryMs: RETRY_MS,
    leader: 'a/leader',
  });
  return {
    role,
    p1b: (node: string, number: Ballot, accepted: readonly Pvalue[] = [], floor: Slot = 1) =>
      role.receive<P1b>(
        { type: 'p1b', cursor: FIRST_PAGE, ballot: number, accepted, floor },
        `${node}/acceptor`,
      ),
    adopted: () => {
      const outcome = role.output as ScoutOutcome | undefined;
      if (outcome?.kind !== 'adopted')
        throw new Error(`the scout was not adopted: ${JSON.stringify(outcome)}`);
      return { ...outcome, accepted: [...outcome.accepted.values()] };
    },
  };
}

describe('the scout (PMMC, figure 6)', () => {
  it('sends p1a to every acceptor, including the local one, only after the flush', () => {
    const { role } = scouting(NODES, 7);
    const p1a = { type: 'p1a', cursor: FIRST_PAGE, ballot: MINE, fromSlot: 7 };
    expect(sent(role.started)).to.deep.equal([
      ['a/acceptor', p1a],
      ['b/acceptor', p1a],
      ['c/acceptor', p1a],
    ]);
    expect(early(role.started)).to.deep.equal([]);
  });

  it('finishes as adopted when a majority has promised', () => {
    const { role, p1b, adopted } = scouting();
    p1b('a', MINE);
    expect(role.state).to.equal('gathering');
    p1b('c', MINE);
    expect(adopted()).to.deep.equal({
      kind: 'adopted',
      ballot: MINE,
      accepted: [],
      floor: 1,
      keptFrom: 1,
      ids: { idsBelow: 0, areAllReserved: false },
    });
    expect(role.timersMs).to.deep.equal([]);
  });

  it('counts duplicate replies from an acceptor once', () => {
    const { role, p1b } = scouting();
    p1b('b', MINE);
    p1b('b', MINE);
    expect(role.state).to.equal('gathering');
  });

  it('requires three of five acceptors', () => {
    const { role, p1b } = scouting(['a', 'b', 'c', 'd', 'e']);
    p1b('a', MINE);
    p1b('e', MINE);
    expect(role.state).to.equal('gathering');
    p1b('c', MINE);
    expect(role.state).to.equal('adopted');
  });

  it('is preempted by the first reply with a higher ballot', () => {
    const { role, p1b } = scouting();
    p1b('a', MINE);
    p1b('b', HIGHER);
    expect(role.output).to.deep.equal({ kind: 'preempted', ballot: HIGHER });
  });

  it('does not count a delayed reply to an older ballot as a promise', () => {
    const { role, p1b, adopted } = scouting();
    p1b('a', MINE);
    p1b('b', OLDER, [pvalue(OLDER, 1, 9)]);
    expect(role.state).to.equal('gathering');
    p1b('c', MINE);
    expect(adopted().accepted).to.deep.equal([]);
  });

  it('keeps the pvalue with the highest ballot for each slot (pmax), regardless of reply order', () => {
    const low = pvalue(ballot(1, 'b'), 3, 1);
    const high = pvalue(ballot(2, 'b'), 3, 2);
    for (const [first, second] of [
      [low, high],
      [high, low],
    ] as const) {
      const { p1b, adopted } = scouting();
      p1b('b', MINE, [first, pvalue(ballot(1, 'c'), 4, 4)]);
      p1b('c', MINE, [second]);
      expect(adopted().accepted).to.have.deep.members([high, pvalue(ballot(1, 'c'), 4, 4)]);
    }
  });

  it('reports the highest floor among the replies', () => {
    const { p1b, adopted } = scouting(NODES, 3);
    p1b('b', MINE, [], 9);
    p1b('c', MINE, [], 2);
    expect(adopted().floor).to.equal(9);
  });

  it('reports the first slot from which all replies are complete, even below the floor', () => {
    const { role, p1b, adopted } = scouting();
    const reply = { type: 'p1b', cursor: FIRST_PAGE, ballot: MINE, accepted: [], floor: 9, keptFrom: 6 };
    role.receive(reply, 'b/acceptor');
    p1b('c', MINE, [], 4);
    expect(adopted()).to.deep.include({ floor: 9, keptFrom: 6 });
    const another = scouting();
    another.role.receive(reply, 'b/acceptor');
    another.p1b('c', MINE, [], 7);
    expect(another.adopted(), 'a reply without `keptFrom` retains nothing below its floor').to.deep.include({
      floor: 9,
      keptFrom: 7,
    });
  });

  it('reports the highest reserved id bound, and whether every reply had one', () => {
    const idsOf = (...known: readonly (number | undefined)[]) => {
      const { role, adopted } = scouting();
      known.forEach((idsBelow, index) => {
        const reply = { type: 'p1b', cursor: FIRST_PAGE, ballot: MINE, accepted: [], floor: 1 };
        role.receive(idsBelow === undefined ? reply : { ...reply, idsBelow }, `${NODES[index]!}/acceptor`);
      });
      return adopted().ids;
    };
    expect(idsOf(7, 9)).to.deep.equal({ idsBelow: 9, areAllReserved: true });
    expect(idsOf(7, undefined)).to.deep.equal({ idsBelow: 7, areAllReserved: false });
  });

  it('never reports a floor below the first slot that it requested', () => {
    const { p1b, adopted } = scouting(NODES, 3);
    p1b('b', MINE);
    p1b('c', MINE);
    expect(adopted().floor).to.equal(3);
  });

  it('keeps resending p1a to the acceptors that have not replied', () => {
    const { role, p1b } = scouting();
    p1b('b', MINE);
    expect(role.pass(RETRY_MS - 1)).to.deep.equal([]);
    expect(receivers(role.pass(1), 'p1a')).to.deep.equal(['a/acceptor', 'c/acceptor']);
    expect(receivers(role.pass(RETRY_MS), 'p1a')).to.deep.equal(['a/acceptor', 'c/acceptor']);
  });
});
