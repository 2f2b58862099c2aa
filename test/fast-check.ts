/* fast-check with the seed of this run. By itself, it would take a new seed from the clock for each property. */
import fc from 'fast-check';
import { FIRST_SEED, useSeed } from './seeds.ts';

fc.configureGlobal({ seed: FIRST_SEED, beforeEach: () => void useSeed() });

export default fc;
