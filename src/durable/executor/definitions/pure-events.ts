import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition, EventObject } from 'xstate';
import { asBuiltInAction, HOOK, statesOf } from '../../../../actors/xstate/machines.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { INIT } from '../../messages/child-events.ts';

/** Built-in actions whose effects stay within the actor, or become visible only with its next snapshot. */
const PURE_ACTIONS: ReadonlySet<string> = new Set(['xstate.assign', 'xstate.cancel', 'xstate.emit', HOOK]);
/** Limits the cache size, because callers can send any number of distinct event types. */
const CACHED_TYPES_MAX = 1000;

/**
 * Determines which events are pure, meaning that they cannot trigger an action with side effects in any
 * state. An executor may process a pure event before it is on disk, so that the event and its result share
 * one flush. The analysis is conservative: when in doubt, an event is impure.
 */
export class PureEvents {
  readonly #machine: AnyStateMachine;
  readonly #nodes: readonly AnyStateNode[];
  readonly #cache = new Map<string, boolean>();

  constructor(machine: AnyStateMachine) {
    this.#machine = machine;
    this.#nodes = statesOf(machine.root);
  }

  has(type: string): boolean {
    // A durable function must see nothing that is not on disk.
    if (functionOf(this.#machine)) return false;
    const cached = this.#cache.get(type);
    if (cached !== undefined) return cached;
    const seen = new Set<unknown>();
    const isPure =
      (type === INIT ? this.#isPureStateChange(seen) : this.#isPureEvent(type, seen)) &&
      this.#nodes.every(({ always = [] }) => this.#arePure(always, seen));
    if (this.#cache.size < CACHED_TYPES_MAX) this.#cache.set(type, isPure);
    return isPure;
  }

  #isPureEvent(type: string, seen: Set<unknown>): boolean {
    return this.#arePureWhere((descriptor) => descriptor === type || descriptor.includes('*'), seen);
  }

  #arePureWhere(matches: (descriptor: string) => boolean, seen: Set<unknown>): boolean {
    return this.#nodes.every(({ transitions }) =>
      [...transitions].every(
        ([descriptor, candidates]) => !matches(descriptor) || this.#arePure(candidates, seen),
      ),
    );
  }

  #arePure(transitions: readonly AnyTransitionDefinition[], seen: Set<unknown>): boolean {
    return transitions.every((transition) => {
      if (seen.has(transition)) return true;
      seen.add(transition);
      const { actions, target } = transition;
      return this.#arePureActions(actions, seen) && (target === undefined || this.#isPureStateChange(seen));
    });
  }

  /**
   * Checks all entry, exit and initial actions, on the assumption that a state change may exit and enter any
   * state.
   */
  #isPureStateChange(seen: Set<unknown>): boolean {
    if (seen.has(this)) return true;
    seen.add(this);
    return (
      this.#nodes.every((node) => {
        const initial = node.type === 'compound' ? node.initial.actions : [];
        return this.#arePureActions([...node.entry, ...node.exit, ...initial], seen);
      }) && this.#arePureWhere((descriptor) => /^xstate\.done\.state|\*/.test(descriptor), seen)
    );
  }

  #arePureActions(actions: readonly unknown[], seen: Set<unknown>): boolean {
    return actions.every((action) => {
      const name = typeof action === 'string' ? action : (action as { readonly type: string }).type;
      const resolved = typeof action === 'function' ? action : this.#machine.implementations.actions[name];
      if (resolved === undefined) return true;
      const builtIn = asBuiltInAction(resolved);
      if (builtIn === undefined) return false;
      const { type, event, delay } = builtIn;
      if (type !== 'xstate.raise') return PURE_ACTIONS.has(type);
      // A non-numeric delay may resolve to undefined, in which case the event is raised within the same macrostep.
      if (typeof delay === 'number') return true;
      const raised = typeof event === 'object' ? (event as EventObject | null)?.type : undefined;
      return raised === undefined ? this.#arePureWhere(() => true, seen) : this.#isPureEvent(raised, seen);
    });
  }
}
