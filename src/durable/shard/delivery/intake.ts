import type { Caller } from '../../messages/addresses.ts';
import { type ActorKey, incarnationOf, keyOf, uniqueName } from '../../messages/addresses.ts';
import type { Reply, Result } from '../../messages/client-messages.ts';
import type { InputOperation } from '../../messages/operations/input.ts';
import { isEvent, isReadOnly, type Kind, type Operation } from '../../messages/operations.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardBackend, StoredOperation } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Durability } from '../durability.ts';
import type { Executors } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Mailboxes } from '../mailboxes/mailboxes.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Notices } from '../responses/notices.ts';
import type { Replies } from '../responses/replies.ts';
import type { Stream, Streams } from '../responses/streams.ts';
import type { Source } from '../state/actor/usage.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { CallKeys } from './call-keys.ts';
import type { HeldInputs } from './held-inputs.ts';

/** A crowded shard loads this many actors per turn for the operations of other actors, and postpones the rest. */
const CROWDED_LOADS_MAX = 16;

/** Who has sent an operation. Only a client has a `caller` and a stream. */
export interface Call {
  readonly source: Source;
  readonly caller: Caller | undefined;
  readonly openStream: (() => Stream | undefined) | undefined;
}

/** The first half of an operation's handler: what happens when the operation arrives. */
export interface Acceptor<Op> {
  /** The records that are fetched before the methods are called. They must read no others. */
  readonly needs: {
    /** The actor's record, summary and mailbox. If false, `accept` receives no actor. */
    readonly actor: boolean;
    /** Returns the hash of an idempotency key. */
    key?(operation: Op): string | undefined;
    /** When the actor's operations that were committed to the inbox earlier must come first. They may start the actor. */
    readonly inbox: 'always' | 'ifMissing' | 'never';
  };
  /** Whether a crowded shard may queue the operation without calling `accept`, if another actor has sent it. */
  readonly isPostponable: boolean;
  /** Returns a result if the operation bypasses the mailbox. Its actor has not been brought into memory. */
  intercept?(operation: Op, call: Call, parts: IntakeParts): Result | undefined;
  /** Queues the operation, or responds immediately. `actor` is undefined if the id has neither a record nor mail. */
  accept(operation: Op, actor: ManagedActor | undefined, call: Call, parts: IntakeParts): Result;
}

/** The ended actors whose retention has passed, but that no sweep has deleted yet. Needs the reads of `Directory.probe`. */
export interface ExpiredActors {
  hasExpired(key: ActorKey): boolean;
  /** Deletes an actor now if it has expired. */
  free(key: ActorKey): void;
}

export type IntakeParts = IntakeOptions & { readonly intake: Intake };

interface IntakeOptions {
  readonly handlers: Readonly<Record<Kind, Acceptor<Operation>>>;
  readonly keys: CallKeys;
  readonly retention: ExpiredActors;
  readonly directory: Directory;
  readonly records: ActorRecords;
  readonly inbox: ShardBackend['inbox'];
  readonly held: HeldInputs;
  readonly mailboxes: Mailboxes;
  readonly activations: Activations;
  readonly runner: Runner;
  readonly limiter: Limiter;
  readonly watchers: Watchers;
  readonly executors: Executors;
  readonly replies: Replies;
  readonly streams: Streams;
  readonly notices: Notices;
  readonly clock: ShardClock;
  readonly mailboxMax: number;
  readonly durability: Durability;
  readonly fitsKey: ShardBackend['fitsKey'];
  /** Unique across all runs of all shards. */
  readonly nonce: string;
}

/** Passes each arriving operation to its handler, and provides the steps that handlers share. */
export class Intake {
  readonly #options: IntakeParts;
  #incarnations = 0;
  #crowdedLoads = 0;
  /** Set while {@link acceptStored} runs. */
  #writtenMs: number | undefined;
  #acceptedMs: number | undefined;

  constructor(options: IntakeOptions) {
    this.#options = { ...options, intake: this };
  }

