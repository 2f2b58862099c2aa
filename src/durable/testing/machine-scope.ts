import { type AsyncHook, createHook, executionAsyncResource } from 'node:async_hooks';
import { type Ambient, addAmbientSource, wrapGlobals } from '../../../actors/platform/ambient.ts';
import { scope as actorScope } from '../logic/scope.ts';
import { CALL_CONTEXT } from '../logic/steps/scope.ts';
import { notePromise, noteResolution } from './cancelled-branches.ts';
import { writtenSocket } from './sockets.ts';
import { Task } from './task.ts';

/*
 * Machine code shares its thread with the test and with other systems. A scope marks the code that one system
 * has started, directly or through promises, timers and I/O. `AsyncLocalStorage` could follow that code too,
 * but does not report when the code resumes.
 */

/** The machine code of one test system. */
export interface Scope {
  /** Returns the time that `Date` and `Temporal.Now` report in this scope. */
  now(): number;
  /** Called with every async resource of the thread, except promises. `task` is set if this scope created it. */
  noteResource(type: string, resource: object, task: Task | undefined): void;
  /** Calls `resume` after other work has had its turn. */
  interleave(task: Task, resume: () => void): void;
}

interface Owner {
  readonly scope: Scope;
  readonly task: Task;
}

interface Frame {
  readonly owner: Owner | undefined;
  readonly isStarting: boolean;
}

const openScopes = new Set<Scope>();
const owners = new WeakMap<object, Owner>();
/** The code of a step runs in the async context of its call, but belongs to the task that starts it. */
const callContexts = new WeakSet<object>();
/** The tasks that have not settled, by `promiseId`. */
const unsettled = new Map<number, Task>();
const frames: Frame[] = [];
let current: Owner | undefined;
/** Whether the synchronous part of the current task is running. */
let isStarting = false;

const VIRTUAL_TIME: Ambient = { timeMs: () => current!.scope.now() + current!.task.skewMs };

// The body of a function has a time of its own.
addAmbientSource(() => actorScope.getStore()?.execution?.ambient ?? (current && VIRTUAL_TIME));
// The modules that a test imports next may keep references to the global functions.
wrapGlobals();

const hook: AsyncHook = createHook({
  init(id, type, _trigger, resource) {
    if (type === CALL_CONTEXT) {
      callContexts.add(resource);
      return;
    }
    if (current !== undefined) owners.set(resource, current);
    if (type === 'PROMISE') notePromise(id, resource as Promise<unknown>);
    if (type !== 'PROMISE') {
      for (const scope of openScopes)
        scope.noteResource(type, resource, scope === current?.scope ? current.task : undefined);
    } else if (isStarting && current !== undefined) {
      const { task } = current;
      if (task.promiseId !== undefined) unsettled.delete(task.promiseId);
      task.promiseId = id;
      task.isSettled = false;
      unsettled.set(id, task);
    }
  },
  promiseResolve(id) {
    noteResolution(id);
    const task = unsettled.get(id);
    if (task !== undefined) task.isSettled = true;
    unsettled.delete(id);
  },
  before() {
    const resource = executionAsyncResource();
    if (callContexts.has(resource)) frames.push({ owner: current, isStarting });
    else enter(owners.get(resource));
  },
  after: leave,
});

/** Starts to follow the code of a scope, and returns a function that stops. */
export function openScope(scope: Scope): () => void {
  openScopes.add(scope);
  hook.enable();
  return () => {
    openScopes.delete(scope);
    if (openScopes.size > 0) return;
    hook.disable();
    unsettled.clear();
    // A disabled hook no longer reports the end of the callbacks that are running.
    while (frames.length > 0) leave();
  };
}

/** Calls `listener` for each promise of a scope that rejects without a handler, until the returned function is called. */
export function onUnhandledIn(scope: Scope, listener: (error: unknown) => void): () => void {
  const handle = (error: unknown, promise: Promise<unknown>): void => {
    if (owners.get(promise)?.scope === scope) listener(error);
    // Without any listener, Node.js would throw it.
    else if (process.listenerCount('unhandledRejection') === 1) throw error;
  };
  process.on('unhandledRejection', handle);
  return () => process.off('unhandledRejection', handle);
}

/** Calls `run` in a scope, or outside of all scopes. */
export function runIn<Result>(scope: Scope | undefined, run: () => Result): Result {
  enter(scope && { scope, task: new Task() });
  try {
    return scope === undefined ? actorScope.run(undefined, run) : run();
  } finally {
    leave();
  }
}

/** Attributes the rest of the running machine code to a new task, until the next call. */
export function beginTask(origin?: Task['origin']): Task {
  const task = new Task();
  task.origin = origin;
  if (current === undefined) return task;
  switchTo({ scope: current.scope, task });
  isStarting = true;
  return task;
}

/**
 * Marks a point in a fake at which the real service would let other requests come first. In `testRaces`, the search
 * chooses what happens before the fake continues. On a test system, it continues after the work that is due. Outside
 * of an actor's code, as when the test itself calls the fake, it continues immediately.
 *
 * @example
 * const users = new Set<string>();
 * const database = {
 *   async has(name: string) {
 *     await interleave();
 *     return users.has(name);
 *   },
 * };
 */
export function interleave(): Promise<void> {
  const owner = current;
  return new Promise((resume) =>
    owner === undefined ? resume() : owner.scope.interleave(owner.task, resume),
  );
}

function switchTo(owner: Owner | undefined): void {
  const socket = writtenSocket();
  if (socket !== undefined) current?.scope.noteResource('WRITEWRAP', socket, current.task);
  current = owner;
}

function enter(owner: Owner | undefined): void {
  frames.push({ owner: current, isStarting });
  isStarting = false;
  if (owner === current) return;
  switchTo(owner);
  if (owner !== undefined) wrapGlobals();
}

function leave(): void {
  const frame = frames.pop();
  isStarting = frame?.isStarting ?? false;
  if (frame !== undefined && frame.owner !== current) switchTo(frame.owner);
}
