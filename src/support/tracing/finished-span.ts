import type { Attributes, Span, SpanKind, SpanStatus, TimeInput, TracerProvider } from '@opentelemetry/api';
import { isRegistered, loadApi, toSpanContext } from './open-telemetry.ts';
import type { TraceContext } from './span-context.ts';

/** A span as plain data, which can be passed to another thread. */
export interface FinishedSpan {
  readonly scope: { readonly name: string; readonly version?: string | undefined };
  readonly parent: TraceContext;
  readonly spanId: string;
  readonly kind: SpanKind;
  readonly startTime: TimeInput;
  readonly attributes: Attributes;
  readonly events: { readonly name: string; readonly attributes?: Attributes; readonly time: TimeInput }[];
  readonly links: { readonly target: TraceContext; readonly attributes: Attributes | undefined }[];
  name: string;
  status?: SpanStatus;
  endTime?: TimeInput;
}

/** The parent of the span that probes a provider. It is sampled, because unrecorded spans may be of another class. */
const PROBE: TraceContext = { traceId: '5'.repeat(32), spanId: '5'.repeat(16), flags: 1 };

const probed = new WeakMap<TracerProvider, boolean>();

/**
 * Returns whether the SDK of this thread exports spans with the ids that Synod chooses. True if there is no SDK,
 * because another process may then export the spans of the same trace.
 */
export function acceptsSpanIds(): boolean {
  const api = isRegistered('trace') ? loadApi() : undefined;
  if (api === undefined) return true;
  const provider = api.trace.getTracerProvider();
  if (!probed.has(provider)) {
    const context = api.trace.setSpanContext(api.ROOT_CONTEXT, toSpanContext(PROBE));
    try {
      // The span never ends, so it is not exported.
      probed.set(
        provider,
        setSpanId(provider.getTracer('synod').startSpan('probe', {}, context), '6'.repeat(16)),
      );
    } catch {
      // A span processor that throws must not fail the system.
      probed.set(provider, false);
    }
  }
  return probed.get(provider)!;
}

/**
 * The API has no way to choose the id of a span. OpenTelemetry's SDK exports the object that `spanContext` returns,
 * but other providers return a copy or a read-only view. Returns whether the id has changed.
 */
function setSpanId(span: Span, spanId: string): boolean {
  Reflect.set(span.spanContext(), 'spanId', spanId);
  return span.spanContext().spanId === spanId;
}

/** Records a span with the SDK of this thread, if it has one. */
export function exportSpan(finished: FinishedSpan): void {
  const api = isRegistered('trace') ? loadApi() : undefined;
  if (api === undefined) return;
  const { scope, parent, spanId, name, kind, startTime, attributes, events, status, endTime } = finished;
  const links = finished.links.map(({ target, attributes = {} }) => ({
    context: toSpanContext(target),
    attributes,
  }));
  const context = api.trace.setSpanContext(api.ROOT_CONTEXT, toSpanContext(parent));
  const span = api.trace
    .getTracer(scope.name, scope.version)
    .startSpan(name, { kind, startTime, attributes, links }, context);
  if (!span.isRecording()) return;
  setSpanId(span, spanId);
  for (const event of events) span.addEvent(event.name, event.attributes, event.time);
  if (status !== undefined) span.setStatus(status);
  span.end(endTime);
}
