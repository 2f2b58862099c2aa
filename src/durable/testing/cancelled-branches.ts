/*
 * A cancellation also rejects the branches of a function that nothing awaits. An executor thread ignores these rejections. A
 * test system shares its process with a test runner that would report them, so it has to handle them before that.
 */
import { inspect } from 'node:util';
import { scope } from '../logic/scope.ts';

/** A handler cannot know whether it is the only one, so only the text shows the reason without hiding another error. */
const CANCELLED = /^Promise \{\s*<rejected> \[?(CancelledError|AggregateError.*SYNOD_CANCELLED)/s;

/** The promises that each execution of a function has created, by their async ids. */
const promises = new WeakMap<object, Map<number, WeakRef<Promise<unknown>>>>();

export function notePromise(id: number, promise: Promise<unknown>): void {
  const execution = scope.getStore()?.execution;
  if (execution !== undefined)
    promises.set(execution, (promises.get(execution) ?? new Map()).set(id, new WeakRef(promise)));
}

export function noteResolution(id: number): void {
  const execution = scope.getStore()?.execution;
  const promise = execution?.isCancelled ? promises.get(execution)?.get(id)?.deref() : undefined;
  if (promise !== undefined)
    queueMicrotask(() => CANCELLED.test(inspect(promise, { depth: 3 })) && promise.catch(() => {}));
}
