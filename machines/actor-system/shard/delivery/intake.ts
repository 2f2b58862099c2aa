import type { Reply, Result } from '../../messages/client-messages.ts';
import type { Caller, SubscribeOperation } from '../../messages/operations.ts';
import {
  type ActorKey,
  callerOf,
  type EndOperation,
  type EventOperation,
  type InputOperation,
  isEvent,
  type KeyedOperation,
  keyAddressOf,
  keyOf,
  type Operation,
  uniqueName,
} from '../../messages/operations.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardBackend } from '../backend.ts';
import type { Executors } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Mailboxes } from '../mailboxes/mailboxes.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Replies } from '../responses/replies.ts';
import type { Stream, Streams } from '../responses/streams.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { type CallKeys, eventOf } from './call-keys.ts';

/**
 * While more than this many bytes of actors are loading, a start resolves only after it has been processed.
 * This applies backpressure, because actors cannot be evicted until then.
 */
const LOADING_BYTES_MAX = 32 * 1024 * 1024;

/** A crowded shard loads this many actors per turn for the operations of other actors, and postpones the rest. */
const CROWDED_LOADS_MAX = 16;

/** A retry waits this long for a supervised restart. After a longer wait, its caller would no longer expect an effect. */
const RESTART_WAIT_MS_MAX = 5000;

export interface IntakeOptions {
  readonly keys: CallKeys;
  readonly directory: Directory;
  readonly mailboxes: Mailboxes;
  readonly activations: Activations;
  readonly runner: Runner;
  readonly watchers: Watchers;
  readonly executors: Executors;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly timeMs: () => number;
  readonly mailboxMax: number;
  readonly isDurable: boolean;
  readonly fitsKey: ShardBackend['fitsKey'];
  /** Unique across all runs of all shards. */
  readonly nonce: string;
}

/** Decides whether to queue an operation in its actor's mailbox or to respond immediately. */
export class Intake {
  readonly #options: IntakeOptions;
  #incarnations = 0;
  #crowdedLoads = 0;

  constructor(options: IntakeOptions) {
    this.#options = options;
  }

  /** Makes the reads with which operations are accepted. See `Reads`. */
  probe(operations: readonly Operation[]): void {
    const { directory, fitsKey } = this.#options;
    // Probing an actor reads its whole unloaded mailbox, so a probe for each operation would take quadratic time.
    const keys = operations.flatMap((operation) =>
      operation.kind === 'unsubscribe' ? [] : [keyOf(operation)],
    );
    for (const key of new Map(keys.map((key) => [uniqueName(key), key])).values())
      if (fitsKey(key)) directory.probe(key);
    for (const operation of operations) this.#options.keys.probe(operation);
  }

  /** Returns whether an operation starts, deletes or misses an actor. Needs the reads of {@link probe}. */
  dependsOnExistence(operations: readonly Operation[]): boolean {
    const { directory, fitsKey } = this.#options;
    return operations.some((operation) => {
      if (operation.kind === 'unsubscribe' || operation.kind === 'unwatch') return false;
      const key = keyOf(operation);
      return operation.kind === 'stop' || (fitsKey(key) && !directory.has(key));
    });
  }

  /** Accepts an operation from a client or from another actor. Operations from actors have no `caller`. */
  accept(operation: Operation, caller?: Caller, openStream?: () => Stream | undefined): Result {
    const { directory, runner, activations, streams, keys } = this.#options;
    if (operation.kind === 'unsubscribe') {
      streams.unsubscribe(caller!.session, operation.subscription);
      return null;
    }
    const requester = caller === undefined ? callerOf(operation) : undefined;
    if (requester !== undefined) {
      this.#options.replies.respond(requester, operation as EventOperation | EndOperation);
      return null;
    }
    const address = caller === undefined ? keyAddressOf(operation) : undefined;
    if (address !== undefined) {
      keys.settle(address, operation as EventOperation | EndOperation);
      return null;
    }
    const known = operation.kind === 'keyed' ? keys.check(operation, caller) : undefined;
    if (known !== undefined) return known;
    const key = keyOf(operation);
    const fits = this.#options.fitsKey(key);
    if (operation.kind === 'start' && !fits) return 'tooLong';
    if (caller === undefined && fits && this.#postpone(key, operation)) return null;
    const actor = fits ? directory.find(key) : undefined;
    if (actor !== undefined) runner.classify(actor);
    if (operation.kind === 'start' && actor?.exists !== true) {
      return this.#enqueue(
        actor ?? directory.create(key),
        operation,
        activations.loads.bytes > LOADING_BYTES_MAX ? caller : this.#callerIfInMemory(caller),
        this.#nextIncarnation(),
      );
    }
    const result = this.#decide(operation, actor, caller, openStream);
    // Wake-ups from the journal skip actors that are in memory, so load this actor even if the operation does
    // not need it.
    if (actor !== undefined && result !== 'pending') runner.advance(actor);
    return result;
  }

