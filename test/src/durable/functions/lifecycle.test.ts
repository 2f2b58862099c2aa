import { expect } from 'chai';
import { createActor, createMachine, toPromise, waitFor } from 'xstate';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { type Any, type Body, fails, never, recorder, started } from './harness.ts';

const DAY_MS = 86_400_000;
const ONCE = { attemptsMax: 1 };

/** A service that is down until the test repairs it, and a callee that uses it at the depth of its input. */
function outage() {
  const ran: string[] = [];
  let isDown = true;
  const code = (name: string) => () => void (isDown ? fails('down')() : ran.push(name));
  const part = fromSteps(({ input = 0, self, step, call, signal }: Steps<number | undefined>) =>
    (input > 0
      ? call('part', 'part', { id: `${self.id}.`, input: input - 1 })
      : step('work', code('work'), ONCE)
    ).finally(() => signal.aborted && step('undo', () => void ran.push('undo'))),
  );
  const repair = (): void => {
    isDown = false;
  };
  return { ran, code, repair, machines: { part } };
}

describe('a retry of a function', () => {
  for (const method of ['step', 'call'])
    for (const skip of [false, true])
      it(`${skip ? 'skips' : 'repairs'} every ${method} that has failed with the first`, async () => {
        const { ran, code, repair, machines } = outage();
        const body: Body = ({ step, call }) =>
          Promise.all(
            Array.from({ length: 100 }, () =>
              method === 'step' ? step('work', code('work'), ONCE) : call('part', 'part', { input: 1 }),
            ),
          );
        const { actor, system } = await started(body, { machines, threads: 2 });
        repair();
        await (skip ? actor.retry({ skip }) : system.retry({}));
        expect([(await actor.output()).length, ran.length]).to.deep.equal([100, skip ? 0 : 100]);
      });

  it('repeats the steps that have failed together beside a handled one', async () => {
    const { ran, code, repair } = outage();
    const { actor } = await started(({ step }) =>
      Promise.all([
        step('optional', code('optional'), ONCE).catch(() => step('fallback', () => {})),
        ...[1, 2].map(() => step('work', code('work'), ONCE)),
      ]),
    );
    repair();
    await actor.retry();
    await actor.output();
    expect(ran).to.deep.equal(['work', 'work']);
  });

  it('repeats a failure that has arrived during the fallback of another branch, if that fails too', async () => {
    const { ran, code, repair } = outage();
    const { actor, system } = await started(async ({ step, sleep }) => {
      const both = Promise.all([
        step('optional', code('optional'), ONCE).catch(() => step('fallback', code('fallback'), ONCE)),
        step('work', code('work'), { attemptsMax: 2, backOffMs: 10 }),
      ]);
      await Promise.allSettled([both, sleep('pause', 1000)]);
      return both;
    });
    await system.advance(DAY_MS);
    repair();
    await actor.retry();
    await actor.output();
    expect(ran).to.have.members(['fallback', 'work']);
  });

  for (const place of ['in a step', 'between steps'])
    it(`continues the branches whose results have arrived just after an error ${place}`, async () => {
      const { ran, code, repair } = outage();
      const { actor } = await started(({ step }) =>
        Promise.all([
          place === 'in a step'
            ? step('work', code('work'), ONCE)
            : step('read', () => {}).then(code('work')),
          ...[1, 2, 3].map((id) =>
            step('pack', async () => await id, { id }).then(() => step('ship', code('ship'), { id })),
          ),
        ]),
      );
      expect((await actor.describe()).steps.slice(1).map(({ status }: Any) => status)).to.deep.equal([
        'done',
        'done',
        'done',
      ]);
      repair();
      await actor.retry();
      await actor.output();
      expect(ran.filter((name) => name === 'ship')).to.have.length(3);
    });

  it('is refused if the function throws a handled failure, although a later one could be repeated', async () => {
    const { actor, system } = await started(({ step, sleep }) =>
      step('charge', fails('down'), ONCE).finally(() => {
        void step('notify', fails('down'), ONCE);
        return sleep('pause', 1000);
      }),
    );
    await system.advance(DAY_MS);
    expect(await codeOf(actor.retry())).to.equal('SYNOD_CANNOT_RETRY');
  });

  it('repeats a failed compensation, but no step that has failed during it', async () => {
    const { ran, code, repair } = outage();
    const { actor } = await started(({ step }) =>
      Promise.all([1, 2, 3].map(() => step('charge', code('charge'), ONCE))).catch(() =>
        step('refund', code('refund'), ONCE),
      ),
    );
    repair();
    await actor.retry();
    await actor.output();
    expect(ran).to.deep.equal(['refund']);
  });

  it('repairs a failure that the function throws after an event, even behind an added sleep', async () => {
    const { ran, code, repair } = outage();
    const body: Body = async ({ step, receive }) => {
      const work = step('work', code('work'), ONCE);
      await receive('go', { type: 'go' });
      await work;
    };
    const { actor, system, deploy, value } = await started(body);
    await actor.send({ type: 'go' });
    await deploy((steps) => steps.sleep('delay', DAY_MS, { added: true }).then(() => body(steps)));
    repair();
    await actor.retry();
    await system.crash();
    await system.advance(2 * DAY_MS);
    expect([ran, await value()]).to.deep.equal([['work'], 'done']);
  });

  it('rejects if a repaired callee was deleted, and can skip its call', async () => {
    const { ran, repair, machines } = outage();
    const { actor, system } = await started(({ call }) => call('part', 'part', { id: 'p' }), {
      machines,
      retention: { doneMs: DAY_MS },
    });
    repair();
    await system.get('part', 'p').retry();
    await system.advance(0);
    expect(await system.get('part', 'p').describe()).to.deep.include({
      status: 'done',
      caller: { machine: 'run', id: '1' },
    });
    await system.advance(2 * DAY_MS);
    await system.get('part', 'p').delete();
    const { code, message } = await rejectionOf(actor.retry());
    expect([code, message.includes('part/p')]).to.deep.equal(['SYNOD_CANNOT_RETRY', true]);
    await actor.retry({ skip: true });
    expect(await actor.describe()).to.deep.include({
      status: 'done',
      callees: [{ machine: 'part', id: 'p' }],
    });
    expect(ran).to.deep.equal(['work']);
  });

  for (const skip of [false, true])
    it(`cancels the step that follows a protected one, which it ${skip ? 'skips' : 'repeats'}`, async () => {
      const { ran, code, repair } = outage();
      const { actor, system } = await started(async ({ step, sleep }) => {
        const charge = step('charge', code('charge'), { ...ONCE, cancellable: false });
        const branches = [charge.then(() => step('ship', code('ship'))), sleep('wait', DAY_MS)];
        await Promise.allSettled(branches);
        return Promise.all(branches);
      });
      await actor.cancel();
      await system.advance(1);
      repair();
      await actor.retry({ skip });
      expect([await codeOf(actor.output()), ran]).to.deep.equal(['SYNOD_CANCELLED', skip ? [] : ['charge']]);
    });

  it('does not repeat a failure from before the cancellation', async () => {
    const { ran, code, repair } = outage();
    const { actor, system, value } = await started(({ step, sleep }) => {
      const calls = [step('work', code('work'), ONCE), sleep('pause', DAY_MS)];
      return Promise.allSettled(calls).then(() => Promise.all(calls));
    });
    await actor.cancel();
    await system.advance(0);
    repair();
    await actor.retry();
    expect([ran, await value()]).to.deep.equal([[], 'cancelled']);
  });
});

