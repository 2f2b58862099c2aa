import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { persisted, sent } from '../../role-driver.ts';
import { TestServer } from '../values.ts';
import { CLIENT, clientResponses, posted, ReplicaDriver, SETTINGS, warnings } from './replica-driver.ts';

const put = (key: string, value: unknown = 'v') => [{ key, value }];
const { exchangeMs, retryMsMin, gossipMs, syncRetryMs } = SETTINGS;

const PIECE = { type: 'syncPiece', nonce: 7, kept: [] };

function writer(origin: number, ...keys: readonly string[]): TestServer {
  const server = new TestServer(origin);
  for (const key of keys) server.put(key, `${key} of ${origin}`);
  return server;
}

describe('the eventual replica, exchanging writes with other servers', () => {
  it('applies writes from other servers immediately, and acknowledges them once they are on disk', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    const [two, three] = [writer(2, 'k', 'l'), writer(3, 'm')];
    const effects = [
      ...two.runs().flatMap((run) => driver.receiveFromPeer({ type: 'entries', runs: [run] })),
      ...three.runs().flatMap((run) => driver.receiveFromPeer({ type: 'entries', runs: [run] }, 3)),
    ];
    expect(driver.server.values()).to.deep.equal({ k: 'k of 2', l: 'l of 2', m: 'm of 3' });
    expect(effects, 'no acknowledgement yet').to.deep.equal([]);
    const later = driver.pass(exchangeMs);
    expect(persisted(later), 'one flush for all writes').to.have.length(1);
    const [receipt] = posted(later, 'receipt');
    expect(receipt).to.deep.include({ to: [2, 3], when: 'durable' });
    expect(receipt!.message.held).to.deep.equal([
      [2, 1, 2],
      [3, 1, 1],
    ]);
  });

  it('persists received writes before it sends any receipt that includes them', () => {
    for (const trigger of [
      (driver: ReplicaDriver) => driver.receiveFromPeer({ type: 'probe', number: 4 }, 3),
      (driver: ReplicaDriver) => driver.reach(2, 3),
    ]) {
      const driver = new ReplicaDriver();
      driver.reach(2);
      driver.receiveFromPeer({ type: 'entries', runs: writer(2, 'k').runs().slice(0, 1) });
      const effects = trigger(driver);
      const [receipt] = posted(effects, 'receipt');
      expect(receipt!.message.held).to.deep.include([2, 1, 1]);
      expect(receipt!.when).to.not.equal('early');
      expect(persisted(effects).some((write) => 'key' in write && write.key[0] === 'redo')).to.equal(true);
    }
  });

  it('flushes received writes together with the writes of its own clients', () => {
    const driver = new ReplicaDriver();
    driver.reach(2);
    driver.receiveFromPeer({ type: 'entries', runs: writer(2, 'k').runs() });
    const records = persisted(driver.write(put('own'))).map((write) => 'key' in write && write.key[0]);
    expect(records).to.have.members(['log', 'redo']);
    const later = driver.pass(exchangeMs);
    expect(persisted(later), 'already on disk').to.deep.equal([]);
    expect(posted(later, 'receipt')[0]!.message.held).to.deep.include([2, 1, 1]);
  });

  it('sends the first write immediately, and batches the writes that follow within exchangeMs', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    expect(posted(driver.write(put('k')), 'entries')).to.have.length(1);
    expect(posted(driver.write(put('l'), { number: 2 }), 'entries')).to.deep.equal([]);
    expect(posted(driver.write(put('m'), { number: 3 }), 'entries')).to.deep.equal([]);
    const [entries, ...others] = posted(driver.pass(exchangeMs), 'entries');
    expect(others).to.deep.equal([]);
    expect(entries!.to).to.deep.equal([2, 3]);
    expect(entries!.message.runs).to.deep.equal(driver.server.runs().slice(1));
    driver.pass(exchangeMs);
    expect(
      posted(driver.write(put('n'), { number: 4 }), 'entries'),
      'sent immediately after an idle interval',
    ).to.have.length(1);
  });

  it('sends batched writes and receipts immediately when its status is requested', () => {
    const driver = new ReplicaDriver();
    driver.reach(2);
    driver.write(put('k'));
    driver.write(put('l'), { number: 2 });
    driver.receiveFromPeer({ type: 'entries', runs: writer(2, 'm').runs() });
    const effects = driver.receive({ type: 'status', id: 1 }, CLIENT);
    expect(posted(effects, 'entries')[0]!.message.runs).to.deep.equal(driver.server.runs().slice(1));
    expect(posted(effects, 'receipt')[0]!.to).to.deep.equal([2]);
    expect(persisted(effects)).to.have.length(1);
    expect(driver.pass(exchangeMs)).to.deep.equal([]);
  });

  it('sends a batch immediately when it reaches sendBytes', () => {
    const driver = new ReplicaDriver({ sendBytes: 100 });
    driver.reach(2);
    driver.write(put('k'));
    const [entries] = posted(driver.write(put('l'.repeat(100)), { number: 2 }), 'entries');
    expect(entries!.message.runs).to.have.length(1);
  });

  it('rejects a clock that refers to a non-member, unless the sender lists that server as a member', () => {
    const driver = new ReplicaDriver();
    driver.reach(2);
    const two = writer(2);
    two.receiveFrom(writer(9, 'of a stranger'));
    two.put('k', 1);
    const [run] = two.runs();
    const effects = driver.receiveFromPeer({ type: 'entries', runs: [run!] });
    expect(warnings(effects)).to.deep.equal(['SYNOD_UNKNOWN_MEMBER']);
    expect(driver.server.values()).to.deep.equal({});
    expect(posted(driver.pass(exchangeMs), 'receipt'), 'not acknowledged').to.deep.equal([]);
    expect(
      warnings(
        driver.receiveFromPeer({ type: 'receipt', origin: 2, held: [[9, 1, 1]], isSyncing: false, probe: 0 }),
      ),
    ).to.deep.equal(['SYNOD_UNKNOWN_MEMBER']);

    const known = driver.receiveFromPeer({ type: 'entries', runs: [run!], members: [1, 2, 3, 9] });
    expect(warnings(known)).to.deep.equal([]);
    expect(persisted(known), 'the members record').to.have.length(1);
    expect(sent(known, 'knownMembers')).to.have.length(1);
    expect(driver.server.values()).to.deep.equal({ k: 1 });
  });

  it('ignores a malformed message and reports a warning', () => {
    const driver = new ReplicaDriver();
    driver.reach(2);
    for (const message of [
      { type: 'entries', runs: [Uint8Array.of(0, 1)] },
      { type: 'entries', runs: ['x'] },
      { type: 'entries', runs: [new Uint8Array()], sender: 'x' },
      { type: 'entries', runs: [new Uint8Array()], members: [-1] },
      { type: 'receipt', origin: 2, held: [[1, 5, 2]], isSyncing: false, probe: 0 },
      { type: 'probe', number: -1 },
      { type: 'digest', digest: 'x' },
      { type: 'syncRequest', sync: 1, copy: 0, applied: 7 },
      { type: 'syncNext', sync: 1, nonce: 1, copy: 0, piece: 0.5 },
    ]) {
      const effects = driver.receiveFromPeer(message);
      expect(warnings(effects), JSON.stringify(message)).to.deep.equal(['SYNOD_BAD_GOSSIP']);
      expect(effects).to.have.length(1);
    }
  });

  it('probes a server that has not acknowledged writes, and resends the writes missing from its response', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    driver.write(put('k'));
    driver.write(put('l'), { number: 2 });
    driver.receiveFromPeer({ type: 'receipt', origin: 3, held: [[1, 1, 2]], isSyncing: false, probe: 0 }, 3);
    const [probe, ...others] = posted(driver.pass(2 * retryMsMin), 'probe');
    expect(others).to.deep.equal([]);
    expect(probe!.to).to.deep.equal([2]);
    driver.write(put('m'), { number: 3 });
    const response = { type: 'receipt', origin: 2, held: [[1, 2, 2]], isSyncing: false };
    expect(
      posted(driver.receiveFromPeer({ ...response, probe: 0 }), 'entries'),
      'not a response to the probe',
    ).to.deep.equal([]);
    const again = posted(driver.receiveFromPeer({ ...response, probe: probe!.message.number }), 'entries');
    expect(again.map(({ to }) => to)).to.deep.equal([[2]]);
    expect(again[0]!.message.runs[0]).to.deep.equal(driver.server.runs()[0]);
  });

  it('does not resend writes to a server that is fetching them by anti-entropy', () => {
    const driver = new ReplicaDriver();
    driver.reach(2);
    driver.write(put('k'));
    const [probe] = posted(driver.pass(2 * retryMsMin), 'probe');
    const response = { type: 'receipt', origin: 2, held: [], isSyncing: true, probe: probe!.message.number };
    expect(posted(driver.receiveFromPeer(response), 'entries')).to.deep.equal([]);
  });

  it('sends neither writes nor probes to an unreachable server', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    driver.reach(2);
    expect(posted(driver.write(put('k')), 'entries')[0]!.to).to.deep.equal([2]);
    driver.reach();
    expect(posted(driver.write(put('l'), { number: 2 }), 'entries')).to.deep.equal([]);
    const effects = driver.pass(5000);
    expect(sent(effects, 'post')).to.deep.equal([]);
    // A server that reconnects gets only a receipt, and requests the missing writes itself.
    const reconnected = driver.reach(2);
    expect(posted(reconnected, 'receipt')[0]!.to).to.deep.equal([2]);
    expect(posted(reconnected, 'entries')).to.deep.equal([]);
    expect(posted(driver.pass(3000), 'probe')).to.deep.equal([]);
  });

  it('gossips a receipt after a change and a digest otherwise, and probes when a digest does not match', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    driver.write(put('j'));
    expect(posted(driver.pass(gossipMs), 'receipt'), 'both were just sent a receipt').to.deep.equal([]);
    driver.write(put('k'), { number: 2 });
    expect(posted(driver.pass(gossipMs), 'receipt')[0]!.to).to.deep.equal([2, 3]);
    const effects = driver.pass(gossipMs);
    expect(posted(effects, 'receipt')).to.deep.equal([]);
    const [digest] = posted(effects, 'digest');
    const other = new ReplicaDriver();
    other.reach(2);
    expect(
      posted(other.receiveFromPeer({ ...digest!.message }), 'probe')[0]!.to,
      'no receipt from server 1 yet',
    ).to.deep.equal([1]);
    const { ranges } = driver.server.state.held;
    other.receiveFromPeer({
      type: 'receipt',
      sender: 1,
      origin: 1,
      held: ranges,
      isSyncing: false,
      probe: 0,
    });
    expect(posted(other.receiveFromPeer({ ...digest!.message }), 'probe')).to.deep.equal([]);
  });

  describe('fetching missing writes', () => {
    const receipt = (held: readonly (readonly number[])[], origin: number) => ({
      type: 'receipt',
      origin,
      held,
      isSyncing: false,
      probe: 0,
    });

    /** Returns a replica that has received empty receipts from servers 2 and 3. */
    function withKnownPeers(overrides = {}) {
      const driver = new ReplicaDriver(overrides);
      driver.reach(2, 3);
      driver.receiveFromPeer(receipt([], 2));
      driver.receiveFromPeer(receipt([], 3), 3);
      return driver;
    }

    /** Returns a replica that lacks writes of server 2 and has requested them. */
    function lacking(overrides = {}) {
      const driver = withKnownPeers(overrides);
      const two = writer(2, 'k', 'l', 'm');
      driver.receiveFromPeer(receipt([[2, 1, 2]], 3), 3);
      driver.receiveFromPeer(receipt([[2, 1, 3]], 2));
      driver.pass(gossipMs);
      const [request] = posted(driver.pass(gossipMs), 'syncRequest');
      return { driver, two, request: request!, sync: request!.message.sync, run: two.runs() };
    }

    it('requests writes that are missing for two gossip rounds from the neighbour that has the most', () => {
      const driver = withKnownPeers();
      driver.receiveFromPeer(receipt([[2, 1, 2]], 3), 3);
      driver.receiveFromPeer(receipt([[2, 1, 3]], 2));
      expect(posted(driver.pass(gossipMs), 'syncRequest'), 'the writes may still be in flight').to.deep.equal(
        [],
      );
      const requests = posted(driver.pass(gossipMs), 'syncRequest');
      expect(requests.map(({ to }) => to)).to.deep.equal([[2]]);
      expect(requests[0]!.message.applied).to.deep.equal([]);
    });

    it('immediately requests the writes that a neighbour held before it became reachable', () => {
      const driver = new ReplicaDriver();
      driver.reach(2, 3);
      const [request] = posted(driver.receiveFromPeer(receipt([[2, 1, 2]], 3), 3), 'syncRequest');
      expect(request!.to).to.deep.equal([3]);
      const two = writer(2, 'k', 'l', 'm');
      expect(
        posted(driver.receiveFromPeer(receipt([[2, 1, 3]], 2)), 'syncRequest'),
        'one transfer at a time',
      ).to.deep.equal([]);
      const end = { held: [[2, 1, 2]], seen: [2, 2] };
      const { sync } = request!.message;
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: two.runs()[0]! }, 3);
      const last = driver.receiveFromPeer({ ...PIECE, sync, piece: 1, run: two.runs()[1]!, end }, 3);
      expect(posted(last, 'syncRequest')[0], 'the remaining writes').to.deep.include({ to: [2] });
      expect(posted(last, 'receipt')[0]!.message.fetched).to.deep.equal([[2, 1, 2]]);
    });

    it('immediately requests missing writes that a neighbour reports as fetched', () => {
      const driver = withKnownPeers();
      expect(posted(driver.receiveFromPeer(receipt([[2, 1, 2]], 3), 3), 'syncRequest')).to.deep.equal([]);
      const fetched = { ...receipt([[2, 1, 2]], 3), fetched: [[2, 1, 1]] };
      expect(posted(driver.receiveFromPeer(fetched, 3), 'syncRequest')[0]).to.deep.include({ to: [3] });
    });

    it('waits before it repeats a request for writes that a transfer did not deliver', () => {
      const driver = new ReplicaDriver();
      driver.reach(2);
      const [request] = posted(driver.receiveFromPeer(receipt([[2, 1, 1]], 2)), 'syncRequest');
      const end = { held: [], seen: [] };
      const piece = { ...PIECE, sync: request!.message.sync, piece: 0, run: new Uint8Array(), end };
      expect(posted(driver.receiveFromPeer(piece), 'syncRequest')).to.deep.equal([]);
      expect(posted(driver.pass(2 * gossipMs), 'syncRequest')).to.have.length(1);
    });

    it('does not request writes that have arrived meanwhile, or that only a non-neighbour holds', () => {
      const driver = new ReplicaDriver();
      driver.receive({
        type: 'topology',
        routes: [
          [2, 3],
          [3, 3],
        ],
      });
      driver.receiveFromPeer(receipt([], 3), 3);
      const two = writer(2, 'k');
      driver.receiveFromPeer(receipt([[2, 1, 1]], 2));
      driver.pass(gossipMs);
      expect(posted(driver.pass(gossipMs), 'syncRequest')).to.deep.equal([]);
      driver.receiveFromPeer(receipt([[2, 1, 1]], 3), 3);
      driver.pass(gossipMs);
      driver.receiveFromPeer({ type: 'entries', runs: two.runs().slice(0, 1) });
      expect(posted(driver.pass(gossipMs), 'syncRequest')).to.deep.equal([]);
    });

    it('counts transferred writes as held only after the last piece', () => {
      const { driver, run, sync } = lacking();
      const read = (last: number) =>
        clientResponses(
          driver.receive({ type: 'read', id: 1, past: [[2, 1, last]], keys: ['k'] }, CLIENT),
        )[0]!.type;
      const first = driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! });
      expect(driver.server.value('k'), 'the version is stored').to.equal('k of 2');
      expect(driver.server.state.held.ranges).to.deep.equal([]);
      expect([read(1), read(2)], 'a read needs only applied writes').to.deep.equal(['values', 'behind']);
      expect(persisted(first)).to.have.length(1);
      expect(posted(first, 'syncNext')[0]).to.deep.include({ to: [2], when: 'durable' });
      driver.receiveFromPeer({ ...PIECE, sync, piece: 1, run: run[1]! });
      const end = { held: [[2, 1, 3]], seen: [2, 3] };
      const last = driver.receiveFromPeer({ ...PIECE, sync, piece: 2, run: run[2]!, end });
      expect(read(3)).to.equal('values');
      expect(driver.server.state.held.ranges).to.deep.equal([[2, 1, 3]]);
      expect(posted(last, 'receipt')[0]!.to, 'other servers may lack the writes too').to.deep.equal([2, 3]);
      driver.server.restart();
      expect(driver.server.state.held.ranges).to.deep.equal([[2, 1, 3]]);
      expect(driver.server.values()).to.deep.equal({ k: 'k of 2', l: 'l of 2', m: 'm of 2' });
    });

    it('does not count transferred writes as held after a crash before the last piece', () => {
      const { driver, run, sync } = lacking();
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! });
      driver.server.writeBehind();
      driver.server.restart();
      expect(driver.server.state.held.ranges).to.deep.equal([]);
      expect(driver.server.value('k')).to.equal('k of 2');
    });

    it('ignores a piece that is duplicated, out of order, or from another transfer or server', () => {
      const { driver, run, sync } = lacking();
      for (const [piece, number, sender] of [
        [1, sync, 2],
        [0, sync + 1, 2],
        [0, sync, 3],
      ] as const) {
        expect(driver.receiveFromPeer({ ...PIECE, sync: number, piece, run: run[0]! }, sender)).to.deep.equal(
          [],
        );
      }
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! });
      expect(driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! })).to.deep.equal([]);
    });

    it('repeats the nonce of the first piece in its requests, and ignores a piece with another nonce', () => {
      const { driver, run, sync } = lacking();
      const [next] = posted(driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! }), 'syncNext');
      expect(next!.message).to.include({ nonce: PIECE.nonce, piece: 1, copy: 0 });
      const end = { held: [[2, 1, 3]], seen: [2, 3] };
      expect(driver.receiveFromPeer({ ...PIECE, nonce: 8, sync, piece: 1, run: run[2]!, end })).to.deep.equal(
        [],
      );
      expect(driver.server.state.applied.ranges).to.deep.equal([[2, 1, 1]]);
    });

    it('requests another copy of a piece only after the source reports that it has sent the awaited copy', () => {
      const { driver, run, sync } = lacking();
      const copies = (effects: readonly Effect[]) =>
        posted(effects, 'syncRequest').map(({ message }) => message.copy);
      const report = { type: 'syncSent', sync, piece: 0, copy: 0 };
      expect(copies(driver.pass(syncRetryMs)), 'the piece may be slow').to.deep.equal([0]);
      expect(driver.receiveFromPeer({ ...report, piece: 1 }), 'another piece').to.deep.equal([]);
      expect(copies(driver.receiveFromPeer(report))).to.deep.equal([1]);
      expect(driver.receiveFromPeer(report), 'a second report of the lost copy').to.deep.equal([]);
      const [next] = posted(driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! }), 'syncNext');
      expect(next!.message).to.include({ piece: 1, copy: 0 });
    });

    it('keeps a transfer while its source is a neighbour, and repeats the request with a bounded back-off', () => {
      const { driver, sync } = lacking();
      const askedAtMs: number[] = [];
      for (let ms = syncRetryMs; ms <= 2 * SETTINGS.syncIdleMs; ms += syncRetryMs) {
        for (const { message } of posted(driver.pass(syncRetryMs), 'syncRequest')) {
          expect(message.sync).to.equal(sync);
          askedAtMs.push(ms);
        }
      }
      expect(askedAtMs.slice(0, 6)).to.deep.equal([250, 750, 1750, 3750, 5750, 7750]);
    });

    it('waits syncIdleMs for a lost source if no other neighbour has the writes, but reports that it is quiet', () => {
      const { driver } = lacking();
      driver.reach();
      driver.pass(SETTINGS.syncIdleMs - syncRetryMs);
      expect(driver.role.is('sync.fetching')).to.equal(true);
      expect(driver.status().isQuiet).to.equal(true);
      driver.pass(2 * SETTINGS.retryMsMax);
      expect(driver.role.is('sync.idle')).to.equal(true);
    });

    it('waits longer before each change to another source, until a transfer completes', () => {
      const driver = new ReplicaDriver();
      let sync = 0;
      const meetOnly = (source: number, last: number) => {
        driver.reach(source);
        let requests = posted(driver.receiveReceipt([[2, 1, last]], source), 'syncRequest');
        let ms = 0;
        for (; !requests.some(({ to }) => to.includes(source)); ms += syncRetryMs)
          requests = posted(driver.pass(syncRetryMs), 'syncRequest');
        sync = requests.at(-1)!.message.sync;
        return ms;
      };
      expect([2, 3, 2, 3, 2].map((source) => meetOnly(source, 1))).to.deep.equal([0, 500, 750, 1750, 4000]);
      const end = { held: [[2, 1, 1]], seen: [2, 1] };
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: new Uint8Array(), end });
      expect([3, 2].map((source) => meetOnly(source, 2))).to.deep.equal([0, 500]);
    });

    it('resumes an interrupted transfer after a restart, by listing the writes that it has applied', () => {
      const { driver, run, sync } = lacking();
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[1]! });
      const restarted = driver.restart();
      restarted.reach(2);
      const [request] = posted(restarted.receiveReceipt([[2, 1, 3]]), 'syncRequest');
      expect(request!.message.applied).to.deep.equal([[2, 2, 2]]);
    });

    it('counts the writes of an interrupted transfer as held once it knows that no neighbour holds them', () => {
      const { driver, run, sync } = lacking();
      for (const piece of [0, 1]) driver.receiveFromPeer({ ...PIECE, sync, piece, run: run[piece + 1]! });
      const restarted = driver.restart();
      const { held } = restarted.server.state;
      restarted.reach(3);
      restarted.pass(gossipMs);
      expect(held.ranges, 'no neighbour has responded').to.deep.equal([]);
      restarted.receiveReceipt([], 3);
      restarted.receiveReceipt([[2, 1, 2]], 3);
      restarted.pass(gossipMs);
      expect(held.ranges, 'a transfer from server 3 can complete write 2').to.deep.equal([[2, 3, 3]]);
    });

    it('retries a piece request after a timeout, then switches to another neighbour', () => {
      const { driver, sync } = lacking();
      expect(posted(driver.pass(syncRetryMs), 'syncRequest')[0]!.message.sync).to.equal(sync);
      driver.reach(3);
      const requests = posted(driver.pass(3 * syncRetryMs), 'syncRequest');
      expect(requests[0]!.to).to.deep.equal([3]);
      expect(requests[0]!.message.sync).to.not.equal(sync);
    });

    it('starts a new transfer after the source responds with syncGone', () => {
      const { driver, sync, run } = lacking();
      driver.receiveFromPeer({ ...PIECE, sync, piece: 0, run: run[0]! });
      driver.receiveFromPeer({ type: 'syncGone', sync });
      const [request] = posted(driver.pass(2 * gossipMs), 'syncRequest');
      expect(request!.message.sync).to.not.equal(sync);
    });

    it('sets isSyncing in its receipts while a transfer is in progress', () => {
      const { driver } = lacking();
      expect(
        posted(driver.receiveFromPeer({ type: 'probe', number: 1 }), 'receipt')[0]!.message.isSyncing,
      ).to.equal(true);
    });
  });

  describe('after losing its journal', () => {
    const SEEN = { type: 'seen', seen: [2, 7], held: [2, 7], isIgnorant: false };

    it('delays client writes until another server reports which writes they must be ordered after', () => {
      const driver = new ReplicaDriver({}, [1, 2, 3], true);
      expect(clientResponses(driver.write(put('k')))).to.deep.equal([]);
      expect(clientResponses(driver.write(put('l'), { attachment: 'b' }))).to.deep.equal([]);
      const requests = posted(driver.reach(2), 'askSeen');
      expect(requests.map(({ to, when }) => [to, when])).to.deep.equal([[[2], 'early']]);
      const effects = driver.receiveFromPeer({ ...SEEN, number: requests[0]!.message.number });
      expect(clientResponses(effects).map(({ type }) => type)).to.deep.equal(['written', 'written']);
      expect(driver.server.state.seen).to.deep.equal([1, 2, 2, 7]);
      driver.server.restart();
      expect(driver.server.state.seen, 'durably').to.deep.equal([1, 2, 2, 7]);
      expect(posted(driver.reach(2, 3), 'askSeen'), 'no further requests').to.deep.equal([]);
    });

    it('keeps delaying client writes after a response from a learning server, until all members report that they are learning', () => {
      const driver = new ReplicaDriver({}, [1, 2, 3], true);
      driver.write(put('k'));
      const { number } = posted(driver.reach(2, 3), 'askSeen')[0]!.message;
      const learning = { type: 'seen', seen: [], held: [], isIgnorant: true, number };
      expect(clientResponses(driver.receiveFromPeer(learning))).to.deep.equal([]);
      expect(clientResponses(driver.receiveFromPeer(learning, 3)), 'all members are learning').to.have.length(
        1,
      );
    });

    it('ignores a seen response with the wrong request number', () => {
      const driver = new ReplicaDriver({}, [1, 2, 3], true);
      driver.write(put('k'));
      const [request] = posted(driver.reach(2), 'askSeen');
      const { number } = request!.message;
      expect(clientResponses(driver.receiveFromPeer({ ...SEEN, number: number + 1 }))).to.deep.equal([]);
      expect(clientResponses(driver.receiveFromPeer({ ...SEEN, number }))).to.have.length(1);
    });

    it('accepts client writes after learnMs if no server responds', () => {
      const driver = new ReplicaDriver({}, [1, 2, 3], true);
      driver.write(put('k'));
      expect(clientResponses(driver.pass(SETTINGS.learnMs - 1))).to.deep.equal([]);
      expect(clientResponses(driver.pass(1))).to.have.length(1);
    });

    it('responds to askSeen with its seen clock and whether it is learning itself', () => {
      const driver = new ReplicaDriver();
      driver.reach(2);
      driver.receiveFromPeer({ type: 'entries', runs: writer(3, 'k').runs().slice(0, 1) });
      const effects = driver.receiveFromPeer({ type: 'askSeen', number: 5 });
      expect(posted(effects, 'seen')[0]!.message).to.deep.include({
        seen: [3, 1],
        held: [3, 1],
        isIgnorant: false,
        number: 5,
      });
      expect(persisted(effects), 'the reported writes are persisted').to.have.length(1);
      const learning = new ReplicaDriver({}, [1, 2, 3], true);
      learning.reach(2);
      expect(
        posted(learning.receiveFromPeer({ type: 'askSeen', number: 5 }), 'seen')[0]!.message.isIgnorant,
      ).to.equal(true);
    });
  });
});
