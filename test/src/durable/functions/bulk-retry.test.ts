import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import {
  fromOutput,
  fromRequest,
  fromSteps,
  reply,
  type Steps,
  startActor,
  withRetry,
} from '../../../../src/durable/logic/index.ts';
import { neededCallsOf } from '../../../../src/durable/logic/steps/needed-calls.ts';
import { type Any, type Body, fails, never, started } from './harness.ts';

const ONCE = { attemptsMax: 1 };

/** Starts a function whose callees fail, and then repairs their service. `ship` uses it at the depth of its input. */
async function afterOutage(body: Body, options: Any = {}) {
  const ran: string[] = [];
  let isDown = true;
  const work = (name = 'ship') => void (isDown ? fails('down')() : ran.push(name));
  const ship = fromSteps(async ({ input = 0, self, step, call, signal }: Steps<number | undefined>) => {
    try {
      await (input > 0
        ? call('part', 'ship', { id: `${self.id}.`, input: input - 1 })
        : step('ship', () => work(), ONCE));
    } finally {
      if (signal.aborted) await step('undo', () => void ran.push('undo'));
    }
  });
  const chart = createMachine({ invoke: { src: fromPromise(async () => work()) } });
  const run = await started(body, {
    threads: 2,
    ...options,
    machines: { ship, chart, ...options.machines },
    services: { work },
  });
  const { system } = run;
  await system.advance(1000);
  isDown = false;
  async function retry(filter = {}, retryOptions = {}): Promise<object> {
    const counts = await system.retry(filter, retryOptions);
    await system.advance(1000);
    return counts;
  }
  const countShips = async (): Promise<number> => (await system.count({ machine: 'ship' })).total;
  return { ...run, ran, retry, countShips };
}

/** Refunds after a failure of its callee, and then continues with `next`. */
function refunding(next: (steps: Steps<Any, Any>, error: unknown) => unknown, machine = 'ship'): Body {
  return (steps) =>
    steps.call('shipment', machine, { id: 's', input: 2 }).catch(async (error) => {
      await steps.step('refund', () => {});
      return next(steps, error);
    });
}

const returns = refunding(() => {});
const waits = refunding(({ receive }) => receive('end', { type: 'end' }));
const calls: Body = ({ call }) => call('shipment', 'ship', { id: 's', input: 2 });

