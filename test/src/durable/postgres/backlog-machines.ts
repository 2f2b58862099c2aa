import { createMachine } from 'xstate';
import { fromJob, fromSteps, type Steps } from '../../../../src/durable/logic/index.ts';

export const queues = {
  newsletters: { total: { concurrencyMax: 5 } },
  logins: { total: { concurrencyMax: 5 } },
  bookings: { concurrencyMax: 1 },
};

export const newsletter = fromJob(() => {}, { queue: 'newsletters' });
export const login = fromJob(() => 'sent', { queue: 'logins' });
export const booking = fromJob(() => 'booked', { queue: 'bookings' });

export const nap = fromSteps(async ({ sleep }: Steps) => {
  await sleep('nap', 20);
  return 'awake';
});

export const cart = createMachine({ on: { add: {} } });
