import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { threadId } from 'node:worker_threads';
import { idempotencyKey, reply } from 'synod/actor';
import { assign, type EventObject, emit, fromCallback, fromPromise, raise, setup, spawnChild } from 'xstate';
import { hang } from '../../hang.ts';
import { stepWallClock } from './step-wall-clock.ts';

/*
 * These machines record their side effects as lines in a file, which survives a crash of their thread. Tests
 * read the file with `linesOf` and unblock the machines with `release`, both in harness.ts.
 */

/** Appends a line to the file, and returns how many of its lines now start with the same word. */
function report(file: string, word: string, detail?: unknown): number {
  appendFileSync(file, detail === undefined ? `${word}\n` : `${word} ${detail}\n`);
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line.split(' ')[0] === word).length;
}

const isReleased = (file: string) => existsSync(`${file}.released`);

async function released(file: string): Promise<void> {
  while (!isReleased(file)) await sleep(5);
}

function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

const never = () => new Promise<never>(() => {});

/** Ways in which an action or a promise can disrupt its thread. */
const MISBEHAVIOURS = {
  throw: () => {
    throw new Error('the ledger is locked');
  },
  block: (file: string) => {
    while (!isReleased(file)) blockFor(5);
  },
  compute: () => blockFor(10),
  hang,
  exit: () => process.exit(1),
  exitOnce: (_: string, attempt: number) => {
    if (attempt === 1) process.exit(1);
  },
  pause: () => {
    // biome-ignore lint/suspicious/noDebugger: a test attaches a debugger that stops here.
    debugger;
  },
  rejectLater: (file: string) => {
    void released(file).then(() => Promise.reject(new Error('a forgotten await')));
  },
  throwLater: (file: string) => {
    void released(file).then(() =>
      setImmediate(() => {
        throw new Error('a late callback');
      }),
    );
  },
} satisfies Record<string, (file: string, attempt: number) => unknown>;

export interface Misbehaviour {
  readonly how: keyof typeof MISBEHAVIOURS;
  readonly file: string;
}

function misbehave({ how, file }: Misbehaviour): void {
  MISBEHAVIOURS[how](file, report(file, how));
}

export const ledger = setup({
  types: {
    context: {} as { entries: unknown[] },
    events: {} as
      | { type: 'add' | 'announce' | 'throwValue'; value: unknown }
      | { type: 'forward'; to: { send(event: EventObject): void }; event: EventObject }
      | ({ type: 'misbehave' } & Misbehaviour)
      | { type: 'addThread' | 'count' | 'finish' },
    emitted: {} as { type: 'announced'; value: unknown },
    output: {} as unknown[],
  },
}).createMachine({
  context: { entries: [] },
  initial: 'open',
  states: { open: { on: { finish: 'finished' } }, finished: { type: 'final' } },
  on: {
    add: { actions: assign({ entries: ({ context, event }) => [...context.entries, event.value] }) },
    addThread: { actions: assign({ entries: ({ context }) => [...context.entries, threadId] }) },
    announce: { actions: emit(({ event }) => ({ type: 'announced', value: event.value })) },
    count: { actions: ({ context, event }) => reply(event, context.entries.length) },
    forward: { actions: ({ event }) => event.to.send(event.event) },
    misbehave: {
      actions: [
        assign({ entries: ({ context, event }) => [...context.entries, event.how] }),
        ({ event }) => misbehave(event),
      ],
    },
    throwValue: {
      actions: ({ event }) => {
        throw event.value;
      },
    },
  },
  output: ({ context }) => context.entries,
});

// These export names collide with properties of Object.prototype, or with the separator between machine name
// and id.
export { ledger as constructor, ledger as __proto__, ledger as 'a/b', ledger as a };

