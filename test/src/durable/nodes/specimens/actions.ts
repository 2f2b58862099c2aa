import {
  assertEvent,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  forwardTo,
  fromTransition,
  log,
  raise,
  sendTo,
  setup,
} from 'xstate';
import { note, type Specimen } from '../side-by-side.ts';
import { BACK, eventWith, GO, records, STOP } from './events.ts';

/** Specimens for actions, individually and in combination. */
export const ACTIONS: Readonly<Record<string, Specimen>> = {
  'partial, full and parameterized assignments': {
    events: [GO, BACK, STOP, { type: 'add', by: 3 }],
    input: { start: 5 },
    machine: setup({
      types: {
        context: {} as { count: number; last?: string | undefined; list: number[] },
        events: {} as { type: 'go' | 'back' | 'stop' } | { type: 'add'; by: number },
        input: {} as { start: number },
      },
      actions: {
        add: assign(({ context }, { by }: { by: number }) => ({ count: context.count + by })),
        forget: assign({ last: undefined }),
      },
    }).createMachine({
      context: ({ input }) => ({ count: input.start, list: [] }),
      on: {
        go: { actions: [{ type: 'add', params: { by: 1 } }, assign({ last: ({ event }) => event.type })] },
        add: {
          actions: [
            { type: 'add', params: ({ event }) => ({ by: event.by }) },
            assign({ list: ({ context }) => [...context.list, context.count].slice(-5) }),
          ],
        },
        back: { actions: 'forget' },
        stop: { actions: assign({}) },
      },
    }),
  },
  'actions that return values or promises': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      on: {
        go: {
          actions: [
            ({ self }) => {
              note(self, 'returns');
              return { type: 'xstate.raise' };
            },
            async ({ self }) => note(self, 'a promise'),
            () => [1, 2],
            () => null,
            assign({ count: ({ context }) => context.count + 1 }),
          ],
        },
        back: { actions: [] },
      },
    }),
  },
  'every kind of enqueued action': {
    events: [GO, BACK, STOP],
    machine: setup({
      actors: {
        sum: fromTransition(
          (sum: number, event: { type: string }) => (event.type === 'add' ? sum + 1 : sum),
          0,
        ),
      },
      actions: {
        twice: enqueueActions(({ enqueue }, { text }: { text: string }) => {
          enqueue(records(text));
          enqueue(records(`${text} again`));
        }),
      },
      guards: {
        isOdd: ({ context }) => context.count % 2 === 1,
        isOver: ({ context }, { limit }: { limit: number }) => context.count > limit,
      },
    }).createMachine({
      context: { count: 0, raised: 0 },
      on: {
        go: {
          actions: enqueueActions(({ enqueue, check, context, event, self }) => {
            enqueue.assign({ count: context.count + 1 });
            enqueue(({ context: later }) => note(self, `${event.type} ${context.count} ${later.count}`));
            if (check('isOdd')) enqueue({ type: 'twice', params: { text: 'odd' } });
            if (check({ type: 'isOver', params: { limit: 2 } })) enqueue.raise({ type: 'raised' });
            if (check(({ context: now }) => now.count === 0)) enqueue.spawnChild('sum', { id: 'sum' });
            else enqueue.sendTo('sum', { type: 'add' });
            enqueue.emit(eventWith('counted', { count: context.count }));
            enqueue.raise({ type: 'raised' }, { delay: 20, id: 'later' });
          }),
        },
        back: { actions: enqueueActions(({ enqueue }) => enqueue.cancel('later')) },
        stop: {
          actions: enqueueActions(({ enqueue, context }) => {
            if (context.count === 0) return;
            enqueue.stopChild('sum');
            enqueue.assign({ count: 0 });
          }),
        },
        raised: { actions: assign({ raised: ({ context }) => context.raised + 1 }) },
      },
    }),
  },
  'delayed events that are raised again with the same id before they are due': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { rung: [] as string[] },
      on: {
        go: { actions: raise(eventWith('ring', { by: 'go' }), { delay: 40, id: 'one' }) },
        back: { actions: raise(eventWith('ring', { by: 'back' }), { delay: 15 }) },
        stop: {
          actions: [cancel(({ context }) => (context.rung.length > 3 ? 'none' : 'one')), cancel('none')],
        },
        ring: { actions: assign({ rung: ({ context, event }) => [...context.rung, event.by].slice(-6) }) },
      },
    }),
  },
  'named, computed and zero delays': {
    events: [GO, BACK, STOP],
    machine: setup({
      delays: { soon: 7, drawn: ({ context, event }) => context.ms + event.type.length, none: 0 },
    }).createMachine({
      context: { ms: 3, rung: 0 },
      on: {
        go: { actions: raise({ type: 'ring' }, { delay: 'soon' }) },
        back: { actions: raise({ type: 'ring' }, { delay: 'drawn' }) },
        stop: {
          actions: [raise({ type: 'ring' }, { delay: 'none' }), raise({ type: 'ring' }, { delay: () => 0 })],
        },
        ring: {
          actions: assign({
            rung: ({ context }) => context.rung + 1,
            ms: ({ context }) => (context.ms * 7) % 50,
          }),
        },
      },
    }),
  },
  'logs with labels and expressions': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { count: 0 },
      entry: log('begins'),
      on: {
        go: {
          actions: [
            log(({ context }) => context.count),
            assign({ count: ({ context }) => context.count + 1 }),
          ],
        },
        back: { actions: log(({ event }) => event.type, 'label') },
        stop: { actions: log() },
      },
    }),
  },
  'the order of emitted events': {
    events: [GO, BACK],
    machine: createMachine({
      context: { count: 0 },
      entry: emit({ type: 'before anybody listens' }),
      on: {
        go: {
          actions: [
            emit(({ context }) => ({ type: 'before', count: context.count })),
            assign({ count: ({ context }) => context.count + 1 }),
            emit(({ context }) => ({ type: 'after', count: context.count })),
            raise({ type: 'more' }),
          ],
        },
        more: { actions: emit({ type: 'more', data: { list: [1, { two: 2 }] } }) },
      },
    }),
  },
  assertEvent: {
    events: [GO, BACK, { type: 'foo.bar' }],
    machine: createMachine({
      context: { steps: 0 },
      initial: 'a',
      states: {
        a: {
          on: {
            go: { actions: ({ event }) => assertEvent(event, ['go', 'back']) },
            'foo.*': { actions: ({ event }) => assertEvent(event, 'foo.*') },
            back: { guard: ({ context }) => context.steps > 4, target: 'b' },
          },
        },
        b: { entry: ({ event }) => assertEvent(event, 'go') },
      },
      on: { back: { actions: assign({ steps: ({ context }) => context.steps + 1 }) } },
    }),
  },
  'implementations supplied with provide()': {
    events: [GO, BACK],
    machine: setup({
      actions: { say: records('not this one'), stay: records('stays') },
      guards: { may: () => false },
      delays: { pause: 1 },
      actors: { sum: fromTransition((sum: number) => sum, 0) },
    })
      .createMachine({
        initial: 'a',
        invoke: { src: 'sum', id: 'sum' },
        states: {
          a: { on: { go: { guard: 'may', target: 'b', actions: ['say', 'stay'] } } },
          b: { after: { pause: 'a' } },
        },
        on: { back: { actions: forwardTo('sum') } },
      })
      .provide({
        actions: { say: records('this one') },
        guards: { may: () => true },
        delays: { pause: 30 },
        actors: { sum: fromTransition((sum: number) => sum + 1, 10) },
      }),
  },
  'immediate and delayed events that a machine sends to itself': {
    events: [GO, BACK, STOP],
    machine: createMachine({
      context: { received: [] as string[] },
      on: {
        go: { actions: [sendTo(({ self }) => self, eventWith('echo', { by: 'go' })), records('first')] },
        back: { actions: ({ self }) => self.send(eventWith('echo', { by: 'back' })) },
        stop: {
          actions: sendTo(({ self }) => self, eventWith('echo', { by: 'stop' }), { delay: 25, id: 'echo' }),
        },
        echo: {
          actions: assign({ received: ({ context, event }) => [...context.received, event.by].slice(-5) }),
        },
      },
    }),
  },
};
