import { isDeepStrictEqual } from 'node:util';
import type { AnyStateNode } from 'xstate';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import type { SavedChild } from '../../data/saved-machine.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import {
  type DeclaredInvocation,
  declarationOf,
  GENERATED_ID,
  statesInvoking,
} from '../definitions/declarations.ts';
import { hasSameOutline, hasSameShape, hasSameText } from '../definitions/signatures.ts';
import { evaluate } from './evaluate.ts';
import { originOf } from './migrations.ts';
import { Pairs, type Rule } from './pairs.ts';
import type { PastState } from './past-states.ts';
import type { Comparison } from './plan.ts';
import { describeState } from './state-value.ts';

export interface OldInvocation extends DeclaredInvocation {
  readonly state: PastState;
  /** The child after migrations, and its key in `children`. Undefined if an action has stopped the child. */
  readonly child: { readonly key: string; readonly entry: SavedChild } | undefined;
}

export interface NewInvocation extends DeclaredInvocation {
  readonly state: AnyStateNode;
  readonly index: number;
}

type InvocationRule = Rule<OldInvocation, NewInvocation>;

const hasSameState: InvocationRule = (old, current) => old.state.current === current.state;
const areNamed: InvocationRule = (old, current) => old.name !== '' && current.name !== '';
export const hasSameName: InvocationRule = (old, current) => old.name !== '' && old.name === current.name;

/** Whether the invocation runs other logic, while the previous logic still exists under its name. */
const isReplaced: InvocationRule = (old, current) =>
  areNamed(old, current) &&
  old.name !== current.name &&
  Object.hasOwn(current.state.machine.implementations.actors, old.name);

/** Whether the user has stated the identity, with an `id` or with a migration that renames the child. */
const hasChosenId: InvocationRule = ({ id, child }, current) => {
  if (child !== undefined && child.key !== id) return child.key === current.id;
  const config = [current.state.config.invoke].flat()[current.index] as { readonly id?: string };
  return config.id === id;
};

const hasOtherChosenId: InvocationRule = (old, current) =>
  old.id !== current.id && !GENERATED_ID.test(old.id) && !GENERATED_ID.test(current.id);

/** Whether a state invokes the same named logic exactly once, both before and now. */
const hasUniqueName: InvocationRule = (old, current) =>
  hasSameState(old, current) &&
  hasSameName(old, current) &&
  !hasOtherChosenId(old, current) &&
  [old.state.declaration, declarationOf(current.state)].every(
    ({ invocations }) => invocations.filter(({ name }) => name === old.name).length === 1,
  );

/** Whether an invocation is certainly not the successor of another. */
const isUnrelated: InvocationRule = (old, current) => {
  if (isReplaced(old, current)) return true;
  const hasOtherName = areNamed(old, current) && old.name !== current.name;
  if (!hasOtherName || !hasOtherChosenId(old, current)) return false;
  return !hasSameOutline(old.input, current.input) && !hasSameOutline(old.handlers, current.handlers);
};

/** Returns a rule that accepts up to `editsMax` edits of the state, id, name, code, input and handlers. */
function within(editsMax: number, isSame: Rule<string, string>): InvocationRule {
  return (old, current) =>
    !isReplaced(old, current) &&
    [
      hasSameState(old, current),
      old.id === current.id || (GENERATED_ID.test(old.id) && GENERATED_ID.test(current.id)),
      old.name === current.name,
      hasSameName(old, current) || isSame(old.code, current.code),
      isSame(old.input, current.input),
      isSame(old.handlers, current.handlers),
    ].filter((isKept) => !isKept).length <= editsMax;
}

/**
 * Finds each stored invocation among those that the active states now declare. An invocation continues if it
 * has kept its id, if one edit explains the difference, or if the name of its logic is unique in its state.
 * @throws Error if a remaining invocation may be the successor of one that has not been found.
 */
export function pairInvocations(comparison: Comparison): Pairs<OldInvocation, NewInvocation> {
  const pairs = new Pairs(
    oldInvocationsOf(comparison),
    comparison.states.flatMap((state) =>
      declarationOf(state).invocations.map((invocation, index) => ({ ...invocation, state, index })),
    ),
  );
  pairs.matchUnique((old, current) => hasChosenId(old, current) && !isReplaced(old, current));
  pairs.matchInOrder(within(0, hasSameText));
  pairs.matchUnique(
    within(0, hasSameOutline),
    (old, current) => hasSameOutline(old.code, current.code) && within(1, hasSameOutline)(old, current),
    within(1, hasSameOutline),
    hasUniqueName,
  );
  // A compiler can change even the outline of every function. Only then does the position count.
  pairs.matchUnique(
    (old, current) =>
      hasSameState(old, current) &&
      old.state.declaration.invocations[current.index]?.id === old.id &&
      mayBeRebuilt(old.state, current.state, pairs),
  );
  for (const [current, old] of pairs.all)
    if (mayBeReplaced(old, current, comparison)) throw ambiguity(old, [current]);
  for (const old of pairs.olds) {
    checkHasNotMoved(old, comparison);
    const candidates = [...pairs.currents].filter((current) => !isUnrelated(old, current));
    if (candidates.length > 0) throw ambiguity(old, candidates);
    checkHasNoInactiveSuccessor(old, comparison);
  }
  return pairs;
}

