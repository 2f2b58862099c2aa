import type {
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  AnyTransitionDefinition,
  EventObject,
  StateValue,
  StateValueMap,
} from 'xstate';
import { asBuiltInAction, enteredStatesOf, type Guard, passes, statesOf } from '../xstate/machines.ts';
import { isWithin, type PlainAction, reentered, timerAction } from './reentries.ts';

/** A transition that an event may trigger. */
interface Candidate {
  readonly guard: Guard | undefined;
  /** Undefined if the transition needs XState's full algorithm. */
  readonly actions: readonly PlainAction[] | undefined;
  /** The states that the transition exits and re-enters, if any. */
  readonly chain: readonly AnyStateNode[] | undefined;
}

/**
 * Resolves "quiet" events, which leave the state value unchanged, without XState's transition algorithm. An
 * event is quiet if its transitions are targetless or re-enter the active state, and have only named actions
 * and timers. Most protocol events are quiet, and the full algorithm costs several times as much.
 */
export class QuietEvents {
  readonly #machine: AnyStateMachine;
  /** Whether every guard of the machine can be evaluated without XState. */
  readonly #isPlain: boolean;
  /**
   * After a transition to a history state, XState may keep states active that the state value omits. The
   * shortcuts that rely on the list of active states then give other results than XState.
   */
  readonly #hasHistory: boolean;
  /** States that have a wildcard transition. */
  readonly #wildcardStates = new Set<AnyStateNode>();
  /** The guards of each state's eventless transitions. An undefined entry is an unguarded transition. */
  readonly #eventless = new Map<AnyStateNode, readonly (Guard | undefined)[]>();
  /** The candidate transitions of each state, for every event type that can be quiet. */
  readonly #types = new Map<string, Map<AnyStateNode, readonly Candidate[]>>();

