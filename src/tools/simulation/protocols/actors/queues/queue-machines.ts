// The machines module of runs with `queues`.

import type { AnyEventObject, EventObject } from 'xstate';
import { fromJob } from '../../../../../../machines/actor-system/api/steps/from-job.ts';
import { fromSteps, type Steps, type StepsLogic } from '../../../../../../machines/actor-system/index.ts';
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
