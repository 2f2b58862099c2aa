import type { AnyActorLogic, AnyActorRef, EventObject, Observer, Snapshot, Subscription } from 'xstate';
import { type PrivateActor, persistedReferenceTo } from './actors.ts';
import { type ActorHost, hostOf } from './host.ts';

function ignore(): void {}

/**
 * An entry of `snapshot.children` for work that the parent runs itself. XState and a host can persist it and send to it, but
 * it is no actor: it has no mailbox or transitions, and its creation is not reported to inspectors.
 */
export abstract class ChildReference<State extends Snapshot<unknown>> {
  readonly id: string;
  readonly src: string;
  readonly sessionId: string;
  readonly system: PrivateActor['system'];
  readonly logic: AnyActorLogic;
  readonly _parent: AnyActorRef;
  readonly _actorScope: { emit(event: EventObject): void } = { emit: ignore };
  _processingStatus = 0;
  _snapshot: State;
  readonly #host: ActorHost | undefined;
  #observers: Set<Observer<State>> | undefined;

  constructor(parent: AnyActorRef, id: string, src: string, logic: AnyActorLogic, snapshot: State) {
    this.id = id;
    this.src = src;
    this.sessionId = `${parent.sessionId}/${id}`;
    this.system = (parent as PrivateActor).system;
    this.logic = logic;
    this._parent = parent;
    this._snapshot = snapshot;
    this.#host = hostOf(parent);
    this.#host?.created(this.ref);
  }

  get ref(): AnyActorRef {
    return this as unknown as AnyActorRef;
  }

  getSnapshot(): State {
    return this._snapshot;
  }

  getPersistedSnapshot(): State {
    return this._snapshot;
  }

  toJSON(): object {
    return persistedReferenceTo(this.id);
  }

  subscribe(
    next: Observer<State> | Observer<State>['next'],
    error?: () => void,
    complete?: () => void,
  ): Subscription {
    const observer = (typeof next === 'object' ? next : { next, error, complete }) as Observer<State>;
    this.#observers = (this.#observers ?? new Set()).add(observer);
    return { unsubscribe: () => this.#observers!.delete(observer) };
  }

  on(): Subscription {
    return { unsubscribe: ignore };
  }

  start(): void {
    this._processingStatus = 1;
  }

  send(event: EventObject): void {
    this._send(event);
  }

  _send(event: EventObject): void {
    if (this._snapshot.status === 'active' && this.#host?.admits(this.ref, event, undefined) !== false)
      this.receive(event);
  }

  _stop(): void {
    this.#host?.stopping(this.ref);
    if (this._snapshot.status === 'active') this.receive({ type: 'xstate.stop' });
  }

  /** Call it when the parent no longer lists the child. */
  drop(): void {
    this._stop();
    this.#host?.dropped(this.ref);
  }

  protected abstract receive(event: EventObject): void;

  protected emit(event: EventObject): void {
    this._actorScope.emit(event);
  }

  /** Changes what is stored, without notifying the observers. */
  protected amend(changes: Partial<State>): void {
    this.#host?.running(this.ref);
    this._snapshot = { ...this._snapshot, ...changes };
  }

  /** Publishes a snapshot. If that is a result, the parent receives the same event as from an actor. */
  protected update(snapshot: State): void {
    const { status, output, error } = snapshot;
    this.#host?.running(this.ref);
    this._snapshot = snapshot;
    for (const observer of this.#observers ?? []) {
      if (status === 'error') observer.error?.(error);
      else if (status !== 'stopped') observer.next?.(snapshot);
      if (status === 'done' || status === 'stopped') observer.complete?.();
    }
    if (status !== 'done' && status !== 'error') return;
    const result = status === 'done' ? { output } : { error };
    this.system._relay(this.ref, this._parent, {
      type: `xstate.${status}.actor.${this.id}`,
      ...result,
      actorId: this.id,
    });
  }
}

/** Works across copies of this module. */
export function isChildReference(child: AnyActorRef): boolean {
  return !Object.hasOwn(child, 'ref');
}
