import { expect } from 'chai';
import { forwardTo, setup } from 'xstate';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { type Any, type Body, fails, never, recorder } from './harness.ts';

type Mistake = (isFixed: boolean, steps: Parameters<Body>[0]) => Promise<unknown>;

const MISTAKES: Record<string, Mistake> = {
  async 'never awaits a failed step'(isFixed, { step, sleep }) {
    const mail = step('mail', isFixed ? () => {} : fails('no'), { attemptsMax: 1 });
    await sleep('rest', 1000);
    if (isFixed) await mail;
  },
  async 'never awaits a running step'(isFixed, { step, receive }) {
    const mail = step('mail', isFixed ? () => {} : never);
    await receive('decision', { type: 'go' });
    if (isFixed) await mail;
  },
  async 'never awaits its last step'(isFixed, { step }) {
    const mail = step('mail', () => {});
    if (isFixed) await mail;
  },
  async 'never awaits the helper with its last step'(isFixed, { step }) {
    const mails = ['anna'].map(async (name) => await step('mail', () => name));
    if (isFixed) await Promise.all(mails);
  },
  async 'repeats a receive that has lost a race'(isFixed, { receive, sleep }) {
    for (let event: unknown; event === undefined;) {
      const losers = new AbortController();
      const decide = async () => await receive('decision', { type: 'go', signal: losers.signal });
      event = await Promise.race([decide(), sleep('limit', 300)]);
      if (isFixed) losers.abort();
      await sleep('pause', 600);
    }
  },
};

for (const [name, mistake] of Object.entries(MISTAKES))
  describe(`a function that charges and then ${name}`, () => {
    for (const waiter of ['invoker', 'caller'])
      it(`fails its ${waiter} without a fallback, and finishes after a deploy and a retry`, async () => {
        const { ran, does } = recorder();
        const machinesOf = (isFixed: boolean) => {
          const pay = fromSteps(
            async (steps: Any) => {
              await steps.step('charge', does('charge'));
              await mistake(isFixed, steps);
            },
            { version: isFixed ? '2' : '1' },
          );
          const invoker = setup({ actors: { pay } }).createMachine({
            initial: 'paying',
            states: {
              paying: {
                invoke: { id: 'pay', src: 'pay', onDone: 'paid', onError: { actions: does('fallback') } },
                on: { go: { actions: forwardTo('pay') } },
              },
              paid: { type: 'final' },
            },
          });
          const caller = fromSteps(({ call, step }) =>
            call('pay', 'pay', { id: '1' }).catch(() => step('fallback', does('fallback'))),
          );
          return { pay, invoker, caller };
        };
        const failed: string[] = [];
        await using system: Any = await createTestSystem({
          machines: machinesOf(false),
          realWaitMs: 0,
          onActorFailed: ({ machine }) => void failed.push(machine),
          onDeadLetter: () => {},
        });
        const actor = await system.start(waiter, { id: '1' });
        await system.advance(1500);
        if (failed.length === 0)
          await system.get(waiter === 'caller' ? 'pay' : waiter, '1').send({ type: 'go' });
        expect(failed).to.include(waiter);
        await system.deploy({ machines: machinesOf(true) });
        if (waiter === 'caller') {
          await system.get('pay', '1').retry();
          await system.get('pay', '1').output();
        }
        await actor.retry();
        await actor.output();
        expect(ran).to.deep.equal(['charge']);
      });
  });