describe('a failed callee', () => {
  it('gives its result to a skip once it is repaired, which also takes back the state of the failure', async () => {
    const { repair, machines } = outage();
    const { actor, system } = await started(
      ({ call, setState }) =>
        Promise.all(['a', 'b'].map((id) => call('part', 'paying', { id }))).catch((error) => {
          setState('failed');
          throw error;
        }),
      {
        machines: {
          ...machines,
          paying: fromSteps(({ call }: Steps) => call('part', 'part').then(() => 'paid')),
        },
      },
    );
    repair();
    await system.get('paying', 'a').delete();
    expect((await system.retry({})).failed).to.equal(1);
    await actor.retry({ skip: true });
    expect([await actor.output(), (await actor.getSnapshot()).context.state]).to.deep.equal([
      [undefined, 'paid'],
      undefined,
    ]);
  });

  for (const [end, cancellable, expected] of [
    ['cancel', true, ['undo', 'undo']],
    ['cancel', false, ['work']],
    ['delete', true, ['undo', 'undo']],
    ['return', true, ['work']],
  ] as const)
    it(`does its ${expected[0]} after a ${end} of its caller, with cancellable: ${cancellable}`, async () => {
      const { ran, repair, machines } = outage();
      const { actor, system, letters } = await started(
        ({ call, sleep }) =>
          call('part', 'part', { id: 'p', input: 1, cancellable }).catch(() => sleep('pause', DAY_MS)),
        { machines },
      );
      expect(await codeOf(system.get('part', 'p').cancel())).to.equal('SYNOD_ACTOR_FAILED');
      await system.crash();
      if (end !== 'return') await actor[end]();
      await system.advance(2 * DAY_MS);
      repair();
      const isHandled = expected[0] === 'work';
      expect(await system.retry({})).to.deep.equal(
        isHandled ? { retried: 0, failed: 0, handled: 2 } : { retried: 2, failed: 0 },
      );
      for (const id of isHandled ? ['p.', 'p'] : []) await system.get('part', id).retry();
      await system.advance(0);
      expect([ran, letters.filter(({ reason }) => reason !== 'threw')]).to.deep.equal([expected, []]);
    });
});

