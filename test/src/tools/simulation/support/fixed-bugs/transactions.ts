import type { FixedBug } from './fixed-bug.ts';

export const FIXED_TRANSACTION_BUGS: readonly FixedBug[] = [];
