import { assign, createMachine } from 'xstate';
import { fromJob, fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';

const RELEASE = new URL(import.meta.url).searchParams.get('release');
export const DUE_MS = 30_000;

export const reminder = createMachine({
  initial: 'waiting',
  states: { waiting: { after: { [DUE_MS]: 'sent' } }, sent: {} },
});

export const tally = createMachine({
  context: { count: 0 },
  after: RELEASE === '2' ? { [DUE_MS]: {} } : {},
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

export const queues = {
  single: { concurrencyMax: 1 },
  bulk: { concurrencyMax: 5 },
  urgent: { concurrencyMax: 1 },
};

export const bulkJob = fromJob(() => {}, { queue: 'bulk' });
export const urgentJob = fromJob(() => 'done', { queue: 'urgent' });

/** The job with the input 0 keeps its permit. */
export const queued = fromSteps(({ input, step }: Steps<number>) =>
  step('work', () => input || new Promise<never>(() => {}), { queue: 'single' }),
);

export const threeSteps = fromSteps(async ({ input, step }: Steps<number>) => {
  let sum = input;
  for (const name of ['one', 'two', 'three']) sum = await step(name, async () => sum + 1);
  return sum;
});

export const stuck = fromSteps(async ({ step }: Steps<undefined>) => {
  await step('one', async () => 1);
  await step('two', () => new Promise<never>(() => {}));
});

export const lateCaller = fromSteps(async ({ sleep, call }: Steps<undefined>) => {
  await sleep('first', 2000);
  return call('callee', 'threeSteps', { id: 'callee', input: 0 });
});

export const starter = fromSteps(async ({ input, start }: Steps<number>) => {
  await Promise.all(Array.from({ length: input }, (_, id) => start('start', 'tally', { id: `${id}` })));
});
