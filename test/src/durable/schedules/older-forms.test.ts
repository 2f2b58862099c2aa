import { expect } from 'chai';
import { actorOf, cron, fromOutput, fromSteps, type Steps, withRetry } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { createMachine, fromPromise } from 'xstate';

describe('recurring work without system.schedule', () => {
  for (const [expression, warns, version = '2'] of [
    ['0 * * * *', true],
    ['0 3 * * *', true],
    ['0 1,2 * * *', true, '1'],
    ['0 2 * * *', false],
    ['0 2,3 * * *', false],
  ] as const)
    it(`keeps a sleep until 02:00 after a deploy of '${expression}', ${warns ? 'with' : 'without'} a warning`, async () => {
      const warnings: string[] = [];
      const build = (text: string, version: string) => ({
        nap: fromSteps(({ sleep }: Steps) => sleep('next', cron(text)), { version }),
      });
      await using system = await createTestSystem({
        machines: build('0 2 * * *', '1'),
        onWarning: ({ message }) => warnings.push(message),
      });
      const nap = await system.start('nap', { id: 'n' });
      await system.deploy({ machines: build(expression, version) });
      await nap.output({ timeoutMs: 86_400_000 });
      expect(new Date(system.now()).getUTCHours()).to.equal(2);
      expect(warnings.map((message) => message.includes('system.schedule'))).to.deep.equal(
        warns ? [true] : [],
      );
    });

  const fail = () => Promise.reject(new Error('the bucket is full'));
  const failing = fromSteps(({ step }: Steps) => step('copy', fail));
  const sources = {
    'a promise': fromPromise(fail),
    withRetry: withRetry(fromPromise(fail)),
    'a function': failing,
    fromOutput: fromOutput(),
    'a machine': createMachine({ invoke: { src: fromPromise(fail) } }),
  };
  for (const [name, src] of Object.entries(sources))
    it(`keeps the handled error of ${name} in the history`, async () => {
      const chart = createMachine({
        initial: 'running',
        states: {
          running: {
            invoke: { src, input: ({ self }) => ({ to: actorOf(self, 'failing', 'f') }), onError: 'waiting' },
          },
          waiting: {},
        },
      });
      await using system = await createTestSystem({
        machines: { chart, failing },
        onActorFailed() {},
      });
      await system.start('failing', { id: 'f' });
      const actor = await system.start('chart', { id: 'c' });
      await system.advance(3_600_000);
      const last = (await Array.fromAsync(actor.history())).at(-1)!;
      expect([last.value, last.error]).to.deep.equal(['waiting', undefined]);
      expect(last.handledError!.message).to.include('the bucket is full');
    });
});
