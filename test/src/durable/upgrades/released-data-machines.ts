import { appendFileSync } from 'node:fs';
import { idempotencyKey, type RemoteActor, watch } from 'synod/actor';
import {
  type AnyActorRef,
  assign,
  type EventObject,
  fromCallback,
  fromPromise,
  sendTo,
  setup,
  spawnChild,
} from 'xstate';

/*
 * The machines whose snapshots are stored in the data folders in released-data/. Their states, child ids and
 * logic names must not change.
 */

/** The file in which the machines record their progress. Set only by write-released-data.ts. */
const PROGRESS = process.env.SYNOD_FORMER_DATA_PROGRESS;
/** Recorded with each event, so that a test can check which release processed it. */
const RELEASE = PROGRESS === undefined ? 'new' : 'old';
const HOUR_MS = 3_600_000;

function report(...words: string[]): void {
  if (PROGRESS !== undefined) appendFileSync(PROGRESS, `${words.join(' ')}\n`);
}

/** Blocks the thread under the old release, so that later inputs stay unprocessed. */
function block(ms = Number.POSITIVE_INFINITY): void {
  report('blocked', String(ms));
  if (PROGRESS !== undefined) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Replaces the stack trace, which would otherwise leak local paths into the data folders. */
function withoutStack<Thrown extends Error>(error: Thrown): Thrown {
  return Object.assign(error, { stack: `${error.name}: ${error.message}` });
}

export const recorder = setup({
  types: {
    input: {} as { peer?: RemoteActor } | undefined,
    context: {} as { log: string[]; peer: RemoteActor | undefined },
    events: {} as
      | { type: 'record' | 'forward'; text: string }
      | { type: 'block' | 'finish' | 'throw' }
      | { type: 'meet'; peer: RemoteActor },
    output: {} as string[],
  },
}).createMachine({
  context: ({ input }) => ({ log: [], peer: input?.peer }),
  initial: 'open',
  states: { open: { on: { finish: 'finished' } }, finished: { type: 'final' } },
  on: {
    record: {
      actions: assign({ log: ({ context, event }) => [...context.log, `${event.text} ${RELEASE}`] }),
    },
    meet: { actions: assign({ peer: ({ event }) => event.peer }) },
    forward: { actions: ({ context, event }) => context.peer?.send({ type: 'record', text: event.text }) },
    block: { actions: () => block() },
    throw: {
      actions: () => {
        throw withoutStack(new RangeError('out of stock'));
      },
    },
  },
  output: ({ context }) => context.log,
});

interface Payment {
  readonly label: string;
  readonly key: string;
}

/** A promise that never settles under the old release. */
const pay = fromPromise<Payment, string>(({ input: label, self }) => {
  const key = idempotencyKey(self);
  report('key', label, key);
  return PROGRESS === undefined ? Promise.resolve({ label, key }) : new Promise(() => {});
});

const echo = fromCallback<EventObject>(({ receive, sendBack }) =>
  receive(() => sendBack({ type: 'echoed' })),
);

const department = setup({
  types: { context: {} as { count: number; payment?: Payment } },
  actors: { pay },
}).createMachine({
  context: { count: 0 },
  invoke: {
    src: 'pay',
    input: 'nested',
    onDone: { actions: assign({ payment: ({ event }) => event.output }) },
  },
  on: {
    count: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    report: {
      actions: sendTo(
        ({ self }) => self._parent!,
        ({ context }) => ({ type: 'reported', ...context }),
      ),
    },
  },
});

/** Has one child of each kind. */
export const company = setup({
  types: {
    context: {} as {
      payments: Payment[];
      echoes: number;
      department: AnyActorRef;
      spawned?: AnyActorRef;
      report?: { count: number; payment?: Payment };
    },
  },
  actors: { pay, echo, department },
}).createMachine({
  context: ({ spawn }) => ({
    payments: [],
    echoes: 0,
    department: spawn('department', { id: 'department' }),
  }),
  invoke: [
    { src: 'pay', id: 'named', input: 'named' },
    { src: 'pay', input: 'invoked' },
    { src: 'echo', id: 'echo' },
  ],
  on: {
    hire: {
      actions: [
        assign({ spawned: ({ spawn, event }) => spawn('pay', { input: `spawn-${event.round}` }) }),
        spawnChild('pay', { input: ({ event }) => `spawnChild-${event.round}` }),
      ],
    },
    payAgain: { actions: spawnChild('pay', { id: 'named', input: 'named-again' }) },
    echo: { actions: sendTo('echo', { type: 'echo' }) },
    echoed: { actions: assign({ echoes: ({ context }) => context.echoes + 1 }) },
    count: { actions: sendTo(({ context }) => context.department, { type: 'count' }) },
    report: { actions: sendTo(({ context }) => context.department, { type: 'report' }) },
    reported: { actions: assign({ report: ({ event: { count, payment } }) => ({ count, payment }) }) },
    'xstate.done.actor.*': {
      actions: assign({ payments: ({ context, event }) => [...context.payments, event.output] }),
    },
  },
});

let settle = () => {};

/** Invokes a promise whose result is on disk, but not yet processed, when the old release is killed. */
export const courier = setup({
  types: { context: {} as { results: string[] } },
  actors: {
    deliver: fromPromise<string>(
      () =>
        new Promise((resolve) => {
          settle = () => resolve(`resolved ${RELEASE}`);
        }),
    ),
  },
}).createMachine({
  context: { results: [] },
  invoke: {
    src: 'deliver',
    onDone: {
      actions: [
        () => block(),
        assign({
          results: ({ context, event }) => [...context.results, `${event.output}, processed ${RELEASE}`],
        }),
      ],
    },
  },
  // Blocking lets the writer's last calls queue up, so that they are flushed together with the result.
  on: { settle: { actions: [() => settle(), () => block(500)] } },
});

/**
 * Notifies its peer when the delay fires, so that a test can observe the delay without loading this actor.
 */
export const reminder = setup({
  types: { input: {} as { peer: RemoteActor }, context: {} as { peer: RemoteActor; fired: string[] } },
}).createMachine({
  context: ({ input }) => ({ peer: input.peer, fired: [] }),
  after: {
    [HOUR_MS]: {
      actions: [
        assign({ fired: ({ context }) => [...context.fired, 'hour'] }),
        ({ context }) => context.peer.send({ type: 'record', text: 'reminder' }),
      ],
    },
    [200 * 365 * 24 * HOUR_MS]: {
      actions: assign({ fired: ({ context }) => [...context.fired, 'centuries'] }),
    },
  },
});

export const observer = setup({ types: { context: {} as { ends: string[] } } }).createMachine({
  context: { ends: [] },
  on: {
    watch: { actions: ({ self, event }) => watch(self, event.other) },
    'xstate.done.actor.*': {
      actions: assign({
        ends: ({ context, event }) => [...context.ends, `${event.actor.id}: ${event.output}`],
      }),
    },
  },
});

export const richValues = () => ({
  map: new Map<unknown, unknown>([
    ['a', 1],
    [2, new Set(['b'])],
  ]),
  date: new Date(86_400_000),
  big: 2n ** 70n,
  buffer: Buffer.from('00ff10', 'hex'),
  error: withoutStack(Object.assign(new TypeError('bad card'), { code: 'E_CARD' })),
});

export const archive = setup({
  types: { context: {} as ReturnType<typeof richValues> & { touches: number } },
}).createMachine({
  context: () => ({ ...richValues(), touches: 0 }),
  on: { touch: { actions: assign({ touches: ({ context }) => context.touches + 1 }) } },
});

/** Produces a context that the old release could write but not read. */
export const form = setup({
  types: { context: {} as { error?: Error & { errors: unknown }; touches: number } },
}).createMachine({
  context: { touches: 0 },
  on: {
    validate: {
      actions: assign({
        error: () => withoutStack(Object.assign(new Error('invalid'), { errors: { email: 'is required' } })),
      }),
    },
    touch: { actions: assign({ touches: ({ context }) => context.touches + 1 }) },
  },
});
