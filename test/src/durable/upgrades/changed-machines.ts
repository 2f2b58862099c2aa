import { createMachine } from 'xstate';

export const ticket = createMachine({
  version: '2',
  initial: 'paid',
  states: { paid: { on: { use: 'used' } }, used: {} },
});
export const coat = createMachine({
  version: '2',
  initial: 'away',
  states: { away: { on: { go: 'given' } }, given: {} },
});

export const hat = createMachine({
  version: '2',
  initial: 'on',
  states: { on: { initial: 'table', states: { table: {} } } },
});

export const migrations = {
  ticket: (snapshot: object, version: string | undefined) =>
    version === '1' ? { ...snapshot, value: 'paid' } : snapshot,
};
