import { expect } from 'chai';
import { ACCEPTED_SLOTS_MAX } from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import type { Pvalue, Slot } from '../../../../machines/paxos/ballot.ts';
import {
  BACKLOG_WINDOW_BYTES,
  closeSlot,
  collectSlots,
  openSlot,
  type Proposals,
  proposalsAfter,
} from '../../../../machines/paxos/leader/proposals.ts';
import type { PaxosSettings } from '../../../../machines/paxos/settings.ts';
import { bytesOf, enqueue as enqueueChunk, NO_OP } from '../../../../machines/replication/sessions/batch.ts';
import { ballot, batch, pvalue, settings } from '../values.ts';

const OLD = ballot(1, 'b');
const SLOT_BYTES = bytesOf(batch(1));

function fresh(floor: Slot = 1): Proposals {
  return proposalsAfter(new Map(), floor);
}

function adopted(floor: Slot, ...accepted: Pvalue[]): Proposals {
  return proposalsAfter(new Map(accepted.map((value) => [value.slot, value])), floor);
}

function enqueue(
  proposals: Proposals,
  chunk: Uint8Array,
  bounds: PaxosSettings,
  client = 'clients/busy',
): boolean {
  return enqueueChunk(proposals.pending, client, chunk, bounds);
}

/** Opens slots with a one-byte chunk each until a limit is reached, and returns them. */
function openAll(proposals: Proposals, overrides: Partial<PaxosSettings>): Slot[] {
  const bounds = settings({ slotBytesMax: 1, ...overrides });
  const opened: Slot[] = [];
  for (;;) {
    if (proposals.pending.chunks.length === 0) enqueue(proposals, new Uint8Array([1]), bounds);
    const next = openSlot(proposals, bounds);
    if (next === undefined) return opened;
    opened.push(next.slot);
  }
}