describe('a bulk retry', () => {
  for (const [what, body, options] of [
    ['has returned', returns],
    ['has returned and expired', returns, { retention: { doneMs: 0 } }],
    ['continues', waits],
    ['has thrown the handled error', refunding((_, error) => Promise.reject(error))],
    ['has failed in a later step', refunding(({ step }) => step('mail', fails('bounced'), ONCE))],
  ] as const)
    it(`leaves out a callee and its descendants if the caller ${what}`, async () => {
      const { system, ran, retry } = await afterOutage(body, options);
      await system.crash();
      expect(await retry({ machine: 'ship' })).to.deep.equal({ retried: 0, failed: 0, handled: 3 });
      expect(ran).to.deep.equal([]);
    });

  it('repairs a chain of unhandled failures, and omits the count of handled ones', async () => {
    const { ran, retry, value } = await afterOutage(calls);
    expect(await retry()).to.deep.equal({ retried: 4, failed: 0 });
    expect([ran, await value()]).to.deep.equal([['ship'], 'done']);
  });

  it('names the caller to onProgress, and does not prevent a retry by id', async () => {
    const { system, ran, retry } = await afterOutage(returns);
    const errors: Any[] = [];
    await retry(
      { idPrefix: 's..', machine: 'ship' },
      { onProgress: (...values: Any[]) => errors.push(values[2]) },
    );
    expect(errors.map(({ code }) => code)).to.deep.equal(['SYNOD_FAILURE_HANDLED']);
    expect(errors[0].message).to.include("run '1', which has finished");
    await system.get('ship', 's..').retry();
    await system.advance(0);
    expect(ran).to.deep.equal(['ship']);
  });

  it('does not take a later actor with the same id for the caller', async () => {
    const { system, actor, retry } = await afterOutage((steps) => (steps.input ? calls : returns)(steps));
    await actor.delete();
    await system.start('run', { id: '1', input: true });
    await system.advance(0);
    expect(await retry({ machine: 'ship' })).to.include({ retried: 0, handled: 3 });
  });

  it('leaves out a callee whose call was skipped', async () => {
    const { actor, retry } = await afterOutage(async (steps) => {
      await calls(steps);
      await steps.step('mail', fails('bounced'), ONCE);
    });
    await actor.retry({ skip: true });
    expect(await retry({ machine: 'ship' })).to.include({ retried: 0, handled: 3 });
  });

  it('leaves out a callee until its paused caller has reacted to the failure', async () => {
    const late = fromSteps(({ sleep, step }: Steps) =>
      sleep('wait', 5000).then(() => step('ship', fails('down'), ONCE)),
    );
    const { system, actor, retry } = await afterOutage(({ call }) => call('shipment', 'late'), {
      machines: { late },
    });
    await actor.pause();
    await system.advance(5000);
    expect(await retry()).to.deep.equal({ retried: 0, failed: 0, handled: 1 });
    await actor.resume();
    await system.advance(0);
    expect(await retry()).to.deep.equal({ retried: 2, failed: 0 });
  });

  for (const refundFails of [false, true])
    it(`leaves out all members of a Promise.all whose compensation has ${refundFails ? 'failed' : 'finished'}`, async () => {
      const { ran, retry } = await afterOutage(({ call, step, services }) =>
        Promise.all([0, 0, 5].map((input) => call('shipment', 'ship', { input }))).catch(async (error) => {
          await step('refund', () => refundFails && services.work('refund'), ONCE);
          throw error;
        }),
      );
      expect(await retry()).to.include({ handled: 8 });
      expect(ran).to.deep.equal(refundFails ? ['refund'] : []);
    });

  it('leaves out a callee that fails after its caller has given up on it, refunded and thrown', async () => {
    const late = fromSteps(({ sleep, step }: Steps) =>
      sleep('wait', 500).then(() => step('ship', fails('down'), ONCE)),
    );
    const body: Body = async ({ call, sleep, step }) => {
      await Promise.race([call('shipment', 'late'), sleep('deadline', 100)]);
      await step('refund', () => {});
      throw new Error('too late');
    };
    const { retry } = await afterOutage(body, { machines: { late } });
    expect(await retry({ machine: 'late' })).to.deep.equal({ retried: 0, failed: 0, handled: 1 });
  });

  it('gives the caller the repaired result, although a deploy has added a fallback', async () => {
    const { deploy, retry, output, ran } = await afterOutage(calls);
    await deploy(refunding(() => 'refunded'));
    expect(await retry()).to.deep.equal({ retried: 4, failed: 0 });
    expect([ran, await output()]).to.deep.equal([['ship'], undefined]);
  });

  for (const [what, later] of [
    ['a fallback', refunding(() => 'refunded')],
    ['a catch that returns', (steps: Steps) => Promise.resolve(calls(steps)).catch(() => 'refunded')],
  ] as const)
    it(`gives the caller the repaired result, although a deploy has added an earlier step and ${what}`, async () => {
      const { system, deploy, retry, output, ran } = await afterOutage(calls);
      await deploy((steps) => steps.sleep('wait', 5000, { added: true }).then(() => later(steps)));
      await retry();
      await system.crash();
      await system.advance(5000);
      expect([ran, await output()]).to.deep.equal([['ship'], undefined]);
    });

  it('infers from the times of the steps what an earlier release has handled', () => {
    const stepOf = (name: string, status: string, startedAt: number, endedAt?: number): Any => ({
      kind: 'call',
      name,
      callee: ['ship', name],
      status,
      startedAt,
      endedAt,
    });
    const needed = (...steps: Any[]) => neededCallsOf(steps).map(({ name }) => name);
    const members = [stepOf('a', 'error', 0, 10), stepOf('b', 'error', 0, 15), stepOf('c', 'running', 0)];
    const refund = stepOf('refund', 'done', 10, 20);
    expect(needed(...members)).to.deep.equal(['a', 'b', 'c']);
    expect(needed(...members, refund)).to.deep.equal([]);
    expect(needed(...members, refund, stepOf('mail', 'error', 20, 20))).to.deep.equal(['mail']);
  });

  it('repairs an unhandled failure beside a handled one', async () => {
    const { ran, retry, value } = await afterOutage((steps) =>
      Promise.all([returns(steps), steps.call('other', 'ship', { input: 9 })]),
    );
    expect(await retry()).to.deep.equal({ retried: 11, failed: 0, handled: 3 });
    expect([ran, await value()]).to.deep.equal([['ship'], 'done']);
  });

  it('leaves out the callee of a function whose failure a statechart has handled', async () => {
    const parent = createMachine({
      initial: 'shipping',
      states: {
        shipping: { invoke: { src: fromSteps(calls), onError: 'refunded' } },
        refunded: { invoke: { src: fromPromise(async () => fails('bounced')()) } },
      },
    });
    const { retry } = await afterOutage(({ call }) => call('order', 'parent'), { machines: { parent } });
    expect(await retry({ machine: 'ship' })).to.include({ retried: 0, handled: 3 });
  });

  for (const end of ['cancel', 'delete']) {
    it(`lets a handled callee clean up after ${end}() of its caller`, async () => {
      const { system, actor, ran, retry } = await afterOutage(waits);
      await actor[end]();
      await system.advance(0);
      expect(await retry()).to.deep.equal({ retried: 3, failed: 0 });
      expect(ran).to.deep.equal(['undo', 'undo', 'undo']);
    });

    it(`leaves out a statechart that would ignore ${end}() of its caller`, async () => {
      const { system, actor, retry } = await afterOutage(
        refunding(({ receive }) => receive('end', { type: 'end' }), 'chart'),
      );
      await actor[end]();
      await system.advance(0);
      await system.crash();
      expect(await retry()).to.deep.equal({ retried: 0, failed: 0, handled: 1 });
    });
  }

  it('leaves out a statechart that would ignore the stored cancellation of its failed caller', async () => {
    const stopper = fromSteps(({ send, actorOf }: Steps) =>
      send('stop', actorOf('run', '1'), { type: 'synod.cancel' }),
    );
    const { system, ran, retry } = await afterOutage(({ call }) => call('shipment', 'chart'), {
      machines: { stopper },
    });
    await system.start('stopper', { id: 's' });
    await system.advance(0);
    expect(await retry()).to.deep.equal({ retried: 1, failed: 0, handled: 1 });
    expect(ran).to.deep.equal([]);
  });

  for (const kind of ['a promise', 'withRetry'])
    it(`lets a cancelled statechart clean up without repeating ${kind} that has failed`, async () => {
      const calls: string[] = [];
      const logicOf = (name: string) => {
        const logic = fromPromise(async () => calls.push(name) === 1 && fails('down')());
        return kind === 'withRetry' ? withRetry(logic, ONCE) : logic;
      };
      const shipping = createMachine({
        initial: 'shipping',
        states: {
          shipping: { invoke: { src: logicOf('ship') }, on: { 'synod.cancel': 'undoing' } },
          undoing: { invoke: { src: logicOf('undo'), onDone: 'ended' } },
          ended: { type: 'final' },
        },
      });
      const body = refunding(({ receive }) => receive('end', { type: 'end' }), 'shipping');
      const { system, actor, retry } = await afterOutage(body, { machines: { shipping } });
      await actor.delete();
      await system.advance(0);
      expect(await retry()).to.deep.equal({ retried: 1, failed: 0 });
      expect([calls, (await system.get('shipping', 's').describe()).value]).to.deep.equal([
        ['ship', 'undo'],
        'ended',
      ]);
    });

  it('keeps the state of a function that was cancelled in an added call, and whose cleanup has failed', async () => {
    let undos = 0;
    const bodyOf =
      (isAdded: boolean): Body =>
      async ({ setState, receive, step }) => {
        try {
          setState('first');
          if (isAdded) await receive('consent', { type: 'consent', added: true });
          setState('second');
          await receive('end', { type: 'end' });
        } finally {
          await step('undo', () => undos++ === 0 && fails('down')(), ONCE);
        }
      };
    const { system, actor, deploy, retry } = await afterOutage(bodyOf(false));
    await deploy(bodyOf(true));
    await actor.cancel();
    await system.advance(0);
    expect(await retry()).to.deep.equal({ retried: 1, failed: 0 });
    expect((await actor.getSnapshot()).context.state).to.equal('second');
  });

  it('repeats a protected step whose failure a cancelled function has thrown during a load', async () => {
    const { system, actor, ran, retry, value } = await afterOutage(async ({ step, services }) => {
      const branches = [
        step('ship', () => services.work(), { ...ONCE, cancellable: false }),
        step('slow', never),
      ];
      await Promise.allSettled(branches);
      await Promise.all(branches);
    });
    await actor.cancel();
    await system.crash();
    await system.advance(1000);
    expect(await retry()).to.deep.equal({ retried: 1, failed: 0 });
    expect([ran, await value()]).to.deep.equal([['ship'], 'cancelled']);
  });

  it('restarts the calls that were aborted because of a failure, with their keys', async () => {
    const keys: string[] = [];
    const { retry, value } = await afterOutage(async ({ step, sleep, services }) => {
      const round = new AbortController();
      const { signal } = round;
      const race = Promise.race([
        step('watch', ({ idempotencyKey }) => new Promise(() => keys.push(idempotencyKey)), { signal }),
        step('ship', () => services.work(), ONCE),
        sleep('deadline', 60_000, { signal }),
      ]).finally(() => round.abort());
      await Promise.allSettled([race, sleep('other', 100)]);
      return race;
    });
    expect(await retry()).to.deep.equal({ retried: 1, failed: 0 });
    expect(await value()).to.equal('done');
    expect(keys).to.deep.equal([keys[0], keys[0]]);
  });
});

