/* fast-check with the seed of this run. By itself, it would take a new seed from the clock for each property. */
import * as fc from 'fast-check';
import { FIRST_SEED, useSeed } from './seeds.ts';

// Shrinking can outlast a test's time limit, and `test:fresh` would then report a hang instead of the failure.
fc.configureGlobal({ seed: FIRST_SEED, endOnFailure: process.env.SYNOD_DEADLINE !== undefined });
fc.installGlobalPlugin(fc.beforeEach(() => void useSeed()));

export default fc;
