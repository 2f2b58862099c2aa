import type { Specimen } from '../side-by-side.ts';
import { ACTIONS } from './actions.ts';
import { SPECIMENS as FIRST } from './basics.ts';
import { MACHINES_IN_MACHINES } from './child-machines.ts';
import { DELAYS } from './delays.ts';
import { FAILURES } from './failures.ts';
import { GUARDS } from './guards.ts';
import { REFERENCES } from './references.ts';
import { STATES } from './states.ts';
import { WORK } from './work.ts';

export const SPECIMENS: Readonly<Record<string, Specimen>> = {
  ...FIRST,
  ...STATES,
  ...ACTIONS,
  ...GUARDS,
  ...DELAYS,
  ...MACHINES_IN_MACHINES,
  ...REFERENCES,
  ...WORK,
  ...FAILURES,
};
