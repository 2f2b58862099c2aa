import type { FixedBug } from './fixed-bug.ts';

export const FIXED_RAFT_BUGS: readonly FixedBug[] = [];
