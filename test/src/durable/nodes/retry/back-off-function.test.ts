import { expect } from 'chai';
import { createActor, fromPromise, SimulatedClock } from 'xstate';
import { nextTurn } from '../../../../../actors/platform/real-time.ts';
import { type RetryOptions, withRetry } from '../../../../../src/durable/logic/index.ts';
import fc from '../../../../fast-check.ts';
import { type Any, type Body, fails, started } from '../../functions/harness.ts';

const HOUR_MS = 3_600_000;

/** Starts a step that always fails. `waits` returns the times between its attempts. */
async function failing(options: RetryOptions) {
  const times: number[] = [];
  const attempt = () => Promise.reject(new RangeError(String(times.push(Date.now()))));
  const bodyWith =
    (options: RetryOptions): Body =>
    ({ step }) =>
      step('call', attempt, options);
  const waits = () => times.slice(1).map((timeMs, index) => timeMs - times[index]!);
  return { ...(await started(bodyWith(options))), bodyWith, waits };
}

describe('a function as backOffMs', () => {
  it('sets the exact wait, or leaves the usual one', async () => {
    const seen: unknown[] = [];
    const { system, waits } = await failing({
      attemptsMax: 4,
      backOffMs: (error, attempt) =>
        seen.push(`${error}, ${attempt}`) && [HOUR_MS, undefined, -5][attempt - 1],
    });
    await system.advance(2 * HOUR_MS);
    expect(seen).to.deep.equal(['RangeError: 1, 1', 'RangeError: 2, 2', 'RangeError: 3, 3']);
    expect([waits()[0], waits()[2]]).to.deep.equal([HOUR_MS, 0]);
    expect(waits()[1]).to.be.within(1000, 2000);
  });

  it('is limited by an explicit backOffMsMax', async () => {
    const { system, waits } = await failing({ attemptsMax: 2, backOffMs: () => HOUR_MS, backOffMsMax: 500 });
    await system.advance(HOUR_MS);
    expect(waits()).to.deep.equal([500]);
  });

  it('keeps its result across crashes, pauses and deploys', async () => {
    const property = fc.property(
      fc.array(fc.constantFrom('crash', 'pause', 'deploy'), { maxLength: 4 }),
      async (events) => {
        let count = 0;
        const { system, actor, deploy, bodyWith, waits } = await failing({
          attemptsMax: 2,
          backOffMs: () => ++count * HOUR_MS,
        });
        for (const event of events) {
          if (event === 'crash') await system.crash();
          else if (event === 'deploy') await deploy(bodyWith({ attemptsMax: 2 }));
          else await actor.pause().then(() => actor.resume());
          await system.advance(HOUR_MS / 6);
        }
        await system.advance(HOUR_MS);
        expect([waits(), count]).to.deep.equal([[HOUR_MS], 1]);
      },
    );
    await fc.assert(property, { numRuns: 8 });
  });

  it('fails the step if it throws, or returns no number', async () => {
    for (const backOffMs of [
      fails('backOffMs: bug'),
      () => Number.NaN,
      (): Any => '30',
      (): Any => Promise.reject(1),
    ]) {
      const { failures } = await failing({ backOffMs, retryIf: async () => true });
      expect(failures[0].message).to.match(/^backOffMs: /);
    }
  });

  it('keeps its result in the snapshot under createActor', async () => {
    let attempts = 0;
    const logic = withRetry(
      fromPromise(() => Promise.reject(++attempts)),
      { backOffMs: () => HOUR_MS },
    );
    const first = createActor(logic, { clock: new SimulatedClock() }).start();
    await nextTurn();
    const clock = new SimulatedClock();
    createActor(logic, { clock, snapshot: first.getPersistedSnapshot() }).start();
    clock.increment(HOUR_MS - 1);
    expect(attempts).to.equal(1);
    clock.increment(1);
    expect(attempts).to.equal(2);
  });
});
