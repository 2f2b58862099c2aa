import { expect } from 'chai';
import { type AnyActorLogic, assign, fromCallback, fromPromise, setup } from 'xstate';
import { reply, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { all, describeEachSystem, idsOf } from './systems.ts';

/** Machines that log what they process, and whose promises run until the test finishes them. */
function code() {
  const runs: { id: string; finish(): void; fail(): void; signal: AbortSignal }[] = [];
  const world = { runs, listeners: 0, isBroken: false };
  const work = fromPromise<string, string>(
    ({ input: id, signal }) =>
      new Promise((resolve, reject) =>
        runs.push({ id, signal, finish: () => resolve('result'), fail: () => reject(new Error('no')) }),
      ),
  );
  const listen = fromCallback(() => {
    world.listeners += 1;
    return () => {
      world.listeners -= 1;
    };
  });
  const log = (note?: string) =>
    assign(({ context, event }) => ({ log: [...context.log, note ?? event.output ?? event.note] }));
  const invoke = (src: string) => ({
    invoke: {
      src,
      input: ({ self }: { self: { id: string } }) => self.id,
      onDone: { target: 'idle', actions: log() },
    },
  });
  const job = setup({
    actors: { work, listen, limited: withRetry(work, { concurrencyMax: 1, backOffMs: 1000 }) },
  }).createMachine({
    context: ({ input }) => {
      if (input === 'broken' && world.isBroken) throw new Error('broken');
      return { log: [] as string[] };
    },
    initial: 'idle',
    on: {
      note: { actions: log() },
      count: { actions: ({ context, event }) => reply(event, context.log.length) },
      bug: {
        actions: () => {
          throw new Error('bug');
        },
      },
    },
    states: {
      idle: { on: { wait: 'waiting', work: 'working', limit: 'limited', listen: 'listening', end: 'ended' } },
      waiting: { after: { 5000: { target: 'idle', actions: log('delay') } } },
      working: { ...invoke('work'), after: { 5000: { actions: log('delay') } } },
      limited: invoke('limited'),
      listening: { invoke: { src: 'listen' } },
      ended: { type: 'final' },
    },
  } as never);
  return { world, machines: { job } };
}

describeEachSystem('pause', (open) => {
  async function pausedAfter(type: string | undefined, options: object = {}) {
    const { world, machines } = code();
    const system = await open({ machines, idleMs: 100, ...options });
    const actor = await system.start('job', { id: 'a' });
    if (type !== undefined) await actor.send({ type });
    await system.advance(50);
    await actor.pause();
    const log = async (): Promise<string[]> => (await actor.getSnapshot()).context.log;
    const note = (note: string) => actor.send({ type: 'note', note });
    const inMemory = async (): Promise<number> => {
      const status = await system.status();
      const parts = 'threads' in status ? status.threads : [status as { inMemory: number }];
      return parts.reduce((sum, { inMemory }) => sum + inMemory!, 0);
    };
    const dispose = () => system[Symbol.asyncDispose]();
    return { world, system, actor, log, note, inMemory, [Symbol.asyncDispose]: dispose };
  }

  for (const crashes of [false, true]) {
    const suffix = crashes ? ', across crashes' : '';

    it(`keeps events and delays, and processes them in the order in which they became due${suffix}`, async () => {
      await using t = await pausedAfter('wait');
      for (const note of ['before', 'after']) {
        await t.note(note);
        await t.system.advance(60_000);
        if (crashes) await t.system.crash();
      }
      expect(await t.log()).to.deep.equal([]);
      expect(await t.actor.describe()).to.include({ isPaused: true, status: 'active', mailboxDepth: 2 });
      await t.system.advance(1000);
      expect(await t.inMemory()).to.equal(0);
      await t.actor.resume();
      expect(await t.log()).to.deep.equal(['before', 'delay', 'after']);
    });

    for (const type of ['work', 'limit'])
      it(`stores the result of a promise that '${type}' has started, and does not run it again${suffix}`, async () => {
        await using t = await pausedAfter(type);
        await t.system.advance(1000);
        await t.note('before');
        t.world.runs[0]!.finish();
        await t.system.advance(60_000);
        expect(await t.inMemory()).to.equal(0);
        await t.note('after');
        if (crashes) await t.system.crash();
        expect(await t.log()).to.deep.equal([]);
        await t.actor.resume();
        expect(await t.log()).to.deep.equal(['before', 'result', 'after']);
        expect(t.world.runs.map(({ signal }) => signal.aborted)).to.deep.equal([false]);
      });
  }

  it('fires a delay that was not due yet after the actor is resumed', async () => {
    await using t = await pausedAfter('wait');
    await t.system.advance(1000);
    await t.actor.resume();
    await t.system.crash();
    await t.system.advance(60_000);
    expect(await t.actor.describe()).to.deep.include({ value: 'idle', isPaused: false });
  });

  it('lets a promise continue if the actor is resumed before it has finished', async () => {
    await using t = await pausedAfter('limit');
    await t.actor.resume();
    t.world.runs[0]!.finish();
    await t.actor.waitFor(({ context }) => context.log.length === 1);
    expect(t.world.runs).to.have.length(1);
  });

  it('releases the permit of a finished attempt, and starts neither a waiting attempt nor the next one', async () => {
    await using t = await pausedAfter(undefined);
    const [b, c, d] = await Promise.all(['b', 'c', 'd'].map((id) => t.system.start('job', { id })));
    for (const actor of [b!, c!, d!]) {
      await actor.ask({ type: 'limit' });
      await t.system.advance(50);
    }
    await Promise.all([b!.pause(), c!.pause()]);
    await t.system.advance(1000);
    const started = () => t.world.runs.map(({ id }) => id).join('');
    expect(started()).to.equal('b');
    t.world.runs[0]!.fail();
    await t.system.advance(1000);
    expect(started()).to.equal('bd');
    t.world.runs[1]!.finish();
    await t.system.advance(60_000);
    expect(started()).to.equal('bd');
    await c!.resume();
    await t.system.advance(1000);
    t.world.runs[2]!.finish();
    await b!.resume();
    await t.system.advance(60_000);
    expect(started()).to.equal('bdcb');
    expect((await b!.describe()).invocations[0]).to.include({ attempt: 2 });
  });

  it('stops callbacks, and starts them again', async () => {
    await using t = await pausedAfter('listen');
    await t.system.advance(50);
    expect(t.world.listeners).to.equal(0);
    await t.actor.resume();
    expect(t.world.listeners).to.equal(1);
  });

  it('serves reads and subscriptions that were waiting behind the pause, and lets `ask` and `request` wait', async () => {
    await using t = await pausedAfter(undefined);
    await t.actor.resume();
    const results: unknown[] = [];
    void t.note('first');
    void t.actor.pause();
    const wait = { timeoutMs: Number.POSITIVE_INFINITY };
    const asked = t.actor
      .ask({ type: 'note', note: 'asked' }, wait)
      .then(({ context }) => results.push(context.log));
    const requested = t.actor.request({ type: 'count' }, wait).then((count) => results.push(count));
    const [log, seen] = await Promise.all([t.log(), t.actor.waitFor(() => true)]);
    expect([log, seen.context.log]).to.deep.equal([['first'], ['first']]);
    await t.system.advance(60_000);
    expect((await t.actor.waitFor(() => true)).context.log).to.deep.equal(['first']);
    expect(results).to.deep.equal([]);
    await Promise.all([t.actor.resume(), asked, requested]);
    expect(results).to.deep.equal([['first', 'asked'], 2]);
  });

  for (const type of ['work', 'wait'])
    it(`deletes an actor immediately after '${type}', and starts its id again without the pause`, async () => {
      await using t = await pausedAfter(type);
      await t.note('lost');
      await t.system.advance(1000);
      const asked = rejectionOf(t.actor.ask({ type: 'note', note: 'asked' }));
      await t.actor.delete();
      expect(await asked).to.include({ code: 'SYNOD_ACTOR_ENDED' });
      expect((await all(t.system.deadLetters())).map(({ reason }) => reason)).to.deep.equal([
        'stopped',
        'stopped',
      ]);
      expect(t.world.runs.every(({ signal }) => signal.aborted)).to.equal(true);
      await t.system.start('job', { id: 'a' });
      await t.note('new');
      expect(await t.log()).to.deep.equal(['new']);
    });

  it('applies pauses, resumptions and deletions in the order of the calls', async () => {
    await using t = await pausedAfter(undefined);
    await Promise.all([t.note('1'), t.actor.resume(), t.note('2'), t.actor.pause(), t.note('3')]);
    expect(await t.log()).to.deep.equal(['1', '2']);
    await Promise.all([
      t.actor.resume(),
      t.actor.delete(),
      t.system.start('job', { id: 'a' }),
      t.actor.pause(),
    ]);
    expect(await all(t.system.deadLetters())).to.deep.equal([]);
    expect(await t.actor.describe()).to.deep.include({ isPaused: true, context: { log: [] } });
  });

  it('counts the stored events of a paused actor towards `mailboxMax`', async () => {
    await using t = await pausedAfter(undefined, { mailboxMax: 2 });
    await Promise.all([t.note('1'), t.note('2')]);
    await t.system.advance(1000);
    expect(await rejectionOf(t.note('3'))).to.include({ code: 'SYNOD_MAILBOX_FULL' });
    await t.actor.resume();
    expect(await t.log()).to.deep.equal(['1', '2']);
  });

  it('pauses an actor that waits for a restart, and keeps the time of that restart', async () => {
    await using t = await pausedAfter(undefined, { supervision: { restartsMax: 3, backOffMs: 100_000 } });
    await Promise.all([t.actor.resume(), t.actor.send({ type: 'bug' }), t.note('1'), t.actor.pause()]);
    const { restartAt } = await t.actor.describe();
    await t.system.crash();
    await t.actor.resume();
    expect(await t.actor.describe()).to.include({ isPaused: false, restartAt, mailboxDepth: 1 });
    await t.actor.pause();
    await t.system.advance(200_000);
    expect(await t.log()).to.deep.equal([]);
    await t.actor.resume();
    expect(await t.log()).to.deep.equal(['1']);
  });

  it('pauses an actor that has failed to initialize, and starts it when it is resumed', async () => {
    await using t = await pausedAfter(undefined, { supervision: { restartsMax: 3, backOffMs: 1000 } });
    t.world.isBroken = true;
    const actor = await t.system.start('job', { id: 'b', input: 'broken' });
    await actor.pause();
    const seen = actor.waitFor(() => true, { timeoutMs: Number.POSITIVE_INFINITY });
    await t.system.advance(60_000);
    t.world.isBroken = false;
    await actor.resume();
    expect((await seen).value).to.equal('idle');
  });

  it('rejects the pause of an actor that is missing, done or failed, and the retry of a paused one', async () => {
    await using t = await pausedAfter(undefined);
    const codes = [
      (await rejectionOf(t.actor.retry())).code,
      (await rejectionOf(t.system.get('job', 'x').pause())).code,
    ];
    for (const type of ['end', 'bug']) {
      const actor = await t.system.start('job', { id: type });
      await actor.send({ type });
      await t.system.advance(1000);
      codes.push((await rejectionOf(actor.pause())).code);
      if (type === 'end') await actor.resume();
      else expect(await rejectionOf(actor.resume())).to.include({ code: 'SYNOD_ACTOR_FAILED' });
    }
    expect(codes).to.deep.equal([
      'SYNOD_CANNOT_RETRY',
      'SYNOD_NO_SUCH_ACTOR',
      'SYNOD_ACTOR_ENDED',
      'SYNOD_ACTOR_FAILED',
    ]);
    expect((await t.system.count()).byStatus).to.deep.equal({ active: 1, done: 1, error: 1 });
  });

  it('pauses and resumes the actors that match a filter, without changing their entry times', async () => {
    await using t = await pausedAfter('wait');
    for (const [id, type] of Object.entries({ b: 'wait', c: 'wait', d: 'note', e: 'end' }))
      await (await t.system.start('job', { id })).send({ type });
    const times = async () =>
      (await all(t.system.list())).map(({ id, enteredAt }) => `${id} ${enteredAt}`).sort();
    const before = await times();
    await t.system.advance(1000);
    const progress: number[] = [];
    const onProgress = ({ paused }: { paused: number }) => void progress.push(paused);
    expect(await t.system.pause({ matches: 'waiting' }, { onProgress })).to.deep.equal({ paused: 2 });
    expect(progress).to.deep.equal([1, 2]);
    await t.system.crash();
    expect(await idsOf(t.system.list({ isPaused: true, status: 'active' }))).to.deep.equal(['a', 'b', 'c']);
    expect(await idsOf(t.system.list({ isPaused: false }))).to.deep.equal(['d', 'e']);
    expect(await t.system.count({ isPaused: true })).to.deep.include({ total: 3, byState: { waiting: 3 } });
    expect(await times()).to.deep.equal(before);
    expect(await t.system.resume({ idPrefix: 'b' })).to.deep.equal({ resumed: 1 });
    expect(await t.system.pause({})).to.deep.equal({ paused: 2 });
    expect(await t.system.resume({})).to.deep.equal({ resumed: 4 });
    for (const filter of [undefined, { status: 'done' }, { isPaused: true }, { machine: undefined }])
      expect(await rejectionOf(t.system.pause(filter as never))).to.include({ code: 'SYNOD_BAD_OPTION' });
  });
});

describe('a deploy while an actor is paused', () => {
  for (const [wasRetried, isRetried] of [
    [false, false],
    [true, true],
    [false, true],
    [true, false],
  ] as const)
    it(`delivers a stored result to a renamed invocation (withRetry: ${wasRetried}, then ${isRetried})`, async () => {
      const finishers: (() => void)[] = [];
      const work = fromPromise(() => new Promise((resolve) => finishers.push(() => resolve('first'))));
      const machinesOf = (id: string, isRetried: boolean) => {
        const invoking = (src: AnyActorLogic) =>
          setup({ actors: { src } }).createMachine({
            initial: 'busy',
            states: { busy: { invoke: { id, src: 'src', onDone: 'done' } }, done: { type: 'final' } },
          });
        return { job: invoking(invoking(isRetried ? withRetry(work) : work)) };
      };
      await using system = await createTestSystem({ machines: machinesOf('before', wasRetried) });
      const actor = await system.start('job', { id: 'a' });
      await actor.pause();
      finishers[0]!();
      await system.advance(100);
      await system.deploy({ machines: machinesOf('after', isRetried) });
      await actor.resume();
      await actor.output();
      expect(finishers).to.have.length(1);
    });
});
