import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import type { Cancel } from '../../../actors/core/world.ts';
import type { ActorClient } from '../client/actor-client.ts';
import type { ActorObserver } from '../client/subscriptions.ts';
import type { ActorKey } from '../messages/addresses.ts';

/** The reason why a subscription receives no more snapshots. */
export type End =
  | { readonly kind: 'done' | 'stopped' | 'closed' | 'absent' | 'conflict' }
  | { readonly kind: 'failed'; readonly error: unknown };

export interface SnapshotListener {
  next(snapshot: AnyMachineSnapshot): void;
  end(end: End): void;
  resync?(): void;
  /** Whether to keep waiting if the actor does not exist yet. */
  readonly waitsForStart: boolean;
  /** Whether `next` needs only the snapshot with which the actor ends. */
  readonly skipsActive?: boolean;
}

/** An actor, and what is needed to decode its snapshots. */
export interface ObservedActor {
  readonly key: ActorKey;
  readonly logic: AnyStateMachine;
  readonly client: ActorClient;
  /** Set if an actor with another input must end the subscription. */
  readonly inputDigest?: string | undefined;
}

/** Passes the snapshots of an actor to a listener, and unsubscribes when they end for any reason. */
export class SnapshotSubscription implements ActorObserver {
  readonly #actor: ObservedActor;
  readonly #listener: SnapshotListener;
  #unsubscribe: Cancel | undefined;

  /** @throws ClosedError if the client is closed. */
  constructor(actor: ObservedActor, listener: SnapshotListener) {
    this.#actor = actor;
    this.#listener = listener;
    this.#unsubscribe = actor.client.subscribe(actor.key, this);
  }

  get skipsActive(): boolean | undefined {
    return this.#listener.skipsActive;
  }

  get inputDigest(): string | undefined {
    return this.#actor.inputDigest;
  }

  unsubscribe(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  snapshot(packed: Uint8Array): void {
    const { client, logic, key } = this.#actor;
    try {
      const snapshot = this.skipsActive
        ? client.finalSnapshotOf(logic, key, packed)
        : client.sharedSnapshotOf(logic, key, packed);
      if (snapshot === undefined) return;
      if (snapshot.status === 'error') throw snapshot.error;
      this.#listener.next(snapshot);
      if (snapshot.status !== 'active') this.#end({ kind: 'done' });
    } catch (error) {
      this.#end({ kind: 'failed', error });
    }
  }

  failed(packed: Uint8Array): void {
    this.#end({ kind: 'failed', error: this.#actor.client.unpack(packed) });
  }

  absent(): void {
    if (!this.#listener.waitsForStart) this.#end({ kind: 'absent' });
  }

  conflict(): void {
    this.#end({ kind: 'conflict' });
  }

  stopped(): void {
    this.#end({ kind: 'stopped' });
  }

  closed(): void {
    this.#end({ kind: 'closed' });
  }

  resync(): void {
    this.#listener.resync?.();
  }

  #end(end: End): void {
    if (this.#unsubscribe === undefined) return;
    this.unsubscribe();
    this.#listener.end(end);
  }
}
