import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { isError } from '../support/realms.ts';
import { createPureScope, type MicrostepTransition, type ResolvedAction } from '../xstate/pure-scope.ts';
import { takeResult } from './action-results.ts';
import { type Address, roleOf } from './address.ts';
import type { Effect } from './effects.ts';
import { QuietEvents } from './quiet-events.ts';
import { RoleSelf, type SelfOwner } from './role-self.ts';
import { featureOfTarget, type UnsupportedFeature, unsupported } from './role-support.ts';

/** An event type that no role handles, because XState reserves the `xstate.` prefix. */
const SETTLE = 'xstate.settle';

/** Caches the analysis of each machine, for restarted nodes and for other nodes on the same thread. */
const quietEvents = new WeakMap<AnyStateMachine, QuietEvents>();

/** Executes the actions of one transition, in order. */
export interface ActionSink {
  effect(effect: Effect): void;
  /** Schedules a delayed event, which `cancelTimer(id)` cancels. */
  startTimer(id: string | undefined, delayMs: number, event: EventObject): void;
  cancelTimer(id: string): void;
  /** Called after each microstep that may have changed the state value. */
  moved?(snapshot: AnyMachineSnapshot): void;
  /** Reports an executed action to the inspector. */
  action?(type: string, params: unknown): void;
  /** Reports a microstep to the inspector. */
  microstep?(
    event: EventObject,
    snapshot: AnyMachineSnapshot,
    transitions: readonly MicrostepTransition[],
  ): void;
}

/** The resolved parameters of XState's `raise` and `sendTo`. */
interface Delivery {
  readonly to?: unknown;
  readonly event: EventObject;
  readonly delay?: unknown;
  readonly id?: string;
}

/**
 * Runs machines through XState's transition function, with a custom actor scope that turns actions into
 * effects. It never starts an XState actor, so the runtime controls IDs, time and randomness, and a macrostep
 * takes a few microseconds.
 */
export class Interpreter {
  readonly #scope: AnyActorScope;
  #sink: ActionSink | undefined;
  #self: RoleSelf | undefined;
  /** Called after the next microstep. */
  #afterMicrostep: (() => void) | undefined;
  /** The events of `sendTo(self)`, which XState sends when the macrostep has ended. */
  readonly #deferred: EventObject[] = [];

