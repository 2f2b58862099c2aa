import { expect } from 'chai';
import { createActor, createMachine, toPromise } from 'xstate';
import { releaseOf } from '../../../../src/durable/backends/postgres/release.ts';
import { DataCodec } from '../../../../src/durable/data/codec/data-codec.ts';
import { isBucket } from '../../../../src/durable/data/queues/queue-buckets.ts';
import { Activation } from '../../../../src/durable/executor/activation/activation.ts';
import { fromJob, fromSteps, type Job, type Steps } from '../../../../src/durable/logic/index.ts';
import { Namesakes } from '../../../../src/durable/logic/steps/work/namesakes.ts';
import { Limiter } from '../../../../src/durable/shard/limiter/limiter.ts';
import { createTestSystem, testCrashes, testRaces } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { type Any, fails } from '../functions/harness.ts';
import { TestSdk } from '../monitoring/sdk.ts';

const queues = { work: { total: { concurrencyMax: 1 } }, other: {} };
const QUEUED = { queue: 'work' };
const KEYED = { ...QUEUED, key: ({ input }: Any) => input.tenant };

/** Returns the function to which a job is equivalent. */
function asFunction(handler: (job: Any) => unknown, { step: name = 'run', version, ...options }: Any) {
  return fromSteps(({ step }: Steps) => step(name, handler, options), { version });
}

async function withPausedQueue(machines: object, options: object = {}): Promise<Any> {
  const system = await createTestSystem({
    machines: { queues, ...machines },
    threads: 1,
    onWarning() {},
    onActorFailed() {},
    ...options,
  });
  await system.queue('work').pause();
  return system;
}

/** Counts the activations of the machine `job`, and those of them that have created an XState actor. */
function countLoads() {
  const { load, noteChild } = Activation.prototype;
  const counts = { activations: 0, instances: 0 };
  const patched = patch(Activation.prototype, {
    load(this: Activation, ...values) {
      if (this.key[0] === 'job') counts.activations += 1;
      load.apply(this, values);
    },
    noteChild(this: Activation, ...values) {
      if (this.key[0] === 'job') counts.instances += 1;
      noteChild.apply(this, values);
    },
  });
  return { counts, ...patched };
}

