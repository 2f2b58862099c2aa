import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { RunReader } from '../../../../machines/eventual/encoding/run.ts';
import type { SyncPiece } from '../../../../machines/eventual/messages.ts';
import { type SyncSenderInput, syncSender } from '../../../../machines/eventual/replica/sync-sender.ts';
import { RoleDriver, sent, spawned, stopped } from '../../role-driver.ts';
import { TestServer } from '../values.ts';
import { posted, ReplicaDriver, SETTINGS } from './replica-driver.ts';

const REQUEST = { type: 'syncRequest', sync: 5, applied: [], copy: 0 };
const NEXT = { type: 'syncNext', sync: 5, piece: 1, copy: 0 };

function inputOf(effects: readonly Effect[]): SyncSenderInput {
  return spawned(effects, 'syncSender')[0]!.input as SyncSenderInput;
}

/** Returns a replica that has started a transfer to server 2. */
function sending() {
  const driver = new ReplicaDriver();
  driver.reach(2, 3);
  driver.write([{ key: 'k', value: 'v' }]);
  const effects = driver.receiveFromPeer(REQUEST);
  return { driver, effects, nonce: inputOf(effects).nonce };
}

/** Runs a whole transfer between two replicas. Returns its pieces, and the receiver's effects of the last piece. */
function transfer(from: TestServer, receiver: ReplicaDriver, pieceBytesMax = SETTINGS.pieceBytesMax) {
  const source = new ReplicaDriver({ pieceBytesMax }, [1, 2, 3], false, 2, from);
  receiver.reach(from.origin, 3);
  const [request] = posted(receiver.receiveReceipt(from.state.held.ranges, from.origin), 'syncRequest');
  const sender = new RoleDriver(
    syncSender,
    '2/syncSender/1',
    inputOf(source.receive({ ...request!.message })),
  );
  const pieces: SyncPiece[] = [];
  for (let reply = sender.started; ;) {
    const { message } = posted(reply, 'syncPiece')[0]!;
    pieces.push(message);
    const effects = receiver.receive({ ...message });
    if (message.end !== undefined) return { pieces, effects };
    reply = sender.receive(posted(effects, 'syncNext')[0]!.message, '2/replica');
  }
}

function keysIn(pieces: readonly SyncPiece[]): string[] {
  const keys: string[] = [];
  for (const { run } of pieces)
    for (const version = new RunReader(run); version.next();) keys.push(version.key);
  return keys;
}

describe('the eventual replica, as the source of a transfer', () => {
  it('spawns one syncSender per requesting server, and replaces it when that server starts a new transfer', () => {
    const { driver, effects, nonce } = sending();
    expect(effects.map(({ effect }) => effect)).to.deep.equal(['stop', 'spawn']);
    expect(sent(driver.receiveFromPeer({ ...NEXT, nonce })).map(([to]) => to)).to.deep.equal([
      '1/syncSender/2',
    ]);
    const again = driver.receiveFromPeer({ ...REQUEST, sync: 6 });
    expect(again.map(({ effect }) => effect)).to.deep.equal(['stop', 'spawn']);
    expect(posted(driver.receiveFromPeer({ ...NEXT, nonce }), 'syncGone')).to.have.length(1);
  });

  it('stops a syncSender only after its receiver has been unreachable for syncIdleMs', () => {
    const { driver, nonce } = sending();
    const isGone = () => posted(driver.receiveFromPeer({ ...NEXT, nonce }), 'syncGone').length > 0;
    driver.pass(2 * SETTINGS.syncIdleMs);
    driver.reach(3);
    driver.pass(SETTINGS.syncIdleMs - 2 * SETTINGS.gossipMs);
    expect(isGone()).to.equal(false);
    driver.pass(3 * SETTINGS.gossipMs);
    expect(isGone()).to.equal(true);
  });

  it('passes a repeated request to the running syncSender', () => {
    const { driver, nonce } = sending();
    const effects = driver.receiveFromPeer({ ...REQUEST, copy: 2 });
    expect(effects).to.have.length(1);
    const [to, message] = sent(effects)[0]!;
    expect(to).to.equal('1/syncSender/2');
    expect(message).to.include({ type: 'syncNext', nonce, piece: 0, copy: 2 });
  });

  it('does not continue a transfer from before its restart, even after a delayed copy of the request', () => {
    const { driver, nonce } = sending();
    const restarted = driver.restart();
    restarted.receiveFromPeer(REQUEST);
    expect(posted(restarted.receiveFromPeer({ ...NEXT, nonce }), 'syncGone')).to.have.length(1);
  });

  it('probes the receiver, and stops the syncSender when a receipt shows that the receiver is not fetching', () => {
    const { driver, nonce } = sending();
    expect(stopped(driver.receiveReceipt([[1, 1, 1]], 2, true), 'syncSender')).to.deep.equal([]);
    expect(stopped(driver.receiveReceipt([[1, 1, 1]], 3), 'syncSender'), 'another server').to.deep.equal([]);
    expect(posted(driver.pass(SETTINGS.gossipMs), 'probe').map(({ to }) => to)).to.deep.equal([[2]]);
    expect(stopped(driver.receiveReceipt([[1, 1, 1]]), 'syncSender')).to.deep.equal(['2']);
    expect(posted(driver.receiveFromPeer({ ...NEXT, nonce }), 'syncGone')).to.have.length(1);
  });
});