describe('a queued cancellation', () => {
  it('reaches a callee once, during the pause of its caller', async () => {
    const { ran, does } = recorder();
    const callee = createMachine({ on: { 'synod.cancel': { actions: does('refund') } } });
    const { actor, system } = await started(({ call }) => call('part', 'callee'), { machines: { callee } });
    await actor.pause();
    for (const method of ['cancel', 'resume']) {
      await actor[method]();
      await system.advance(DAY_MS);
      expect(ran).to.deep.equal(['refund']);
    }
  });

  it('survives the restart of a statechart that has thrown on it', async () => {
    const { ran, code, repair } = outage();
    const run = createMachine({ on: { 'synod.cancel': { actions: code('refund') } } });
    const { actor, system } = await started(never, { machines: { run }, supervision: { restartsMax: 3 } });
    await actor.cancel();
    repair();
    await system.advance(DAY_MS);
    expect(ran).to.deep.equal(['refund']);
  });

  it('lets a protected sleep be the deadline of a protected call', async () => {
    const { actor } = await started(
      ({ call, sleep }) =>
        Promise.race([
          call('refund', 'silent', { cancellable: false }),
          sleep('deadline', 1000, { cancellable: false }).then(() => 'late'),
        ]),
      { machines: { silent: createMachine({}) } },
    );
    await actor.cancel();
    expect(await actor.output()).to.equal('late');
  });

  it('resolves behind a pause, survives a failure on an earlier event, and is counted once', async () => {
    const { ran, code, repair } = outage();
    const { actor, system, value } = await started(({ receive, step }) =>
      receive('go', { type: 'go' })
        .then(code('read'))
        .then(() => step('ship', code('ship'))),
    );
    await Promise.all([actor.pause(), actor.send({ type: 'go' }), actor.cancel()]);
    await system.crash();
    expect(await system.cancel({})).to.deep.equal({ cancelled: 0, unhandled: 0 });
    await actor.resume();
    await system.advance(0);
    repair();
    await actor.retry();
    expect([await value(), ran.includes('ship')]).to.deep.equal(['cancelled', false]);
  });

  for (const [title, options, isInvoked] of [
    ['holds every kind of call', {}, false],
    ['lets the calls with cancellable: false run', { cancellable: false }, false],
    ['lets a function continue whose statechart ignores it', {}, true],
  ] as const)
    it(title, async () => {
      const { ran, does } = recorder();
      const body: Body = ({ step, sleep, call, start, send, request, actorOf }) =>
        Promise.all([
          step('again', ({ attempt }) => (attempt === 1 ? fails('down')() : does('effect')()), options),
          sleep('review', 1000).then(() =>
            Promise.allSettled([
              call('a', 'other', options),
              start('b', 'other', { id: 'b', ...options }),
              ...[send, request].map((method) =>
                method('c', actorOf('sink', 's'), { type: 'note' }, options),
              ),
            ]),
          ),
        ]);
      const machines = {
        other: fromSteps(({ step }: Steps) => step('work', does('effect'))),
        sink: createMachine({ on: { note: { actions: does('effect') } } }),
        ...(isInvoked && { run: createMachine({ invoke: { src: fromSteps(body as never) } }) }),
      };
      const { actor, system } = await started(body, { machines });
      await system.start('sink', { id: 's' });
      await actor.pause();
      await system.advance(DAY_MS);
      await actor.send({ type: 'synod.cancel', reason: 'changed my mind' });
      await actor.resume();
      await system.advance(DAY_MS);
      expect(ran).to.have.length(isInvoked || 'cancellable' in options ? 5 : 0);
    });
});

