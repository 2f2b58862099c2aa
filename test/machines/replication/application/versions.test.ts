import { expect } from 'chai';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ChangeDigest } from '../../../../machines/replication/agreement/change-digest.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../../machines/replication/sessions/command.ts';
import { PROTOCOL_NAMES } from '../../../../src/cluster/protocols.ts';
import { rejectionOf } from '../../../errors.ts';
import { addChunk, applyNext, counter, openChunk } from '../counter.ts';
import { accountOf, Releases } from './releases.ts';

/** No store is written unless something asks for it. */
const UNSAVED = { settings: { writeBehindMs: 600_000 } };

async function inForce({ cluster, drive }: Releases): Promise<unknown[]> {
  const { nodes } = await drive(cluster.status());
  return nodes.map(({ versions }) => versions?.account?.inForce);
}

function codesOf({ stops }: Releases): string[] {
  return stops.map(({ code }) => code);
}

/** Ways to credit ten times on the nodes 0 to 3, so that they do not learn all decisions from one leader. */
const DISTURBED_CREDITS: Record<string, (releases: Releases, leader: number) => Promise<void>> = {
  async 'a change of the leader'(releases, leader) {
    for (let count = 0; count < 5; count++) await releases.credit();
    await releases.kill([leader]);
    await releases.wait(1000);
    await releases.start('?1', [leader]);
    for (let count = 0; count < 5; count++) await releases.credit();
  },
  async 'followers have caught up'(releases, leader) {
    const nodes = ['0', '1', '2', '3'];
    for (const follower of nodes.toSpliced(leader, 1)) {
      for (const other of nodes) if (other !== follower) releases.world.linkOneWay(other, follower, false);
      await releases.credit();
      await releases.wait(20);
      await releases.credit();
      releases.world.mendLinks();
      await releases.wait(300);
    }
    for (let count = 0; count < 4; count++) await releases.credit();
  },
};

