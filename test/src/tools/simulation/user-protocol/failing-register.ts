import { defineProtocol } from 'synod/simulation';
import { definition } from './forgetful-register.ts';

/** Records every operation as failed. */
export const protocol = defineProtocol({
  ...definition,
  invariants: {},
  model: 'register',
  workload: async ({ invoke }) => invoke({ f: 'read' })('fail'),
});
