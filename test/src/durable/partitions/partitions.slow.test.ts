import { expect } from 'chai';
import { Registry } from 'prom-client';
import { pause } from '../../../../actors/core/world.ts';
import { createActorSystem } from '../../../../src/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { Hosts } from './hosts.ts';

const EVEN = ['0.0 running 4', '1.0 running 4', '2.0 running 4'];

/** Keeps adding to each counter until the returned function is called, which resolves with the numbers of calls. */
function load(hosts: Hosts, ids: readonly string[], pauseMs = 40): () => Promise<number[]> {
  let isRunning = true;
  const callers = ids.map(async (id) => {
    let calls = 0;
    while (isRunning) {
      expect(await hosts.add(id)).to.equal(++calls);
      await pause(hosts.host.clock, pauseMs);
    }
    return calls;
  });
  const all = Promise.all(callers);
  return () => {
    isRunning = false;
    return hosts.run(all);
  };
}

describe('a replicated actor system with partitions', () => {
  for (const protocol of ['raft', 'paxos'] as const)
    it(`runs actors on all nodes of a ${protocol} cluster`, async () => {
      await using hosts = await Hosts.open({ protocol });
      const ids = await hosts.start(12);
      expect(await hosts.run(Promise.all(ids.map((id) => hosts.add(id))))).to.deep.equal(ids.map(() => 1));
      expect(new Set([...hosts.actions.values()].flat())).to.deep.equal(new Set(['0', '1', '2']));
      expect(await hosts.executors()).to.deep.equal(EVEN);
      expect(hosts.warnings).to.deep.equal([]);
    });

  it('runs all actors on the leader without the option', async () => {
    await using hosts = await Hosts.open({ partitions: undefined });
    const ids = await hosts.start(12);
    expect(new Set(ids.map((id) => hosts.nodeOf(id)))).to.deep.equal(new Set(['0']));
    expect(await hosts.executors()).to.equal(undefined);
  });

  it('spreads partitions over all threads of all nodes', async () => {
    await using hosts = await Hosts.open({ threads: 2 });
    const threads = ['0.0', '0.1', '1.0', '1.1', '2.0', '2.1'];
    expect(await hosts.executors()).to.deep.equal(threads.map((thread) => `${thread} running 2`));
    const registry = new Registry();
    hosts.system.registerMetrics(registry);
    const lines = (await hosts.run(registry.metrics())).split('\n');
    expect(lines.filter((line) => line.startsWith('synod_actor_partitions'))).to.deep.equal(
      [0, 1, 2].map((node) => `synod_actor_partitions{member="${node}"} 4`),
    );
  });

  it('pauses only the partitions of a follower that is killed, and gives them back when it returns', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    const [lost, others] = [true, false].map((isLost) =>
      ids.filter((id) => (hosts.nodeOf(id) === '2') === isLost),
    );
    const { starts } = hosts;
    await hosts.run(hosts.cluster.crash(2));
    const killedMs = hosts.host.clock.now();
    const elapsed = (list: string[]) =>
      Promise.all(list.map((id) => hosts.add(id))).then(() => hosts.host.clock.now() - killedMs);
    const [lostMs, othersMs] = await hosts.run(Promise.all([elapsed(lost!), elapsed(others!)]));
    expect(othersMs).to.be.below(100);
    expect(lostMs).to.be.within(1750, 2700);
    expect(hosts.starts - starts).to.equal(lost!.length);
    expect(await hosts.executors()).to.deep.equal(['0.0 running 6', '1.0 running 6']);

    await hosts.run(hosts.cluster.restart(2));
    await hosts.advance(500);
    expect(await hosts.executors()).to.deep.equal(EVEN);
    expect(hosts.overlaps).to.deep.equal([]);
  });

  for (const [from, to] of [
    ['0', '2'],
    ['2', '0'],
  ] as const)
    it(`stops the actors of a node before they move, if no message passes from node ${from} to node ${to}`, async () => {
      await using hosts = await Hosts.open();
      const ids = await hosts.start(12);
      const stop = load(hosts, ids, 2000);
      await hosts.advance(100);
      hosts.host.linkOneWay(from, to, false);
      await hosts.advance(5000);
      expect(ids.map((id) => hosts.nodeOf(id))).to.satisfy((nodes: string[]) =>
        nodes.every((node) => node === '0' || node === '1'),
      );
      hosts.host.mendLinks();
      await hosts.advance(1500);
      await stop();
      expect(await hosts.executors()).to.deep.equal(EVEN);
      expect(hosts.overlaps).to.deep.equal([]);
    });

  it('wakes the evicted actors of other nodes on time while many wait for a killed node', async () => {
    await using hosts = await Hosts.open({ idleMs: 100 });
    const ids = Array.from({ length: 60 }, (_, index) => `s${index}`);
    await hosts.run(
      Promise.all(ids.map((id, index) => hosts.system.start('sleeper', { id, input: 1000 + 3 * index }))),
    );
    await hosts.advance(800);
    expect((await hosts.run(hosts.system.status())).inMemory).to.equal(0);
    await hosts.run(hosts.cluster.crash(2));
    await hosts.advance(500);
    const others = hosts.asleep.filter((node) => node !== '2');
    expect(ids.length - others.length).to.be.above(10);
    expect(hosts.woken.toSorted()).to.deep.equal(others.sort());
    await hosts.advance(2500);
    expect(hosts.woken).to.have.length(ids.length);
  });

  it('runs no queued event on a stalled node after its partitions have moved', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    const sender = ids.find((id) => hosts.nodeOf(id) === '2')!;
    const to = ids.find((id) => hosts.nodeOf(id) === '1')!;
    hosts.host.pause('2', 4000);
    await hosts.run(
      Promise.all([hosts.add(sender), hosts.system.get('counter', sender).ask({ type: 'pass', to })]),
    );
    await hosts.advance(3000);
    expect(hosts.actions.get(sender)).to.have.length(1);
    expect(await hosts.run(hosts.add(to))).to.equal(2);
    expect([...hosts.running.values()].map(({ size }) => size)).to.deep.equal(ids.map(() => 1));
  });

  it('restarts all nodes in turn under load without failing a call or repeating an action', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(6);
    const stop = load(hosts, ids, 100);
    for (const node of [2, 1]) {
      await hosts.advance(100);
      expect(await hosts.run(hosts.close(node))).to.be.below(100);
      await hosts.advance(50);
      expect(ids.map((id) => hosts.nodeOf(id))).to.not.include(undefined);
      await hosts.run(hosts.cluster.restart(node));
      await hosts.advance(200);
    }
    expect(await hosts.run(hosts.close(0))).to.be.below(100);
    await hosts.run(hosts.cluster.restart(0));
    await hosts.advance(1500);
    const calls = await stop();
    expect(ids.map((id) => hosts.actions.get(id)!.length)).to.deep.equal(calls);
    expect(hosts.overlaps).to.deep.equal([]);
    expect(await hosts.executors()).to.deep.equal(EVEN);
  });

  it('keeps the timers and subscriptions of actors that move', async () => {
    await using hosts = await Hosts.open();
    const id = (await hosts.start(12)).find((other) => hosts.nodeOf(other) === '1')!;
    const counter = hosts.system.get('counter', id);
    const seen: string[] = [];
    counter.subscribe({
      next: ({ value, context }) => seen.push(`${value} ${context.count}`),
      resync: () => seen.push('resync'),
    });
    await hosts.run(counter.ask({ type: 'addLater' }));
    await hosts.advance(2000);
    await hosts.run(hosts.close(1));
    await hosts.advance(2900);
    expect(new Set(seen)).to.deep.equal(new Set(['open 0', 'waiting 0']));
    await hosts.advance(200);
    expect(seen.at(-1)).to.equal('open 1');
  });

  it('returns partitions to their executors after a failover', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    const before = ids.map((id) => hosts.nodeOf(id));
    await hosts.run(hosts.cluster.transferLeadership(1));
    await hosts.advance(1000);
    expect(ids.map((id) => hosts.nodeOf(id))).to.deep.equal(before);
    expect(hosts.starts).to.equal(2 * ids.length);
  });

  it('rebalances when nodes are added and removed', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    await hosts.run(hosts.cluster.addNode());
    await hosts.advance(500);
    expect(await hosts.executors()).to.deep.equal([0, 1, 2, 3].map((node) => `${node}.0 running 3`));
    await hosts.run(hosts.cluster.removeNode(1));
    await hosts.advance(3000);
    expect(await hosts.executors()).to.deep.equal([0, 2, 3].map((node) => `${node}.0 running 4`));
    expect(ids.map((id) => hosts.nodeOf(id))).to.not.include(undefined);
    expect(hosts.overlaps).to.deep.equal([]);
  });

  it('keeps the partitions of an executor that crashes, and reloads its actors', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    const before = ids.map((id) => hosts.nodeOf(id));
    const stop = load(hosts, ids);
    for (let crashes = 0; crashes < 3; crashes++) {
      await hosts.advance(43);
      hosts.host.crashWorker('1', 0);
    }
    await hosts.advance(200);
    await stop();
    expect(ids.map((id) => hosts.nodeOf(id))).to.deep.equal(before);
    expect(hosts.warnings.map((warning) => (warning as { code?: string }).code)).to.include(
      'SYNOD_EXECUTOR_ENDED',
    );
  });

  it('uses only the executors that have the machines of the leader', async () => {
    await using hosts = await Hosts.open();
    const ids = await hosts.start(12);
    const deploy = async (node: number) => {
      await hosts.run(hosts.close(node));
      hosts.versions.set(String(node), '2');
      await hosts.run(hosts.cluster.restart(node));
      await hosts.advance(1500);
    };
    await deploy(1);
    expect(await hosts.executors()).to.deep.equal(['0.0 running 6', '1.0 mismatched 0', '2.0 running 6']);
    expect(hosts.warnings.map(({ message }) => message.split('.')[0])).to.deep.equal([
      'node 1 runs no actors, because these machines differ from those of the leader: counter',
    ]);
    await deploy(2);
    expect(new Set(ids.map((id) => hosts.nodeOf(id)))).to.deep.equal(new Set(['0']));
    await deploy(0);
    expect(await hosts.executors()).to.deep.equal(EVEN);
    expect(await hosts.run(Promise.all(ids.map((id) => hosts.add(id))))).to.deep.equal(ids.map(() => 1));
  });

  it('passes large events and snapshots over links that lose and reorder messages', async () => {
    await using hosts = await Hosts.open();
    const id = (await hosts.start(12)).find((other) => hosts.nodeOf(other) === '1')!;
    const data = Uint8Array.from({ length: 1_500_000 }, (_, index) => index % 251);
    hosts.host.changeNetwork({ lossProbability: 0.1, duplicateProbability: 0.1, reorderProbability: 0.2 });
    const asked = hosts.system.get('counter', id).ask({ type: 'keep', data }, { timeoutMs: 50_000 });
    expect(Buffer.compare((await hosts.run(asked)).context.data, data)).to.equal(0);
  });

  it('rejects an invalid number of partitions', async () => {
    for (const partitions of [0, 1.5, 1025, '8' as never]) {
      const replicate = { protocol: 'raft', nodes: 3, partitions } as const;
      const error = await rejectionOf(createActorSystem({ machines: import.meta.url, replicate }));
      expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
      expect(error.message).to.include('replicate.partitions');
    }
  });
});
