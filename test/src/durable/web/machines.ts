import { actorOf, fromRequest, reply, replyWithError } from 'synod/actor';
import { type AnyActorRef, assign, type EventObject, emit, enqueueActions, setup } from 'xstate';

export const SECRET = 'hunter2';

type CartEvent =
  | { type: 'add'; item: unknown }
  | { type: 'keep'; value: unknown }
  | { type: 'echo'; value: unknown }
  | { type: 'shout'; count: number; text?: string }
  | { type: 'count' | 'refuse' | 'leak' | 'throw' | 'hold' | 'release' | 'pay' | 'close' };

export const cart = setup({
  types: {
    context: {} as { items: unknown[]; secret: unknown; held?: CartEvent },
    events: {} as CartEvent,
    emitted: {} as
      | { type: 'added'; item: unknown }
      | { type: 'shouted'; text: string | undefined }
      | { type: 'leaked'; error: Error },
    tags: {} as 'editable',
  },
}).createMachine({
  context: { items: [], secret: SECRET },
  output: () => SECRET,
  initial: 'open',
  states: {
    open: {
      tags: 'editable',
      on: {
        add: {
          actions: [
            assign({ items: ({ context, event }) => [...context.items, event.item] }),
            emit(({ event }) => ({ type: 'added', item: event.item })),
            ({ context, event }) => reply(event, context.items.length),
          ],
        },
        keep: { actions: assign({ secret: ({ event }) => event.value }) },
        echo: { actions: ({ event }) => reply(event, event.value) },
        shout: {
          actions: enqueueActions(({ event: { count, text }, enqueue }) => {
            for (let index = 0; index < count; index++) enqueue.emit({ type: 'shouted', text });
          }),
        },
        refuse: {
          actions: ({ event }) => replyWithError(event, Object.assign(new Error(SECRET), { code: SECRET })),
        },
        leak: {
          actions: [
            assign({ items: () => [new TypeError(SECRET)] }),
            emit(() => ({ type: 'leaked', error: new Error(SECRET) })),
            ({ event }) => reply(event, new Map([['cause', new Error(SECRET)]])),
          ],
        },
        throw: {
          actions: () => {
            throw new Error(SECRET);
          },
        },
        hold: { actions: assign({ held: ({ event }) => event }) },
        release: { actions: ({ context }) => reply(context.held!, 'released') },
        pay: 'paying',
        close: 'closed',
      },
    },
    paying: { initial: 'card', states: { card: {} }, on: { close: 'closed' } },
    closed: { type: 'final' },
  },
});

/** Has no view. */
export const vault = setup({}).createMachine({
  context: { secret: SECRET },
  initial: 'locked',
  states: { locked: {} },
});

export const broken = setup({}).createMachine({
  context: () => {
    throw new Error(SECRET);
  },
});

const askMissingCart = {
  src: 'ask',
  input: ({ self }: { self: AnyActorRef }) => ({
    to: actorOf(self, 'cart', 'missing'),
    event: { type: 'count' },
  }),
} as const;

/** Replies or fails with the error of a cart that does not exist. */
export const relay = setup({
  types: { context: {} as { request?: EventObject } },
  actors: { ask: fromRequest() },
}).createMachine({
  context: {},
  initial: 'idle',
  states: {
    idle: {
      on: {
        pass: { target: 'passing', actions: assign({ request: ({ event }) => event }) },
        fail: 'failing',
      },
    },
    passing: {
      invoke: {
        ...askMissingCart,
        onError: {
          target: 'idle',
          actions: ({ context, event }) => replyWithError(context.request!, event.error),
        },
      },
    },
    failing: { invoke: askMissingCart },
  },
});
