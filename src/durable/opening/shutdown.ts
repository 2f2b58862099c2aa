/*
 * Closes the systems of a framework's server when the process receives a signal. A server that shuts down gracefully
 * would otherwise wait for the open streams and for Synod's threads, and never exit.
 */

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Cancel } from '../../../actors/core/world.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { handleSignals } from '../../support/signals.ts';
import type { CloseOptions } from '../system/closing.ts';
import { type AnySystem, afterClose } from './after-close.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const REQUEST_STARTED = 'http.server.request.start';
/** How long the requests in flight may still use the systems. */
const DRAIN_MS = 10_000;

/** A second SIGINT within this time is a copy of the first, and not an impatient user. */
const REPEAT_MS = 1000;

const systems = new Set<AnySystem>();
const requests = new Set<Promise<void>>();
let stopHandling: Cancel | undefined;

/** Closes a system after SIGINT or SIGTERM, once the HTTP requests in flight have finished. */
export function closeAtShutdown(system: AnySystem): void {
  if (systems.size === 0) {
    subscribe(REQUEST_STARTED, track);
    stopHandling = handleSignals({ signals: SIGNALS, received: newShutdown() });
  }
  systems.add(system);
  afterClose(system, () => {
    systems.delete(system);
    if (systems.size > 0) return;
    unsubscribe(REQUEST_STARTED, track);
    stopHandling?.();
  });
}

function track(message: unknown): void {
  const { request, response } = message as { request: IncomingMessage; response: ServerResponse };
  // A stream ends only when its system closes.
  if (request.headers.accept?.includes('text/event-stream')) return;
  const finished = new Promise<void>((resolve) => response.once('close', resolve));
  requests.add(finished);
  void finished.then(() => requests.delete(finished));
}

/** Returns a handler that begins the shutdown at its first signal. npm passes on a signal that its child has received too. */
function newShutdown(): (signal: NodeJS.Signals) => Promise<void> {
  const cut = new AbortController();
  let closed: Promise<void> | undefined;
  let interruptedMs: number | undefined;
  return (signal) => {
    closed ??= closeAll(once(cut.signal, 'abort'));
    if (signal === 'SIGINT') {
      interruptedMs ??= realClock.now();
      if (realClock.now() - interruptedMs >= REPEAT_MS) cut.abort();
    }
    return closed;
  };
}

/** @param cut Ends the wait for the requests and for the running steps. */
async function closeAll(cut: Promise<unknown>): Promise<void> {
  const close = (options?: CloseOptions) =>
    Promise.allSettled([...systems].map((system) => system.close(options)));
  const deadline = new Promise<void>((resolve) => realClock.after(DRAIN_MS, resolve, false));
  await Promise.race([Promise.all(requests), deadline, cut]);
  await Promise.race([close(), cut.then(() => close({ drainMs: 0 }))]);
}
