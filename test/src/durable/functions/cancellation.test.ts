import { expect } from 'chai';
import { assign, createActor, createMachine, forwardTo, toPromise } from 'xstate';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Any, type Body, fails, never, recorder, started } from './harness.ts';

const DAY_MS = 86_400_000;
const CANCELLED = 'SYNOD_CANCELLED';

const untilAborted = ({ signal }: { signal: AbortSignal }): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
const outcomeOf = (call: Promise<unknown>) =>
  call.catch(({ outcome, output }) => (output === undefined ? outcome : [outcome, output]));

/** Returns code that ends when the test says so. */
function gated() {
  let end!: (value: unknown) => void;
  const promise = new Promise((resolve) => {
    end = resolve;
  });
  return { code: () => promise, end };
}

/** A callee that takes a day to clean up. */
function calleeWith(log: string[]) {
  return fromSteps(async ({ self, receive, sleep, step, signal }: Steps) => {
    try {
      return (await receive('end', { type: 'end' })).type;
    } finally {
      if (signal.aborted) await sleep('cooling', DAY_MS).then(() => step('undo', () => log.push(self.id)));
    }
  });
}

describe('a cancelled function', () => {
  it('cleans up after its step has ended, and then ends as cancelled without failing', async () => {
    const { ran, does } = recorder();
    const work = gated();
    const { actor, system, value, failures, letters } = await started(async ({ step, sleep, signal }) => {
      try {
        await Promise.all([
          step('work', work.code),
          sleep('pause', 1000).then(() => step('late', does('late'))),
        ]);
      } finally {
        await step('undo', does(`undo ${signal.reason.code}`));
      }
    });
    await actor.cancel();
    await system.advance(DAY_MS);
    expect(ran).to.deep.equal([]);
    work.end(7);
    expect((await rejectionOf(actor.output())).code).to.equal(CANCELLED);
    await actor.cancel();
    await actor.send({ type: 'synod.cancel' }).catch(() => {});
    expect([ran, await value(), failures, letters]).to.deep.equal([
      [`undo ${CANCELLED}`],
      'cancelled',
      [],
      [],
    ]);
    expect((await actor.describe()).steps[0]).to.include({
      status: 'cancelled',
      outcome: 'succeeded',
      output: 7,
    });
  });

  const outcomes: Record<string, [Body, unknown]> = {
    'has rejected': [({ step }) => step('a', untilAborted), 'failed'],
    'is in a back-off': [({ step }) => step('a', fails('down'), { backOffMs: 9 * DAY_MS }), 'failed'],
    'times out': [({ step }) => step('a', never, { timeoutMs: 2 * DAY_MS }), 'unknown'],
    'has timed out in an earlier attempt': [
      ({ step }) =>
        step('a', (context) => (context.attempt === 1 ? never() : untilAborted(context)), {
          timeoutMs: 0.9 * DAY_MS,
        }),
      'unknown',
    ],
    'waits for a permit, and was evicted': [
      async ({ step }) => {
        for (const id of [1, 2]) await step('a', () => id, { rate: { count: 1, perMs: 9 * DAY_MS } });
      },
      'notStarted',
    ],
  };
  for (const [title, [body, expected]] of Object.entries(outcomes))
    it(`gets the outcome ${expected} for a step that ${title}`, async () => {
      const { actor, system, output } = await started((steps) => outcomeOf(body(steps) as Promise<unknown>));
      await system.advance(DAY_MS);
      await actor.cancel();
      await system.advance(2 * DAY_MS);
      expect(await output()).to.equal(expected);
    });

  it('gets the outcome unknown after a crash, and starts no further attempt', async () => {
    for (const order of [
      ['crash', 'cancel'],
      ['cancel', 'crash'],
    ]) {
      let runs = 0;
      const code = (context: never) => (++runs === 1 ? never() : untilAborted(context));
      const { actor, system, output } = await started(({ step }) => outcomeOf(step('a', code as never)));
      for (const name of order)
        await (name === 'crash' ? system.crash().then(() => system.advance(0)) : actor.cancel());
      expect([await output(), runs]).to.deep.equal(['unknown', order[0] === 'crash' ? 2 : 1]);
    }
  });

  it('lets steps with cancellable: false run to their end, and rejects the next call', async () => {
    const work = gated();
    const { actor, output } = await started(async ({ step, signal }) => [
      await step('a', (context) => work.code().then(() => context.signal.aborted), { cancellable: false }),
      await step('b', () => 'ran', { cancellable: false }),
      signal.aborted,
      await outcomeOf(step('c', fails('must not run'))),
      signal.aborted,
    ]);
    await actor.cancel();
    work.end(undefined);
    expect(await output()).to.deep.equal([false, 'ran', false, 'notStarted', true]);
  });

  it('finishes the cleanups of all branches, even of one that nothing awaits', async () => {
    const { ran, does } = recorder();
    const { actor, system, value } = await started(async ({ step, sleep, receive }) => {
      const branch = (id: number) =>
        receive('go', { type: 'go', id }).finally(() =>
          sleep('pause', id * 1000, { id }).then(() => step('undo', does(`${id}`), { id })),
        );
      await Promise.all([branch(1), branch(2), branch(3).catch(() => {})]);
    });
    await actor.cancel();
    await system.advance(1500);
    await system.crash();
    await system.advance(DAY_MS);
    expect([ran, await value()]).to.deep.equal([['1', '2', '3'], 'cancelled']);
  });

  it('runs no step that a deploy inserts before its cancellation', async () => {
    const { ran, does } = recorder();
    const around =
      (work: Body): Body =>
      async (steps) => {
        try {
          await work(steps);
        } finally {
          await steps.step('undo', does('undo'));
          await steps.sleep('grace', DAY_MS);
        }
      };
    const wait: Body = ({ receive }) => receive('go', { type: 'go' });
    const index = ({ step }: Steps, options: object) => step('index', does('index'), options);
    const { actor, system, deploy, value, whyStranded } = await started(around(wait));
    await actor.cancel();
    await system.advance(0);
    for (const work of [
      (steps) => index(steps, {}).then(() => wait(steps)),
      (steps) => index(steps, { added: true }).then(() => wait(steps)),
      (steps) => Promise.all([index(steps, { added: true }), wait(steps)]),
    ] satisfies Body[]) {
      await deploy(around(work));
      expect(await whyStranded()).to.contain('This run was cancelled');
    }
    expect(ran).to.deep.equal(['undo']);
    await deploy(
      around((steps) => index(steps, { added: true, cancellable: false }).then(() => wait(steps))),
    );
    expect([ran, await value()]).to.deep.equal([['undo', 'index'], 'grace']);

    await deploy(
      around((steps) => index(steps, { added: true }).then(() => steps.step('next', does('next')))),
    );
    const migrate = new Function('steps', `return ${/steps\.map.*? : s\)/.exec(await whyStranded())![0]}`);
    const migrations = {
      run: (snapshot: Any) => ({
        ...snapshot,
        context: { ...snapshot.context, steps: migrate(snapshot.context.steps) },
      }),
    };
    await deploy(
      around((steps) => index(steps, {}).then(() => steps.step('next', does('next')))),
      '2',
      { migrations },
    );
    await system.advance(DAY_MS);
    expect([ran, await value()]).to.deep.equal([['undo', 'index'], 'cancelled']);
  });

  it('fails if its cleanup fails, and a retry repeats only the cleanup', async () => {
    let isBroken = true;
    const undo = () => isBroken && fails('down')();
    const { actor, failures, value } = await started(({ step }) =>
      step('a', untilAborted).finally(() => step('undo', undo, { attemptsMax: 1 })),
    );
    await actor.cancel();
    expect((await rejectionOf(actor.output())).code).to.equal('SYNOD_ACTOR_FAILED');
    isBroken = false;
    await actor.retry();
    expect((await rejectionOf(actor.output())).code).to.equal(CANCELLED);
    expect([failures.length, await value()]).to.deep.equal([1, 'cancelled']);
  });

  it('waits during a pause, and bypasses schemas and a full mailbox', async () => {
    const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } };
    const { actor, value } = await started(({ sleep }) => sleep('pause', DAY_MS), {
      machines: { schemas: { run: { events: { note: schema } } } },
      mailboxMax: 1,
    });
    await actor.send({ type: 'note' });
    await actor.pause();
    await actor.cancel();
    expect(await value()).to.equal('pause');
    await actor.resume();
    expect((await rejectionOf(actor.output())).code).to.equal(CANCELLED);
  });

  it('starts no step between a resume and a cancellation that was stored during the pause', async () => {
    const { ran, does } = recorder();
    const work = gated();
    const bodies: Record<string, Body> = {
      overdue: ({ sleep, step }) => sleep('delay', 1000).then(() => outcomeOf(step('mail', does('overdue')))),
      loaded: ({ step }) => step('work', work.code).then(() => outcomeOf(step('mail', does('loaded')))),
      crashed: ({ step }) => outcomeOf(step('mail', () => new Promise(() => ran.push('before the crash')))),
    };
    const outcomes: unknown[] = [];
    for (const [name, body] of Object.entries(bodies)) {
      const { actor, system } = await started(body);
      await actor.pause();
      await (name === 'crashed' ? system.crash() : system.advance(2000));
      if (name === 'loaded') work.end(1);
      await actor.cancel();
      await actor.resume();
      outcomes.push(await actor.output());
    }
    expect([ran, outcomes]).to.deep.equal([['before the crash'], ['notStarted', 'notStarted', 'unknown']]);
  });

  it('starts no step after a resume while another step is still running', async () => {
    const { ran, does } = recorder();
    const { actor, system } = await started(({ sleep, step }) =>
      Promise.all([step('work', untilAborted), sleep('delay', 1000).then(() => step('mail', does('mail')))]),
    );
    await actor.pause();
    await system.advance(2000);
    await actor.cancel();
    await actor.resume();
    expect([(await rejectionOf(actor.output())).code, ran]).to.deep.equal([CANCELLED, []]);
  });

  it('cleans up under plain XState too', async () => {
    const actor = createActor(fromSteps(({ step }: Steps) => outcomeOf(step('a', untilAborted)))).start();
    await new Promise(setImmediate);
    actor.send({ type: 'synod.cancel' });
    expect(await toPromise(actor)).to.equal('failed');
  });
});

