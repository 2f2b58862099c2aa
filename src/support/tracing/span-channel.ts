import { getEnvironmentData, setEnvironmentData, threadId } from 'node:worker_threads';
import { BroadcastReceiver, broadcast } from '../../../actors/platform/broadcast.ts';
import { freshId } from '../../../actors/platform/real-time.ts';
import { isolatedCallback } from '../../../actors/support/isolated-callback.ts';
import { acceptsSpanIds, exportSpan, type FinishedSpan } from './finished-span.ts';
import { isRegistered } from './open-telemetry.ts';

// An application usually registers its SDK only in the thread that creates the system, so executors send their spans
// to that thread. Spans bypass the shard: they need no journal, and exactly one process must export each of them.

/** The thread that exports spans. Worker threads inherit this value from the thread that starts them. */
interface Exporter {
  readonly channel: string;
  readonly threadId: number;
  readonly hasSdk: boolean;
  readonly acceptsSpanIds: boolean;
}

const EXPORTER = 'synod.spanExporter';

let name: string | undefined;
let receiver: { readonly port: BroadcastReceiver<FinishedSpan>; users: number } | undefined;

/**
 * Exports the spans of the threads that start from now on. The returned function exports those that are still in
 * transit, and stops.
 */
export function receiveSpans(): () => void {
  name ??= `synod.spans.${freshId()}`;
  setEnvironmentData(EXPORTER, {
    channel: name,
    threadId,
    hasSdk: isRegistered('trace'),
    acceptsSpanIds: acceptsSpanIds(),
  } satisfies Exporter);
  const record = isolatedCallback('a span processor', exportSpan);
  receiver ??= { port: new BroadcastReceiver(name, record), users: 0 };
  const shared = receiver;
  shared.users += 1;
  return () => {
    shared.port.drain();
    if (--shared.users > 0) return;
    shared.port.close();
    receiver = undefined;
  };
}

/** Returns undefined if this thread exports its own spans, as it does in a test system. */
export function remoteExporter(): Exporter | undefined {
  const exporter = getEnvironmentData(EXPORTER) as Exporter | undefined;
  return exporter?.threadId === threadId ? undefined : exporter;
}

/** Returns whether a span of this thread will be exported with its own id, so that other spans can refer to it. */
export function keepsSpanIds(): boolean {
  return remoteExporter()?.acceptsSpanIds ?? acceptsSpanIds();
}

export function sendSpan(span: FinishedSpan): void {
  const exporter = remoteExporter();
  try {
    if (exporter === undefined) exportSpan(span);
    else broadcast(exporter.channel, span);
  } catch {
    // An attribute that cannot be cloned, or a span processor that throws, must not fail an actor.
  }
}
