import { fitsJournal } from '../../data/records.ts';
import type { Caller } from '../../data/stored-entry.ts';
import type { Reply, Result } from '../../messages/client-messages.ts';
import {
  detached,
  type EndOperation,
  type EventOperation,
  isEvent,
  keyOf,
  type Operation,
  uniqueName,
} from '../../messages/operations.ts';
import { holdResponse } from '../lifecycle/repairs.ts';
import { rejectRequest } from '../lifecycle/requests.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Stream } from '../responses/streams.ts';
import type { ShardParts } from '../shard-parts.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/**
 * While more than this many bytes of actors are loading, a start resolves only after it has been processed.
 * This applies backpressure, because actors cannot be evicted until then.
 */
const LOADING_BYTES_MAX = 32 * 1024 * 1024;

/** A retry waits this long for a supervised restart. After a longer wait, its caller would no longer expect an effect. */
const RESTART_WAIT_MS_MAX = 5000;

export interface IntakeOptions {
  readonly isReplicated: boolean;
  /** Unique across all runs of all shards. */
  readonly nonce: string;
}

/** Decides whether to queue an operation in its actor's mailbox or to respond immediately. */
export class Intake {
  readonly #parts: ShardParts;
  readonly #runner: Runner;
  readonly #options: IntakeOptions;
  #incarnations = 0;

  constructor(parts: ShardParts, runner: Runner, options: IntakeOptions) {
    this.#parts = parts;
    this.#runner = runner;
    this.#options = options;
  }

  /** Accepts an operation from a client or from another actor. Operations from actors have no `caller`. */
  accept(operation: Operation, caller?: Caller, openStream?: () => Stream | undefined): Result {
    const { directory, streams } = this.#parts;
    if (operation[0] === 'unsubscribe') {
      streams.unsubscribe(caller![0], operation[3]);
      return null;
    }
    const key = keyOf(operation);
    const fits = fitsJournal(key, this.#options.isReplicated);
    if (operation[0] === 'start' && !fits) return 'tooLong';
    const actor = fits ? directory.find(key) : undefined;
    if (actor !== undefined) this.#runner.classify(actor);
    if (operation[0] === 'start' && actor?.exists !== true) {
      const incarnation = `${this.#options.nonce}.${(++this.#incarnations).toString(36)}`;
      return this.#enqueue(
        actor ?? directory.create(key),
        operation,
        this.#runner.loads.bytes > LOADING_BYTES_MAX ? caller : this.#callerIfInMemory(caller),
        incarnation,
      );
    }
    const result = this.#decide(operation, actor, caller, openStream);
    // Wake-ups from the journal skip actors that are in memory, so load this actor even if the operation does
    // not need it.
    if (actor !== undefined && result !== 'pending') this.#runner.advance(actor);
    return result;
  }

