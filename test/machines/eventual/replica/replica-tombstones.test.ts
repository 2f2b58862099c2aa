import { expect } from 'chai';
import type { EventualSettings } from '../../../../machines/eventual/settings.ts';
import { sent } from '../../role-driver.ts';
import { TestServer } from '../values.ts';
import { ReplicaDriver, SETTINGS } from './replica-driver.ts';

const { collectMs, absenceMs, gossipMs } = SETTINGS;

const deletes = (...keys: readonly string[]) => keys.map((key) => ({ key, value: undefined }));
const tombstonesOf = ({ server }: ReplicaDriver) => server.state.versions.tombstones;

/** Returns a replica that reaches servers 2 and 3, and has deleted a key. */
function afterDelete(overrides: Partial<EventualSettings> = {}): ReplicaDriver {
  const driver = new ReplicaDriver(overrides);
  driver.reach(2, 3);
  driver.write(deletes('k'));
  return driver;
}

/** Counts the scans of the tombstones from now on. */
function countScans({ server }: ReplicaDriver): { count: number } {
  const { versions } = server.state;
  const eachTombstone = versions.eachTombstone.bind(versions);
  const scans = { count: 0 };
  versions.eachTombstone = () => {
    scans.count += 1;
    return eachTombstone();
  };
  return scans;
}

