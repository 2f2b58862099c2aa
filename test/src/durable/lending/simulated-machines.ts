/* The query of this module's URL names the release and the node, and has the options of the jobs and their queues. */
import { createMachine } from 'xstate';
import { fromJob, fromSteps, type Job, type Steps } from '../../../../src/durable/logic/index.ts';
import { Fleet, type Work } from '../closing/fleet.ts';

export { inbox } from '../closing/move-machines.ts';

const query = new URL(import.meta.url).searchParams;
const NODE = query.get('node')!;
const { job, queue } = JSON.parse(query.get('code') ?? '{}');

export interface JobInput extends Work {
  readonly key?: string;
  readonly priority?: number;
}

/** Each of the three shards coordinates one of them. */
export const queues = Object.fromEntries([...'abcd'].map((name) => [name, { ...queue }]));

export const [a, b, c, d] = Object.keys(queues).map((name) =>
  fromJob(
    (context: Job<JobInput>) =>
      Fleet.current.attempt(context.self.id, NODE, context.input, context, () => {}),
    {
      queue: name,
      key: ({ input }) => input.key ?? '',
      priority: ({ input }) => input.priority ?? 0,
      ...job,
    },
  ),
);

export const migrations = Object.fromEntries(
  (job?.version ? Object.keys(queues) : []).map((name) => [name, (snapshot: unknown) => snapshot]),
);

export const stepper = fromSteps(({ input, self, step }: Steps<Work>) =>
  step('work', (context) => Fleet.current.attempt(self.id, NODE, input, context, () => {}), { queue: 'a' }),
);

export const caller = fromSteps(({ input, call }: Steps<Work>) => call('work', 'a', { input }));

export const invoker = createMachine({ invoke: { src: a!, input: ({ event }) => event.input } });