  constructor(machine: AnyStateMachine) {
    this.#machine = machine;
    const nodes = statesOf(machine.root);
    this.#hasHistory = nodes.some(({ type }) => type === 'history');
    for (const node of nodes) this.#read(node);
    for (const type of this.#types.keys()) this.#types.set(type, this.#candidatesOf(type, nodes));
    this.#isPlain = nodes.every(({ always = [], transitions }) =>
      [always, ...transitions.values()]
        .flat()
        .every(({ guard }) => guard === undefined || this.#guardOf(guard)),
    );
  }

  /** Returns the actions to execute for an event, in order, or undefined if the event is not quiet. */
  actionsAt(snapshot: AnyMachineSnapshot, event: EventObject): readonly PlainAction[] | undefined {
    const candidates =
      this.#isPlain && !this.#hasActiveWildcard(snapshot) ? this.#types.get(event.type) : undefined;
    if (candidates === undefined) return undefined;
    const args = { context: snapshot.context, event };
    const takenAt = (node: AnyStateNode) =>
      candidates.get(node)?.find(({ guard }) => guard === undefined || passes(guard, snapshot, args));
    // Usually only one active state handles the event, so no selection is needed.
    const active = enteredStatesOf(snapshot).filter((node) => candidates.has(node));
    const taken =
      active.length === 1 && !this.#hasHistory
        ? listOf(takenAt(active[0]!))
        : select(this.#machine.root, snapshot.value, takenAt);
    const [first] = taken;
    if (first !== undefined && taken.length === 1 && !this.#hasHistory)
      return first.chain === undefined || isWithin(snapshot, first.chain) ? first.actions : undefined;
    const actions: PlainAction[] = [];
    for (const candidate of taken) {
      if (candidate.actions === undefined || candidate.chain !== undefined) return undefined;
      actions.push(...candidate.actions);
    }
    return actions;
  }

  /** Returns true if no eventless transition is enabled after the actions have run. */
  isStable(snapshot: AnyMachineSnapshot, event: EventObject): boolean {
    if (this.#eventless.size === 0) return true;
    const args = { context: snapshot.context, event };
    for (const node of enteredStatesOf(snapshot)) {
      for (const guard of this.#eventless.get(node) ?? [])
        if (guard === undefined || passes(guard, snapshot, args)) return false;
    }
    return true;
  }

  #read(node: AnyStateNode): void {
    const guards = (node.always ?? []).map(({ guard }) => this.#guardOf(guard));
    if (guards.length > 0) this.#eventless.set(node, guards);
    for (const [descriptor, candidates] of node.transitions) {
      if (descriptor.includes('*')) this.#wildcardStates.add(node);
      else if (candidates.some((candidate) => this.#actionsOf(candidate) !== undefined))
        this.#types.set(descriptor, new Map());
    }
  }

  #hasActiveWildcard(snapshot: AnyMachineSnapshot): boolean {
    return (
      this.#wildcardStates.size > 0 &&
      enteredStatesOf(snapshot).some((node) => this.#wildcardStates.has(node))
    );
  }

  #candidatesOf(type: string, nodes: readonly AnyStateNode[]): Map<AnyStateNode, readonly Candidate[]> {
    const candidates = nodes.map((node) => {
      const transitions: readonly AnyTransitionDefinition[] = node.transitions.get(type) ?? [];
      const own = transitions.map((transition) => ({
        guard: this.#guardOf(transition.guard),
        actions: this.#actionsOf(transition),
        chain: hasNoTarget(transition) ? undefined : reentered(transition),
      }));
      return [node, own] as const;
    });
    return new Map(candidates.filter(([, own]) => own.length > 0));
  }

  #actionsOf(transition: AnyTransitionDefinition): readonly PlainAction[] | undefined {
    const chain = hasNoTarget(transition) ? [] : reentered(transition);
    if (chain === undefined) return undefined;
    const all: readonly unknown[] = [
      ...chain.toReversed().flatMap(({ exit }) => exit),
      ...transition.actions,
      ...chain.flatMap(({ entry }) => entry),
    ];
    const actions = all.flatMap(
      (action) => this.#namedAction(action) ?? timerAction(this.#machine, action) ?? [],
    );
    return actions.length === all.length ? actions : undefined;
  }

  /**
   * Resolves a named action. Returns undefined for XState's built-in actions.
   */
  #namedAction(type: unknown): PlainAction | undefined {
    if (typeof type !== 'string') return undefined;
    const exec: unknown = this.#machine.implementations.actions[type];
    if (typeof exec !== 'function' || asBuiltInAction(exec) !== undefined) return undefined;
    return { type, exec: exec as PlainAction['exec'] };
  }

  #guardOf(guard: unknown): Guard | undefined {
    const known: unknown = typeof guard === 'string' ? this.#machine.implementations.guards[guard] : guard;
    return typeof known === 'function' ? (known as Guard) : undefined;
  }
}

/**
 * Selects the transitions of a state and its descendants as XState does: descendants have priority, and each
 * parallel region selects its own.
 */
function select<Taken>(
  node: AnyStateNode,
  value: StateValue,
  takenAt: (node: AnyStateNode) => Taken | undefined,
): readonly Taken[] {
  const inside =
    typeof value === 'string' ? select(node.states[value]!, {}, takenAt) : selectInside(node, value, takenAt);
  if (inside.length > 0) return inside;
  return listOf(takenAt(node));
}

function listOf<Taken>(taken: Taken | undefined): readonly Taken[] {
  return taken === undefined ? [] : [taken];
}

function selectInside<Taken>(
  node: AnyStateNode,
  value: StateValueMap,
  takenAt: (node: AnyStateNode) => Taken | undefined,
): readonly Taken[] {
  const taken: Taken[] = [];
  for (const region in value) taken.push(...select(node.states[region]!, value[region] ?? {}, takenAt));
  return taken;
}

function hasNoTarget({ target = [] }: AnyTransitionDefinition): boolean {
  return target.length === 0;
}
