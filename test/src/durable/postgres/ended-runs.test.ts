import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import type { Database, ShardLoad, View } from '../../../../src/durable/backends/fleet/database.ts';
import { FailingShards } from '../../../../src/durable/backends/fleet/failing-shards.ts';
import { SharedCommits } from '../../../../src/durable/backends/postgres/member/shared-commits.ts';

describe('the journal of an ended run', () => {
  it('adds no request to those of a later run', () => {
    const tokens: string[] = [];
    const note = (requests: readonly ShardLoad[]) => tokens.push(...requests.map(({ token }) => token));
    const database = { load: note, commit: note } as unknown as Database;
    const listener = { committed() {}, fenced() {}, damaged() {}, wake() {} };
    const commits = new SharedCommits('member', database, { now: () => 0 } as Clock, listener);
    const ended = commits.open({ shard: 0, token: 'ended', sequence: 0 });
    commits.close(ended);
    ended.load([{ key: ['actor'] }], () => {});
    ended.commit([], () => {});
    commits.open({ shard: 0, token: 'later', sequence: 0 }).load([{ key: ['actor'] }], () => {});
    commits.advance();
    expect(tokens).to.deep.equal(['later']);
  });
});

describe('a shard whose runs end early', () => {
  const viewWith = (owner: string) => ({ shards: [{ owner }] }) as unknown as View;

  function afterFailures(count: number) {
    const clock = { ms: 0, now: () => clock.ms };
    const failing = new FailingShards('self', 1000, clock);
    for (let failure = 1; failure <= count; failure++) {
      failing.noteCommitted(0);
      failing.noteFailure(0, `cause ${failure}`);
      clock.ms += 1000;
      failing.noteView(viewWith('self'));
    }
    return { clock, failing };
  }

  for (const [hasTimedOut, expected] of [
    [true, /timed out/],
    [false, /rejects the token/],
  ] as const)
    it(`is reported with its cause if ${hasTimedOut ? 'a' : 'no'} commit has timed out`, () => {
      const causes: string[] = [];
      const commit: Database['commit'] = (_, respond) => respond([0]);
      const listener = {
        committed() {},
        fenced: (_: number, cause: string) => causes.push(cause),
        damaged() {},
        wake() {},
      };
      const commits = new SharedCommits(
        'member',
        { commit } as Database,
        { now: () => 0 } as Clock,
        listener,
      );
      const journal = commits.open({ shard: 0, token: 'token', sequence: 0 });
      journal.commit([], () => {});
      if (hasTimedOut) journal.abandon(journal.takeBatch(1));
      commits.advance();
      expect(causes.join()).to.match(expected);
    });

  it('is reported from its third failure on', () => {
    expect(afterFailures(2).failing.first).to.equal(undefined);
    expect(afterFailures(3).failing.first).to.deep.equal({ shard: 0, cause: 'cause 3' });
  });

  it('has recovered once a run has lasted for half a lease', () => {
    const { clock, failing } = afterFailures(3);
    failing.noteCommitted(0);
    for (const isFailing of [true, false]) {
      clock.ms += 300;
      failing.noteView(viewWith('self'));
      expect(failing.has(0)).to.equal(isFailing);
    }
  });

  it('is not reported after another member has taken it', () => {
    const { failing } = afterFailures(3);
    failing.noteView(viewWith('other'));
    expect(failing.first).to.equal(undefined);
  });
});

describe('a shard that cannot be claimed', () => {
  it('is reported after many claims, but not after one outage, and only until a claim succeeds', () => {
    const clock = { ms: 0, now: () => clock.ms };
    const failing = new FailingShards('self', 1000, clock);
    failing.noteClaims([3]);
    clock.ms += 60_000;
    failing.noteClaims([3]);
    expect(failing.first).to.equal(undefined);
    for (let claims = 0; claims < 60; claims++) failing.noteClaims([3]);
    expect(failing.first).to.include({ shard: 3 });
    failing.noteClaims([]);
    expect(failing.first).to.equal(undefined);
  });
});
