import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import { initialConfiguration } from '../../../machines/raft/configuration.ts';
import type { Committed } from '../../../machines/raft/messages.ts';
import { receivers, sent } from '../role-driver.ts';
import { entriesOf, logOf, logWith, ServerDriver } from './server-driver.ts';
import { at, settings } from './values.ts';

const { heartbeatMs } = settings();
const FIVE = ['0', '1', '2', '3', '4'];

/** Returns the indices of the entries that are delivered to the replica. */
function deliveredIndices(effects: readonly Effect[]): number[] {
  return sent(effects, 'committed').flatMap(([, message]) => {
    const { first, entries } = message as Committed;
    return entries.map((_, offset) => first + offset);
  });
}

/** Returns the send mode of each message of the given type. */
function sendModes(effects: readonly Effect[], type: string): string[] {
  return effects.flatMap((effect) =>
    effect.effect === 'send' && effect.message.type === type ? [effect.when] : [],
  );
}

describe('the Raft commit rule (thesis, sections 3.5 and 3.6.2)', () => {
  it('commits entries that a majority has, counting the leader, and delivers each once in order', () => {
    const driver = new ServerDriver({ voters: FIVE });
    driver.lead('1', '2');
    driver.propose(7);
    expect(deliveredIndices(driver.appended('1', 1, 2))).to.deep.equal([]);
    expect(deliveredIndices(driver.appended('1', 1, 2)), 'a duplicate acknowledgement').to.deep.equal([]);
    expect(deliveredIndices(driver.appended('2', 1, 1))).to.deep.equal([1]);
    expect(deliveredIndices(driver.appended('3', 1, 2))).to.deep.equal([2]);
    expect(deliveredIndices(driver.appended('4', 1, 2))).to.deep.equal([]);
    expect(driver.status().open).to.equal(0);
  });

  it('commits an entry of an older term only together with one of the current term (section 3.6.2, figure 3.7)', () => {
    // Part (c) of the figure: S1 is the leader again, and a majority has its entry from term 2.
    const log = logWith(entriesOf([1, 2]), at(0, 0), initialConfiguration(FIVE));
    const driver = new ServerDriver({ term: 3, log, applied: 1 });
    driver.lead('1', '2');
    const counted = ['1', '2', '3', '4'].flatMap((node) => [...driver.appended(node, 4, 2)]);
    expect(deliveredIndices(counted), 'S5 could still be elected and overwrite the entry (d)').to.deep.equal(
      [],
    );
    driver.appended('1', 4, 3);
    expect(deliveredIndices(driver.appended('2', 4, 3)), 'S5 can no longer be elected (e)').to.deep.equal([
      2, 3,
    ]);
  });

  it('commits immediately if the leader is the only voter', () => {
    const driver = new ServerDriver({ voters: ['0'] });
    const effects = driver.pass(500);
    expect(deliveredIndices(effects)).to.deep.equal([1]);
    expect(deliveredIndices(driver.propose(7))).to.deep.equal([2]);
  });

  it("sends the commit index to the followers only after the leader's flush", () => {
    const driver = new ServerDriver();
    driver.lead();
    const effects = driver.appended('1', 1, 1);
    expect(sent(effects, 'commit')).to.deep.equal([
      ['1/server', { type: 'commit', term: 1, index: 1, match: at(1, 1) }],
      ['2/server', { type: 'commit', term: 1, index: 1, match: at(0, 0) }],
    ]);
    expect(sendModes(effects, 'commit')).to.deep.equal(['lazy', 'lazy']);
  });

  it('resends the commit index until a follower confirms it, and again after the follower restarts', () => {
    const driver = new ServerDriver();
    driver.lead();
    driver.appended('1', 1, 1);
    driver.beatReply('1', 1, 1, { commit: 1, leaderCommit: 1 });
    expect(receivers(driver.pass(heartbeatMs), 'commit')).to.deep.equal(['2/server']);
    driver.beatReply('1', 1, 2, { commit: 1, leaderCommit: 0 });
    expect(receivers(driver.pass(heartbeatMs), 'commit')).to.deep.equal(['1/server', '2/server']);
  });

  it('resends the commit index to a follower that has received it, but not how far its log matches', () => {
    const driver = new ServerDriver();
    driver.lead();
    driver.appended('1', 1, 1);
    for (const node of ['1', '2'])
      driver.beatReply(node, 1, 1, { commit: node === '1' ? 1 : 0, leaderCommit: 1 });
    expect(receivers(driver.pass(heartbeatMs), 'commit'), 'nothing is known to match').to.deep.equal([]);
    driver.appended('2', 1, 1);
    expect(sent(driver.pass(heartbeatMs), 'commit')).to.deep.equal([
      ['2/server', { type: 'commit', term: 1, index: 1, match: at(1, 1) }],
    ]);
  });

  it('never lowers the commit index on a late or lower acknowledgement', () => {
    const driver = new ServerDriver();
    driver.lead();
    driver.propose(7);
    driver.appended('1', 1, 2);
    expect(deliveredIndices(driver.appended('2', 1, 1))).to.deep.equal([]);
    expect(deliveredIndices(driver.appended('1', 1, 1))).to.deep.equal([]);
    expect(driver.status().open).to.equal(0);
  });

  it("delivers the entries of earlier leaders once the new leader's no-op is committed", () => {
    const driver = new ServerDriver({ term: 3, log: logOf([1, 2, 3]), applied: 1 });
    const elected = driver.lead();
    expect(deliveredIndices(elected)).to.deep.equal([]);
    expect(sent(elected, 'caughtUp')).to.deep.equal([]);
    const effects = driver.appended('1', 4, 4);
    expect(deliveredIndices(effects)).to.deep.equal([2, 3, 4]);
    expect(receivers(effects, 'caughtUp')).to.deep.equal(['0/replica']);
  });
});
