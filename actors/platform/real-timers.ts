import { Socket } from 'node:net';
import timers from 'node:timers';
import { promisify } from 'node:util';
import { runInNewContext, runInThisContext } from 'node:vm';
import { MessageChannel } from 'node:worker_threads';
import type { Cancel } from '../core/world.ts';
import { unwrapped } from './originals.ts';

/*
 * The timers of Node.js, unaffected by a test's fake timers. Calls would otherwise wait for a clock that
 * no test advances. The functions are captured on import, which covers fakes that are installed later. Fakes
 * that are already installed are bypassed.
 */

/** Jest runs each test file in a context of its own, and fakes only the globals of that context. */
const mainGlobal: typeof globalThis = runInThisContext('globalThis');

/**
 * Returns a function, or its original if it was replaced by `@sinonjs/fake-timers`, which Sinon, Jest and
 * Vitest use.
 */
function originalOf<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const { clock } = owner[name] as { readonly clock?: Record<string, Owner[Name] | undefined> };
  // The library patches `node:timers` with its global fakes, so the original global is the original here too.
  return clock?.[`_${name}`] ?? owner[name];
}

const setTimeout = originalOf(timers, 'setTimeout');
const clearTimeout = originalOf(timers, 'clearTimeout');
const setImmediate = originalOf(timers, 'setImmediate');

/** The mocks of `node:test` hide their originals. Unlike the originals, they cannot be promisified. */
const isMock = (timer: object): boolean => !(promisify.custom in timer);

/** `process.hrtime.bigint`. */
export const monotonicNs: () => bigint = unwrapped(originalOf(mainGlobal.process, 'hrtime').bigint);

/** `process.nextTick`. */
export const nextTick: (run: () => void) => void = originalOf(mainGlobal.process, 'nextTick');

/** `queueMicrotask`. */
export const microtask: (run: () => void) => void = originalOf(mainGlobal, 'queueMicrotask');

/** `Date.now`. `node:test` marks its mock with `isMock`, and a new context has a `Date` of its own. */
export const wallClockMs: () => number =
  'isMock' in mainGlobal.Date ? runInNewContext('Date.now') : unwrapped(originalOf(mainGlobal, 'Date').now);

/** Runs a callback in the next turn of the event loop. */
export const startImmediate: (run: () => void) => void = isMock(setImmediate) ? postToSelf : setImmediate;

/** Runs a callback after a delay. If `ref` is true, the timer keeps the process alive. */
export const startTimer: (ms: number, run: () => void, ref: boolean) => Cancel = isMock(setTimeout)
  ? startSocketTimer
  : (ms, run, ref) => {
      const timer = setTimeout(run, ms);
      if (!ref) timer.unref();
      return () => clearTimeout(timer);
    };

function postToSelf(run: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.once('message', () => {
    port1.close();
    run();
  });
  port2.postMessage(undefined);
}

/**
 * Uses the idle timeout of a socket that never connects, which is an internal timer that no mock replaces.
 * That timer does not keep the process alive, so an open port does.
 */
function startSocketTimer(ms: number, run: () => void, ref: boolean): Cancel {
  const socket = new Socket();
  const port = ref ? new MessageChannel().port1 : undefined;
  port?.ref();
  const cancel = (): void => {
    socket.removeAllListeners('timeout').setTimeout(0);
    port?.close();
  };
  // A timeout of 0 would disable the timer.
  socket.setTimeout(ms >= 1 ? ms : 1, () => {
    cancel();
    run();
  });
  return cancel;
}
