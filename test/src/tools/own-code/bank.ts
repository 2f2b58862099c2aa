import { defineApplication } from '../../../../src/applications/define-application.ts';
import { defineWorkload } from '../../../../src/applications/define-workload.ts';

/** The simulator has an application of this name too. */
export const bank = defineApplication<Record<string, number>>()({
  name: 'ledger',
  module: import.meta.url,
  version: '1',
  operations: {
    add({ amount }: { amount: number }, state) {
      const balance = (state.get('balance') ?? 0) + amount;
      if (balance < 0) throw Object.assign(new Error('too low'), { code: 'NO_FUNDS', data: { balance } });
      state.put('balance', balance);
      return balance;
    },
    touch() {},
    stumble() {
      throw new Error('no code');
    },
  },
  queries: { total: (_: object, state) => state.get('balance') ?? 0 },
  check(operation) {
    if ((operation as { amount?: number }).amount === 0)
      throw Object.assign(new Error('zero'), { code: 'ZERO' });
  },
});

export const workload = defineWorkload(bank, {
  operations: [{ type: 'add', amount: 3 }, (random) => ({ type: 'add', amount: -random.integer(1, 9) })],
  queries: [{ type: 'total' }],
  invariants: { 'no overdraft': (state) => state.get('balance') >= 0 },
});
