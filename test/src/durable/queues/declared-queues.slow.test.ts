import { expect } from 'chai';
import { Registry } from 'prom-client';
import { createMachine, fromPromise } from 'xstate';
import { fromSteps, type StepOptions, type Steps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';

const HOUR_MS = 3_600_000;
const HOURLY = { count: 1, perMs: HOUR_MS };
const SINGLE = { total: { concurrencyMax: 1 } };

interface Input extends StepOptions {
  readonly sleepMs?: number;
  readonly waits?: boolean;
  readonly fails?: boolean;
  readonly hangs?: boolean;
}

/** Opens a system whose jobs use the queue `work`, unless their input says otherwise. */
async function open(work: unknown, options: object = {}) {
  const seen = { starts: [] as string[], warnings: [] as string[], loads: 0, options: {} as StepOptions };
  const job = fromSteps(async ({ self, input = {}, step, sleep, receive }: Steps<Input | undefined>) => {
    const { sleepMs, waits, fails, hangs, ...given } = input;
    seen.loads += 1;
    if (sleepMs) await sleep('delay', sleepMs);
    if (waits) await receive('go', { type: 'go' });
    const run = ({ attempt }: { attempt: number }): unknown => {
      seen.starts.push(self.id);
      if (fails && attempt === 1) throw new Error('down');
      return hangs && new Promise(() => {});
    };
    await step('run', run, { queue: given.limitName ? undefined : 'work', ...given, ...seen.options });
  });
  const src = withRetry(
    fromPromise(async () => seen.starts.push('chart')),
    { queue: 'work' },
  );
  const caller = fromSteps(({ self, call }: Steps) =>
    Promise.all([...self.id].map((id) => call('job', 'job', { id }))),
  );
  const machines = {
    job,
    caller,
    chart: createMachine({ invoke: { id: 'call', src } }),
  };
  const system = await createTestSystem({
    machines: { ...machines, queues: { work } },
    threads: 3,
    onWarning: ({ code }) => seen.warnings.push(code),
    onActorFailed() {},
    ...options,
  });
  return Object.assign(seen, {
    system,
    queue: system.queue('work'),
    add: (ids: string, input?: Input) =>
      system.enqueue(
        'job',
        ids.split(' ').map((id) => ({ id, input })),
      ),
    deploy: (queues: object) => system.deploy({ machines: { ...machines, queues } }),
    served: (ms = 1000) => system.advance(ms).then(() => seen.starts.splice(0).join(' ')),
    async metrics(): Promise<string[]> {
      const registry = new Registry();
      system.registerMetrics(registry);
      return (await Promise.all([registry.metrics(), system.advance(10)]))[0].split('\n');
    },
    [Symbol.asyncDispose]: () => system.close(),
  });
}

describe('a declared queue', () => {
  it('orders jobs by their start, event or due time, keeps the place of a paused actor, and puts a retry last', async () => {
    await using world = await open(SINGLE);
    const { system, queue } = world;
    await queue.pause();
    const [event] = await world.add('event', { waits: true });
    const [timer] = await world.add('timer', { sleepMs: 10 });
    await world.add('retried', { fails: true, backOffMs: 0 });
    await world.add('f e d c b a');
    await system.start('chart', { id: 'c' });
    await event!.send({ type: 'go' });
    await Promise.all([timer!.pause(), system.get('job', 'e').pause()]);
    await system.advance(20);
    await world.add('late');
    await system.crash();
    await system.resume({});
    expect(await world.served(0)).to.equal('');
    await queue.resume();
    expect(await world.served()).to.equal('retried f e d c b a chart event timer late retried');
  });

  it('takes new numbers from a deploy and is read without loading a waiter, which keeps its key and priority', async () => {
    await using world = await open({ rate: HOURLY });
    await world.add('a', { key: 'x' });
    await world.served();
    await world.add('b c d e', { key: 'x', priority: 2 });
    const since = world.system.now();
    await world.served();
    Object.assign(world, { loads: 0, options: { key: 'y', priority: 1 } });
    await world.deploy({ work: { rate: { ...HOURLY, count: 2 } } });
    expect(await world.served()).to.equal('b');
    const jobs = [...'cde'].map((id) => ({ machine: 'job', id, step: 'run', key: 'x', priority: 2, since }));
    expect(await Array.fromAsync(world.queue.list())).to.deep.equal(
      jobs.map((job) => ({ ...job, phase: 'waiting' })),
    );
    expect(await world.system.queues()).to.deep.equal([
      {
        name: 'work',
        waiting: 3,
        running: 0,
        oldestWaitingSince: since,
        isPaused: false,
        limits: { rate: { ...HOURLY, count: 2 } },
      },
    ]);
    expect(world.loads).to.equal(1);
    await world.system.get('job', 'd').getSnapshot();
    expect(await Array.fromAsync(world.queue.list({ phase: 'waiting' }))).to.deep.equal(jobs);
  });

  it('overrides only the named limits, across deploys and until a reset', async () => {
    await using world = await open({ concurrencyMax: 1, total: { concurrencyMax: 2 } });
    const { queue } = world;
    await world.add('a b c d e', { hangs: true });
    await queue.set({ concurrencyMax: Number.POSITIVE_INFINITY });
    expect(await queue.describe()).to.include({ running: 2, waiting: 3 });
    await queue.set({ total: { concurrencyMax: 4 } });
    const work = { concurrencyMax: 5, total: { rate: { ...HOURLY, count: 9 } } };
    await world.deploy({ work });
    await world.served();
    expect(await queue.describe()).to.deep.include({
      running: 4,
      limits: { total: { ...work.total, concurrencyMax: 4 } },
    });
    await queue.pause();
    await queue.reset();
    expect(await queue.describe())
      .to.deep.include({ running: 4, limits: work, isPaused: true })
      .and.not.have.property('overrides');
  });

  it('applies a rate that is set while keys are waiting', async () => {
    await using world = await open({});
    await world.queue.pause();
    await world.add('a b c');
    await world.served();
    await Promise.all([world.queue.set({ rate: HOURLY }), world.queue.resume()]);
    expect([await world.served(), await world.served(HOUR_MS)]).to.deep.equal(['a', 'b']);
  });

  it('keeps the starts of an idle window when its period becomes longer', async () => {
    for (const limitsOf of [(rate: object) => ({ rate }), (rate: object) => ({ total: { rate } })]) {
      await using world = await open(limitsOf({ count: 1, perMs: 60_000 }));
      await world.add('a');
      await world.deploy({ work: limitsOf(HOURLY) });
      await world.served(120_000);
      await world.add('b');
      expect([await world.served(), await world.served(HOUR_MS)]).to.deep.equal(['', 'b']);
    }
  });

  it('serves the callees of a fan-out in the order of the calls', async () => {
    await using world = await open(SINGLE);
    await world.queue.pause();
    await world.system.start('caller', { id: 'fedcba' });
    await world.served();
    await world.queue.resume();
    expect(await world.served()).to.equal('f e d c b a');
  });

  it('strands its jobs when it is removed, and serves them in order when it returns', async () => {
    await using world = await open(SINGLE);
    await world.queue.pause();
    await world.add('c b a');
    await world.deploy({});
    await world.served();
    expect(await world.metrics()).to.include('synod_actors_stranded{machine="job"} 3');
    expect((await rejectionOf(world.system.get('job', 'a').getSnapshot())).message).to.include(
      "it waits in the queue 'work'",
    );
    await world.deploy({ work: SINGLE });
    expect(await world.served()).to.equal('');
    expect(await world.metrics()).to.include('synod_actors_stranded{machine="job"} 0');
    await world.queue.resume();
    expect(await world.served()).to.equal('c b a');
  });

  it('tells waiting, running and backing off apart in descriptions and metrics', async () => {
    await using world = await open(SINGLE);
    const jobs = await world.add('a', { fails: true, backOffMs: HOUR_MS });
    for (const id of 'bcd') jobs.push(...(await world.add(id, { hangs: true, key: 'secret' })));
    await world.served(2000);
    await jobs[3]!.pause();
    const phases = await Promise.all(jobs.map(async (job) => (await job.describe()).steps![0]!.phase));
    expect(phases).to.deep.equal(['backingOff', 'running', 'waiting', 'waiting']);
    expect((await Array.fromAsync(world.queue.list({ phase: 'running' }))).map(({ id }) => id)).to.deep.equal(
      ['b'],
    );
    const lines = await world.metrics();
    const values = { waiting: 1, running: 1, paused: 0, wait_seconds_count: 2, run_seconds_count: 1 };
    expect(lines).to.include.members(
      Object.entries(values).map(([name, value]) => `synod_queue_${name}{queue="work"} ${value}`),
    );
    expect(lines.join())
      .to.match(/oldest_wait_seconds\{queue="work"\} (2|1\.99)/)
      .and.not.include('secret');
  });

  it('lists more jobs than one page holds once each, although some leave meanwhile', async () => {
    await using world = await open({});
    await world.queue.pause();
    const jobs = await world.system.enqueue('job', Array(1100).fill({}));
    const listed: string[] = [];
    for await (const { id } of world.queue.list()) if (listed.push(id) === 1) await jobs.pop()!.delete();
    expect(listed).to.deep.equal(jobs.map(({ id }) => id));
  });

  it('limits each node of a cluster with partitions, also after one has died', async () => {
    const replicate = { protocol: 'raft', nodes: 3, partitions: 6 };
    await using world = await open({ perProcess: { concurrencyMax: 2 } }, { threads: 2, replicate });
    await world.served();
    await world.system.enqueue('job', Array(30).fill({ input: { hangs: true } }));
    await world.served();
    expect(await world.queue.describe()).to.include({ running: 6, waiting: 24 });
    await world.system.crash(1);
    await world.served(20_000);
    expect(await world.queue.describe()).to.include({ running: 4, waiting: 26 });
  });

  it('warns of a mistyped limit before any job uses it, but not of an unrelated export', async () => {
    for (const [work, warnings] of [
      [{ concurrency: 1 }, ['SYNOD_BAD_QUEUES']],
      ['a name', []],
      [new Map(), []],
    ]) {
      await using world = await open(work, { threads: 1 });
      await world.served();
      expect(world.warnings).to.deep.equal(warnings);
    }
  });

  it('rejects numbers beside it, and cannot be steered while it is invalid', async () => {
    await using world = await open({ concurrency: 1 });
    const errorOf = async (id: string, input: Input) => {
      const [job] = await world.add(id, input);
      await world.served();
      const { code, message } = Object((await job!.describe()).error);
      return `${code} ${message}`;
    };
    for (const [name, value] of Object.entries({
      concurrencyMax: 1,
      rate: HOURLY,
      ...SINGLE,
      limitName: 'x',
    }))
      expect(await errorOf(name, { queue: 'work', [name]: value })).to.include(`SYNOD_BAD_OPTION ${name}:`);
    const { queue } = world;
    for (const call of [
      () => queue.pause(),
      () => queue.describe(),
      () => queue.list().next(),
      () => queue.set({ concurrencyMax: 0 }),
    ])
      expect(await codeOf(call())).to.equal('SYNOD_BAD_OPTION');
  });
});

describe('an inline limit', () => {
  it('is listed under its name, but cannot be steered', async () => {
    await using world = await open({});
    await world.add('a b', { limitName: 'bank', concurrencyMax: 1, hangs: true });
    await world.served();
    const bank = world.system.queue('bank');
    expect(await bank.describe()).to.deep.include({
      waiting: 1,
      running: 1,
      isInline: true,
      limits: { concurrencyMax: 1 },
    });
    expect((await rejectionOf(bank.pause())).message).to.include('cannot be steered');
  });

  it('keeps its window beside a namesake with a shorter period, and warns about that namesake', async () => {
    await using world = await open({}, { threads: 1 });
    await world.add('a', { limitName: 'bank', rate: HOURLY });
    await world.add('own', { limitName: 'bank', key: 'own', concurrencyMax: 9 });
    await world.served();
    expect(world.warnings).to.deep.equal([]);
    await world.add('fast', { limitName: 'bank', rate: { count: 1, perMs: 10 } });
    expect(await world.served(60_000)).to.equal('fast');
    expect(world.warnings).to.deep.equal(['SYNOD_LIMITS_DIFFER']);
    await world.deploy({});
    await world.add('b', { limitName: 'bank', rate: HOURLY });
    expect([await world.served(), await world.served(HOUR_MS)]).to.deep.equal(['', 'b']);
    await world.add('bare', { limitName: 'bank' });
    await world.served();
    expect(world.warnings).to.have.length(2);
  });
});

describe('enqueue', () => {
  it('makes up missing ids, skips existing ones, and starts nothing if a job is invalid', async () => {
    await using world = await open({});
    const { system } = world;
    const jobs = await system.enqueue('job', [{}, { id: 'a' }, { id: 'a' }, {}]);
    await Promise.all(jobs.map((job) => job.output()));
    for (const invalid of [[{}, { id: '' }], [{}, { data: 1 }], {}, Array(100_001)])
      expect(await codeOf(system.enqueue('job', invalid as never))).to.equal('SYNOD_BAD_OPTION');
    expect(await system.enqueue('job', [])).to.deep.equal([]);
    expect([world.starts.length, (await system.count()).total]).to.deep.equal([3, 3]);
  });
});

describe('retention.machines', () => {
  const job = fromSteps(async ({ self, sleep }: Steps) =>
    sleep('work', 1).then(() => self.id === 'failed' && JSON.parse('')),
  );
  const machines = { short: job, forever: job, usual: job };

  it('replaces only the named times, also after a restart', async () => {
    const own = { short: { doneMs: 1000 }, forever: { failedMs: Number.POSITIVE_INFINITY } };
    const retention = { doneMs: HOUR_MS, failedMs: HOUR_MS, machines: own };
    await using system = await createTestSystem({ machines, retention, onActorFailed() {} });
    const leftAfter = async (ms: number) =>
      (await system.advance(ms).then(() => Array.fromAsync(system.list()))).map(
        ({ machine, id }) => `${machine} ${id}`,
      );
    for (const machine of Object.keys(machines))
      await system.enqueue(machine as 'usual', [{ id: 'done' }, { id: 'failed' }]);
    expect(await leftAfter(2000))
      .to.have.length(5)
      .and.not.include('short done');
    await system.crash();
    expect(await leftAfter(HOUR_MS)).to.deep.equal(['forever failed']);
  });

  it('rejects an unknown machine', async () => {
    expect(await codeOf(createTestSystem({ machines, retention: { machines: { shrot: {} } } }))).to.equal(
      'SYNOD_BAD_OPTION',
    );
  });
});