/** Exercises transient states, a raised event and an event sent to itself. */
export const shipment = setup({}).createMachine({
  initial: 'ordered',
  states: {
    ordered: { on: { pay: 'paid' } },
    paid: { on: { pack: 'weighing' } },
    weighing: { always: { target: 'labelling', actions: raise({ type: 'labelled' }) } },
    labelling: { on: { labelled: 'packed' } },
    packed: { on: { ship: { target: 'shipped', actions: ({ self }) => self.send({ type: 'arrive' }) } } },
    shipped: { on: { arrive: 'arrived' } },
    arrived: { on: { sign: 'signed' } },
    signed: { type: 'final' },
  },
});

export interface TaskInput {
  readonly file: string;
  /** How the promise misbehaves: after its first `await`, or before it if `isImmediate` is set. */
  readonly how?: Misbehaviour['how'];
  readonly isImmediate?: boolean;
  /** The number of runs in which the promise rejects. */
  readonly rejections?: number;
  /** The number of runs in which the `onDone` action throws. */
  readonly throwsOnDone?: number;
}

const work = fromPromise<string, TaskInput>(async ({ input, self }) => {
  const { file, how, isImmediate, rejections = 0 } = input;
  const key = idempotencyKey(self);
  const attempt = report(file, 'key', key);
  if (!isImmediate) await sleep(0);
  if (how !== undefined) misbehave({ how, file });
  if (attempt <= rejections) throw { status: 402, message: 'insufficient funds' };
  await released(file);
  return key;
});

/** Runs one promise until its file is released. The output is the promise's idempotency key. */
export const task = setup({
  types: {
    input: {} as TaskInput,
    context: {} as TaskInput & { key?: string },
    output: {} as string | undefined,
  },
  actors: { work },
}).createMachine({
  context: ({ input }) => input,
  initial: 'working',
  states: {
    working: {
      invoke: {
        src: 'work',
        input: ({ context }) => context,
        onDone: {
          target: 'done',
          actions: [
            assign({ key: ({ event }) => event.output }),
            ({ context: { file, throwsOnDone = 0 } }) => {
              if (throwsOnDone > 0 && report(file, 'onDone') <= throwsOnDone) throw new Error('no receipt');
            },
          ],
        },
      },
      on: { again: { target: 'working', reenter: true }, throw: { actions: MISBEHAVIOURS.throw } },
    },
    done: { type: 'final' },
  },
  output: ({ context }) => context.key,
});

/** Spawns promises without ids. */
export const spawner = setup({
  types: { context: {} as { child?: unknown; keys: string[] } },
  actors: { work },
}).createMachine({
  context: { keys: [] },
  on: {
    spawn: { actions: assign({ child: ({ spawn, event }) => spawn('work', { input: event.input }) }) },
    spawnChild: { actions: spawnChild('work', { input: ({ event }) => event.input }) },
    'xstate.done.actor.*': {
      actions: assign({ keys: ({ context, event }) => [...context.keys, event.output] }),
    },
  },
});

/** Throws during its first `failures` initializations. */
export const starter = setup({
  types: { input: {} as { file: string; failures: number; name: string }, context: {} as { name: string } },
}).createMachine({
  context: ({ input: { file, failures, name } }) => {
    if (report(file, 'init', name) <= failures) throw new Error('no configuration');
    return { name };
  },
});

export interface TimerInput {
  readonly delayMs: number;
  readonly file?: string;
  /** Shifts the wall clock by this many hours immediately after the timer has started. */
  readonly stepHours?: number;
}

export const timer = setup({
  types: { input: {} as TimerInput, context: {} as TimerInput },
  delays: { delay: ({ context }) => context.delayMs },
}).createMachine({
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    waiting: {
      entry: ({ context: { stepHours } }) => {
        if (stepHours !== undefined) queueMicrotask(() => stepWallClock(stepHours));
      },
      after: { delay: 'fired' },
      on: { throw: { actions: MISBEHAVIOURS.throw } },
    },
    fired: { type: 'final', entry: ({ context: { file } }) => void (file && report(file, 'fired')) },
  },
});

