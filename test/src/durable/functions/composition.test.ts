import { expect } from 'chai';
import { assign, createActor, SimulatedClock, setup, toPromise, waitFor } from 'xstate';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { createTestSystem, testCrashes } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { fails, hangs, recorder } from './harness.ts';

function invoking(src: unknown) {
  return setup({ actors: { work: src as never } }).createMachine({
    context: { result: undefined },
    initial: 'working',
    states: {
      working: {
        invoke: {
          id: 'work',
          src: 'work',
          input: 20,
          onDone: { target: 'done', actions: assign({ result: ({ event }) => event.output }) },
          onError: { target: 'failed', actions: assign({ result: ({ event }) => event.error.message }) },
        },
        on: { cancel: 'cancelled' },
      },
      done: {},
      failed: {},
      cancelled: {},
    },
  } as never);
}

describe('a durable function that a state invokes', () => {
  it('delivers its output, whenever the system crashes', async () => {
    const work = fromSteps(async ({ input, step, sleep }: Steps<number>) => {
      const sum = await step('add', () => input + 1);
      await sleep('rest', 1000);
      return step('double', () => sum * 2);
    });
    await testCrashes({ machines: { order: invoking(work) } }, async (system) => {
      const order = await system.start('order', { id: '1' });
      expect((await order.waitFor(({ value }) => value === 'done')).context.result).to.equal(42);
    });
  });

  it('delivers its error to `onError`', async () => {
    const work = fromSteps(({ step }) => step('ship', fails('no stock'), { attemptsMax: 1 }));
    const system = await createTestSystem({ machines: { order: invoking(work) } });
    const order = await system.start('order', { id: '1' });
    expect((await order.waitFor(({ value }) => value === 'failed')).context.result).to.equal('no stock');
  });

  it('is described with its steps, which are aborted when the state is left', async () => {
    const { ran, does } = recorder();
    const work = fromSteps(async ({ step }) => {
      try {
        await step(
          'ship',
          hangs(({ signal }) => signal.addEventListener('abort', does('abort'))),
        );
      } finally {
        does('finally')();
      }
    });
    const system = await createTestSystem({ machines: { order: invoking(work) } });
    const order = await system.start('order', { id: '1' });
    await system.advance(0);
    const [invocation] = (await order.describe()).invocations;
    expect(invocation!.steps![0]).to.include({ name: 'ship', status: 'running' });
    await order.send({ type: 'cancel' } as never);
    await system.advance(1000);
    expect(ran).to.deep.equal(['abort']);
  });
});

describe('`provide` for a durable function', () => {
  const greet = fromSteps(async ({ input, services, step }: Steps<string, never, { hello: string }>) => [
    await step('load', fails('real')),
    `${services.hello} ${input}`,
  ]);

  it('supplies services, and replaces steps by name', async () => {
    const provide = () => ({ greet: { services: { hello: 'Hi' } } });
    const system = await createTestSystem({
      machines: { greet, provide },
      provide: { greet: { steps: { load: ({ input }) => `fake ${input}` } } },
    });
    const actor = await system.start('greet', { id: '1', input: 'Ann' });
    expect((await actor.waitFor(({ status }) => status === 'done')).output).to.deep.equal([
      'fake Ann',
      'Hi Ann',
    ]);
  });

  it('rejects a replacement for a step that the function cannot have', async () => {
    const provide = { greet: { steps: { laod: () => 'fake' } } };
    const error = await rejectionOf(createTestSystem({ machines: { greet }, provide }));
    expect(error.message).to.contain("unknown step 'laod' in greet.steps; valid names are load");
  });

  const load = ({ step }: Pick<Steps, 'step'>) => step('load', fails('real'));
  const name = 'load';
  for (const [title, run] of Object.entries<(steps: Steps) => unknown>({
    'passes `step` to a helper': async ({ step }) => [await step('first', () => 1), await load({ step })][1],
    'passes its argument to a helper': (steps) => load(steps),
    'passes the rest of its argument to a helper': ({ input: _, ...rest }) => load(rest),
    'renames `step`': ({ step: run }) => run('load', fails('real')),
    'computes a name': ({ step }) => step(name, fails('real')),
    'extends a literal name': ({ step }) => step('lo'.concat('ad'), fails('real')),
  }))
    it(`replaces a step of a function that ${title}`, async () => {
      const provide = { work: { steps: { load: () => 'fake' } } };
      await using system = await createTestSystem({ machines: { work: fromSteps(run) }, provide });
      expect(await (await system.start('work', { id: '1' })).output()).to.equal('fake');
    });

  it('rejects the keys of a statechart', async () => {
    const error = await rejectionOf(
      createTestSystem({ machines: { greet }, provide: { greet: { actors: {} } as never } }),
    );
    expect(error.message).to.contain('services');
  });
});

describe('a durable function under plain XState', () => {
  const signUp = fromSteps(async ({ input, step, sleep, receive }: Steps<number>) => {
    const id = await step('create', () => input + 1);
    const { code } = await receive('confirmation', { type: 'confirm' });
    await sleep('settle in', 2 ** 32);
    return [id, code];
  });

  it('runs, and resumes from a persisted snapshot', async () => {
    const first = createActor(signUp, { input: 1 }).start();
    await waitFor(first, ({ value }) => value === 'confirmation');
    const snapshot = JSON.parse(JSON.stringify(first.getPersistedSnapshot()));
    first.stop();
    const clock = new SimulatedClock();
    const second = createActor(signUp.provide({ steps: { create: fails('again') } }), {
      input: 1,
      snapshot,
      clock,
    });
    second.start().send({ type: 'confirm', code: 7 });
    await waitFor(second, ({ value }) => value === 'settle in');
    for (let turn = 0; turn < 3; turn++) {
      expect(second.getSnapshot().status).to.equal('active');
      clock.increment(2 ** 31 - 1);
      await new Promise(setImmediate);
    }
    expect(await toPromise(second)).to.deep.equal([2, 7]);
  });

  it('can be invoked', async () => {
    const order = createActor(invoking(fromSteps(({ input, step }) => step('read', () => input)))).start();
    expect((await waitFor(order, ({ value }) => value === 'done')).context.result).to.equal(20);
  });
});

describe('`testCrashes` with a durable function', () => {
  const check = (decide: (steps: Steps) => unknown) => {
    const run = fromSteps(async (steps) => {
      await steps.step((await decide(steps)) ? 'left' : 'right', () => {});
    });
    return testCrashes({ machines: { run } }, async (system) =>
      (await system.start('run', { id: '1' })).output(),
    );
  };

  for (const [title, decide] of Object.entries({
    'a deadline': () => Date.now() > Date.UTC(2030, 5),
    'the time of day': () => new Date().getUTCHours() < 12,
    'a rare random choice': () => Math.random() < 0.000001,
  }))
    it(`accepts a path that depends on ${title}`, async () => {
      await check(decide);
    });

  it('reports a path that depends on changing data', async () => {
    let calls = 0;
    const { code, message } = await rejectionOf(check(() => ++calls % 2 === 0));
    expect(code).to.equal('SYNOD_CRASH_TEST_FAILED');
    expect(message).to.match(/the path of the function run\/1 depends on data.* skips '\w+' and runs '\w+'/);
  });

  it('accepts the time and chance inside a step', async () => {
    await check(({ step }) => step('toss', () => Math.random() < 0.5 && Date.now() > 0));
  });
});
