import type { AnyActorRef, AnyStateNode, EventObject } from 'xstate';
import { stepBeforeStart } from '../../../../actors/xstate/actors.ts';
import { raise, spawnChild } from '../../../../actors/xstate/library.ts';
import { enteredStatesOf, hook } from '../../../../actors/xstate/machines.ts';
import { withActors } from '../../logic/references.ts';
import type { CatchUp, PendingInvocation } from '../reconcile/plan.ts';
import type { Addresses } from './addresses.ts';

/** The event that actions and guards see during a catch-up. No transition in `on` receives it. */
const RECONCILE: EventObject = { type: 'synod.reconcile' };

/**
 * Runs a catch-up on a restored machine that has not started. As with an initial transition, XState defers all
 * side effects until the actor starts.
 * @throws Error if a guard, an `assign` or an `input` throws.
 */
export function catchUp({ path, added, invocations, completed }: CatchUp, addresses: Addresses): void {
  const actor = addresses.find(path);
  if (actor === undefined) return;
  const starts = (isIncluded: (state: AnyStateNode) => boolean) =>
    invocations.filter(({ state }) => isIncluded(state)).flatMap((pending) => startOf(pending, addresses));
  const actions = [
    ...starts((state) => !added.includes(state)),
    ...added.flatMap((state) => [
      ...state.entry,
      ...starts((other) => other === state),
      ...(state.type === 'compound' ? state.initial.actions : []),
    ]),
    ...completed.map(completionOf),
  ];
  stepBeforeStart(actor, RECONCILE, actions);
}

function startOf({ state, index, alias, kept }: PendingInvocation, addresses: Addresses): unknown[] {
  const { src, id, systemId, input, onSnapshot } = state.invoke[index]!;
  const keptInput = () => withActors(kept?.input, (reference) => addresses.actorOf(reference));
  const options = { id, systemId, input: kept === undefined ? input : keptInput, syncSnapshot: !!onSnapshot };
  const start = spawnChild(src as never, options as never);
  if (alias === undefined) return [start];
  return [hook(() => void addresses.aliasNextChild(alias)), start];
}

function completionOf(state: AnyStateNode): unknown {
  if (state.parent !== undefined)
    return raise(({ self, context }) =>
      doneEventOf(state, self, context, enteredStatesOf(self.getSnapshot())),
    );
  return hook(({ self }, snapshot) => {
    const { context } = snapshot;
    const event = doneEventOf(state, self, context, enteredStatesOf(snapshot));
    return { ...snapshot, status: 'done', output: outputOf(state, { context, event, self }) } as never;
  });
}

function doneEventOf(
  state: AnyStateNode,
  self: AnyActorRef,
  context: unknown,
  active: readonly AnyStateNode[],
) {
  const final = state.type === 'compound' ? active.find(({ parent }) => parent === state) : undefined;
  const output = final && outputOf(final, { context, event: RECONCILE, self });
  return { type: `xstate.done.state.${state.id}`, output };
}

function outputOf({ output }: AnyStateNode, args: object): unknown {
  return typeof output === 'function' ? output(args as never) : output;
}
