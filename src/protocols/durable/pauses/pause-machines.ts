// The machines module of runs with `pauses`.
import { assign, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { attemptOf, withRetry } from '../../../durable/logic/index.ts';
import { environmentsOf } from '../simulated-machines.ts';
import type { Chore, ClerkContext, ClerkInput, Job } from './clerk-types.ts';

export * from '../simulated-machines.ts';

export const PAUSE_MACHINES_URL: string = import.meta.url;

function step(context: ClerkContext, id: number, jobs: ClerkContext['jobs'], end?: object): ClerkContext {
  const { clock, clerks } = environmentsOf(context.run);
  const entry = { id, atMs: clock.now(), isEnd: end !== undefined, run: end && Reflect.get(end, 'output') };
  const next = { ...context, log: [...context.log, entry], jobs: { ...context.jobs, ...jobs } };
  clerks().noteStep(next);
  return next;
}

const work = (job: Job) =>
  fromPromise<number, ClerkContext>(({ input: { run, incarnation, jobs }, self, signal }) =>
    environmentsOf(run).clerks().work(incarnation, jobs[job]!, attemptOf(self), signal),
  );

function regionOf(job: Job) {
  const end = { target: 'idle', actions: { type: 'end', params: job } } as const;
  const input = ({ context }: { context: ClerkContext }) => context;
  const busy = job === 'delay' ? { after: { job: end } } : { invoke: { src: job, input, onDone: end } };
  return { initial: 'idle', states: { idle: { on: { [job]: { target: 'busy', actions: 'begin' } } }, busy } };
}

/** Logs its transitions, and runs up to one delay, one plain promise and one promise with retries at a time. */
export const clerk: Statechart<ClerkContext, Chore, ClerkInput> = setup({
  types: {} as { context: ClerkContext; input: ClerkInput; events: Chore },
  actors: {
    promise: work('promise'),
    attempt: withRetry(work('attempt'), { attemptsMax: 3, backOffMs: 30, concurrencyMax: 1 }),
  },
  actions: {
    note: assign(({ context, event }) => step(context, event.id, {})),
    begin: assign(({ context, event }) => step(context, event.id, { [event.type]: event })),
    end: assign(({ context, event }, job: Job) =>
      step(context, context.jobs[job]!.id, { [job]: undefined }, event),
    ),
  },
  delays: { job: ({ context }) => context.jobs.delay!.ms },
}).createMachine({
  id: 'clerk',
  context: ({ input }) => ({ ...input, log: [], jobs: {} }),
  type: 'parallel',
  on: Object.fromEntries(
    ['note', 'throw', 'delay', 'promise', 'attempt'].map((type) => [type, { actions: 'note' }]),
  ),
  states: { delay: regionOf('delay'), promise: regionOf('promise'), attempt: regionOf('attempt') },
});
