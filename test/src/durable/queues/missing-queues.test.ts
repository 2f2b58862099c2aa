import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import { fromSteps, type Steps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Any, recorder } from '../functions/harness.ts';

const SINGLE = { total: { concurrencyMax: 1 } };

async function open(queues: object) {
  const { ran, does } = recorder();
  const warnings: string[] = [];
  let finish!: () => void;
  const rendered = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const build = (declared: object, queue?: string) => {
    const src = withRetry(
      fromPromise(async ({ input }) => ran.push(String(input))),
      { queue },
    );
    const invoke = {
      id: 'ship',
      src,
      input: ({ self }: Any) => self.id,
      onError: { actions: does('refund') },
    };
    return {
      queues: declared,
      function: fromSteps(({ self, step }: Steps) =>
        step('ship', does(self.id), { queue }).catch(does('refund')),
      ),
      statechart: createMachine({
        initial: 'open',
        states: { open: { invoke, on: { 'synod.cancel': 'ended' } }, ended: { type: 'final' } },
      }),
      parallel: fromSteps(({ step }: Steps) =>
        Promise.all([step('mail', does('mail')), step('ship', does('ship'), { queue })]),
      ),
      late: fromSteps(({ step, sleep }: Steps) =>
        Promise.all([
          step('render', () => ran.push('render') && rendered),
          sleep('wait', 100).then(() => step('ship', does('ship'), { queue })),
        ]),
      ),
      siblings: createMachine({ invoke: [{ src: fromPromise(async () => ran.push('mail')) }, invoke] }),
    };
  };
  const system: Any = await createTestSystem({
    machines: build(queues, 'work'),
    threads: 3,
    onWarning: ({ code }) => warnings.push(code),
  });
  async function deploy(declared: object, queue?: string): Promise<void> {
    await system.deploy({ machines: build(declared, queue) });
    await system.advance(1000);
  }
  return { system, ran, warnings, deploy, finish, [Symbol.asyncDispose]: () => system.close() };
}

