/*
 * Lets a host take part in what happens to a root actor and its descendants. The hooks are on the actors instead of
 * their logic, so they work for every kind of logic, including custom and wrapped logic.
 */
import type { AnyActor, AnyActorRef, EventObject, InspectionEvent, Observer, Subscription } from 'xstate';
import { hasStarted, interceptActions, type PlannedAction, type PrivateActor } from './actors.ts';

/**
 * The operations that XState reports to a host. They correspond to the runtime operations of the interface for
 * durable hosts in XState 6 (`xstate/durable`), whose names are in parentheses.
 */
export interface ActorHost {
  /** Called when XState has created a child, before the child has a snapshot (`spawnActor`). */
  created(child: AnyActorRef): void;
  /** Called before a child starts (`startActor`). */
  starting(child: AnyActorRef): void;
  /** Called before an actor starts, processes an event or stops. XState changes its snapshot at no other time. */
  running(actor: AnyActorRef): void;
  /** Called as soon as it is decided that a child stops, and possibly again when it does (`stopActor`). */
  stopping(child: AnyActorRef): void;
  /** Called when a child has finished, failed or stopped (`terminateActor`). */
  ended(child: AnyActorRef): void;
  /** Called when a parent has dropped a `ChildReference`, to which nothing else refers. */
  dropped(child: AnyActorRef): void;
  /**
   * Returns whether an actor may process an event now (`sendEvent`). `sender` is known only if XState has relayed
   * the event.
   */
  admits(receiver: AnyActorRef, event: EventObject, sender: AnyActorRef | undefined): boolean;
  /** Called with the promise that an action has returned, which XState ignores. */
  actionPending(promise: Promise<unknown>): void;
  /** Returns whether the target of `stopChild` stands for a descendant that no longer exists. */
  isGone(target: unknown): boolean;
  /** Called when user code has called `on`, `subscribe` or `inspect`. Returns the subscription for that code. */
  subscribed(target: AnyActorRef, subscription: Subscription): Subscription;
}

type Hooked = PrivateActor & Pick<AnyActor, 'on' | 'subscribe'>;

/** All copies of this module share the symbol. */
const HOOKS = Symbol.for('synod.hooks');
const INSPECT = Symbol('inspect');
type HookedSystem = PrivateActor['system'] & {
  [HOOKS]: ActorHooks;
  [INSPECT]?: AnyActorRef['system']['inspect'];
};

/** Connects one XState system to its host. */
export class ActorHooks {
  readonly host: ActorHost;
  /** The innermost actor whose code is running synchronously. */
  acting: AnyActorRef | undefined;
  /** The source of the event that XState is about to deliver. */
  sender: AnyActorRef | undefined;
  /** How many actions have run that XState does not implement itself. */
  customActions = 0;

  constructor(host: ActorHost) {
    this.host = host;
  }

  /** Hooks a root actor that is being created, and all its future descendants. */
  attach(root: AnyActorRef): void {
    const system = root.system as HookedSystem;
    const { _sendInspectionEvent: send, inspect } = system;
    system[HOOKS] = this;
    system[INSPECT] = inspect;
    system.inspect = (observer) => this.host.subscribed(root, inspect(observer));
    // With `system.inspect`, XState would copy each event, which costs more than processing most events.
    system._sendInspectionEvent = (event) => {
      if (event.type === '@xstate.actor') this.#attachChild(event.actorRef as Hooked);
      send(event);
      if (event.type === '@xstate.event') this.sender = event.sourceRef as AnyActorRef | undefined;
    };
    this.#hook(root as Hooked);
    this.acting = root;
  }

  #attachChild(child: Hooked): void {
    this.#hook(child);
    this.host.created(child);
    const ended = (): void => this.host.ended(child);
    subscribeAsHost(child, { complete: ended, error: ended });
  }

  #hook(actor: Hooked): void {
    Object.assign(actor, METHODS);
    interceptActions(actor, (action, execute) => {
      if (action.type === 'xstate.stopChild') {
        const child = action.params as unknown as AnyActorRef | undefined;
        if (this.host.isGone(child)) return;
        // XState stops the child only after the transition, which may already create its successor.
        if (child?._parent === actor) this.host.stopping(child);
      }
      const isCustom = !action.type.startsWith('xstate.');
      if (isCustom) this.customActions += 1;
      execute(isCustom ? this.#observed(action) : action);
    });
  }

  #observed(action: PlannedAction): PlannedAction {
    const exec: PlannedAction['exec'] = (info, params) => {
      const result: unknown = action.exec?.(info, params);
      // The `then` of a subclass or of another thenable may start work, such as a lazy query.
      if (result instanceof Promise && result.constructor === Promise) this.host.actionPending(result);
    };
    return { ...action, exec };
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

export function hostOf({ system }: AnyActorRef): ActorHost | undefined {
  return (system as Partial<HookedSystem>)[HOOKS]?.host;
}

function originalsOf(actor: object): Hooked {
  return Object.getPrototypeOf(actor);
}

function hooksOf({ system }: Hooked): ActorHooks {
  return (system as HookedSystem)[HOOKS];
}

function actAs<Result>(actor: Hooked, method: (event: EventObject) => Result, event?: EventObject): Result {
  const hooks = hooksOf(actor);
  const outer = hooks.acting;
  hooks.acting = actor;
  hooks.host.running(actor);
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
    if (typeof event?.type !== 'string' || hooks.host.admits(this, event, sender))
      actAs(this, originalsOf(this)._send, event);
  },

  start(this: Hooked): unknown {
    if (this._parent !== undefined) hooksOf(this).host.starting(this);
    return actAs(this, originalsOf(this).start);
  },

  _stop(this: Hooked): unknown {
    if (this._parent !== undefined) hooksOf(this).host.stopping(this);
    else if (!hooksOf(this).host.admits(this, { type: 'xstate.stop' }, undefined)) return this;
    if (this._parent !== undefined && !hasStarted(this)) {
      // Stopping an actor that has not started notifies no observer, and does not release its `systemId`.
      this.system._unregister(this);
      hooksOf(this).host.ended(this);
    }
    return actAs(this, originalsOf(this)._stop);
  },

  on(this: Hooked, ...values: Parameters<Hooked['on']>): Subscription {
    return hooksOf(this).host.subscribed(this, originalsOf(this).on.apply(this, values));
  },

  subscribe(this: Hooked, ...values: unknown[]): Subscription {
    const hooks = hooksOf(this);
    const subscription: Subscription = Reflect.apply(originalsOf(this).subscribe, this, values);
    // XState implements `onSnapshot` with a subscription that it renews whenever the child starts.
    const isByXState = this._syncSnapshot && !hasStarted(this) && hooks.acting === this;
    return isByXState ? subscription : hooks.host.subscribed(this, subscription);
  },
};
