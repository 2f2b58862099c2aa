import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { reply, withRetry } from 'synod/actor';
import type { TestSystem } from 'synod/testing';
import { assign, createMachine } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { charging, DAY_MS, order, paidBy } from './machines.ts';
import { testCrashes } from './patient.ts';

type Orders = TestSystem<{ order: typeof order }>;

async function pay(system: Orders): Promise<void> {
  const actor = await system.start('order', { id: 'a' });
  await actor.send({ type: 'pay' });
  expect((await actor.getSnapshot()).value).to.equal('paid');
}

describe('testCrashes', () => {
  let keys: string[] = [];
  const charge = charging((key) => `receipt ${keys.push(key)}`);
  const chargesOnce = (count: () => number) => async (system: Orders) => {
    keys = [];
    await pay(system);
    expect(count(), 'payments').to.equal(1);
  };
  const withoutKey = chargesOnce(() => keys.length);

  it('exposes a payment without an idempotency key, and replays the failure', async () => {
    const error = await rejectionOf(testCrashes(paidBy(charge), withoutKey));
    const { code, message, cause, crashPoint } = error;
    expect(code).to.equal('SYNOD_CRASH_TEST_FAILED');
    expect(cause).to.have.property('actual', 2);
    expect(message)
      .to.include('after order/a invoked charge and before the result was stored: payments: expected 2')
      .and.match(/order\/a received pay\n[\s\S]*--- crash and restart ---\n.*order\/a was loaded from disk/)
      .and.include('the invocation charge of order ran twice, and once without a crash')
      .and.include(`add { crashPoint: ${crashPoint} } to the options`);
    const replayed = await rejectionOf(
      testCrashes({ ...paidBy(charge), crashPoint: crashPoint! }, withoutKey),
    );
    expect(replayed.message).to.equal(message);
  });

  it('passes a repeated request with an idempotency key, which lasts for a week', async () => {
    const counter = createMachine({
      context: { count: 0 },
      on: {
        count: {
          actions: [
            assign({ count: ({ context }) => context.count + 1 }),
            ({ context, event }) => reply(event, context.count),
          ],
        },
      },
    });
    await testCrashes({ machines: { counter } }, async (system) => {
      const actor = await system.start('counter', { id: 'a' });
      const count = () => actor.request({ type: 'count' }, { idempotencyKey: 'key' });
      expect(await count()).to.equal(1);
      await system.advance(7 * DAY_MS - 60_000);
      expect(await count()).to.equal(1);
      await system.advance(60_000);
      expect(await count()).to.equal(2);
    });
  });

  it('passes a payment with an idempotency key, and counts the runs', async () => {
    const withKey = chargesOnce(() => new Set(keys).size);
    let [calls, crashes] = [0, 0];
    const result = await testCrashes(paidBy(charge), (system) => {
      calls += 1;
      system.trace(({ event }) => event === 'crash' && crashes++);
      return withKey(system);
    });
    // Disposing a system stops its node once more.
    expect(result).to.deep.equal({ runs: calls, crashes: crashes - calls });
    expect(result.crashes)
      .to.equal(calls - 2)
      .and.be.above(8);
  });

  it('names a retried payment that ran twice', async () => {
    const { message } = await rejectionOf(testCrashes(paidBy(withRetry(charge)), withoutKey));
    expect(message).to.include('the invocation charge of order ran twice');
  });

  it('exposes an action that is not idempotent, with new fakes from an options function', async () => {
    let mails: string[];
    const options = () => {
      const sent: string[] = [];
      mails = sent;
      return {
        machines: { order },
        provide: { order: { actions: { notify: () => void sent.push('paid') } } },
      };
    };
    const tested = testCrashes(options, async (system) => {
      await pay(system);
      expect(mails).to.have.length(1);
    });
    expect((await rejectionOf(tested)).message).to.include('the action notify of order ran twice');
  });

  it('exposes a key that is built from the time, and keeps the time of transitions exact', async () => {
    const byClock = charging(() => `receipt ${keys.push(String(Date.now()))}`);
    const tested = testCrashes(
      paidBy(byClock),
      chargesOnce(() => new Set(keys).size),
    );
    expect((await rejectionOf(tested)).message).to.include('payments: expected 2');
    await testCrashes({ ...paidBy(byClock), startMs: 7 }, async (system) => {
      await pay(system);
      expect((await system.get('order', 'a').getSnapshot()).context.paidAtMs).to.equal(7);
    });
  });

  it('ends a run only when the timers of its fakes have ended', async () => {
    let running = 0;
    const slow = charging(() => {
      running += 1;
      setTimeout(() => running--, 20);
      return 'receipt';
    });
    await testCrashes({ ...paidBy(slow), crashPoint: 5 }, (system) => {
      expect(running).to.equal(0);
      return pay(system);
    });
    expect(running).to.equal(0);
  });

  it('exposes an actor that fails only after a crash', async () => {
    const cause = new Error('duplicate row');
    const insert = (): void => {
      if (keys.push('row') > 1) throw cause;
    };
    const options = { machines: { row: createMachine({ entry: insert }) }, onActorFailed: () => {} };
    const startWith = (rows: string[]) => async (system: TestSystem<typeof options.machines>) => {
      keys = [...rows];
      await system.start('row', { id: 'a' }).catch(() => {});
    };
    const error = await rejectionOf(testCrashes(options, startWith([])));
    expect(error.message).to.include('row/a failed permanently, which does not happen without a crash');
    expect(error.cause).to.have.property('message', cause.message);
    await testCrashes(options, startWith(['row']));
  });

  it('exposes an async action that a crash interrupts, unless it does not return its promise', async () => {
    const testWith = (notify: () => void) => {
      const child = createMachine({ entry: { type: 'notify' } }, { actions: { notify } });
      const machines = { parent: createMachine({ invoke: { src: child } }) };
      return testCrashes({ machines }, (system) => system.start('parent', { id: 'a' }));
    };
    let finish = (): void => {};
    const pending = new Promise<void>((resolve) => {
      finish = resolve;
    });
    expect((await rejectionOf(testWith(() => pending))).message).to.include(
      'the async action notify of parent/a',
    );
    finish();
    await testWith(() => void sleep(1));
    await testWith(async () => {});
  });

  it('reports a test that fails without any crash', async () => {
    const cause = new Error('wrong');
    const error = await rejectionOf(testCrashes({ machines: { order } }, () => Promise.reject(cause)));
    expect(error).to.include({
      cause,
      crashPoint: undefined,
      message: 'the test fails without any crash: wrong',
    });
  });

  it('reports state that is not reset, instead of blaming a crash', async () => {
    keys = [];
    const tested = testCrashes(paidBy(charge), async (system) => {
      await pay(system);
      expect(keys).to.have.length(1);
    });
    const { code, message } = await rejectionOf(tested);
    expect(code).to.equal('SYNOD_CRASH_TEST_INCOMPLETE');
    expect(message).to.include('fails when it runs again without a crash').and.include('Reset the state');
  });

  it('reports a test that takes other steps in a later run', async () => {
    let runs = 0;
    const tested = testCrashes({ machines: { order } }, (system) => (++runs < 4 ? pay(system) : undefined));
    expect((await rejectionOf(tested)).message).to.include('the test is not deterministic');
  });

  it('rejects a test that needs more than runsMax runs, and a crash point that does not exist', async () => {
    const limited = await rejectionOf(testCrashes({ machines: { order }, runsMax: 3 }, pay));
    expect(limited.message).to.match(/needs \d+ runs, but runsMax is 3/);
    const replayed = await rejectionOf(testCrashes({ machines: { order }, crashPoint: 999 }, pay));
    expect(replayed.code).to.equal('SYNOD_BAD_OPTION');
  });

  it('fails a run that never ends', async () => {
    const tested = testCrashes({ machines: { order }, runMsMax: 1 }, () => new Promise(() => {}));
    expect((await rejectionOf(tested)).message).to.include('increase runMsMax');
  });
});
