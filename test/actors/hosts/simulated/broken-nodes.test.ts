import { expect } from 'chai';
import { TURN_STEPS, type TurnStep } from '../../../../actors/core/world.ts';
import type { TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import { SetAsideError } from '../../../../actors/support/errors.ts';
import { ask, pingHost } from './ping-host.ts';

/** Starts three nodes and lets them ping each other for a second. */
async function running(options: Parameters<typeof pingHost>[0] = {}) {
  const all = pingHost(options);
  await all.host.start(all.nodes);
  await all.host.run(1000);
  return all;
}

const crashes = (trace: readonly TraceRecord[]) =>
  trace.flatMap((record) => (record.event === 'crash' ? [record] : []));
const pongsOf = (node: string, trace: readonly TraceRecord[]) =>
  trace.filter(
    (record) => record.event === 'deliver' && record.from === node && record.messages.includes('pong'),
  );

describe('SimulatedHost.interruptAt', () => {
  /**
   * For each step, the number of the interrupted turn's transactions that are unflushed and that are on disk.
   */
  const LEFT: Readonly<Record<TurnStep, readonly [unflushed: number, onDisk: number]>> = {
    taken: [0, 0],
    ran: [0, 0],
    committed: [1, 0],
    durable: [0, 1],
  };

  for (const step of TURN_STEPS) {
    const [unflushed, onDisk] = LEFT[step];
    it(`loses ${unflushed} transactions, keeps ${onDisk} and sends nothing after a crash at step ${step}`, async () => {
      const all = await running({ nodes: ['a', 'b'], disk: { flushMsMin: 1, flushMsMax: 1 } });
      await using host = all.host;
      const { size } = host.diskOf('b');
      all.trace.length = 0;
      host.interruptAt('b', step, 1);
      await host.runUntil(() => all.ended.length > 0, 200);
      expect(all.ended).to.deep.equal([{ node: 'b', error: undefined }]);
      await host.run(host.clock.now() + 50);
      expect(crashes(all.trace)).to.have.length(1);
      expect(crashes(all.trace)[0]).to.include({ node: 'b', reason: 'interrupted', lost: unflushed });
      expect(host.diskOf('b').size).to.equal(size + onDisk);
      expect(pongsOf('b', all.trace)).to.deep.equal([]);
    });
  }

  it('crashes the node in the requested turn', async () => {
    const all = await running();
    await using host = all.host;
    host.interruptAt('b', 'durable', 5);
    all.trace.length = 0;
    await host.runUntil(() => all.ended.length > 0, 1000);
    await host.run(host.clock.now() + 50);
    expect(pongsOf('b', all.trace)).to.have.length(4);
  });

  it('does not crash the node after disarm', async () => {
    const all = await running();
    await using host = all.host;
    host.interruptAt('b', 'taken', 1);
    host.killAfter('b', 1, ['ping', 'pong']);
    host.disarm('b');
    await host.run(3000);
    expect(all.ended).to.deep.equal([]);
  });

  it('lets an interrupted node restart with the data on its disk', async () => {
    const all = await running();
    await using host = all.host;
    host.interruptAt('b', 'ran', 3);
    await host.runUntil(() => all.ended.length > 0, 1000);
    await host.start(['b']);
    expect((await ask(all, 'b')).memory).to.equal('kept');
  });
});

describe('slow simulated nodes', () => {
  const tookMs = async (all: Awaited<ReturnType<typeof running>>) => {
    const askedMs = all.host.clock.now();
    await ask(all, 'b');
    return all.host.clock.now() - askedMs;
  };

  it('delays the responses of a slow node until its pace is restored', async () => {
    const all = await running();
    await using host = all.host;
    host.changePace('b', { turnMsMax: 40 });
    const slow = [await tookMs(all), await tookMs(all), await tookMs(all), await tookMs(all)];
    expect(Math.max(...slow)).to.be.above(5);
    host.changePace('b', { turnMsMax: 0 });
    await host.run(host.clock.now() + 100);
    expect(await tookMs(all)).to.be.below(2);
  });

  it("keeps a node's slow flush time across a restart", async () => {
    const all = await running();
    await using host = all.host;
    host.changePace('b', { flushMsMax: 200 });
    await host.kill('b');
    await host.start(['b']);
    all.trace.length = 0;
    await host.run(host.clock.now() + 2000);
    const flushes = (node: string) =>
      all.trace.filter((record) => record.event === 'flush' && record.node === node).length;
    expect(flushes('b')).to.be.below(flushes('a') / 1.5);
  });

  it('runs no turns on a paused node, and processes the backlog afterwards', async () => {
    const all = await running();
    await using host = all.host;
    all.trace.length = 0;
    host.pause('b', 500);
    await host.run(1499);
    const works = (record: TraceRecord) => record.event === 'turn' && record.node === 'b';
    expect(all.trace.some(works)).to.equal(false);
    await host.run(1510);
    expect(all.trace.some(works)).to.equal(true);
    // The backlog is half a second of pings from two peers.
    expect(
      pongsOf('b', all.trace).flatMap((record) => ('messages' in record ? record.messages : [])),
    ).to.have.length.at.least(8);
    expect(all.ended).to.deep.equal([]);
  });
});

describe('simulated disks', () => {
  it('sets a journal with a torn transaction aside at restart', async () => {
    const all = await running({ disk: { flushMsMin: 30, flushMsMax: 30 } });
    await using host = all.host;
    let torn: readonly string[] = [];
    for (let tries = 0; tries < 20 && torn.length === 0; tries++) {
      await host.runUntil(() => host.isFlushing('b'), 1000);
      torn = host.killTorn('b');
      if (torn.length === 0) await host.start(['b']);
    }
    expect(torn).to.deep.equal(['journal']);
    expect(host.running).to.deep.equal(['a', 'c']);
    expect(host.diskOf('b').isDamaged).to.equal(true);
    expect(all.trace.at(-1)).to.include({ event: 'damage', node: 'b', disk: 'journal', how: 'torn' });
    expect(host.memoryOf('b')).to.equal('lost');
    await host.start(['b']);
    expect(all.warnings).to.have.length(1);
    expect(all.warnings[0]).to.be.instanceOf(SetAsideError);
    expect((await ask(all, 'b')).memory).to.equal('lost');
    expect(host.memoryOf('b')).to.equal('lost');
  });

  it('detects a corrupt record at any position when the node restarts', async () => {
    const all = await running();
    await using host = all.host;
    expect(host.rot('b', 'store', 0)).to.equal(false);
    for (const position of [0, 0.5, 1]) {
      expect(host.rot('b', 'journal', position)).to.equal(true);
      expect((await ask(all, 'b')).logged).to.be.above(0);
      await host.kill('b');
      expect(host.memoryOf('b')).to.equal('lost');
      await host.start(['b']);
      expect((await ask(all, 'b')).memory).to.equal('lost');
      await host.run(host.clock.now() + 500);
      // Restart the node, because the host allows only a minority of nodes to have started without their
      // data.
      await host.kill('b');
      await host.start(['b']);
    }
  });

  it('notifies a watcher of puts, deletes and erasure', async () => {
    const observed: unknown[] = [];
    const all = pingHost();
    await using host = all.host;
    host.diskOf('a').watch({
      put: (key) => observed.push(key),
      deleted: (key) => observed.push(['deleted', ...key]),
      erased: () => observed.push('erased'),
    });
    await host.start(all.nodes);
    await host.runUntil(() => observed.length === 2, 1000);
    host.diskOf('a').write({ key: ['ping', 1], value: undefined });
    host.diskOf('a').write({ key: ['ping', 1], value: undefined });
    await host.kill('a');
    host.forget('a');
    expect(observed).to.deep.equal([['ping', 1], ['ping', 2], ['deleted', 'ping', 1], 'erased']);
  });
});

describe('SimulatedHost controls', () => {
  it('reconnects all links in every direction with mendLinks', async () => {
    const all = await running();
    await using host = all.host;
    await host.link('a', 'b', false);
    host.linkOneWay('clients', 'c', false);
    all.trace.length = 0;
    host.mendLinks();
    expect(all.trace.filter(({ event }) => event === 'link')).to.have.length(3);
    expect((await ask(all, 'c')).logged).to.be.above(0);
    all.trace.length = 0;
    await host.run(2000);
    expect(pongsOf('a', all.trace).some((record) => 'to' in record && record.to === 'b')).to.equal(true);
  });

  it('reports starts and crashes to onIncarnation', async () => {
    const observed: unknown[] = [];
    const all = pingHost({
      onIncarnation: ({ event, node }, error) => observed.push([event, node, error]),
      ping: { broken: 'b' },
    });
    await using host = all.host;
    await host.start(all.nodes);
    await host.runUntil(() => all.ended.length > 0, 1000);
    expect(observed.slice(0, 3)).to.deep.equal(['a', 'b', 'c'].map((node) => ['start', node, undefined]));
    expect(observed[3]).to.deep.include('crash');
    expect(String((observed[3] as unknown[])[2])).to.contain('broken invariant');
  });
});
