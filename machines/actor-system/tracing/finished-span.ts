import type { Attributes, SpanKind, SpanStatus, TimeInput } from '@opentelemetry/api';
import type { TraceContext } from '../trace-context.ts';
import { isRegistered, loadApi, toSpanContext } from './open-telemetry.ts';

/** A span as plain data, which can be passed to another thread. */
export interface FinishedSpan {
  readonly scope: readonly [name: string, version?: string | undefined];
  readonly parent: TraceContext;
  readonly spanId: string;
  readonly kind: SpanKind;
  readonly startTime: TimeInput;
  readonly attributes: Attributes;
  readonly events: (readonly [name: string, attributes: Attributes | undefined, time: TimeInput])[];
  readonly links: (readonly [target: TraceContext, attributes: Attributes | undefined])[];
  name: string;
  status?: SpanStatus;
  endTime?: TimeInput;
}

/** Records a span with the SDK of this thread, if it has one. */
export function exportSpan(finished: FinishedSpan): void {
  const api = isRegistered('trace') ? loadApi() : undefined;
  if (api === undefined) return;
  const { scope, parent, spanId, name, kind, startTime, attributes, events, status, endTime } = finished;
  const links = finished.links.map(([target, attributes = {}]) => ({
    context: toSpanContext(target),
    attributes,
  }));
  const context = api.trace.setSpanContext(api.ROOT_CONTEXT, { ...toSpanContext(parent), isRemote: true });
  const span = api.trace.getTracer(...scope).startSpan(name, { kind, startTime, attributes, links }, context);
  if (!span.isRecording()) return;
  // Stored events and outgoing requests already refer to this id, and the API has no way to choose one. The SDK
  // exports the object that `spanContext` returns.
  Reflect.set(span.spanContext(), 'spanId', spanId);
  for (const event of events) span.addEvent(...event);
  if (status !== undefined) span.setStatus(status);
  span.end(endTime);
}
