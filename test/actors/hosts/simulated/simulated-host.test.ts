import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { CLIENTS } from '../../../../actors/core/host.ts';
import {
  BadSimulationError,
  SimulationLimitError,
  SimulationStuckError,
  type TraceRecord,
} from '../../../../actors/hosts/simulated/index.ts';
import { BadOptionError, NodeDiedError, RoleFailedError } from '../../../../actors/support/errors.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { ask, faultyRunHash, pingHost } from './ping-host.ts';

function frames<Kind extends 'send' | 'deliver' | 'drop' | 'duplicate' | 'reorder'>(
  trace: readonly TraceRecord[],
  event: Kind,
): Extract<TraceRecord, { readonly event: Kind }>[] {
  return trace.filter(
    (record): record is Extract<TraceRecord, { readonly event: Kind }> => record.event === event,
  );
}

const count = (trace: readonly TraceRecord[], event: TraceRecord['event']) =>
  trace.filter((record) => record.event === event).length;

describe('SimulatedHost', () => {
  describe('determinism', () => {
    it('produces a byte-identical trace for the same seed, and a different trace for another seed', async () => {
      const first = await faultyRunHash(42);
      expect(await faultyRunHash(42)).to.equal(first);
      expect(await faultyRunHash(43)).not.to.equal(first);
    });

    it('produces the same trace for the same seed in another process', async () => {
      const script = nodeArguments(moduleBeside('./print-faulty-run-hash', import.meta.url));
      const { stdout } = await promisify(execFile)(process.execPath, [...script, '42']);
      expect(stdout.trim()).to.equal(await faultyRunHash(42));
    });

    it('gives each incarnation of each node its own random stream', async () => {
      const { host, trace, nodes } = pingHost();
      await using _ = host;
      await host.start(nodes);
      await host.run(150);
      await host.kill('a');
      await host.start(['a']);
      await host.run(400);
      const checksums = new Set(
        frames(trace, 'deliver')
          .filter(({ messages }) => messages.includes('ping'))
          .map(({ checksum }) => checksum),
      );
      // Node a pings twice, and b and c three times each. Every ping goes to two peers.
      expect(checksums.size).to.be.at.least(8 * 2);
    });
  });

  describe('clocks', () => {
    it("runs each node's clock and timers at its configured rate, also after a restart", async () => {
      const all = pingHost({ clockRates: { b: 1.5, c: 0.5 } });
      const { trace, nodes } = all;
      await using host = all.host;
      await host.run(400);
      await host.start(nodes);
      await host.kill('b');
      await host.start(['b']);
      await host.run(1000);
      for (const [node, startedMs] of [
        ['a', 400],
        ['b', 600],
        ['c', 200],
      ] as const) {
        expect(await ask(all, node)).to.include({ startedMs });
      }
      const pings = (node: string) =>
        frames(trace, 'deliver').filter(
          ({ from, to, messages }) =>
            from === node && to === (node === 'a' ? 'b' : 'a') && messages.includes('ping'),
        ).length;
      expect(['a', 'b', 'c'].map(pings)).to.deep.equal([6, 9, 3]);
    });
  });

  describe('calm network', () => {
    it('delivers every frame once, in order, within its latency', async () => {
      const all = pingHost({
        nodes: ['a', 'b'],
        network: { latencyMsMin: 2, latencyMsMax: 40 },
        ping: { intervalMs: 5 },
      });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(1000);
      expect(
        ['drop', 'duplicate', 'reorder'].map((event) => count(all.trace, event as 'drop')),
      ).to.deep.equal([0, 0, 0]);
      const lastSentMs = new Map<string, number>();
      const sent = new Map(frames(all.trace, 'send').map(({ id, atMs }) => [id, atMs]));
      for (const { id, from, to, atMs } of frames(all.trace, 'deliver')) {
        const sentMs = sent.get(id)!;
        expect(sentMs).to.be.at.least(lastSentMs.get(`${from} ${to}`) ?? 0);
        lastSentMs.set(`${from} ${to}`, sentMs);
        expect(atMs - sentMs).to.be.within(2, 40 + 1e-9);
      }
      const { pongs } = await ask(all, 'a');
      expect(pongs).to.deep.equal([...pongs.keys()].map((index) => index + 1));
    });

    it('simulates a minute of a small cluster', async () => {
      const all = pingHost();
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(60_000);
      expect((await ask(all, 'b')).sent).to.equal(600);
    });
  });

  describe('faulty network', () => {
    it('loses frames between nodes at the rate of lossProbability', async () => {
      const all = pingHost({ network: { lossProbability: 0.5 } });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(10_000);
      const lost = frames(all.trace, 'drop');
      expect(lost.every(({ reason }) => reason === 'lost')).to.equal(true);
      expect(lost.length / (lost.length + count(all.trace, 'deliver'))).to.be.within(0.4, 0.6);
      expect((await ask(all, 'a')).pongs.length, 'of 200').to.be.within(20, 80);
    });

    it('loses client frames according to clientLossProbability', async () => {
      const all = pingHost({ network: { clientLossProbability: 1 } });
      await using host = all.host;
      await host.start(all.nodes);
      expect(await rejectionOf(ask(all, 'a'))).to.be.instanceOf(SimulationLimitError);
      expect(frames(all.trace, 'drop').map(({ from, to }) => `${from} ${to}`)).to.deep.equal(['clients a']);
    });

    it('delivers every frame twice when duplicateProbability is 1', async () => {
      const all = pingHost({ network: { duplicateProbability: 1 }, nodes: ['a', 'b'] });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(1050);
      // Every ping arrives twice, and so does each of its two pongs.
      await host.run(1090);
      expect((await ask(all, 'a')).pongs).to.have.length(40);
      expect((await ask(all, 'b')).logged).to.equal(20);
    });

    it('reorders frames without duplicating them when reorderProbability is set', async () => {
      const all = pingHost({
        network: { reorderProbability: 0.5 },
        nodes: ['a', 'b'],
        ping: { intervalMs: 10 },
      });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(2000);
      const { pongs } = await ask(all, 'a');
      expect(pongs).not.to.deep.equal([...pongs].sort((one, other) => one - other));
      expect(new Set(pongs).size).to.equal(pongs.length);
    });

    it('applies new network settings during a run', async () => {
      const all = pingHost({ network: { lossProbability: 1 } });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(550);
      expect(count(all.trace, 'deliver')).to.equal(0);
      host.changeNetwork({ lossProbability: 0 });
      await host.run(1050);
      expect((await ask(all, 'a')).pongs).to.deep.equal([6, 6, 7, 7, 8, 8, 9, 9, 10, 10]);
    });
  });

  describe('links', () => {
    it('repeats frames up to seconds later', async () => {
      const { host, trace, nodes } = pingHost({ network: { echoProbability: 1, echoMsMax: 2000 } });
      await using _ = host;
      await host.start(nodes);
      await host.run(3000);
      const sentMs = new Map(frames(trace, 'send').map(({ id, atMs }) => [id, atMs]));
      const agesMs = frames(trace, 'deliver').map(({ id, atMs }) => atMs - sentMs.get(id)!);
      expect(Math.max(...agesMs)).to.be.within(1000, 2001);
      expect(agesMs.filter((ageMs) => ageMs <= 0.5).length).to.be.at.least(sentMs.size - 6);
    });

    it('queues frames on a link with little bandwidth, and lets new frames pass once it is mended', async () => {
      const { host, trace, nodes } = pingHost();
      await using _ = host;
      const arrived = () => frames(trace, 'deliver').filter(({ from, to }) => from === 'a' && to === 'b');
      await host.start(nodes);
      host.throttle('a', 'b', 0.2);
      await host.run(3000);
      expect(arrived().reduce((sum, { bytes }) => sum + bytes, 0)).to.be.within(450, 600);
      host.mendLinks();
      await host.run(3150);
      const last = frames(trace, 'send').findLast(({ from, to }) => from === 'a' && to === 'b')!;
      expect(arrived().map(({ id }) => id)).to.include(last.id);
    });

    it('disconnects and reconnects a link in both directions', async () => {
      const all = pingHost({ nodes: ['a', 'b'] });
      await using host = all.host;
      await host.start(all.nodes);
      await host.link('a', 'b', false);
      await host.run(250);
      expect(frames(all.trace, 'drop').map(({ from, reason }) => `${from} ${reason}`)).to.have.members([
        'a cut',
        'b cut',
        'a cut',
        'b cut',
      ]);
      await host.link('b', 'a', true);
      await host.run(350);
      expect([(await ask(all, 'a')).pongs, (await ask(all, 'b')).pongs]).to.deep.equal([[3], [3]]);
    });

    it('disconnects a single direction with linkOneWay', async () => {
      const all = pingHost({ nodes: ['a', 'b'] });
      await using host = all.host;
      await host.start(all.nodes);
      host.linkOneWay('a', 'b', false);
      await host.run(250);
      const [a, b] = [await ask(all, 'a'), await ask(all, 'b')];
      expect({ pongs: [...a.pongs, ...b.pongs], logged: [a.logged, b.logged] }).to.deep.equal({
        pongs: [],
        logged: [2, 0],
      });
    });

    it('drops in-flight frames when their link is disconnected', async () => {
      const all = pingHost({ nodes: ['a', 'b'], network: { latencyMsMin: 10, latencyMsMax: 10 } });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(105);
      await host.link('a', 'b', false);
      await host.run(150);
      expect(frames(all.trace, 'drop')).to.have.length(2);
    });
  });

  describe('lost connections', () => {
    /**
     * Injects a fault under many seeds, and returns the distinct sets of lost peers that nodes `a` and `b`
     * report.
     */
    async function lostPeers(injectFault: (host: ReturnType<typeof pingHost>['host']) => Promise<void>) {
      const responses: string[] = [];
      for (let seed = 1; seed <= 20; seed++) {
        const all = pingHost({ seed });
        await using host = all.host;
        await host.start(all.nodes);
        await injectFault(host);
        await host.run(100);
        for (const node of ['a', 'b'].filter((name) => host.running.includes(name)))
          responses.push((await ask(all, node)).lost.join());
      }
      return new Set(responses);
    }

    it("notifies a node of a peer's crash under some seeds but not others", async () => {
      expect(await lostPeers((host) => host.kill('b'))).to.deep.equal(new Set(['b', '']));
    });

    it('notifies the two ends of a broken link under some seeds but not others', async () => {
      const cut = await lostPeers((host) => host.link('a', 'b', false));
      expect([...cut]).to.include.members(['', 'a', 'b']);
      expect([...cut].join()).not.to.include('c');
    });

    it('does not notify nodes of a broken client link', async () => {
      expect(
        await lostPeers((host) => host.link('a', CLIENTS, false).then(() => host.link('a', CLIENTS, true))),
      ).to.deep.equal(new Set(['']));
    });
  });

  describe('nodes and disks', () => {
    it('keeps flushed writes and loses unflushed writes across a crash and restart', async () => {
      const all = pingHost({ nodes: ['a', 'b'], disk: { flushMsMin: 30, flushMsMax: 30 } });
      await using host = all.host;
      await host.start(all.nodes);
      // The pings from 100 and 200 ms are on disk, but the one from 300 ms is not.
      await host.run(310);
      await host.kill('b');
      expect(host.running).to.deep.equal(['a']);
      expect(host.diskOf('b').size).to.equal(2);
      expect(all.trace.at(-1)).to.deep.include({
        event: 'crash',
        node: 'b',
        life: 1,
        reason: 'killed',
        lost: 1,
        kept: 0,
      });
      await host.run(350);
      await host.start(['b']);
      expect((await ask(all, 'b')).logged).to.equal(2);
      expect((await ask(all, 'a')).pongs, 'no response to the lost ping').to.deep.equal([1, 2]);
      expect(all.ended).to.deep.equal([]);
    });

    it('keeps an unflushed transaction in a crash when keptUnflushedProbability is 1', async () => {
      const all = pingHost({
        nodes: ['a', 'b'],
        disk: { flushMsMin: 30, flushMsMax: 30, keptUnflushedProbability: 1 },
      });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(110);
      await host.kill('b');
      expect(host.diskOf('b').size).to.equal(1);
    });

    it('drops frames to a node that is not running', async () => {
      const all = pingHost({ nodes: ['a', 'b'] });
      await using host = all.host;
      await host.start(['a']);
      await host.run(150);
      expect(frames(all.trace, 'drop').map(({ to, reason }) => [to, reason])).to.deep.equal([['b', 'down']]);
    });

    it('crashes a node after the number of messages set by killAfter, and sends no more', async () => {
      const all = pingHost();
      await using host = all.host;
      await host.start(all.nodes);
      host.killAfter('a', 3, ['ping']);
      await host.run(1000);
      const pings = frames(all.trace, 'deliver').filter(
        ({ from, messages }) => from === 'a' && messages.includes('ping'),
      );
      expect(pings).to.have.length(3);
      expect(all.ended).to.deep.equal([{ node: 'a', error: undefined }]);
      expect(host.running).to.deep.equal(['b', 'c']);
    });

    it('stops a node whose role throws, and reports the error to the handlers', async () => {
      const all = pingHost({ ping: { broken: 'b' } });
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(1050);
      expect(all.ended.map(({ node }) => node)).to.deep.equal(['b']);
      expect(all.ended[0]?.error).to.be.instanceOf(RoleFailedError);
      expect((await ask(all, 'a')).pongs, 'from c').to.have.length(10);
    });

    it('rejects start and runs none of the nodes when one cannot load or start', async () => {
      for (const ping of [{ unloadable: 'b' }, { unstartable: 'b' }]) {
        const { host, nodes, trace } = pingHost({ ping });
        await using _ = host;
        expect(String(await rejectionOf(host.start(nodes)))).to.match(/cannot (load|start)/);
        expect(host.running).to.deep.equal([]);
        await host.start(['a', 'c']);
        await host.run(1000);
        expect(host.running).to.deep.equal(['a', 'c']);
        expect(count(trace, 'deliver')).to.be.above(0);
      }
    });

    it('rejects start when a node is killed during startup', async () => {
      const { host, nodes } = pingHost();
      await using _ = host;
      const started = rejectionOf(host.start(nodes));
      await Promise.resolve();
      await host.kill('b');
      expect(await started).to.be.instanceOf(NodeDiedError);
      expect(host.running).to.deep.equal([]);
    });

    it('ignores starting a running node and killing a stopped one', async () => {
      const { host, trace } = pingHost();
      await using _ = host;
      await host.start(['a', 'a']);
      await host.start(['a']);
      await host.kill('b');
      expect(trace.map(({ event }) => event)).to.deep.equal(['start', 'state']);
    });

    it("counts a node's messages, frames and journal flushes in its tally", async () => {
      const all = pingHost();
      await using host = all.host;
      await host.start(all.nodes);
      await host.run(1000);
      const { messages = 0, frames = 0, flushes = 0 } = (await host.tally('a')) ?? {};
      const flushed = all.trace.filter((record) => record.event === 'flush' && record.node === 'a');
      expect(flushes).to.equal(flushed.length).and.to.be.above(10);
      const traced = all.trace.filter(
        (record) => record.event === 'send' && record.from === 'a' && record.to !== 'clients',
      );
      expect(frames).to.equal(traced.length).and.to.be.above(10);
      expect(messages).to.be.at.least(frames);
      await host.kill('a');
      expect(await host.tally('a')).to.equal(undefined);
    });

    it('forwards inspection events only while a listener is set', async () => {
      const { host, nodes } = pingHost();
      await using _ = host;
      await host.start(nodes);
      const seen = new Set<string>();
      host.inspect((event) => seen.add(`${event.actorRef.sessionId} ${event.type}`));
      await host.run(150);
      expect([...seen]).to.include('a/pinger @xstate.event');
      host.inspect(undefined);
      seen.clear();
      await host.run(500);
      expect(seen.size).to.equal(0);
    });

    it('reports running actors to a new inspector, and later reports node crashes', async () => {
      const { host, nodes } = pingHost();
      await using _ = host;
      await host.start(nodes);
      const seen: string[] = [];
      host.inspect(({ type, actorRef }) => seen.push(`${actorRef.sessionId} ${type}`));
      expect(seen.slice(0, 2)).to.deep.equal(['a/pinger @xstate.actor', 'a/pinger @xstate.snapshot']);
      await host.kill('a');
      expect(seen.at(-1)).to.equal('a/ @synod.end');
    });

    it('sends a late trace listener the current state, then all records until it unsubscribes', async () => {
      const { host, trace, nodes } = pingHost();
      await using _ = host;
      await host.start(nodes);
      await host.kill('b');
      await host.link('a', 'c', false);
      const late: TraceRecord[] = [];
      const stop = host.trace((record) => late.push(record));
      const what = late.map((record) => `${record.event} ${'node' in record ? record.node : ''}`.trim());
      expect(what).to.deep.equal(['link', 'link', 'start a', 'state a', 'start c', 'state c']);
      const first = trace.length;
      await host.run(150);
      expect(late.slice(6)).to.deep.equal(trace.slice(first)).and.not.to.have.length(0);
      stop();
      const lengthAtStop = late.length;
      await host.run(400);
      expect(late).to.have.length(lengthAtStop);
    });

    it('keeps running and warns once per listener when inspection and trace listeners throw', async () => {
      const { host, nodes, ended } = pingHost();
      await using _ = host;
      await host.start(nodes);
      const warnings: Error[] = [];
      const warn = (warning: Error) => void warnings.push(warning);
      process.on('warning', warn);
      const fail = () => {
        throw new Error('no room');
      };
      host.inspect(fail);
      host.trace(fail);
      await host.run(300);
      await new Promise((resolve) => setImmediate(resolve));
      process.off('warning', warn);
      expect(ended).to.deep.equal([]);
      expect(warnings.map(({ message }) => /inspect|trace/.exec(message)?.[0])).to.deep.equal([
        'inspect',
        'trace',
      ]);
    });

    it('returns the statecharts and actors of a running node', async () => {
      const { host } = pingHost();
      await using _ = host;
      await host.start(['a']);
      expect(Object.keys((await host.charts('a')) ?? {})).to.deep.equal(['pinger']);
      expect(await host.charts('b')).to.equal(undefined);
      const [whole] = (await host.actors('a')) ?? [];
      expect(whole).to.deep.include({ address: 'a/pinger' }).and.to.have.property('context');
      const [name, part] = Object.entries(whole?.context as object)[0]!;
      expect(await host.actors('a', { path: [name] })).to.deep.equal([{ ...whole, context: part }]);
      expect(await host.actors('a', { roles: ['another'] })).to.deep.equal([]);
      expect(await host.actors('b')).to.equal(undefined);
    });
  });

  describe('virtual time', () => {
    it('advances from event to event, up to the requested time', async () => {
      const { host } = pingHost();
      await using _ = host;
      const times: number[] = [];
      for (const ms of [30, 10, 20, 40]) host.clock.after(ms, () => times.push(host.clock.now()));
      host.clock.after(15, () => expect.fail('a cancelled timer fired'))();
      await host.run(30);
      expect(times).to.deep.equal([10, 20, 30]);
      await host.run(35.5);
      expect(host.clock.now()).to.equal(35.5);
      await host.run(Number.POSITIVE_INFINITY);
      expect(times).to.deep.equal([10, 20, 30, 40]);
    });

    it('runs simultaneous events in scheduling order, with soon callbacks first', async () => {
      const { host } = pingHost();
      await using _ = host;
      const order: string[] = [];
      for (const name of ['a', 'b', 'c', 'd']) host.clock.after(5, () => order.push(name));
      host.clock.after(5, () => host.clock.soon(() => order.push('soon')));
      host.clock.after(5, () => order.push('e'));
      await host.run(5);
      expect(order).to.deep.equal(['a', 'b', 'c', 'd', 'soon', 'e']);
    });

    it("runs a client's promise chain of any length to completion between events", async () => {
      const { host } = pingHost();
      await using _ = host;
      const log: string[] = [];
      const client = async () => {
        await new Promise<void>((resolve) => {
          host.clock.after(5, resolve);
        });
        for (let link = 0; link < 1000; link++) await Promise.resolve();
        log.push('client');
      };
      host.clock.after(5, () => log.push('before, asked for first'));
      const done = client();
      host.clock.after(5, () => log.push('after'));
      await host.runWhile(done, 100);
      await host.run(5);
      expect(log).to.deep.equal(['before, asked for first', 'client', 'after']);
    });

    it('waits for the promise jobs of a client if a callback of the event loop starts the run', async () => {
      await using host = pingHost().host;
      const client = async () => {
        for (let job = 0; job < 10; job++) await undefined;
        await new Promise<void>((resolve) => host.clock.after(5, resolve));
      };
      await new Promise((resolve) => setImmediate(() => resolve(host.runWhile(client(), 100))));
      expect(host.clock.now()).to.equal(5);
    });

    it('pauses virtual time while a program loads', async () => {
      const all = pingHost({ nodes: ['a', 'b'] });
      await using host = all.host;
      await host.start(['a']);
      let startedMs: number | undefined;
      host.clock.after(50, () => {
        void host.start(['b']).then(() => {
          startedMs = host.clock.now();
        });
      });
      await host.run(300);
      expect(startedMs).to.equal(50);
      expect((await ask(all, 'b')).sent).to.equal(2);
    });

    it('settles runWhile with the outcome of its promise', async () => {
      const { host } = pingHost();
      await using _ = host;
      const later = <T>(run: () => T) =>
        new Promise<void>((resolve) => {
          host.clock.after(10, resolve);
        }).then(run);
      expect(
        await host.runWhile(
          later(() => 'answer'),
          100,
        ),
      ).to.equal('answer');
      const failure = new Error('no');
      expect(
        await rejectionOf(
          host.runWhile(
            later(() => Promise.reject(failure)),
            100,
          ),
        ),
      ).to.equal(failure);
    });

    it('runs one event per call to step', async () => {
      const { host } = pingHost();
      await using _ = host;
      const times: number[] = [];
      for (const ms of [1, 2]) host.clock.after(ms, () => times.push(ms));
      expect([
        await host.step(),
        times.length,
        await host.step(),
        times.length,
        await host.step(),
      ]).to.deep.equal([true, 1, true, 2, false]);
    });

    it('rejects runUntil when no events remain or the time limit is exceeded', async () => {
      const { host, nodes } = pingHost();
      await using _ = host;
      const stuck = await rejectionOf(host.runUntil(() => false, 1000));
      expect(stuck).to.be.instanceOf(SimulationStuckError);
      expect(stuck).to.have.property('code', 'SYNOD_SIMULATION_STUCK');
      await host.start(nodes);
      const late = await rejectionOf(host.runUntil(() => false, 1000));
      expect(late).to.be.instanceOf(SimulationLimitError);
      expect(host.clock.now()).to.equal(1000);
    });

    it('rejects a second concurrent call to run', async () => {
      const { host } = pingHost();
      await using _ = host;
      const first = host.run(10);
      expect(await rejectionOf(host.run(20))).to.be.instanceOf(BadSimulationError);
      await first;
    });
  });

  it('stops all nodes and cancels all events on dispose', async () => {
    const { host, nodes, trace } = pingHost();
    await host.start(nodes);
    await host.run(150);
    await host[Symbol.asyncDispose]();
    expect(host.running).to.deep.equal([]);
    expect(count(trace, 'crash')).to.equal(3);
    expect(await host.step()).to.equal(false);
  });

  it('rejects invalid node names and settings', () => {
    for (const name of ['clients', 'a/b', ''])
      expect(() => pingHost({ nodes: [name] })).to.throw(BadOptionError, /^nodes: /);
    expect(() => pingHost({ nodes: ['a b'] })).to.throw(BadSimulationError);
    expect(() => pingHost({ nodes: ['a', 'a'] })).to.throw(BadOptionError, /^nodes: /);
    expect(() => pingHost({ network: { lossProbability: 1.5 } })).to.throw(
      BadOptionError,
      /^network\.lossProbability: expected .*; received 1\.5$/,
    );
    expect(() => pingHost({ network: { latencyMsMin: 5 } })).to.throw(
      BadOptionError,
      /^network\.latencyMsMin: expected .*; received 5$/,
    );
    expect(() => pingHost({ disk: { flushMsMax: -1 } })).to.throw(
      BadOptionError,
      /^disk\.flushMsMax: expected .*; received -1$/,
    );
    expect(() => pingHost({ clockRates: { a: 0 } })).to.throw(BadOptionError, /^clockRates: /);
    const { host } = pingHost();
    expect(() => host.linkOneWay('a', 'nobody', false)).to.throw(BadSimulationError, /nobody/);
    expect(() => host.killAfter('a', -1, [])).to.throw(BadSimulationError, /at least 0/);
  });
});
