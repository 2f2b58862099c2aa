import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, AnyStateNode } from 'xstate';

export const HOOK = 'xstate.synod.hook';

/**
 * Creates an action that XState runs while it computes a step, as it does `assign`. `run` may return the next
 * snapshot. Unlike a custom action, a hook is not deferred, and XState does not report it to inspectors.
 */
export function hook(
  run: (scope: AnyActorScope, snapshot: AnyMachineSnapshot) => AnyMachineSnapshot | undefined,
): unknown {
  const resolve = (scope: AnyActorScope, snapshot: AnyMachineSnapshot) => [run(scope, snapshot) ?? snapshot];
  return Object.assign(() => {}, { type: HOOK, resolve });
}

/**
 * Calls `entered` whenever an actor enters a state or one of its descendants. Comparing snapshots would miss a
 * state that is exited and entered again in one step.
 */
export function watchEntries(
  state: AnyStateNode,
  entered: (actor: AnyActorRef, state: AnyStateNode, context: unknown) => void,
): void {
  state.entry.push(hook(({ self }, { context }) => void entered(self, state, context)) as never);
  for (const substate of Object.values<AnyStateNode>(state.states)) watchEntries(substate, entered);
}
