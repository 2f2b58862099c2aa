import {
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromEventObservable,
  fromObservable,
  fromPromise,
  fromTransition,
  type Subscribable,
  sendTo,
  setup,
  spawnChild,
  stopChild,
  toPromise,
  waitFor,
} from 'xstate';
import { note, type Specimen, sleep } from '../side-by-side.ts';
import { BACK, eventWith, GO, records, STOP } from './events.ts';

/** Creates an RxJS-style observable that emits values at intervals, and then completes or fails. */
function values<Value>(pauseMs: number, list: readonly Value[], error?: unknown): Subscribable<Value> {
  const subscribe = (observer: {
    next?: (value: Value) => void;
    error?: (error: unknown) => void;
    complete?: () => void;
  }) => {
    let isStopped = false;
    void (async () => {
      for (const value of list) {
        await sleep(pauseMs);
        if (isStopped) return;
        observer.next?.(value);
      }
      await sleep(pauseMs);
      if (isStopped) return;
      if (error === undefined) observer.complete?.();
      else observer.error?.(error);
    })();
    return {
      unsubscribe: () => {
        isStopped = true;
      },
    };
  };
  return { subscribe } as Subscribable<Value>;
}

/** Specimens for promise, callback, observable and reducer actors. */
export const WORK: Readonly<Record<string, Specimen>> = {
  'a promise that is aborted when its state is exited': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({
      actors: {
        work: fromPromise(async ({ signal, self }) => {
          signal.addEventListener('abort', () => note(self, 'aborted'));
          await sleep(40);
          return signal.aborted;
        }),
      },
    }).createMachine({
      context: { results: [] as unknown[] },
      initial: 'idle',
      states: {
        idle: { on: { go: 'working' } },
        working: {
          invoke: {
            src: 'work',
            onDone: {
              target: 'idle',
              actions: assign({ results: ({ context, event }) => [...context.results, event.output] }),
            },
          },
          on: { back: 'idle', go: { target: 'working', reenter: true } },
        },
      },
    }),
  },
  'a promise that rejects without an onError': {
    takesTime: true,
    events: [GO, BACK, BACK],
    machine: setup({
      actors: {
        work: fromPromise(async () => {
          await sleep(10);
          throw new TypeError('no work');
        }),
      },
    }).createMachine({
      context: { count: 0 },
      initial: 'idle',
      states: {
        idle: { on: { go: { guard: ({ context }) => context.count > 2, target: 'working' } } },
        working: { invoke: { src: 'work' } },
      },
      on: { back: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    }),
  },
  'promises that resolve immediately, reject with data or resolve with undefined': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        now: fromPromise(async () => 'now'),
        nothing: fromPromise(async () => {}),
        data: fromPromise(() => Promise.reject({ status: 404 })),
      },
    }).createMachine({
      context: { last: 'none' as unknown },
      initial: 'idle',
      states: {
        idle: { on: { go: 'now', back: 'nothing', stop: 'data' } },
        now: {
          invoke: {
            src: 'now',
            onDone: { target: 'idle', actions: assign({ last: ({ event }) => event.output }) },
          },
        },
        nothing: {
          invoke: {
            src: 'nothing',
            onDone: { target: 'idle', actions: assign({ last: ({ event }) => 'output' in event }) },
          },
        },
        data: {
          invoke: {
            src: 'data',
            onDone: 'idle',
            onError: {
              target: 'idle',
              actions: assign({ last: ({ event }) => (event.error as { status: number }).status }),
            },
          },
        },
      },
    }),
  },
  'parallel and sequential promises': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({
      actions: {
        keep: assign({
          order: ({ context, event }) => [...context.order, event.output].slice(-6),
        }),
      },
      actors: {
        wait: fromPromise<number, number>(async ({ input }) => {
          await sleep(input);
          return input;
        }),
      },
    }).createMachine({
      context: { order: [] as number[] },
      initial: 'idle',
      states: {
        idle: { on: { go: 'both' } },
        both: {
          type: 'parallel',
          states: {
            slow: {
              initial: 'one',
              states: {
                one: { invoke: { src: 'wait', input: 30, onDone: { target: 'two', actions: 'keep' } } },
                two: { invoke: { src: 'wait', input: 5, onDone: { target: 'end', actions: 'keep' } } },
                end: { type: 'final' },
              },
            },
            quick: {
              initial: 'one',
              states: {
                one: { invoke: { src: 'wait', input: 10, onDone: { target: 'end', actions: 'keep' } } },
                end: { type: 'final' },
              },
            },
          },
          onDone: 'idle',
          on: { back: 'idle' },
        },
      },
    }),
  },
  'promises that run their own machine or wait for another actor': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actions: {
        keep: assign({
          outputs: ({ context, event }) => [...context.outputs, event.output].slice(-4),
        }),
      },
      actors: {
        alone: fromPromise(async ({ self }) => {
          const machine = createMachine({
            initial: 'a',
            states: { a: { on: { go: 'b' } }, b: { type: 'final' } },
            output: 'of its own',
          });
          const actor = createActor(machine).start();
          note(self, 'runs');
          actor.send(GO);
          return toPromise(actor);
        }),
        watches: fromPromise(async ({ system }) => {
          const snapshot = await waitFor(system.get('sum'), ({ context }) => context > 1);
          return snapshot.context;
        }),
        sum: fromTransition((sum: number) => sum + 1, 0),
      },
    }).createMachine({
      context: { outputs: [] as unknown[] },
      initial: 'idle',
      invoke: { src: 'sum', id: 'sum', systemId: 'sum' },
      on: { stop: { actions: sendTo('sum', { type: 'add' }) } },
      states: {
        idle: { on: { go: 'alone', back: 'watches' } },
        alone: { invoke: { src: 'alone', onDone: { target: 'idle', actions: 'keep' } } },
        watches: { invoke: { src: 'watches', onDone: { target: 'idle', actions: 'keep' } } },
      },
    }),
  },
  'a callback that sends events immediately, later and during cleanup': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        chatty: fromCallback(({ sendBack, receive, self }) => {
          sendBack({ type: 'at once' });
          void sleep(15).then(() => sendBack({ type: 'later' }));
          receive((event) => sendBack({ type: `${event.type} back` }));
          return () => {
            note(self, 'cleared away');
            sendBack({ type: 'too late' });
          };
        }),
      },
    }).createMachine({
      context: { received: [] as string[] },
      initial: 'off',
      states: {
        off: { on: { go: 'on' } },
        on: {
          invoke: { src: 'chatty', id: 'chatty' },
          on: { stop: 'off', back: { actions: sendTo('chatty', BACK) } },
        },
      },
      on: {
        '*': {
          actions: assign({ received: ({ context, event }) => [...context.received, event.type].slice(-6) }),
        },
      },
    }),
  },
  'a callback that throws': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({
      actions: {
        keep: assign({
          errors: ({ context, event }) => [...context.errors, String(event.error)].slice(-3),
        }),
      },
      actors: {
        bad: fromCallback(() => {
          throw new Error('bad from the start');
        }),
        worse: fromCallback(({ receive }) => {
          receive(() => {
            throw new Error('bad later');
          });
        }),
      },
    }).createMachine({
      context: { errors: [] as string[] },
      initial: 'a',
      states: {
        a: { on: { go: 'bad', back: 'worse' } },
        bad: { invoke: { src: 'bad', onError: { target: 'a', actions: 'keep' } } },
        worse: {
          invoke: { src: 'worse', id: 'worse', onError: { target: 'a', actions: 'keep' } },
          on: { back: { actions: sendTo('worse', BACK) } },
        },
      },
    }),
  },
  'a failing observable and an event observable': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        fails: fromObservable(() => values(10, [1, 2], new Error('no more'))),
        events: fromEventObservable(({ input }: { input: string }) =>
          values(7, [{ type: 'tick', by: input }, { type: 'tock' }]),
        ),
      },
    }).createMachine({
      context: { received: [] as unknown[] },
      initial: 'a',
      states: {
        a: {
          invoke: {
            src: 'fails',
            onSnapshot: {
              actions: assign({
                received: ({ context, event }) => [...context.received, event.snapshot.context],
              }),
            },
            onError: { target: 'b', actions: assign({ received: ({ event }) => [String(event.error)] }) },
          },
        },
        b: {
          invoke: { src: 'events', input: 'b', onDone: 'c' },
          on: { tick: { actions: records('tick') }, tock: { actions: records('tock') }, stop: 'c' },
        },
        c: { on: { go: 'a', back: 'b' } },
      },
    }),
  },
  'a reducer with input that emits events and sends to its parent': {
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        sum: fromTransition(
          (state: { sum: number }, event: { type: string; by?: number }, { self, emit }) => {
            if (event.type !== 'add') return state;
            emit({ type: 'nobody listens' });
            if (state.sum > 5) self._parent?.send({ type: 'enough' });
            return { sum: state.sum + (event.by ?? 1) };
          },
          ({ input }: { input: { from: number } }) => ({ sum: input.from }),
        ),
      },
    }).createMachine({
      context: { seen: 0 },
      initial: 'a',
      states: {
        a: {
          invoke: {
            src: 'sum',
            id: 'sum',
            input: { from: 2 },
            onSnapshot: { actions: assign({ seen: ({ event }) => event.snapshot.context.sum }) },
          },
          on: {
            enough: 'b',
            go: { actions: sendTo('sum', { type: 'add' }) },
            back: { actions: sendTo('sum', { type: 'add', by: 2 }) },
          },
        },
        b: { on: { stop: 'a' } },
      },
    }),
  },
  'spawned promises that run to completion or are stopped': {
    takesTime: true,
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        work: fromPromise<string, { name: string }>(async ({ input }) => {
          await sleep(25);
          return input.name;
        }),
      },
    }).createMachine({
      context: { made: 0, done: [] as string[] },
      on: {
        go: {
          actions: [
            spawnChild('work', {
              id: ({ context }) => `work ${context.made}`,
              input: ({ context }) => ({ name: `${context.made}` }),
            }),
            assign({ made: ({ context }) => context.made + 1 }),
          ],
        },
        back: { actions: stopChild(({ context }) => `work ${context.made - 1}`) },
        stop: { actions: spawnChild('work', { input: { name: 'nameless' } }) },
        'xstate.done.actor.*': {
          actions: [
            assign({ done: ({ context, event }) => [...context.done, event.output].slice(-5) }),
            stopChild(({ event }) => event.actorId),
          ],
        },
      },
    }),
  },
  'a callback that sends events to actors other than its parent': {
    takesTime: true,
    events: [GO, BACK],
    machine: setup({
      actors: {
        bell: fromCallback(({ system, receive }) => {
          receive(() => {
            void sleep(10).then(() => {
              system.get('sum')?.send({ type: 'add' });
              system.get('machine')?.send(eventWith('ring', {}));
            });
          });
        }),
        sum: fromTransition((sum: number) => sum + 1, 0),
        machine: createMachine({
          context: { rings: 0 },
          on: { ring: { actions: assign({ rings: ({ context }) => context.rings + 1 }) } },
        }),
      },
    }).createMachine({
      invoke: [
        { src: 'bell', id: 'bell' },
        { src: 'sum', systemId: 'sum' },
        { src: 'machine', systemId: 'machine' },
      ],
      on: { '*': { actions: sendTo('bell', GO) } },
    }),
  },
};