/**
 * Holds one resource in a promise and another in a callback. Both are released asynchronously, but the
 * callback's cleanup hangs if `isStuck` is set.
 */
export const tenant = setup({
  types: {
    input: {} as { file: string; isStuck?: boolean },
    context: {} as { file: string; isStuck?: boolean },
  },
  actors: {
    request: fromPromise<void, { file: string }>(async ({ input: { file }, self, signal }) => {
      report(file, 'key', idempotencyKey(self));
      if (isReleased(file)) return;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await sleep(20);
      report(file, 'aborted');
      throw signal.reason;
    }),
    lock: fromCallback<EventObject, { file: string; isStuck?: boolean }>(({ input: { file, isStuck } }) => {
      report(file, 'locked');
      return () => {
        report(file, 'unlocking');
        setTimeout(() => report(file, 'unlocked'), isStuck ? 3_600_000 : 20);
      };
    }),
  },
}).createMachine({
  context: ({ input }) => input,
  initial: 'holding',
  states: {
    holding: {
      invoke: [
        { src: 'request', input: ({ context }) => context, onDone: 'done', onError: 'gaveUp' },
        { src: 'lock', input: ({ context }) => context },
      ],
    },
    gaveUp: { type: 'final' },
    done: { type: 'final' },
  },
});

/**
 * Has a large context and a promise that resolves only if its file was released before the promise started.
 */
export const upload = setup({
  types: { input: {} as { file: string; bytes: number }, context: {} as { file: string; body: string } },
  actors: {
    transfer: fromPromise<void, string>(async ({ input }) => (isReleased(input) ? undefined : never())),
  },
}).createMachine({
  context: ({ input: { file, bytes } }) => ({ file, body: 'x'.repeat(bytes) }),
  initial: 'sending',
  states: {
    sending: { invoke: { src: 'transfer', input: ({ context }) => context.file, onDone: 'sent' } },
    sent: { type: 'final', entry: ({ context }) => appendFileSync(context.file, 'sent\n') },
  },
});

export class Money {
  readonly #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  get cents(): number {
    return this.#cents;
  }

  toJSON(): string {
    return (this.#cents / 100).toFixed(2);
  }
}

export const codecs = {
  Money: {
    test: (value: unknown) => value instanceof Money,
    encode: (money: Money) => money.cents,
    decode: (cents: number) => new Money(cents),
  },
};

/** A class without a codec. */
export class Distance {
  readonly meters = 5;

  toJSON(): string {
    return `${this.meters} m`;
  }
}

/** Factories for values that the machine creates itself, because an event could not carry them unchanged. */
const FACTORIES = {
  function: () => () => 1,
  instance: () => new Distance(),
  symbol: () => Symbol('secret'),
  buffer: () => Buffer.from('c0ffee', 'hex'),
  money: () => new Money(250),
  validationError: () =>
    Object.assign(new Error('invalid user'), { errors: { email: { kind: 'required' } } }),
};

export const vault = setup({
  types: {
    context: {} as { values: Record<string, unknown>; text?: string },
    events: {} as
      | { type: 'put'; values: Record<string, unknown> }
      | { type: 'make'; kind: keyof typeof FACTORIES; name: string }
      | { type: 'use' },
  },
}).createMachine({
  context: { values: {} },
  on: {
    put: { actions: assign({ values: ({ context, event }) => ({ ...context.values, ...event.values }) }) },
    make: {
      actions: assign({
        values: ({ context, event }) => ({ ...context.values, [event.name]: FACTORIES[event.kind]() }),
      }),
    },
    // Records the values as the machine sees them. A snapshot decoded by the caller would not show that.
    use: {
      actions: assign({
        text: ({ context: { values } }) =>
          Object.values(values)
            .map((value) =>
              value instanceof Money ? `${value.cents} cents` : (value as Buffer).toString('hex'),
            )
            .join(', '),
      }),
    },
  },
});
