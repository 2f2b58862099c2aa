import {
  assign,
  cancel,
  emit,
  enqueueActions,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  log,
  not,
  raise,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import { note, type Specimen, sleep } from '../side-by-side.ts';

const GO = { type: 'go' };
const BACK = { type: 'back' };
const STOP = { type: 'stop' };

const double = fromPromise<number, number>(async ({ input }) => {
  await sleep(20);
  return input * 2;
});

const failing = fromPromise<never, number>(async ({ input }) => {
  await sleep(input);
  throw new Error(`after ${input}`);
});

const ticker = fromCallback<{ type: string }, number>(({ sendBack, receive, input }) => {
  let isStopped = false;
  const tick = async () => {
    for (;;) {
      await sleep(input);
      if (isStopped) return;
      sendBack({ type: 'tick' });
    }
  };
  void tick();
  receive(({ type }) => sendBack({ type: `got ${type}` }));
  return () => {
    isStopped = true;
  };
});

const child = setup({
  types: { input: {} as number | undefined },
  actions: { say: ({ self, event }) => note(self, `child: ${event.type}`) },
}).createMachine({
  context: ({ input = 0 }) => ({ count: input }),
  initial: 'waiting',
  states: {
    waiting: {
      on: {
        ping: {
          actions: [
            assign({ count: ({ context }) => context.count + 1 }),
            sendParent(({ context }) => ({ type: 'pong', count: context.count })),
            'say',
          ],
        },
        end: 'ended',
      },
      after: { 50: 'late' },
    },
    late: { entry: 'say', on: { end: 'ended' } },
    ended: { type: 'final' },
  },
  output: ({ context }) => context.count,
});

/** Basic specimens: one machine for each main XState feature. */
export const SPECIMENS: Readonly<Record<string, Specimen>> = {
  'numeric, named and computed delays': {
    events: [GO, BACK],
    machine: setup({ delays: { short: 10, drawn: ({ context }) => context.ms } }).createMachine({
      context: { ms: 5 },
      initial: 'a',
      states: {
        a: { after: { short: 'b' }, on: { go: 'c' } },
        b: {
          after: { drawn: { target: 'c', actions: assign({ ms: ({ context }) => context.ms + 7 }) } },
          on: { back: 'a' },
        },
        c: { after: { 1000: 'a' }, on: { back: 'a', go: { target: 'c', reenter: true } } },
      },
    }),
  },
  'invoked promises that resolve or reject': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({ actors: { double, failing } }).createMachine({
      context: { result: 1, errors: [] as string[] },
      initial: 'idle',
      states: {
        idle: { on: { go: 'working', back: 'failing' } },
        working: {
          invoke: {
            src: 'double',
            input: ({ context }) => context.result,
            onDone: { target: 'idle', actions: assign({ result: ({ event }) => event.output % 1000 }) },
          },
          on: { back: 'idle' },
        },
        failing: {
          invoke: {
            src: 'failing',
            input: 15,
            onError: {
              target: 'idle',
              actions: assign({
                errors: ({ context, event }) => [...context.errors, String(event.error)].slice(-3),
              }),
            },
          },
        },
      },
    }),
  },
  'an invoked machine that exchanges events with its parent and has an output': {
    events: [GO, BACK, STOP],
    machine: setup({ actors: { child } }).createMachine({
      context: { pongs: [] as number[], output: 0 },
      initial: 'with',
      states: {
        with: {
          invoke: {
            src: 'child',
            id: 'child',
            input: 3,
            onDone: { target: 'without', actions: assign({ output: ({ event }) => event.output as number }) },
          },
          on: {
            go: { actions: sendTo('child', { type: 'ping' }) },
            stop: { actions: sendTo('child', { type: 'end' }) },
          },
        },
        without: { on: { back: 'with' } },
      },
      on: {
        pong: {
          actions: assign({
            pongs: ({ context, event }) =>
              [...context.pongs, (event as unknown as { count: number }).count].slice(-4),
          }),
        },
      },
    }),
  },
  'a callback that sends, receives and is cleaned up': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({ actors: { ticker } }).createMachine({
      context: { received: [] as string[] },
      initial: 'on',
      states: {
        on: {
          invoke: { src: 'ticker', id: 'ticker', input: 40 },
          on: { go: { actions: sendTo('ticker', GO) }, stop: 'off' },
        },
        off: { on: { back: 'on' } },
      },
      on: {
        '*': {
          actions: assign({ received: ({ context, event }) => [...context.received, event.type].slice(-5) }),
        },
      },
    }),
  },
  'parallel regions with history': {
    events: [GO, BACK, STOP],
    machine: setup({ actions: { say: ({ self, event }) => note(self, event.type) } }).createMachine({
      initial: 'on',
      states: {
        on: {
          type: 'parallel',
          states: {
            left: { initial: 'a', states: { a: { on: { go: 'b' } }, b: { on: { go: 'a' }, entry: 'say' } } },
            right: { initial: 'a', states: { a: { after: { 30: 'b' } }, b: { on: { back: 'a' } } } },
            last: { type: 'history', history: 'deep' },
          },
          on: { stop: 'off' },
        },
        off: { on: { back: 'on.last', go: 'on' }, exit: 'say' },
      },
    }),
  },
  'eventless transitions, higher-order guards and enqueued actions': {
    events: [GO, BACK],
    machine: setup({
      guards: { isHigh: ({ context }) => context.count > 3 },
      actions: { say: ({ self }, params: { text: string }) => note(self, params.text) },
    }).createMachine({
      context: { count: 0 },
      initial: 'low',
      on: {
        go: {
          actions: enqueueActions(({ enqueue, check, context }) => {
            enqueue.assign({ count: context.count + 1 });
            if (check('isHigh')) enqueue({ type: 'say', params: { text: `high at ${context.count}` } });
            enqueue.raise({ type: 'counted' });
            enqueue.emit({ type: `count ${context.count}` });
          }),
        },
      },
      states: {
        low: { always: { guard: 'isHigh', target: 'high' }, on: { counted: { actions: log('counted') } } },
        high: {
          always: { guard: not('isHigh'), target: 'low' },
          on: { back: { guard: not(stateIn('low')), actions: assign({ count: 0 }) } },
        },
      },
    }),
  },
  'delayed events that are raised and cancelled': {
    events: [GO, BACK, STOP],
    machine: setup({}).createMachine({
      context: { rings: 0 },
      on: {
        go: { actions: raise({ type: 'ring' }, { delay: 30, id: 'ring' }) },
        back: { actions: cancel('ring') },
        stop: { actions: [cancel('ring'), raise({ type: 'ring' }, { delay: 5, id: 'ring' })] },
        ring: { actions: [assign({ rings: ({ context }) => context.rings + 1 }), emit({ type: 'ringing' })] },
      },
    }),
  },
  'named children that are spawned and stopped': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({ actors: { child, double } }).createMachine({
      context: { names: 0, outputs: [] as unknown[] },
      on: {
        go: {
          actions: [
            assign({ names: ({ context }) => context.names + 1 }),
            spawnChild('child', { id: ({ context }) => `child ${context.names}`, input: 7 }),
          ],
        },
        back: { actions: stopChild(({ context }) => `child ${context.names}`) },
        stop: {
          actions: [
            assign({ names: ({ context }) => context.names + 1 }),
            spawnChild('double', { id: ({ context }) => `double ${context.names}`, input: 4 }),
          ],
        },
        'xstate.done.actor.*': {
          actions: assign({
            outputs: ({ context, event }) =>
              [...context.outputs, (event as unknown as { output: unknown }).output].slice(-4),
          }),
        },
      },
    }),
  },
  'a child kept in the context': {
    events: [GO, BACK],
    machine: setup({
      actors: { child },
      types: { context: {} as { child?: { send(event: object): void } | undefined } },
    }).createMachine({
      context: {},
      on: {
        go: { actions: assign({ child: ({ spawn, context }) => context.child ?? spawn('child') }) },
        back: { actions: ({ context }) => context.child?.send({ type: 'ping' }) },
        pong: { actions: ({ self }) => note(self, 'pong') },
      },
    }),
  },
  'a reducer and an observable as actors': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({
      actors: {
        sum: fromTransition(
          (state: number, event: { type: string }) => (event.type === 'go' ? state + 1 : 0),
          0,
        ),
        numbers: fromObservable(
          () =>
            ({
              subscribe: (observer: { next?: (value: number) => void; complete?: () => void }) => {
                let isStopped = false;
                void (async () => {
                  for (let number = 1; number <= 3 && !isStopped; number++) {
                    await sleep(10);
                    if (!isStopped) observer.next?.(number);
                  }
                  if (!isStopped) observer.complete?.();
                })();
                return {
                  unsubscribe: () => {
                    isStopped = true;
                  },
                };
              },
            }) as never,
        ),
      },
    }).createMachine({
      context: { last: 0, done: 0 },
      initial: 'on',
      invoke: { src: 'sum', id: 'sum' },
      on: { go: { actions: sendTo('sum', GO) } },
      states: {
        on: {
          invoke: {
            src: 'numbers',
            onSnapshot: { actions: assign({ last: ({ event }) => Number(event.snapshot.context ?? 0) }) },
            onDone: { target: 'off', actions: assign({ done: ({ context }) => context.done + 1 }) },
          },
        },
        off: { on: { back: 'on' } },
      },
    }),
  },
  'an action that throws': {
    events: [GO, BACK],
    machine: setup({}).createMachine({
      context: { count: 0 },
      on: {
        go: { actions: assign({ count: ({ context }) => context.count + 1 }) },
        back: {
          actions: ({ context }) => {
            if (context.count > 2) throw new Error('too many');
          },
        },
      },
    }),
  },
  'a final state with an output': {
    events: [GO, BACK],
    machine: setup({ types: { output: {} as number } }).createMachine({
      context: { count: 0 },
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b: { on: { go: 'c', back: 'a' } }, c: { type: 'final' } },
      exit: assign({ count: ({ context }) => context.count + 1 }),
      output: ({ context }) => context.count,
    }),
  },
};
