import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fromSteps, type Steps } from 'synod/actor';
import { createMachine } from 'xstate';

const MONTH_MS = 30 * 86_400_000;

export const queues = {
  mail: { total: { concurrencyMax: 100 } },
  video: { concurrencyMax: 3, rate: { count: 100, perMs: 1000 }, perProcess: { concurrencyMax: 20 } },
};

/** Fails with `error` until the file `repair` exists. */
export const mail = fromSteps(
  ({ input: { error, repair = '' }, step }: Steps<{ error?: string; repair?: string }>) =>
    step(
      'smtp.send',
      () => {
        if (error !== undefined && !existsSync(repair)) throw new Error(error);
      },
      { queue: 'mail', attemptsMax: 1 },
    ),
);

export const campaign = fromSteps(({ call, sleep }: Steps) =>
  Promise.all([call('send', 'mail', { input: { error: 'full' } }), sleep('rest', MONTH_MS)]),
);

export const encode = fromSteps(({ input, step }: Steps<string>) =>
  step('encode', ({ signal }) => setTimeout(3_600_000, undefined, { signal }), {
    queue: 'video',
    key: input,
  }),
);

export const publish = fromSteps(({ self, call }: Steps) =>
  Promise.all(
    ['720p', '1080p'].map((size) => call('size', 'encode', { id: `${self.id}-${size}`, input: size })),
  ),
);

export const order = fromSteps(async ({ input, step, call, sleep, receive }: Steps<{ item: string }>) => {
  await step('reserve', () => setTimeout(120, input));
  await step(
    'charge',
    async ({ attempt }) => {
      await setTimeout(90);
      if (attempt < 3) throw 'the payment provider is busy';
      return { receipt: 'r-2041', cents: 4900 };
    },
    { backOffMs: () => 150 },
  );
  await call('receipt', 'mail', { input: {} });
  await Promise.all([
    step('preview', () => {}, { queue: 'video', key: 'busy' }),
    step('notify', () => Promise.reject(new Error('no route')), { backOffMs: () => MONTH_MS / 30 }),
    receive('delivered', { type: 'delivered' }),
    sleep('returns', MONTH_MS),
  ]);
});

export const batch = fromSteps(async ({ input, step }: Steps<number>) => {
  await Promise.all(Array.from({ length: input }, (_, id) => step('row', () => id, { id })));
  await step('report', () => Promise.reject(new Error('no space')), { attemptsMax: 1 });
});

export const ticket = createMachine({
  initial: 'open',
  states: {
    open: { on: { 'synod.cancel': 'closed', order: 'ordering' } },
    ordering: { invoke: { id: 'order', src: order, input: { item: 'lamp' } } },
    closed: { type: 'final' },
  },
});

/** Blocks its thread before its first step, until a file exists. */
export const blocking = fromSteps(async ({ input }: Steps<string>) => {
  while (!existsSync(input)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
});