describe('a function that is cancelled after it has caught a failure', () => {
  const ship = ({ step }: Steps) => step('ship', fails('out of stock'), { attemptsMax: 1 });
  const later = (context: Any) => (context.attempt === 1 ? fails('busy')() : 'done');
  const SLOW = { backOffMs: 10_000 };

  /** Cancels the function during the back-off of a step with the code `later`, and returns its output. */
  async function cancelled(body: Body, machines?: object): Promise<unknown> {
    const { actor, system, output } = await started(body, { machines });
    await system.advance(100);
    await actor.cancel();
    await system.crash();
    await system.advance(DAY_MS);
    return await output();
  }

  it('finishes all steps and callees of its cleanup, even if one fails, and is cancelled at its next wait', async () => {
    const callee = fromSteps(({ step }: Steps) => step('release', later, SLOW));
    const body: Body = async (steps) => {
      await ship(steps).catch(() => {});
      await steps.step('undo', fails('down'), { attemptsMax: 1 }).catch(() => {});
      return [
        await steps.step('undo', later, SLOW),
        await steps.call('release', 'callee'),
        await steps.sleep('rest', 1000).catch(({ code }) => code),
      ];
    };
    expect(await cancelled(body, { callee })).to.deep.equal(['done', 'done', CANCELLED]);
  });

  it('finishes a cleanup that follows `Promise.allSettled`', async () => {
    const body: Body = async (steps) => {
      await Promise.allSettled([ship(steps), steps.step('pack', later, { backOffMs: 10 })]);
      return outcomeOf(steps.step('refund', later, SLOW));
    };
    expect(await cancelled(body)).to.equal('done');
  });

  const failures: Record<string, (steps: Steps) => Promise<unknown>> = {
    '`Promise.allSettled` of a pool that repeats the failed name'(steps) {
      const first = ship(steps);
      return Promise.allSettled([first, first.catch(() => {}).then(() => steps.step('ship', () => {}))]);
    },
    '`Promise.all` of a caught step': (steps) =>
      Promise.all([ship(steps).catch(() => {}), steps.step('pack', later, { backOffMs: 10 })]),
    async 'a late `await` of the failed step'(steps) {
      const shipping = ship(steps).catch(() => {});
      await steps.step('pack', later, { backOffMs: 10 });
      await steps.step('label', () => {});
      await shipping;
    },
  };
  for (const [title, fail] of Object.entries(failures))
    it(`finishes a cleanup that follows ${title}`, async () => {
      const body: Body = async (steps) => {
        await fail(steps);
        return outcomeOf(steps.step('refund', later, SLOW));
      };
      expect(await cancelled(body)).to.equal('done');
    });

  const backgrounds = { step: ship, helper: async (steps: Steps) => await ship(steps) };
  for (const [title, start] of Object.entries(backgrounds))
    it(`aborts a step that follows the failure of a ${title} in the background`, async () => {
      const body: Body = async (steps) => {
        start(steps).catch(() => {});
        await Promise.all([steps.step('reserve', later, { backOffMs: 10 })]);
        return outcomeOf(steps.step('charge', later, SLOW));
      };
      expect(await cancelled(body)).to.equal('failed');
    });

  const ends: Record<string, (steps: Steps) => Promise<unknown>> = {
    'a wait': ({ sleep }) => sleep('rest', 1),
    'a step with the name of the failed one': ({ step }) => step('ship', () => {}),
    'a step with `cancellable: true`': ({ step }) => step('pack', () => {}, { cancellable: true }),
  };
  for (const [title, end] of Object.entries(ends))
    it(`aborts a step that follows ${title}`, async () => {
      const body: Body = async (steps) => {
        await ship(steps).catch(() => {});
        await end(steps);
        return outcomeOf(steps.step('mail', later, SLOW));
      };
      expect(await cancelled(body)).to.equal('failed');
    });
});

