/* Needed by `3e78fdb7` and earlier releases, which store and report a paused actor as an active one. */
import { type Format, formatOf, type Layout, PLAIN, tupleOf } from '../format.ts';
import type { IndexStatus } from '../summary.ts';

/** The restart time in the stored record of a paused actor. */
export const PAUSED_RESTART_MS: number = 2 ** 52;

/** Like `tupleOf`, for a reply. A shard of 0.4.0 reports a paused actor as an active one with a flag. */
export function tupleWithStatusOf<Value extends { readonly status: IndexStatus }>(
  layout: Layout<NoInfer<Value>>,
): Format<Value> {
  type Flagged = Value & { readonly isPaused?: true };
  const { encode, decode } = tupleOf<Flagged>({ ...layout, isPaused: PLAIN } as Layout<Flagged>);
  return formatOf<Value, ReturnType<typeof encode>>(encode, (data) => {
    const { isPaused, ...value } = decode(data);
    return (isPaused ? { ...value, status: 'paused' } : value) as Value;
  });
}
