import { expect } from 'chai';
import { assign, createActor, createMachine, fromCallback, fromPromise, SimulatedClock, setup } from 'xstate';
import { nextTurn } from '../../../../../actors/platform/real-time.ts';
import {
  attemptOf,
  idempotencyKey,
  type RetryOptions,
  withRetry,
} from '../../../../../src/durable/logic/index.ts';
import { backOffAfter } from '../../../../../src/durable/logic/retry/back-off.ts';
import { retryPolicy } from '../../../../../src/durable/logic/retry/policy.ts';
import { RateWindow } from '../../../../../src/durable/logic/retry/rate-window.ts';

/** Runs wrapped logic under `createActor` until it ends, and returns its last snapshot. */
async function run(create: Parameters<typeof fromPromise>[0], options?: RetryOptions) {
  const clock = new SimulatedClock();
  const actor = createActor(withRetry(fromPromise(create), options), { clock });
  actor.subscribe({ error: () => {} });
  actor.start();
  while (actor.getSnapshot().status === 'active') {
    await nextTurn();
    clock.increment(60_000);
  }
  return actor.getSnapshot();
}

describe('withRetry under createActor', () => {
  it('makes five attempts with one key by default, and fails with the last error itself', async () => {
    const keys = new Set<string>();
    const errors: Error[] = [];
    const { error, retry } = await run(({ self }) => {
      keys.add(idempotencyKey(self));
      errors.push(Object.assign(new TypeError(`failure ${attemptOf(self)}`), { code: 503 }));
      throw errors.at(-1);
    });
    expect([errors.length, keys.size]).to.deep.equal([5, 1]);
    expect(error).to.equal(errors[4]);
    const lastError = { name: 'TypeError', message: 'failure 5', code: 503, stack: retry!.lastError!.stack };
    expect(lastError.stack).to.match(/^TypeError: failure 5\n[^\n]*with-retry\.test\.[^\n]*$/);
    expect(retry).to.deep.equal({ attempt: 5, isBackingOff: false, lastError });
  });

  it('stops when retryIf returns false', async () => {
    const retryIf = (error: unknown, attempt: number) => error === attempt && attempt < 2;
    expect((await run(({ self }) => Promise.reject(attemptOf(self)), { retryIf })).error).to.equal(2);
  });

  it('awaits an asynchronous retryIf', async () => {
    const fail: Parameters<typeof run>[0] = ({ self }) => Promise.reject(attemptOf(self));
    expect((await run(fail, { retryIf: async (_, attempt) => attempt < 2 })).error).to.equal(2);
    expect((await run(fail, { retryIf: () => Promise.reject('bug') })).error).to.equal('bug');
  });

  it('fails with what retryIf throws, and keeps the error of the attempt in the snapshot', async () => {
    const retryIf = () => {
      throw new Error('bug');
    };
    const { error, retry } = await run(() => Promise.reject('down'), { retryIf });
    expect(error).to.have.property('message', 'bug');
    expect(retry).to.deep.include({ attempt: 1, lastError: { message: 'down' } });
  });

  it('aborts and retries an attempt that times out', async () => {
    const { output, retry } = await run(
      ({ self, signal }) =>
        new Promise((resolve) => {
          if (attemptOf(self) > 1) resolve('in time');
          else signal.addEventListener('abort', () => resolve('late'));
        }),
      { timeoutMs: 100 },
    );
    expect([output, retry?.lastError?.code]).to.deep.equal(['in time', 'SYNOD_ATTEMPT_TIMEOUT']);
  });

  it('limits concurrency across actors, and releases the permit of a stopped actor', async () => {
    const started: number[] = [];
    const hang = fromPromise<void, number>(({ input }) => new Promise(() => started.push(input)));
    const logic = withRetry(hang, { concurrencyMax: 2 });
    const actors = [0, 1, 2, 3, 4].map((input) => createActor(logic, { input }).start());
    await nextTurn();
    expect(started).to.deep.equal([0, 1]);
    for (const index of [2, 0]) actors[index]!.stop();
    await nextTurn();
    expect(started).to.deep.equal([0, 1, 3]);
  });

  it('limits the concurrency and the rate of each key, and counts retries', async () => {
    const clock = new SimulatedClock();
    const starts: Record<string, number[]> = { failing: [], hanging: [] };
    const call = fromPromise<void, string>(({ input }) => {
      starts[input]!.push(clock.now());
      return input === 'failing' ? Promise.reject() : new Promise(() => {});
    });
    const rate = { count: 2, perMs: 1000 };
    const logic = withRetry(call, { key: ({ input }) => input, concurrencyMax: 1, rate, backOffMs: 100 });
    for (const input of ['hanging', 'hanging', 'failing'])
      createActor(logic, { input, clock })
        .start()
        .subscribe({ error: () => {} });
    for (let step = 0; step < 30; step++) {
      await nextTurn();
      clock.increment(100);
    }
    expect(starts.hanging).to.deep.equal([0]);
    expect(starts.failing!.slice(0, 3)).to.deep.equal([0, 100, 1000]);
    expect(starts.failing![4]).to.be.at.least(2000);
  });

  it('fails without an attempt if the key is invalid', async () => {
    const { error, retry } = await run(async () => {}, { key: () => undefined as never, concurrencyMax: 1 });
    expect(error).to.have.property('code', 'SYNOD_BAD_OPTION');
    expect(retry?.attempt).to.equal(1);
  });

  it('resumes the back-off of a persisted snapshot', async () => {
    const logic = withRetry(
      fromPromise(async ({ self }) => (attemptOf(self) > 1 ? 'paid' : Promise.reject())),
    );
    const clock = new SimulatedClock();
    const first = createActor(logic, { clock }).start();
    await nextTurn();
    const second = createActor(logic, { clock, snapshot: first.getPersistedSnapshot() }).start();
    first.stop();
    clock.increment(1000);
    await nextTurn();
    expect(second.getSnapshot().output).to.equal('paid');
  });

  it('has the types of the promise in setup, invoke, spawn and provide', () => {
    const pay = fromPromise(async ({ input }: { input: { cents: number } }) => String(input.cents));
    const machine = setup({
      types: {} as { context: { receipt?: string; cents?: number; child?: unknown } },
      actors: { wrapped: withRetry(pay), bare: pay },
    }).createMachine({
      context: {},
      entry: assign({ child: ({ spawn }) => spawn('wrapped', { input: { cents: 1 } }) }),
      // @ts-expect-error The input has the wrong type.
      exit: assign({ child: ({ spawn }) => spawn('wrapped', { input: { cents: '1' } }) }),
      invoke: {
        src: 'wrapped',
        input: { cents: 1 },
        onDone: { actions: assign({ receipt: ({ event }) => event.output satisfies string }) },
      },
    });
    withRetry(pay, { key: ({ input }) => input.cents satisfies number });
    // @ts-expect-error The input has no such property.
    withRetry(pay, { key: ({ input }) => input.tenant });
    // @ts-expect-error A key is a string or a number.
    withRetry(pay, { key: ({ input }) => input });
    machine.provide({ actors: { wrapped: pay, bare: withRetry(pay) } });
    // @ts-expect-error The output has the wrong type.
    machine.provide({ actors: { bare: withRetry(fromPromise<number, { cents: number }>(async () => 1)) } });
  });

  it('rejects other kinds of logic, and invalid options', () => {
    const pay = fromPromise(async () => {});
    for (const logic of [
      undefined,
      async () => {},
      fromCallback(() => {}),
      createMachine({}),
      withRetry(pay),
    ])
      expect(() => withRetry(logic as never)).to.throw('logic: expected the result of fromPromise');
    for (const options of [
      { attemptsMax: 0 },
      { concurrencyMax: 1.5 },
      { timeoutMs: Number.NaN },
      { backOffMs: 10, backOffMsMax: 5 },
      { retryIf: true },
      { key: 'tenant' },
      { rate: { count: 5 } },
      { rate: { count: 0, perMs: 1 } },
      { maxAttempts: 3 },
    ])
      expect(() => withRetry(pay, options as never))
        .to.throw(Object.keys(options)[0])
        .with.property('code', 'SYNOD_BAD_OPTION');
  });
});

