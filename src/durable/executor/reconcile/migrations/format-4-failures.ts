/* Needed by the data of format 4. */
import type { AnyStateMachine } from 'xstate';
import type { SavedInstance, SavedMachine } from '../../../data/saved-machine.ts';
import { activeStatesOf } from '../../definitions/state-tree.ts';

/** Format 4 stored the error of a failed actor in its last good snapshot. */
export function withoutError<Saved extends SavedInstance>(saved: Saved): Saved {
  const snapshot = saved.snapshot as SavedMachine | undefined;
  if (snapshot?.status !== 'error') return saved;
  return { ...saved, snapshot: { ...snapshot, status: 'active', error: undefined } };
}

/**
 * Returns whether an active state invokes anything. Format 4 dropped a child that had failed, along with its
 * idempotency key, so such an invocation could only start again under a new key.
 */
export function hasInvocations({ root }: AnyStateMachine, { snapshot }: SavedInstance): boolean {
  return activeStatesOf(root, (snapshot as SavedMachine).value).some(({ invoke }) => invoke.length > 0);
}
