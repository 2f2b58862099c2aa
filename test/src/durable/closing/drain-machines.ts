import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromSteps, type StepOptions, type Steps, withRetry } from 'synod/actor';
import { type AnyActorLogic, createMachine, fromCallback, fromPromise } from 'xstate';

interface Services {
  work(name: string): Promise<unknown>;
}

export const caller = fromSteps(({ self, call }: Steps) => call('job', 'job', { id: self.id }));

/** Blocks its thread until the file in its input is deleted. */
export const busy = fromSteps(({ input, step }: Steps<string>) =>
  step('block', () => {
    appendFileSync(`${input}.starts`, 'start\n');
    while (existsSync(input)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }),
);

export const job = fromSteps(async ({ input, self, step, services }: Steps<StepOptions | undefined>) => {
  for (const name of ['first', 'second'])
    await step(name, () => (services as Services).work(`${self.id} ${name}`), input);
});

/** Lasts longer than a drain waits for an actor that does nothing. */
const linger = () => sleep(700);
const invoking = (src: AnyActorLogic, onDone: string) => ({ invoke: { src, onDone } });

export const chart = createMachine({
  initial: 'promise',
  states: {
    promise: invoking(fromPromise(linger), 'attempt'),
    attempt: invoking(withRetry(fromPromise(linger)), 'function'),
    function: invoking(
      fromSteps(({ step }: Steps) => step('linger', linger)),
      'done',
    ),
    done: { type: 'final' },
  },
});

export const listener = createMachine({ invoke: { src: fromCallback(() => {}) } });

export const chartCaller = fromSteps(async ({ input, step, call, services }: Steps<string>) => {
  await step('first', () => (services as Services).work(`slow ${input} first`));
  await call('chart', input);
  return step('last', () => 'finished');
});

/** Blocks its thread when it is aborted. */
export const stubborn = fromSteps(({ step, services }: Steps) =>
  step('first', ({ signal }) => {
    signal.addEventListener('abort', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
    return (services as Services).work('slow first');
  }),
);