describe('a transfer between two eventual replicas', () => {
  /** Server 1 has the first three writes of server 2, which then deletes `gone`, removes the tombstone and writes `new`. */
  function afterCollection(receivedUpTo = 3) {
    const [receiver, two] = [new ReplicaDriver(), new TestServer(2)];
    for (const key of ['a', 'gone', 'b']) two.put(key, 'old');
    two.put('gone', undefined);
    two.put('new', 'new');
    receiver.receiveFromPeer({ type: 'entries', runs: two.runs().slice(0, receivedUpTo) });
    two.collect();
    return { receiver, two };
  }

  for (const pieceBytesMax of [1, SETTINGS.pieceBytesMax]) {
    it(`compares all versions in pieces of ${pieceBytesMax} bytes if the receiver lacks a removed tombstone`, () => {
      const { receiver, two } = afterCollection();
      receiver.write([{ key: 'own', value: 'unknown to the source' }]);
      const { pieces } = transfer(two, receiver, pieceBytesMax);
      expect(pieces).to.have.length(pieceBytesMax === 1 ? 3 : 1);
      expect(keysIn(pieces), 'versions that the receiver has are only named').to.deep.equal(['new']);
      expect(pieces.at(-1)!.end!.floor).to.deep.equal([2, 4]);
      const expected = { a: 'old', b: 'old', new: 'new', own: 'unknown to the source' };
      expect(receiver.server.values()).to.deep.equal(expected);
      receiver.server.restart();
      expect(receiver.server.values(), 'durably').to.deep.equal(expected);
      expect(receiver.server.state.floor, 'the receiver must compare with others too').to.deep.equal([2, 4]);
    });
  }

  it('sends only the missing versions if the receiver has applied every removed tombstone', () => {
    const { receiver, two } = afterCollection(4);
    const { pieces } = transfer(two, receiver);
    expect(keysIn(pieces)).to.deep.equal(['new']);
    expect(pieces[0]!.kept).to.deep.equal([]);
    expect(pieces[0]!.end).not.to.have.property('floor');
    expect(receiver.server.values()).to.deep.equal({ a: 'old', b: 'old', new: 'new' });
  });

  it('does not send the versions that an interrupted transfer has delivered', () => {
    const [receiver, two] = [new ReplicaDriver(), new TestServer(2)];
    for (const key of ['a', 'b', 'c']) two.put(key, 1);
    receiver.server.state.applyVersions(two.runs()[1]!);
    expect(keysIn(transfer(two, receiver).pieces)).to.deep.equal(['a', 'c']);
    expect(receiver.server.state.held.ranges).to.deep.equal([[2, 1, 3]]);
  });

  it("stops the receiver's outgoing transfers only if a comparison has removed a version", () => {
    const stoppedAfter = (receivedUpTo: number) => {
      const { receiver, two } = afterCollection(receivedUpTo);
      receiver.receiveFromPeer(REQUEST, 3);
      return stopped(transfer(two, receiver).effects, 'syncSender');
    };
    expect([stoppedAfter(3), stoppedAfter(1)]).to.deep.equal([['3'], []]);
  });
});
