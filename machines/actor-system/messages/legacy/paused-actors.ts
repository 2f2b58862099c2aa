/* Needed by `23aa630a` and earlier releases, which cannot pause actors. They may return in a rollback. */
import { type Format, formatOf, type Layout, PLAIN, tupleOf } from '../format.ts';
import { hasStatus, type IndexStatus, type SummaryFilter } from '../summary.ts';

/**
 * The restart time in the record of a paused actor. An earlier release waits for that restart: it stores events and
 * deletes the actor on request, but runs none of its code, and writes the time back unchanged.
 * It is stored data, and so must outlast the rest of this file.
 */
export const PAUSED_RESTART_MS: number = 2 ** 52;

/** Like `tupleOf`, for a reply. The clients of earlier releases read a paused actor as an active one. */
export function tupleWithStatusOf<Value extends { readonly status: IndexStatus }>(
  layout: Layout<NoInfer<Value>>,
): Format<Value> {
  type Flagged = Value & { readonly isPaused?: true };
  const { encode, decode } = tupleOf<Flagged>({ ...layout, isPaused: PLAIN } as Layout<Flagged>);
  return formatOf<Value, ReturnType<typeof encode>>(
    (value) => encode(value.status === 'paused' ? { ...value, status: 'active', isPaused: true } : value),
    (data) => {
      const { isPaused, ...value } = decode(data);
      return (isPaused ? { ...value, status: 'paused' } : value) as Value;
    },
  );
}

/** Filters a response by status again, because the shards of earlier releases ignore `isPaused`. */
export function withStatus<Item extends { readonly status: IndexStatus }>(
  items: readonly Item[],
  filter: SummaryFilter,
): Item[] {
  return items.filter(({ status }) => hasStatus(status, filter));
}
