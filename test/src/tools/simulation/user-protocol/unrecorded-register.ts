import { defineProtocol } from 'synod/simulation';
import { definition } from './forgetful-register.ts';

/** Has a model, but its workload records no operation. */
export const protocol = defineProtocol({ ...definition, invariants: {}, model: 'register' });