describe('fromJob', () => {
  it('keeps the place of a waiter whose input a deployed key would reject', async () => {
    const codeWith = (options: object) => ({
      job: fromJob(() => 1, options),
      plain: asFunction(() => 1, options),
    });
    await using system = await withPausedQueue(codeWith(QUEUED));
    for (const machine of ['job', 'plain']) await system.start(machine, { id: 'a', input: {} });
    await system.deploy({ machines: { queues, ...codeWith(KEYED) } });
    await system.queue('work').resume();
    for (const machine of ['job', 'plain']) expect(await system.get(machine, 'a').output()).to.equal(1);
  });

  it('names the option that continues the step of an earlier function', async () => {
    await using system = await withPausedQueue({ job: asFunction(() => 1, { ...QUEUED, step: 'encode' }) });
    await system.start('job', { id: 'a' });
    await system.deploy({ machines: { queues, job: fromJob(() => 1, QUEUED) } });
    const { message } = await rejectionOf(system.get('job', 'a').output());
    expect(message).to.include('pass { step: "encode" } to fromJob').and.not.include('added');
  });

  it('names the migration that continues the runs of two step names', async () => {
    const codeWith = (options: object) => ({ queues, job: fromJob(() => 1, { ...QUEUED, ...options }) });
    await using system = await withPausedQueue(codeWith({ step: 'encode' }));
    const first = await system.start('job', { id: 'a' });
    await system.deploy({ machines: codeWith({}) });
    const second = await system.start('job', { id: 'b' });
    await system.deploy({ machines: codeWith({ step: 'encode' }) });
    const { message } = await rejectionOf(second.output());
    const rename = new Function('steps', `return ${/context\.steps to (.*?\))\. /.exec(message)![1]}`);
    const job = (saved: Any) => ({
      ...saved,
      context: { ...saved.context, steps: rename(saved.context.steps) },
    });
    await system.deploy({ machines: { ...codeWith({ step: 'encode', version: '2' }), migrations: { job } } });
    await system.queue('work').resume();
    expect([await first.output(), await second.output()]).to.deep.equal([1, 1]);
  });

  it('gives the remedy once in the error of a failed caller', async () => {
    const job = fromJob(() => Promise.reject(new Error('planned')), { attemptsMax: 1 });
    const caller = fromSteps(({ call }) => call('job', 'job'));
    await using system = await withPausedQueue({ job, caller });
    const { message } = await rejectionOf((await system.start('caller', { id: 'a' })).output());
    expect(message.match(/planned|Fix the machine/g)).to.deep.equal(['planned', 'Fix the machine']);
  });

  it('shows its step among the children that its attributes read', async () => {
    const attributes = { job: ({ children }: Any) => ({ pending: Object.keys(children) }) };
    await using system = await withPausedQueue({ job: fromJob(() => 1, QUEUED), attributes });
    await system.start('job', { id: 'a' });
    expect((await system.count({ machine: 'job', attributes: { pending: 'run' } })).total).to.equal(1);
  });

  it('shows an interruption while it waits for a permit again', async () => {
    await using system = await withPausedQueue({ job: fromJob(() => new Promise(() => {}), QUEUED) });
    const job = await system.start('job', { id: 'a' });
    await system.queue('work').resume();
    await system.advance(2000);
    await system.queue('work').pause();
    await system.crash();
    await system.advance(1000);
    expect((await job.describe()).steps[0]).to.include({ phase: 'waiting', interruptions: 1 });
    await system.queue('work').resume();
    await system.advance(1000);
    expect((await job.describe()).steps[0]).to.include({ phase: 'running', interruptions: 1 });
  });

  it('continues the trace of its start after it has waited', async () => {
    using sdk = new TestSdk();
    await using system = await withPausedQueue({ job: fromJob(() => 'sent', QUEUED) });
    const job: Any = await sdk.inSpan('call', () => system.start('job', { id: 'a' }));
    await system.queue('work').resume();
    expect(await job.output()).to.equal('sent');
    expect(sdk.paths.filter((path) => /^call > .*attempt step$/.test(path))).to.have.length(1);
  });

  it("passes the step's arguments, self and the services to each attempt", async () => {
    const keys = new Set<string>();
    const job = fromJob(
      async ({ input, self, services, attempt, idempotencyKey, signal }: Job<number[], Any>) => {
        keys.add(idempotencyKey);
        const number = input.pop();
        if (attempt < 3) throw new Error('busy');
        return [self.id, await services.math.double(number), signal.aborted];
      },
      QUEUED,
    );
    await using system = await createTestSystem({
      machines: { job, queues },
      services: { math: { double: (n: number) => 2 * n } },
    });
    const [actor] = await system.enqueue('job', [{ id: 'a', input: [21] }]);
    await system.advance(10_000);
    expect(await actor!.output()).to.deep.equal(['a', 42, false]);
    expect(keys.size).to.equal(1);
  });

  it('rejects invalid arguments when it is defined', () => {
    expect(() => fromJob('run' as never)).to.throw('handler');
    for (const options of [
      { step: '' },
      { atemptsMax: 1 },
      { added: true },
      { priority: 1 },
      { concurrencyMax: 1, ...QUEUED },
    ])
      expect(() => fromJob(() => {}, options as never)).to.throw(Object.keys(options)[0]);
  });

  it('runs under plain XState, as an invocation and without a queue', async () => {
    const job = fromJob(({ input }: Job<number>) => input + 1, QUEUED);
    expect(await toPromise(createActor(job, { input: 1 }).start())).to.equal(2);
    const chart = createMachine({
      initial: 'working',
      states: { working: { invoke: { src: job, input: 1, onDone: 'ended' } }, ended: { type: 'final' } },
    });
    await using system = await withPausedQueue({ chart, free: fromJob(() => 'ran') });
    expect(await (await system.start('free', { id: '1' })).output()).to.equal('ran');
    const actor = await system.start('chart', { id: '1' });
    expect(await system.queue('work').describe()).to.include({ waiting: 1 });
    await system.queue('work').resume();
    await actor.output();
  });

  it('accepts a fake for its step, and no other name', async () => {
    const machines = { queues, job: fromJob(fails('real'), { ...QUEUED, step: 'send' }) };
    const open = (steps: Any): Any => createTestSystem({ machines, provide: { job: { steps } } });
    await using system = await open({ send: () => 'faked' });
    expect(await (await system.start('job', { id: '1' })).output()).to.equal('faked');
    expect((await rejectionOf(open({ run() {} }))).message).to.include("unknown step 'run'");
  });

  for (const search of [testCrashes, testRaces])
    it(`finishes in every run of ${search.name}`, async () => {
      const job = fromJob(({ input }: Job<number>) => input, QUEUED);
      await search({ machines: { job, queues } } as never, async (system: Any) => {
        const actors = await system.enqueue('job', [
          { id: 'a', input: 1 },
          { id: 'b', input: 2 },
        ]);
        expect(await Promise.all(actors.map((actor: Any) => actor.output()))).to.deep.equal([1, 2]);
      });
    });

  it('has another identity for another handler or option', () => {
    const one = () => 1;
    const jobs = [
      fromJob(one),
      fromJob(() => 2),
      fromJob(one, { step: 'send' }),
      fromJob(one, QUEUED),
      fromJob(one, KEYED),
      fromJob(one, { ...QUEUED, key: () => 'fixed' }),
      fromJob(one, { rate: { count: 1, perMs: 1 } }),
      fromJob(one, { rate: { count: 2, perMs: 1 } }),
    ];
    const ids = [...jobs, fromJob(() => 1)].map((job) => releaseOf({ machines: { job } } as never).id);
    expect(new Set(ids).size).to.equal(jobs.length);
    expect(ids.at(-1)).to.equal(ids[0]);
  });
});