describe('a missing or invalid queue', () => {
  for (const machine of ['function', 'statechart']) {
    for (const [mistake, queues, cause] of [
      ['invalid', { work: { concurrencyMax: '5' } }, 'queues.work.concurrencyMax'],
      ['missing', { wrok: SINGLE }, "has only 'wrok'"],
    ] as const)
      it(`strands a ${machine} while it is ${mistake}, and keeps the order of the jobs`, async () => {
        await using world = await open(queues);
        const { system, ran, warnings, deploy } = world;
        const [job] = await system.enqueue(
          machine,
          [...'fedcba'].map((id) => ({ id })),
        );
        await system.advance(1000);
        expect(warnings).to.include('SYNOD_ACTOR_UNREADABLE');
        await deploy(queues, 'work');
        expect([ran, (await system.count({ isStranded: true })).total]).to.deep.equal([[], 6]);
        expect((await rejectionOf(job.getSnapshot())).message).to.include(cause);
        await deploy({ work: SINGLE }, 'work');
        expect(ran.join('')).to.equal('fedcba');
        expect((await system.count({ isStranded: true })).total).to.equal(0);
      });

    it(`does not keep a ${machine} from being cancelled`, async () => {
      await using world = await open({});
      const { system } = world;
      await system.enqueue(machine, [{}, {}]);
      await system.advance(0);
      expect(await system.cancel({})).to.deep.equal({ cancelled: 2, unhandled: 0 });
      await system.advance(60_000);
      expect((await system.count({ isStranded: true })).total).to.equal(0);
      await world.deploy({ work: SINGLE }, 'work');
      expect(world.ran.filter((name) => name !== 'refund')).to.deep.equal([]);
    });

    it(`does not keep a ${machine} from receiving a cancellation as an event`, async () => {
      await using world = await open({});
      const { system } = world;
      const [job, other] = await system.enqueue(machine, [{}, {}]);
      await system.advance(0);
      expect(await rejectionOf(job.send({ type: 'go' }))).to.have.property('code', 'SYNOD_ACTOR_UNREADABLE');
      await job.send({ type: 'synod.cancel' });
      await other.send({ type: 'synod.cancel' }, { idempotencyKey: 'once' });
      await system.advance(60_000);
      expect((await system.count({ status: 'active' })).total).to.equal(0);
      await world.deploy({ work: SINGLE }, 'work');
      expect(world.ran.filter((name) => name !== 'refund')).to.deep.equal([]);
    });

    for (const [method, cancel] of Object.entries<(job: Any) => Promise<unknown>>({
      cancel: (job) => job.cancel(),
      send: (job) => job.send({ type: 'synod.cancel' }),
      'send with a key': (job) => job.send({ type: 'synod.cancel' }, { idempotencyKey: 'once' }),
    }))
      it(`does not keep a ${machine} from being cancelled while it loads, by ${method}`, async () => {
        await using world = await open({});
        const { system } = world;
        const [job] = await system.enqueue(machine, [{}]);
        await system.advance(0);
        await job.pause();
        await Promise.all([job.resume(), cancel(job)]);
        await system.advance(60_000);
        expect((await system.count({ status: 'active' })).total).to.equal(0);
        await world.deploy({ work: SINGLE }, 'work');
        expect(world.ran.filter((name) => name !== 'refund')).to.deep.equal([]);
      });

    it(`lists a paused ${machine} as stranded only while its code names that queue`, async () => {
      await using world = await open({ work: SINGLE });
      const { system } = world;
      await system.queue('work').pause();
      await (await system.start(machine, { id: 'a' })).pause();
      for (const [queue, total] of [
        ['work', 1],
        ['renamed', 0],
      ] as const) {
        await world.deploy({ renamed: SINGLE }, queue);
        expect((await system.count({ isStranded: true })).total, queue).to.equal(total);
      }
      expect(world.ran).to.deep.equal([]);
    });

    for (const queue of [undefined, 'renamed'])
      it(`lets a ${machine} continue once its code names ${queue ? 'another' : 'no'} queue`, async () => {
        await using world = await open({ work: SINGLE });
        await world.system.queue('work').pause();
        await world.system.enqueue(
          machine,
          [...'fedcba'].map((id) => ({ id })),
        );
        await world.deploy({ renamed: SINGLE }, queue);
        expect(world.ran).to.have.members([...'fedcba']);
        expect(world.warnings).to.deep.equal([]);
      });
  }

  it('does not run a parallel step before the deploy that declares it', async () => {
    await using world = await open({});
    await world.system.start('parallel', { id: 'a' });
    await world.deploy({}, 'work');
    await world.deploy({ work: SINGLE }, 'work');
    expect(world.ran).to.deep.equal(['mail', 'ship']);
  });

  it('does not repeat the other promises of a statechart with each load', async () => {
    await using world = await open({});
    await world.system.start('siblings', { id: 'a' });
    await world.deploy({}, 'work');
    expect(await world.system.cancel({})).to.deep.equal({ cancelled: 0, unhandled: 1 });
    expect((await world.system.count({ isStranded: true })).total).to.equal(1);
    await world.deploy({ work: SINGLE }, 'work');
    expect(world.ran).to.deep.equal(['mail', 'a']);
  });

  it('lists a job as stranded whose running step finishes during a pause', async () => {
    await using world = await open({});
    const actor = await world.system.start('late', { id: 'a' });
    await world.system.advance(1000);
    await actor.pause();
    world.finish();
    await world.system.advance(1000);
    expect(await actor.describe()).to.include({ isStranded: true, isPaused: true });
  });

  it('warns immediately, but lets a running step finish before it strands the actor', async () => {
    await using world = await open({});
    await world.system.start('late', { id: 'a' });
    await world.system.advance(1000);
    expect(world.warnings).to.deep.equal(['SYNOD_ACTOR_UNREADABLE']);
    world.finish();
    await world.system.advance(1000);
    expect((await world.system.count({ isStranded: true })).total).to.equal(1);
    await world.deploy({ work: SINGLE }, 'work');
    expect(world.ran).to.deep.equal(['render', 'ship']);
  });
});
