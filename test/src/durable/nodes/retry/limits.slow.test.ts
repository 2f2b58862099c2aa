import { expect } from 'chai';
import { Registry } from 'prom-client';
import { assign, fromPromise, setup } from 'xstate';
import { type RetryOptions, withRetry } from '../../../../../src/durable/logic/index.ts';
import { type TestSystem, testCrashes } from '../../../../../src/durable/testing/index.ts';
import { TestWorld } from '../../../../../src/durable/testing/test-world.ts';
import type { AnyTestOptions } from '../../../../../src/durable/testing/types.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

interface Job {
  readonly tenant: string;
  /** By default, an attempt succeeds immediately. */
  readonly does?: 'hang' | 'fail';
}

const key: RetryOptions<Job>['key'] = ({ input }) => input.tenant;

const job = setup({
  types: {} as { input: Job; context: Job & { error?: unknown }; events: { type: 'cancel' } },
  actors: { call: fromPromise<void, Job>(async () => {}) },
}).createMachine({
  context: ({ input }) => input,
  initial: 'calling',
  states: {
    calling: {
      on: { cancel: 'done' },
      invoke: {
        src: 'call',
        input: ({ context }) => context,
        onDone: 'done',
        onError: { target: 'done', actions: assign({ error: ({ event }) => event.error }) },
      },
    },
    done: { type: 'final' },
  },
});

type Start = { readonly tenant: string; readonly atMs: number };

function codeWith(options: RetryOptions<Job>, starts: Start[]) {
  const call = fromPromise<void, Job>(async ({ input: { tenant, does } }) => {
    starts.push({ tenant, atMs: Date.now() });
    if (does === 'fail') throw new Error('busy');
    if (does === 'hang') await new Promise(() => {});
  });
  return { machines: { job }, provide: { job: { actors: { call: withRetry(call, options) } } } };
}

async function open(limits: RetryOptions<Job>, options: Partial<AnyTestOptions> = {}) {
  const starts: Start[] = [];
  const world = new TestWorld({ ...codeWith(limits, starts), ...options } as AnyTestOptions);
  const system = (await world.open()) as TestSystem<{ job: typeof job }>;
  const { host } = world;
  const originMs = system.now();
  let last = 0;
  return {
    system,
    host,
    starts,
    start: (tenant: string, count = 1, does?: Job['does']) =>
      Promise.all(
        Array.from({ length: count }, () =>
          system.start('job', { id: `${++last}`, input: { tenant, ...(does && { does }) } }),
        ),
      ),
    timesOf: (tenant: string) =>
      starts.filter((start) => start.tenant === tenant).map(({ atMs }) => atMs - originMs),
    records: () =>
      host.nodes
        .flatMap((node) => [...host.diskOf(node).records.from('')])
        .filter(({ key: [table] }) => table === 'rate' || table === 'rateDue').length,
    [Symbol.asyncDispose]: () => system.close(),
  };
}

