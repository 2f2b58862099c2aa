import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import type {
  SnapshotChunk,
  SnapshotCursor,
  SnapshotSource,
} from '../../../../machines/replication/snapshots/snapshot.ts';
import { snapshotSender } from '../../../../machines/replication/snapshots/snapshot-sender.ts';
import { early, RoleDriver, sent } from '../../role-driver.ts';
import { addChunk, applyNext, counter, openChunk } from '../counter.ts';

const IDLE_MS = 2000;
const PAUSE_MS = 32_000;
const RECEIVER = 'c/replica';
const VARIANT = 7;
const OFFER = [[RECEIVER, { type: 'snapshotOffer', index: 2, variant: VARIANT }]];

/** Starts a sender for a snapshot at slot 2, with one record per piece. */
function sending() {
  const journal = new MemoryJournal();
  const state = new ReplicatedState(journal, [counter]);
  applyNext(state, openChunk());
  applyNext(state, addChunk(1, 1, [['x', 1]]));
  journal.commit(state.takeDirty()!, () => state.persisted());
  let disposed = 0;
  const opened = state.openSnapshot();
  const source = {
    index: opened.index,
    variant: VARIANT,
    read: (cursor: SnapshotCursor | null, bytesMax: number) => opened.read(cursor, bytesMax),
    [Symbol.dispose]: () => {
      disposed += 1;
    },
  } as unknown as SnapshotSource;
  const input = { source, to: RECEIVER, pieceBytesMax: 1, idleMs: IDLE_MS, pauseMs: PAUSE_MS };
  const role = new RoleDriver(snapshotSender, 'b/snapshotSender/c', input);
  return {
    role,
    disposed: () => disposed,
    request: (cursor: SnapshotCursor | null, changes = {}) =>
      role.receive(
        { type: 'snapshotRequest', index: 2, variant: VARIANT, id: 1, cursor, ...changes } as never,
        RECEIVER,
      ),
    offerAgain: (applied: number) => role.receive({ type: 'offerAgain', applied } as never, 'b/replica'),
  };
}

function pieceIn(effects: readonly Effect[]): SnapshotChunk {
  const [message] = sent(effects, 'snapshotPiece') as unknown as [[string, { piece: SnapshotChunk }]];
  return message[1].piece;
}

describe('snapshotSender', () => {
  it('offers its snapshot when it starts', () => {
    const { role } = sending();
    expect(sent(role.started)).to.deep.equal(OFFER);
    expect(early(role.started)).to.deep.equal([]);
  });

  it('repeats the offer if the receiver may have missed it', () => {
    expect(sent(sending().offerAgain(1))).to.deep.equal(OFFER);
  });

  it('sends one piece per request, and the same piece for a request with a new id', () => {
    const { request, role } = sending();
    const first = pieceIn(request(null));
    expect(role.state).to.equal('sending');
    expect([first.index, first.sequence]).to.deep.equal([2, 0]);
    const second = pieceIn(request(first.next));
    expect(second.sequence).to.equal(1);
    expect(pieceIn(request(first.next, { id: 2 }))).to.deep.equal(second);
    let last = second;
    while (last.next !== null) last = pieceIn(request(last.next));
    expect(last.sequence).to.equal(2);
  });

  it('ignores a late request for another snapshot, whose cursor would skip records', () => {
    const { request, role } = sending();
    const { next } = pieceIn(request(null));
    expect(sent(request(next, { index: 1 }))).to.deep.equal([]);
    expect(sent(request(next, { variant: VARIANT + 1 }))).to.deep.equal([]);
    expect(role.state).to.equal('sending');
  });

  it('answers a retry without the piece, which may still be on its way', () => {
    const { request } = sending();
    const { next } = pieceIn(request(null));
    request(next);
    expect(sent(request(next))).to.deep.equal([
      [RECEIVER, { type: 'snapshotPiece', id: 1, variant: VARIANT, alreadySent: 1 }],
    ]);
  });

  it('repeats the offer to a receiver that lost its progress in a crash', () => {
    const { request, offerAgain } = sending();
    request(null);
    expect(sent(offerAgain(0))).to.deep.equal(OFFER);
  });

  it('stops and releases its snapshot once the receiver needs a newer one', () => {
    for (const asked of [false, true]) {
      const { request, offerAgain, role, disposed } = sending();
      if (asked) request(null);
      expect(sent(offerAgain(2))).to.deep.equal([]);
      expect(role.state).to.equal('closed');
      expect(disposed()).to.equal(1);
    }
  });

  it('waits pauseMs for the request for the next piece, even after it has repeated the offer', () => {
    const { request, offerAgain, role, disposed } = sending();
    const { next } = pieceIn(request(null));
    role.pass(PAUSE_MS - 1);
    request(next);
    offerAgain(0);
    role.pass(PAUSE_MS - 1);
    expect(disposed()).to.equal(0);
    role.pass(1);
    expect(disposed()).to.equal(1);
  });

  it('stops and releases its snapshot after idleMs without a request', () => {
    const { request, role, disposed } = sending();
    role.pass(IDLE_MS - 1);
    for (let piece = pieceIn(request(null)); piece.next !== null;) piece = pieceIn(request(piece.next));
    role.pass(IDLE_MS - 1);
    expect(disposed()).to.equal(0);
    role.pass(1);
    expect(role.state).to.equal('closed');
    expect(disposed()).to.equal(1);
    expect(role.timersMs).to.deep.equal([]);
  });
});
