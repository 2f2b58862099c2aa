import { activeTrace, loadApi, type OpenTelemetry } from '../../../../support/tracing/open-telemetry.ts';
import type { TraceContext } from '../../../../support/tracing/span-context.ts';
import { ForwardedSpan } from './forwarded-span.ts';
import { registerThreadSdk } from './thread-sdk.ts';
import type { ActorSpan, SpanClock } from './types.ts';

const SCOPE = { name: 'synod' };
/** The values of `SpanKind`. */
const KINDS = { internal: 0, consumer: 4 } as const;

/** Starts the spans of an executor, and makes them active for user code. It does nothing until the first span. */
export class ExecutorTracing {
  readonly #clock: SpanClock;
  #api: OpenTelemetry | undefined;

  constructor(clock: SpanClock) {
    this.#clock = clock;
  }

  /** The trace of the asynchronous user code that is running. */
  get active(): TraceContext | undefined {
    return this.#api && activeTrace();
  }

  startSpan(
    name: string,
    kind: keyof typeof KINDS,
    parent: TraceContext,
    attributes: Record<string, string>,
  ): ActorSpan {
    if (this.#api === undefined) {
      this.#api = loadApi();
      if (this.#api !== undefined) registerThreadSdk(this.#api, this.#clock);
    }
    return new ForwardedSpan(this.#clock, SCOPE, name, parent, { kind: KINDS[kind], attributes });
  }

  /** Code without a span runs in an empty context, because it would inherit that of the actor that woke the executor. */
  run<Result>(span: ActorSpan | undefined, code: () => Result): Result {
    if (this.#api === undefined) return code();
    const { context, trace, ROOT_CONTEXT } = this.#api;
    return context.with(
      span === undefined ? ROOT_CONTEXT : trace.setSpan(ROOT_CONTEXT, span as ForwardedSpan),
      code,
    );
  }
}