describe('a cancellation in an added receive', () => {
  const consenting =
    (body: Body, timeoutMs?: number): Body =>
    (steps) =>
      steps.receive('consent', { type: 'agree', added: true, timeoutMs }).then(() => body(steps));

  it('is that of a new run if only waits lie ahead', async () => {
    const body: Body = ({ sleep }) => sleep('pause', DAY_MS);
    const { actor, deploy, value } = await started(body);
    await deploy(consenting(body));
    await actor.cancel();
    expect(await value()).to.equal('cancelled');
  });

  it('waits for code that reaches the stored work, and keeps the published state meanwhile', async () => {
    const { ran, does } = recorder();
    const body: Body = async ({ step, sleep, setState }) => {
      setState('charging');
      await step('charge', does('charge'));
      setState('charged');
      await sleep('pause', DAY_MS).finally(() => step('refund', does('refund')));
    };
    const { actor, deploy, whyStranded } = await started(body);
    await deploy(consenting(body));
    await actor.cancel();
    expect(await whyStranded()).to.contain('timeoutMs');
    await deploy(consenting(body, 0));
    const { value, context } = await actor.getSnapshot();
    expect([value, context.state, ran]).to.deep.equal(['cancelled', 'charged', ['charge', 'refund']]);
  });
});

describe('the warnings about a function', () => {
  const textsOf = (warnings: Any[]) => warnings.map(({ code, message }) => `${code} ${message}`).join('\n');

  it('show how to stop a loop that catches its cancellation', async () => {
    const { actor, warnings, output } = await started(async ({ sleep }) => {
      for (const id of [1, 2, 3]) await sleep('pause', 10, { id }).catch(() => {});
    });
    await actor.cancel();
    await output();
    expect(textsOf(warnings)).to.match(/^SYNOD_CANCELLATION_CAUGHT .*signal\.throwIfAborted\(\);$/);
  });

  it('do not include the cancellation of a helper that is not awaited yet', async () => {
    const { actor, warnings, value } = await started(async ({ sleep }) => {
      const visa = (async () => sleep('visa', DAY_MS))();
      await sleep('flight', DAY_MS);
      await visa;
    });
    await actor.cancel();
    // Mocha would fail the test for an unhandled rejection by then.
    await new Promise(setImmediate);
    expect([await value(), warnings]).to.deep.equal(['cancelled', []]);
  });
});

describe('a function of plain steps', () => {
  it('is one XState actor, whose snapshot still lists and persists its steps', async () => {
    let actors = 0;
    const inspect = ({ type }: Any): void => void (type === '@xstate.actor' && actors++);
    const logicOf = (code: () => unknown) =>
      fromSteps(({ step }: Steps) => step('a', () => 1).then(() => step('b', code)));
    const first = createActor(logicOf(never), { inspect }).start();
    const { children } = await waitFor(first, ({ value }) => value === 'b');
    const snapshot = JSON.parse(JSON.stringify(first.getPersistedSnapshot()));
    first.stop();
    expect([actors, Object.keys(children), snapshot.children.b.snapshot.retry.attempt]).to.deep.equal([
      1,
      ['b'],
      1,
    ]);
    expect([
      await toPromise(
        createActor(
          logicOf(() => 2),
          { snapshot, inspect },
        ).start(),
      ),
      actors,
    ]).to.deep.equal([2, 2]);
  });
});
