import { createMachine } from 'xstate';
import { fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';
import { environmentsOf } from '../../../../src/protocols/durable/simulated-machines.ts';

export { patient } from '../../../../src/protocols/durable/fleet/fleet-machines.ts';

export const MACHINES_URL: string = import.meta.url;

/** A function whose only step reports its start, and then waits forever. */
export const job = fromSteps(async ({ input, step }: Steps<{ run: string; id: string }>) => {
  await step('wait', () => {
    environmentsOf(input.run).record(input.id as never);
    return new Promise<void>(() => {});
  });
});

export const ticker = createMachine({
  initial: 'waiting',
  states: { waiting: { after: { 5000: { target: 'waiting', reenter: true } } } },
});
