/*
 * Synod's only listener for the signals that end a process. A listener takes away the default action of a signal, so this
 * one restores it: if nothing else listens, the process ends as soon as all handlers are ready.
 */

import type { Cancel } from '../../actors/core/world.ts';
import { microtask } from '../../actors/platform/real-timers.ts';
import { raiseSignal } from './raise-signal.ts';

export interface SignalHandler {
  readonly signals: readonly NodeJS.Signals[];
  /** Called for each signal, before the listeners of the application. The process does not end before the result settles. */
  received?(signal: NodeJS.Signals): Promise<unknown>;
  /** Called when a signal is about to end the process, which then emits no 'exit' event. */
  ending?(): void;
}

const handlers = new Set<SignalHandler>();
const pending = new Set<Promise<unknown>>();
/** The signals that a handler has asked for. They stay while work is pending. */
const watched = new Set<NodeJS.Signals>();

/** Adds a handler, and returns the function that removes it. */
export function handleSignals(handler: SignalHandler): Cancel {
  handlers.add(handler);
  for (const signal of handler.signals) {
    watched.add(signal);
    listen(signal);
  }
  return () => {
    handlers.delete(handler);
    stopUnneeded();
  };
}

function listen(signal: NodeJS.Signals): void {
  if (watched.has(signal) && !process.listeners(signal).includes(onSignal))
    process.prependListener(signal, onSignal);
}

function stopUnneeded(): void {
  if (pending.size > 0) return;
  for (const signal of watched) {
    if ([...handlers].some(({ signals }) => signals.includes(signal))) continue;
    watched.delete(signal);
    process.off(signal, onSignal);
  }
}

function onSignal(signal: NodeJS.Signals): void {
  for (const { signals, received } of handlers)
    if (received && signals.includes(signal)) waitFor(received(signal));
  if (process.listenerCount(signal) > 1) stepAside(signal);
  else if (pending.size === 0) end(signal);
  else void Promise.allSettled(pending).then(() => end(signal));
}

function waitFor(work: Promise<unknown>): void {
  pending.add(work);
  void Promise.allSettled([work]).then(() => {
    pending.delete(work);
    stopUnneeded();
  });
}

/**
 * Hides from the other listeners while they run, because some end the process only if they are alone. Node.js restores the
 * default action as soon as the last listener has gone, so this one returns before Node.js learns of that.
 */
function stepAside(signal: NodeJS.Signals): void {
  const returnIfLast = (event: string | symbol): void => {
    if (event === signal && process.listenerCount(signal) === 0) listen(signal);
  };
  const emitter: NodeJS.EventEmitter = process;
  process.off(signal, onSignal);
  emitter.prependListener('removeListener', returnIfLast);
  microtask(() => {
    emitter.off('removeListener', returnIfLast);
    listen(signal);
  });
}

function end(signal: NodeJS.Signals): void {
  for (const { ending } of handlers) ending?.();
  watched.delete(signal);
  process.off(signal, onSignal);
  raiseSignal(signal);
}
