import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import {
  actorOf,
  attemptOf,
  fromOutput,
  fromRequest,
  fromSteps,
  idempotencyKey,
  reply,
  type Steps,
  withRetry,
} from 'synod/actor';
import { createTestSystem, DeadlockError, type TestSystem } from 'synod/testing';
import { type AnyStateMachine, assign, createMachine, fromPromise, raise } from 'xstate';
import {
  cancelledPayment,
  lostUpdate,
  oppositeTransfers,
  threeTimeouts,
} from '../../../../../fixtures/races/index.ts';
import { rejectionOf } from '../../../../errors.ts';
import { testRaces } from '../patient.ts';
import { raceIn, search } from './classic.ts';

const FEW = { runs: 30 };

/** Ends in the state of the event that arrives first. */
const first = createMachine({
  id: 'first',
  initial: 'open',
  states: { open: { on: { a: 'a', b: 'b', c: 'c' }, after: { 90000: 'c' } }, a: {}, b: {}, c: {} },
});

async function sendBoth(system: TestSystem<{ first: AnyStateMachine }>, id = 'f'): Promise<unknown> {
  const actor = await system.start('first', { id });
  await Promise.all([actor.send({ type: 'a' }), system.client().get('first', id).send({ type: 'b' })]);
  return (await actor.getSnapshot()).value;
}