  /**
   * Queues an input that originated inside an actor in its mailbox, so that the journal determines the order
   * of all inputs.
   */
  acceptInput(operation: InputOperation, activation: number, incarnation: string): void {
    const { directory, mailboxes, activations, runner } = this.#options;
    // The actor may have been evicted while the input was in flight.
    const actor = activations.actorOf(activation) ?? directory.find(keyOf(operation));
    if (actor === undefined) return;
    if (actor.record?.incarnation === incarnation && actor.stops === 0)
      mailboxes.offer(actor, operation).producer = activation;
    runner.advance(actor);
  }

  endTurn(): void {
    this.#crowdedLoads = 0;
  }

  /**
   * Keeps a burst of starts or events from loading all their actors at once. Their senders cannot be slowed down, because
   * one step may have sent them all. Returns false if the operation must be accepted as usual.
   */
  #postpone(key: ActorKey, operation: Operation): boolean {
    const { directory, mailboxes, activations, timeMs } = this.#options;
    const { loads } = activations;
    if (!(loads.isFull || directory.isFull) || directory.inMemory(key) !== undefined) return false;
    const { kind } = operation;
    // A rejected event must leave its key free, and that decision needs the record of the actor.
    if (kind === 'stop' || kind === 'keyed' || directory.isBeingStopped(key)) return false;
    if (loads.bytes <= LOADING_BYTES_MAX && this.#crowdedLoads++ < CROWDED_LOADS_MAX) return false;
    const exists = directory.has(key);
    if (kind !== 'start' && exists)
      mailboxes.postpone(operation, { afterTimersMs: isEvent(operation) ? timeMs() : undefined });
    if (kind === 'start' && !exists) mailboxes.postpone(operation, { incarnation: this.#nextIncarnation() });
    return kind === 'start' || exists;
  }

  #nextIncarnation(): string {
    return `${this.#options.nonce}.${(++this.#incarnations).toString(36)}`;
  }

  #decide(
    operation: Operation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
    openStream: (() => Stream | undefined) | undefined,
  ): Result {
    if (isEvent(operation)) return this.#acceptEvent(operation, actor, caller);
    switch (operation.kind) {
      case 'keyed':
        return this.#acceptKeyed(operation, actor, caller);
      case 'stop':
        return actor?.exists ? this.#enqueue(actor, operation, this.#callerIfInMemory(caller)) : 'noActor';
      case 'retry':
        if (actor?.exists !== true) return 'noActor';
        if (actor.state === 'unreadable' && actor.stops === 0)
          return this.#reply(caller!, { kind: 'failed', error: actor.result });
        if (actor.state === 'backingOff' && actor.stops === 0 && this.#isRestartFar(actor))
          return 'restarting';
        return this.#enqueue(actor, operation, caller);
      case 'read': {
        if (actor === undefined) return 'noActor';
        const isBehindOthers = actor.mailbox.length > 0 && (actor.state !== 'unreadable' || actor.stops > 0);
        const reply = isBehindOthers || actor.isUnparking ? undefined : this.#options.runner.read(actor);
        return reply === undefined
          ? this.#enqueue(actor, operation, caller)
          : this.#reply(caller!, reply, true);
      }
      case 'subscribe':
        this.#subscribe(operation, actor, openStream?.());
        return null;
      case 'watch':
      case 'unwatch':
        if (actor === undefined && operation.kind === 'watch')
          this.#options.watchers.notifyOfAbsence(keyOf(operation), operation.watcher);
        return actor === undefined ? null : this.#enqueue(actor, operation, undefined);
      default:
        // The operation is a `start` for an actor that already exists.
        return null;
    }
  }

  #isRestartFar({ record }: ManagedActor): boolean {
    return record!.restartMs - this.#options.timeMs() > RESTART_WAIT_MS_MAX;
  }

