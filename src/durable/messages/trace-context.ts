import type { TraceContext } from '../../support/tracing/span-context.ts';
import { type Format, PLAIN, tupleOf } from './format.ts';

export const TRACE_CONTEXT: Format<TraceContext> = tupleOf({
  traceId: PLAIN,
  spanId: PLAIN,
  flags: PLAIN,
  state: PLAIN,
  isRemote: PLAIN,
});