describe('testRaces', () => {
  describe('reports', () => {
    it('the shrunk run, its decision and the failure, and replays it', async () => {
      const error = await raceIn(search(cancelledPayment as never, 'racy'));
      expect(error.cause).to.have.property('code', 'ERR_ASSERTION');
      const lines = error.message.split('\n');
      expect(lines.slice(0, 7)).to.deep.equal([
        'in run 2, the test fails: the order is cancelled, and charged: true',
        '',
        '   1     0 ms  order/a receives pay from the test → charging',
        '   2     0 ms  order/a receives cancel from client 1 → cancelled',
        ">  3     0 ms  charge 'a' of order/a takes effect → result ignored (overtaken by 2)",
        '',
        'The test passes without the late inputs or crashes marked with >',
      ]);
      expect(lines.at(-1)).to.equal(
        `To replay this run alone, add { replay: '${error.replay}' } to the options of testRaces`,
      );
      const { replay } = error;
      const replayed = await raceIn(search(cancelledPayment as never, 'racy', { replay }));
      expect(replayed.message.split('\n').slice(1, 6)).to.deep.equal(lines.slice(1, 6));
    });

    it('the same run for the same seed, and another for another seed', async () => {
      const replays = [];
      for (const seed of [7, 7, 8])
        replays.push(
          (await raceIn(search(threeTimeouts as never, 'racy', { seed }))).message.replace(/seed: \d/, ''),
        );
      expect(replays[1]).to.equal(replays[0]).and.not.equal(replays[2]);
      expect(replays[0]!.match(/^>/gm)).to.have.lengthOf(3);
    });

    it('changes of the context', async () => {
      expect((await raceIn(search(lostUpdate as never, 'racy'))).message).to.match(
        /receives set \{ balance: 5 \} from deposit\/a-5 → balance: 5/,
      );
    });

    it('the decisions of a passing run if the plain order fails', async () => {
      const error = await raceIn(
        testRaces({ machines: { first } }, async (system) => expect(await sendBoth(system)).to.equal('b')),
      );
      expect(error.replay).to.equal('plain');
      expect(error.message)
        .to.match(/^> .* receives a from the test/m)
        .and.include('passes if the lines marked with > come later');
    });

    it('that a test fails in every order', async () => {
      const error = await raceIn(
        testRaces({ machines: { first }, runs: 5 }, async (system) =>
          expect(await sendBoth(system)).to.equal('c'),
        ),
      );
      expect(error.message).to.include('The test fails in every order that was tried');
    });

    it('a shrunk run although the ids are random', async () => {
      const error = await raceIn(
        testRaces({ machines: { first } }, async (system) =>
          expect(await sendBoth(system, randomUUID())).to.equal('a'),
        ),
      );
      expect(error.replay.split(' ')).to.have.lengthOf(1);
    });

    it('only the lines near a decision, and the last ones, of a long run', async () => {
      const error = await raceIn(
        testRaces({ machines: { first } }, async (system) => {
          const other = await system.start('first', { id: 'other' });
          for (let count = 0; count < 40; count++) await other.send({ type: 'a' });
          expect(await sendBoth(system)).to.equal('a');
        }),
      );
      expect(error.message)
        .to.include('…')
        .and.match(/^> 4\d/m);
      expect(error.message.split('\n').length).to.be.below(20);
    });

    it('the transitions of each version after a deploy', async () => {
      const version = (on: object) => ({ machines: { m: createMachine({ id: 'm', on } as never) } });
      const { uncovered } = await testRaces({ ...version({ x: {} }), runs: 2 }, async (system) => {
        await system.deploy(version({ y: {}, x: {} }));
        await (await system.start('m', { id: 'a' })).send({ type: 'x' });
      });
      expect(uncovered).to.deep.equal([{ machine: 'm', from: 'm', on: 'y' }]);
    });

    it('fakes that were not reset', async () => {
      let runs = 0;
      const error = await rejectionOf(testRaces({ machines: { first } }, () => expect(++runs).to.equal(1)));
      expect(error.code).to.equal('SYNOD_UNREPEATABLE_TEST');
      expect(error.message).to.include('Reset the state of your fakes');
    });

    it('the orders, and the transitions that no run took, also of child machines', async () => {
      const child = createMachine({
        id: 'child',
        entry: raise({ type: 'x' }),
        on: { x: {}, y: { guard: () => true } },
      });
      const parent = createMachine({ id: 'parent', invoke: { src: child } });
      const result = await testRaces({ machines: { first, parent }, ...FEW }, async (system) => {
        await system.start('parent', { id: 'p' });
        await sendBoth(system);
      });
      expect(result).to.deep.equal({
        runs: 30,
        orders: 2,
        uncovered: [
          { machine: 'first', from: 'first.open', on: 'c', to: ['first.c'] },
          { machine: 'first', from: 'first.open', on: 'after 90000 ms', to: ['first.c'] },
          { machine: 'parent/child', from: 'child', on: 'y', guard: 'true' },
        ],
      });
    });
  });

  describe('fails a run', () => {
    const passing = createMachine({
      initial: 'a',
      states: { a: { after: { 10: 'b' } }, b: { after: { 0: 'c' } }, c: {} },
    });
    const startAndWait = async (system: TestSystem<{ passing: AnyStateMachine }>): Promise<void> => {
      await system.start('passing', { id: 'p' });
      await system.advance(100);
    };

    it('if the invariant is false after any transition', async () => {
      const error = await raceIn(
        testRaces(
          { machines: { passing }, runs: 1, invariant: ({ passing }) => passing.p?.value !== 'b' },
          startAndWait,
        ),
      );
      expect(error.message).to.include('the invariant fails: it returned false').and.not.include('→ c');
    });

    it('with a bad option if the invariant is async', async () => {
      const options = { machines: { passing }, invariant: async () => true };
      expect((await rejectionOf(testRaces(options, startAndWait))).code).to.equal('SYNOD_BAD_OPTION');
    });

    it('without the snapshots of actors that retention has removed', async () => {
      const brief = createMachine({ initial: 'done', states: { done: { type: 'final' } } });
      const invariant = ({ brief }: { brief: object }) => Object.keys(brief).length === 1;
      await testRaces(
        { machines: { brief }, retention: { doneMs: 1000 }, runs: 3, invariant },
        async (system) => {
          await system.start('brief', { id: 'a' });
          await system.advance(60_000);
          await system.start('brief', { id: 'b' });
        },
      );
    });

    it('with the snapshots of evicted actors, and without those of deleted ones', async () => {
      let ids: string[] = [];
      const invariant = ({ passing }: { passing: object }) => (ids = Object.keys(passing));
      await testRaces({ machines: { passing }, runs: 3, invariant }, async (system) => {
        for (const id of ['evicted', 'deleted']) await system.start('passing', { id });
        await system.advance(60_000);
        await system.get('passing', 'deleted').delete();
        await startAndWait(system);
        expect(ids).to.deep.equal(['evicted', 'p']);
      });
    });

    it('if an actor fails, even after the test has ended, unless there is an onActorFailed', async () => {
      const src = fromPromise(() => Promise.reject(new RangeError('declined')));
      const machines = { job: createMachine({ invoke: { src } }) };
      const test = (system: TestSystem<typeof machines>) => system.start('job', { id: 'j' });
      const error = await raceIn(testRaces({ machines, runs: 3 }, test));
      expect(error.message).to.include('job/j fails: declined').and.include('→ fails');
      expect(error.cause).to.be.instanceOf(RangeError);
      expect(await testRaces({ machines, runs: 3, onActorFailed() {} }, test)).to.include({ runs: 3 });
    });

    it('that takes longer than runMsMax', async () => {
      const error = await raceIn(
        testRaces({ machines: { first }, runs: 1, runMsMax: 20 }, () => new Promise(() => {})),
      );
      expect(error.cause).to.have.property('code', 'SYNOD_TIMEOUT');
    });
  });

  describe('with actors that wait for each other', () => {
    /** Waits for the output of the actors that its input names. */
    function waiter(extra: object = {}) {
      const outputOf = (index: number) => ({
        src: fromOutput(),
        input: ({ self, event }: never) => ({
          to: actorOf(self, 'waiter', (event as { ids: string[] }).ids.at(index)!),
        }),
        onDone: 'done',
      });
      const waiting = { invoke: [outputOf(0), outputOf(-1)], on: { finish: 'done' }, ...extra };
      const states = { idle: { on: { wait: 'waiting', finish: 'done' } }, waiting, done: { type: 'final' } };
      return { waiter: createMachine({ initial: 'idle', states } as never) };
    }
    const waitFor = (targets: Record<string, string[]>) => async (system: TestSystem) => {
      for (const id of ['a', 'b', 'c', 'd']) await system.start('waiter', { id });
      for (const [id, ids] of Object.entries(targets))
        await system.get('waiter', id).send({ type: 'wait', ids });
    };

    it('names the cycle of requests', async () => {
      const { cause, message } = await raceIn(search(oppositeTransfers as never, 'racy'));
      expect(cause).to.be.instanceOf(DeadlockError);
      expect(message).to.include('account/a-ann waits for account/a-bob, which waits for account/a-ann');
    });

    it('names a cycle of outputs that the test does not notice, without the actors that only wait for it', async () => {
      const test = waitFor({ a: ['b'], b: ['c'], c: ['d'], d: ['b'] });
      const { cause } = await raceIn(testRaces({ machines: waiter(), runs: 1 }, test));
      expect(cause).to.deep.include({ code: 'SYNOD_DEADLOCK', cycle: ['waiter/b', 'waiter/c', 'waiter/d'] });
    });

    it('reports the deadlock while the test waits without a timeout', async () => {
      const { cause } = await raceIn(
        testRaces({ machines: waiter(), runs: 1 }, async (system) => {
          await waitFor({ a: ['b'], b: ['a'] })(system as never);
          await system.get('waiter', 'a').output({ timeoutMs: Number.POSITIVE_INFINITY });
        }),
      );
      expect(cause).to.be.instanceOf(DeadlockError);
    });

    it('reports none while a delay, a promise, another actor or a later call can end the wait', async () => {
      const cycle = waitFor({ a: ['b'], b: ['a'] });
      await testRaces({ machines: waiter({ after: { 3600000: 'done' } }), runs: 5 }, cycle);
      const pending = {
        initial: 'busy',
        states: { busy: { invoke: { src: fromPromise(() => new Promise(() => {})) } } },
      };
      await testRaces({ machines: waiter(pending), runs: 5, realWaitMs: 0 }, cycle);
      await testRaces({ machines: waiter(), runs: 5 }, waitFor({ a: ['b', 'c'], b: ['a'] }));
      await testRaces({ machines: waiter(), runs: 5 }, async (system) => {
        await cycle(system as never);
        await system.advance(60_000);
        await system.get('waiter', 'a').send({ type: 'finish' });
      });
    });
  });

  describe('with crashesMax', () => {
    const effects: string[] = [];
    const runOnce = (count: () => number) => async (system: TestSystem) => {
      effects.length = 0;
      const actor = await system.start('job', { id: 'j' });
      await actor.send({ type: 'go' });
      await system.advance(60_000);
      expect(count()).to.equal(1);
    };
    const job = (running: object) => ({
      job: createMachine({ initial: 'a', states: { a: { on: { go: 'b' } }, b: running } }),
    });
    const charging = job({
      invoke: { src: fromPromise(async ({ self }) => effects.push(idempotencyKey(self))) },
    });

    it('finds a promise that takes effect twice, and no such run without it', async () => {
      const test = runOnce(() => effects.length);
      await testRaces({ machines: charging, ...FEW }, test);
      const { message, replay } = await raceIn(testRaces({ machines: charging, crashesMax: 1 }, test));
      expect(message).to.match(/^> .* the system crashes and restarts$/m);
      await raceIn(testRaces({ machines: charging, replay }, test));
    });

    it('finds a request from before a crash that takes effect after a later step', async () => {
      const access = fromSteps(async ({ step }: Steps) => {
        await step('grant', () => effects.push('grant'));
        await step('revoke', () => effects.push('revoke'));
      });
      const { message } = await raceIn(
        testRaces({ machines: { access }, crashesMax: 1 }, async (system) => {
          effects.length = 0;
          await system.start('access', { id: 'a' });
          await system.advance(60_000);
          expect(effects.at(-1)).to.equal('revoke');
        }),
      );
      expect(message).to.match(/^> .* grant of access\/a takes effect.* \(from before the restart, /m);
    });

    it('finds an action that runs twice', async () => {
      const machines = job({ entry: () => effects.push('mail') });
      const { message } = await raceIn(
        testRaces(
          { machines, crashesMax: 1 },
          runOnce(() => effects.length),
        ),
      );
      expect(message).to.include('the system crashes before that transition is stored');
    });

    it('passes a promise with an idempotency key, and crashes at most that often', async () => {
      const counts = new Set<number>();
      const test = runOnce(() => counts.add(effects.length) && new Set(effects).size);
      await testRaces({ machines: charging, crashesMax: 2, runs: 60 }, test);
      expect([...counts].sort()).to.deep.equal([1, 2, 3]);
    });
  });

  describe('raises no false alarm', () => {
    it('if delays add up to more than the default timeout of a call', async () => {
      const long = fromSteps(async ({ step }: Steps) => {
        for (let count = 0; count < 120; count++) await step('work', () => {});
      });
      let longestMs = 0;
      await testRaces({ machines: { long }, runs: 8 }, async (system) => {
        const startMs = system.now();
        await (await system.start('long', { id: 'l' })).output();
        longestMs = Math.max(longestMs, system.now() - startMs);
      });
      expect(longestMs).to.be.within(10_000, 52_000);
    });

    it('if a query follows a call that is not awaited', async () => {
      await testRaces({ machines: { first }, runs: 10, delayMsMax: 60_000 }, async (system) => {
        const actor = await system.start('first', { id: 'f' });
        void actor.send({ type: 'a' });
        expect((await actor.describe()).value).to.equal('a');
      });
    });

    it('if an attempt starts after its timeout, or after its input has been mutated', async () => {
      const seen: string[] = [];
      const src = withRetry(
        fromPromise<void, string[]>(async ({ self, input }) => void seen.push(`${attemptOf(self)} ${input}`)),
        { timeoutMs: 100, attemptsMax: 3 },
      );
      const plain = fromPromise<void, string[]>(async ({ input }) => void seen.push(`plain ${input}`));
      const job = createMachine({
        context: () => ({ items: ['book'] }),
        invoke: [
          { src, input: ['pen'], onError: {} },
          { src: plain, input: ({ context }) => context.items },
        ],
        on: { add: { actions: ({ context }) => context.items.push('ink') } },
      });
      await testRaces({ machines: { job }, ...FEW }, async (system) => {
        seen.length = 0;
        await (await system.start('job', { id: 'j' })).send({ type: 'add' });
        await system.advance(60_000);
        expect(seen.sort()).to.deep.equal([
          ...['1 pen', '2 pen', '3 pen'].slice(0, seen.length - 1),
          'plain book',
        ]);
      });
    });

    it('if a promise needs what `provide` has opened, and the system restarts', async () => {
      const job = createMachine({ invoke: { src: 'work' } });
      let lateUses = 0;
      const provide = (_: unknown, { onClose }: { onClose(close: () => void): void }) => {
        const pool = new AbortController();
        onClose(() => pool.abort());
        return {
          job: { actors: { work: fromPromise(async () => void (pool.signal.aborted && lateUses++)) } },
        };
      };
      const machines = { job, provide };
      await testRaces({ machines, crashesMax: 1, ...FEW }, async (system) => {
        await system.start('job', { id: 'j' });
        await system.deploy({ machines });
      });
      expect(lateUses).to.equal(0);
    });

    it('if an actor asks again and again until a delay has ended', async () => {
      const gate = createMachine({
        context: { isOpen: false },
        on: { ask: { actions: ({ event, context }) => reply(event, context.isOpen) } },
        after: { 50: { actions: assign({ isOpen: true }) } },
      });
      const invoke = {
        src: fromRequest(),
        input: ({ self }: never) => ({ to: actorOf(self, 'gate', 'g'), event: { type: 'ask' } }),
        onDone: [
          { guard: ({ event }: { event: { output: boolean } }) => event.output, target: 'done' },
          { target: 'asking', reenter: true },
        ],
      };
      const spinner = createMachine({
        initial: 'asking',
        states: { asking: { invoke }, done: { type: 'final' } },
      } as never);
      await testRaces({ machines: { gate, spinner }, runs: 5 }, async (system) => {
        await system.start('gate', { id: 'g' });
        await (await system.start('spinner', { id: 's' })).output();
      });
    });

    it('if a fake uses a real timer, and the test awaits a deploy and a subscription', async () => {
      const job = fromSteps(async ({ step, receive }: Steps) => {
        await receive('go', { type: 'go' });
        await step('work', () => sleep(2));
      });
      await testRaces({ machines: { job }, runs: 10 }, async (system) => {
        const actor = await system.start('job', { id: 'j' });
        await system.deploy({ machines: { job } });
        const worked = new Promise((resolve) => actor.subscribe({ complete: () => resolve(true) }));
        void actor.send({ type: 'go' });
        await worked;
        await actor.output();
      });
    });
  });

  it('lets a slow call time out and take effect all the same, if the test has chosen its timeout', async () => {
    const { message } = await raceIn(
      testRaces({ machines: { first } }, async (system) => {
        const actor = await system.start('first', { id: 'f' });
        const hasTimedOut = await actor.send({ type: 'a' }, { timeoutMs: 100 }).then(
          () => false,
          () => true,
        );
        expect([hasTimedOut, (await actor.getSnapshot()).value]).not.to.deep.equal([true, 'a']);
      }),
    );
    expect(message).to.include('the test gets TimeoutError');
  });

  it('rejects invalid options', async () => {
    for (const options of [
      { runs: 0 },
      { delayMsMax: -1 },
      { replay: 'x' },
      { threads: 2 },
      { replicate: {} },
      { run: 1 },
    ]) {
      const error = await rejectionOf(testRaces({ machines: { first }, ...options } as never, () => {}));
      expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
      expect(error.message).to.include(Object.keys(options)[0]);
    }
  });

  it('shares a test that has several clients with createTestSystem', async () => {
    await using system = await createTestSystem({ machines: { first } });
    expect(await sendBoth(system)).to.equal('a');
  });
});