  constructor() {
    this.#scope = createPureScope({
      executeAction: (action) => this.#execute(action),
      rejectChild: () => this.#reject('spawn'),
      microstep: (event, snapshot, transitions) => {
        this.#afterMicrostep?.();
        this.#sink?.moved?.(snapshot);
        this.#sink?.microstep?.(event, snapshot, transitions);
      },
    });
  }

  /** Creates the `self` of a new actor, which identifies it in {@link start} and {@link step}. */
  createSelf(address: Address, owner: SelfOwner): RoleSelf {
    return new RoleSelf(address, this.#scope.system, owner);
  }

  /** Returns the machine's initial snapshot, and passes its entry actions to `sink`. */
  start(machine: AnyStateMachine, input: unknown, self: RoleSelf, sink: ActionSink): AnyMachineSnapshot {
    return this.#within(self, sink, () => machine.getInitialSnapshot(this.#scope, input));
  }

  /** Returns the snapshot after an event, and passes the transition's actions to `sink`. */
  step(
    snapshot: AnyMachineSnapshot,
    event: EventObject,
    self: RoleSelf,
    sink: ActionSink,
  ): AnyMachineSnapshot {
    return this.#within(
      self,
      sink,
      () =>
        this.#stepInPlace(snapshot, event, sink) ?? snapshot.machine.transition(snapshot, event, this.#scope),
    );
  }

  /**
   * Takes the fast path for an event that does not change the state value. Returns undefined for other
   * events.
   */
  #stepInPlace(
    snapshot: AnyMachineSnapshot,
    event: EventObject,
    sink: ActionSink,
  ): AnyMachineSnapshot | undefined {
    // The inspector needs XState's own microsteps.
    if (sink.microstep !== undefined) return undefined;
    const quiet = quietEventsOf(snapshot.machine);
    const actions = quiet.actionsAt(snapshot, event);
    if (actions === undefined) return undefined;
    const { self, system } = this.#scope;
    const info = { context: snapshot.context, event, self, system };
    let raised: EventObject[] | undefined;
    for (const { type, exec, params: paramsOf } of actions) {
      const params = paramsOf?.(info) as Delivery | undefined;
      // XState raises an event immediately if its delay function does not return a number.
      if (params?.event !== undefined && typeof params.delay !== 'number')
        raised = [...(raised ?? []), params.event];
      else this.#execute({ type, info, params, exec });
    }
    let next = quiet.isStable(snapshot, event) ? snapshot : this.#settle(snapshot, event);
    if (raised === undefined) return next;
    for (const each of raised)
      if (next.status === 'active') next = next.machine.transition(next, each, this.#scope);
    return next;
  }

  /** Takes the eventless transitions that follow an event whose own transitions have already been taken. */
  #settle(snapshot: AnyMachineSnapshot, event: EventObject): AnyMachineSnapshot {
    // XState first finds no transition for this type. The guards and actions that follow need the real type.
    const copy = { ...event, type: SETTLE };
    this.#afterMicrostep = () => {
      copy.type = event.type;
    };
    try {
      return snapshot.machine.transition(snapshot, copy, this.#scope);
    } finally {
      this.#afterMicrostep = undefined;
    }
  }

  #within<T extends AnyMachineSnapshot>(self: RoleSelf, sink: ActionSink, run: () => T): T {
    this.#sink = sink;
    this.#self = self;
    this.#scope.self = self as unknown as AnyActorScope['self'];
    try {
      const next = run();
      if (next.status === 'error') throw next.error;
      if (this.#deferred.length > 0) for (const event of this.#deferred.splice(0)) self.send(event);
      return next;
    } catch (error) {
      this.#deferred.length = 0;
      // XState looks up a computed target among the children before it passes the action to the scope.
      const [, target] =
        (isError(error) && /^Unable to send event to actor '(.*)' from/.exec(error.message)) || [];
      if (target !== undefined) this.#reject(featureOfTarget(target) ?? 'sendTo');
      throw error;
    } finally {
      this.#sink = undefined;
    }
  }

  #execute({ type, info, params, exec }: ResolvedAction): void {
    const sink = this.#sink!;
    switch (type) {
      case 'xstate.raise':
      case 'xstate.sendTo': {
        const { to, event, delay, id } = params as Delivery;
        const isSent = type === 'xstate.sendTo';
        if (isSent && to !== this.#self) this.#reject('sendTo');
        // XState has already queued a raised event without a delay within this macrostep.
        if (typeof delay === 'number') sink.startTimer(id, Number.isNaN(delay) ? 0 : delay, event);
        else if (isSent) this.#deferred.push(event);
        return;
      }
      case 'xstate.cancel':
        sink.cancelTimer((params as { sendId: string }).sendId);
        return;
      case 'xstate.spawnChild':
      case 'xstate.stopChild':
        this.#reject(type === 'xstate.stopChild' ? 'stopChild' : 'spawn');
        return;
      default:
        takeResult(exec?.(info, params), sink, this.#self!.id, type);
        sink.action?.(type, params);
    }
  }

  #reject(feature: UnsupportedFeature): never {
    const { id } = this.#self!;
    throw unsupported(roleOf(id), id, feature);
  }
}

function quietEventsOf(machine: AnyStateMachine): QuietEvents {
  const known = quietEvents.get(machine);
  if (known !== undefined) return known;
  const quiet = new QuietEvents(machine);
  quietEvents.set(machine, quiet);
  return quiet;
}
