import { fromJob, fromSteps, type Job, type Steps, startActor } from 'synod/actor';
import { createMachine } from 'xstate';

export const queues = { serial: { concurrencyMax: 1 } };

/** All threads of a process share this clock. */
export const startTime = (): number => Number(process.hrtime.bigint() / 1000n);
const jobOfAccount = () =>
  fromJob((_: Job<string>) => startTime(), { queue: 'serial', key: ({ input }) => input });

export const debit = jobOfAccount();
export const credit = jobOfAccount();

export const audit = fromSteps(({ input: key, step }: Steps<string>) =>
  step('audit', startTime, { queue: 'serial', key }),
);

export const filler = fromJob(startTime);

export const starter = createMachine({
  entry: ({ self, event }) => {
    for (const { machine = 'debit', id, input } of event.input) startActor(self, machine, { id, input });
  },
});
