import { expect } from 'chai';
import { type AnyActorRef, assign, createMachine, sendTo, setup } from 'xstate';
import { actorOf, fromRequest, reply, startActor } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';

type WithSelf = { readonly self: AnyActorRef };

const invoiceOf = ({ self }: WithSelf) => actorOf(self, 'invoice', 'i');

const invoice = createMachine({
  context: { log: [] as string[] },
  on: {
    '*': {
      actions: [
        assign({ log: ({ context, event }) => [...context.log, event.type] }),
        ({ event }) => reply(event),
      ],
    },
  },
});

/** Starts the invoice and greets it on entry, and invokes a request to it. */
const billing = {
  entry: [
    ({ self }: WithSelf) => startActor(self, 'invoice', { id: 'i' }),
    sendTo(invoiceOf, { type: 'greet' }),
  ],
  invoke: { src: 'ask', input: (args: WithSelf) => ({ to: invoiceOf(args), event: { type: 'request' } }) },
};

const machineOf = (config: object) =>
  setup({ actors: { ask: fromRequest() } }).createMachine(config as never);

describe("a request and its state's entry actions", () => {
  const CALLERS = {
    'the initial state': machineOf(billing),
    'a later state': machineOf({ initial: 'a', states: { a: { after: { 10: 'b' } }, b: billing } }),
    "a child's initial state": machineOf({ invoke: { src: machineOf(billing) } }),
  };

  for (const [place, caller] of Object.entries(CALLERS))
    it(`reach the target in the order of start, event and request from ${place}`, async () => {
      await using system = await createTestSystem({ machines: { invoice, caller } });
      await system.start('caller', { id: 'c' });
      await system.advance(10);
      expect((await system.get('invoice', 'i').getSnapshot()).context.log).to.deep.equal([
        'greet',
        'request',
      ]);
    });

  it('reach the target in the order of start, event and request from a region that a deploy adds', async () => {
    const regions = (states: object) => machineOf({ type: 'parallel', states: { a: {}, ...states } });
    await using system = await createTestSystem({ machines: { invoice, caller: regions({}) } });
    await system.start('caller', { id: 'c' });
    await system.deploy({ machines: { invoice, caller: regions({ billing }) } });
    await system.advance(10);
    expect((await system.get('invoice', 'i').getSnapshot()).context.log).to.deep.equal(['greet', 'request']);
  });
});
