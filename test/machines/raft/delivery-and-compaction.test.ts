import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import type { Committed } from '../../../machines/raft/messages.ts';
import { LOG_ENTRIES_MAX } from '../../../machines/raft/records.ts';
import { bytesOf } from '../../../machines/replication/sessions/batch.ts';
import { persisted, receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, logWith, ServerDriver } from './server-driver.ts';
import { at, changeTo, configuration, entry } from './values.ts';

const ENTRY_BYTES = bytesOf(entry(1, 1).batch);

function deliveredIndices(effects: readonly Effect[]): number[] {
  return sent(effects, 'committed').flatMap(([, message]) => {
    const { first, entries } = message as Committed;
    return entries.map((_, offset) => first + offset);
  });
}

/** Returns a follower of server 1 in term 3 that has `count` committed entries of one byte each. */
function following(count: number, options: ConstructorParameters<typeof ServerDriver>[0] = {}) {
  const driver = new ServerDriver({ term: 3, ...options });
  const entries = Array.from({ length: count }, (_, offset) => entry(3, offset + 1));
  driver.append(3, at(0, 0), entries);
  driver.commit(3, count, at(count, 3));
  return driver;
}

function handOver(driver: ServerDriver, index: number): readonly Effect[] {
  return driver.receive({ type: 'handOver', index }, '0/replica');
}

function installed(driver: ServerDriver, index: number, term: number, voters = ['0', '1', '2']) {
  const anchor = { term, configuration: configuration(voters) };
  return driver.receive({ type: 'installed', index, anchor }, '0/replica');
}

describe('delivery of committed entries to the local replica', () => {
  it("delivers committed entries starting after the replica's durable state", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 1, 3]), applied: 1 });
    expect(deliveredIndices(driver.commit(3, 2, at(3, 3)))).to.deep.equal([2]);
    expect(deliveredIndices(driver.commit(3, 3, at(3, 3)))).to.deep.equal([3]);
  });

  it('redelivers committed entries from the index that the replica requests', () => {
    const driver = following(4);
    expect(deliveredIndices(handOver(driver, 1))).to.deep.equal([2, 3, 4]);
    expect(deliveredIndices(handOver(driver, 4))).to.deep.equal([]);
  });

  it("sends `caughtUp` once it has delivered everything up to the leader's commit index", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 1, 3]), applied: 3 });
    expect(
      receivers(handOver(driver, 3), 'caughtUp'),
      'the commit index of the leader is not known yet',
    ).to.deep.equal([]);
    driver.heartbeat(3);
    expect(
      receivers(driver.commit(3, 4, at(3, 3)), 'caughtUp'),
      'a committed entry is still missing',
    ).to.deep.equal([]);
    const effects = driver.append(3, at(3, 3), entriesOf([3]));
    expect(sent(effects).map(([, message]) => message.type)).to.deep.equal([
      'appended',
      'committed',
      'caughtUp',
    ]);
    expect(receivers(driver.append(3, at(4, 3), entriesOf([3])), 'caughtUp'), 'once').to.deep.equal([]);
    expect(receivers(handOver(driver, 4), 'caughtUp'), 'sent again to a restarted replica').to.have.length(1);
  });

  it("delivers nothing if the log starts after the replica's state", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([3, 3], at(7, 2)), applied: 0 });
    expect(deliveredIndices([...handOver(driver, 3), ...driver.commit(3, 9, at(9, 3))])).to.deep.equal([]);
  });
});

