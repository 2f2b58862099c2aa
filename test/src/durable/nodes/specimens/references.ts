import {
  type AnyActorRef,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  sendTo,
  setup,
  stopChild,
} from 'xstate';
import { type Specimen, sleep } from '../side-by-side.ts';
import { BACK, eventWith, GO, records, STOP } from './events.ts';

/** Replies to the sender of a request, either immediately or after a delay. */
const answerer = setup({
  types: {
    context: {} as { parent?: AnyActorRef | undefined; asked: number; last?: AnyActorRef },
    input: {} as { parent?: AnyActorRef } | undefined,
    events: {} as { type: 'ask' | 'askLater'; sender: AnyActorRef } | { type: 'tell' },
  },
}).createMachine({
  context: ({ input }) => ({ parent: input?.parent, asked: 0 }),
  on: {
    ask: {
      actions: [
        assign({ asked: ({ context }) => context.asked + 1, last: ({ event }) => event.sender }),
        sendTo(
          ({ event }) => event.sender,
          ({ context }) => eventWith('answer', { number: context.asked }),
        ),
      ],
    },
    askLater: {
      actions: sendTo(
        ({ event }) => event.sender,
        ({ self, event }) => eventWith('answer', { number: -1, by: self, to: event.sender }),
        { delay: 60 },
      ),
    },
    tell: { actions: ({ context }) => context.parent?.send({ type: 'answer', number: 100 }) },
  },
});

/** Specimens for actor references in events, inputs and contexts. */
export const REFERENCES: Readonly<Record<string, Specimen>> = {
  'requests that carry a reference to their sender': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { answerer } }).createMachine({
      context: { answers: [] as number[] },
      invoke: { src: 'answerer', id: 'answerer', input: ({ self }) => ({ parent: self }) },
      on: {
        go: { actions: sendTo('answerer', ({ self }) => eventWith('ask', { sender: self })) },
        back: { actions: sendTo('answerer', ({ self }) => eventWith('askLater', { sender: self })) },
        stop: { actions: sendTo('answerer', { type: 'tell' }) },
        answer: {
          actions: [
            assign({ answers: ({ context, event }) => [...context.answers, event.number].slice(-5) }),
            ({ event }) => event.by?.send({ type: 'tell' }),
          ],
        },
      },
    }),
  },
  'a reference to the actor itself in its context': {
    events: [GO, BACK],
    machine: setup({
      types: { context: {} as { me: AnyActorRef; list: { me: AnyActorRef }[]; count: number } },
    }).createMachine({
      context: ({ self }) => ({ me: self, list: [{ me: self }], count: 0 }),
      on: {
        go: { actions: ({ context }) => context.me.send({ type: 'add' }) },
        back: { actions: sendTo(({ context }) => context.list[0]!.me, { type: 'add' }, { delay: 20 }) },
        add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
      },
    }),
  },
  'children that hold references to each other': {
    events: [GO, BACK, STOP],
    machine: setup({
      types: { context: {} as { answers: number; one?: AnyActorRef; two?: AnyActorRef } },
      actors: {
        answerer,
        asker: setup({
          types: {
            context: {} as { other: AnyActorRef; answers: number },
            input: {} as { other: AnyActorRef },
          },
        }).createMachine({
          context: ({ input }) => ({ other: input.other, answers: 0 }),
          on: {
            go: {
              actions: sendTo(
                ({ context }) => context.other,
                ({ self }) => eventWith('ask', { sender: self }),
              ),
            },
            answer: {
              actions: [assign({ answers: ({ context }) => context.answers + 1 }), records('answered')],
            },
          },
        }),
      },
    }).createMachine({
      context: ({ spawn }) => {
        const one = spawn('answerer', { id: 'one' });
        return { answers: 0, one, two: spawn('asker', { id: 'two', input: { other: one } }) };
      },
      on: {
        go: { actions: ({ context }) => context.two?.send(GO) },
        stop: { actions: stopChild('one') },
        back: { actions: assign({ one: ({ context, spawn }) => context.one ?? spawn('answerer') }) },
      },
    }),
  },
  'references in the inputs and outputs of promises and callbacks': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      types: { context: {} as { received: string[]; ref?: AnyActorRef } },
      actors: {
        work: fromPromise<{ by: AnyActorRef }, { parent: AnyActorRef }>(async ({ input, self }) => {
          await sleep(5);
          input.parent.send({ type: 'half' });
          await sleep(5);
          return { by: self };
        }),
        call: fromCallback<{ type: string; from: AnyActorRef }, { parent: AnyActorRef }>(
          ({ input, receive, self }) => {
            receive(({ type, from }) => {
              from.send({ type: `called ${type}` });
              input.parent.send({ type: 'called', by: self });
            });
          },
        ),
      },
    }).createMachine({
      context: { received: [] },
      initial: 'idle',
      invoke: { src: 'call', id: 'call', input: ({ self }) => ({ parent: self }) },
      states: {
        idle: { on: { go: 'working' } },
        working: {
          invoke: {
            src: 'work',
            input: ({ self }) => ({ parent: self }),
            onDone: {
              target: 'idle',
              actions: assign({
                received: ({ context, event }) => [...context.received, event.output.by.id],
              }),
            },
          },
        },
      },
      on: {
        back: { actions: sendTo('call', ({ self }) => eventWith('ring', { from: self })) },
        stop: { actions: assign({ received: [] }) },
        '*': {
          actions: assign({ received: ({ context, event }) => [...context.received, event.type].slice(-5) }),
        },
      },
    }),
  },
  'actors that are looked up by systemId': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { answerer } }).createMachine({
      context: { answers: 0 },
      invoke: { src: 'answerer', id: 'answerer', systemId: 'oracle' },
      initial: 'a',
      states: {
        a: { on: { stop: 'b' } },
        b: {
          invoke: {
            src: createMachine({ on: { '*': { actions: records('neighbour') } } }),
            systemId: 'neighbour',
          },
          on: { stop: 'a' },
        },
      },
      on: {
        go: {
          actions: sendTo(
            ({ system }) => system.get('oracle'),
            ({ self }) => eventWith('ask', { sender: self }),
          ),
        },
        back: { actions: ({ system }) => system.get('neighbour')?.send({ type: 'hello' }) },
        answer: { actions: assign({ answers: ({ context }) => context.answers + 1 }) },
      },
    }),
  },
};
