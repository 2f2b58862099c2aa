import { AsyncLocalStorage } from 'node:async_hooks';
import type {
  Context,
  ContextManager,
  ProxyTracerProvider,
  Span,
  SpanOptions,
  TextMapPropagator,
  Tracer,
  TracerProvider,
} from '@opentelemetry/api';
import type { FinishedSpan } from '../../../../support/tracing/finished-span.ts';
import {
  API_PACKAGE,
  isRegistered,
  type OpenTelemetry,
  toSpanContext,
  toTraceContext,
} from '../../../../support/tracing/open-telemetry.ts';
import { remoteExporter } from '../../../../support/tracing/span-channel.ts';
import { ForwardedSpan } from './forwarded-span.ts';
import type { SpanClock } from './types.ts';

// The parts of an SDK that user code on an executor needs in order to see the active span, start child spans and
// inject headers. The SDK's own packages are not dependencies of Synod.

const TRACE_PARENT = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/;

/** Serves the tracers that ES modules have obtained before a provider was registered. */
let importedProvider: Partial<ProxyTracerProvider> | undefined;

/** Since version 1.10, `import` and `require` load separate copies of the API, each with its own early tracers. */
export async function prepareThreadSdk(): Promise<void> {
  if (!remoteExporter()?.hasSdk || isRegistered('trace')) return;
  const api: OpenTelemetry | undefined = await import(API_PACKAGE).catch(() => undefined);
  importedProvider = api?.trace?.getTracerProvider();
}

/** Registers each part that the application has not registered on this executor thread. */
export function registerThreadSdk(api: OpenTelemetry, clock: SpanClock): void {
  if (remoteExporter() === undefined) return;
  if (!isRegistered('context')) api.context.setGlobalContextManager(contextManagerOf(api));
  if (!isRegistered('propagation')) api.propagation.setGlobalPropagator(propagatorOf(api));
  if (isRegistered('trace')) return;
  const provider: TracerProvider = { getTracer: (name, version) => tracerOf(api, clock, { name, version }) };
  api.trace.setGlobalTracerProvider(provider);
  importedProvider?.setDelegate?.(provider);
}

function contextManagerOf({ ROOT_CONTEXT }: OpenTelemetry): ContextManager {
  const storage = new AsyncLocalStorage<Context>();
  const manager: ContextManager = {
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (context, run, self, ...values) => storage.run(context, () => run.apply(self as never, values)),
    bind<Target>(context: Context, target: Target): Target {
      if (typeof target !== 'function') return target;
      return function (this: unknown, ...values: unknown[]) {
        return storage.run(context, () => target.apply(this, values));
      } as Target;
    },
    enable: () => manager,
    disable() {
      storage.disable();
      return manager;
    },
  };
  return manager;
}

/** Reads and writes the headers of W3C Trace Context. */
function propagatorOf({ trace, isSpanContextValid }: OpenTelemetry): TextMapPropagator {
  return {
    fields: () => ['traceparent', 'tracestate'],
    inject(context, carrier, setter) {
      const span = trace.getSpanContext(context);
      if (span === undefined || !isSpanContextValid(span)) return;
      const { traceId, spanId, flags, state } = toTraceContext(span);
      setter.set(carrier, 'traceparent', `00-${traceId}-${spanId}-${flags.toString(16).padStart(2, '0')}`);
      if (state !== undefined) setter.set(carrier, 'tracestate', state);
    },
    extract(context, carrier, getter) {
      const [, traceId, spanId, flags] = TRACE_PARENT.exec(String(getter.get(carrier, 'traceparent'))) ?? [];
      if (traceId === undefined) return context;
      const state = getter.get(carrier, 'tracestate')?.toString() ?? '';
      const span = toSpanContext({ traceId, spanId: spanId!, flags: Number.parseInt(flags!, 16), state });
      return isSpanContextValid(span) ? trace.setSpanContext(context, { ...span, isRemote: true }) : context;
    },
  };
}

function tracerOf(api: OpenTelemetry, clock: SpanClock, scope: FinishedSpan['scope']): Tracer {
  const startSpan = (
    name: string,
    options: SpanOptions = {},
    context: Context = api.context.active(),
  ): Span => {
    const parent = options.root ? undefined : api.trace.getSpanContext(context);
    // Only the application's sampler may decide to record a new trace.
    if (parent === undefined || !api.isSpanContextValid(parent))
      return api.trace.wrapSpanContext(api.INVALID_SPAN_CONTEXT);
    return new ForwardedSpan(clock, scope, name, toTraceContext(parent), options);
  };
  const startActiveSpan = (name: string, ...rest: unknown[]): unknown => {
    const run = rest.pop() as (span: Span) => unknown;
    const [options, context = api.context.active()] = rest as [SpanOptions?, Context?];
    const span = startSpan(name, options, context);
    return api.context.with(api.trace.setSpan(context, span), run, undefined, span);
  };
  return { startSpan, startActiveSpan } as Tracer;
}
