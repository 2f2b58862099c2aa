import assert from 'node:assert/strict';
import { expect } from 'chai';
import { fromSteps, type Steps, withRetry } from 'synod/actor';
import { interleave, type RaceOptions, RunStuckError, type TestSystem } from 'synod/testing';
import { type AnyStateMachine, createMachine, fromCallback, fromPromise, raise } from 'xstate';
import { testRaces } from '../patient.ts';
import { raceIn, saidBy } from './classic.ts';

const DAY_MS = 86_400_000;
const never = (): Promise<never> => new Promise(() => {});

type Test = (system: TestSystem) => unknown;
const start = (system: TestSystem, id = 'j') => system.start('job', { id });
const awaitOutput: Test = async (system) => (await start(system)).output();
const searchJob = (job: AnyStateMachine, test: Test, options: Partial<RaceOptions<object>> = {}) =>
  testRaces({ machines: { job }, runs: 1, ...options }, test as never);

/** Resolves with the report of a run in which a month passes. */
async function reportOf(job: AnyStateMachine, options = {}): Promise<string> {
  const test: Test = async (system) => {
    await start(system);
    await system.advance(30 * DAY_MS);
    throw new Error('show the run');
  };
  return (await raceIn(searchJob(job, test, options))).message;
}

describe('the verdict of testRaces', () => {
  describe('names each delay and its duration', () => {
    const failing = fromPromise(() => Promise.reject(new Error('down')));
    const delayed = { initial: 'open', states: { open: { after: { long: 'shut' } }, shut: {} } };
    const long = createMachine(delayed as never, { delays: { long: 3 * DAY_MS } } as never);
    const retried = (logic: typeof failing, options: object) =>
      createMachine({ invoke: { id: 'call', src: withRetry(logic, options), onError: {} } });
    const cases: Record<string, AnyStateMachine> = {
      "3 d ends in job/j (sleep 'pause')": fromSteps(({ sleep }: Steps) => sleep('pause', 3 * DAY_MS)),
      "5 s ends in job/j (the timeout of receive 'reply')": fromSteps(({ receive }: Steps) =>
        receive('reply', { type: 'ok', timeoutMs: 5000 }),
      ),
      '3 d ends in job/j (after long in open)': long,
      '3 d ends in job/j (after long in open of door)': createMachine({ invoke: { id: 'door', src: long } }),
      '2 d ends in job/j (the event ping)': createMachine({
        entry: raise({ type: 'ping' }, { delay: 2 * DAY_MS }),
      }),
      '1 h ends in job/j (the timeout of call)': retried(fromPromise(never), {
        timeoutMs: 3_600_000,
        attemptsMax: 1,
      }),
      'ends in job/j (the back-off of call)': retried(failing, { attemptsMax: 2 }),
    };
    for (const [line, job] of Object.entries(cases))
      it(`as in "${line}"`, async () => expect(await reportOf(job)).to.include(line));

    it('once, although the actor is evicted at that instant', async () => {
      const job = createMachine({ initial: 'a', states: { a: { after: { 20000: 'b' } }, b: {} } });
      expect((await reportOf(job)).match(/a delay/g)).to.have.length(1);
    });

    it('but no timer with which a function only continues', async () => {
      const job = fromSteps(({ send, actorOf }: Steps) =>
        send('note', actorOf('job', 'other'), { type: 'x' }),
      );
      expect(await reportOf(job)).not.to.include('a delay');
    });
  });

  it('covers both orders of an event and the timeout of an evicted function', async () => {
    const job = fromSteps(async ({ self, receive, sleep, send, actorOf }: Steps) => {
      if (self.id === 'j')
        return (await receive('offer', { type: 'buy', timeoutMs: DAY_MS })) ? 'sold' : 'expired';
      await sleep('pause', DAY_MS);
      return send('buy', actorOf('job', 'j'), { type: 'buy' });
    });
    const outcomes = new Set<unknown>();
    const test: Test = async (system) => {
      const actor = await start(system);
      await start(system, 'buyer');
      await system.advance(2 * DAY_MS);
      outcomes.add(await actor.output());
    };
    await searchJob(job, test, { runs: 30, delayMsMax: 0 });
    expect([...outcomes].sort()).to.deep.equal(['expired', 'sold']);
  });

  it('distinguishes an error that a step throws from one that it returns', async () => {
    const error = new Error('declined');
    const jobOf = (code: () => unknown) =>
      fromSteps(({ step }: Steps) => step('charge', code, { attemptsMax: 1 }).catch(() => {}));
    expect(await reportOf(jobOf(() => Promise.reject(error)))).to.include(
      'takes effect and throws Error: declined',
    );
    expect(await reportOf(jobOf(() => error))).to.include('takes effect and returns Error: declined');
  });

  it('does not call an error ignored while an async retryIf decides about it', async () => {
    const retryIf = () => interleave().then(() => false);
    const job = fromSteps(({ step }: Steps) =>
      step('charge', () => Promise.reject(new Error()), { retryIf }).catch(() => {}),
    );
    expect(await reportOf(job))
      .to.include('throws')
      .and.not.include('ignored');
  });

  it('is a pass for an error whose getters throw', async () => {
    const error = new Proxy({}, { get: () => assert.fail('read') });
    const job = createMachine({
      invoke: {
        src: withRetry(
          fromPromise(() => Promise.reject(error)),
          { attemptsMax: 2 },
        ),
        onError: {},
      },
    });
    await searchJob(job, start, { onWarning() {} });
  });

  it('is a timeout if the actors are busy for longer than runMsMax', async () => {
    const job = fromSteps(({ step }: Steps) =>
      step('poll', async () => {
        for (;;) await interleave();
      }),
    );
    const test: Test = async (system) =>
      (await start(system)).output({ timeoutMs: Number.POSITIVE_INFINITY });
    expect((await raceIn(searchJob(job, test, { runMsMax: 300 }))).cause).to.have.property(
      'code',
      'SYNOD_TIMEOUT',
    );
  });

  describe('is a failure if an assertion in a fake fails', () => {
    const fake = (): void => assert.fail('charged twice');
    const retrying = (code: () => void) =>
      fromSteps(({ step }: Steps) =>
        step('charge', ({ attempt }) => attempt === 1 && code(), { attemptsMax: 2 }),
      );
    const wrapping = (): void => {
      try {
        expect(1, 'charged twice').to.equal(2);
      } catch (cause) {
        throw new Error('the payment failed', { cause });
      }
    };
    const cases: Record<string, AnyStateMachine> = {
      'although a retry succeeds': retrying(fake),
      'although the step wraps the error': retrying(wrapping),
      "with Jest's kind of error": retrying(() => {
        throw Object.assign(new Error('charged twice'), { matcherResult: {} });
      }),
      'with a custom matcher of Vitest': retrying(() => {
        throw new (class JestExtendError extends Error {})('charged twice');
      }),
      'in an async action': createMachine(
        { entry: { type: 'charge' } },
        { actions: { charge: () => interleave().then(fake) } },
      ),
      'although the machine handles the error of its callback': createMachine({
        invoke: { id: 'charge', src: fromCallback(fake), onError: {} },
      }),
      'although onActorFailed accepts failures': createMachine({ entry: fake }),
    };
    for (const [title, job] of Object.entries(cases))
      it(title, async () => {
        const { message } = await raceIn(searchJob(job, start, { onActorFailed() {} }));
        expect(message).to.match(/^in run 1, an assertion fails in (charge of )?job\/j: charged twice/);
      });

    it('in a promise that nothing awaits', async () => {
      const job = createMachine({ invoke: { src: fromCallback(() => void interleave().then(fake)) } });
      const runner = process.listeners('unhandledRejection');
      process.removeAllListeners('unhandledRejection');
      try {
        expect((await raceIn(searchJob(job, start))).message).to.include(
          "an assertion fails in a machine's code",
        );
      } finally {
        for (const listener of runner) process.on('unhandledRejection', listener);
      }
    });

    it('unless ignoreAssertions is set', async () => {
      await searchJob(retrying(fake), awaitOutput, { ignoreAssertions: true });
    });
  });

  describe('of a pass', () => {
    const race = createMachine({ on: { a: {}, b: {} } });
    const sendBoth =
      (other: string, seen: string[] = []): Test =>
      async (system) => {
        seen.length = 0;
        await start(system);
        await Promise.all(
          ['a', other].map(async (type) => {
            await system.client().get('job', 'j').send({ type });
            seen.push(type);
          }),
        );
      };

    it('says if there was only one order', async () => {
      expect((await saidBy(() => searchJob(race, start, { runs: 5 }))).join()).to.include('only one order');
      expect((await saidBy(() => searchJob(race, sendBoth('b'), { runs: 20 }))).join()).not.to.include(
        'only one order',
      );
    });

    it('says whether a replay still fits the code, and searches again if not', async () => {
      const seen: string[] = [];
      const { replay } = await raceIn(
        searchJob(
          race,
          async (system) => {
            await sendBoth('b', seen)(system);
            expect(seen[0]).to.equal('a');
          },
          { runs: 50 },
        ),
      );
      const replayed = async (test: Test): Promise<[string, number]> => {
        let runs = 0;
        const lines = await saidBy(async () => ({ runs } = await searchJob(race, test, { replay, runs: 4 })));
        return [lines[0]!, runs];
      };
      expect(await replayed(sendBoth('b'))).to.deep.equal([
        'testRaces: the replayed run passes. Remove `replay` to search again\n',
        1,
      ]);
      const [line, runs] = await replayed(sendBoth('c'));
      expect(line).to.include('no longer fits the code').and.not.include('passes');
      expect(runs).to.equal(4);
    });
  });

  describe('of a run that does not end', () => {
    const receiving = fromSteps(({ receive }: Steps) => receive('approval', { type: 'approve' }));

    it('lists what the test and each actor wait for', async () => {
      const chart = createMachine({
        initial: 'open',
        states: { open: { invoke: { id: 'lock', src: fromPromise(never) }, on: { pay: {}, cancel: {} } } },
      });
      const boss = fromSteps(({ output, actorOf }: Steps) => output('result', actorOf('job', 'j')));
      const { cause, message } = await raceIn(
        testRaces({ machines: { job: receiving, chart, boss }, runs: 1 }, async (system) => {
          await (await system.start('job', { id: 'j' })).send({ type: 'aprove' });
          await system.start('chart', { id: 'c' });
          await (await system.start('boss', { id: 'b' })).output();
        }),
      );
      expect(cause).to.be.instanceOf(RunStuckError);
      expect((cause as RunStuckError).waits).to.deep.equal([
        'the test waits for output on boss/b',
        "job/j waits for receive 'approval', and has not received the event aprove",
        'chart/c is in open, and waits for lock, the event pay or cancel',
        'boss/b waits for output result from job/j',
      ]);
      expect(message)
        .to.match(/^in run 1, the run is stuck/)
        .and.not.match(/timeout|timed out/i);
    });

    it('is the same if the test has no timeout, or awaits something other than a call', async () => {
      const tests: Test[] = [
        async (system) => (await start(system)).output({ timeoutMs: Number.POSITIVE_INFINITY }),
        (system) => start(system).then(never),
      ];
      for (const test of tests)
        expect((await raceIn(searchJob(receiving, test, { runMsMax: 1000 }))).cause).to.be.instanceOf(
          RunStuckError,
        );
    });

    it('is a timeout if a delay, a rate limit or a real timer can still end the wait', async () => {
      const rate = { count: 1, perMs: DAY_MS };
      let timer: NodeJS.Timeout | undefined;
      const jobs = [
        fromSteps(({ sleep }: Steps) => sleep('pause', 30 * DAY_MS)),
        fromSteps(({ step }: Steps) => step('call', never, { timeoutMs: DAY_MS })),
        fromSteps(async ({ step }: Steps) => {
          for (const id of [1, 2]) await step('call', () => id, { rate });
        }),
        fromSteps(({ step }: Steps) =>
          step('call', () => new Promise((resolve) => (timer = setTimeout(resolve, 600_000)))),
        ),
      ];
      try {
        for (const job of jobs)
          expect((await raceIn(searchJob(job, awaitOutput))).cause).to.have.property('code', 'SYNOD_TIMEOUT');
      } finally {
        clearTimeout(timer);
      }
    });
  });
});
