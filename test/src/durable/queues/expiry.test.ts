import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import { fromSteps, type Steps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { type Any, fails, recorder } from '../functions/harness.ts';

describe('a deadline that has passed during a pause', () => {
  const { ran, does } = recorder();
  const racing = (expire: (steps: Steps) => unknown) => (queue?: string) =>
    fromSteps((steps: Steps) =>
      Promise.race([
        steps.step('send', does('send'), { queue }),
        steps.sleep('deadline', 1000).then(() => expire(steps)),
      ]),
    );
  const jobs = {
    'a function that returns': racing(() => {}),
    'a function that throws': racing(fails('expired')),
    'a function with a second past date': racing(({ sleep }) => sleep('last', new Date(0))),
    'a statechart': (queue?: string) => {
      const src = withRetry(
        fromPromise(async () => ran.push('send')),
        { queue },
      );
      return createMachine({
        initial: 'sending',
        states: { sending: { invoke: { src }, after: { 1000: 'expired' } }, expired: { type: 'final' } },
      });
    },
  };

  for (const [what, jobOf] of Object.entries(jobs))
    for (const queue of ['work', undefined])
      it(`precedes the attempt of ${what}, which ${queue ? 'has a permit' : 'no longer names a queue'}`, async () => {
        const machines = { job: jobOf('work'), queues: { work: {} } };
        await using system: Any = await createTestSystem({ machines, onActorFailed() {} });
        await system.queue('work').pause();
        const actor = await system.start('job', { id: 'a' });
        await actor.pause();
        await system.queue('work').resume();
        await system.deploy({ machines: { ...machines, job: jobOf(queue) } });
        await system.advance(2000);
        await actor.resume();
        await system.advance(0);
        expect(ran.splice(0)).to.deep.equal([]);
        expect((await actor.describe()).status).to.not.equal('active');
        expect(await system.queue('work').describe()).to.include({ waiting: 0, running: 0 });
      });
});

describe('the id of an ended job', () => {
  async function open(retention: object) {
    const ran: unknown[] = [];
    const state = { isDown: false };
    const job = fromSteps(({ input, step }: Steps<unknown>) =>
      step(
        'run',
        () => {
          ran.push(input);
          return state.isDown ? fails('down')() : input;
        },
        { attemptsMax: 1 },
      ),
    );
    const caller = fromSteps(({ call }: Steps) => call('job', 'job', { id: 'a', input: 'called' }));
    const system: Any = await createTestSystem({
      machines: { job, caller },
      retention,
      onActorFailed() {},
    });
    const start = (input: unknown, ms = 0) =>
      system.start('job', { id: 'a', input, keepExisting: true }).then(() => system.advance(ms));
    return Object.assign(state, { system, ran, start, [Symbol.asyncDispose]: () => system.close() });
  }

  it('starts a job with its own output as soon as the namesake has finished', async () => {
    await using world = await open({ doneMs: 0 });
    for (const input of [1, 2, 3]) {
      expect(await (await world.system.start('job', { id: 'a', input })).output()).to.equal(input);
      expect(await (await world.system.enqueue('job', [{ id: 'a', input: -input }]))[0].output()).to.equal(
        -input,
      );
    }
  });

  for (const field of ['doneMs', 'failedMs'])
    it(`is free exactly when ${field} has passed`, async () => {
      await using world = await open({ machines: { job: { [field]: 20 } } });
      world.isDown = field === 'failedMs';
      for (const input of [1, 2, 3]) {
        await world.start(input, 19);
        await world.start('early', 1);
      }
      expect(world.ran).to.deep.equal([1, 2, 3]);
    });

  it('is a conflict for another input only until it has expired', async () => {
    await using world = await open({ doneMs: 20 });
    const start = () => world.system.start('job', { id: 'a', input: 2 });
    await world.start(1, 19);
    expect(await start().catch(({ code }: Any) => code)).to.equal('SYNOD_IDEMPOTENCY_CONFLICT');
    await world.system.advance(1);
    expect(await (await start()).output()).to.equal(2);
  });

  it('starts nothing if it is repeated far back in one enqueue', async () => {
    await using world = await open({ doneMs: 0 });
    const jobs = await world.system.enqueue(
      'job',
      Array.from({ length: 600 }, (_, input) => ({ id: 'a', input })),
      { keepExisting: true },
    );
    await world.system.advance(1000);
    expect([jobs.length, world.ran]).to.deep.equal([600, [0]]);
  });

  it('leaves the output of a callee readable for a moment after its caller has received it', async () => {
    await using world = await open({ machines: { job: { doneMs: 0 } } });
    await (await world.system.start('caller', { id: 'c' })).output();
    await world.system.advance(0);
    expect(await world.system.get('job', 'a').output()).to.equal('called');
    await world.system.advance(1000);
    expect((await world.system.count({ machine: 'job' })).total).to.equal(0);
  });

  it('stays in use while a repaired callee is kept for its caller', async () => {
    await using world = await open({ machines: { job: { doneMs: 0 } } });
    const { system } = world;
    world.isDown = true;
    const caller = await system.start('caller', { id: 'c' });
    await system.advance(0);
    world.isDown = false;
    await system.get('job', 'a').retry();
    await system.advance(0);
    await world.start('early');
    await caller.retry();
    expect(await caller.output()).to.equal('called');
    await world.start('later');
    expect(world.ran).to.deep.equal(['called', 'called', 'later']);
  });
});
