import { expect } from 'chai';
import { assign, createMachine, fromPromise, sendTo, setup } from 'xstate';
import {
  actorOf,
  fromRequest,
  fromSteps,
  type StepOptions,
  type Steps,
} from '../../../../src/durable/logic/index.ts';
import { createTestSystem, testRaces } from '../../../../src/durable/testing/index.ts';
import { codeOf } from '../../../errors.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import type { Any } from '../functions/harness.ts';

/** What can happen to an actor before the cause of a warning. */
const DISRUPTIONS: Record<string, (system: Any, machines: object) => Promise<unknown>> = {
  nothing: async () => {},
  'a crash': (system) => system.crash(),
  'a deploy': (system, machines) => system.deploy({ machines }),
  'a pause': (system) => system.pause({}).then(() => system.resume({})),
  'an eviction': (system) => system.advance(3_600_000),
};

describe('a warning', () => {
  let codes: string[];
  const open = (machines: object, options = {}): Promise<Any> => {
    codes = [];
    return createTestSystem({
      machines,
      onActorFailed() {},
      onWarning: ({ code }) => codes.push(code),
      ...options,
    });
  };
  const countOf = (code: string): number => codes.filter((other) => other === code).length;

  const child = setup({ actions: { sign() {} } }).createMachine({ entry: 'sign' });
  const provide = () => ({ child: { actions: { sign() {} } } });
  const sender = createMachine({
    on: { go: { actions: sendTo(({ self }) => actorOf(self, 'child', 'missing'), { type: 'note' }) } },
  });
  const repeating = setup({
    delays: { byEvent: ({ event }) => (event.type === 'hurry' ? 1 : 1000) },
  }).createMachine({
    initial: 'waiting',
    states: {
      waiting: { after: { byEvent: 'working' } },
      working: {
        entry: assign(() => {
          throw new Error('planned');
        }),
        invoke: { src: fromPromise(async () => {}), onDone: 'waiting' },
      },
    },
  });

  for (const [disruption, disrupt] of Object.entries(DISRUPTIONS)) {
    it(`is given once for an event for a missing actor, after ${disruption}`, async () => {
      const machines = { parent: sender, child, provide };
      await using system = await open(machines);
      const actor = await system.start('parent', { id: 'a' });
      await disrupt(system, machines);
      for (const _ of [1, 2]) await actor.ask({ type: 'go' });
      expect(countOf('SYNOD_DEAD_LETTER')).to.equal(1);
    });

    it(`is given for a skip that ends a repeating delay, after ${disruption}`, async () => {
      await using system = await open({ repeating });
      const actor = await system.start('repeating', { id: 'a' });
      await system.advance(2000);
      await disrupt(system, { repeating });
      await actor.retry({ skip: true });
      expect(codes).to.deep.equal(['SYNOD_DELAY_LOST']);
    });
  }

  it('is not given for a dead letter whose sender gets an error', async () => {
    const input = ({ self }: Any) => ({ to: actorOf(self, 'child', 'missing'), event: { type: 'note' } });
    await using system = await open({
      child,
      asking: createMachine({ invoke: { src: fromRequest(), input, onError: {} } }),
    });
    await system.start('asking', { id: 'a' });
    expect(await codeOf(system.get('child', 'missing').send({ type: 'note' }))).to.equal(
      'SYNOD_NO_SUCH_ACTOR',
    );
    expect(codes).to.deep.equal([]);
  });

  it('is given for an accepted event whose actor finishes first', async () => {
    const order = createMachine({
      initial: 'open',
      states: { open: { on: { pay: 'paid' } }, paid: { type: 'final' } },
    });
    await using system = await open({ order });
    const actor = await system.start('order', { id: 'a' });
    await actor.pause();
    for (const _ of [1, 2]) await actor.send({ type: 'pay' });
    await actor.resume();
    expect(codes).to.deep.equal(['SYNOD_DEAD_LETTER']);
  });

  it('is printed once for all runs of a race test', async () => {
    const printed: unknown[] = [];
    using _ = patch(process, { emitWarning: ({ code }: Any) => void printed.push(code) });
    await testRaces({ machines: { child, sender }, runs: 3 }, async (system) => {
      await (await system.start('sender', { id: 'a' })).ask({ type: 'go' });
      await system.advance(60_000);
    });
    expect(printed).to.deep.equal(['SYNOD_DEAD_LETTER']);
  });

  it('is not given for a dead letter that a callback receives', async () => {
    await using system = await open({ child, sender }, { onDeadLetter: () => codes.push('callback') });
    await (await system.start('sender', { id: 'a' })).ask({ type: 'go' });
    expect(codes).to.deep.equal(['callback']);
  });

  for (const [change, options, count] of [
    ['numbers', { concurrencyMax: 2 }, 0],
    ['key', { concurrencyMax: 1, key: 'a' }, 1],
    ['name', { concurrencyMax: 1, limitName: 'other' }, 1],
    ['kind', { queue: 'work' }, 1],
  ] as const)
    it(`is ${count === 0 ? 'not given' : 'given once'} if a deploy changes the ${change} of an inline limit`, async () => {
      const moduleOf = (limit: StepOptions) => ({
        queues: { work: {} },
        job: fromSteps(({ step }: Steps) => step('run', () => new Promise(() => {}), limit)),
      });
      await using system = await open(moduleOf({ concurrencyMax: 1 }));
      await system.enqueue('job', [{}, {}, {}]);
      await system.deploy({ machines: moduleOf(options) });
      await system.advance(5000);
      expect(countOf('SYNOD_LIMIT_REPLACED')).to.equal(count);
    });

  it('is given for each inline limit that a deploy replaces', async () => {
    const hanging = (limit: StepOptions) =>
      fromSteps(({ step }: Steps) => step('run', () => new Promise(() => {}), limit));
    const moduleOf = (limit: StepOptions) => ({ mail: hanging(limit), sms: hanging(limit) });
    await using system = await open(moduleOf({ concurrencyMax: 1 }));
    for (const machine of ['mail', 'sms']) await system.enqueue(machine, [{}, {}, {}]);
    await system.deploy({ machines: moduleOf({ concurrencyMax: 1, key: 'a' }) });
    await system.advance(5000);
    expect(countOf('SYNOD_LIMIT_REPLACED')).to.equal(2);
  });
});
