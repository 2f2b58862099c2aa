import { setup } from 'xstate';
import { cron } from '../../../../src/durable/logic/cron.ts';

const HOUR_MS = 3_600_000;

const reminder = setup({ delays: { patience: 2 * HOUR_MS } }).createMachine({
  initial: 'approval',
  states: { approval: { after: { patience: {} } } },
});

export const review = setup({
  actors: { reminder },
  delays: {
    patience: 1,
    computed: () => 5 * HOUR_MS,
    yearly: cron('0 2 1 1 *', { timeZone: 'Europe/Berlin' }),
  },
}).createMachine({
  initial: 'approval',
  after: { [HOUR_MS]: {} },
  states: {
    approval: {
      invoke: { id: 'reminder', src: 'reminder' },
      after: { patience: {}, computed: {}, yearly: {} },
    },
  },
});

export const provide = () => ({ review: { delays: { patience: 72 * HOUR_MS } } });
