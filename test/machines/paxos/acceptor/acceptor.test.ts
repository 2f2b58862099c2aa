import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { acceptor } from '../../../../machines/paxos/acceptor/acceptor.ts';
import {
  ACCEPTED_SLOTS_MAX,
  batchReader,
  loadAcceptorRecords,
} from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import { FIRST_PAGE } from '../../../../machines/paxos/acceptor/pvalue-pages.ts';
import type { Ballot, Slot } from '../../../../machines/paxos/ballot.ts';
import type { AcceptorBounds, PaxosSettings } from '../../../../machines/paxos/settings.ts';
import { bytesOf } from '../../../../machines/replication/sessions/batch.ts';
import { early, persisted, RoleDriver, receivers, sent } from '../../role-driver.ts';
import { ballot, batch, NODES, pvalue, settings } from '../values.ts';

const SCOUT = 'b/scout/1.b';
const COMMANDER = 'b/commander/1.b.1';
const LOW = ballot(1, 'a');
const HIGH = ballot(1, 'b');

/**
 * Returns a driver for an acceptor with a journal. `restart` returns a new incarnation that loads the same
 * journal.
 */
function acceptorOn(journal = new MemoryJournal(), overrides: Partial<PaxosSettings & AcceptorBounds> = {}) {
  const input = {
    node: 'a',
    nodes: NODES,
    settings: settings(overrides),
    records: loadAcceptorRecords(journal),
    readBatch: batchReader(journal),
  };
  const role = new RoleDriver(acceptor, 'a/acceptor', input);
  const receive = (...[message, from]: Parameters<RoleDriver['receive']>) => {
    const effects = role.receive(message, from);
    const writes = persisted(effects);
    if (writes.length > 0) journal.commit(writes, () => {});
    return effects;
  };
  return {
    role,
    journal,
    receive,
    p1a: (number: Ballot, fromSlot: Slot = 1) =>
      receive({ type: 'p1a', cursor: FIRST_PAGE, ballot: number, fromSlot } as never, SCOUT),
    p2a: (number: Ballot, slot: Slot, byte = slot) =>
      receive({ type: 'p2a', ...pvalue(number, slot, byte) } as never, COMMANDER),
    readCheck: (number: Ballot, round = 1) =>
      receive({ type: 'readCheck', ballot: number, round } as never, 'b/leader'),
    collect: (floor: Slot) => receive({ type: 'collect', floor } as never, 'a/replica'),
    restart: () => acceptorOn(journal, overrides),
  };
}

