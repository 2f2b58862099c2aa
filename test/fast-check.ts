/* fast-check with the seed of this run. By itself, it would take a new seed from the clock for each property. */
import * as fc from 'fast-check';
import { FIRST_SEED, useSeed } from './seeds.ts';

fc.configureGlobal({ seed: FIRST_SEED });
fc.installGlobalPlugin(fc.beforeEach(() => void useSeed()));

export default fc;
