import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../../actors/core/world.ts';
import { backupSourcesOf } from '../../../src/cluster/cluster-status.ts';
import { openActors } from '../../../src/durable/open-actors.ts';
import { statusOf } from '../../../src/tools/shell/status.ts';
import { rejectionOf } from '../../errors.ts';
import { seeds } from '../../seeds.ts';
import { counters } from '../../src/durable/counters.ts';
import { counter } from './counter.ts';
import { DifferingCluster, type DifferingOptions } from './differing-cluster.ts';
import { blue, ERROR_MIN, green, red, spoiltActors } from './faulty-sums.ts';

const DIFFER = 'SYNOD_REPLICAS_DIFFER';
const ALL = [0, 1, 2];

/** A lagging node needs a snapshot, in many pieces. */
const SHORT_LOG = {
  raft: { logKeptBytes: 0, catchUpBytesMax: 200 },
  paxos: { decisionBytesMax: 1, catchUpBytesMax: 200 },
};

for (const protocol of ['raft', 'paxos'] as const) {
  const start = (options?: DifferingOptions) => DifferingCluster.start(protocol, options);

  describe(`a node that differs from the majority: ${protocol}`, () => {
    for (const [role, odd] of [
      ['follower', 2],
      ['leader', 0],
    ] as const)
      it(`stops serving if it is a ${role}, while the others continue`, async () => {
        await using test = await start();
        await test.spoil([odd]);
        const { leader, nodes, differences } = await test.status();
        expect(leader).to.be.oneOf(ALL.filter((node) => node !== odd));
        expect(nodes.map(({ ready }) => ready)).to.deep.equal(ALL.map((node) => node !== odd));
        expect(nodes[odd]!.differsIn).to.deep.equal(['red']);
        expect(differences.map(({ nodes }) => nodes)).to.deep.equal([[leader, odd]]);
        expect((await test.drive(statusOf(test.cluster))).differences).to.deep.equal([
          `data of "red" differs on nodes ${leader} and ${odd}: node ${odd} does not serve (SYNOD_REPLICAS_DIFFER)`,
        ]);
        expect([await test.read(), await test.add()]).to.deep.equal([1, 2]);
        expect([await test.read(red, odd), await test.read(green, odd)]).to.deep.equal([DIFFER, DIFFER]);
        const error = await rejectionOf(test.drive(test.client.follow(red, null, 100, odd)));
        expect(error.message).to.include(`Node ${odd} differs from the majority`);
        expect(error.message).to.include('docs/protocols/applications.md#replicas-that-differ');
        expect(test.warnings).to.include(error.message);
      });

    it('fails no call of the majority while the verdict is reached', async () => {
      for (const odd of [0, 2]) {
        await using test = await start();
        await test.add(red, [odd]);
        const results: unknown[] = [];
        for (let count = 0; count < 60; count++) {
          results.push(await test.add(), await test.read());
          await test.wait(10);
        }
        expect(results.filter((result) => typeof result !== 'number')).to.deep.equal([]);
        expect(results.slice(-2)).to.deep.equal([61, 61]);
      }
    });

    it('fails no call to an actor while the verdict is reached', async () => {
      await using test = await start({ hasActors: true });
      const actor = await test.drive(
        openActors(test.client, counters).start({ id: 'a', input: { from: 0 } }),
      );
      spoiltActors.add(2);
      await test.drive(actor.send({ type: 'add' }));
      spoiltActors.clear();
      for (let count = 2; count < 30; count++) {
        const [, { context }] = await test.drive(
          Promise.all([actor.send({ type: 'add' }), actor.getSnapshot()]),
        );
        expect(context.count).to.be.within(count - 1, count);
        await test.wait(10);
      }
      expect((await test.drive(actor.getSnapshot())).context.count).to.equal(29);
    });

    it('remembers the verdict when it restarts alone, and leaves the leadership to another node', async () => {
      await using test = await start();
      await test.spoil([0]);
      await test.crash(...ALL);
      await test.restart(0);
      await test.wait();
      expect((await test.status()).nodes[0]).to.deep.include({ differsIn: ['red'] });
      await test.restart(1);
      for (let poll = 0; poll < 50; poll++) {
        expect((await test.status()).leader).to.not.equal(0);
        await test.wait(20);
      }
      // Node 1 commits with the vote of node 0.
      expect([await test.read(), await test.add(), await test.read(red, 0)]).to.deep.equal([1, 2, DIFFER]);
    });

    it('passes on the entries that only its own log has', async () => {
      await using test = await start();
      await test.spoil([2]);
      await test.crash(1);
      expect(await test.add()).to.equal(2);
      await test.crash(0);
      await test.restart(1);
      expect(await test.add()).to.equal(3);
      expect((await test.status()).leader).to.equal(1);
    });

    /** Closes all nodes. Node 2 misses the last operation. */
    async function closeWithLag(test: DifferingCluster): Promise<void> {
      await test.close(2);
      expect(await test.add(blue)).to.equal(1);
      await test.wait();
      await test.close(0, 1);
    }

    it('passes on its log after a normal restart, if the only other node with that log is down', async () => {
      await using test = await start();
      await test.spoil([0]);
      await closeWithLag(test);
      await test.restart(0, 2);
      await test.wait(3000);
      expect(await test.ready()).to.deep.equal([false, false, true]);
      expect([await test.add(blue), await test.add(red)]).to.deep.equal([2, 2]);
    });

    it('leaves a lagging node to the snapshot of a sound node after a normal restart', async () => {
      await using test = await start();
      await test.spoil([0]);
      await test.close(2);
      // Node 2 would get another result from the log, as it would with changed code.
      await test.add(blue, [2]);
      await test.wait();
      await test.close(0, 1);
      await test.restart(0, 2);
      await test.wait(100);
      await test.restart(1);
      await test.wait();
      expect(await test.read(blue, 2)).to.equal(1);
    });

    it('can be rebuilt while a second node differs and the third one lags', async () => {
      await using test = await start();
      await test.spoil([0], red);
      await test.spoil([1], green);
      await closeWithLag(test);
      test.world.forget('0');
      await test.restart(...ALL);
      await test.wait(4000);
      expect(await test.ready()).to.deep.equal([true, false, true]);
      for (const sum of [red, green, blue]) expect(await test.read(sum, 0)).to.equal(1);
    });

    it('leads in place of a node that waits for a snapshot, which warns of the cause', async () => {
      await using test = await start({ settings: SHORT_LOG[protocol] });
      await test.spoil([0], red);
      await test.spoil([1], green);
      await closeWithLag(test);
      await test.restart(...ALL);
      await test.wait(4000);
      const { leader } = await test.status();
      expect(leader).to.be.oneOf([0, 1]);
      const sums = [await test.add(red), await test.add(green), await test.add(blue)];
      expect(sums).to.deep.equal(leader === 0 ? [DIFFER, 2, 2] : [2, DIFFER, 2]);
      const waits = test.warnings.filter((message) => message.startsWith('node 2 is waiting'));
      expect(waits).to.have.length(1);
      expect(waits[0]).to.match(/needs a snapshot.*no majority agrees/);
    });

    it('is no source of a snapshot or a backup', async () => {
      await using test = await start({ settings: SHORT_LOG[protocol] });
      await test.spoil([2]);
      const reports = await test.drive(Promise.all(ALL.map((node) => test.cluster.report(node))));
      expect(backupSourcesOf(reports.filter((report) => report !== undefined))).to.deep.equal(['1', '0']);
      await test.crash(1);
      for (let count = 0; count < 5; count++) await test.add();
      await test.wait();
      await test.crash(0);
      await test.restart(1);
      await test.wait(5000);
      await test.restart(0);
      await test.wait(5000);
      expect(await test.ready()).to.deep.equal([true, true, false]);
      expect([await test.read(red, 0), await test.read(red, 1)]).to.deep.equal([6, 6]);
    });

    it('is no source of a snapshot after a restart without the application', async () => {
      await using test = await start({ settings: SHORT_LOG[protocol] });
      await test.spoil([2]);
      await test.crash(2);
      test.withoutRed.add('2');
      await test.restart(2);
      await test.crash(1);
      for (let count = 0; count < 5; count++) await test.add(green);
      await test.wait();
      await test.crash(0);
      await test.restart(1);
      await test.wait(5000);
      await test.restart(0);
      await test.wait(5000);
      expect([await test.read(red, 0), await test.read(red, 1)]).to.deep.equal([1, 1]);
      expect((await test.status()).nodes[2]).to.deep.include({ ready: false, differsIn: ['red'] });
    });

    it('serves again after a rebuild, although applying the log would repeat the fault', async () => {
      await using test = await start();
      await test.spoil([2]);
      await test.crash(...ALL);
      await test.restart(0, 1);
      await test.rebuild(2);
      expect(await test.ready()).to.deep.equal([true, true, true]);
      expect((await test.status()).differences).to.deep.equal([]);
      expect(await test.read(red, 2)).to.equal(1);
    });

    it('leaves the leadership to the only node that differs in no application', async () => {
      await using test = await start();
      await test.spoil([0], red);
      await test.spoil([1], green);
      expect((await test.status()).leader).to.equal(2);
      expect([await test.add(red), await test.add(green)]).to.deep.equal([2, 2]);
    });

    it('rejects a backup while only nodes that differ are up', async () => {
      await using test = await start();
      await test.spoil([0], red);
      await test.spoil([1], green);
      await test.crash(2);
      await test.wait();
      const error = await rejectionOf(
        test.drive(test.cluster.backUp(join(tmpdir(), 'never-written.backup'))),
      );
      expect(error).to.include({ code: DIFFER });
    });

    it('leads if every node differs in some application, and rejects only the calls of its own', async () => {
      await using test = await start();
      const sums = [red, green, blue];
      for (const node of ALL) await test.spoil([node], sums[node]);
      await test.crash(...ALL);
      await test.restart(...ALL);
      await test.wait();
      const { leader } = await test.status();
      for (const node of ALL) {
        const expected = node === leader ? DIFFER : 2;
        expect([await test.add(sums[node]), await test.read(sums[node])]).to.deep.equal([expected, expected]);
      }
      expect(await test.drive(test.client.execute(counter, ['a', 1]))).to.equal(1);
    });

    it('is no source of a snapshot even if no node has better data', async () => {
      await using test = await start();
      await test.spoil([0], red);
      await test.spoil([1], green);
      await test.crash(2);
      test.world.forget('2');
      await test.restart(2);
      await test.wait(5000);
      expect((await test.status()).nodes[2]).to.include({ ready: false, applied: 0 });
      expect([await test.read(red, 0), await test.read(green, 1)]).to.deep.equal([DIFFER, DIFFER]);
      expect(test.warnings.filter((message) => message.startsWith('node 2 is waiting'))).to.have.length(1);
    });
  });

  describe(`replicas that differ without a majority: ${protocol}`, () => {
    for (const [nodes, odd] of [
      [2, [1]],
      [3, [1, 2]],
      [4, [2, 3]],
    ] as const)
      it(`reject only that application's calls, also after a restart: ${nodes} nodes`, async () => {
        await using test = await start({ nodes });
        await test.spoil(odd);
        for (let round = 1; round <= 2; round++) {
          expect([await test.add(), await test.read(), await test.read(red, 1)]).to.deep.equal([
            DIFFER,
            DIFFER,
            DIFFER,
          ]);
          expect([await test.add(green), await test.read(green)]).to.deep.equal([round, round]);
          expect(await test.ready()).to.not.include(false);
          await test.crash(...test.cluster.nodes);
          await test.restart(...test.cluster.nodes);
        }
      });

    it('wait for the vote of a member that is down, and rejected operations have no effect', async () => {
      await using test = await start();
      // The node has stored nothing yet, but must apply the log, because a copy would be no vote of its own.
      await test.crash(2);
      await test.spoil([0]);
      expect([await test.add(), await test.read()]).to.deep.equal([DIFFER, DIFFER]);
      await test.restart(2);
      await test.wait();
      expect(await test.ready()).to.deep.equal([false, true, true]);
      expect(await test.add()).to.equal(2);
    });

    it('are decided by a node that was down, also after a restart of the others', async () => {
      await using test = await start();
      await test.add(green);
      await test.close(2);
      await test.spoil([0]);
      await test.close(0, 1);
      await test.restart(...ALL);
      await test.wait(10_000);
      expect(await test.read()).to.equal(1);
    });

    it('give no copy to a node that has lost its disk, while a voter that may decide is down', async () => {
      await using test = await start();
      await test.add(green);
      await test.close(...ALL);
      await test.restart(...ALL);
      await test.add(green);
      await test.wait();
      await test.close(2);
      await test.spoil([0]);
      await test.crash(1);
      test.world.forget('1');
      await test.restart(1);
      await test.wait(5000);
      await test.restart(2);
      await test.wait(5000);
      expect(await test.read()).to.be.oneOf([1, DIFFER]);
    });

    it('give no copy after a restart that has interrupted the votes', async () => {
      await using test = await start({ settings: SHORT_LOG[protocol] });
      await test.add(green);
      await test.close(2);
      await test.add(red, [1]);
      for (let count = 0; count < 5; count++) await test.add(green);
      await test.wait(300);
      await test.close(1);
      await test.wait();
      await test.close(0);
      await test.restart(1, 2);
      await test.wait(5000);
      await test.restart(0);
      await test.wait(5000);
      expect(await test.read()).to.be.oneOf([1, DIFFER]);
    });

    it('give no copy to a lagging node, which would decide the dispute by chance', async () => {
      await using test = await start({ settings: SHORT_LOG[protocol] });
      await test.add(green);
      await test.close(2);
      await test.spoil([0]);
      for (let count = 0; count < 5; count++) await test.add(green);
      await test.wait(5000);
      await test.restart(2);
      await test.wait(5000);
      expect([await test.add(), await test.read(), await test.add(green)]).to.deep.equal([DIFFER, DIFFER, 7]);
      const backup = test.cluster.backUp(join(tmpdir(), 'never-written.backup'));
      expect(await rejectionOf(test.drive(backup))).to.include({ code: DIFFER });
    });

    it('withhold the result of an operation that was applied before the verdict', async () => {
      await using test = await start();
      const { cluster, client, drive } = test;
      for (const node of ALL) await drive(cluster.disconnect(node, 'clients', { oneWay: true }));
      const outcome = client.execute(red, [0, 1]).catch(({ code }) => code);
      await test.wait();
      for (const node of ALL) await drive(cluster.connect(node, 'clients'));
      expect(await drive(outcome)).to.equal('SYNOD_RESULT_FORGOTTEN');
    });

    it('stop the actors of a fromMachine application until a majority agrees', async () => {
      await using test = await start({ hasActors: true });
      const actor = await test.drive(
        openActors(test.client, counters).start({ id: 'a', input: { from: 0 } }),
      );
      await test.crash(2);
      spoiltActors.add(1);
      await test.drive(actor.send({ type: 'add' }));
      await test.wait();
      spoiltActors.clear();
      const before = (await test.status()).nodes[0]!.applied;
      const read = actor.getSnapshot({ timeoutMs: 2000 });
      expect(await rejectionOf(test.drive(read))).to.have.nested.property('cause.code', DIFFER);
      // The leader does not fill the log with attempts to run the actors.
      expect((await test.status()).nodes[0]!.applied).to.be.at.most(before! + 1);
      expect(await test.add()).to.equal(1);
      await test.restart(2);
      await test.wait();
      await test.drive(actor.send({ type: 'add' }));
      expect((await test.drive(actor.getSnapshot())).context.count).to.equal(2);
    });

    it('make the reads of actors wait while the verdict is pending', async () => {
      await using test = await start({ hasActors: true });
      const actor = await test.drive(
        openActors(test.client, counters).start({ id: 'a', input: { from: 0 } }),
      );
      spoiltActors.add(1).add(2);
      await test.drive(actor.send({ type: 'add' }));
      await test.wait(200);
      spoiltActors.clear();
      const read = actor.getSnapshot({ timeoutMs: 2000 });
      expect(await rejectionOf(test.drive(read))).to.have.nested.property('cause.code', DIFFER);
    });

    it('do not occur in a cluster of one node', async () => {
      await using test = await start({ nodes: 1 });
      await test.spoil([0]);
      expect(await test.add()).to.equal(ERROR_MIN + 2);
    });
  });

  describe(`differing replicas under faults: ${protocol}`, () => {
    /** Crashes a node or cuts a link for a while, with a call in flight. Returns the results of the calls. */
    async function runFaults(test: DifferingCluster, seed: number): Promise<unknown[]> {
      const random = seededRandom(seed);
      const { cluster, client, drive } = test;
      const results: unknown[] = [];
      test.world.changeNetwork({ lossProbability: 0.03, duplicateProbability: 0.03 });
      for (let step = 0; step < 10; step++) {
        const calls = [
          client.execute(red, []),
          client.query(red, null),
          client.query(red, null, { consistency: 'stale' }),
        ];
        const outcomes = Promise.all(calls.map((call) => call.catch(({ code }) => code)));
        await test.wait(random.integer(0, 3));
        const node = random.integer(0, cluster.nodes.length - 1);
        const other = (node + 1) % cluster.nodes.length;
        const isCrash = random.next() < 0.6;
        await drive(isCrash ? cluster.crash(node) : cluster.disconnect(node, other));
        await test.wait(random.integer(0, 800));
        await drive(isCrash ? cluster.restart(node) : cluster.connect(node, other));
        results.push(...(await drive(outcomes)));
      }
      await test.wait();
      return results;
    }

    const optionsOf = (seed: number): DifferingOptions => ({
      seed,
      nodes: seed % 3 === 0 ? 5 : 3,
      // With a short log, a lost message could make a node copy the wrong data before the detection.
      network: seed % 2 === 0 ? {} : { lossProbability: 0.03 },
      settings: seed % 2 === 0 ? SHORT_LOG[protocol] : {},
    });

    it('never return the data of an outvoted node, and never blame another node', async () => {
      for (const seed of seeds(4, 100)) {
        await using test = await start(optionsOf(seed));
        const odd = seed % test.cluster.nodes.length;
        await test.spoil([odd]);
        const results = await runFaults(test, seed);
        expect(results.filter((sum) => !(typeof sum === 'number' && sum < ERROR_MIN))).to.deep.equal([]);
        expect(await test.read()).to.equal(11);
        // A snapshot may have repaired the node.
        expect(await test.read(red, odd)).to.be.oneOf([DIFFER, 11]);
        const expected = new RegExp(`Node ${odd} differs|cannot catch up`);
        expect(test.warnings.filter((message) => !expected.test(message))).to.deep.equal([]);
        expect(test.stops).to.deep.equal([]);
      }
    });

    it('raise no alarm while the replicas agree', async () => {
      for (const seed of seeds(2, 50)) {
        await using test = await start(optionsOf(seed));
        expect(await runFaults(test, seed)).to.satisfy((all: unknown[]) => all.every(Number.isInteger));
        // The short log keeps almost nothing.
        expect(test.warnings.filter((message) => !message.includes('cannot catch up'))).to.deep.equal([]);
        expect(await test.ready()).to.not.include(false);
      }
    });
  });
}

describe('a node that differs from the majority: membership', () => {
  it('is rejected as the target of a leadership transfer, and can be replaced', async () => {
    await using test = await DifferingCluster.start('raft');
    await test.spoil([2]);
    const error = await rejectionOf(test.drive(test.cluster.transferLeadership(2)));
    expect(error.message).to.match(/^leadership was not transferred to node 2: .*differs from the majority/);
    const node = await test.drive(test.cluster.replaceNode(2));
    await test.wait();
    expect(await test.read(red, node)).to.equal(1);
    expect((await test.status()).differences).to.deep.equal([]);
  });
});
