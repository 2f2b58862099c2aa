import type { AnyStateMachine } from 'xstate';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import { addressNameOf, type ChildAlias, type SavedChild } from '../../data/saved-machine.ts';
import { UnsafeEditError } from '../../logic/errors.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { invokedLogicOf } from '../definitions/declarations.ts';
import { hasSameOutline, hasSameShape, hasSameText } from '../definitions/signatures.ts';
import { evaluate, notComputable } from './evaluate.ts';
import {
  hasSameName,
  isRunning,
  type NewInvocation,
  type OldInvocation,
  pairInvocations,
} from './invocation-pairs.ts';
import type { Comparison, PendingInvocation, Plan } from './plan.ts';
import { identityOfInvocation, type RemovedWorks } from './removed-work.ts';
import { describeState } from './state-value.ts';

interface ReconciledInvocations {
  /** The children that continue, under their current ids. */
  readonly children: Record<string, SavedChild>;
  readonly pending: readonly PendingInvocation[];
}

/**
 * Decides which invocations continue, restart, start and are cancelled. Spawned children are left alone.
 * @throws Error if an invocation cannot be identified or cannot start.
 */
export function reconcileInvocations(
  comparison: Comparison,
  plan: Plan,
  removed: RemovedWorks,
): ReconciledInvocations {
  const { saved, path } = comparison;
  const pairs = pairInvocations(comparison);
  const children = { ...saved.children };
  const pending: PendingInvocation[] = [];
  for (const { child } of [...pairs.olds, ...pairs.all.values()])
    if (child !== undefined) delete children[child.key];
  // Callers read the stored snapshot, which must not keep a finished child whose logic they cannot find.
  const drop = (old: OldInvocation) =>
    plan.note(path, `${isRunning(old) ? 'cancels the' : 'drops the finished'} invocation '${old.id}'`);
  for (const old of pairs.olds) if (old.child !== undefined) drop(old);
  for (const [current, old] of pairs.all) {
    if (old.child === undefined) continue;
    const { key: id, entry: child } = old.child;
    if (Object.hasOwn(children, current.id)) throw idTaken(current);
    if (canContinue(old, current)) {
      children[current.id] = continuedChild(child, old, current);
      if (id !== current.id) plan.note(path, `continues the invocation '${old.id}' as '${current.id}'`);
    } else if (isRunning(old)) {
      pending.push(restart(old, current, comparison, plan));
      plan.note(
        path,
        `restarts the invocation '${current.id}' with its changed logic and the same idempotency key`,
      );
    } else {
      drop(old);
    }
  }
  pending.push(...startNew(pairs.currents, children, comparison, plan, removed));
  for (const old of pairs.olds) {
    const key = isRunning(old) && keyOf(old, comparison, plan);
    removed.add(old.state, { identity: identityOfInvocation(old), ...(key && { key }) });
  }
  return { children, pending };
}

/** Returns a saved child with the settings of its current invocation. It keeps its address if its id has changed. */
function continuedChild(child: SavedChild, old: OldInvocation, current: NewInvocation): SavedChild {
  const { src, systemId, onSnapshot } = current.state.invoke[current.index]!;
  const alias = current.id === old.id ? child.alias : aliasOf(old);
  return { ...child, src, systemId, syncSnapshot: !!onSnapshot, ...(alias && { alias }) };
}

/** Plans the start of the invocations that have no predecessor, unless they have a child already or have finished before. */
function startNew(
  invocations: Iterable<NewInvocation>,
  children: Readonly<Record<string, SavedChild>>,
  comparison: Comparison,
  plan: Plan,
  removed: RemovedWorks,
): PendingInvocation[] {
  const { past, path } = comparison;
  const pending: PendingInvocation[] = [];
  const names = Object.entries(past.children ?? {}).map((child) => addressNameOf(...child));
  for (const current of invocations) {
    const { id, state, index } = current;
    if (Object.hasOwn(children, id)) {
      // A migration has added the child, or the previous machine has spawned it.
      if (children[id]!.src !== state.invoke[index]!.src) throw idTaken(current);
      continue;
    }
    const earlier = removed.take(state, identityOfInvocation(current));
    if (earlier !== undefined && earlier.key === undefined) continue;
    if (earlier !== undefined) checkCanResume(current);
    checkCanStart(current, comparison);
    // Events for the previous holder of the id must not reach the new child.
    const needsAlias = names.includes(id) || earlier !== undefined;
    const alias = needsAlias ? { name: `${id}#${++plan.lastChild}`, ...earlier?.key } : undefined;
    pending.push({ state, index, alias });
    plan.note(path, `starts the invocation '${id}' of ${describeState(state)}`);
  }
  return pending;
}

