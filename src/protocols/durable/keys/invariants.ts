import type { ActorInvariant } from '../invariants/invariant.ts';
import type { Sale } from './key-machines.ts';

/** The calls with one idempotency key. */
export interface KeyUse {
  readonly key: string;
  /** The log of the actor. */
  readonly log: readonly Sale[];
  /** `outcome` is the position that the machine has responded with, or says what has happened instead. */
  readonly calls: readonly { readonly variant: number; readonly outcome: number | 'sent' | 'conflict' }[];
  /** Whether the calls have taken so long that the key may have expired between them. */
  readonly mayHaveExpired: boolean;
}

const takesEffectOnce: ActorInvariant<KeyUse> = {
  name: 'A key takes effect once',
  *violations({ key, log, mayHaveExpired }) {
    const { length } = log.filter((sale) => sale.key === key);
    if (length === 0 || (length > 1 && !mayHaveExpired)) yield `${key} has taken effect ${length} times`;
  },
};

const repeatsFirstOutcome: ActorInvariant<KeyUse> = {
  name: 'A repeated call gets the first outcome',
  *violations({ key, log, calls, mayHaveExpired }) {
    const position = log.findIndex((sale) => sale.key === key);
    const first = log[position]!;
    for (const { variant, outcome } of mayHaveExpired ? [] : calls) {
      const expected = variant !== first.variant ? 'conflict' : first.type === 'sent' ? 'sent' : position;
      if (outcome !== expected) yield `a call with ${key} has received ${outcome} instead of ${expected}`;
    }
  },
};

export const KEY_INVARIANTS: readonly ActorInvariant<KeyUse>[] = [takesEffectOnce, repeatsFirstOutcome];
