import { once } from 'node:events';
import { expect } from 'chai';
import { createMachine } from 'xstate';
import { fromSteps, type Steps, startActor } from '../../../../src/durable/logic/index.ts';
import { createTestSystem, testRaces } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import type { Any } from '../functions/harness.ts';

const IDS = Array.from({ length: 150 }, (_, number) => `m-${number}`);
const queues = { work: { total: { concurrencyMax: 1 } } };

/** Starts more jobs than fit into memory. The first step of each lasts for `renderMs`. */
async function withBacklog(renderMs?: number) {
  const rendered = new Set<string>();
  const mail = fromSteps(async ({ self, step }: Steps) => {
    await step('render', ({ signal }) => rendered.add(self.id) && once(signal, 'abort').then(() => {}), {
      timeoutMs: renderMs,
      attemptsMax: 1,
    }).catch((error) => {
      if (error.code === 'SYNOD_CANCELLED') throw error;
    });
    await step('send', () => {}, { queue: 'work' });
  });
  const campaign = createMachine({
    initial: 'open',
    states: { open: {} },
    entry: ({ self }) => {
      for (const id of IDS) startActor(self, 'mail', { id });
    },
  });
  const system: Any = await createTestSystem({
    machines: { mail, campaign, queues },
    threads: 1,
    inMemoryMax: 10,
  });
  await system.queue('work').pause();
  await system.start('campaign', { id: 'c' });
  await system.advance(0);
  expect(rendered.size).to.be.below(40);
  return { system, rendered, [Symbol.asyncDispose]: () => system.close() };
}

describe('jobs that wait for room to start', () => {
  it('are counted and listed once, also after a restart and while they start', async () => {
    await using world = await withBacklog(500);
    const { system } = world;
    expect((await system.count({ machine: 'mail' })).total).to.equal(150);
    await system.crash();
    expect((await system.count({ status: 'active' })).total).to.equal(151);
    expect((await system.count({ idPrefix: 'm-14' })).total).to.equal(11);
    expect(await Array.fromAsync(system.list({ status: 'done' }))).to.deep.equal([]);
    const listed: string[] = [];
    for await (const { id } of system.list({ machine: 'mail' }))
      if (listed.push(id) === 1) await system.advance(2000);
    expect(listed).to.have.members(IDS);
  });

  it('are cancelled without a wait, and without running', async () => {
    await using world = await withBacklog();
    const { system, rendered } = world;
    const startMs = system.now();
    expect(await system.cancel({ machine: 'mail' })).to.deep.equal({ cancelled: 150, unhandled: 0 });
    expect(system.now()).to.equal(startMs);
    expect(rendered.size).to.be.below(75);
  });

  it('are paused or deleted without running, and run once they are resumed', async () => {
    await using world = await withBacklog();
    const { system, rendered } = world;
    const last = system.get('mail', IDS.at(-1));
    await Promise.all([last.pause(), last.resume(), system.get('mail', IDS.at(-2)).delete()]);
    await system.advance(0);
    expect(IDS.slice(-2).map((id) => rendered.has(id))).to.deep.equal([false, true]);
    expect(await system.pause({ machine: 'mail' })).to.deep.equal({ paused: 149 });
    expect(rendered.size).to.be.below(75);
    await system.resume({});
    await system.advance(0);
    expect(rendered.size).to.equal(149);
  });

  it('make a queue incomplete until they have started', async () => {
    await using world = await withBacklog(500);
    const queue = world.system.queue('work');
    expect(await queue.describe()).to.include({ isIncomplete: true });
    await world.system.advance(60_000);
    expect(await queue.describe())
      .to.include({ waiting: 150 })
      .and.not.have.property('isIncomplete');
  });

  it('make a bulk action on a state wait beyond timeoutMs while they make progress', async () => {
    await using world = await withBacklog(500);
    const startMs = world.system.now();
    await world.system.pause({ machine: 'mail', matches: 'send' }, { timeoutMs: 1000 });
    expect(world.system.now() - startMs).to.be.above(2000);
    expect(world.rendered.size).to.equal(150);
  });

  it('make it reject if they make none, but do not delay one for another machine', async () => {
    await using world = await withBacklog();
    const { system } = world;
    const error = await rejectionOf(
      system.cancel({ machine: 'mail', matches: 'render' }, { timeoutMs: 2000 }),
    );
    expect(`${error.code} ${error.message}`).to.match(/^SYNOD_TIMEOUT .*nothing was changed/);
    const startMs = system.now();
    expect(await system.pause({ machine: 'campaign', matches: 'open' })).to.deep.equal({ paused: 1 });
    expect(system.now()).to.equal(startMs);
  });
});

describe('testRaces with queues', () => {
  const ran: string[] = [];
  const job = fromSteps(({ self, step }: Steps) =>
    step('run', () => void ran.push(self.id), { queue: 'work' }),
  );
  const options = { machines: { job, queues }, runs: 30 };

  it('tries both orders of two calls of enqueue, and keeps the order within each', async () => {
    const orders = new Set<string>();
    await testRaces(options, async (system) => {
      await system.queue('work').pause();
      await Promise.all(
        ['ab', 'xy'].map((ids) =>
          system.client().enqueue(
            'job',
            [...ids].map((id) => ({ id })),
          ),
        ),
      );
      await system.queue('work').resume();
      await system.advance(60_000);
      orders.add(ran.splice(0).join(''));
    });
    expect([...orders]).to.have.members(['abxy', 'xyab']);
  });

  it('names a paused queue when a run is stuck', async () => {
    const error = await rejectionOf(
      testRaces(options, async (system) => {
        await system.queue('work').pause();
        await (await system.start('job', { id: 'a' })).output();
      }),
    );
    expect(error.message).to.include("the queue 'work' is paused, with 1 waiting job");
  });
});
