import { appendFileSync, existsSync } from 'node:fs';
import { assign, enqueueActions, fromPromise, setup } from 'xstate';
import {
  actorOf,
  fromOutput,
  fromRequest,
  idempotencyKey,
  reply,
  withRetry,
} from '../../../../src/durable/logic/index.ts';

export const PLAYERS = 9;

/** Passes each token on to another player until the token has made all its hops. */
export const player = setup({
  types: {} as {
    input: number;
    context: { number: number; seen: string[] };
    events: { type: 'token'; token: number; hops: number };
  },
}).createMachine({
  context: ({ input }) => ({ number: input, seen: [] }),
  on: {
    token: {
      actions: enqueueActions(({ context, event, enqueue, self }) => {
        const { token, hops } = event;
        enqueue.assign({ seen: [...context.seen, `${token}/${hops}`] });
        const next = (context.number + 1 + ((token + hops) % (PLAYERS - 1))) % PLAYERS;
        if (hops > 1) enqueue.sendTo(actorOf(self, 'player', `p${next}`), { ...event, hops: hops - 1 });
      }),
    },
  },
});

/** Replies to a request only after it has been opened. */
export const bank = setup({}).createMachine({
  context: { request: { type: 'none' } },
  initial: 'closed',
  states: {
    closed: { on: { balance: { target: 'asked', actions: assign({ request: ({ event }) => event }) } } },
    asked: { on: { open: { target: 'done', actions: ({ context }) => reply(context.request, 42) } } },
    done: { type: 'final' },
  },
});

const child = setup({}).createMachine({
  initial: 'waiting',
  states: { waiting: { on: { finish: 'done' } }, done: { type: 'final' } },
});

/** `input` is the path of a file that collects idempotency keys. The bug is fixed once `PATH.fixed` exists. */
export const order = setup({
  types: {} as { input: string; context: { file: string } },
  actors: {
    child,
    ask: fromRequest(),
    wait: fromOutput(),
    pay: fromPromise<void, string>(({ self, input }) => {
      appendFileSync(input, `${idempotencyKey(self)}\n`);
      return new Promise(() => {});
    }),
  },
  actions: {
    bug: ({ context }) => {
      if (!existsSync(`${context.file}.fixed`)) throw new Error('bug');
    },
  },
}).createMachine({
  context: ({ input }) => ({ file: input }),
  initial: 'open',
  states: {
    open: {
      on: {
        tick: {},
        sleep: 'sleeping',
        pay: 'paying',
        delegate: 'delegating',
        ask: 'asking',
        follow: 'following',
        bug: { target: 'done', actions: 'bug' },
      },
    },
    sleeping: { after: { 3600000: 'done' } },
    paying: {
      invoke: { src: 'pay', input: ({ context }) => context.file },
      on: { pay: { target: 'paying', reenter: true } },
    },
    delegating: {
      invoke: { id: 'child', src: 'child', onDone: 'done' },
      on: {
        finish: { actions: enqueueActions(({ enqueue }) => enqueue.sendTo('child', { type: 'finish' })) },
      },
    },
    asking: {
      invoke: {
        src: 'ask',
        input: ({ self }) => ({ to: actorOf(self, 'bank', 'b'), event: { type: 'balance' } }),
        onDone: 'done',
      },
    },
    following: {
      invoke: { src: 'wait', input: ({ self }) => ({ to: actorOf(self, 'bank', 'b') }), onDone: 'done' },
    },
    done: { type: 'final' },
  },
});

/** Finishes once its attempt has started. The ids with the same first letter share two attempts a day. */
export const limited = setup({
  actors: {
    call: withRetry(
      fromPromise<void, string>(async () => {}),
      { key: ({ input }) => input, rate: { count: 2, perMs: 86_400_000 } },
    ),
  },
}).createMachine({
  initial: 'calling',
  states: {
    calling: { invoke: { src: 'call', input: ({ self }) => self.id[0]!, onDone: 'done' } },
    done: { type: 'final' },
  },
});
