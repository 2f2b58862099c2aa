// The machines module of runs with `queues`.

import type { AnyEventObject, AnyStateMachine, EventObject } from 'xstate';
import { setup } from '../../../../actors/xstate/library.ts';
import { fromSteps, type Steps, type StepsLogic, startActor } from '../../../durable/logic/index.ts';
import { fromJob } from '../../../durable/logic/steps/from-job.ts';
import { environmentsOf } from '../simulated-machines.ts';
import { type JobInput, LIMITS } from './jobs.ts';

export * from '../simulated-machines.ts';

export { DECLARED as queues } from './jobs.ts';

export const QUEUE_MACHINES_URL: string = import.meta.url;

export const queuedJob: StepsLogic<JobInput, EventObject, void> = fromSteps(
  ({ input: { run, id, queue, tenant, priority }, step }: Steps<JobInput, EventObject>) =>
    step(queue, () => environmentsOf(run).work(id), {
      ...(queue === 'ordered' || queue === 'limited' ? LIMITS[queue] : { queue }),
      key: tenant,
      priority,
    }),
);

/** On PostgreSQL, another member may run it. */
export const lendableJob: StepsLogic<JobInput, AnyEventObject, void> = fromJob<void, JobInput>(
  ({ input }) => environmentsOf(input.run).work(input.id),
  { queue: 'spread', key: ({ input }) => input.tenant, priority: ({ input }) => input.priority },
);

export const serialJob: StepsLogic<JobInput, AnyEventObject, void> = fromJob<void, JobInput>(
  ({ input }) => environmentsOf(input.run).work(input.id),
  { queue: 'serial', key: ({ input }) => input.tenant },
);

export const jobStarter: AnyStateMachine = setup({}).createMachine({
  entry: ({ self, event }) => {
    for (const input of event.input as JobInput[]) startActor(self, 'serialJob', { id: input.id, input });
  },
});