describe('the acceptor', () => {
  it('sends p2b to the learner instead of the sender if the p2a names a learner', () => {
    const { receive } = acceptorOn();
    const message = { type: 'p2a', ...pvalue(LOW, 1, 1), learner: 'c/leader/7' };
    expect(receivers(receive(message as never, '1/follower/7'), 'p2b')).to.deep.equal(['c/leader/7']);
  });

  describe('reserved ids', () => {
    const p1a = (number: Ballot) =>
      ({ type: 'p1a', cursor: FIRST_PAGE, ballot: number, fromSlot: 9, reservesIds: true }) as const;
    const p1bOf = (effects: readonly Effect[]) => sent(effects, 'p1b')[0]![1] as { idsBelow?: number };

    it('persists the highest reserved id bound from p2a and reports it in p1b', () => {
      const before = acceptorOn();
      expect(p1bOf(before.receive(p1a(LOW), SCOUT)).idsBelow).to.equal(undefined);
      for (const idsBelow of [70, 60])
        before.receive({ type: 'p2a', ...pvalue(LOW, idsBelow, 1), idsBelow } as never, COMMANDER);
      for (const incarnation of [before, before.restart()])
        expect(p1bOf(incarnation.receive(p1a(LOW), SCOUT)).idsBelow).to.equal(70);
    });

    it('forgets the reserved id bound when it promises a ballot that does not reserve ids', () => {
      const before = acceptorOn();
      before.receive({ type: 'p2a', ...pvalue(LOW, 1, 1), idsBelow: 70 } as never, COMMANDER);
      before.p1a(HIGH);
      for (const incarnation of [before, before.restart()])
        expect(p1bOf(incarnation.receive(p1a(HIGH), SCOUT)).idsBelow).to.equal(undefined);
    });
  });

  describe('promises (PMMC, figure 4 and invariant A1)', () => {
    it('promises a higher ballot and persists the promise before replying', () => {
      const { p1a, role, journal } = acceptorOn();
      const effects = p1a(HIGH);
      expect(persisted(effects)).to.have.length(1);
      expect(sent(effects)).to.deep.equal([
        [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: [], floor: 1 }],
      ]);
      expect(early(effects), 'no promise is sent before the flush').to.deep.equal([]);
      expect(role.state).to.equal('promised');
      expect(loadAcceptorRecords(journal).ballot).to.deep.equal(HIGH);
    });

    it('rejects a lower ballot by replying with the promised ballot', () => {
      const { p1a, p2a } = acceptorOn();
      p1a(HIGH);
      expect(sent(p1a(LOW))).to.deep.equal([
        [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: [], floor: 1 }],
      ]);
      const refused = p2a(LOW, 1);
      expect(sent(refused)).to.deep.equal([[COMMANDER, { type: 'p2b', ballot: HIGH, slot: 1 }]]);
      expect(persisted(refused)).to.deep.equal([]);
      expect(sent(p1a(HIGH), 'p1b')).to.deep.equal([
        [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: [], floor: 1 }],
      ]);
    });

    it('replies to a duplicate p1a without writing again', () => {
      const { p1a } = acceptorOn();
      const first = p1a(HIGH);
      const second = p1a(HIGH);
      expect(sent(second)).to.deep.equal(sent(first));
      expect(persisted(second)).to.deep.equal([]);
    });

    it('keeps its promise across a restart', () => {
      const before = acceptorOn();
      expect(before.role.state).to.equal('uncommitted');
      before.p1a(HIGH);
      const after = before.restart();
      expect(after.role.state).to.equal('promised');
      expect(sent(after.p2a(LOW, 1))).to.deep.equal([[COMMANDER, { type: 'p2b', ballot: HIGH, slot: 1 }]]);
    });
  });

  describe('acceptances (PMMC, invariants A2 and A3)', () => {
    it('accepts a pvalue of the promised ballot, persists it before replying, and notifies the local replica', () => {
      const { p1a, p2a, role, journal } = acceptorOn();
      p1a(HIGH);
      const effects = p2a(HIGH, 3, 7);
      expect(sent(effects)).to.deep.equal([
        ['a/replica', { type: 'accepted', ballot: HIGH, slot: 3, batch: batch(7) }],
        [COMMANDER, { type: 'p2b', ballot: HIGH, slot: 3 }],
      ]);
      expect(early(effects)).to.deep.equal([]);
      expect(role.state).to.equal('accepting');
      expect(loadAcceptorRecords(journal).accepted).to.deep.equal([pvalue(HIGH, 3, 7)]);
    });

    it('promises a ballot implicitly if it receives the p2a without the p1a', () => {
      const { p2a, p1a, restart } = acceptorOn();
      expect(persisted(p2a(HIGH, 1))).to.have.length(2);
      expect(sent(p1a(LOW), 'p1b')[0]![1]).to.include({ ballot: HIGH });
      expect(sent(restart().p1a(LOW), 'p1b')[0]![1]).to.deep.include({ ballot: HIGH });
    });

    it('replies to a duplicate p2a without writing again', () => {
      const { p2a } = acceptorOn();
      p2a(HIGH, 1);
      const again = p2a(HIGH, 1);
      expect(sent(again)).to.deep.equal([[COMMANDER, { type: 'p2b', ballot: HIGH, slot: 1 }]]);
      expect(persisted(again)).to.deep.equal([]);
    });

    it('keeps only the most recent pvalue of each slot (PMMC, section 4.1)', () => {
      const { p2a, p1a, restart } = acceptorOn();
      p2a(LOW, 1, 7);
      p2a(HIGH, 1, 8);
      expect(sent(p1a(HIGH))[0]![1]).to.deep.include({ accepted: [pvalue(HIGH, 1, 8)] });
      expect(sent(restart().p1a(HIGH))[0]![1]).to.deep.include({ accepted: [pvalue(HIGH, 1, 8)] });
    });

    it('replies to p1a with its pvalues from the requested slot onward, including after a restart', () => {
      const before = acceptorOn();
      for (const slot of [1, 2, 3, 5]) before.p2a(LOW, slot);
      const wanted = [pvalue(LOW, 3, 3), pvalue(LOW, 5, 5)];
      expect(sent(before.p1a(HIGH, 3))).to.deep.equal([
        [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: wanted, floor: 1 }],
      ]);
      expect(sent(before.restart().p1a(HIGH, 3))).to.deep.equal([
        [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: wanted, floor: 1 }],
      ]);
    });

    it('sends no pvalues when it rejects a ballot', () => {
      const { p2a, p1a } = acceptorOn();
      p2a(HIGH, 1);
      expect(sent(p1a(LOW))[0]![1]).to.deep.include({ ballot: HIGH, accepted: [] });
    });
  });

  describe('limits', () => {
    /** Returns the effects other than the requests to the replicas. */
    const replies = (effects: readonly Effect[]) =>
      effects.filter((effect) => effect.effect !== 'send' || effect.message.type !== 'writeStore');

    it('fills a gap below its highest slot even when it is full', () => {
      const { p2a } = acceptorOn(new MemoryJournal(), { acceptedBytesMax: 1 });
      p2a(LOW, 2);
      expect(receivers(p2a(LOW, 1), 'p2b')).to.deep.equal([COMMANDER]);
      expect(replies(p2a(LOW, 3))).to.deep.equal([]);
    });

    it('accepts a settling proposal beyond the limit on bytes, but not beyond the limit on slots', () => {
      const { p2a, receive } = acceptorOn(new MemoryJournal(), { acceptedBytesMax: 1, acceptedSlotsMax: 2 });
      const settle = (slot: Slot) =>
        receive({ type: 'p2a', ...pvalue(HIGH, slot, 0), isSettling: true } as never, COMMANDER);
      p2a(LOW, 1);
      expect(receivers(settle(2), 'p2b')).to.deep.equal([COMMANDER]);
      expect(settle(3)).to.deep.equal([]);
    });

    it('asks all replicas to write their stores when it has no room', () => {
      const { p2a } = acceptorOn(new MemoryJournal(), { acceptedBytesMax: 1 });
      p2a(LOW, 1);
      expect(receivers(p2a(LOW, 2), 'writeStore')).to.deep.equal(['a/replica', 'b/replica', 'c/replica']);
    });

    it('ignores a p2a for a slot beyond its capacity, and accepts it once the floor has risen', () => {
      const { p2a, collect } = acceptorOn();
      p2a(LOW, 1);
      expect(replies(p2a(LOW, 1 + ACCEPTED_SLOTS_MAX))).to.deep.equal([]);
      collect(2);
      expect(receivers(p2a(LOW, 1 + ACCEPTED_SLOTS_MAX), 'p2b')).to.deep.equal([COMMANDER]);
    });

    it('ignores new slots at `acceptedBytesMax`, but still accepts a higher ballot for an existing slot', () => {
      const { p2a, collect } = acceptorOn(new MemoryJournal(), { acceptedBytesMax: bytesOf(batch(1)) * 2 });
      p2a(LOW, 1);
      p2a(LOW, 2);
      expect(replies(p2a(LOW, 3))).to.deep.equal([]);
      expect(receivers(p2a(HIGH, 2), 'p2b')).to.deep.equal([COMMANDER]);
      collect(2);
      expect(receivers(p2a(HIGH, 3), 'p2b')).to.deep.equal([COMMANDER]);
    });

    it('does not promise the ballot of a p2a that it has no room for', () => {
      const { p2a, p1a } = acceptorOn();
      p2a(LOW, 1);
      p2a(HIGH, 1 + ACCEPTED_SLOTS_MAX);
      expect(sent(p1a(LOW))[0]![1]).to.deep.include({ ballot: LOW });
    });

    it('enforces `acceptedBytesMax` after a restart', () => {
      const before = acceptorOn(new MemoryJournal(), { acceptedBytesMax: bytesOf(batch(1)) * 2 });
      before.p2a(LOW, 1);
      before.p2a(LOW, 2);
      expect(replies(before.restart().p2a(LOW, 3))).to.deep.equal([]);
    });

    it('rejects a p2a with a lower ballot even when it is full, so that the leader learns of the preemption', () => {
      const { p2a, p1a } = acceptorOn(new MemoryJournal(), { acceptedBytesMax: 1 });
      p2a(LOW, 1);
      p1a(HIGH);
      expect(sent(p2a(LOW, 2))).to.deep.equal([[COMMANDER, { type: 'p2b', ballot: HIGH, slot: 2 }]]);
    });
  });

  describe('garbage collection (PMMC, section 4.2)', () => {
    it('discards the slots below the floor and reports the floor in p1b, including after a restart', () => {
      const before = acceptorOn();
      for (const slot of [1, 2, 3]) before.p2a(LOW, slot);
      expect(sent(before.collect(3))).to.deep.equal([]);
      for (const incarnation of [before, before.restart()]) {
        expect(sent(incarnation.p1a(HIGH))).to.deep.equal([
          [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted: [pvalue(LOW, 3, 3)], floor: 3 }],
        ]);
      }
    });

    it('retains `slotsRecalled` slots below the floor and reports them in p1b', () => {
      const before = acceptorOn(new MemoryJournal(), { slotsRecalled: 2 });
      for (const slot of [1, 2, 3, 4]) before.p2a(LOW, slot);
      before.collect(4);
      for (const incarnation of [before, before.restart()]) {
        const accepted = [2, 3, 4].map((slot) => pvalue(LOW, slot, slot));
        expect(sent(incarnation.p1a(HIGH))).to.deep.equal([
          [SCOUT, { type: 'p1b', cursor: FIRST_PAGE, ballot: HIGH, accepted, floor: 4, keptFrom: 2 }],
        ]);
      }
    });

    it('retains slots below the floor only until new slots overwrite them in the ring', () => {
      const before = acceptorOn(new MemoryJournal(), { slotsRecalled: 2 });
      for (const slot of [1, 2, 3]) before.p2a(LOW, slot);
      before.collect(3);
      before.p2a(LOW, 1 + ACCEPTED_SLOTS_MAX);
      for (const incarnation of [before, before.restart()]) {
        expect(sent(incarnation.p1a(HIGH))[0]![1]).to.deep.include({ floor: 3, keptFrom: 2 });
      }
      before.p2a(HIGH, 2 + ACCEPTED_SLOTS_MAX);
      const { accepted, keptFrom } = loadAcceptorRecords(before.journal);
      expect(keptFrom).to.equal(3);
      expect(accepted.map(({ slot }) => slot)).to.deep.equal([
        3,
        1 + ACCEPTED_SLOTS_MAX,
        2 + ACCEPTED_SLOTS_MAX,
      ]);
    });

    it('never lowers the floor', () => {
      const { p2a, collect, p1a } = acceptorOn();
      p2a(LOW, 1);
      collect(5);
      expect(collect(4)).to.deep.equal([]);
      expect(collect(5)).to.deep.equal([]);
      expect(sent(p1a(HIGH))[0]![1]).to.deep.include({ floor: 5 });
    });

    it('acknowledges a p2a below the floor without storing it, because the slot is already decided (C1)', () => {
      const { p2a, collect, p1a, restart } = acceptorOn();
      collect(5);
      const effects = p2a(HIGH, 2);
      expect(receivers(effects, 'p2b')).to.deep.equal([COMMANDER]);
      expect(sent(effects, 'accepted')[0]![1]).to.include({ slot: 2, isUnstored: true });
      expect(sent(p1a(HIGH))[0]![1]).to.deep.include({ accepted: [] });
      expect(sent(restart().p1a(LOW))[0]![1], 'the promise is still persisted').to.deep.include({
        ballot: HIGH,
      });
    });
  });

  describe('read checks (PMMC, section 4.5)', () => {
    it('confirms the ballot without waiting for the flush if it has promised nothing higher', () => {
      const { p1a, readCheck } = acceptorOn();
      p1a(HIGH);
      const effects = readCheck(HIGH, 4);
      expect(sent(effects)).to.deep.equal([['b/leader', { type: 'readAck', ballot: HIGH, round: 4 }]]);
      expect(early(effects)).to.deep.equal(['readAck']);
    });

    it('reports a higher promise only after the flush', () => {
      const { p1a, readCheck } = acceptorOn();
      p1a(HIGH);
      const effects = readCheck(LOW, 4);
      expect(sent(effects)).to.deep.equal([['b/leader', { type: 'readAck', ballot: HIGH, round: 4 }]]);
      expect(early(effects)).to.deep.equal([]);
    });
  });
});