describe('the retention of a repaired callee', () => {
  const retention = { machines: { ship: { doneMs: 0 } } };
  const callsAndWaits: Body = ({ call, receive }) =>
    call('shipment', 'ship', { id: 's' }).then(() => receive('end', { type: 'end' }));

  for (const end of ['retry', 'delete'])
    it(`lasts across a restart, until ${end}() of its failed caller`, async () => {
      const { system, actor, retry, countShips } = await afterOutage(callsAndWaits, { retention });
      await retry({ machine: 'ship' });
      await system.crash();
      await system.advance(60_000);
      expect(await countShips()).to.equal(1);
      await actor[end]();
      await system.advance(1000);
      expect(await countShips()).to.equal(0);
    });

  for (const state of ['paused', 'stranded'])
    it(`is not extended by a ${state} caller that has the result`, async () => {
      const { system, actor, deploy, retry, countShips } = await afterOutage(callsAndWaits, {
        retention: { doneMs: 10_000 },
      });
      await retry();
      await (state === 'paused' ? actor.pause() : deploy(({ sleep }) => sleep('other', 1)));
      await system.crash();
      expect(await countShips()).to.equal(1);
      await system.advance(11_000);
      expect(await countShips()).to.equal(0);
    });

  it('lasts for a caller that has not created it', async () => {
    const other = fromSteps(callsAndWaits);
    const { system, retry, countShips } = await afterOutage(callsAndWaits, {
      retention,
      machines: { other },
    });
    await system.start('other', { id: '2' });
    await system.advance(0);
    await retry({ machine: 'ship' });
    await retry({ machine: 'run' });
    expect(await countShips()).to.equal(1);
    expect(await retry({ machine: 'other' })).to.deep.equal({ retried: 1, failed: 0 });
    expect(await countShips()).to.equal(0);
  });

  it('is not extended if its caller has returned', async () => {
    const { system, countShips } = await afterOutage(
      ({ call }) => call('shipment', 'ship', { id: 's' }).catch(() => {}),
      { retention },
    );
    await system.get('ship', 's').retry();
    await system.advance(1000);
    expect(await countShips()).to.equal(0);
  });

  it('does not delay that of other actors, even if more callees are kept than one sweep reads', async () => {
    const length = 1010;
    const { system, retry, countShips, value } = await afterOutage(
      ({ call }) => Promise.all(Array.from({ length }, () => call('shipment', 'ship'))),
      { retention, threads: 1 },
    );
    await retry({ machine: 'ship' });
    await system.start('ship', { id: 'independent' });
    await system.advance(1000);
    expect(await countShips()).to.equal(length);
    await retry();
    expect([await value(), await countShips()]).to.deep.equal(['done', 0]);
  });
});