describe('the eventual replica, collecting tombstones', () => {
  it('keeps a tombstone until every reachable server holds it', () => {
    const driver = afterDelete();
    driver.receiveReceipt([[1, 1, 1]]);
    driver.pass(4 * absenceMs);
    expect(tombstonesOf(driver)).to.equal(1);
    driver.receiveReceipt([[1, 1, 1]], 3);
    driver.pass(collectMs);
    expect(tombstonesOf(driver)).to.equal(0);
  });

  it('waits for an unreachable server for absenceMs, and starts again each time that the server returns', () => {
    const driver = afterDelete();
    driver.receiveReceipt([[1, 1, 1]]);
    for (let round = 0; round < 3; round++) {
      driver.reach(2, 3);
      driver.reach(2);
      driver.pass(absenceMs - gossipMs);
      expect(tombstonesOf(driver)).to.equal(1);
    }
    driver.pass(2 * gossipMs + collectMs);
    expect(tombstonesOf(driver)).to.equal(0);
  });

  it('removes tombstones immediately when there are more than tombstonesMax', () => {
    const driver = afterDelete({ tombstonesMax: 2 });
    driver.write(deletes('l'), { number: 2 });
    expect(tombstonesOf(driver)).to.equal(2);
    driver.write(deletes('m'), { number: 3 });
    expect(tombstonesOf(driver)).to.equal(0);
    expect(driver.server.state.floor).to.deep.equal([1, 3]);
  });

  it('does not scan for each new tombstone while more than tombstonesMax cannot be removed', () => {
    const driver = new ReplicaDriver({ tombstonesMax: 2 });
    const scans = countScans(driver);
    const other = new TestServer(2);
    other.put('lost', 1);
    for (let counter = 2; counter <= 101; counter++) {
      other.put(`k${counter}`, undefined);
      const runs = other.state.log.between(counter, counter).map(({ run }) => run);
      driver.receiveFromPeer({ type: 'entries', runs });
    }
    expect(tombstonesOf(driver)).to.equal(100);
    expect(scans.count).to.be.within(1, 7);
  });

  it('rejects the writes of a session that is ahead of it while it cannot remove tombstonesMax tombstones', () => {
    const driver = new ReplicaDriver({ tombstonesMax: 2 });
    const session = { order: [2, 1], past: [[2, 1, 1]] };
    for (let number = 1; number <= 3; number++) driver.write(deletes(`k${number}`), { number, session });
    const [refusal] = sent(driver.write(deletes('k4'), { number: 4, session }), 'writeRefused');
    expect(refusal?.[1]).to.include({ code: 'SYNOD_DEPENDENCY' });
    expect(sent(driver.write(deletes('of another session'), { number: 5 }), 'written')).to.have.length(1);
    driver.pass(2 * absenceMs);
    expect(tombstonesOf(driver)).to.equal(3);
  });

  it('does not reject those writes because of tombstones that wait for the writes of other sessions', () => {
    const driver = new ReplicaDriver({ tombstonesMax: 2 });
    const unlucky = { order: [2, 1], past: [[2, 1, 1]] };
    driver.write(deletes('k', 'l', 'm'), { session: unlucky });
    const session = { order: [3, 1], past: [[3, 1, 1]] };
    expect(sent(driver.write(deletes('n'), { number: 2, session }), 'written')).to.have.length(1);
  });

  it('does not reject those writes because of tombstones that it keeps for a transfer', () => {
    const driver = new ReplicaDriver({ tombstonesMax: 0 });
    driver.write([{ key: 'listed', value: 1 }]);
    driver.receiveFromPeer({ type: 'syncRequest', sync: 5, applied: [], copy: 0 });
    driver.write(deletes('listed'), { number: 2 });
    const session = { order: [2, 1], past: [[2, 1, 1]] };
    expect(sent(driver.write(deletes('other'), { number: 3, session }), 'written')).to.have.length(1);
  });

  it('keeps the tombstone of a key that an outgoing transfer has listed, until the transfer ends', () => {
    const driver = new ReplicaDriver({ absenceMs: 0 });
    driver.reach(2);
    driver.write([{ key: 'listed', value: 1 }]);
    driver.receiveFromPeer({ type: 'syncRequest', sync: 5, applied: [], copy: 0 });
    driver.write(deletes('listed', 'other'), { number: 2 });
    driver.receiveReceipt([[1, 1, 3]], 2, true);
    driver.pass(collectMs);
    expect([...driver.server.state.versions.eachTombstone()].map(({ key }) => key)).to.deep.equal(['listed']);
    driver.receiveReceipt([[1, 1, 3]]);
    driver.pass(collectMs);
    expect(tombstonesOf(driver)).to.equal(0);
  });

  it('gives up a transfer that keeps tombstones after absenceMs, and waits longer after each attempt', () => {
    const driver = new ReplicaDriver();
    const waitsMs = [];
    for (let sync = 1; sync <= 8; sync++) {
      driver.reach(2);
      driver.write([{ key: 'listed', value: 1 }], { number: 2 * sync - 1 });
      driver.receiveFromPeer({ type: 'syncRequest', sync, applied: [], copy: 0 });
      driver.write(deletes('listed'), { number: 2 * sync });
      driver.reach();
      let waitedMs = 0;
      for (; tombstonesOf(driver) > 0; waitedMs += gossipMs) driver.pass(gossipMs);
      waitsMs.push(waitedMs);
    }
    expect(waitsMs[0]).to.be.within(absenceMs, absenceMs + 2 * gossipMs + collectMs);
    expect(waitsMs.at(-1)).to.be.at.least(SETTINGS.syncIdleMs);
  });

  it('removes its new tombstones if it has started empty and its only neighbour is gone before the transfer', () => {
    const driver = new ReplicaDriver();
    driver.server.state.follow([2, 5], [2, 5]);
    driver.pass(gossipMs);
    driver.write(deletes('k'));
    driver.pass(absenceMs + 2 * collectMs);
    expect(tombstonesOf(driver)).to.equal(0);
  });

  it('does not scan its tombstones again while nothing changes', () => {
    const driver = afterDelete();
    const scans = countScans(driver);
    driver.pass(20 * collectMs);
    expect([scans.count, tombstonesOf(driver)]).to.deep.equal([1, 1]);
  });

  it('removes the tombstones of concurrent deletes', () => {
    const driver = afterDelete();
    const two = new TestServer(2);
    two.put('k', undefined);
    driver.receiveFromPeer({ type: 'entries', runs: two.runs() });
    expect(tombstonesOf(driver)).to.equal(2);
    for (const sender of [2, 3]) driver.receiveReceipt(driver.server.state.held.ranges, sender);
    driver.pass(collectMs);
    expect(driver.status()).to.include({ tombstones: 0, keys: 0 });
    expect(driver.server.state.versions.index.size).to.equal(0);
  });
});
