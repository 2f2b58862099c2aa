import { expect } from 'chai';
import { assign, createMachine, enqueueActions } from 'xstate';
import { Snapshots } from '../../../../src/durable/executor/activation/snapshots.ts';
import { fromOutput, fromSteps, type Steps, startActor } from '../../../../src/durable/logic/index.ts';
import { CrashRun } from '../../../../src/durable/testing/crashes/crash-run.ts';
import type { TestSystem } from '../../../../src/durable/testing/index.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { type Body, fails, never, started } from './harness.ts';

const WIDTH = 200;
const numbers = (length: number): number[] => Array.from({ length }, (_, number) => number);
const child = fromSteps(({ input, sleep }: Steps<number>) => sleep('work', 1000).then(() => input));

const FAN_OUTS: Record<string, Body> = {
  steps: ({ step, input }) => Promise.all(numbers(input).map((id) => step('part', () => id, { id }))),
  calls: ({ call, input }) =>
    Promise.all(numbers(input).map((number) => call('part', 'child', { input: number }))),
  'starts and outputs': ({ start, output, input }) =>
    Promise.all(
      numbers(input).map(async (id) =>
        output('result', await start('part', 'child', { id: `${id}`, input: id }), { id }),
      ),
    ),
};

function chartWith(onResult: unknown) {
  return createMachine(
    {
      context: { results: [] as number[] },
      entry: enqueueActions(({ enqueue, self }) => {
        for (const input of numbers(WIDTH))
          enqueue.spawnChild('result' as never, {
            id: `${input}`,
            input: { to: startActor(self, 'child', { id: `${input}`, input }) },
          });
      }),
      on: { 'xstate.done.actor.*': { actions: onResult as never } },
    },
    { actors: { result: fromOutput() } },
  );
}

/** Counts the snapshots of actors with many children that are packed. */
function countSaves() {
  const { pack } = Snapshots.prototype;
  const counter = { count: 0 };
  const patched = patch(Snapshots.prototype, {
    pack(this: Snapshots, saved, isLast) {
      if ((saved.children?.length ?? 0) + saved.timers.length > 32) counter.count += 1;
      return pack.call(this, saved, isLast);
    },
  });
  return Object.assign(counter, { [Symbol.dispose]: () => patched[Symbol.dispose]() });
}

describe('a wide fan-out', () => {
  it('is not saved for each of the callees that fail together', async () => {
    using saves = countSaves();
    const failing = fromSteps(({ step }: Steps) => step('work', fails('down'), { attemptsMax: 1 }));
    const { actor, system } = await started(FAN_OUTS.calls!, { input: WIDTH, machines: { child: failing } });
    await actor.retry();
    await system.advance(0);
    expect((await actor.describe()).status).to.equal('error');
    expect(saves.count).to.be.below(WIDTH / 5);
  });

  for (const [title, body] of Object.entries(FAN_OUTS)) {
    it(`of ${title} is saved once for the results that are ready, even with a subscriber`, async () => {
      using saves = countSaves();
      const { output } = await started(body, { input: WIDTH, machines: { child } });
      expect(await output()).to.deep.equal(numbers(WIDTH));
      expect(saves.count).to.be.within(1, WIDTH / 10);
    });

    it(`of ${title} has the same result wherever it crashes`, async () => {
      const test = async (system: TestSystem): Promise<void> =>
        void expect(await (await system.start('run', { id: '1', input: 40 })).output()).to.deep.equal(
          numbers(40),
        );
      for (let point = 1, hasCrashed = true; hasCrashed; point += 23) {
        const run = await new CrashRun({ machines: { run: fromSteps(body as never), child } }, point).run(
          test,
          60_000,
        );
        if (run.failure !== undefined) throw run.failure.error;
        ({ hasCrashed } = run);
      }
    });
  }

  it('is evicted while it waits for its callees', async () => {
    let executions = 0;
    const { system, output } = await started(
      (steps) => {
        executions += 1;
        return FAN_OUTS.calls!(steps);
      },
      { input: 40, machines: { child }, idleMs: 100 },
    );
    await system.advance(5000);
    expect([await output(), executions]).to.deep.equal([numbers(40), 2]);
  });

  it('of a statechart fails on the result that has made it throw, and keeps the earlier ones', async () => {
    using saves = countSaves();
    const keep = assign(({ context: { results }, event }) => {
      if (results.length === 20) throw new Error(`broken by ${event.output}`);
      return { results: [...results, event.output] };
    });
    const { actor, system, failures } = await started(never, { machines: { run: chartWith(keep), child } });
    await system.advance(5000);
    expect([(await actor.describe()).context.results, failures.length]).to.deep.equal([numbers(20), 1]);
    expect(saves.count).to.be.below(30);
  });

  it('of a statechart repeats no action when a later result makes it throw', async () => {
    const seen: number[] = [];
    const note = ({ event }: { event: { output: number } }): void => {
      if (seen.push(event.output) === 20) throw new Error('broken');
    };
    const { system } = await started(never, { machines: { run: chartWith(note), child } });
    await system.advance(5000);
    expect(seen).to.deep.equal(numbers(20));
  });
});
