/* Needed by the data of formats 4 to 6, whose snapshots have no declarations. */
import type { AnyStateNode } from 'xstate';
import { statesOf } from '../../../../../actors/xstate/machines.ts';
import type { SavedChild } from '../../../data/saved-machine.ts';
import {
  type Declaration,
  type DeclaredDelay,
  type DeclaredInvocation,
  declarationOf,
  decodeDeclaration,
  durationOf,
} from '../../definitions/declarations.ts';
import { AFTER, delayEventOf } from '../delays.ts';
import type { PastState } from '../past-states.ts';
import type { Comparison, Plan } from '../plan.ts';

/** Equals no signature. */
const UNKNOWN = '?';
const DELAY_EVENT = /^xstate\.after\.(\d+(?:\.\d+)?|[^.]+)\.(.+)$/s;
const GENERATED_ID = /^\d+\.(.+)$/s;

/**
 * Infers from timers and children what the states declared, and when they were entered, because earlier
 * releases stored neither. Without evidence to the contrary, a state declared what it declares now.
 */
export function inferDeclarations(comparison: Comparison, plan: Plan): void {
  for (const old of comparison.olds) {
    const current = old.current === undefined ? decodeDeclaration('') : declarationOf(old.current);
    old.declaration = {
      ...inferDelays(old, current, comparison, plan),
      invocations: inferInvocations(old, current, comparison, plan),
      always: comparison.isNewVersion ? UNKNOWN : current.always,
      isDone: !comparison.olds.some((other) => other.current?.path.join() !== other.path.join()),
    };
  }
}

/** Returns whether a state had this id. A generated id consists of the machine's id and the state's path. */
function hadId({ path, current }: PastState, id: string, { machine }: Comparison): boolean {
  if (id === current?.id) return true;
  const holder = statesOf(machine.root).find((state) => state.id === id);
  return (holder?.path ?? id.split('.').slice(1)).join('.') === path.join('.');
}

function inferDelays(
  old: PastState,
  current: Declaration,
  comparison: Comparison,
  plan: Plan,
): Pick<Declaration, 'id' | 'delays'> {
  let id = current.id;
  const pending: DeclaredDelay[] = [];
  for (const timer of plan.timersOf(comparison.path)) {
    if (!timer.id.startsWith(AFTER)) continue;
    const exact = current.delays.find(({ key }) => delayEventOf(key, current.id) === timer.id);
    const [, key, stateId] = exact ? ['', exact.key, current.id] : (DELAY_EVENT.exec(timer.id) ?? []);
    if (key === undefined || !hadId(old, stateId!, comparison) || pending.some((delay) => delay.key === key))
      continue;
    id = stateId!;
    const same = current.delays.find((delay) => delay.key === key);
    pending.push(same ?? { key, duration: key, handlers: UNKNOWN, exits: false });
    if (Number.isFinite(Number(key))) old.enteredMs = timer.dueMs - Number(key);
  }
  const shortestMs = Math.min(...pending.map(({ key }) => Number(key)).filter(Number.isFinite));
  const fired = current.delays.filter(
    (delay) => !pending.includes(delay) && mayHaveFired(delay, old.current!, shortestMs, comparison, plan),
  );
  const isHandled = (type: string) => comparison.states.some(({ transitions }) => transitions.has(type));
  const removed = pending.filter(
    (delay) => !current.delays.includes(delay) && !isHandled(delayEventOf(delay.key, id)),
  );
  if (fired.length > 0) plan.lostDelays.push(...removed.map(({ key }) => delayEventOf(key, id)));
  return { id, delays: [...pending, ...fired] };
}

function mayHaveFired(
  { key, exits }: DeclaredDelay,
  state: AnyStateNode,
  pendingMs: number,
  { states }: Comparison,
  { stored }: Plan,
): boolean {
  // A wildcard can take the event of a delay that would exit its state.
  const hasWildcard = states.some(({ transitions }) =>
    [...transitions.keys()].some((type) => type.includes('*')),
  );
  if (exits && !hasWildcard) return false;
  // A delay that resolves to no number fires without a timer.
  if (typeof durationOf(state, key) !== 'number') return true;
  return stored.lastTimer !== 0 && !(Number(key) > pendingMs);
}

function inferInvocations(
  old: PastState,
  current: Declaration,
  comparison: Comparison,
  { stored }: Plan,
): DeclaredInvocation[] {
  const { past, isNewVersion } = comparison;
  const children = Object.entries(past.children ?? {}).filter(([id, { src }]) => {
    if (current.invocations.some((invocation) => invocation.id === id)) return true;
    const stateId = GENERATED_ID.exec(inlineIdOf(src) ?? id)?.[1];
    // A spawned child may have an id such as `1.5`.
    return (
      stateId !== undefined &&
      typeof src === 'string' &&
      !/^\d+$/.test(stateId) &&
      hadId(old, stateId, comparison)
    );
  });
  const inlineCount = children.filter(([, { src }]) => inlineIdOf(src) !== undefined).length;
  const inline = current.invocations.filter(({ name }) => name === '');
  const found = children.map(([id, child]): DeclaredInvocation => {
    const name = inlineIdOf(child.src) === undefined ? String(child.src) : '';
    const peers = children.filter(([, { src }]) =>
      name === '' ? inlineIdOf(src) !== undefined : src === name,
    );
    const now = current.invocations.filter((invocation) => invocation.name === name);
    const isUnmoved = name === '' ? inlineCount === inline.length : peers.length === now.length;
    const same =
      now.find((invocation) => invocation.id === id) ?? now[peers.findIndex(([other]) => other === id)];
    const unknown = { code: UNKNOWN, input: UNKNOWN, handlers: UNKNOWN };
    return { ...unknown, ...(isUnmoved && same), id, name, kind: kindOfChild(child, same) };
  });
  // An action can stop an invocation by its id, which leaves no trace. Nor does any invocation whose failure made
  // a supervised actor restart in format 4. Starting that one again would repeat its work under a new key.
  if (isNewVersion || stored.lastChild === 0) return found;
  const stopped = current.invocations.filter(({ id }) => {
    const mayBeAmongFound = found.length > 0 && GENERATED_ID.test(id);
    return !mayBeAmongFound && past.children?.[id] === undefined;
  });
  return [...found, ...stopped];
}

/** Returns the position, in the form of a generated id, by which XState refers to inline logic. */
function inlineIdOf(src: unknown): string | undefined {
  return typeof src === 'string' ? /^xstate\.invoke\.(.+)$/s.exec(src)?.[1] : undefined;
}

function kindOfChild(
  { snapshot }: SavedChild,
  same: DeclaredInvocation | undefined,
): DeclaredInvocation['kind'] {
  if (snapshot.children !== undefined) return 'machine';
  if (same !== undefined && same.kind !== 'machine' && same.kind !== '') return same.kind;
  return 'context' in snapshot && !('input' in snapshot) ? 'reducer' : 'task';
}
