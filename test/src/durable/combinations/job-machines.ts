/* The jobs that `Jobs` enqueues beside the trees. They are the same in all releases. */

import { once } from 'node:events';
import { createMachine, fromPromise } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { fromJob, fromSteps, type Steps, startActor } from '../../../../src/durable/logic/index.ts';
import { Ledger } from './ledger.ts';

const ENTRY_MS = 15;

function noteWork(id: string): void {
  const ledger = Ledger.current;
  ledger.check(!ledger.haltedJobs.has(id), 'a job that is halted before its start does no work', id);
  ledger.jobSteps.add(id);
}

export const letter = createMachine({
  initial: 'printing',
  states: {
    printing: {
      invoke: {
        src: fromPromise(async ({ input, signal }) => {
          noteWork(input);
          await once(signal, 'abort');
        }),
        input: ({ self }) => self.id,
      },
      on: { 'synod.cancel': 'cancelled' },
    },
    cancelled: { type: 'final' },
  },
});

/** Stays in memory until it is cancelled, so that the later ones of a campaign cannot start. */
export const mail = fromSteps(({ self, step }: Steps) =>
  step('render', async ({ signal }) => {
    noteWork(self.id);
    await once(signal, 'abort');
  }),
);

export const campaign = createMachine({
  entry: ({ self, event }) => {
    for (const id of event.input) startActor(self, id.split('-')[0], { id });
  },
});

export interface EntryInput {
  readonly key: string;
  readonly names: readonly string[];
}

export const entry = fromSteps(({ input: { key, names }, step }: Steps<EntryInput>) => {
  const { jobSteps, clock } = Ledger.current;
  const book = (name: string) => () => {
    jobSteps.add(name);
    return pause(clock, ENTRY_MS);
  };
  return Promise.all(names.map((name) => step(name, book(name), { queue: 'line', key })));
});

/** Like an `entry` with one name and the key `key`. */
export const booking = fromJob(
  ({ self }) => {
    const { jobSteps, clock } = Ledger.current;
    jobSteps.add(self.id);
    return pause(clock, ENTRY_MS);
  },
  { queue: 'line', key: 'key' },
);

export const alarm = fromSteps(async ({ self, step, sleep }: Steps) => {
  await sleep('wait', ENTRY_MS);
  await step('ring', () => void Ledger.current.jobSteps.add(self.id));
});

export const offer = fromSteps(({ input, self, step, sleep }: Steps<number>) => {
  const send = () => Ledger.current.check(false, 'a deadline precedes a later permit', self.id);
  return Promise.race([step('send', send, { queue: 'line' }), sleep('deadline', input)]);
});

/** A run of a schedule, which takes as many milliseconds as its input says. */
export const occurrence = fromJob<void, number>(({ self, input, idempotencyKey }) => {
  const { occurrences, clock } = Ledger.current;
  occurrences.push({ id: self.id, key: idempotencyKey, input, startMs: clock.now() });
  return pause(clock, input);
});

export const echo = fromSteps(({ input, step }: Steps<string>) =>
  step('echo', () => {
    Ledger.current.jobSteps.add(input);
    return input;
  }),
);