/** Without an `id`, an edit of the input looks the same as other work for the same logic, which would never run. */
function mayBeReplaced(old: OldInvocation, current: NewInvocation, { saved }: Comparison): boolean {
  if (hasChosenId(old, current) || hasSameOutline(old.input, current.input)) return false;
  const snapshot = isRunning(old) ? old.child!.entry.snapshot : {};
  const result = evaluate(current.state.invoke[current.index]!.input, saved.context);
  return !('input' in snapshot && 'value' in result && isDeepStrictEqual(snapshot.input, result.value));
}

/** Returns whether the invocations of a state differ in nothing but the source text of functions. */
function mayBeRebuilt(
  past: PastState,
  state: AnyStateNode,
  pairs: Pairs<OldInvocation, NewInvocation>,
): boolean {
  const olds = past.declaration.invocations;
  const currents = declarationOf(state).invocations;
  const hasMoved = [...pairs.all].some(
    ([current, old]) =>
      (old.state === past || current.state === state) &&
      !(hasSameState(old, current) && olds[current.index]?.id === old.id),
  );
  return (
    !hasMoved &&
    olds.length === currents.length &&
    olds.every((old, index) => {
      const { id, name, kind, input, handlers } = currents[index]!;
      const haveGeneratedIds = GENERATED_ID.test(old.id) && GENERATED_ID.test(id);
      if (old.id !== id && !haveGeneratedIds) return false;
      if (old.name !== name || old.kind !== kind) return false;
      return hasSameShape(old.input, input) && hasSameShape(old.handlers, handlers);
    })
  );
}

/** A running invocation that has moved to an inactive state would be cancelled, and run there with a new key. */
function checkHasNotMoved(old: OldInvocation, { machine, states }: Comparison): void {
  if (!isRunning(old) || old.namesakes === undefined) return;
  const others = statesInvoking(machine, old).filter((state) => state !== old.state.current);
  const inactive = others.filter((state) => !states.includes(state));
  if (others.length <= old.namesakes || inactive.length === 0) return;
  throw new UnsafeEditError(
    `its running invocation ${describeInvocation(old)} has moved to ${inactive.map(describeState).join(' or ')}, ` +
      'where it would run again with another idempotency key: keep it in its state, or export a migration ' +
      `that sets \`value\` to its new state. To cancel it, delete \`children['${old.child!.key}']\` in a migration`,
  );
}

/** Without an `id`, an invocation that is both moved and edited looks like one removal and one addition. */
function checkHasNoInactiveSuccessor(old: OldInvocation, { machine, olds, states }: Comparison): void {
  if (!isRunning(old) || old.machineInvocations === undefined) return;
  const activeBefore = olds.flatMap(({ declaration }) => declaration.invocations);
  const inactive = statesOf(machine.root).flatMap((state) => (states.includes(state) ? [] : state.invoke));
  if (inactive.length <= old.machineInvocations - activeBefore.length) return;
  throw new UnsafeEditError(
    `its running invocation ${describeInvocation(old)} is gone, and an inactive state has a new one, which may ` +
      'repeat the work with another idempotency key: keep it in its state, or export a migration that sets `value` ' +
      `to its new state. To cancel it, delete \`children['${old.child!.key}']\` in a migration`,
  );
}

export function isRunning({ child }: OldInvocation): boolean {
  return child?.entry.snapshot.status === 'active';
}

function oldInvocationsOf({ olds, past, saved }: Comparison): OldInvocation[] {
  const children = new Map(
    Object.entries(saved.children ?? {}).map(([key, entry]) => [
      originOf(key, entry, past)?.id,
      { key, entry },
    ]),
  );
  return (
    olds
      .flatMap((state) =>
        state.declaration.invocations.map((invocation) => ({
          ...invocation,
          state,
          child: children.get(invocation.id),
        })),
      )
      // An invocation whose child a migration has removed starts again, as does one that had no logic.
      .filter(
        ({ id, child, kind }) => child !== undefined || (past.children?.[id] === undefined && kind !== ''),
      )
  );
}

function ambiguity(old: OldInvocation, candidates: readonly NewInvocation[]): Error {
  const places = candidates.map(
    ({ name, index, state }) => `\`invoke[${index}]\`${name && ` ('${name}')`} of ${describeState(state)}`,
  );
  return new UnsafeEditError(
    `it is unclear whether ${places.join(' or ')} continues its ${isRunning(old) ? 'running' : 'finished'} ` +
      `invocation ${describeInvocation(old)}: give the one that continues it \`id: '${old.id}'\`, and the other ` +
      'invocations of that state ids of their own. If none continues it, remove it in one deploy and add the ' +
      'others in the next',
  );
}

function describeInvocation({ id, name, state }: OldInvocation): string {
  return `'${GENERATED_ID.test(id) ? name || id : id}' of ${describeState(state)}`;
}
