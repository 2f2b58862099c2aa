import type { Operation } from './operations.ts';

/**
 * The W3C trace context of a span. It is stored with operations and snapshots.
 *
 * `isRemote` marks a context that came from outside the application, with no span of the application in between.
 * No sampler has seen it yet, so Synod's spans pass the mark on, and the sampler keeps or drops them together.
 */
export type TraceContext = readonly [
  traceId: string,
  spanId: string,
  flags: number,
  state?: string,
  isRemote?: true,
];

/** The context has this position in every operation, where earlier releases ignore it. */
const TRACE_INDEX = 7;

/** Returns the context of the span that caused an operation, if the operation is part of a trace. */
export function traceOf(operation: Operation): TraceContext | undefined {
  return (operation as readonly unknown[])[TRACE_INDEX] as TraceContext | undefined;
}

/** Returns a copy of an operation that carries a trace context, or the operation itself if there is none. */
export function withTrace<Op extends Operation>(operation: Op, trace: TraceContext | undefined): Op {
  if (trace === undefined) return operation;
  const fields: readonly unknown[] = operation;
  const length = Math.max(fields.length, TRACE_INDEX + 1);
  return Array.from({ length }, (_, index) =>
    index === TRACE_INDEX ? trace : fields[index],
  ) as unknown as Op;
}
