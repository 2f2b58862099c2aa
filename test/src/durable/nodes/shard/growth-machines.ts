import { assign, createMachine, fromCallback } from 'xstate';
import { actorOf, startActor } from '../../../../../src/durable/logic/addressing.ts';
import { fromSteps } from '../../../../../src/durable/logic/index.ts';
import { reply, replyWithError } from '../../../../../src/durable/logic/responses.ts';

/** A desk throws on `flaky` while this global property is true. A host may load a second copy of this module. */
export const OUTAGE = Symbol.for('synod.test.outage');

/** Replies immediately, in a later transition, through another actor, or never. */
export const desk = createMachine({
  context: { waiting: [] as { type: string }[], count: 0 },
  initial: 'open',
  states: {
    open: { on: { close: { target: 'closed', actions: ({ event }) => reply(event, 'last') } } },
    closed: { type: 'final' },
  },
  on: {
    count: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        ({ context, event }) => reply(event, context.count),
      ],
    },
    twice: { actions: ({ event }) => [reply(event, 'first'), reply(event, 'second')] },
    echo: { actions: ({ event }) => reply(event, event.text) },
    refuse: { actions: ({ event }) => replyWithError(event, new RangeError('planned')) },
    symbol: { actions: ({ event }) => reply(event, Symbol('planned')) },
    wait: { actions: assign({ waiting: ({ context, event }) => [...context.waiting, event] }) },
    release: { actions: ({ context }) => context.waiting.map((request, index) => reply(request, index)) },
    pass: { actions: ({ self, event }) => actorOf(self, 'desk', event.to).send({ ...event, type: 'twice' }) },
    flaky: {
      actions: [
        ({ event }) => {
          if (Reflect.get(globalThis, OUTAGE)) throw new Error('planned');
          if (event.reply !== undefined) reply(event, event.reply);
        },
        assign({ waiting: ({ context, event }) => [...context.waiting, event] }),
      ],
    },
    replyAndThrow: {
      actions: ({ event }) => {
        reply(event, 'rolled back');
        throw new Error('planned');
      },
    },
  },
});

/** Starts many lists in one transition and sends each an event, or only sends the events. */
export const mailing = createMachine({
  on: {
    post: {
      actions: ({ self, event }) => {
        for (let index = 0; index < event.count; index++) {
          const id = String(index);
          const list = event.starts
            ? startActor(self, event.machine ?? 'list', { id })
            : actorOf(self, 'list', id);
          list.send({ type: 'add', item: event.item });
        }
      },
    },
  },
});

/** Has a callback, which keeps the actor in memory, for 3 s or forever. */
export const worker = createMachine({
  initial: 'waiting',
  states: {
    waiting: {
      on: {
        add: [{ guard: ({ event }) => event.item === 'forever', target: 'listening' }, { target: 'working' }],
      },
    },
    working: { invoke: { src: fromCallback(() => {}) }, after: { 3000: 'done' } },
    listening: { invoke: { src: fromCallback(() => {}) } },
    done: { type: 'final' },
  },
});

/** Sends itself an event in the same macrostep, so that subscribers see two snapshots. */
export const echo = createMachine({
  context: { text: 'x'.repeat(20_000), count: 0 },
  on: {
    ping: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        ({ self }) => self.send({ type: 'pong' }),
      ],
    },
    pong: { actions: assign({ count: ({ context }) => context.count + 1 }) },
  },
});

/** Finishes after 5 s, and can leave memory until then. */
export const alarm = createMachine({
  initial: 'set',
  states: { set: { after: { 5000: 'rung' } }, rung: { type: 'final' } },
});

/** Receives a `count` only after a `release`. */
export const clerk = fromSteps(async ({ receive }) => {
  for (;;) {
    const { type } = await receive('order', { type: ['release', 'close'] });
    if (type === 'close') return;
    await receive('count', { type: 'count' });
  }
});
