import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { RunReader } from '../../../../machines/eventual/encoding/run.ts';
import { syncSender } from '../../../../machines/eventual/replica/sync-sender.ts';
import { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import { RoleDriver } from '../../role-driver.ts';
import { TestServer } from '../values.ts';
import { posted } from './replica-driver.ts';

function sender(server: TestServer, theirs: WriteSet, pieceBytesMax = 1000) {
  const { state } = server;
  return new RoleDriver(syncSender, '1/syncSender/2', {
    server: 1,
    to: 2,
    sync: 5,
    nonce: 7,
    state,
    theirs,
    list: state.versions.index.notIn(theirs),
    end: { held: state.held.ranges, seen: state.seen },
    members: () => [1, 2],
    pieceBytesMax,
  });
}

/** Asserts that the effects send exactly one piece, and returns it decoded. */
function pieceIn(effects: readonly Effect[]) {
  const [piece, ...others] = posted(effects, 'syncPiece');
  expect(others).to.deep.equal([]);
  const { run, end, piece: number } = piece!.message;
  const writes: string[] = [];
  const reader = new RunReader(run);
  while (reader.next()) writes.push(`${reader.key} ${reader.origin}.${reader.counter}`);
  return { number, writes, end, run };
}

const next = (piece: number, copy = 0) => ({
  type: 'syncNext',
  sender: 2,
  members: [],
  sync: 5,
  nonce: 7,
  piece,
  copy,
});

describe('syncSender', () => {
  it('sends the missing current versions ordered by origin and counter, and the held writes in the last piece', () => {
    const [one, two] = [new TestServer(1), new TestServer(2)];
    for (let round = 0; round < 3; round++) for (const key of ['a', 'b']) one.put(key, round);
    two.put('c', 1);
    one.receiveFrom(two);
    const theirs = new WriteSet([[1, 5, 5]]);
    expect(pieceIn(sender(one, theirs).started)).to.deep.include({
      number: 0,
      writes: ['b 1.6', 'c 2.1'],
      end: {
        held: [
          [1, 1, 6],
          [2, 1, 1],
        ],
        seen: [1, 6, 2, 1],
      },
    });
  });

  it('sends one size-limited piece per request, and the same piece for a request for another copy', () => {
    const one = new TestServer(1);
    for (const key of ['a', 'b', 'c', 'd', 'e']) one.put(key, 'x'.repeat(100));
    const role = sender(one, new WriteSet(), 150);
    const pieces = [pieceIn(role.started)];
    for (let piece = 1; pieces.at(-1)!.end === undefined; piece++) {
      pieces.push(pieceIn(role.receive(next(piece), '1/replica')));
      expect(pieceIn(role.receive(next(piece, 1), '1/replica')), 'another copy').to.deep.equal(pieces.at(-1));
    }
    expect(pieces.map(({ writes }) => writes)).to.deep.equal([
      ['a 1.1', 'b 1.2'],
      ['c 1.3', 'd 1.4'],
      ['e 1.5'],
    ]);
    expect(role.receive(next(9), '1/replica'), 'a request that skips pieces').to.deep.equal([]);
  });

  it('responds with syncSent instead of the piece to a request for a copy that it has sent', () => {
    const one = new TestServer(1);
    one.put('a', 1);
    const role = sender(one, new WriteSet());
    const expectSent = (effects: readonly Effect[], copy: number) => {
      expect(effects).to.have.length(1);
      expect(posted(effects, 'syncSent')[0]!.message).to.include({ sync: 5, piece: 0, copy });
    };
    expectSent(role.receive(next(0), '1/replica'), 0);
    expect(pieceIn(role.receive(next(0, 1), '1/replica')).writes).to.deep.equal(['a 1.1']);
    for (const copy of [1, 0]) expectSent(role.receive(next(0, copy), '1/replica'), 1);
  });

  it('sends the successor of a version that was superseded during the transfer', () => {
    const one = new TestServer(1);
    for (const key of ['a', 'b', 'c']) one.put(key, 'x'.repeat(100));
    const role = sender(one, new WriteSet(), 50);
    one.put('b', 'new');
    one.put('c', undefined);
    expect(pieceIn(role.receive(next(1), '1/replica')).writes).to.deep.equal(['b 1.4', 'c 1.5']);
    const other = new TestServer(2);
    const { end, run } = pieceIn(role.receive(next(1, 1), '1/replica'));
    other.state.applyVersions(pieceIn(role.started).run);
    other.state.applyVersions(run);
    other.state.completeSync(end!, new WriteSet());
    expect(end!.held, 'the writes held when the transfer started').to.deep.equal([[1, 1, 3]]);
    expect(other.state.applied.ranges, 'including the successors that were sent').to.deep.equal([[1, 1, 5]]);
    expect(other.value('b')).to.equal('new');
  });

  it('resends a piece unchanged, although its values have grown', () => {
    const one = new TestServer(1);
    for (const key of ['a', 'b', 'c', 'd']) one.put(key, 'x'.repeat(100));
    const role = sender(one, new WriteSet(), 150);
    for (const key of ['a', 'b']) one.put(key, 'x'.repeat(10_000));
    expect(pieceIn(role.receive(next(0, 1), '1/replica')).writes).to.deep.equal(['a 1.1', 'b 1.2']);
    expect(pieceIn(role.receive(next(1), '1/replica')).writes).to.deep.equal(['c 1.3', 'd 1.4']);
  });
});
