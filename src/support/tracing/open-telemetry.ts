import { createRequire } from 'node:module';
import type { SpanContext } from '@opentelemetry/api';
import type { TraceContext } from './span-context.ts';

export type OpenTelemetry = typeof import('@opentelemetry/api');

/** Loading through a constant hides the optional package from bundlers. */
export const API_PACKAGE = '@opentelemetry/api';
/** All copies of version 1 of the API keep the registered SDK under this key. */
const REGISTRY = Symbol.for('opentelemetry.js.api.1');

let loaded: { readonly api: OpenTelemetry | undefined } | undefined;

/** Returns the API, or undefined if it is not installed. */
export function loadApi(): OpenTelemetry | undefined {
  try {
    loaded ??= { api: createRequire(import.meta.url)(API_PACKAGE) };
  } catch {
    loaded = { api: undefined };
  }
  return loaded.api;
}

/** Returns whether this thread has registered a part of an SDK, without loading the API. */
export function isRegistered(part: 'context' | 'propagation' | 'trace'): boolean {
  return (globalThis as { [REGISTRY]?: Record<string, unknown> })[REGISTRY]?.[part] !== undefined;
}

/** Returns the context of the active span, if there is one. */
export function activeTrace(): TraceContext | undefined {
  const api = isRegistered('context') ? loadApi() : undefined;
  const span = api?.trace.getSpanContext(api.context.active());
  return span !== undefined && api!.isSpanContextValid(span) ? toTraceContext(span) : undefined;
}

/** Calls `run` with the span of another thread as the active one. */
export function inTrace<Result>(parent: TraceContext | undefined, run: () => Result): Result {
  const api = isRegistered('context') ? loadApi() : undefined;
  if (api === undefined) return run();
  const { context, trace, ROOT_CONTEXT } = api;
  return context.with(parent ? trace.setSpanContext(ROOT_CONTEXT, toSpanContext(parent)) : ROOT_CONTEXT, run);
}

export function toTraceContext({
  traceId,
  spanId,
  traceFlags,
  traceState,
  isRemote,
}: SpanContext): TraceContext {
  const state = traceState?.serialize() ?? '';
  const context = { traceId, spanId, flags: traceFlags };
  if (isRemote) return { ...context, state, isRemote };
  return state ? { ...context, state } : context;
}

export function toSpanContext({
  traceId,
  spanId,
  flags: traceFlags,
  state,
  isRemote,
}: TraceContext): SpanContext {
  const traceState = state ? loadApi()?.createTraceState(state) : undefined;
  return { traceId, spanId, traceFlags, isRemote: isRemote === true, ...(traceState && { traceState }) };
}