for (const protocol of PROTOCOL_NAMES) {
  describe(`a ${protocol} cluster that is stopped for a deploy`, () => {
    it('switches to a new version after a normal close, and back again', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.close();
      await releases.start('2');
      expect(await releases.credit()).to.equal(3);
      await releases.close();
      await releases.start('1');
      expect(await releases.credit()).to.equal(4);
      expect(await releases.balances()).to.deep.equal([4, 4, 4]);
    });

    it('switches without a member that is down, and later sends it the old results', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.kill([2]);
      await releases.credit();
      await releases.close([0, 1]);
      await releases.start('2', [0, 1]);
      expect(await releases.credit()).to.equal(4);
      await releases.start('2', [2]);
      expect(await releases.balances()).to.deep.equal([4, 4, 4]);
    });

    it('refuses a new version after a kill, until the old one has saved its results', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.kill();
      await releases.start('2');
      await releases.wait(5000);
      expect(releases.stops[0]).to.include({ code: 'SYNOD_VERSION_MISSING' });
      expect(releases.stops[0]!.message).to.match(/needs version "1".*only version "2".*replayWithVersion/);
      await releases.kill();
      await releases.start('1');
      await releases.wait(1000);
      await releases.close();
      await releases.start('2');
      expect(await releases.credit()).to.equal(3);
    });

    it('applies the unsaved operations with `previous` after a kill', async () => {
      await using releases = await Releases.start(protocol, '1', UNSAVED);
      await releases.credit();
      await releases.kill();
      await releases.start('2 1');
      await releases.wait(1000);
      expect(await releases.credit()).to.equal(3);
    });

    for (const old of ['1', '?1'])
      it(`replays the operations of release ${old} only with the version that replayWithVersion names`, async () => {
        await using releases = await Releases.start(protocol, old, UNSAVED);
        await releases.credit();
        await releases.wait(200);
        await releases.kill();
        releases.settings.replayWithVersion = { account: '5' };
        await releases.start('2');
        await releases.wait(5000);
        expect(releases.stops).to.not.have.length(0);
        await releases.kill();
        await releases.start('5');
        await releases.wait(1000);
        expect(await releases.credit()).to.equal(10);
      });

    for (const [when, pauseMs, credits] of [
      ['the next write', 0, 2],
      ['an idle moment', 200, 1],
    ] as const)
      it(`refuses changed code without a version, by the checksum from ${when}`, async () => {
        await using releases = await Releases.start(protocol, '?1', { ...UNSAVED, nodes: 1 });
        for (let count = 0; count < credits; count++) await releases.credit();
        await releases.wait(pauseMs);
        await releases.kill();
        await releases.start('?2');
        await releases.wait(1000);
        expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS']);
        await releases.start('?1');
        expect(await releases.balances()).to.deep.equal([credits]);
      });

    for (const field of ['code', 'data'])
      it(`refuses code without a version that changes the ${field} of a rejection`, async () => {
        await using releases = await Releases.start(protocol, '?1', { ...UNSAVED, nodes: 1 });
        const client = await releases.client();
        await releases.drive(rejectionOf(client.execute(accountOf('1'), ['reject', field])));
        await releases.kill();
        await releases.start('?2');
        await releases.wait(1000);
        expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS']);
      });

    it('finds the replica that rejects differently, and not the one that has deferred the rejection', async () => {
      await using releases = await Releases.start(protocol, '?1', { nodes: 5 });
      await releases.roll('none', [3]);
      await releases.roll('?2', [4]);
      const client = await releases.client();
      await releases.drive(rejectionOf(client.execute(accountOf('1'), ['reject', 'data'])));
      await releases.roll('?1', [3]);
      await releases.wait(1000);
      const { nodes } = await releases.drive(releases.cluster.status());
      expect(nodes.map(({ ready }) => ready)).to.deep.equal([true, true, true, true, false]);
    });

    it('refuses changed code without a version after the unsaved operations were deferred', async () => {
      await using releases = await Releases.start(protocol, '?1', { ...UNSAVED, nodes: 1 });
      for (let count = 0; count < 100; count++) await releases.credit();
      await releases.kill();
      await releases.start('none');
      await releases.wait(1000);
      await releases.close();
      releases.settings.writeBehindBytes = 1;
      await releases.start('?2');
      await releases.wait(1000);
      expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS']);
      await releases.start('?1');
      expect(await releases.balances()).to.deep.equal([100]);
    });

    it('refuses changed code without a version before a lagging node can apply the operations', async () => {
      for (const seed of [1, 2, 3, 4]) {
        await using releases = await Releases.start(protocol, '?1', { seed });
        await releases.client();
        await releases.close([2]);
        for (let count = 0; count < 10; count++) {
          await releases.credit();
          await releases.wait(20);
        }
        await releases.kill([0, 1]);
        await releases.start('?2');
        await releases.wait(1000);
        expect(codesOf(releases)).to.deep.equal(['SYNOD_REPLAY_DIFFERS', 'SYNOD_REPLAY_DIFFERS']);
        await releases.close();
        await releases.start('?1');
        expect(await releases.balances()).to.deep.equal([10, 10, 10]);
      }
    });

    for (const [event, creditTenTimes] of Object.entries(DISTURBED_CREDITS))
      it(`lets no lagging node apply operations with changed code without a version, after ${event}`, async () => {
        await using releases = await Releases.start(protocol, '?1', { ...UNSAVED, seed: 3, nodes: 5 });
        await releases.client();
        await releases.close([4]);
        const { leader } = await releases.drive(releases.cluster.status());
        await creditTenTimes(releases, leader!);
        await releases.wait(300);
        await releases.kill([0, 1, 2, 3]);
        await releases.start('?2');
        await releases.wait(3000);
        await releases.close();
        await releases.start('?1');
        await releases.wait(2000);
        expect(await releases.balances()).to.deep.equal([10, 10, 10, 10, 10]);
      });

    it('refuses a first version for unsaved operations that no checksum covers', async () => {
      await using releases = await Releases.start(protocol, '?1', UNSAVED);
      await releases.credit();
      await releases.kill();
      await releases.start('2');
      await releases.wait(5000);
      expect(codesOf(releases)).to.include('SYNOD_VERSION_MISSING');
      await releases.kill();
      await releases.start('2 ?1');
      expect(await releases.balances()).to.deep.equal([1, 1, 1]);
    });

    it('sends the results of code without a version to a node that has missed the last decision', async () => {
      for (const seed of [2, 3]) {
        await using releases = await Releases.start(protocol, '?1', { ...UNSAVED, seed });
        await releases.credit();
        await releases.kill([2]);
        await releases.close([0, 1]);
        await releases.start('2');
        await releases.wait(1000);
        expect(await releases.balances()).to.deep.equal([1, 1, 1]);
      }
    });

    it('adopts a first version for unsaved operations if it reproduces their checksum', async () => {
      await using releases = await Releases.start(protocol, '?1', UNSAVED);
      await releases.credit();
      await releases.wait(300);
      await releases.kill();
      await releases.start('1');
      expect(await releases.credit()).to.equal(2);
      expect(await inForce(releases)).to.deep.equal(['1', '1', '1']);
    });

    it('sends a lagging node the results of old code without a version', async () => {
      await using releases = await Releases.start(protocol, '?1');
      await releases.close([2]);
      await releases.credit();
      await releases.close([0, 1]);
      await releases.start('?2', [0, 1]);
      await releases.wait(1000);
      await releases.start('?2', [2]);
      expect(await releases.balances()).to.deep.equal([1, 1, 1]);
    });
  });

  describe(`a rolling deploy of a ${protocol} cluster`, () => {
    for (const old of ['1', '?1'])
      it(`runs release ${old} until every member has the new version`, async () => {
        await using releases = await Releases.start(protocol, old);
        await releases.roll(`2 ${old}`, [0, 1]);
        expect(await releases.credit()).to.equal(1);
        await releases.close([2]);
        await releases.wait(5000);
        expect(await releases.credit()).to.equal(2);
        const { nodes } = await releases.drive(releases.cluster.status());
        const version = old === '1' ? '1' : null;
        expect(nodes[0]!.versions).to.deep.equal({
          account: { inForce: version, available: ['2', version] },
        });
        await releases.start(`2 ${old}`, [2]);
        await releases.wait(500);
        expect(await inForce(releases)).to.deep.equal(['2', '2', '2']);
        await releases.roll('2');
        expect(await releases.credit()).to.equal(4);
        expect(await releases.balances()).to.deep.equal([4, 4, 4]);
      });

    it('rolls back with the old code before the switch, and with the new code as `previous` after it', async () => {
      await using releases = await Releases.start(protocol, '1');
      await releases.roll('2 1', [0, 1]);
      await releases.roll('1', [0, 1]);
      expect(await releases.credit()).to.equal(1);
      await releases.roll('2 1');
      expect(await releases.credit()).to.equal(3);
      await releases.roll('1 2');
      expect(await releases.credit()).to.equal(4);
      expect(releases.stops).to.deep.equal([]);
    });

    it('rolls back after the switch to code that had no version, once that code has one', async () => {
      await using releases = await Releases.start(protocol, '?1');
      await releases.credit();
      await releases.roll('2 ?1');
      expect(await releases.credit()).to.equal(3);
      await releases.roll('1 2');
      expect(await releases.credit()).to.equal(4);
      expect(releases.stops).to.deep.equal([]);
    });

    for (const [running, other] of [
      ['1', '2'],
      ['2 1', '1'],
      ['?1', '2'],
    ] as const)
      it(`stops a node with release ${other} while the others run release ${running}`, async () => {
        await using releases = await Releases.start(protocol, running);
        await releases.credit();
        await releases.roll(other, [0]);
        expect(codesOf(releases)).to.deep.equal(['SYNOD_VERSION_MISSING']);
        expect(releases.stops[0]!.message).to.include('Other nodes are running that version');
        const balance = await releases.credit();
        await releases.start(running, [0]);
        expect(await releases.balances()).to.deep.equal([balance, balance, balance]);
      });

    it('rejects a new operation before the switch, so that no later call overtakes it, and leaves its key unused', async () => {
      await using releases = await Releases.start(protocol, '1');
      const client = await releases.client();
      const double = () => client.execute(accountOf('2 1'), ['double', 'keyed'], { idempotencyKey: 'k' });
      await releases.roll('2 1', [0, 1]);
      const calls = [
        double().catch(({ code }) => code),
        client.execute(accountOf('2 1'), ['credit', 'later']),
      ];
      expect(await releases.drive(Promise.all(calls))).to.deep.equal(['SYNOD_UNKNOWN_OPERATION', 1]);
      await releases.roll('2 1', [2]);
      expect([await releases.drive(double()), await releases.drive(double())]).to.deep.equal([2, 2]);
    });

    it('lets a caller wait for the switch, without holding up the other calls of its client', async () => {
      await using releases = await Releases.start(protocol, '1');
      const client = await releases.client();
      const account = accountOf('2 1');
      await releases.roll('2 1', [0, 1]);
      const doubled = client
        .waitForVersion(account)
        .then(() => client.execute(account, ['double', 'waiting']));
      expect(await releases.credit()).to.equal(1);
      await releases.roll('2 1', [2]);
      expect(await releases.drive(doubled)).to.equal(2);
    });

    it('ends the wait for a switch at the timeout, on an abort, and for an unknown application', async () => {
      await using releases = await Releases.start(protocol, '1');
      const client = await releases.client();
      const controller = new AbortController();
      const waits = [
        client.waitForVersion(accountOf('2 1'), { timeoutMs: 1000 }),
        client.waitForVersion(accountOf('2 1'), { signal: controller.signal }),
        client.waitForVersion({ name: 'typo', version: '1' }),
      ].map((wait) => wait.catch((error) => error));
      await releases.wait(500);
      controller.abort();
      const errors = await releases.drive(Promise.all(waits));
      const codes = errors.map(({ code }) => code);
      expect(codes).to.deep.equal(['SYNOD_TIMEOUT', 'SYNOD_GIVEN_UP', 'SYNOD_UNKNOWN_APPLICATION']);
      expect(errors[0].message).to.include('version 1 is in force');
    });

    it('adds an application with a version one node at a time', async () => {
      await using releases = await Releases.start(protocol, 'none');
      await releases.roll('1', [2]);
      expect((await releases.drive(releases.cluster.status())).nodes[2]!.ready).to.equal(true);
      await releases.roll('1', [0, 1]);
      expect(await releases.credit()).to.equal(1);
    });

    it('does not apply deferred operations of code without a version with a version', async () => {
      await using releases = await Releases.start(protocol, '?1');
      await releases.roll('none', [2]);
      await releases.credit();
      await releases.roll('2 ?1', [0, 1]);
      await releases.roll('2', [2]);
      expect(codesOf(releases)).to.deep.equal(['SYNOD_VERSION_MISSING']);
      await releases.start('2 ?1', [2]);
      expect(await releases.balances()).to.deep.equal([1, 1, 1]);
    });

    it('applies each deferred operation with the version of its time', async () => {
      await using releases = await Releases.start(protocol, '1');
      await releases.roll('none', [2]);
      await releases.credit();
      await releases.roll('2 1', [0, 1]);
      // A leader without the application would reject the operation.
      await releases.roll('none', [2]);
      expect(await releases.credit()).to.equal(3);
      await releases.roll('2', [2]);
      expect(codesOf(releases)).to.deep.equal(['SYNOD_VERSION_MISSING']);
      await releases.start('2 1', [2]);
      expect(await releases.balances()).to.deep.equal([3, 3, 3]);
    });
  });
}

