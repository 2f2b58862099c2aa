import {
  type ActorRefFrom,
  type AnyActorRef,
  assign,
  createMachine,
  emit,
  forwardTo,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { noteComputed, type Specimen } from '../side-by-side.ts';
import { BACK, eventWith, GO, records, STOP } from './events.ts';

/** Counts `add` events, finishes on `end`, and throws on `fail`. */
const counter = setup({
  types: { context: {} as { count: number; name: string }, input: {} as { name: string } | undefined },
}).createMachine({
  id: 'counter',
  context: ({ input }) => ({ count: 0, name: input?.name ?? 'nobody' }),
  initial: 'on',
  states: {
    on: {
      on: {
        add: { actions: [assign({ count: ({ context }) => context.count + 1 }), records('adds')] },
        end: 'over',
        fail: {
          actions: () => {
            throw new Error('told to fail');
          },
        },
      },
      after: { 200: 'tired' },
    },
    tired: { on: { end: 'over' } },
    over: { type: 'final' },
  },
  output: ({ context }) => `${context.name}: ${context.count}`,
});

const forwarder = setup({ actors: { counter } }).createMachine({
  context: { sums: 0 },
  invoke: {
    src: 'counter',
    id: 'inner',
    input: { name: 'inner' },
    onDone: { actions: sendParent({ type: 'innerDone' }) },
  },
  on: {
    '*': {
      actions: [forwardTo('inner'), sendParent(({ event }) => eventWith('heard', { what: event.type }))],
    },
    'xstate.*': { actions: records('of XState') },
  },
});

function sendAll(actors: readonly AnyActorRef[], event: { readonly type: string }): void {
  for (const actor of actors) actor.send(event);
}

/** Specimens for machines that invoke and spawn other machines. */
export const MACHINES_IN_MACHINES: Readonly<Record<string, Specimen>> = {
  'snapshots of an invoked machine': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { counter } }).createMachine({
      context: { seen: [] as string[], over: 0 },
      initial: 'a',
      states: {
        a: {
          invoke: {
            src: 'counter',
            id: 'counter',
            onSnapshot: {
              actions: assign({
                seen: ({ context, event }) =>
                  [
                    ...context.seen,
                    `${JSON.stringify(event.snapshot.value)} ${event.snapshot.context.count}`,
                  ].slice(-6),
              }),
            },
            onDone: { target: 'b', actions: assign({ over: ({ context }) => context.over + 1 }) },
          },
          on: {
            go: { actions: sendTo('counter', { type: 'add' }) },
            stop: { actions: sendTo('counter', { type: 'end' }) },
          },
        },
        b: { on: { back: 'a' } },
      },
    }),
  },
  'machines three levels deep': {
    events: [GO, { type: 'add' }, { type: 'end' }, BACK],
    machine: setup({ actors: { teller: forwarder } }).createMachine({
      context: { received: [] as string[] },
      initial: 'on',
      states: {
        on: {
          invoke: { src: 'teller', id: 'teller' },
          on: { back: 'off', add: { actions: forwardTo('teller') } },
        },
        off: { on: { go: 'on' } },
      },
      on: {
        end: { actions: ({ self }) => self.getSnapshot().children.teller?.send({ type: 'end' }) },
        heard: {
          actions: assign({ received: ({ context, event }) => [...context.received, event.what].slice(-5) }),
        },
        innerDone: { actions: records('inner is done') },
      },
    }),
  },
  'a child machine whose error the parent handles': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { counter } }).createMachine({
      context: { errors: [] as string[] },
      initial: 'a',
      states: {
        a: {
          invoke: {
            src: 'counter',
            id: 'counter',
            onError: {
              target: 'b',
              actions: assign({
                errors: ({ context, event }) => [...context.errors, String(event.error)].slice(-3),
              }),
            },
          },
          on: {
            go: { actions: sendTo('counter', { type: 'add' }) },
            stop: { actions: sendTo('counter', { type: 'fail' }) },
          },
        },
        b: { on: { back: 'a' } },
      },
    }),
  },
  'a child machine whose error fails the parent': {
    events: [GO, GO, BACK, STOP],
    machine: setup({ actors: { counter } }).createMachine({
      context: { count: 0 },
      invoke: { src: 'counter', id: 'counter' },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        stop: { guard: ({ context }) => context.count > 2, actions: sendTo('counter', { type: 'fail' }) },
      },
    }),
  },
  'an array of child machines in the context that grows and shrinks': {
    events: [GO, BACK, STOP, { type: 'add' }],
    machine: setup({
      types: { context: {} as { all: ActorRefFrom<typeof counter>[]; made: number; outputs: string[] } },
      actors: { counter },
    }).createMachine({
      context: { all: [], made: 0, outputs: [] },
      on: {
        go: {
          actions: assign({
            made: ({ context }) => context.made + 1,
            all: ({ context, spawn }) => [
              ...context.all,
              spawn('counter', { id: `counter ${context.made}`, input: { name: `${context.made}` } }),
            ],
          }),
        },
        add: { actions: ({ context }) => sendAll(context.all, { type: 'add' }) },
        back: {
          actions: [
            stopChild(({ context }) => context.all[0] ?? 'none'),
            assign({ all: ({ context }) => context.all.slice(1) }),
          ],
        },
        stop: { actions: sendTo(({ context, self }) => context.all.at(-1) ?? self, { type: 'end' }) },
        'xstate.done.actor.*': {
          actions: assign({
            outputs: ({ context, event }) => [...context.outputs, event.output].slice(-4),
            all: ({ context, event }) => context.all.filter(({ id }) => id !== event.actorId),
          }),
        },
      },
    }),
  },
  'child machines without ids in a Map and in nested data': {
    events: [GO, BACK, STOP],
    machine: setup({
      types: {
        context: {} as {
          byName: Map<string, AnyActorRef>;
          nested: { list: { ref: AnyActorRef }[] };
          made: number;
        },
      },
      actors: { counter },
    }).createMachine({
      context: { byName: new Map(), nested: { list: [] }, made: 0 },
      on: {
        go: {
          actions: assign(({ context, spawn }) => {
            const ref = spawn('counter');
            return {
              byName: new Map([...context.byName, [`${context.made}`, ref]]),
              nested: { list: [...context.nested.list, { ref }] },
              made: context.made + 1,
            };
          }),
        },
        back: { actions: ({ context }) => context.byName.get('1')?.send({ type: 'add' }) },
        stop: {
          actions: ({ context }) =>
            sendAll(
              context.nested.list.map(({ ref }) => ref),
              { type: 'add' },
            ),
        },
      },
    }),
  },
  'a child that reuses the id of a stopped child': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { counter } }).createMachine({
      context: { count: 0 },
      on: {
        go: { actions: [stopChild('one'), spawnChild('counter', { id: 'one', systemId: 'the one' })] },
        back: { actions: sendTo(({ system, self }) => system.get('the one') ?? self, { type: 'add' }) },
        stop: { actions: stopChild('one') },
        add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
      },
    }),
  },
  'inline invoked machines in a state that is re-entered': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: 'a',
      states: {
        a: {
          invoke: [
            { src: counter, input: { name: 'first' }, onDone: 'b' },
            {
              src: counter,
              id: 'second',
              input: ({ event }) => ({ name: event.type }),
              onDone: { target: 'b' },
            },
          ],
          on: {
            go: { actions: sendTo('second', { type: 'add' }) },
            back: { target: 'a', reenter: true },
            stop: { actions: sendTo('0.(machine).a', { type: 'end' }) },
          },
        },
        b: { entry: records('done'), on: { back: 'a' } },
      },
    }),
  },
  'inline spawned machines': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { ref: undefined as AnyActorRef | undefined },
      entry: assign({ ref: ({ spawn }) => spawn(counter, { id: 'first', input: { name: 'first' } }) }),
      on: {
        go: { actions: [stopChild('second'), spawnChild(counter, { id: 'second' })] },
        back: { actions: ({ context }) => context.ref?.send({ type: 'add' }) },
        stop: { actions: sendTo(({ self }) => self.getSnapshot().children.second ?? self, { type: 'add' }) },
      },
    }),
  },
  'events that a child emits, or sends to its parent when it stops': {
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        child: createMachine({
          on: {
            go: { actions: [emit({ type: 'of the child' }), sendParent({ type: 'of the child' })] },
            end: { actions: sendParent({ type: 'ends' }) },
          },
          exit: [sendParent({ type: 'exits' }), records('exits')],
        }),
      },
    }).createMachine({
      context: { received: [] as string[] },
      initial: 'with',
      states: {
        with: {
          invoke: { src: 'child', id: 'child' },
          exit: sendTo('child', { type: 'end' }),
          on: { go: { actions: sendTo('child', GO) }, stop: 'without' },
        },
        without: { on: { back: 'with' } },
      },
      on: {
        '*': {
          actions: assign({ received: ({ context, event }) => [...context.received, event.type].slice(-5) }),
        },
      },
    }),
  },
  'a child that finishes as soon as it starts': {
    events: [GO, BACK],
    machine: setup({
      actors: {
        short: createMachine({
          initial: 'a',
          states: { a: { always: 'b' }, b: { type: 'final' } },
          output: ({ self }) => {
            noteComputed(self, 'short');
            return 'at once';
          },
        }),
      },
    }).createMachine({
      context: { outputs: 0 },
      initial: 'a',
      states: {
        a: { on: { go: 'b' } },
        b: {
          invoke: {
            src: 'short',
            onDone: {
              target: 'a',
              actions: assign({ outputs: ({ context, event }) => context.outputs + event.output.length }),
            },
          },
        },
      },
    }),
  },
};
