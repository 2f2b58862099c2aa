import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateNode,
  type EventObject,
  raise,
  spawnChild,
} from 'xstate';
import { hook } from '../../api/entry-hooks.ts';
import { withActors } from '../../api/references.ts';
import type { Addresses } from '../addresses.ts';
import type { CatchUp, PendingInvocation } from './plan.ts';

/** The event that actions and guards see during a catch-up. No transition in `on` receives it. */
const RECONCILE: EventObject = { type: 'synod.reconcile' };

/** The private members of an XState actor that let it take a step before it starts. */
interface Internals {
  readonly logic: AnyActorLogic;
  readonly _actorScope: AnyActorScope;
  _snapshot: AnyMachineSnapshot;
}

/**
 * Runs a catch-up on a restored machine that has not started. As with an initial transition, XState defers all
 * side effects until the actor starts.
 * @throws Error if a guard, an `assign` or an `input` throws.
 */
export function catchUp({ path, added, invocations, completed }: CatchUp, addresses: Addresses): void {
  const actor = addresses.find(path);
  if (actor === undefined) return;
  const internals = actor as unknown as Internals;
  const { logic, _actorScope: scope } = internals;
  const { machine } = internals._snapshot;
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
  // XState asks this method for the transitions of an event, and does the rest of the step as usual.
  machine.getTransitionData = () => {
    Reflect.deleteProperty(machine, 'getTransitionData');
    return [
      { source: machine.root, target: undefined, reenter: false, eventType: RECONCILE.type, actions },
    ] as never;
  };
  try {
    internals._snapshot = logic.transition(internals._snapshot, RECONCILE, scope);
  } finally {
    Reflect.deleteProperty(machine, 'getTransitionData');
  }
}

function startOf({ state, index, alias, kept }: PendingInvocation, addresses: Addresses): unknown[] {
  const { src, id, systemId, input, onSnapshot } = state.invoke[index]!;
  const keptInput = () => withActors(kept?.input, (reference) => addresses.actorOf(reference));
  const options = { id, systemId, input: kept === undefined ? input : keptInput, syncSnapshot: !!onSnapshot };
  const start = spawnChild(src as never, options as never);
  if (alias === undefined) return [start];
  return [hook(() => void Object.assign(addresses, { nextAlias: alias })), start];
}

function completionOf(state: AnyStateNode): unknown {
  if (state.parent !== undefined)
    return raise(({ self, context }) => doneEventOf(state, self, context, self.getSnapshot()._nodes));
  return hook(({ self }, snapshot) => {
    const { context, _nodes: active } = snapshot;
    const event = doneEventOf(state, self, context, active);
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