describe('pvalues that the replica has applied', () => {
  function applied(slots: number) {
    const driver = acceptorOn(undefined, { logCacheBytes: 0, acceptedBytesMax: 6 * bytesOf(batch(1)) });
    for (let slot = 1; slot <= 5; slot++) driver.p2a(LOW, slot);
    expect(driver.receive({ type: 'applied', slot: slots } as never, 'a/replica')).to.deep.equal([
      { effect: 'awaitDurable', token: 0 },
    ]);
    return {
      ...driver,
      flushed: () => sent(driver.receive({ type: 'persisted' }, 'a/acceptor'), 'unloading')[0]![1],
    };
  }

  it('are unloaded from memory after the flush, and still reported in phase 1', () => {
    const { flushed, p1a, p2a } = applied(2);
    p2a(HIGH, 2);
    expect(flushed()).to.deep.include({ pvalues: [pvalue(LOW, 1, 1)] });
    const accepted = [1, 2, 3, 4, 5].map((slot) => pvalue(slot === 2 ? HIGH : LOW, slot, slot));
    expect(sent(p1a(HIGH), 'p1b')[0]![1]).to.deep.include({ accepted });
  });

  it('are retained below the floor, up to a limit, while a replica needs them, but are not reported in p1b', () => {
    const { flushed, collect, journal, p1a, receive } = applied(4);
    flushed();
    collect(5);
    expect(loadAcceptorRecords(journal).accepted.map(({ slot }) => slot)).to.deep.equal([3, 4, 5]);
    expect(sent(p1a(HIGH), 'p1b')[0]![1]).to.deep.equal({
      type: 'p1b',
      cursor: FIRST_PAGE,
      ballot: HIGH,
      floor: 5,
      accepted: [pvalue(LOW, 5, 5)],
    });
    receive({ type: 'needed', fromSlot: 4 } as never, 'a/replica');
    expect(loadAcceptorRecords(journal).accepted.map(({ slot }) => slot)).to.deep.equal([4, 5]);
  });
});
