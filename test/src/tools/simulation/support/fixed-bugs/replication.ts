import type { FixedBug } from './fixed-bug.ts';

export const FIXED_REPLICATION_BUGS: readonly FixedBug[] = [];
