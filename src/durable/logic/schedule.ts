/** What an executor needs to know about a delay that `cron` has created. */
export interface Schedule {
  /** The expression and the time zone. */
  readonly name: string;
  /** Returns the time of the first occurrence after a time. */
  readonly nextMs: (afterMs: number) => number;
}

/** All copies of this module share the symbol, because a TypeScript loader can give user machines a separate copy. */
export const SCHEDULE: unique symbol = Symbol.for('synod.schedule');

/** While a deploy computes a delay, its `self` has under this key the time after which an occurrence counts. */
export const OCCURS_AFTER: unique symbol = Symbol.for('synod.occursAfter');

/** Returns the schedule of a delay, or undefined if `cron` has not created the delay. */
export function scheduleOf(delay: unknown): Schedule | undefined {
  return (delay as { readonly [SCHEDULE]?: Schedule } | undefined)?.[SCHEDULE];
}