  /** Makes the reads with which operations are accepted. See `Reads`. */
  probe(operations: readonly Operation[]): void {
    const { handlers, directory, keys } = this.#options;
    // Probing an actor reads its whole unloaded mailbox, so a probe for each operation would take quadratic time.
    for (const key of this.#actorsOf(operations)) directory.probe(key);
    for (const operation of operations) keys.probe(handlers[operation.kind].needs.key?.(operation));
  }

  /** Returns the actors whose operations in the inbox must come first, whatever the records say. */
  alwaysAwaitedBy(operations: readonly Operation[]): ActorKey[] {
    return operations.filter(({ kind }) => this.#options.handlers[kind].needs.inbox === 'always').map(keyOf);
  }

  /** Returns the actors whose operations in the inbox must come first. Needs the reads of {@link probe}. */
  awaitedBy(operations: readonly Operation[]): ActorKey[] {
    return operations
      .filter((operation) => this.#needsInbox(operation) || this.#followsHeldTimer(operation))
      .map(keyOf);
  }

  /**
   * Returns whether an operation from an actor of this shard must wait for a read of the inbox. Its sender may have
   * overtaken the start of its receiver there. Needs the reads of {@link probe}.
   */
  mustFollowInbox(operation: Operation): boolean {
    const { inbox } = this.#options;
    if (inbox === undefined) return false;
    return (
      (inbox.isBehindWith(operation.machine) && this.#needsInbox(operation)) ||
      this.#followsHeldTimer(operation)
    );
  }

  /** Returns whether a start, such as one in the inbox, would create an actor. Needs the reads of {@link probe}. */
  isFree(key: ActorKey): boolean {
    const { directory, retention, fitsKey } = this.#options;
    return fitsKey(key) && (!directory.has(key) || retention.hasExpired(key));
  }

  /** Accepts an operation from a client or from another actor. Operations from actors have no `caller`. */
  accept(operation: Operation, caller?: Caller, openStream?: Call['openStream']): Result {
    const parts = this.#options;
    const { handlers, directory, runner, held, fitsKey } = parts;
    held.release();
    const handler = handlers[operation.kind];
    const call = { caller, openStream, source: this.#sourceOf(operation, caller) };
    const intercepted = handler.intercept?.(operation, call, parts);
    if (intercepted !== undefined) return intercepted;
    const key = keyOf(operation);
    const needsActor = handler.needs.actor && fitsKey(key);
    const mayPostpone = needsActor && handler.isPostponable && caller === undefined;
    if (mayPostpone && this.#postpone(key, operation, call)) return null;
    const actor = needsActor ? directory.find(key) : undefined;
    if (actor !== undefined) {
      parts.activations.noteAddressed(actor, call.source);
      runner.classify(actor);
    }
    const result = handler.accept(operation, actor, call, parts);
    // Wake-ups from the journal skip actors that are in memory, so load this actor even if the operation does
    // not need it.
    if (actor !== undefined && result !== 'pending') runner.advance(actor);
    if (actor !== undefined && awaitsResult(operation)) parts.activations.noteAwaited(actor);
    return result;
  }

  /** Accepts an operation from the inbox or from a backup. One without a time counts from now. */
  acceptStored({ operation, writtenMs, acceptedMs = writtenMs }: StoredOperation): void {
    this.#acceptedMs = acceptedMs;
    // The clock that has given the time may be ahead of this one.
    this.#writtenMs = Math.min(writtenMs ?? Number.POSITIVE_INFINITY, this.#options.clock.timeMs());
    this.accept(operation);
    this.#writtenMs = undefined;
    this.#acceptedMs = undefined;
  }

  /**
   * Queues an input that originated inside an actor in its mailbox, so that the journal determines the order
   * of all inputs.
   */
  acceptInput(operation: InputOperation, activation: number, incarnation: string): void {
    const { directory, mailboxes, activations, runner, held, limiter } = this.#options;
    // The actor may have been evicted while the input was in flight.
    const actor = activations.actorOf(activation) ?? directory.find(keyOf(operation));
    if (actor === undefined) return;
    held.add(actor, operation.kind === 'timer', () => {
      if (actor.record?.incarnation === incarnation && actor.mailbox.stops === 0) {
        mailboxes.offer(actor, operation).producer = activation;
        const child =
          operation.kind === 'outcome' && operation.parties.sender === undefined
            ? operation.parties.receiver
            : undefined;
        if (child !== undefined) {
          limiter.noteResult(actor, child);
          activations.starts.noteResult(actor, child);
        }
      }
      runner.advance(actor);
    });
  }

  endTurn(): void {
    this.#crowdedLoads = 0;
    this.#options.held.release();
  }

  #needsInbox(operation: Operation): boolean {
    const { inbox } = this.#options.handlers[operation.kind].needs;
    if (inbox !== 'ifMissing') return inbox === 'always';
    const key = keyOf(operation);
    if (this.isFree(key)) return true;
    // The inbox may delete the actor, and start one with the expected input.
    return 'inputDigest' in operation && this.#options.directory.hasOtherInput(key, operation.inputDigest);
  }

  /** Returns whether an operation follows a timer that must wait for the inbox. */
  #followsHeldTimer(operation: Operation): boolean {
    const { inbox, handlers, fitsKey, directory, records, clock } = this.#options;
    const key = keyOf(operation);
    if (isReadOnly(operation) || !handlers[operation.kind].needs.actor || !fitsKey(key)) return false;
    const actor = directory.inMemory(key);
    if (actor !== undefined && actor.mailbox.heldInputs > 0) return true;
    const untilMs = actor === undefined ? clock.timeMs() : this.#overdueUntilMs(actor);
    if (untilMs === undefined || untilMs <= inbox!.acceptedUntilMs(key)) return false;
    // The record of a paused actor has no due time.
    const { dueMs = untilMs, isPaused = false } = (actor ?? records.actor(key))?.record ?? {};
    return isPaused || dueMs < untilMs;
  }

  #sourceOf({ kind }: Operation, caller: Caller | undefined): Source {
    if (kind === 'resume' || kind === 'retry') return 'operator';
    if (caller !== undefined) return 'caller';
    return this.#writtenMs === undefined ? 'actor' : 'inbox';
  }

  /** Returns the distinct actors whose records the operations need. */
  #actorsOf(operations: readonly Operation[]): ActorKey[] {
    const { handlers, fitsKey } = this.#options;
    const keys = operations.filter(({ kind }) => handlers[kind].needs.actor).map(keyOf);
    return [...new Map(keys.map((key) => [uniqueName(key), key])).values()].filter(fitsKey);
  }

  /**
   * Keeps a burst of starts or events from loading all their actors at once. Their senders cannot be slowed down, because
   * one macrostep may have sent them all. Returns false if the operation must be accepted as usual.
   */
  #postpone(key: ActorKey, operation: Operation, { source }: Call): boolean {
    const { directory, mailboxes, activations, clock } = this.#options;
    const { loads } = activations;
    if (!(loads.isFull || directory.isFull) || directory.inMemory(key) !== undefined) return false;
    const { kind } = operation;
    if (directory.isBeingStopped(key)) return false;
    // Rows of the inbox are stored work, whereas a caller may be waiting for an actor that sends.
    if (source !== 'inbox' && !loads.isOverfull && this.#crowdedLoads++ < CROWDED_LOADS_MAX) return false;
    const exists = directory.has(key);
    const acceptedMs = this.#acceptedMsOf(operation);
    if (kind !== 'start' && exists)
      mailboxes.postpone(operation, {
        acceptedMs,
        afterTimersMs: this.#afterTimersMs(operation, clock.timeMs()),
      });
    if (kind === 'start' && !exists)
      mailboxes.postpone(operation, { acceptedMs, incarnation: this.nextIncarnation() });
    return kind === 'start' || exists;
  }

  nextIncarnation(): string {
    return incarnationOf(this.#options.nonce, ++this.#incarnations);
  }

  /**
   * Queues an operation. A `caller` receives its reply when the entry is done, and otherwise once it is stored.
   * @param isResent Whether the sender repeats the operation if a crash loses it.
   */
  enqueue(
    actor: ManagedActor,
    operation: Operation,
    caller: Caller | undefined,
    incarnation?: string,
    isResent = false,
  ): Result {
    const afterTimersMs = this.#afterTimersMs(operation, this.#overdueUntilMs(actor));
    this.#options.mailboxes[isResent ? 'offer' : 'store'](actor, operation, {
      caller,
      incarnation,
      afterTimersMs,
      acceptedMs: this.#acceptedMsOf(operation),
    });
    this.#options.runner.advance(actor);
    return caller === undefined ? null : 'pending';
  }

  #acceptedMsOf(operation: Operation): number | undefined {
    if (operation.kind !== 'start') return this.#acceptedMs;
    return this.#acceptedMs ?? operation.acceptedMs ?? this.#options.inbox?.nextPlaceMs();
  }

