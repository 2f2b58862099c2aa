import type { AnyActorLogic, AnyActorRef, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { logicOf } from '../../../../actors/xstate/actors.ts';
import { isChildReference } from '../../../../actors/xstate/child-reference.ts';
import { createActor, fromPromise } from '../../../../actors/xstate/library.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { waitingAddressOf } from '../../logic/responses.ts';
import type { StepAttempts } from '../../logic/steps/work/step-attempts.ts';

// XState does not label its kinds of logic, so these functions infer them.

type Logic = Partial<AnyActorLogic> & { readonly queue?: string; isIdle?(self: AnyActorRef): boolean };

function partsOf(actor: AnyActorRef): Logic {
  return logicOf(actor) ?? {};
}

export function isMachineSnapshot(snapshot: object): snapshot is AnyMachineSnapshot {
  return 'machine' in snapshot && 'value' in snapshot;
}

/** Returns whether a child runs code of its own when it starts, and again when it is restored. */
export function runsOnStart(child: AnyActorRef): boolean {
  return partsOf(child).start !== undefined && !isMachineSnapshot(child.getSnapshot());
}

/** Returns whether a child is a promise, a callback or an observable. Its progress is not saved. */
export function isTask(child: AnyActorRef): boolean {
  const { config, start } = partsOf(child);
  return typeof config === 'function' && start !== undefined;
}

/**
 * Returns whether an active child cannot act without receiving an event, and can be restored without running code of
 * its own. That holds for machines, unless a wrapper has its own `start`, for logic without a `start`, for invocations
 * that wait for another actor, and for logic whose `isIdle` method says so.
 */
export function isIdle(child: AnyActorRef): boolean {
  const { start } = partsOf(child);
  if (start === undefined || start === child.getSnapshot().machine?.start) return true;
  return waitingAddressOf(child) !== undefined || saysIdle(child);
}

export function saysIdle(child: AnyActorRef): boolean {
  return partsOf(child).isIdle?.(child) === true;
}

/** Returns whether an active child is a promise, or runs an attempt of `withRetry`. */
export function isPendingPromise(child: AnyActorRef): boolean {
  return isPromise(child) || runsAttempt(child);
}

/** Returns whether an active child is a step or has `withRetry`, and has started an attempt. */
export function runsAttempt(child: AnyActorRef): boolean {
  return partsOf(child).isIdle?.(child) === false;
}

/** Returns the queue that a child with `withRetry` names. */
export function queueOf(child: AnyActorRef): string | undefined {
  const { isIdle, queue } = partsOf(child);
  return isIdle && queue;
}

/** Returns the attempts of a child that is a step of a function. */
export function stepOf(child: AnyActorRef): StepAttempts | undefined {
  return isChildReference(child) ? (child as unknown as StepAttempts) : undefined;
}

const PROMISE_START = String(fromPromise(async () => {}).start);
const promiseStarts = new WeakMap<object, boolean>();

/**
 * Returns whether a child runs promise logic. Returns false, the safe default, for promises from another
 * XState version.
 */
export function isPromise(child: AnyActorRef): boolean {
  const { start } = partsOf(child);
  if (typeof start !== 'function') return false;
  if (!promiseStarts.has(start)) promiseStarts.set(start, String(start) === PROMISE_START);
  return promiseStarts.get(start)!;
}

const wrappedMachines = new WeakMap<object, AnyStateMachine | undefined>();

/**
 * Returns the machine that logic is or wraps. Only a snapshot reveals a wrapped machine, so this restores an empty
 * one, without starting it. XState catches the error of logic that cannot do so.
 */
export function machineOf(logic: AnyActorLogic | undefined): AnyStateMachine | undefined {
  if (logic === undefined || isMachine(logic)) return logic;
  if (typeof logic.config === 'function') return undefined;
  if (!wrappedMachines.has(logic)) {
    const snapshot = { status: 'active', value: {}, context: {}, children: {}, historyValue: {} };
    wrappedMachines.set(logic, createActor(logic, { snapshot } as never).getSnapshot()?.machine);
  }
  return wrappedMachines.get(logic);
}
