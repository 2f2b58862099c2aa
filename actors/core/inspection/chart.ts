import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { asBuiltInAction, HOOK, operandsOf } from '../../xstate/machines.ts';

/*
 * A statechart as plain data, which can be sent between threads and drawn by a web page. XState's
 * `machine.toJSON()` is not sufficient, because it omits eventless transitions.
 */

/** The kind of trigger that causes a transition. */
export type ChartTrigger = 'event' | 'after' | 'always' | 'done' | 'error';

export interface ChartTransition {
  readonly trigger: ChartTrigger;
  /** The event type as it appears in traces. Empty for an eventless transition. */
  readonly on: string;
  /**
   * The display name of the trigger: the event, the delay or the completed actor. Empty for an eventless
   * transition.
   */
  readonly label: string;
  readonly guard?: string;
  /** The ids of the target states. Absent for a targetless transition. */
  readonly target?: readonly string[];
  readonly reenter?: true;
  readonly actions: readonly string[];
}

export interface ChartState {
  readonly id: string;
  /** The state's name within its parent, as used in state values. */
  readonly key: string;
  readonly type: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  /** The id of the initial child state, if this is a compound state. */
  readonly initial?: string;
  /** The kind of history, if this is a history state. */
  readonly history?: 'shallow' | 'deep';
  /** The ids of the states that a history state enters if there is no history yet, if it specifies any. */
  readonly defaultTarget?: readonly string[];
  readonly description?: string;
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  /** The names of the actors that the state invokes. */
  readonly invoke: readonly string[];
  readonly transitions: readonly ChartTransition[];
  readonly states: readonly ChartState[];
}

/** A machine, represented by its root state. */
export interface Chart extends ChartState {
  /** Marks a user-defined machine that a program hosts. Such a machine can have many actors. */
  readonly isHosted?: true;
}

const SOURCE_LENGTH_MAX = 40;

export function chartOf({ root }: AnyStateMachine): Chart {
  return stateOf(root);
}

/** Returns the transitions of a state in the order of {@link ChartState.transitions}. */
export function transitionsFrom(node: AnyStateNode): AnyTransitionDefinition[] {
  return [...(node.always ?? []), ...[...node.transitions.values()].flat()];
}

function stateOf(node: AnyStateNode): ChartState {
  const [initial] = node.type === 'compound' ? (node.initial?.target ?? []) : [];
  return {
    id: node.id,
    key: node.key,
    type: node.type,
    ...(initial && { initial: initial.id }),
    ...(node.type === 'history' && historyOf(node)),
    ...(node.description !== undefined && { description: node.description }),
    entry: actionsOf(node.entry),
    exit: actionsOf(node.exit),
    invoke: node.invoke.map((_, index) => invokedName(node, index)),
    transitions: transitionsFrom(node).map((transition) => transitionOf(node, transition)),
    states: Object.values<AnyStateNode>(node.states).map(stateOf),
  };
}

function historyOf(node: AnyStateNode): Pick<ChartState, 'history' | 'defaultTarget'> {
  // A target is an id or a path from the parent. In `getStateNodeById`, a path can follow an escaped id.
  const parent = `#${node.parent?.id.replace(/[\\.]/g, '\\$&')}`;
  const defaultTarget = [node.config.target ?? []].flat().flatMap((target: string) => {
    try {
      return [node.machine.getStateNodeById(target.startsWith('#') ? target : `${parent}.${target}`).id];
    } catch {
      // XState reports an unknown target only when an actor uses it, so the machine still needs a chart.
      return [];
    }
  });
  const history = node.history === 'deep' ? 'deep' : 'shallow';
  return { history, ...(defaultTarget.length > 0 && { defaultTarget }) };
}

/** Returns the name of an invoked actor. For inline logic, that is its `id` if it has one, or else `inline`. */
function invokedName({ config, invoke }: AnyStateNode, index: number): string {
  const { src, id } = [config.invoke ?? []].flat()[index]!;
  if (typeof src === 'string') return src;
  return id ?? (invoke.length === 1 ? 'inline' : `inline ${index + 1}`);
}

function transitionOf(node: AnyStateNode, transition: AnyTransitionDefinition): ChartTransition {
  const { eventType: on, guard, target, reenter, actions } = transition;
  return {
    ...triggerOf(node, transition),
    on,
    ...(guard !== undefined && { guard: guardOf(guard) }),
    ...(target !== undefined && target.length > 0 && { target: target.map(({ id }) => id) }),
    ...(reenter && { reenter }),
    actions: actionsOf(actions),
  };
}

function triggerOf(
  node: AnyStateNode,
  { eventType, ...transition }: AnyTransitionDefinition,
): Pick<ChartTransition, 'trigger' | 'label'> {
  if (eventType === '') return { trigger: 'always', label: '' };
  const delay: unknown = 'delay' in transition ? transition.delay : undefined;
  if (delay !== undefined)
    return { trigger: 'after', label: typeof delay === 'number' ? `${delay} ms` : nameOf(delay) };
  const [, outcome, kind, id] = /^xstate\.(done|error)\.(state|actor)\.(.*)$/.exec(eventType) ?? [];
  if (outcome === undefined) return { trigger: 'event', label: eventType };
  const index = node.invoke.findIndex((invoked) => invoked.id === id);
  const label = kind === 'state' ? '' : index === -1 ? (id ?? '') : invokedName(node, index);
  return { trigger: outcome as 'done' | 'error', label };
}

/** Returns a label for a guard. */
function guardOf(guard: unknown): string {
  if (typeof guard !== 'function') return nameOf(guard);
  const operands = operandsOf(guard);
  if (operands === undefined) return sourceOf(guard) ?? nameOf(guard);
  const inner = operands.map((item) => {
    const name = guardOf(item);
    return / (and|or) /.test(name) ? `(${name})` : name;
  });
  return guard.name === 'not' ? `not ${inner[0]}` : inner.join(` ${guard.name} `);
}

/** Returns the body of a short arrow function, which is more informative than its inferred name `guard`. */
function sourceOf(guard: unknown): string | undefined {
  const [, source] = /^\([^)]*\)\s*=>\s*([^{][^\n]*)$/.exec(String(guard)) ?? [];
  return source !== undefined && source.length <= SOURCE_LENGTH_MAX ? source : undefined;
}

/** Returns the action names, excluding the timer actions that XState adds for delayed transitions. */
function actionsOf(actions: readonly unknown[]): string[] {
  return actions.filter((action) => !isImplicit(action)).map(nameOf);
}

/** Returns whether XState added the action for a delay, or an actor system added it to observe the machine. */
function isImplicit(action: unknown): boolean {
  const { type, id, sendId } = asBuiltInAction(action) ?? {};
  if (type === HOOK) return true;
  const timer = id ?? sendId;
  return typeof timer === 'string' && timer.startsWith('xstate.after.');
}

/** Returns the name of an action, guard or delay, or `inline` for an anonymous function. */
function nameOf(item: unknown): string {
  if (typeof item === 'string') return item;
  if ((typeof item !== 'object' && typeof item !== 'function') || item === null) return String(item);
  if ('type' in item && typeof item.type === 'string') return item.type.replace(/^xstate\./, '');
  return ('name' in item && typeof item.name === 'string' && item.name) || 'inline';
}