describe('a bulk retry of an actor whose reply or output another actor has awaited', () => {
  const order = { type: 'order' };
  /** Each fails in the service `work`, at a different moment. */
  const targets = {
    'throws on the request': (work: () => void) =>
      createMachine({ on: { order: { actions: [work, ({ event }: Any) => reply(event, 'shipped')] } } }),
    'fails after accepting the request': (work: () => void) =>
      fromSteps(async ({ receive, step, reply }: Any) => {
        for (;;) {
          const event = await receive('order', order);
          await step('ship', work, ONCE);
          await reply('confirm', event, 'shipped');
        }
      }),
    'fails before its output': (work: () => void) =>
      fromSteps(async ({ sleep, step }: Any) => {
        await sleep('pack', 100);
        await step('ship', work, ONCE);
        return 'shipped';
      }),
  };
  const waiters = {
    'a function': (isRequest: boolean, refunds: boolean) =>
      fromSteps(async ({ start, request, output, step }: Any) => {
        const to = await start('open', 'target', { id: 't' });
        const result = isRequest ? request('order', to, order) : output('order', to);
        return refunds ? result.catch(() => step('refund', () => 'refunded')) : result;
      }),
    'a statechart': (isRequest: boolean, refunds: boolean) =>
      createMachine({
        initial: 'waiting',
        states: {
          waiting: {
            invoke: {
              src: isRequest ? fromRequest() : fromOutput(),
              input: ({ self }: Any) => ({
                to: startActor(self, 'target', { id: 't' }),
                ...(isRequest && { event: order }),
              }),
              onDone: 'shipped',
              ...(refunds && { onError: 'refunded' }),
            },
          },
          shipped: { type: 'final' },
          refunded: {},
        },
      } as Any),
  };

  /** Runs a function with the references to two targets, whose outage then ends. */
  async function withTargets(when: keyof typeof targets, body: (steps: Any, to: Any[]) => Promise<unknown>) {
    const outage = { isDown: true, shipments: 0 };
    const target = targets[when](() => void (outage.isDown ? fails('down')() : outage.shipments++));
    const run = await started(
      async (steps: Any) =>
        body(steps, await Promise.all(['x', 'y'].map((id) => steps.start('open', 'target', { id })))),
      { machines: { target } },
    );
    await run.system.advance(1000);
    outage.isDown = false;
    return { ...run, outage };
  }

  it('sends no request twice for a function that has gone on before it threw the failure', async () => {
    const { system, actor, outage } = await withTargets('throws on the request', async (steps, [to]) => {
      const shipment = steps.request('order', to, order);
      await steps.sleep('pause', 500);
      return shipment;
    });
    await (await system.get('target', 'x'))!.retry();
    expect(await actor.retry().catch(({ code }: Any) => code)).to.equal('SYNOD_CANNOT_RETRY');
    await actor.retry({ skip: true });
    expect([outage.shipments, (await actor.describe()).status]).to.deep.equal([1, 'done']);
  });

  it('sends no skipped request again', async () => {
    const { system, outage } = await withTargets('throws on the request', ({ request }, all) =>
      Promise.all(all.map((to) => request('order', to, order))),
    );
    await system.retry({}, { skip: true });
    await system.advance(1000);
    expect(outage.shipments).to.equal(0);
  });

  it('leaves out an actor whose waiter has refunded at a deadline, and has thrown', async () => {
    const { system, outage } = await withTargets('fails before its output', async (steps, all) => {
      await Promise.race([...all.map((to) => steps.output('order', to)), steps.sleep('deadline', 10)]);
      await steps.step('refund', () => {});
      throw new Error('too late');
    });
    expect(await system.retry({ machine: 'target' })).to.deep.equal({ retried: 0, failed: 0, handled: 2 });
    expect(outage.shipments).to.equal(0);
  });

  for (const when of Object.keys(targets) as (keyof typeof targets)[])
    it(`still leaves out a refunded actor that ${when} after its retry by id has failed`, async () => {
      const { system, outage } = await withTargets(when, async ({ request, output, step }, [to]) => {
        const result = when.includes('request') ? request('order', to, order) : output('order', to);
        await result.catch(() => step('refund', () => {}));
      });
      outage.isDown = true;
      await system
        .get('target', 'x')
        .retry()
        .catch(() => {});
      await system.advance(1000);
      await system.crash();
      outage.isDown = false;
      await system.get('target', 'y').delete();
      expect(await system.retry({})).to.deep.equal({ retried: 0, failed: 0, handled: 1 });
      expect(outage.shipments).to.equal(0);
    });

  it('retries an actor for a later failure once its retry by id has succeeded', async () => {
    const { system, outage } = await withTargets('fails after accepting the request', ({ request }, [to]) =>
      request('order', to, order).catch(() => {}),
    );
    const target = system.get('target', 'x');
    await target.retry();
    await system.advance(1000);
    outage.isDown = true;
    await target.send(order);
    await system.advance(1000);
    outage.isDown = false;
    expect(await system.retry({})).to.deep.equal({ retried: 1, failed: 0 });
    await system.advance(1000);
    expect(outage.shipments).to.equal(2);
  });

  for (const [when, targetOf] of Object.entries(targets))
    for (const [who, waiterOf] of Object.entries(waiters)) {
      async function afterFailure(refunds: boolean) {
        const outage = { isDown: true, shipments: 0 };
        const target = targetOf(() => void (outage.isDown ? fails('down')() : outage.shipments++));
        const waiter = waiterOf(when.includes('request'), refunds);
        const { system } = await started(() => {}, { threads: 2, machines: { target, waiter } });
        const actor = await system.start('waiter', { id: 'w' });
        await system.advance(1000);
        await system.crash();
        outage.isDown = false;
        const counts = await system.retry({});
        await system.advance(1000);
        return { counts, shipments: outage.shipments, status: (await actor.describe()).status };
      }

      it(`leaves out an actor that ${when} if ${who} has handled the failure`, async () => {
        const { counts, shipments } = await afterFailure(true);
        expect(counts).to.deep.equal({ retried: 0, failed: 0, handled: 1 });
        expect(shipments).to.equal(0);
      });

      it(`does the work once if an actor ${when}, and ${who} has failed on that`, async () => {
        const counts = { retried: 2, failed: 0 };
        expect(await afterFailure(false)).to.deep.equal({ counts, shipments: 1, status: 'done' });
      });
    }
});
