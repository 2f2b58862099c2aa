import type {
  AnyActor,
  AnyActorRef,
  AnyActorScope,
  EventObject,
  InspectionEvent,
  Observer,
  Subscription,
} from 'xstate';
import { RemoteActor } from '../api/remote-actor.ts';
import { adopt, markStopped, stopDescendantsOf } from './children.ts';
import { Listeners } from './listeners.ts';
import { runsOnStart } from './logic-kinds.ts';

/*
 * Intercepts what happens to the XState actors of one instance. The hooks are on the actors instead of their logic,
 * so they work for every kind of logic, including custom and wrapped logic.
 */

/** The members of an XState actor that have no public API. */
interface Internals extends Pick<AnyActor, 'on' | 'subscribe' | 'start' | 'system'> {
  readonly _actorScope: AnyActorScope;
  readonly _syncSnapshot: boolean | undefined;
  /** 0 until the actor has started. */
  readonly _processingStatus: number;
  /** Receives every event, however it was sent. */
  _send(event: EventObject): void;
  _stop(): unknown;
}
type Hooked = AnyActorRef & Internals;

const HOOKS = Symbol('hooks');
const INSPECT = Symbol('inspect');
type HookedSystem = AnyActorRef['system'] & {
  [HOOKS]: ActorHooks;
  [INSPECT]?: AnyActorRef['system']['inspect'];
  _sendInspectionEvent(event: InspectionEvent): void;
  _unregister(actor: AnyActorRef): void;
};

export interface HookHandlers {
  /** Called when XState has created a child, before the child has a snapshot. */
  created(child: AnyActorRef): void;
  starting(child: AnyActorRef): void;
  /** Returns whether an actor may process an event now. `sender` is known only if XState has relayed the event. */
  admits(receiver: AnyActorRef, event: EventObject, sender: AnyActorRef | undefined): boolean;
  /** Returns whether a reference is the address of a descendant that no longer exists. */
  isGone(reference: RemoteActor): boolean;
  listenerAdded(): void;
}

export class ActorHooks {
  readonly handlers: HookHandlers;
  /** The innermost actor whose code is running synchronously. */
  acting: AnyActorRef | undefined;
  /** The source of the event that XState is about to deliver. */
  sender: AnyActorRef | undefined;
  listeners: Listeners | undefined;

  constructor(handlers: HookHandlers) {
    this.handlers = handlers;
  }

  /** Hooks a root actor that is being created, and all its future descendants. */
  attach(root: AnyActorRef): void {
    const system = root.system as HookedSystem;
    const { _sendInspectionEvent: send, inspect } = system;
    system[HOOKS] = this;
    system[INSPECT] = inspect;
    system.inspect = (observer) => this.track(root, inspect(observer));
    // With `system.inspect`, XState would copy each event, which costs more than processing most events.
    system._sendInspectionEvent = (event) => {
      if (event.type === '@xstate.actor') this.#attachChild(event.actorRef as Hooked);
      send(event);
      if (event.type === '@xstate.event') this.sender = event.sourceRef as AnyActorRef | undefined;
    };
    this.#hook(root as Hooked);
    this.acting = root;
  }

  track(target: AnyActorRef, subscription: Subscription): Subscription {
    const { acting } = this;
    this.listeners ??= new Listeners();
    // An actor that initializes has no snapshot yet.
    const isLost =
      acting !== undefined && ((acting as Hooked)._processingStatus === 0 || !runsOnStart(acting));
    const tracked = this.listeners.add(subscription, { target, isLost });
    this.handlers.listenerAdded();
    return tracked;
  }

  #attachChild(child: Hooked): void {
    adopt(child);
    this.#hook(child);
    this.handlers.created(child);
    // XState leaves the children that it has lost track of running, and all children of an actor that throws.
    const ended = (): void => stopDescendantsOf(child);
    subscribeAsHost(child, { complete: ended, error: ended });
  }

  #hook(actor: Hooked): void {
    Object.assign(actor, METHODS);
    const scope = actor._actorScope;
    const { actionExecutor } = scope;
    scope.actionExecutor = (action) => {
      if (action.type === 'xstate.stopChild') {
        const child = action.params as unknown as AnyActorRef | undefined;
        if (child instanceof RemoteActor && this.handlers.isGone(child)) return;
        // XState stops the child only after the transition, which may already create its successor.
        if (child?._parent === actor) markStopped(child);
      }
      actionExecutor(action);
    };
  }
}

/** Subscribes without counting as a listener of the user. */
export function subscribeAsHost<Snapshot>(actor: AnyActorRef, observer: Observer<Snapshot>): void {
  originalsOf(actor).subscribe.call(actor, observer as never);
}

/** Listens to all emitted events without counting as a listener of the user. */
export function listenAsHost(actor: AnyActorRef, listener: (event: EventObject) => void): void {
  originalsOf(actor).on.call(actor, '*', listener);
}

/** Inspects the system of an actor without counting as a listener of the user. */
export function inspectAsHost({ system }: AnyActorRef, observer: (event: InspectionEvent) => void): void {
  ((system as HookedSystem)[INSPECT] ?? system.inspect)(observer);
}

function originalsOf(actor: object): Internals {
  return Object.getPrototypeOf(actor);
}

function hooksOf({ system }: Hooked): ActorHooks {
  return (system as HookedSystem)[HOOKS];
}

function actAs<Result>(actor: Hooked, method: (event: EventObject) => Result, event?: EventObject): Result {
  const hooks = hooksOf(actor);
  const outer = hooks.acting;
  hooks.acting = actor;
  try {
    return method.call(actor, event!);
  } finally {
    hooks.acting = outer;
  }
}

/** All actors share these functions, because closures would add to the cost of every load. */
const METHODS = {
  _send(this: Hooked, event: EventObject): void {
    const hooks = hooksOf(this);
    const { sender } = hooks;
    hooks.sender = undefined;
    // XState fails the receiver of a malformed event.
    if (typeof event?.type !== 'string' || hooks.handlers.admits(this, event, sender))
      actAs(this, originalsOf(this)._send, event);
  },

  start(this: Hooked): unknown {
    if (this._parent !== undefined) hooksOf(this).handlers.starting(this);
    return actAs(this, originalsOf(this).start);
  },

  _stop(this: Hooked): unknown {
    if (this._parent !== undefined) markStopped(this);
    else if (!hooksOf(this).handlers.admits(this, { type: 'xstate.stop' }, undefined)) return this;
    if (this._parent !== undefined && this._processingStatus === 0) {
      // Stopping an actor that has not started notifies no observer, and does not release its `systemId`.
      (this.system as HookedSystem)._unregister(this);
      stopDescendantsOf(this);
    }
    return actAs(this, originalsOf(this)._stop);
  },

  on(this: Hooked, ...values: Parameters<Internals['on']>): Subscription {
    return hooksOf(this).track(this, originalsOf(this).on.apply(this, values));
  },

  subscribe(this: Hooked, ...values: unknown[]): Subscription {
    const hooks = hooksOf(this);
    const subscription: Subscription = Reflect.apply(originalsOf(this).subscribe, this, values);
    // XState implements `onSnapshot` with a subscription that it renews whenever the child starts.
    const isByXState = this._syncSnapshot && this._processingStatus === 0 && hooks.acting === this;
    return isByXState ? subscription : hooks.track(this, subscription);
  },
};