describe('the back-off of withRetry', () => {
  it('doubles up to its limit, with jitter between half and all of it', () => {
    const policy = retryPolicy({ backOffMs: 100, backOffMsMax: 500 });
    for (const [attempt, fullMs] of [
      [1, 100],
      [2, 200],
      [3, 400],
      [4, 500],
      [2000, 500],
    ] as const) {
      const waits = Array.from({ length: 100 }, (_, key) => backOffAfter(policy, `key ${key}`, attempt));
      expect(Math.min(...waits)).to.be.within(0.5 * fullMs, 0.55 * fullMs);
      expect(Math.max(...waits)).to.be.within(0.95 * fullMs, fullMs);
    }
    expect(backOffAfter(retryPolicy({ backOffMs: 0 }), 'key', 2000)).to.equal(0);
  });
});

describe('the window of a rate', () => {
  it('stays small for a large count, never forgets a start early, and allows almost the full rate', () => {
    const [count, perMs] = [500, 1000];
    const window = new RateWindow(perMs);
    const starts: number[] = [];
    for (let nowMs = 0; nowMs < 10 * perMs; nowMs++) {
      window.expire(nowMs);
      if (window.count === count) continue;
      window.add(nowMs, 1);
      starts.push(nowMs);
    }
    expect(window.starts.length).to.be.at.most(64);
    expect(starts.slice(count).filter((atMs, index) => atMs - starts[index]! < perMs)).to.deep.equal([]);
    expect(starts.length).to.be.above(0.98 * 10 * count);
  });

  it('keeps a start for only one period after the clock was set back', () => {
    const window = new RateWindow(1000, [[9000, 2]]);
    window.expire(100);
    expect([window.count, window.endMs]).to.deep.equal([2, 1100]);
  });
});