describe('log compaction (thesis, chapter 5)', () => {
  it('compacts durably applied entries beyond `logKeptBytes` and persists the new base', () => {
    const driver = following(5, { settings: { logKeptBytes: ENTRY_BYTES * 2 } });
    expect(persisted(driver.durable(0))).to.deep.equal([]);
    expect(persisted(driver.durable(2))).to.have.length(1);
    expect(driver.onDisk().log.base).to.deep.equal(at(2, 3));
    driver.durable(5);
    expect(driver.onDisk().log.base, 'two entries are retained for lagging followers').to.deep.equal(
      at(3, 3),
    );
    expect(driver.termsOnDisk()).to.deep.equal([3, 3]);
  });

  it('retains at most an eighth of `logBytesMax`, even if `logKeptBytes` is larger', () => {
    const driver = following(5, { settings: { logBytesMax: ENTRY_BYTES * 8 * 2 } });
    driver.durable(5);
    expect(driver.onDisk().log.base).to.deep.equal(at(3, 3));
  });

  it('retains at most an eighth of the maximum number of entries, however small they are', () => {
    const count = LOG_ENTRIES_MAX / 8 + 3;
    const log = logOf(Array.from({ length: count }, () => 1));
    const driver = new ServerDriver({ term: 1, log, applied: count });
    driver.durable(count);
    expect(driver.onDisk().log.base.index).to.equal(3);
  });

  it('resumes from the compacted log after a restart', () => {
    const driver = following(5, { settings: { logKeptBytes: 0 } });
    driver.durable(4);
    const after = driver.restart({ applied: 4 });
    expect(deliveredIndices(after.commit(3, 5, at(5, 3)))).to.deep.equal([5]);
    expect(receivers(after.append(3, at(2, 3), entriesOf([3, 3, 3])), 'appended')).to.deep.equal([
      '1/server',
    ]);
  });

  it('persists the configuration that applies at the new base', () => {
    const driver = new ServerDriver({ term: 3, settings: { logKeptBytes: 0 } });
    driver.append(3, at(0, 0), [changeTo(3, ['0', '1']), entry(3, 1), changeTo(3, ['0', '1', '5'])]);
    driver.commit(3, 3, at(3, 3));
    driver.durable(2);
    const { log } = driver.onDisk();
    expect(log.configurations).to.deep.equal([
      { index: 2, configuration: configuration(['0', '1']) },
      { index: 3, configuration: configuration(['0', '1', '5']) },
    ]);
  });
});

