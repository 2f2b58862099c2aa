import { defineWorkload } from '../../../../src/applications/define-workload.ts';
import { bank } from './bank.ts';

export const workload = defineWorkload(bank, {
  operations: [{ type: 'add', amount: 3 }],
  invariants: { 'stays below ten': (state) => state.get('balance') < 10 },
});