/** A task whose logic differs is restarted, so that a result of the previous logic in the mailbox is skipped. */
function canContinue(old: OldInvocation, current: NewInvocation): boolean {
  if (old.kind !== current.kind) return false;
  return current.kind !== 'task' || hasSameName(old, current) || hasSameText(old.code, current.code);
}

/** Returns an alias that preserves the address and the idempotency key of an invocation's child. */
function aliasOf({ id, child }: OldInvocation): ChildAlias {
  return { name: id, keyName: id, ...child!.entry.alias };
}

function restart(
  old: OldInvocation,
  current: NewInvocation,
  comparison: Comparison,
  plan: Plan,
): PendingInvocation {
  const { state, index } = current;
  checkKeepsKey(old, current);
  // A request that keeps its idempotency key should keep its content, unless both logic and input were edited.
  // Unless the name has changed too, a difference between two functions may be due to a build.
  const hasSameInput = old.name === current.name ? hasSameShape : hasSameOutline;
  const hasOtherLogic = !hasSameName(old, current) && !hasSameOutline(old.code, current.code);
  const hasOtherInput = !hasSameText(old.input, current.input) && !hasSameInput(old.input, current.input);
  const isRewritten =
    hasOtherLogic &&
    hasOtherInput &&
    'value' in evaluate(state.invoke[index]!.input, comparison.saved.context);
  const kept = isRewritten ? undefined : inputOf(old.child!.entry);
  if (kept === undefined || current.kind === '') checkCanStart(current, comparison);
  return { state, index, kept, alias: { ...aliasOf(old), ...keyOf(old, comparison, plan) } };
}

/** Returns the parts of an alias that give another child the idempotency key of an invocation's child. */
function keyOf(old: OldInvocation, { path }: Comparison, plan: Plan): Omit<ChildAlias, 'name'> {
  const { name, keyName = old.id, keyNumber = plan.numberOf([...path, name]) } = aliasOf(old);
  return { keyName, ...(keyNumber !== undefined && { keyNumber }) };
}

/** The progress of a removed machine is not kept, and its steps and invocations would get new keys. */
function checkCanResume(current: NewInvocation): void {
  const isFunction = functionOf(invokedLogicOf(current.state, current.index)) !== undefined;
  if (isFunction || hasOwnInvocations(current))
    throw new UnsafeEditError(
      `an earlier deploy has cancelled the invocation '${current.id}', so its work would run again with other ` +
        'idempotency keys: give it a new `id` to start it again all the same',
    );
}

function hasOwnInvocations({ kind, state, index }: NewInvocation): boolean {
  if (kind !== 'machine') return false;
  const machine = invokedLogicOf(state, index) as AnyStateMachine;
  return statesOf(machine.root).some(({ invoke }) => invoke.length > 0);
}

/** The children of a machine have keys of their own, so work that moves into or out of one would get a new key. */
function checkKeepsKey(old: OldInvocation, current: NewInvocation): void {
  const { id } = current;
  const isWrapped = hasOwnInvocations(current);
  const isUnwrapped = Object.keys(old.child!.entry.snapshot.children ?? {}).length > 0;
  if (isWrapped || isUnwrapped)
    throw new UnsafeEditError(
      `the running invocation '${id}' ${isWrapped ? 'is now' : 'was'} a machine with invocations of its own, so its ` +
        'work would run again with another idempotency key: keep the previous logic until it has finished, or ' +
        `delete \`children['${old.child!.key}']\` in a migration to start it again`,
    );
}

/** Only a task keeps its input. */
function inputOf({ snapshot }: SavedChild): PendingInvocation['kept'] {
  return 'input' in snapshot ? { input: snapshot.input } : undefined;
}

function checkCanStart({ id, name, kind, state, index }: NewInvocation, { saved, added }: Comparison): void {
  if (kind === '')
    throw new UnsafeEditError(
      `the logic '${name}' of the invocation '${id}' has no implementation: add it to \`actors\` in \`setup\` or \`provide\``,
    );
  const result = evaluate(state.invoke[index]!.input, saved.context);
  if ('value' in result) return;
  // The real context differs if entry actions run first, or if it refers to children, which are not running yet.
  const mayDiffer = added.length > 0 || Object.keys(saved.children ?? {}).length > 0;
  if (result.needsEvent || !(result.isInconclusive || mayDiffer))
    throw notComputable(`the input of the invocation '${id}'`, result);
}

function idTaken({ id }: NewInvocation): Error {
  return new UnsafeEditError(
    `the invocation '${id}' has the id of another child: give it a different \`id\``,
  );
}