describe('limits per key and rates in an actor system', () => {
  for (const threads of [1, 3]) {
    it(`start count attempts of each key in each window, on ${threads} threads`, async () => {
      await using world = await open({ key, rate: { count: 2, perMs: DAY_MS }, timeoutMs: 10 }, { threads });
      await world.start('a');
      await world.system.advance(HOUR_MS);
      await Promise.all([world.start('a', 4), world.start('b', 3)]);
      await world.system.advance(3 * DAY_MS);
      expect(world.timesOf('a')).to.deep.equal([0, HOUR_MS, DAY_MS, DAY_MS + HOUR_MS, 2 * DAY_MS]);
      expect(world.timesOf('b')).to.deep.equal([HOUR_MS, HOUR_MS, DAY_MS + HOUR_MS]);
    });

    it(`keep a window and its unused budget across crashes, and then delete it, on ${threads} threads`, async () => {
      await using world = await open({ key, rate: { count: 3, perMs: DAY_MS } }, { threads });
      await Promise.all([world.start('a', 2), world.start('idle')]);
      await world.system.advance(HOUR_MS);
      await world.system.crash();
      await world.start('a', 2);
      await world.system.advance(HOUR_MS);
      await world.system.crash();
      expect(world.records()).to.equal(4);
      await world.system.advance(DAY_MS);
      const [, , third, fourth] = world.timesOf('a');
      expect(third).to.be.within(HOUR_MS, HOUR_MS + 1000);
      expect([fourth, world.records()]).to.deep.equal([DAY_MS, 2]);
      await world.system.advance(DAY_MS);
      expect(world.records()).to.equal(0);
    });
  }

  it('count retries, and an attempt that runs again after a crash', async () => {
    await using world = await open({ key, rate: { count: 1, perMs: HOUR_MS }, attemptsMax: 3 });
    await Promise.all([world.start('a', 1, 'fail'), world.start('b', 1, 'hang')]);
    await world.system.crash();
    await world.system.advance(DAY_MS);
    expect([world.timesOf('a'), world.timesOf('b')]).to.deep.equal([
      [0, HOUR_MS, 2 * HOUR_MS],
      [0, HOUR_MS],
    ]);
  });

  it('limit the concurrency of each key, also while single threads restart', async () => {
    await using world = await open({ key, concurrencyMax: 1 }, { threads: 3 });
    const tenants = [...'abcdef'];
    for (const tenant of tenants) await world.start(tenant, 1, 'hang');
    for (const tenant of tenants) await world.start(tenant, 2, 'hang');
    expect(world.starts.map(({ tenant }) => tenant)).to.deep.equal(tenants);
    for (const thread of [0, 1, 2]) {
      await world.system.crash(thread as never);
      await world.system.restart(thread);
      await world.system.advance(1000);
    }
    // Each permit is passed on at least once, and at most once for each restart.
    for (const tenant of tenants) expect(world.timesOf(tenant).length).to.be.within(2, 4);
    expect(world.records()).to.equal(0);
  });

  it('send no messages while attempts wait, and none for idle keys', async () => {
    await using world = await open({ key, rate: { count: 1, perMs: DAY_MS } }, { threads: 3 });
    for (const tenant of 'abcdef') await world.start(tenant, 2);
    await world.system.advance(1000);
    let frames = 0;
    world.host.watchFrames((frame) => {
      if (Buffer.from(frame).includes('fifoNotes')) frames += 1;
    });
    await world.system.advance(HOUR_MS);
    expect(frames).to.equal(0);
    await world.system.advance(DAY_MS);
    expect(frames).to.be.above(0);
  });

  it('use up no rate for an invocation that is cancelled while it waits', async () => {
    await using world = await open({ rate: { count: 1, perMs: HOUR_MS } }, { threads: 2 });
    await world.start('a');
    const [cancelled] = await world.start('b');
    await world.start('c');
    await cancelled!.send({ type: 'cancel' });
    await world.system.advance(DAY_MS);
    expect([world.timesOf('b'), world.timesOf('c')]).to.deep.equal([[], [HOUR_MS]]);
  });

  it('show the waiting attempts in describe and in the metrics, also after their eviction', async () => {
    await using world = await open({ key, concurrencyMax: 1 }, { threads: 2 });
    const registry = new Registry();
    world.system.registerMetrics(registry);
    const actors = [...(await world.start('a', 1, 'hang')), ...(await world.start('a', 2))];
    await world.system.advance(HOUR_MS);
    const descriptions = await Promise.all(actors.map((actor) => actor.describe()));
    const waits = descriptions.map(({ invocations }) => invocations[0]!.isWaitingForPermit);
    expect(waits).to.deep.equal([undefined, true, true]);
    const [metrics] = await Promise.all([registry.metrics(), world.system.advance(0)]);
    expect(metrics).to.include('synod_actor_attempts_waiting 2').and.include('synod_actors_in_memory 1');
  });

  it('apply the rate of a deploy to the starts so far, and to the waiting actors', async () => {
    await using world = await open({ key, rate: { count: 1, perMs: DAY_MS } });
    await world.start('a', 3);
    await world.system.deploy(codeWith({ key, rate: { count: 2, perMs: HOUR_MS } }, world.starts));
    await world.system.advance(DAY_MS);
    expect(world.timesOf('a').map((ms) => Math.floor(ms / HOUR_MS))).to.deep.equal([0, 0, 1]);
    // The last start also counts for the earlier period, which a namesake might still use.
    await world.system.advance(2 * HOUR_MS);
    expect(world.records()).to.equal(0);
  });

  it('stay with a limitName when a deploy exposes the logic under another machine first', async () => {
    const limits = { limitName: 'shop', rate: { count: 1, perMs: HOUR_MS } };
    await using world = await open(limits);
    await world.start('a', 2);
    const next = job.provide(codeWith(limits, world.starts).provide.job);
    await world.system.deploy({ machines: { aaa: next, job: next } });
    await world.system.advance(DAY_MS);
    expect(world.timesOf('a').map((ms) => Math.floor(ms / HOUR_MS))).to.deep.equal([0, 1]);
  });

  it('are shared by all logic with one limitName', async () => {
    const starts: Start[] = [];
    const provided = () => codeWith({ limitName: 'shop', concurrencyMax: 1 }, starts).provide.job;
    const machines = { job: job.provide(provided()), other: job.provide(provided()) };
    await using world = await open({}, { machines, provide: {} });
    await world.start('a', 1, 'hang');
    await world.system.start('other' as 'job', { id: 'o', input: { tenant: 'b' } });
    await world.system.advance(1000);
    expect(starts.map(({ tenant }) => tenant)).to.deep.equal(['a']);
    await world.system.get('job', '1').send({ type: 'cancel' });
    await world.system.advance(1000);
    expect(starts.map(({ tenant }) => tenant)).to.deep.equal(['a', 'b']);
  });

  it('load the waiting actors of all keys in turn when the system restarts', async () => {
    const loaded: string[] = [];
    const noteLoad = ({ input: { tenant } }: { input: Job }) => {
      loaded.push(tenant);
      return tenant;
    };
    await using world = await open({ key: noteLoad, concurrencyMax: 1 });
    await world.start('a', 20, 'hang');
    await world.system.advance(1000);
    await world.start('b', 2, 'hang');
    loaded.length = 0;
    await world.system.crash();
    expect(loaded.join('')).to.equal(`abab${'a'.repeat(18)}`);
  });

  it('evict the actors in a long queue before they are idle, and check 256 keys a second after a restart', async () => {
    const loaded = new Set<string>();
    const noteLoad = ({ input: { tenant } }: { input: Job }) => (loaded.add(tenant) && tenant) as string;
    await using world = await open({ key: noteLoad, total: { concurrencyMax: 1 } }, { inMemoryMax: 400 });
    for (let tenant = 0; tenant < 300; tenant++) await world.start(String(tenant), 1, 'hang');
    expect((await world.system.status()).threads[0]!.inMemory).to.be.below(30);
    loaded.clear();
    await world.system.crash();
    expect(loaded.size).to.be.within(256, 257);
    await world.system.advance(1000);
    expect(loaded.size).to.equal(300);
  });

  it('accept numbers and long keys, and fail only the invocation for any other key', async () => {
    const long = 'x'.repeat(100_000);
    const keys: Record<string, unknown> = { one: 1, text: '1', long, longer: `${long}y`, object: {} };
    const badKey = ({ input }: { input: Job }) => {
      if (input.tenant === 'throws') throw new RangeError('planned');
      return keys[input.tenant] as string;
    };
    await using world = await open({ key: badKey, rate: { count: 1, perMs: HOUR_MS } });
    for (const tenant of ['one', 'text', 'long', 'longer']) await world.start(tenant);
    const errors: unknown[] = [];
    for (const tenant of ['object', 'missing', 'throws'])
      errors.push((await (await world.start(tenant))[0]!.getSnapshot()).context.error);
    expect(world.starts.map(({ tenant }) => tenant)).to.deep.equal(['one', 'long', 'longer']);
    expect(errors[0]).to.have.property('code', 'SYNOD_BAD_OPTION');
    expect(String(errors[1])).to.include('key: expected the function to return a string or a finite number');
    expect(errors[2]).to.be.instanceOf(RangeError);
  });

  it('hold at every crash point', async () => {
    const starts: Start[] = [];
    const code = codeWith({ key, rate: { count: 1, perMs: HOUR_MS } }, starts);
    await testCrashes({ ...code, threads: 2 }, async (system) => {
      starts.length = 0;
      const jobs = ['1', '2'].map((id) => system.start('job', { id, input: { tenant: 'a' } }));
      for (const actor of await Promise.all(jobs)) await actor.output({ timeoutMs: DAY_MS });
      for (const [index, { atMs }] of starts.slice(1).entries())
        expect(atMs - starts[index]!.atMs).to.be.at.least(HOUR_MS);
    });
  });
});
