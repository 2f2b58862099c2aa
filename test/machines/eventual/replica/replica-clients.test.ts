import { expect } from 'chai';
import type { Values, Written } from '../../../../machines/eventual/client-messages.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../../machines/eventual/encoding/operations.ts';
import {
  mergeSessions,
  NEW_SESSION,
  PAST_RANGES_MAX,
} from '../../../../machines/eventual/versions/session.ts';
import { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import { persisted, sent } from '../../role-driver.ts';
import { TestServer } from '../values.ts';
import { CLIENT, clientResponses, posted, ReplicaDriver, SETTINGS } from './replica-driver.ts';

const put = (key: string, value: unknown = 'v') => [{ key, value }];

describe('the eventual replica, serving clients', () => {
  it('persists a write before it responds to the client or sends the write to other servers', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    const effects = driver.write(put('k'));
    expect(persisted(effects)).to.have.length(1);
    const [entries] = posted(effects, 'entries');
    expect([entries!.to, entries!.when]).to.deep.equal([[2, 3], 'durable']);
    expect(clientResponses(effects)).to.deep.equal([
      {
        type: 'written',
        attachment: driver.attachmentOf('a'),
        number: 1,
        session: { order: [1, 1], past: [[1, 1, 1]] },
      },
    ]);
    expect(effects.every((effect) => effect.effect !== 'send' || effect.when === 'durable')).to.equal(true);
    expect(driver.server.value('k')).to.equal('v');
  });

  it('batches the writes of one turn into one record and one message to other servers', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    const write = (attachment: string, key: string) =>
      driver.role.receive(writeOf(driver, key, attachment), `clients/${attachment}`);
    const [first, second] = [write('a', 'k'), write('b', 'l')];
    expect(
      sent([...first, ...second]).map(([, { type }]) => type),
      'one message to itself',
    ).to.deep.equal(['gather']);
    const effects = driver.settle(first);
    expect(persisted(effects)).to.have.length(1);
    expect(posted(effects, 'entries')).to.have.length(1);
    expect(sent(effects, 'written').map(([to, { type }]) => [to, type])).to.deep.equal([
      ['clients/a', 'written'],
      ['clients/b', 'written'],
    ]);
    expect(driver.server.values()).to.deep.equal({ k: 'v', l: 'v' });
  });

  it('acknowledges a duplicate write without applying it again', () => {
    const driver = new ReplicaDriver();
    const first = clientResponses(driver.write(put('k', 1)));
    const again = driver.write(put('k', 1));
    expect(clientResponses(again)).to.deep.equal(first);
    expect(persisted(again)).to.deep.equal([]);
    expect(driver.server.state.counter).to.equal(1);
    driver.write(put('k', 2), { number: 2 });
    expect(clientResponses(driver.write(put('k', 1)))).to.deep.equal([
      {
        type: 'written',
        attachment: driver.attachmentOf('a'),
        number: 1,
        session: { order: [1, 2], past: [[1, 1, 2]] },
      },
    ]);
    expect(driver.server.value('k')).to.equal(2);
  });

  it('does not respond to a duplicate of a write that is still queued', () => {
    const driver = new ReplicaDriver();
    const first = driver.role.receive(writeOf(driver, 'k'), CLIENT);
    expect(driver.role.receive(writeOf(driver, 'k'), CLIENT)).to.deep.equal([]);
    expect(clientResponses(driver.settle(first))).to.have.length(1);
  });

  it('responds with writeGap to an out-of-order write, and with unattached to an unknown attachment', () => {
    const driver = new ReplicaDriver();
    driver.write(put('k'));
    expect(clientResponses(driver.write(put('l'), { number: 3 }))).to.deep.equal([
      { type: 'writeGap', attachment: driver.attachmentOf('a'), expected: 2 },
    ]);
    // A new attachment whose first message has not arrived yet.
    expect(clientResponses(driver.write(put('l'), { attachment: 'b', number: 2 }))).to.deep.equal([
      { type: 'writeGap', attachment: driver.attachmentOf('b'), expected: 1 },
    ]);
    const unknownAttachment = { ...writeOf(driver, 'l'), attachment: 'another incarnation' };
    expect(clientResponses(driver.receive(unknownAttachment, CLIENT))).to.deep.equal([
      { type: 'unattached', attachment: 'another incarnation', number: 1 },
    ]);
    driver.receive({ type: 'detach', attachment: driver.attachmentOf('a') }, CLIENT);
    for (const number of [1, 2]) {
      expect(clientResponses(driver.write(put('l'), { number }))).to.deep.equal([
        { type: 'unattached', attachment: driver.attachmentOf('a'), number },
      ]);
    }
    expect(driver.server.values()).to.deep.equal({ k: 'v' });
  });

  it('ends the previous attachment that an attach request names, and no other', () => {
    const driver = new ReplicaDriver();
    const previous = driver.attachmentOf('a');
    driver.attachmentOf('b');
    driver.receive({ type: 'attach', id: 2, previous }, CLIENT);
    expect(clientResponses(driver.write(put('delayed')))[0]!.type).to.equal('unattached');
    expect(clientResponses(driver.write(put('k'), { attachment: 'b' }))[0]!.type).to.equal('written');
    expect(driver.server.values()).to.deep.equal({ k: 'v' });
  });

  it('gives attachments names that are unique across clients and restarts', () => {
    const [driver, other] = [new ReplicaDriver(), new ReplicaDriver({}, [1, 2, 3], false, 2)];
    const names = ['a', 'b'].flatMap((client) => [driver.attachmentOf(client), other.attachmentOf(client)]);
    expect(new Set(names).size).to.equal(4);
  });

  it('evicts the least recently used attachment beyond attachmentsMax', () => {
    const driver = new ReplicaDriver({ attachmentsMax: 2 });
    for (const attachment of ['a', 'b']) driver.write(put('k'), { attachment });
    driver.write(put('k'), { attachment: 'a', number: 2 });
    driver.write(put('k'), { attachment: 'c' });
    const types = ['a', 'b'].map(
      (attachment) => clientResponses(driver.write(put('k'), { attachment, number: 3 }))[0]!.type,
    );
    expect(types).to.deep.equal(['written', 'unattached']);
  });

  it('rejects a duplicate of a rejected write, even after a later write', () => {
    const driver = new ReplicaDriver();
    const rejected = { session: { order: [9, 1], past: [] } };
    const typeOf = (options: Parameters<ReplicaDriver['write']>[1]) =>
      clientResponses(driver.write(put('k'), options))[0]!.type;
    const types = [rejected, { number: 2 }, rejected, { number: 2 }].map(typeOf);
    expect(types).to.deep.equal(['writeRefused', 'written', 'writeRefused', 'written']);
  });

  it('answers a ping only after the queued writes of its client', () => {
    const driver = new ReplicaDriver();
    const ping = () => clientResponses(driver.role.receive({ type: 'ping', number: 1 }, CLIENT));
    driver.role.receive(writeOf(driver, 'k'), CLIENT);
    expect(ping()).to.deep.equal([]);
    driver.receive({ type: 'gather' }, '1/replica');
    expect(ping()).to.deep.equal([{ type: 'pong', number: 1 }]);
  });

  it('drops the queued writes of a client that has detached', () => {
    const driver = new ReplicaDriver();
    const write = writeOf(driver, 'k');
    driver.role.receive(write, CLIENT);
    driver.receive({ type: 'detach', attachment: write.attachment }, CLIENT);
    driver.receive({ type: 'gather' }, '1/replica');
    expect(driver.server.values()).to.deep.equal({});
  });

  it('rejects invalid writes and accepts the next valid one', () => {
    const driver = new ReplicaDriver();
    const rejectionCode = (message: Record<string, unknown>) => {
      const [response] = clientResponses(driver.receive({ ...writeOf(driver, 'k'), ...message }, CLIENT));
      expect(response!.type).to.equal('writeRefused');
      return (response as unknown as { code: string }).code;
    };
    const long = Buffer.concat([
      Buffer.from([0x81, 0x06]),
      Buffer.alloc(KEY_BYTES_MAX + 1),
      Buffer.from([0]),
    ]);
    expect(rejectionCode({ number: 1, operations: Uint8Array.of(9, 9) })).to.equal('SYNOD_BAD_OPERATION');
    expect(rejectionCode({ number: 2, operations: long })).to.equal('SYNOD_KEY_TOO_LARGE');
    expect(rejectionCode({ number: 3, operations: Uint8Array.of(1, 107, 1, 1, 0xc1) })).to.equal(
      'SYNOD_BAD_OPERATION',
    );
    expect(rejectionCode({ number: 4, session: { order: [9, 1], past: [] } })).to.equal('SYNOD_DEPENDENCY');
    expect(clientResponses(driver.write(put('k'), { number: 5 }))[0]!.type).to.equal('written');
    expect(driver.server.values()).to.deep.equal({ k: 'v' });
    for (const message of [{ attachment: 1 }, { number: 'x' }, { session: {} }, { operations: 'x' }]) {
      expect(
        driver.receive({ ...writeOf(driver, 'k'), ...message }, CLIENT),
        'a malformed message is ignored',
      ).to.deep.equal([]);
    }
  });

  it('serves a read only if it holds every write that the session depends on', () => {
    const driver = new ReplicaDriver();
    driver.write(put('k', { deep: [1] }));
    const read = (past: readonly unknown[], ...keys: string[]) =>
      clientResponses(driver.receive({ type: 'read', id: 7, past, keys }, CLIENT))[0];
    expect(read([[1, 1, 1]], 'k', 'none')).to.deep.equal({
      type: 'values',
      id: 7,
      values: [{ deep: [1] }, undefined],
      puts: [[[1, 1]], []],
      applied: [1, 1],
      floor: [],
      contested: [],
      session: { order: [1, 1], past: [[1, 1, 1]] },
    });
    expect(read([[1, 1, 2]], 'none')).to.deep.equal({ type: 'behind', id: 7 });
    expect(read([[2, 1, 1]], 'k')).to.deep.equal({ type: 'behind', id: 7 });
    expect(read([[9, 1, 1]], 'k')).to.deep.equal({ type: 'behind', id: 7 });
    expect(read([0], 'k')).to.include({ type: 'readRefused', code: 'SYNOD_BAD_OPERATION' });
  });

  it('flushes received writes before it responds to a read that depends on them, and only then', () => {
    const driver = new ReplicaDriver();
    driver.write(put('own'));
    const two = new TestServer(2);
    two.put('k', 1);
    driver.receiveFromPeer({ type: 'entries', runs: two.runs() });
    const read = (key: string) => driver.receive({ type: 'read', id: 1, past: [], keys: [key] }, CLIENT);
    expect(persisted(read('own'))).to.deep.equal([]);
    const effects = read('k');
    expect(effects.map(({ effect }) => effect)).to.deep.equal(['persist', 'send']);
    expect(effects[1]).to.include({ when: 'durable' });
    expect(persisted(read('k')), 'already on disk').to.deep.equal([]);
    expect(driver.restart().server.value('k')).to.equal(1);
  });

  it('flushes received writes before it lists its entries', () => {
    const driver = new ReplicaDriver();
    const two = new TestServer(2);
    two.put('k', 1);
    driver.receiveFromPeer({ type: 'entries', runs: two.runs() });
    driver.receive({ type: 'dump', id: 1, after: undefined }, CLIENT);
    expect(driver.restart().server.value('k')).to.equal(1);
  });

  it("makes a session depend on its own writes, but not on another client's writes between them", () => {
    const driver = new ReplicaDriver();
    driver.write(put('k'));
    driver.write(put('l'), { attachment: 'b' });
    const [written] = clientResponses(driver.write(put('m'), { number: 2 }));
    expect((written as Written).session.past).to.deep.equal([[1, 1, 1, 3, 3]]);
  });

  for (const kind of ['writes', 'reads'] as const) {
    it(`bounds the ranges of a session whose ${kind} skip the writes of another client`, () => {
      const driver = new ReplicaDriver();
      const needed = new WriteSet();
      let session = NEW_SESSION;
      for (let number = 1; number <= 3 * PAST_RANGES_MAX; number++) {
        driver.write(put('other'), { attachment: 'b', number });
        // A new attachment for each write, so that only the client remembers the session.
        const written = driver.write(put('k'), { attachment: `a${number}`, session });
        const read = { type: 'read', id: 1, past: session.past, keys: ['k'] };
        const [response] = clientResponses(kind === 'writes' ? written : driver.receive(read, CLIENT));
        session = mergeSessions(session, (response as Written | Values).session);
        needed.add(1, 2 * number);
      }
      expect(session.past[0]).to.have.length(1 + 2 * PAST_RANGES_MAX);
      const past = new WriteSet(session.past);
      expect(past.includes(needed)).to.equal(true);
      expect([past.has(1, 3), past.has(1, 6 * PAST_RANGES_MAX - 1)], 'old gaps are filled').to.deep.equal([
        true,
        false,
      ]);
    });
  }

  for (const [valueBytes, count] of [
    [100_000, 2],
    [VALUE_BYTES_MAX - 100, 1],
  ] as const) {
    it(`limits a response to ${count} of the requested values if each has ${valueBytes} bytes`, () => {
      const driver = new ReplicaDriver({ pieceBytesMax: 250_000 });
      driver.write(put('k', new Uint8Array(valueBytes)));
      const keys = new Array<string>(16).fill('k');
      const [response] = clientResponses(
        driver.receive({ type: 'read', id: 7, past: [[1, 1, 1]], keys }, CLIENT),
      );
      expect(response).to.have.property('values').with.length(count);
    });
  }

  it('persists new members before it acknowledges them', () => {
    const driver = new ReplicaDriver();
    const effects = driver.receive({ type: 'members', id: 3, members: [3, 9] }, CLIENT);
    expect(persisted(effects)).to.have.length(1);
    expect(clientResponses(effects)).to.deep.equal([{ type: 'membersNoted', id: 3, members: [1, 2, 3, 9] }]);
    expect(sent(effects, 'knownMembers')).to.have.length(1);
    const again = driver.receive({ type: 'members', id: 4, members: [9] }, CLIENT);
    expect(persisted(again)).to.deep.equal([]);
    expect(clientResponses(again)).to.have.length(1);
  });

  it('reports its keys, write log and routes in the status', () => {
    const driver = new ReplicaDriver();
    expect(driver.status()).to.include({ server: 1, keys: 0, isQuiet: true, logEntries: 0 });
    driver.reach(2);
    driver.write(put('k'));
    driver.write([{ key: 'l', value: undefined }], { number: 2 });
    expect(driver.status()).to.deep.include({
      held: [1, 2],
      keys: 1,
      tombstones: 1,
      logEntries: 2,
      neighbours: [2],
      reachable: [2],
      nextHops: [2],
      isQuiet: false,
    });
    driver.pass(SETTINGS.exchangeMs);
    driver.receiveFromPeer({ type: 'receipt', origin: 2, held: [[1, 1, 2]], isSyncing: false, probe: 0 });
    expect(driver.status(), 'member 3 is unreachable, so its writes count but are not kept').to.include({
      isQuiet: true,
      logBytes: 0,
      logEntries: 2,
    });
    driver.receiveFromPeer({ type: 'receipt', origin: 3, held: [[1, 1, 2]], isSyncing: false, probe: 0 }, 3);
    expect(driver.status()).to.include({ logEntries: 0, logBytes: 0 });
  });

  it('trims the write log when the server that lacks the writes becomes unreachable, but still counts them', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    driver.write(put('k'));
    driver.receiveReceipt([[1, 1, 1]]);
    expect(driver.status().logBytes).to.be.above(0);
    driver.reach(2);
    expect(driver.status()).to.include({ logBytes: 0, logEntries: 1 });
  });

  it('counts unacknowledged writes after a restart, without refilling the write log', () => {
    const driver = new ReplicaDriver();
    driver.reach(2, 3);
    for (const number of [1, 2, 3]) driver.write(put('k'), { number });
    driver.receiveReceipt([[1, 1, 3]]);
    driver.receiveReceipt([[1, 1, 1]], 3);
    driver.server.writeBehind();
    driver.write(put('only in the journal'), { number: 4 });
    driver.server.restart();
    expect(driver.server.state.log.size).to.equal(0);
    const restarted = driver.restart();
    expect(restarted.status()).to.include({ logBytes: 0, logEntries: 3 });
    for (const sender of [2, 3]) restarted.receiveReceipt([[1, 1, 4]], sender);
    expect(restarted.status().logEntries).to.equal(0);
  });

  it('keeps no write log when it is the only member', () => {
    const driver = new ReplicaDriver({}, [1]);
    driver.write(put('k'));
    expect(driver.server.state.log.size).to.equal(0);
  });

  it('dumps all visible entries in pages, ordered by key', () => {
    const driver = new ReplicaDriver({ pieceBytesMax: 150 });
    const keys = ['b', 'a', 'ä', 'c', 'd', 'gone', 'e'];
    keys.forEach((key, at) => void driver.write(put(key, 'x'.repeat(50)), { number: at + 1 }));
    driver.write([{ key: 'gone', value: undefined }], { number: keys.length + 1 });
    const pieces: string[][] = [];
    let after: string | undefined;
    for (;;) {
      const [response] = clientResponses(driver.receive({ type: 'dump', id: 1, after }, CLIENT));
      const { entries, hasMore } = response as unknown as { entries: [string, unknown][]; hasMore: boolean };
      pieces.push(entries.map(([key]) => key));
      if (!hasMore) break;
      after = entries.at(-1)![0];
    }
    expect(pieces).to.deep.equal([
      ['a', 'b', 'c'],
      ['d', 'e', 'ä'],
    ]);
  });
});

function writeOf(driver: ReplicaDriver, key: string, client = 'a') {
  const attachment = driver.attachmentOf(client);
  const operations = Uint8Array.of(1, key.charCodeAt(0), 1, 2, 0xa1, 'v'.charCodeAt(0));
  return { type: 'write', attachment, number: 1, session: { order: [], past: [] }, operations };
}
