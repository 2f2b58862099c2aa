// Reads and extends the definitions and snapshots of machines.
import type {
  AnyActorRef,
  AnyActorScope,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventObject,
} from 'xstate';

/** Returns whether a value is an XState machine. Works across copies of XState. */
export function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof logic === 'object' && logic !== null && 'getStateNodeById' in logic && 'provide' in logic;
}

/** Returns a state and its descendants, parents first. */
export function statesOf(state: AnyStateNode): AnyStateNode[] {
  return [state, ...Object.values<AnyStateNode>(state.states).flatMap(statesOf)];
}

/** The type of the event that cancels an actor. A machine must name it, because a wildcard would swallow it. */
export const CANCEL = 'synod.cancel';

const withBoundedCache = new WeakSet<object>();

/**
 * Stops the copy of XState that created a machine from caching the candidate transitions for event types that a state
 * does not name. The cache is never cleared, and such types come from clients or contain the ids of children.
 * `next` is undocumented, so a version without it is left alone. This changes no result except for {@link CANCEL}, so it
 * applies to all machines, including those that `provide` and actions create later.
 */
export function boundTransitionCache(machine: AnyStateMachine): void {
  const prototype: { next(snapshot: unknown, event: EventObject): unknown } = Object.getPrototypeOf(
    machine.root ?? {},
  );
  const { next } = prototype;
  if (typeof next !== 'function' || withBoundedCache.has(prototype)) return;
  withBoundedCache.add(prototype);
  prototype.next = function (this: AnyStateNode, snapshot, event) {
    if (event.type === CANCEL) {
      const transitions = new Map([[CANCEL, this.transitions.get(CANCEL) ?? []]]);
      return next.call(Object.assign(Object.create(this), { transitions }), snapshot, event);
    }
    if (this.transitions.has(event.type)) return next.call(this, snapshot, event);
    // The cache is a WeakMap by state, so the entry of a temporary copy is collected.
    for (const descriptor of this.transitions.keys())
      if (descriptor.endsWith('*')) return next.call(Object.create(this), snapshot, event);
    return undefined;
  };
}

/** Returns the active states in the order of their entry. Snapshots share the array until a state is entered. */
export function enteredStatesOf(snapshot: AnyMachineSnapshot): readonly AnyStateNode[] {
  return snapshot._nodes;
}

export function setEnteredStates(snapshot: AnyMachineSnapshot, states: AnyStateNode[]): void {
  snapshot._nodes = states;
}

/** One of XState's own actions, with the arguments that it was created with. */
export interface BuiltInAction {
  readonly type: string;
  /** These three belong to `raise` and `sendTo`. */
  readonly event?: unknown;
  readonly delay?: unknown;
  readonly id?: unknown;
  /** The target of `sendTo`. */
  readonly to?: unknown;
  /** The timer that `cancel` cancels. */
  readonly sendId?: unknown;
  /** The argument of `assign`. */
  readonly assignment?: object;
}

/** Returns undefined for a name, and for an action that the user has implemented. */
export function asBuiltInAction(action: unknown): BuiltInAction | undefined {
  return typeof action === 'function' && 'resolve' in action
    ? (action as unknown as BuiltInAction)
    : undefined;
}

/** These functions belong to XState, and differ between its versions and builds. */
const IMPLEMENTATION_KEYS = ['resolve', 'retryResolve', 'execute', 'check'];

/** Returns the type and the arguments of a built-in action or guard, or undefined for any other function. */
export function argumentsOfBuiltIn(builtIn: object): object | undefined {
  if (!('resolve' in builtIn || 'check' in builtIn)) return undefined;
  return Object.fromEntries(Object.entries(builtIn).filter(([key]) => !IMPLEMENTATION_KEYS.includes(key)));
}

export interface GuardArguments {
  readonly context: unknown;
  readonly event: EventObject;
}

/** A guard function. XState's `and`, `or` and `not` also have a `check` method, which needs the snapshot. */
export type Guard = ((args: GuardArguments, params: undefined) => boolean) & {
  readonly check?: (snapshot: AnyMachineSnapshot, args: GuardArguments, guard: Guard) => boolean;
};

export function passes(guard: Guard, snapshot: AnyMachineSnapshot, args: GuardArguments): boolean {
  return guard.check === undefined ? guard(args, undefined) : guard.check(snapshot, args, guard);
}

/** Returns the operands of `and`, `or` or `not`, or undefined for any other guard. */
export function operandsOf(guard: object): readonly unknown[] | undefined {
  return 'guards' in guard && Array.isArray(guard.guards) ? guard.guards : undefined;
}

/** Returns the values by which an action or a guard may refer to implementations. Only strings are names. */
export function namesUsedBy(use: unknown): {
  name: unknown;
  src: unknown;
  delay: unknown;
  operands: readonly unknown[];
} {
  const { type: name = use, src, delay, guards: operands = [] } = Object(use);
  return { name, src, delay, operands };
}

export const HOOK = 'xstate.synod.hook';

/**
 * Creates an action that XState runs while it computes a macrostep, as it does `assign`. `run` may return the next
 * snapshot. Unlike a custom action, a hook is not deferred, and XState does not report it to inspectors.
 */
export function hook(
  run: (scope: AnyActorScope, snapshot: AnyMachineSnapshot) => AnyMachineSnapshot | undefined,
): unknown {
  const resolve = (scope: AnyActorScope, snapshot: AnyMachineSnapshot) => [run(scope, snapshot) ?? snapshot];
  return Object.assign(() => {}, { type: HOOK, resolve });
}

/**
 * Calls `entered` whenever an actor enters a state of a machine. Comparing snapshots would miss a state that is
 * exited and entered again in one macrostep.
 */
export function watchEntries(
  machine: AnyStateMachine,
  entered: (actor: AnyActorRef, state: AnyStateNode, context: unknown) => void,
): void {
  for (const state of statesOf(machine.root))
    state.entry.push(hook(({ self }, { context }) => void entered(self, state, context)) as never);
}

/**
 * Calls `created` for each new actor of a machine, before the actor has a snapshot. If `created` returns another
 * machine, the actor runs that one instead.
 */
export function watchCreations(
  machine: AnyStateMachine,
  created: (actor: AnyActorRef, isRestored: boolean) => AnyStateMachine | undefined,
): void {
  const { getInitialSnapshot, restoreSnapshot } = machine;
  const replacementFor = ({ self }: AnyActorScope, isRestored: boolean): AnyStateMachine | undefined => {
    const logic = created(self, isRestored);
    if (logic !== undefined) Object.assign(self, { logic });
    return logic;
  };
  machine.getInitialSnapshot = (scope, input) =>
    (replacementFor(scope, false)?.getInitialSnapshot ?? getInitialSnapshot)(scope, input);
  machine.restoreSnapshot = (snapshot, scope) =>
    (replacementFor(scope, true)?.restoreSnapshot ?? restoreSnapshot)(snapshot, scope);
}

/** Makes `can` return true for every event, whatever the state value of the snapshot. Modifies the machine. */
export function acceptEveryEvent(machine: AnyStateMachine): void {
  Object.assign(machine, { getTransitionData: () => [{ target: [], actions: [] }] });
}