  /** Returns the time before which a due timer precedes an operation. No timer may overtake an unread inbox row. */
  #afterTimersMs(operation: Operation, overdueUntilMs: number | undefined): number | undefined {
    if (!isEvent(operation)) return undefined;
    const limitMs = this.#options.inbox?.acceptedUntilMs(keyOf(operation)) ?? Number.POSITIVE_INFINITY;
    return this.#writtenMs ?? (overdueUntilMs && Math.min(overdueUntilMs, limitMs));
  }

  /**
   * Returns the time before which an actor's due timers may not have reached its mailbox. A timer that a later
   * macrostep starts is never due before that time, so the order is the same if the macrosteps are repeated
   * after a crash.
   */
  #overdueUntilMs({ state, record, active }: ManagedActor): number | undefined {
    const { durability, clock } = this.#options;
    if (state === 'failed') return clock.timeMs();
    if (!durability.evicts || record?.snapshot === undefined) return undefined;
    if (state === 'evicted' || state === 'unreadable' || record.isPaused) return clock.timeMs();
    if (active === undefined) return undefined;
    const { loadMs } = active;
    const mayBeOverdue = state === 'loading' || (record.dueMs ?? loadMs) < loadMs;
    // The clock may have been set back since the load.
    return mayBeOverdue ? Math.min(loadMs, clock.timeMs()) : undefined;
  }

  reply(caller: Caller, actor: ManagedActor, reply: Reply, isRepeatable = false): Result {
    this.#options.replies.resolve(caller, actor.key, reply, isRepeatable);
    return 'pending';
  }

  reject(
    actor: ManagedActor | undefined,
    operation: Operation,
    reason: 'noActor' | 'ended' | 'failed' | 'full',
  ): Result {
    const hasCaller = operation.kind === 'send' && this.#writtenMs === undefined;
    this.#options.runner.reject(actor, operation, reason, hasCaller);
    return reason;
  }
}

/** Returns whether the caller of an operation waits for more than its processing. */
function awaitsResult(operation: Operation): boolean {
  if (operation.kind === 'keyed') return operation.awaits === 'response';
  return operation.kind === 'subscribe' || (operation.kind === 'ask' && operation.wantsResponse === true);
}
