import { assign, createMachine, emit, not, raise, stateIn } from 'xstate';
import { note, type Specimen } from '../side-by-side.ts';
import { BACK, GO, records, STOP } from './events.ts';

/** Specimens for nested and parallel states, history, final states and transition targets. */
export const STATES: Readonly<Record<string, Specimen>> = {
  'the order of exits, transitions and entries in nested states': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: 'a',
      entry: records('in root'),
      exit: records('out of root'),
      states: {
        a: {
          initial: 'x',
          entry: records('in a'),
          exit: records('out of a'),
          states: {
            x: {
              entry: records('in a.x'),
              exit: records('out of a.x'),
              on: { go: { target: 'y', actions: records('x-y') } },
            },
            y: { entry: records('in a.y'), exit: records('out of a.y'), on: { go: '#other' } },
          },
          on: { stop: { target: '.x', actions: records('to x') }, back: { target: 'a', reenter: true } },
        },
        b: {
          initial: 'x',
          entry: records('in b'),
          exit: records('out of b'),
          states: { x: { entry: records('in b.x') }, y: { id: 'other', entry: records('in b.y') } },
          on: { back: 'a', go: { target: 'b.x' } },
        },
      },
    }),
  },
  'a parallel state that completes when all its regions do': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { rounds: 0 },
      initial: 'both',
      states: {
        both: {
          type: 'parallel',
          states: {
            left: {
              initial: 'a',
              states: { a: { on: { go: 'b' } }, b: { type: 'final', output: 'left' } },
              onDone: { actions: records('left is done') },
            },
            right: {
              initial: 'a',
              states: { a: { on: { back: 'b' } }, b: { on: { back: 'c' } }, c: { type: 'final' } },
              onDone: { actions: records('right is done') },
            },
          },
          onDone: { target: 'over', actions: assign({ rounds: ({ context }) => context.rounds + 1 }) },
        },
        over: { on: { stop: 'both' } },
      },
    }),
  },
  'shallow history, deep history and a default history target': {
    events: [GO, BACK, STOP, { type: 'deep' }],
    machine: createMachine({
      initial: 'off',
      states: {
        off: { on: { go: 'on.shallow', deep: 'on.deep', back: 'on' } },
        on: {
          initial: 'a',
          states: {
            a: {
              initial: 'x',
              states: { x: { on: { go: 'y' } }, y: { on: { go: 'z' } }, z: {} },
              on: { back: 'b' },
            },
            b: { initial: 'x', states: { x: { on: { go: 'y' } }, y: {} }, on: { back: 'a' } },
            shallow: { type: 'history', target: 'b' },
            deep: { type: 'history', history: 'deep' },
          },
          on: { stop: 'off' },
        },
      },
    }),
  },
  'deep history in nested parallel states': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: 'on',
      states: {
        on: {
          type: 'parallel',
          states: {
            one: {
              type: 'parallel',
              states: {
                a: { initial: 'x', states: { x: { on: { go: 'y' } }, y: { on: { back: 'x' } } } },
                b: { initial: 'x', states: { x: { on: { back: 'y' } }, y: { on: { go: 'x' } } } },
                last: { type: 'history', history: 'deep' },
              },
            },
            two: { initial: 'x', states: { x: { on: { go: 'y' } }, y: { on: { go: 'x' } } } },
            last: { type: 'history', history: 'deep' },
          },
          on: { stop: 'off' },
        },
        off: { on: { go: 'on.last', back: 'on.one.last' } },
      },
    }),
  },
  'a parallel state that targets its own history, which XState exits and does not enter again': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'on',
      states: {
        on: {
          type: 'parallel',
          tags: 'on',
          entry: records('in on'),
          exit: records('out of on'),
          states: { one: { on: { go: 'last' } }, last: { type: 'history' } },
          on: { back: { actions: records('back') } },
        },
      },
    }),
  },
  'a region that targets its own history, after which XState does not enter the other regions again': {
    events: [GO, BACK],
    machine: createMachine({
      type: 'parallel',
      states: {
        one: { type: 'parallel', states: { a: { on: { go: 'last' } }, last: { type: 'history' } } },
        two: { tags: 'two', entry: records('in two'), exit: records('out of two') },
      },
      on: { back: { target: '.two', guard: not(stateIn('#(machine).two')) } },
    }),
  },
  'a region that targets its own history, after which XState names two children of a compound state': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'off',
      states: {
        off: { initial: 'idle', states: { idle: {} }, on: { go: 'on' } },
        on: {
          type: 'parallel',
          states: {
            one: { on: { go: 'last', back: { actions: records('back') } } },
            last: { type: 'history' },
          },
        },
      },
    }),
  },
  'a region that targets its own history, after which XState names a state that it has not entered': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'off',
      states: {
        off: { exit: records('out of off'), on: { go: 'on' } },
        on: {
          type: 'parallel',
          states: { one: { exit: records('out of one'), on: { go: 'last' } }, last: { type: 'history' } },
        },
      },
    }),
  },
  'a history that remembers two children of a compound state': {
    events: [GO, BACK],
    machine: createMachine({
      type: 'parallel',
      states: {
        one: { on: { go: '#b', back: '#a' } },
        two: {
          initial: 'a',
          states: {
            a: { id: 'a', on: { go: 'last' } },
            b: { id: 'b' },
            last: { type: 'history', target: 'a' },
          },
        },
      },
    }),
  },
  'a history that remembers no state': {
    events: [GO, BACK],
    machine: createMachine({
      initial: 'on',
      states: {
        on: {
          type: 'parallel',
          entry: records('in on'),
          states: {
            one: { type: 'parallel', states: { a: { on: { go: 'last' } }, last: { type: 'history' } } },
            two: { entry: records('in two'), on: { back: 'last' } },
            last: { type: 'history' },
          },
        },
      },
    }),
  },
  'final states with outputs at each level': {
    events: [GO, BACK],
    machine: createMachine({
      context: { received: [] as unknown[] },
      initial: 'a',
      states: {
        a: {
          initial: 'x',
          states: {
            x: { on: { go: 'fine', back: 'bad' } },
            fine: {
              type: 'final',
              output: ({ context }: { context: { received: unknown[] } }) => context.received.length,
            },
            bad: { type: 'final', output: { reason: 'back' } },
          },
          onDone: {
            target: 'b',
            actions: assign({ received: ({ context, event }) => [...context.received, event.output] }),
          },
        },
        b: { on: { back: 'a', go: 'end' } },
        end: { type: 'final', output: 'this is for nobody' },
      },
      output: ({ context, event }) => ({ received: context.received, type: event.type }),
    }),
  },
  'wildcards, partial wildcards and forbidden events': {
    events: [
      { type: 'mouse.click' },
      { type: 'mouse.click.left' },
      { type: 'mouse' },
      { type: 'key.down' },
      { type: 'other' },
      GO,
    ],
    machine: createMachine({
      context: { received: [] as string[] },
      initial: 'a',
      on: { '*': { actions: records('root: any') }, 'mouse.*': { actions: records('root: mouse') } },
      states: {
        a: {
          on: {
            'mouse.click.*': { actions: records('clicks') },
            'key.down': {},
            'key.*': { actions: records('keys') },
            go: 'b',
          },
        },
        b: {
          on: { '*': { target: 'a', actions: records('any') }, other: undefined, 'mouse.click': undefined },
        },
      },
    }),
  },
  'multiple targets and targets by id': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      id: 'machine',
      type: 'parallel',
      states: {
        a: { initial: 'x', states: { x: {}, y: { id: 'ay' }, z: { on: { back: '#machine.b.z' } } } },
        b: { initial: 'x', states: { x: {}, y: {}, z: { on: { back: 'x' } } } },
      },
      on: { go: { target: ['#ay', '.b.y'] }, stop: { target: ['.a.z', '.b.x'] } },
    }),
  },
  'conflicting transitions in parallel regions': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: 'both',
      states: {
        both: {
          type: 'parallel',
          states: {
            a: {
              initial: 'x',
              states: { x: { on: { go: 'y', stop: '#out' } }, y: { on: { go: '#out', back: 'x' } } },
            },
            b: { initial: 'x', states: { x: { on: { go: '#far', stop: 'y' } }, y: { on: { go: 'x' } } } },
          },
        },
        out: { id: 'out', on: { back: 'both' } },
        far: { id: 'far', on: { back: 'both' } },
      },
    }),
  },
  'the order of eventless transitions in several regions': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { trail: '' },
      type: 'parallel',
      states: {
        late: {
          initial: 'x',
          states: {
            x: { on: { back: 'y' } },
            y: {
              initial: 'one',
              states: {
                one: {
                  always: {
                    guard: ({ context }) => context.trail.length % 3 === 1,
                    target: 'two',
                    actions: assign({ trail: ({ context }) => `${context.trail}l` }),
                  },
                },
                two: { on: { go: 'one' } },
              },
              on: { stop: 'x' },
            },
          },
        },
        early: {
          initial: 'x',
          states: {
            x: {
              always: {
                guard: ({ context }) => context.trail.length % 3 === 1,
                target: 'y',
                actions: assign({ trail: ({ context }) => `${context.trail}e` }),
              },
            },
            y: { on: { back: 'x' } },
          },
        },
      },
      on: { '*': { actions: assign({ trail: ({ context }) => `${context.trail}.`.slice(-20) }) } },
    }),
  },
  'tags, metadata and unusual state names': {
    events: [GO, BACK],
    machine: createMachine({
      initial: '1',
      meta: { whole: true },
      states: {
        '1': { tags: ['number', 'odd'], meta: { place: 1 }, on: { go: 'a b' } },
        'a b': {
          tags: 'spaced',
          initial: 'ü',
          states: { ü: { tags: 'deep', meta: 'text', on: { go: 'constructor' } }, constructor: {} },
          on: { back: { target: '1' } },
        },
      },
    }),
  },
  'actions on initial transitions, including with history and parallel states': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      initial: { target: 'a', actions: records('begins') },
      states: {
        a: {
          initial: { target: 'x', actions: records('a begins') },
          states: { x: { on: { go: 'y' } }, y: {}, last: { type: 'history' } },
          on: { stop: 'b' },
        },
        b: {
          type: 'parallel',
          states: {
            one: { initial: { target: 'x', actions: records('one begins') }, states: { x: {} } },
            two: { initial: { target: 'x', actions: records('two begins') }, states: { x: {} } },
          },
          on: { go: 'a.last', back: 'a' },
        },
      },
    }),
  },
  'a machine without states that raises a chain of events': {
    events: [GO, BACK],
    machine: createMachine({
      context: { steps: [] as string[] },
      entry: [raise({ type: 'first' }), raise({ type: 'second' }), records('in')],
      on: {
        first: {
          actions: [
            raise({ type: 'third' }),
            assign({ steps: ({ context }) => [...context.steps, 'first'] }),
          ],
        },
        second: { actions: assign({ steps: ({ context }) => [...context.steps, 'second'] }) },
        third: {
          actions: [assign({ steps: ({ context }) => [...context.steps, 'third'] }), emit({ type: 'third' })],
        },
        go: { actions: [raise({ type: 'first' }), raise({ type: 'second' })] },
        back: { actions: assign({ steps: [] }) },
      },
    }),
  },
  'routes to states by id': {
    events: [
      { type: 'xstate.route', to: '#cart' },
      { type: 'xstate.route', to: '#pay' },
      { type: 'xstate.route', to: '#none' },
      GO,
    ],
    machine: createMachine({
      context: { items: 0 },
      initial: 'home',
      on: { go: { actions: assign({ items: ({ context }) => context.items + 1 }) } },
      states: {
        home: { id: 'home', route: {} },
        cart: { id: 'cart', route: {}, exit: records('leaves the cart') },
        pay: { id: 'pay', route: { guard: ({ context }) => context.items > 1 } },
      },
    }),
  },
  'a transition loop that exceeds maxIterations': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      options: { maxIterations: 20 },
      initial: 'a',
      states: {
        a: { on: { go: 'b', back: { actions: assign({ count: ({ context }) => context.count + 1 }) } } },
        b: { always: { guard: ({ context }) => context.count > 2, target: 'c' }, on: { back: 'a' } },
        c: { always: 'b', entry: ({ self }) => note(self, 'c') },
      },
    }),
  },
};