  #decide(
    operation: Operation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
    openStream: (() => Stream | undefined) | undefined,
  ): Result {
    if (isEvent(operation)) return this.#acceptEvent(operation, actor, caller);
    switch (operation[0]) {
      case 'stop':
        return actor?.exists ? this.#enqueue(actor, operation, this.#callerIfInMemory(caller)) : 'noActor';
      case 'retry':
        if (actor?.exists !== true) return 'noActor';
        if (actor.state === 'unreadable' && actor.stops === 0)
          return this.#reply(caller!, ['failed', actor.result]);
        if (actor.state === 'backingOff' && actor.stops === 0 && this.#isRestartFar(actor))
          return 'restarting';
        return this.#enqueue(actor, operation, caller);
      case 'read': {
        if (actor === undefined) return 'noActor';
        const isBehindOthers = actor.mailbox.length > 0 && (actor.state !== 'unreadable' || actor.stops > 0);
        const reply = isBehindOthers ? undefined : this.#runner.read(actor);
        return reply === undefined
          ? this.#enqueue(actor, operation, caller)
          : this.#reply(caller!, reply, true);
      }
      case 'subscribe':
        this.#subscribe(operation, actor, openStream?.());
        return null;
      case 'watch':
      case 'unwatch':
        if (actor === undefined && operation[0] === 'watch')
          this.#runner.notifyOfAbsence(keyOf(operation), operation[3]);
        return actor === undefined ? null : this.#enqueue(actor, operation, undefined);
      default:
        // The operation is a `start` for an actor that already exists.
        return null;
    }
  }

  #isRestartFar({ record }: ManagedActor): boolean {
    return record!.restartMs - this.#parts.timeMs() > RESTART_WAIT_MS_MAX;
  }

  #acceptEvent(
    operation: EventOperation | EndOperation,
    actor: ManagedActor | undefined,
    caller: Caller | undefined,
  ): Result {
    const { settings, executors } = this.#parts;
    const [kind] = operation;
    const waiting = kind === 'send' || kind === 'ask' ? caller : undefined;
    if (actor?.exists !== true) return this.#reject(operation, 'noActor');
    const { record, mailbox } = actor;
    // If a `stop` is queued, the event is for the next actor with this id, so the current state does not
    // apply.
    const state = actor.stops === 0 ? actor.state : undefined;
    if (state === 'done') return this.#reject(operation, 'ended');
    if (waiting !== undefined && (state === 'failed' || state === 'unreadable'))
      return this.#reply(waiting, ['failed', record?.error ?? actor.result]);
    if (state === 'failed') holdResponse(this.#parts, actor, detached(operation));
    if (state === 'failed') return this.#reject(operation, 'failed', record?.error);

    const head = mailbox.at(0);
    const isProcessing = state === 'running' && head !== undefined && head.sequence <= executors.durable;
    const queued = actor.events - (isProcessing && isEvent(head.operation) ? 1 : 0);
    const parked = waiting === undefined ? (actor.parked?.length ?? 0) : 0;
    if (caller !== undefined && queued + parked >= settings.mailboxMax)
      return waiting === undefined ? this.#reject(operation, 'full') : 'full';

    // An actor that is not loaded yet may turn out to be unreadable or done, so the reply has to wait.
    const isUnknown = (state === 'evicted' || state === 'loading') && record?.snapshot !== undefined;
    const needsReply = kind === 'ask' || isUnknown || (!settings.isDurable && state !== 'backingOff');
    return this.#enqueue(actor, operation, needsReply ? waiting : undefined);
  }

  #subscribe(
    operation: Extract<Operation, { readonly 0: 'subscribe' }>,
    actor: ManagedActor | undefined,
    stream: Stream | undefined,
  ): void {
    const { streams, entries } = this.#parts;
    const [, , , id, skipsActive = false] = operation;
    const subscription = stream && streams.subscribe(stream, id, uniqueName(keyOf(operation)), skipsActive);
    if (subscription === undefined) return;
    if (actor === undefined) streams.activate(subscription, ['absent']);
    else if (actor.state === 'unreadable' && actor.stops === 0)
      streams.activate(subscription, ['failed', actor.result!]);
    else actor.push(Object.assign(entries.create(operation, actor.record), { subscription }));
  }

  /** Returns the caller if the shard is in-memory, where a call resolves only after it has been processed. */
  #callerIfInMemory(caller: Caller | undefined): Caller | undefined {
    return this.#parts.settings.isDurable ? undefined : caller;
  }

  #enqueue(
    actor: ManagedActor,
    operation: Operation,
    caller: Caller | undefined,
    incarnation?: string,
  ): Result {
    const { entries, replies, transaction } = this.#parts;
    const afterTimersMs = isEvent(operation) ? this.#afterTimersMs(actor) : undefined;
    actor.push(entries.create(detached(operation), actor.record, caller, incarnation, afterTimersMs));
    transaction.require();
    if (caller !== undefined) replies.expect(caller);
    this.#runner.advance(actor);
    return caller === undefined ? null : 'pending';
  }

  /**
   * Returns the time before which an actor's due timers may not have reached its mailbox. A timer that a later
   * step starts is never due before that time, so the order is the same if the steps are repeated after a crash.
   */
  #afterTimersMs({ state, record, loadMs }: ManagedActor): number | undefined {
    const { settings, timeMs } = this.#parts;
    if (!settings.isDurable || record?.snapshot === undefined) return undefined;
    if (state === 'evicted' || state === 'unreadable') return timeMs();
    const mayBeOverdue = state === 'loading' || (state === 'running' && (record.dueMs ?? loadMs) < loadMs);
    return mayBeOverdue ? loadMs : undefined;
  }

  #reply(caller: Caller, reply: Reply, isRepeatable = false): Result {
    this.#parts.replies.resolve(caller, reply, isRepeatable);
    return 'pending';
  }

  #reject(operation: Operation, reason: 'noActor' | 'ended' | 'failed' | 'full', error?: Uint8Array): Result {
    this.#parts.notices.deadLetter(operation, reason);
    if (reason !== 'full') rejectRequest(this.#parts, operation, reason, error);
    return reason;
  }
}