describe('the operations of a client of 0.5.0', () => {
  const versioned = [{ ...counter, version: '1' }] as Application[];
  const addition = addChunk(1, 1, [['a', 1]]);

  it('adopt the first version if they are in the log', () => {
    const state = new ReplicatedState(new MemoryJournal(), versioned);
    applyNext(state, openChunk());
    expect(state.blockerOf([addition])).to.equal(undefined);
    expect(applyNext(state, addition)[0]).to.deep.include({ results: [1] });
  });

  it('keep the checksum of that release, which omits the code and data of a rejection', () => {
    const operations = [['account', ['reject', 'data']]] as const;
    const chunk = encodeChunk({ kind: 'operations', session: 1, first: 1, acknowledged: 0, operations });
    const digest = new ChangeDigest(0, 0);
    digest.noteResult({ refused: 'SYNOD_OPERATION_FAILED' });
    digest.endSlot(1);
    const state = new ReplicatedState(new MemoryJournal(), [accountOf('?1') as Application]);
    applyNext(state, openChunk(), chunk);
    expect(state.digests.of('account').totalAt(1)).to.equal(digest.totalAt(1));
  });

  it('adopt the first version if they are deferred', () => {
    const journal = new MemoryJournal();
    const without = new ReplicatedState(journal, []);
    applyNext(without, openChunk(), addition);
    journal.commit(without.takeDirty()!, () => {});
    const state = new ReplicatedState(journal, versioned);
    state.replayNext();
    expect(state.query('counter', '')).to.deep.equal([['a', 1]]);
  });
});