describe('`call`', () => {
  const stateOf = async (
    system: { get(machine: string, id: string): { getSnapshot(): Promise<{ value: unknown }> } },
    id: string,
  ) => (await system.get('callee', id).getSnapshot()).value;

  it('resolves with the output as one step, under an id that is stable and unique', async () => {
    const callee = fromSteps(({ self, input, sleep }: Steps) =>
      sleep('pause', 1000).then(() => [self.id, input]),
    );
    const { actor, system, output } = await started(
      ({ call }) => Promise.all([1, 2].map((input) => call('part', 'callee', { input }))),
      { machines: { callee } },
    );
    await system.crash();
    const results = await output();
    await actor.delete();
    const again = await (await system.start('run', { id: '1' })).output();
    expect(results.map(([, input]: unknown[]) => input)).to.deep.equal([1, 2]);
    expect(new Set([...results, ...again].map(([id]) => id)).size).to.equal(4);
    expect([
      (await actor.describe()).steps.length,
      (await system.count({ machine: 'callee' })).total,
    ]).to.deep.equal([2, 4]);
  });

  it('rejects an unknown machine in the step', async () => {
    const { output } = await started(({ call }) => call('part', 'missing').catch(({ code }) => code));
    expect(await output()).to.equal('SYNOD_BAD_OPTION');
  });

  it('cancels the callees that it has created, and waits for their cleanups', async () => {
    const log: string[] = [];
    const { actor, system, output } = await started(
      async ({ call, start, step }) => {
        await start('free', 'callee', { id: 'free' });
        const outcomes = await Promise.all([
          ...['own', 'free'].map((id) => outcomeOf(call('part', 'callee', { id }))),
          outcomeOf(call('part', 'deaf')),
        ]);
        await step('undo', () => log.push('caller'));
        return outcomes;
      },
      {
        machines: {
          callee: calleeWith(log),
          deaf: createMachine({ on: { '*': { actions: () => log.push('wildcard') } } }),
        },
      },
    );
    await system.advance(DAY_MS);
    await actor.cancel();
    await system.crash();
    await system.advance(2 * DAY_MS);
    expect([await output(), log, await stateOf(system, 'free')]).to.deep.equal([
      ['failed', 'unknown', 'unknown'],
      ['own', 'caller'],
      'end',
    ]);
  });

  for (const [how, expected] of Object.entries({
    returns: 'cooling',
    aborts: 'cooling',
    deleted: 'cooling',
    fails: 'end',
  }))
    it(`${expected === 'end' ? 'keeps' : 'cancels'} its callee in the case "${how}"`, async () => {
      const body: Body = async ({ call, receive }) => {
        const controller = new AbortController();
        call('part', 'callee', { id: 'c', signal: controller.signal }).catch(() => {});
        await receive('go', { type: 'go' });
        if (how === 'fails') throw new Error('broken');
        if (how === 'aborts') controller.abort();
        if (how !== 'returns') await receive('never', { type: 'never' });
      };
      const parent = createMachine({
        invoke: { id: 'f', src: fromSteps(body as never), onError: {} },
        on: { go: { actions: forwardTo('f') } },
      });
      for (const machines of [{}, { run: parent }]) {
        const { actor, system } = await started(body, { machines: { callee: calleeWith([]), ...machines } });
        await system.advance(DAY_MS);
        await (how === 'deleted' ? actor.delete() : actor.send({ type: 'go' }));
        await system.advance(0);
        expect(await stateOf(system, 'c')).to.equal(expected);
      }
    });

  it('is cancelled by a filter after its caller, which therefore does not fail', async () => {
    const tree = fromSteps(({ input, call, sleep }: Steps<number>) =>
      input === 0 ? sleep('pause', DAY_MS) : call('part', 'tree', { input: input - 1 }),
    );
    for (const idPrefix of [undefined, 'z']) {
      const { system, failures } = await started(() => 1, { machines: { tree }, threads: 3 });
      for (let number = 0; number < 10; number++) await system.start('tree', { id: `z${number}`, input: 3 });
      await system.cancel(idPrefix ? { idPrefix } : {});
      const { total } = await system.count({ machine: 'tree', matches: 'cancelled' });
      expect([total, failures]).to.deep.equal([40, []]);
    }
  });

  it('fails a caller that does not catch the cancellation of its callee', async () => {
    const { system, failures } = await started(({ call }) => call('part', 'callee', { id: 'c' }), {
      machines: { callee: calleeWith([]) },
    });
    await system.get('callee', 'c').cancel();
    await system.advance(2 * DAY_MS);
    expect(failures.map(({ code }) => code)).to.deep.equal([CANCELLED]);
  });
});