describe("a leader's proposals", () => {
  it('do not count an adopted slot that the floor has passed before it was opened', () => {
    const bounds = settings({ acceptedBytesMax: SLOT_BYTES });
    const proposals = adopted(1, pvalue(OLD, 1, 1), pvalue(OLD, 2, 2));
    expect(openAll(proposals, bounds)).to.deep.equal([1]);
    collectSlots(proposals, 3);
    expect(openAll(proposals, bounds)).to.deep.equal([2, 3]);
  });

  it('start with the values accepted in earlier ballots, with no-ops in the gaps (PMMC, figure 7)', () => {
    const proposals = adopted(3, pvalue(OLD, 4, 4), pvalue(OLD, 7, 7));
    const opened = Array.from({ length: 5 }, () => openSlot(proposals, settings()));
    expect(opened).to.deep.equal([
      { slot: 3, batch: NO_OP },
      { slot: 4, batch: batch(4) },
      { slot: 5, batch: NO_OP },
      { slot: 6, batch: NO_OP },
      { slot: 7, batch: batch(7) },
    ]);
    expect(openSlot(proposals, settings())).to.equal(undefined);
    expect(proposals.nextSlot).to.equal(8);
  });

  it('skip the pvalues below the floor, which are already decided', () => {
    const proposals = adopted(5, pvalue(OLD, 2, 2), pvalue(OLD, 4, 4));
    enqueue(proposals, new Uint8Array([9]), settings());
    expect(openSlot(proposals, settings())).to.deep.equal({ slot: 5, batch: batch(9) });
  });

  it('assign new commands to the slots after the adopted ones', () => {
    const proposals = adopted(1, pvalue(OLD, 1, 1));
    enqueue(proposals, new Uint8Array([9]), settings());
    expect(openSlot(proposals, settings())).to.deep.equal({ slot: 1, batch: batch(1) });
    expect(openSlot(proposals, settings())).to.deep.equal({ slot: 2, batch: batch(9) });
  });

  it('batch pending commands in order into one slot, up to `slotBytesMax`', () => {
    const proposals = fresh();
    const bounds = settings({ slotBytesMax: 3 });
    for (let byte = 1; byte <= 5; byte++) enqueue(proposals, new Uint8Array([byte]), bounds);
    expect(openSlot(proposals, bounds)).to.deep.equal({ slot: 1, batch: batch(1, 2, 3) });
    expect(openSlot(proposals, bounds)).to.deep.equal({ slot: 2, batch: batch(4, 5) });
    expect(proposals.pending.bytes).to.equal(0);
  });

  it('put a chunk larger than `slotBytesMax` into a slot of its own', () => {
    const proposals = fresh();
    const bounds = settings({ slotBytesMax: 3 });
    enqueue(proposals, new Uint8Array(10), bounds);
    enqueue(proposals, new Uint8Array(1), bounds);
    expect(openSlot(proposals, bounds)?.batch.map((chunk) => chunk.byteLength)).to.deep.equal([10]);
    expect(openSlot(proposals, bounds)?.batch.map((chunk) => chunk.byteLength)).to.deep.equal([1]);
  });

  it('reject commands beyond `pendingBytesMax`, but always accept one into an empty queue', () => {
    const proposals = fresh();
    const bounds = settings({ pendingBytesMax: 4 });
    expect(enqueue(proposals, new Uint8Array(9), bounds)).to.equal(true);
    expect(enqueue(proposals, new Uint8Array(100_000), bounds)).to.equal(false);
    openSlot(proposals, bounds);
    expect(enqueue(proposals, new Uint8Array(100_000), bounds)).to.equal(true);
  });

  it('admit one small command of each client while a busy client keeps the queue full', () => {
    const proposals = fresh();
    const bounds = settings({ pendingBytesMax: 1, slotBytesMax: 1 });
    const send = (client?: string): boolean => enqueue(proposals, new Uint8Array(1), bounds, client);
    expect([send(), send(), send()]).to.deep.equal([true, true, false]);
    expect([send('clients/other'), send('clients/other')]).to.deep.equal([true, false]);
    openSlot(proposals, bounds);
    openSlot(proposals, bounds);
    expect([send('clients/other'), send()]).to.deep.equal([false, true]);
    const admitted = Array.from({ length: 100 }, (_, client) => send(`clients/${client}`)).filter(Boolean);
    expect(admitted).to.have.length(62);
  });

  describe('limits', () => {
    it('allow `windowSlots` undecided slots (WINDOW in PMMC), and more after a decision', () => {
      const proposals = fresh();
      expect(openAll(proposals, { windowSlots: 2 })).to.deep.equal([1, 2]);
      closeSlot(proposals, 2);
      expect(openAll(proposals, { windowSlots: 2 })).to.deep.equal([3]);
    });

    it('allow `windowBytesMax` undecided bytes, and more after a decision', () => {
      const proposals = fresh();
      expect(openAll(proposals, { windowBytesMax: SLOT_BYTES * 2 })).to.deep.equal([1, 2]);
      closeSlot(proposals, 1);
      closeSlot(proposals, 1);
      expect(openAll(proposals, { windowBytesMax: SLOT_BYTES * 2 })).to.deep.equal([3]);
    });

    it("allow half of an acceptor's slots, and more after garbage collection", () => {
      const proposals = fresh(11);
      const opened = openAll(proposals, { windowSlots: Number.POSITIVE_INFINITY });
      expect(opened.at(-1)).to.equal(10 + ACCEPTED_SLOTS_MAX / 2);
      for (const slot of opened) closeSlot(proposals, slot);
      collectSlots(proposals, 13);
      expect(openAll(proposals, { windowSlots: Number.POSITIVE_INFINITY })).to.have.length(2);
    });

    it('allow half of `acceptedBytesMax`, and more after garbage collection', () => {
      const proposals = fresh();
      const bounds = { acceptedBytesMax: SLOT_BYTES * 4 };
      expect(openAll(proposals, bounds)).to.deep.equal([1, 2]);
      closeSlot(proposals, 1);
      closeSlot(proposals, 2);
      expect(openAll(proposals, bounds)).to.deep.equal([]);
      collectSlots(proposals, 2);
      expect(openAll(proposals, bounds)).to.deep.equal([3]);
      collectSlots(proposals, 1);
      expect(openAll(proposals, bounds)).to.deep.equal([]);
    });

    it('apply the window to adopted slots too', () => {
      const proposals = adopted(1, pvalue(OLD, 1, 1), pvalue(OLD, 2, 2), pvalue(OLD, 3, 3));
      expect(openAll(proposals, { windowSlots: 2 })).to.deep.equal([1, 2]);
    });
  });
});

describe('a backlog from earlier ballots', () => {
  it('is re-proposed in portions of `BACKLOG_WINDOW_BYTES`', () => {
    const batch = [new Uint8Array(BACKLOG_WINDOW_BYTES / 2)];
    const proposals = proposalsAfter(
      new Map([1, 2, 3, 4].map((slot) => [slot, { ballot: ballot(1, 'b'), slot, batch }])),
      1,
    );
    const next = () => openSlot(proposals, settings())?.slot;
    expect([next(), next(), next()]).to.deep.equal([1, 2, undefined]);
    closeSlot(proposals, 1);
    expect([next(), next()]).to.deep.equal([3, undefined]);
  });
});
