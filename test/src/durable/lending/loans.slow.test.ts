import { expect } from 'chai';
import { codeOf } from '../../../errors.ts';
import { seeds } from '../../../seeds.ts';
import { LEASE_MS, NODES, WAIT } from '../closing/fleet.ts';
import { useMachines } from '../combinations/worlds.ts';
import { TestSdk } from '../monitoring/sdk.ts';
import { a, b, c, caller, d, inbox, invoker, stepper } from './simulated-machines.ts';
import { Workers } from './workers.ts';

const LONG = { ms: 60_000 };
const SHORT = { ms: 100 };
const SOON_MS = 300;

describe('workers on simulated PostgreSQL', () => {
  useMachines({ a, b, c, d, inbox, stepper, caller, invoker });

  it('run the short jobs of a full owner, and say where each runs', () =>
    Workers.run({ limits: [], queue: { perProcess: { concurrencyMax: 1 } } }, async (workers, fleet) => {
      const actors = [await workers.start(LONG), await workers.start(LONG)];
      for (let count = 0; count < 5; count++) await (await workers.start(SHORT)).output({ timeoutMs: 1000 });
      expect(workers.nodes).to.match(/^0(122222|211111)$/);
      const nodesOf = (items: readonly { process?: string }[]) =>
        items.map(({ process }) => fleet.world.nodeOf(process)).join('');
      const steps = await Promise.all(actors.map(async (actor) => (await actor.describe()).steps![0]!));
      const busy = (await workers.queue.describe()).workers!.filter(({ running }) => running === 1);
      for (const items of [steps, busy, await Array.fromAsync(workers.queue.list())])
        expect(nodesOf(items)).to.equal(workers.nodes.slice(0, 2));
      expect(workers.warnings).to.deep.equal([]);
    }));

  it('lend few jobs of an even backlog', () =>
    Workers.run({ limits: [1, 1, 1] }, async (workers, fleet) => {
      for (let count = 0; count < 45; count++) await workers.start({ ms: 200 }, NODES[count % 3]);
      await fleet.wait(5000);
      expect(fleet.starts).to.have.length(45);
      expect(fleet.starts.filter(({ name, node }) => !name.endsWith(node)).length).to.be.below(4);
    }));

  for (const [reason, priority, leadMs, isFirst] of [
    ['is more urgent', -1, 0, true],
    ['has waited 5 s longer', 0, 5000, true],
    ['has waited only 4 s longer', 0, 4000, false],
  ] as const)
    it(`take another's job ${isFirst ? 'before' : 'after'} their own if it ${reason}`, () =>
      Workers.run({ limits: [1, 0, 1] }, async (workers, fleet) => {
        await workers.start(LONG);
        await workers.start({ ms: 6000 }, '2');
        const other = await workers.start({ ...SHORT, priority: 1 + priority });
        await fleet.wait(leadMs);
        await workers.start({ ...SHORT, priority: 1 }, '2');
        expect(await other.output(WAIT)).to.equal(isFirst ? 2 : 3);
      }));

  it('keep the order of each serial key, and all limits', async () => {
    for (const seed of seeds(4, 100))
      await Workers.run({ seed, limits: [1, 0, 2], queue: { concurrencyMax: 1 } }, async (workers, fleet) => {
        const byKey: string[][] = [[], [], [], []];
        for (let count = 0; count < 32; count++) {
          const input = { ms: 50 * ((seed * count) % 7), key: `${count % 4}` };
          byKey[count % 4]!.push((await workers.start(input, NODES[(count + seed) % 3])).id);
        }
        await fleet.wait(8000);
        for (const ids of byKey) {
          const starts = fleet.starts.filter(({ name }) => ids.includes(name));
          expect(starts.map(({ name }) => name)).to.deep.equal(ids);
          for (const [index, { startMs }] of starts.slice(1).entries())
            expect(startMs).to.be.at.least(starts[index]!.endMs!);
        }
        for (const { node, startMs: atMs } of fleet.starts) {
          const running = fleet.starts.filter(
            (other) => other.node === node && other.startMs <= atMs && atMs < other.endMs!,
          );
          expect(running.length).to.be.at.most(workers.setup.limits![Number(node)]!);
        }
      });
  });

  it('obey the lower of their own limit and that of an operator', () =>
    Workers.run(
      { limits: [1, undefined, 4], queue: { perProcess: { concurrencyMax: 2 } } },
      async (workers, fleet) => {
        const counts = () => NODES.map((node) => fleet.starts.filter((start) => start.node === node).length);
        await workers.queue.set({ perProcess: { concurrencyMax: 3 } });
        for (let count = 0; count < 10; count++) await workers.start(LONG);
        await fleet.wait(SOON_MS);
        expect(counts()).to.deep.equal([1, 3, 3]);
        await workers.queue.reset();
        await fleet.wait(SOON_MS);
        expect(counts()).to.deep.equal([1, 3, 4]);
        expect(
          (await workers.queue.describe()).workers!.map(({ concurrencyMax }) => concurrencyMax),
        ).to.have.members([1, 2, 4]);
      },
    ));

  it('warn if later code raises a limit that they have only declared', () =>
    Workers.run({ limits: [1], queue: { perProcess: { concurrencyMax: 1 } } }, async (workers, fleet) => {
      workers.setup.queue = { perProcess: { concurrencyMax: 8 } };
      fleet.release = 2;
      await workers.replace('2');
      await fleet.wait(LEASE_MS);
      // One worker warns, of each of the four queues.
      expect(workers.warnings).to.deep.equal(Array(4).fill('SYNOD_LIMIT_RAISED'));
    }));

  it('say why jobs wait that none of them takes, until one does', () =>
    Workers.run({ limits: [0, 0, 0] }, async (workers, fleet) => {
      const actors = [await workers.start(SHORT), await workers.start(SHORT, '1')];
      await fleet.wait(LEASE_MS);
      expect((await workers.queue.describe()).blocked).to.include({ count: 2, code: 'SYNOD_NO_WORKER' });
      workers.setup.limits = [0, 0, 1];
      await workers.replace('2');
      expect(await Promise.all(actors.map((actor) => actor.output()))).to.have.members([0, 1]);
      expect([workers.nodes, (await workers.queue.describe()).blocked]).to.deep.equal(['22', undefined]);
    }));

  for (const machine of ['stepper', 'invoker'])
    it(`run the attempts of the ${machine} one at a time with their actors, despite a limit of 0`, () =>
      Workers.run({}, async (workers, fleet) => {
        for (let count = 0; count < 2; count++) await workers.start(SHORT, '0', machine);
        await fleet.wait(LEASE_MS);
        expect([workers.nodes, workers.warnings]).to.deep.equal(['00', ['SYNOD_ZERO_LIMIT_IGNORED']]);
        expect(fleet.starts[1]!.startMs).to.be.at.least(fleet.starts[0]!.endMs!);
      }));

  it('run a called job on its kind of worker', () =>
    Workers.run({}, async (workers) => {
      for (const node of NODES) await (await workers.start(SHORT, node, 'caller')).output();
      expect([workers.nodes, workers.warnings]).to.deep.equal(['222', []]);
    }));

  it('prefer the latest code, and use older code when that is full', () =>
    Workers.run({ limits: [0, 1, 2] }, async (workers, fleet) => {
      fleet.release = 2;
      for (const node of '02') await workers.replace(node);
      await fleet.wait(LEASE_MS);
      for (let count = 0; count < 3; count++) await workers.start(LONG);
      await fleet.wait(SOON_MS);
      expect(workers.nodes).to.equal('221');
    }));

  for (const change of [{ step: 'renamed' }, { version: '2' }])
    it(`decline a job with ${'step' in change ? 'a renamed step' : 'a migration'} until they are deployed too, which uses up nothing`, () =>
      Workers.run({ queue: { rate: { count: 2, perMs: 60_000 } } }, async (workers, fleet) => {
        workers.setup.job = { ...change, attemptsMax: 1, interruptionsMax: 0 };
        fleet.release = 2;
        for (const node of '01') await workers.replace(node);
        await fleet.wait(LEASE_MS);
        const actors = [await workers.start(SHORT), await workers.start(SHORT)];
        await fleet.wait(2 * LEASE_MS);
        expect([workers.nodes, workers.warnings]).to.deep.equal(['', ['SYNOD_JOB_DECLINED']]);
        expect((await workers.queue.describe()).blocked).to.include({ count: 2 });
        await workers.replace('2');
        expect(await Promise.all(actors.map((actor) => actor.output()))).to.deep.equal([0, 1]);
      }));

  it('count a loan against a rate from its start', () =>
    Workers.run({ limits: [0, 0, 9], queue: { rate: { count: 1, perMs: 1000 } } }, async (workers, fleet) => {
      for (let count = 0; count < 2; count++) await workers.start(LONG);
      await fleet.wait(2000);
      expect(fleet.starts[1]!.startMs - fleet.starts[0]!.startMs).to.be.within(1000, 1000 + SOON_MS);
    }));

  it('apply the timeout to a loan, and lend its next attempt too', () =>
    Workers.run({ job: { timeoutMs: 2000, attemptsMax: 2 } }, async (workers, fleet) => {
      const actor = await workers.start(LONG);
      expect([await codeOf(actor.output(WAIT)), workers.nodes]).to.deep.equal(['SYNOD_ACTOR_FAILED', '22']);
      for (const { startMs, abortMs } of fleet.starts) expect(abortMs! - startMs).to.be.closeTo(2000, 5);
      await actor.retry();
      await fleet.wait(SOON_MS);
      expect(workers.nodes).to.equal('222');
    }));

  it('keep a loan in its trace', () =>
    Workers.run({}, async (workers) => {
      using sdk = new TestSdk();
      await (await sdk.inSpan('call', () => workers.start(SHORT))).output();
      expect(sdk.paths.filter((path) => path.endsWith('attempt step'))).to.have.length(1);
      expect(sdk.paths.filter((path) => /^call > .*attempt step$/.test(path))).to.have.length(1);
    }));

  it('store the result of a loan if all of them drain at the same time', () =>
    Workers.run({}, async (workers, fleet) => {
      const actor = await workers.start({ ms: 3 * LEASE_MS });
      await fleet.wait(SOON_MS);
      const closedMs = Math.max(...(await Promise.all(NODES.map((node) => fleet.close(node)))));
      expect(closedMs - fleet.starts[0]!.endMs!).to.be.within(0, SOON_MS);
      await fleet.join('0');
      expect(await actor.output()).to.equal(0);
    }));
});