describe('a Raft server and snapshots (thesis, chapter 5)', () => {
  it("keeps the entries after a snapshot if its log contains the snapshot's last entry", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 1, 3, 3]) });
    const effects = installed(driver, 3, 3);
    expect(persisted(effects).length).to.be.above(0);
    expect(driver.onDisk().log.base).to.deep.equal(at(3, 3));
    expect(driver.termsOnDisk()).to.deep.equal([3]);
    expect(deliveredIndices(driver.commit(3, 4, at(4, 3)))).to.deep.equal([4]);
  });

  it('discards its log if the log ends before the snapshot or conflicts with it', () => {
    for (const [index, term] of [
      [9, 3],
      [3, 2],
    ] as const) {
      const driver = new ServerDriver({ term: 3, log: logOf([1, 1, 3, 3]) });
      installed(driver, index, term, ['0', '1', '7']);
      expect(sent(driver.heartbeat(3))[1]?.[1], 'the whole snapshot is committed').to.include({
        commit: index,
      });
      const { log } = driver.onDisk();
      expect([log.base, log.entries]).to.deep.equal([at(index, term), []]);
      expect(driver.status().members?.voters).to.deep.equal(['0', '1', '7']);
      expect(receivers(driver.append(3, at(index, term), entriesOf([3])), 'appended')).to.deep.equal([
        '1/server',
      ]);
      expect(
        driver
          .restart({ applied: index, anchor: { term, configuration: configuration(['0']) } })
          .termsOnDisk(),
      ).to.deep.equal([3]);
    }
  });

  it("keeps its log unchanged if the snapshot ends before the log's base", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([3], at(7, 2)), applied: 0 });
    driver.commit(3, 8, at(8, 3));
    const effects = installed(driver, 5, 2);
    expect(persisted(effects)).to.deep.equal([]);
    expect(driver.onDisk().log.base).to.deep.equal(at(7, 2));
    expect(deliveredIndices(effects), 'a newer snapshot is needed').to.deep.equal([]);
    expect(receivers(effects, 'caughtUp')).to.deep.equal([]);
  });

  it("catches up and may campaign again once a snapshot reaches the log's base", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([3], at(7, 2)), applied: 0 });
    driver.commit(3, 8, at(8, 3));
    const effects = installed(driver, 7, 2);
    expect(deliveredIndices(effects)).to.deep.equal([8]);
    expect(receivers(effects, 'caughtUp')).to.deep.equal(['0/replica']);
    expect(receivers(driver.stand(), 'requestVote')).to.have.length(2);
  });

  it('resets its log at startup if it stopped just after installing a snapshot', () => {
    const anchor = { term: 3, configuration: configuration(['0', '1', '7']) };
    const driver = new ServerDriver({ term: 3, log: logOf([1, 1]), applied: 9, anchor });
    expect(persisted(driver.started).length, 'the repair is persisted first').to.be.above(0);
    expect(driver.onDisk().log.base).to.deep.equal(at(9, 3));
    const [[, request]] = sent(driver.stand('1'), 'requestVote') as unknown as [[string, { last: unknown }]];
    expect(request.last).to.deep.equal(at(9, 3));
  });

  it('adopts and persists the newer term of a snapshot', () => {
    const driver = new ServerDriver({ term: 3, votedFor: '1', log: logOf([1, 1, 3]) });
    installed(driver, 9, 5);
    expect(driver.status().term).to.equal(5);
    expect(driver.onDisk()).to.include({ term: 5, votedFor: undefined });
    expect(sent(driver.stand(), 'requestVote')[0]![1]).to.include({ term: 6 });
  });

  it('steps down as leader when it installs a snapshot of a newer term', () => {
    const driver = new ServerDriver({ term: 3 });
    driver.lead();
    installed(driver, 12, 5);
    expect(driver.status()).to.include({ leads: false, term: 5 });
  });

  it('steps down as leader, and announces no commit, when a snapshot of an older term replaces its entry', () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1]) });
    driver.lead();
    const effects = [...installed(driver, 2, 2), ...driver.appended('1', 4, 2), ...driver.pass(50)];
    expect(sent(effects, 'commit')).to.deep.equal([]);
    expect(driver.status()).to.include({ leads: false, term: 4 });
  });

  it('remains the leader when it installs a snapshot of entries that it has committed', () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1]) });
    driver.lead();
    driver.appended('1', 4, 2);
    installed(driver, 1, 1);
    expect(driver.status()).to.include({ leads: true, term: 4 });
  });

  it('appends nothing from a deposed leader whose log conflicts with the last entry of the snapshot', () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1]) });
    installed(driver, 2, 2);
    const effects = driver.append(3, at(1, 1), entriesOf([3, 3]));
    expect(sent(effects, 'appended')[0]![1]).to.include({ match: 1 });
    expect(driver.termsOnDisk()).to.deep.equal([]);
  });

  it("offers a snapshot to a follower that is behind the compacted log, with the follower's commit index", () => {
    const driver = new ServerDriver({ term: 3, log: logWith(entriesOf([3]), at(7, 2)), applied: 8 });
    driver.lead();
    driver.beatReply('2', 4, 1, { commit: 4 });
    const effects = driver.mismatched('2', 4, 8, at(5, 0));
    expect(sent(effects, 'sendSnapshot')).to.deep.equal([
      ['0/replica', { type: 'sendSnapshot', to: '2', applied: 4 }],
    ]);
  });
});

describe('delivered entries', () => {
  const entryKey = ['entry', 2];
  const deliveredBytes = (driver: ServerDriver) =>
    (sent(handOver(driver, 0), 'committed')[0]![1] as Committed).entries.map(({ batch }) => batch[0]![0]);

  it('are unloaded from memory once they exceed `logCacheBytes` and are on disk', () => {
    const driver = following(2, { settings: { logCacheBytes: 2 * ENTRY_BYTES } });
    driver.append(3, at(2, 3), [entry(3, 3), entry(3, 4)]);
    expect(driver.commit(3, 3, at(4, 3))).to.deep.include({ effect: 'awaitDurable', token: 3 });
    const value = driver.journal.get(entryKey);
    driver.journal.commit([{ key: entryKey, value: undefined }], () => {});
    expect(deliveredBytes(driver)).to.deep.equal([1, 2, 3]);
    driver.receive({ type: 'persisted', token: 3 }, '0/server');
    expect(() => deliveredBytes(driver)).to.throw(/lost the entry 2/);
    driver.journal.commit([{ key: entryKey, value }], () => {});
    expect(deliveredBytes(driver)).to.deep.equal([1, 2, 3]);
  });
});
