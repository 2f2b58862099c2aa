import { AsyncLocalStorage } from 'node:async_hooks';
import { BadStepError } from './errors.ts';

/** Which part of a durable function the running code belongs to. */
type Scope = 'body' | 'step' | undefined;

/** All copies of this module share the storage. It costs nothing until the first function runs. */
const STORAGE = Symbol.for('synod.stepsScope');
const globals = globalThis as { [STORAGE]?: AsyncLocalStorage<Scope> };
globals[STORAGE] ??= new AsyncLocalStorage();
export const scope: AsyncLocalStorage<Scope> = globals[STORAGE];

/** @throws BadStepError if the body of a durable function is running. */
export function checkNotInBody(what: string): void {
  if (scope.getStore() === 'body') throw new BadStepError(what, 'repeated');
}