describe('a waiting job', () => {
  class Money {
    cents = 900;
  }
  const codecs = {
    Money: {
      test: (value: unknown) => value instanceof Money,
      encode: ({ cents }: Money) => cents,
      decode: () => new Money(),
    },
  };
  const shared = new Map([[1n, new Date(5)]]);

  for (const [what, options, input] of [
    ['no input', QUEUED, undefined],
    [
      'all constant options',
      {
        ...QUEUED,
        step: 'a.b',
        id: 7,
        key: 'k'.repeat(200),
        priority: -1,
        version: '2',
        cancellable: false,
        interruptionsMax: 0,
      },
      [shared, shared],
    ],
    ['a computed key and priority', { ...KEYED, priority: () => 3 }, { tenant: 7 }],
    ['a large input', QUEUED, 'x'.repeat(10_000)],
    ['an input that needs a codec', QUEUED, new Money()],
  ] as const)
    it(`is stored like its function, with ${what}`, async () => {
      // A job has a single step, and so stores no digest to tell it from others.
      using _digests = patch(Namesakes.prototype, { note: () => undefined as never });
      const stored: unknown[] = [];
      for (const [define, instances] of [
        [fromJob, 0],
        [asFunction, 1],
      ] as const) {
        let managed: Any;
        const { update } = Limiter.prototype;
        using _ = patch(Limiter.prototype, {
          update(this: Limiter, ...values) {
            [managed] = values;
            return update.apply(this, values);
          },
        });
        using loads = countLoads();
        await using system = await withPausedQueue({ job: define(() => {}, options), codecs });
        await (await system.start('job', { id: '1', input })).describe();
        expect(loads.counts).to.include({ instances });
        const { record, summary, claimsNote } = managed;
        const saved: Any = new DataCodec(codecs as never).unpack(record.snapshot.bytes);
        saved.snapshot.signature = undefined;
        // Only a job has the bucket of its queue as its due time.
        expect(isBucket(record.dueMs)).to.equal(define === fromJob);
        stored.push({ ...record, dueMs: managed.dueMs, snapshot: saved, summary, claimsNote });
      }
      expect(stored[0]).to.deep.equal(stored[1]);
    });

  for (const [what, options, activations] of [
    ['a plain job', QUEUED, 1],
    ['a job with a key', KEYED, 2],
  ] as const)
    it(`is loaded once in a backlog that exceeds the memory: ${what}`, async () => {
      using loads = countLoads();
      const ran: string[] = [];
      const job = fromJob(({ self }) => void ran.push(self.id), options);
      const caller = fromSteps(({ call }: Steps) =>
        call('job', 'job', { id: 'called', input: { tenant: 1 } }),
      );
      await using system = await withPausedQueue({ job, caller }, { inMemoryMax: 20, idleMs: 100 });
      const ids = Array.from({ length: 99 }, (_, number) => `j-${number}`);
      const actors = await system.enqueue(
        'job',
        ids.map((id) => ({ id, input: { tenant: 1 } })),
      );
      actors.push(await system.start('caller', { id: '1' }));
      await system.advance(1000);
      const outputs = Promise.all(actors.map((actor: Any) => actor.output()));
      expect(await actors[0].getSnapshot()).to.include({ value: 'run' });
      expect((await actors[1].describe()).steps[0]).to.include({ phase: 'waiting' });
      expect(await system.count({ machine: 'job', matches: 'run' })).to.include({ total: 100 });
      expect(loads.counts.instances).to.equal(0);
      await system.queue('work').resume();
      await outputs;
      expect(ran).to.deep.equal([...ids, 'called']);
      expect(loads.counts).to.deep.equal({ activations: 100 * activations, instances: 100 });
    });

  it('is found by its attributes, and seen by an earlier subscriber', async () => {
    const attributes = { job: ({ context, value }: Any) => ({ tenant: `${context.input} ${value}` }) };
    await using system = await withPausedQueue({ job: fromJob(() => {}, QUEUED), attributes });
    const seen: string[] = [];
    system.get('job', '1').subscribe(({ value }: Any) => seen.push(value));
    await system.start('job', { id: '1', input: 'acme' });
    expect(
      await Array.fromAsync(system.list({ machine: 'job', attributes: { tenant: 'acme run' } })),
    ).to.have.length(1);
    expect(seen).to.deep.equal(['run']);
  });

  it('fails with the error of its key', async () => {
    await using system = await withPausedQueue({
      job: fromJob(() => {}, { ...QUEUED, key: fails('no tenant') }),
    });
    expect((await rejectionOf((await system.start('job', { id: '1' })).output())).message).to.include(
      'no tenant',
    );
  });

  it('does not overtake an earlier job whose start needs an executor', async () => {
    const ran: string[] = [];
    await using system = await withPausedQueue({ job: fromJob(({ self }) => ran.push(self.id), QUEUED) });
    await system.queue('work').resume();
    await system.enqueue('job', [{ id: 'large', input: 'x'.repeat(10_000) }, { id: 'small' }]);
    await system.advance(0);
    expect(ran).to.deep.equal(['large', 'small']);
  });

  it('is stranded by a renamed step, unless previous has its version', async () => {
    const old = fromJob(() => 'old', QUEUED);
    await using system = await withPausedQueue({ job: old });
    const actor = await system.start('job', { id: '1' });
    await system.deploy({ machines: { queues, job: fromJob(() => 'new', { ...QUEUED, step: 'send' }) } });
    await system.queue('work').resume();
    expect(await rejectionOf(actor.output())).to.include({ code: 'SYNOD_ACTOR_UNREADABLE' });
    await system.deploy({
      machines: {
        queues,
        job: fromJob(() => 'new', { ...QUEUED, step: 'send', version: '2', previous: [old] }),
      },
    });
    expect(await actor.output()).to.equal('old');
  });

  it('does not use the permit of a queue that its code no longer names', async () => {
    const ran: string[] = [];
    // The text stays the same, so only the permit loads the run.
    const inQueue = (queue: string) => asFunction(() => ran.push(queue), { queue });
    await using system = await withPausedQueue({ job: inQueue('work') });
    await system.queue('other').pause();
    await (await system.start('job', { id: '1' })).describe();
    await system.deploy({ machines: { queues, job: inQueue('other') } });
    await system.queue('work').resume();
    await system.advance(1000);
    expect(ran).to.deep.equal([]);
    expect(await system.queue('other').describe()).to.include({ waiting: 1 });
  });
});
