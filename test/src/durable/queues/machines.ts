import { once } from 'node:events';
import { fromSteps, type Steps, startActor } from 'synod/actor';
import { createMachine } from 'xstate';

const DAILY = { rate: { count: 1, perMs: 86_400_000 }, total: { concurrencyMax: 5 } };

export const queues = { mail: { total: { concurrencyMax: 1 } }, daily: DAILY };

export const mail = fromSteps(({ step }: Steps) => step('send', () => 'sent', { queue: 'mail' }));

export const digest = fromSteps(({ input: key, step }: Steps<string>) =>
  Promise.all([
    step('declared', () => {}, { queue: 'daily', key }),
    step('inline', () => {}, { ...DAILY, key }),
  ]),
);

/** Stays in memory until it is cancelled, which keeps a backlog from starting. */
export const report = fromSteps(({ step }: Steps) =>
  step('render', ({ signal }) => once(signal, 'abort').then(() => {})),
);

export const reports = createMachine({
  entry: ({ self, event }) => {
    for (const id of event.input) startActor(self, 'report', { id });
  },
});

export const echo = fromSteps(({ input, step }: Steps<number>) => step('echo', () => input));
