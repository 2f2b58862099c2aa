import type { FixedBug } from './fixed-bug.ts';

export const FIXED_PAXOS_BUGS: readonly FixedBug[] = [];
