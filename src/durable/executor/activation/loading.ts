import { isDeepStrictEqual } from 'node:util';
import type { AnyStateMachine, EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { addressNameOf, type SavedInstance, type SavedMachine } from '../../data/saved-machine.ts';
import type { StoredSnapshot } from '../../data/stored-snapshot.ts';
import type { UserData } from '../../data/user-data.ts';
import { CannotRetryError } from '../../logic/actor-errors.ts';
import { sendCommand } from '../../logic/commands.ts';
import { RefusedLoadError, UnreadableActorError } from '../../logic/errors.ts';
import { type Outgoing, RemoteActor } from '../../logic/remote-actor.ts';
import { storedWaitOf } from '../../logic/responses.ts';
import { isLastResult } from '../../logic/retry/attempt.ts';
import { type ActorKey, idOf, invocationNumberOf, machineOf } from '../../messages/addresses.ts';
import { isOutcome } from '../../messages/child-events.ts';
import type { Load, Retry } from '../../messages/executor-messages.ts';
import type { InputOperation } from '../../messages/operations/input.ts';
import { isInput } from '../../messages/operations.ts';
import { hasInvocations, withoutError } from '../reconcile/migrations/format-4-failures.ts';
import type { Reconciled } from '../reconcile/reconcile.ts';
import type { Snapshots } from './snapshots.ts';

/**
 * The number of child numbers that a skip leaves unused. A macrostep that has crashed its thread could not report
 * which numbers it had assigned, and later macrosteps must not reuse its idempotency keys.
 */
const SKIPPED_CHILD_NUMBERS = 1000;

/** The state from which an actor resumes, or the error that prevents it. */
export type Loaded =
  { readonly stored: StoredSnapshot; readonly reconciled: Reconciled } | { readonly error: SynodError };

/** Unpacks the snapshot of a load, fits it to the current machine, and prepares it for a retry. Starts nothing. */
export function prepareLoad(
  { key, snapshot, lastChild, refusal, retry }: Load,
  machine: AnyStateMachine | undefined,
  snapshots: Snapshots,
  data: UserData,
): Loaded {
  let stored: StoredSnapshot = { snapshot: undefined, version: undefined, timers: [] };
  const refuse = (): void => {
    if (refusal !== undefined) throw new RefusedLoadError(refusal);
  };
  try {
    if (refusal?.of === 'decoding') refuse();
    if (snapshot !== undefined) stored = snapshots.unpack(snapshot);
    const resumable = withoutError(stored);
    const skippedTimer = retry?.isSkipping && retry.input?.kind === 'timer' ? retry.input.timer : undefined;
    const reconciled = snapshots.reconcile(
      // A retry joins the end of its queue.
      {
        ...resumable,
        ...(retry && { places: undefined }),
        lastChild: Math.max(lastChild, stored.lastChild ?? 0),
      },
      { beforeAdapting: refuse, skippedTimer },
    );
    if (resumable !== stored && hasInvocations(machine!, reconciled.saved))
      return { error: new CannotRetryError(`${machineOf(key)} '${idOf(key)}'`, 'noInput') };
    if (retry === undefined) return { stored, reconciled };
    const saved = forRetry(reconciled.saved, retry, (input) => data.eventOf(input, true));
    return { stored, reconciled: { ...reconciled, saved } };
  } catch (cause) {
    return { error: new UnreadableActorError(key.join('/'), stored, machine?.version, cause) };
  }
}

/**
 * Prepares the last good state of a failed actor for a retry. That state still has the timer or the child whose
 * event made the actor fail. The child must not run again, because its outcome is stored, and a skipped timer must
 * not fire again.
 */
function forRetry<Saved extends SavedInstance>(
  saved: Saved,
  { isSkipping, input }: Retry,
  eventOf: (input: InputOperation) => EventObject,
): Saved {
  const base = isSkipping ? { ...saved, lastChild: (saved.lastChild ?? 0) + SKIPPED_CHILD_NUMBERS } : saved;
  if (input === undefined || input.kind === 'start') return base;
  if (input.kind === 'timer')
    return isSkipping
      ? { ...base, timers: base.timers.filter(({ number }) => number !== input.timer) }
      : base;
  const event = input.kind === 'outcome' && input.data !== undefined ? eventOf(input) : undefined;
  const isAttempt = event !== undefined && isLastResult(event);
  const source = !isInput(input)
    ? invocationNumberOf(input.path)
    : event && isOutcome(event) && input.parties.sender;
  const child = isAttempt ? input.path : base.children?.find(([, number]) => number === source)?.[0];
  if (child === undefined) return base;
  // `withRetry` receives its own result, so it has to stay active. A skip clears the mark of a retry that has failed.
  const changes = isSkipping
    ? { status: 'done', hasResult: undefined }
    : { hasResult: true, ...(!isAttempt && { status: 'done' }) };
  const snapshot = withChanges(base.snapshot as SavedMachine, child, changes);
  return { ...base, snapshot };
}

function withChanges(saved: SavedMachine, [name, ...rest]: readonly string[], changes: object): SavedMachine {
  if (name === undefined) return { ...saved, ...changes };
  const children = Object.entries(saved.children ?? {}).map(([id, child]) => [
    id,
    addressNameOf(id, child) === name
      ? { ...child, snapshot: withChanges(child.snapshot, rest, changes) }
      : child,
  ]);
  return { ...saved, children: Object.fromEntries(children) };
}

/** Returns whether a machine, or one among its descendants, has another status, state or context than before. */
export function hasAdvanced(before: SavedMachine | undefined, after: SavedMachine): boolean {
  // Every load starts promises and callbacks again.
  if (after?.value === undefined) return false;
  if (before?.status !== after.status) return true;
  if (!isDeepStrictEqual(before.value, after.value)) return true;
  if (!isDeepStrictEqual(before.context, after.context)) return true;
  return Object.entries(after.children ?? {}).some(([id, { snapshot }]) =>
    hasAdvanced(before.children?.[id]?.snapshot, snapshot),
  );
}

/**
 * Removes the watches of the `fromRequest` and `fromOutput` invocations that were waiting before an actor was
 * reconciled, but no longer are. They were dropped without being started, so they could not do it themselves.
 */
export function releaseAbandonedWatches(
  key: ActorKey,
  before: unknown,
  after: unknown,
  outgoing: Outgoing,
): void {
  const remaining = new Map(waitingIn(after as SavedMachine));
  for (const [address, target] of waitingIn(before as SavedMachine)) {
    if (remaining.has(address)) continue;
    const by = new RemoteActor(...key, [address], outgoing);
    sendCommand(new RemoteActor(...target, [], outgoing), { type: 'synod.unwatch', by });
  }
}

function* waitingIn({ children = {} }: SavedMachine): Iterable<readonly [address: string, target: ActorKey]> {
  for (const { snapshot } of Object.values(children)) {
    const wait = storedWaitOf(snapshot);
    if (wait !== undefined) yield wait;
    yield* waitingIn(snapshot);
  }
}
