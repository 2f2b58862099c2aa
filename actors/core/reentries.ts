import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { asBuiltInAction, enteredStatesOf } from '../xstate/machines.ts';

/**
 * Returns the states that a self-transition exits and re-enters, outermost first. Such a transition only
 * restarts their timers. Returns undefined for other transitions, and if multiple targets, parallel regions,
 * history states or invoked actors are involved.
 */
export function reentered(transition: AnyTransitionDefinition): readonly AnyStateNode[] | undefined {
  const { source, target = [], reenter } = transition;
  const [goal, ...others] = target;
  if (goal?.type !== 'atomic' || others.length > 0 || (goal === source && !reenter)) return undefined;
  const domain = domainOf(source, goal, reenter);
  const chain: AnyStateNode[] = [goal];
  for (let node = goal.parent; node !== undefined && node !== domain; node = node.parent) chain.unshift(node);
  const isPlain = chain.every((node) => node.invoke.length === 0 && !hasHistory(node));
  const isSingle = [...chain.slice(0, -1), ...(domain === undefined ? [] : [domain])].every(
    ({ type }) => type === 'compound',
  );
  return isPlain && isSingle ? chain : undefined;
}

/**
 * Returns true if all states of the chain are active. The chain has no parallel states, so no others are
 * affected.
 */
export function isWithin(snapshot: AnyMachineSnapshot, chain: readonly AnyStateNode[]): boolean {
  return chain.every((node) => enteredStatesOf(snapshot).includes(node));
}

/** Returns the transition domain as SCXML defines it, or undefined if the whole machine is re-entered. */
function domainOf(source: AnyStateNode, goal: AnyStateNode, reenter: boolean): AnyStateNode | undefined {
  if (!reenter && ancestorsOf(goal).includes(source)) return source;
  const common = ancestorsOf(goal).find((ancestor) => ancestorsOf(source).includes(ancestor));
  return common ?? (reenter ? undefined : source.machine.root);
}

function ancestorsOf(node: AnyStateNode): AnyStateNode[] {
  return node.parent === undefined ? [] : [node.parent, ...ancestorsOf(node.parent)];
}

function hasHistory(node: AnyStateNode): boolean {
  return Object.values<AnyStateNode>(node.states).some(({ type }) => type === 'history');
}

/** A named action, or an action that starts or cancels a timer. */
export interface PlainAction {
  readonly type: string;
  readonly exec: ((info: unknown, params: unknown) => unknown) | undefined;
  /** Computes the action's parameters when it is executed. */
  readonly params?: (info: unknown) => unknown;
}

/**
 * Resolves the entry or exit action that XState generates for an `after` transition. Returns undefined for
 * others.
 */
export function timerAction(machine: AnyStateMachine, action: unknown): PlainAction | undefined {
  const { type, sendId, event, id, delay } = asBuiltInAction(action) ?? {};
  if (type === 'xstate.cancel' && typeof sendId === 'string')
    return { type, exec: undefined, params: () => ({ sendId }) };
  if (type !== 'xstate.raise') return undefined;
  if (typeof event !== 'object' || typeof id !== 'string') return undefined;
  const known: unknown = typeof delay === 'string' ? machine.implementations.delays[delay] : delay;
  if (typeof known !== 'number' && typeof known !== 'function') return undefined;
  const params = (info: unknown) => ({
    event,
    id,
    delay: typeof known === 'function' ? known(info, undefined) : known,
  });
  return { type: 'xstate.raise', exec: undefined, params };
}
