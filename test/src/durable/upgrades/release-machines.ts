// Runs under this release and earlier ones, so it imports only packages.

import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { StepContext, Steps } from 'synod/actor';
import * as api from 'synod/actor';
import { assign, createMachine } from 'xstate';

/** The stored data of earlier releases has these timers, so they must never become due. */
const CENTURY_MS = 100 * 365 * 86_400_000;

/** A release without functions exports an idle machine instead. */
const fromSteps: typeof api.fromSteps = Reflect.get(api, 'fromSteps') ?? (() => createMachine({}));

export const ledger = createMachine({
  context: { numbers: [] as number[] },
  initial: 'open',
  states: {
    open: {
      on: {
        add: { actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }) },
        end: 'closed',
      },
    },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.numbers,
});

export const collector = fromSteps(async ({ receive, step }: Steps) => {
  const numbers: number[] = [];
  for (;;) {
    const event = await receive('next', { type: ['add', 'end'] });
    if (event.type === 'end') return numbers;
    numbers.push(await step('keep', () => event.number));
  }
});

export const order = createMachine({
  initial: 'pending',
  states: {
    pending: { on: { end: 'cooling' }, after: { [CENTURY_MS]: 'expired' } },
    cooling: { after: { 10: 'approved' } },
    approved: { type: 'final' },
    expired: {},
  },
  output: () => 'approved',
});

export const approval = fromSteps(async ({ receive, sleep, step }: Steps) => {
  const result = await step('prepare', () => 'approved');
  await receive('decision', { type: 'end', timeoutMs: CENTURY_MS });
  await sleep('cooling', 10);
  return result;
});

export const queues = { work: {} };

export const declared = fromSteps(({ step }: Steps) => step('work', () => 'served', { queue: 'work' }));

/** An earlier release exports the equivalent function. */
export const plainJob = Reflect.has(api, 'fromJob')
  ? Reflect.get(api, 'fromJob')(() => 'served', { step: 'work', queue: 'work' })
  : declared;

/** Returns code that records its key in the file `KEYS`, and has a fault in a process with `BROKEN`. */
function recorded(name: string, fault?: () => unknown) {
  return ({ idempotencyKey }: StepContext): unknown => {
    appendFileSync(process.env.KEYS!, `${name} ${idempotencyKey}\n`);
    return process.env.BROKEN && fault?.();
  };
}

const rejects = () => Promise.reject(new Error('broken'));

export const fragile = fromSteps(({ step }: Steps) =>
  step('work', recorded('fragile', rejects), { attemptsMax: 1 }),
);

export const everything = fromSteps(async ({ self: { id }, step, sleep, receive, call, signal }: Steps) => {
  const run = (name: string, fault?: () => unknown, options?: object) =>
    step(name, recorded(`${id}/${name}`, fault), options);
  const limit = { limitName: id, concurrencyMax: 1 };
  const controller = new AbortController();
  try {
    void sleep('aborted', CENTURY_MS, { signal: controller.signal });
    const pending = [
      run('running', () => new Promise(() => {}), limit),
      run('queued', undefined, limit),
      run('backingOff', rejects, { attemptsMax: 1000, backOffMs: 500, backOffMsMax: 500 }),
      call('callee', 'approval', { id }),
    ];
    await run('handled', rejects, { attemptsMax: 1 }).catch(() => controller.abort());
    await run('done');
    if (id === 'failed') await call('fragile', 'fragile', { id });
    await Promise.all([...pending, receive('end', { type: 'end', timeoutMs: CENTURY_MS })]);
    return 'done';
  } catch (error) {
    if (!signal.aborted) throw error;
    return run('cleanup').then(() => 'cleaned up');
  }
});

/** Takes the path of its first execution only if a replay shows it the times of that execution, or later ones. */
export const numbered = fromSteps(async ({ step, receive }: Steps) => {
  const first = await step('first', (context) => [recorded('numbered/first')(context), Date.now()] as const);
  if (Date.now() >= first[1]) await step('second', recorded('numbered/second'));
  const number = `${crypto.randomUUID()}@${Date.now()}`;
  await receive('end', { type: 'end' });
  const reserved = await step('reserve', () => number);
  await receive('end', { type: 'end' });
  return reserved === number;
});

/** Its id is the duration of its step, which never ends in a process with `BROKEN`. `VERSION` stands for a change of its code. */
export const lengthy = fromSteps(
  Object.assign(
    ({ self, step }: Steps) => {
      const work = async (context: StepContext): Promise<number> => {
        await recorded('start', () => new Promise(() => {}))(context);
        await delay(Number(self.id));
        recorded('end')(context);
        return process.pid;
      };
      return step('work', work, { concurrencyMax: 8 });
    },
    { toString: () => `version ${process.env.VERSION}` },
  ),
);
