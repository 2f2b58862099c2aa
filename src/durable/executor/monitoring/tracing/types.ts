import type { Clock } from '../../../../../actors/core/world.ts';
import type { TraceContext } from '../../../../support/tracing/span-context.ts';

// Public declarations reach these types, so they must not refer to the optional OpenTelemetry package.

export interface SpanClock {
  readonly clock: Pick<Clock, 'now'>;
  readonly timeMs: () => number;
}

/** The span of a macrostep or an invocation. Calls after `end` have no effect. */
export interface ActorSpan {
  readonly context: TraceContext;
  setAttribute(key: string, value: string | number): this;
  fail(thrown: unknown): void;
  end(): void;
}