  #acceptEvent(
    operation: EventOperation | EndOperation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
  ): Result {
    const rejection = this.#rejectEvent(operation, actor, caller);
    if (rejection !== undefined) return rejection;
    const { kind } = operation;
    const { record, stops } = actor!;
    const state = stops === 0 ? actor!.state : undefined;
    // An actor that is not loaded yet may turn out to be unreadable or done, so the reply has to wait.
    const isUnknown = (state === 'evicted' || state === 'loading') && record?.snapshot !== undefined;
    const needsReply = kind === 'ask' || isUnknown || (!this.#options.isDurable && state !== 'backingOff');
    const waiting = needsReply && (kind === 'send' || kind === 'ask') ? caller : undefined;
    return this.#enqueue(actor!, operation, waiting, undefined, caller !== undefined);
  }

  /** Decides without loading the actor, because a repeated call may rely on the key as soon as it is taken. */
  #acceptKeyed(
    operation: KeyedOperation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
  ): Result {
    const { keys, isDurable } = this.#options;
    const isDone = actor?.stops === 0 && actor.summary?.status === 'done';
    const rejection = isDone
      ? this.#reject(actor, eventOf(operation), 'ended')
      : this.#rejectEvent(eventOf(operation), actor, caller);
    if (rejection !== undefined) return rejection;
    const { event, result } = keys.take(operation, caller);
    const waitsForStep = !isDurable && event.kind === 'send' && actor!.state !== 'backingOff';
    return this.#enqueue(actor!, event, waitsForStep ? caller : undefined) ?? result;
  }

  /** Rejects an event that its actor cannot take. Returns undefined if the event may be queued. */
  #rejectEvent(
    operation: EventOperation | EndOperation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
  ): Result | undefined {
    const { executors, mailboxMax } = this.#options;
    const { kind } = operation;
    const waiting = kind === 'send' || kind === 'ask' ? caller : undefined;
    if (actor?.exists !== true) return this.#reject(actor, operation, 'noActor');
    const { record, mailbox } = actor;
    // If a `stop` is queued, the event is for the next actor with this id, so the current state does not
    // apply.
    const state = actor.stops === 0 ? actor.state : undefined;
    if (state === 'done') return this.#reject(actor, operation, 'ended');
    if (waiting !== undefined && (state === 'failed' || state === 'unreadable'))
      return this.#reply(waiting, { kind: 'failed', error: record?.error ?? actor.result });
    if (state === 'failed') return this.#reject(actor, operation, 'failed');

    const head = mailbox.at(0);
    const isProcessing = state === 'running' && head !== undefined && head.sequence <= executors.durable;
    const queued = actor.events - (isProcessing && isEvent(head.operation) ? 1 : 0);
    const parked = waiting === undefined ? (actor.parked?.length ?? 0) : 0;
    if (caller !== undefined && queued + parked >= mailboxMax)
      return waiting === undefined ? this.#reject(actor, operation, 'full') : 'full';
    return undefined;
  }

  #subscribe(
    operation: SubscribeOperation,
    actor: ManagedActor | undefined,
    stream: Stream | undefined,
  ): void {
    const { streams, mailboxes } = this.#options;
    const subscription = stream && streams.subscribe(stream, operation);
    if (subscription === undefined) return;
    if (actor === undefined) streams.activate(subscription, { kind: 'absent' });
    else if (actor.state === 'unreadable' && actor.stops === 0)
      streams.activate(subscription, { kind: 'failed', error: actor.result! });
    else mailboxes.append(actor, operation).subscription = subscription;
  }

  /** Returns the caller if the shard is in-memory, where a call resolves only after it has been processed. */
  #callerIfInMemory(caller: Caller | undefined): Caller | undefined {
    return this.#options.isDurable ? undefined : caller;
  }

  #enqueue(
    actor: ManagedActor,
    operation: Operation,
    caller: Caller | undefined,
    incarnation?: string,
    isResent = false,
  ): Result {
    const afterTimersMs = isEvent(operation) ? this.#afterTimersMs(actor) : undefined;
    this.#options.mailboxes[isResent ? 'offer' : 'store'](actor, operation, {
      caller,
      incarnation,
      afterTimersMs,
    });
    this.#options.runner.advance(actor);
    return caller === undefined ? null : 'pending';
  }

  /**
   * Returns the time before which an actor's due timers may not have reached its mailbox. A timer that a later
   * step starts is never due before that time, so the order is the same if the steps are repeated after a crash.
   */
  #afterTimersMs({ state, record, loadMs }: ManagedActor): number | undefined {
    const { isDurable, timeMs } = this.#options;
    if (!isDurable || record?.snapshot === undefined) return undefined;
    if (state === 'evicted' || state === 'unreadable') return timeMs();
    const mayBeOverdue = state === 'loading' || (state === 'running' && (record.dueMs ?? loadMs) < loadMs);
    return mayBeOverdue ? loadMs : undefined;
  }

  #reply(caller: Caller, reply: Reply, isRepeatable = false): Result {
    this.#options.replies.resolve(caller, reply, isRepeatable);
    return 'pending';
  }

  #reject(
    actor: ManagedActor | undefined,
    operation: Operation,
    reason: 'noActor' | 'ended' | 'failed' | 'full',
  ): Result {
    this.#options.runner.reject(actor, operation, reason);
    return reason;
  }
}