describe('the checksum of an application that a node lacks', () => {
  it("is kept when the node journals another application's", () => {
    const [store, journal] = [new MemoryJournal(), new MemoryJournal()];
    const start = (application: unknown): ReplicatedState => {
      const state = new ReplicatedState(store, [application as Application]);
      state.replayCheck.begin(journal);
      return state;
    };
    const operations = [['account', ['credit', 'id']]] as const;
    const credit = encodeChunk({ kind: 'operations', session: 1, first: 1, acknowledged: 0, operations });
    const killed = start(accountOf('?1'));
    applyNext(killed, openChunk(), credit);
    journal.commit(killed.replayCheck.takeWrites(), () => {});
    const without = start(counter);
    applyNext(without, openChunk(), credit);
    applyNext(without, addChunk(1, 2, [['a', 1]]));
    journal.commit(without.replayCheck.takeWrites(), () => {});
    store.commit(without.takeDirty()!, () => {});
    expect(() => start(accountOf('?2')).replayNext()).to.throw('gave other results');
    expect(start(accountOf('?1')).replayNext()).to.equal(1);
  });
});

describe('a new member of a cluster that has switched versions', () => {
  it('needs only the version in force', async () => {
    await using releases = await Releases.start('raft', '1');
    await releases.credit();
    await releases.kill();
    await releases.start('2 1');
    await releases.wait(1000);
    await releases.credit();
    releases.releases.set('3', '2');
    await releases.drive(releases.cluster.addNode());
    expect(await releases.balances()).to.deep.equal([3, 3, 3, 3]);
  });
});

describe('an empty node of a cluster whose log has operations of older code', () => {
  async function rebuild(releases: Releases, release: string): Promise<void> {
    await releases.kill([2]);
    releases.world.forget('2');
    await releases.start(release, [2]);
    await releases.wait(2000);
  }

  for (const protocol of PROTOCOL_NAMES) {
    it(`does not apply those of code without a version, with ${protocol}`, async () => {
      await using releases = await Releases.start(protocol, '?1', UNSAVED);
      await releases.credit();
      await releases.kill();
      await releases.start('2 ?1');
      await releases.wait(1000);
      await releases.credit();
      await rebuild(releases, '2');
      expect(await releases.balances()).to.deep.equal([3, 3, 3]);
    });

    it(`does not apply the saved ones because of replayWithVersion, with ${protocol}`, async () => {
      await using releases = await Releases.start(protocol, '1');
      await releases.credit();
      await releases.wait(5000);
      await releases.credit();
      await releases.kill();
      releases.settings.replayWithVersion = { account: '5' };
      await releases.start('5');
      await releases.wait(1000);
      const balance = await releases.credit();
      await rebuild(releases, '5');
      expect(await releases.balances()).to.deep.equal([balance, balance, balance]);
    });
  }
});
