import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { fromSteps, type Steps, withRetry } from 'synod/actor';
import { createTestSystem, interleave, type TestSystem } from 'synod/testing';
import { type AnyStateMachine, createMachine, fromPromise } from 'xstate';
import { overlappingSteps } from '../../../../../fixtures/races/index.ts';
import { testRaces } from '../patient.ts';
import { raceIn, search } from './classic.ts';

type Code = (id: string) => Promise<unknown>;

const asStep = (code: Code) => fromSteps(({ self, step }: Steps) => step('work', () => code(self.id)));
const asPromise = (code: Code) => fromPromise<unknown, string>(({ input }) => code(input));
const invoking = (src: unknown) =>
  createMachine({
    invoke: { id: 'work', src, input: ({ self }: never) => (self as { id: string }).id },
  } as never);
const KINDS: Record<string, (code: Code) => AnyStateMachine> = {
  steps: asStep,
  promises: (code) => invoking(asPromise(code)),
  attempts: (code) => invoking(withRetry(asPromise(code))),
  'async actions': (code) => createMachine({ entry: ({ self }) => code(self.id) }),
};

async function startBoth(system: TestSystem): Promise<void> {
  await Promise.all(['a', 'b'].map((id) => system.client().start('job', { id })));
  await system.advance(60_000);
}

describe('code that overlaps in testRaces', () => {
  it('is reported with the steps that start together, and can be replayed', async () => {
    const { message, replay } = await raceIn(search(overlappingSteps as never, 'racy'));
    expect(message)
      .to.match(/^> .* count of like\/a-\w+ takes effect \(together with \d\)$/m)
      .and.include('The test passes without the late inputs or overlaps marked with >');
    const replayed = await raceIn(search(overlappingSteps as never, 'racy', { replay }));
    expect(replayed.message.split('\n').slice(1, 7)).to.deep.equal(message.split('\n').slice(1, 7));
  });

  for (const [kind, machineOf] of Object.entries(KINDS))
    it(`has every order at the calls of interleave in ${kind}`, async () => {
      let log = '';
      const job = machineOf(async (id) => {
        log += id;
        await interleave();
        log += id;
      });
      const logs = new Set<string>();
      await testRaces({ machines: { job }, runs: 50, delayMsMax: 0 }, async (system) => {
        log = '';
        await startBoth(system as never);
        logs.add(log);
      });
      expect([...logs].sort()).to.deep.equal(['aabb', 'abab', 'abba', 'baab', 'baba', 'bbaa']);
    });

  it('fails in the last run if it fails on a plain test system', async () => {
    let running = 0;
    let hasOverlapped = false;
    const job = asStep(async () => {
      hasOverlapped ||= ++running > 1;
      await sleep(2);
      running--;
    });
    const test = async (system: TestSystem): Promise<void> => {
      hasOverlapped = false;
      await startBoth(system);
      expect(hasOverlapped).to.equal(false);
    };
    const error = await raceIn(testRaces({ machines: { job }, runs: 2 }, test as never));
    expect(error.message)
      .to.match(/^in run 2, the test fails/)
      .and.include('as createTestSystem does');
    expect(error.traceFile).to.equal(undefined);
    const replayed = await raceIn(testRaces({ machines: { job }, replay: error.replay }, test as never));
    expect(replayed.message).to.match(/^in the replayed run, the test fails/);
  });

  it('lets a fake poll with interleave until a delay has ended', async () => {
    let isOpen = false;
    const job = fromSteps(({ step, sleep }: Steps) =>
      Promise.all([
        step('poll', async () => {
          while (!isOpen) await interleave();
        }),
        sleep('pause', 5).then(() => step('open', () => (isOpen = true))),
      ]),
    );
    await testRaces({ machines: { job }, runs: 2, delayMsMax: 0 }, async (system) => {
      isOpen = false;
      await (await system.start('job', { id: 'j' })).output();
    });
  });

  it('lets a fake finish that a failure has left at interleave', async () => {
    let locks = 0;
    const job = asStep(async () => {
      locks++;
      await interleave();
      await interleave();
      locks--;
    });
    await raceIn(
      testRaces({ machines: { job }, runs: 20, invariant: () => locks === 0 }, startBoth as never),
    );
    expect(locks).to.equal(0);
  });

  it('takes no time at interleave on a plain test system, or in the test itself', async () => {
    await using system = await createTestSystem({ machines: { job: asStep(interleave) } });
    const startMs = system.now();
    await interleave();
    await (await system.start('job', { id: 'j' })).output();
    expect(system.now()).to.equal(startMs);
  });
});