describe('a cancelled statechart', () => {
  const chart = createMachine({
    context: {},
    initial: 'working',
    states: {
      working: {
        invoke: {
          id: 'work',
          src: fromSteps(({ sleep }: Steps) => sleep('pause', DAY_MS)),
          onError: {
            target: 'over',
            actions: assign({ code: ({ event }) => (event.error as { code: string }).code }),
          },
        },
        on: { 'synod.cancel': { actions: forwardTo('work') } },
        initial: 'busy',
        states: { busy: { on: { 'synod.*': 'swallowed' } }, swallowed: {} },
      },
      over: {},
    },
  });

  it('can forward the event to a function, whose onError then gets the cancellation', async () => {
    const { actor, system } = await started(never, { machines: { run: chart.provide({}) } });
    await actor.cancel();
    await system.crash();
    await actor.cancel();
    expect(await actor.getSnapshot()).to.deep.include({ value: 'over', context: { code: CANCELLED } });
  });

  it('rejects the call if it has no transition, and is counted so by a filter', async () => {
    const deaf = createMachine({ on: { '*': { actions: fails('matched') } } });
    const { system, value } = await started(({ sleep }) => sleep('pause', DAY_MS), { machines: { deaf } });
    const error = await rejectionOf((await system.start('deaf', { id: 'd' })).cancel());
    expect([error.code, error.message.includes("'synod.cancel'")]).to.deep.equal([
      'SYNOD_UNHANDLED_REQUEST',
      true,
    ]);
    expect(await system.cancel({})).to.deep.equal({ cancelled: 1, unhandled: 1 });
    expect(await value()).to.equal('cancelled');
    expect((await rejectionOf(system.get('deaf', 'missing').cancel())).code).to.equal('SYNOD_NO_SUCH_ACTOR');
  });
});
