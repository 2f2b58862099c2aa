import { AsyncResource } from 'node:async_hooks';
import type { AnyStateMachine, EventObject } from 'xstate';
import { isSynodError } from '../../../actors/support/errors.ts';
import { isolatedCallback } from '../../../actors/support/isolated-callback.ts';
import {
  callback,
  checkOption,
  checkOptions,
  oneOf,
  optionsOf,
  type Rule,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { RECEIVE } from '../../../actors/xstate/actors.ts';
import { IDEMPOTENCY_KEY_RULE } from '../../client/client-options.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { limitsOf, TRANSACTION_RULE, WAIT_RULES } from '../client/call-limits.ts';
import { NoSuchActorError } from '../client/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type {
  ActorRequestOptions,
  EmittedFrom,
  EventFromLogic,
  ListenOptions,
  OutputFrom,
  SendOptions,
  SnapshotFrom,
  SnapshotObserver,
  SnapshotOptions,
  Subscription,
  WaitOptions,
} from '../client/types.ts';
import { RemoteActor } from '../logic/remote-actor.ts';
import type { ReplyOf, Requests, RequestsOfType } from '../logic/reply-types.ts';
import { type Response, withOrigin } from '../logic/responses.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { Reply, ResponseReply, SnapshotReply } from '../messages/client-messages.ts';
import type { EventOperation } from '../messages/operations/event.ts';
import type { Operation } from '../messages/operations.ts';
import type { ActorReader } from '../operating/actor-reader.ts';
import { cancelActor } from '../operating/cancel.ts';
import { pauseOrResume } from '../operating/pause.ts';
import { type DeleteOptions, removeActor } from '../operating/remove.ts';
import { retryActor } from '../operating/retry.ts';
import type { ActorDescription, HistoryEntry, RetryActorOptions } from '../operating/types.ts';
import { streamEvents } from './event-stream.ts';
import type { EventsOptions, StreamedEvent, StreamedFrom } from './event-types.ts';
import type { ObservedActor } from './snapshot-subscription.ts';
import { SnapshotSubscription } from './snapshot-subscription.ts';
import { type Goal, OUTPUT, waitForGoal } from './snapshot-wait.ts';

const ROOT: readonly string[] = [];

const CALLBACK: Rule = required(callback);

const LISTEN_OPTIONS = optionsOf<ListenOptions>({ resync: callback });

const REQUEST_RULES = { ...WAIT_RULES, idempotencyKey: IDEMPOTENCY_KEY_RULE };
const REQUEST_OPTIONS = optionsOf<ActorRequestOptions>(REQUEST_RULES);
const SEND_OPTIONS = optionsOf<SendOptions>({ ...REQUEST_RULES, transaction: TRANSACTION_RULE });
const NO_KEY: Rule = {
  expected: 'no key, because `ask` keeps no snapshot for a repeated call (use `send` or `request`)',
  accepts: () => false,
};

const SNAPSHOT_OPTIONS = optionsOf<SnapshotOptions>({
  ...WAIT_RULES,
  consistency: oneOf(['linearizable', 'stale']),
  node: whole(0),
});

const EVENT: Rule = required({
  expected: 'an event: an object with a `type`',
  accepts: (value) =>
    typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string',
});

const OBSERVER: Rule = required({
  expected: 'a function, or an object with `next`, `error` and `complete`',
  accepts: (value) => typeof value === 'function' || (typeof value === 'object' && value !== null),
});

/** Reads an actor from a single replica, which may lag behind the leader. */
export type ReadStale = (
  actor: ActorKey,
  options: Pick<SnapshotOptions, 'timeoutMs' | 'node'>,
) => Promise<Reply>;

/**
 * A handle for sending events to an actor and reading its state, on whichever thread or node the actor runs.
 * Obtain a reference from `system.start` or `system.get`. A reference holds no resources and does not need to
 * be closed.
 *
 * Calls from one system to one actor take effect in the order in which they were made, whether or not they
 * are awaited. The system retries calls across lost messages, crashes and failovers, and never applies a call
 * twice.
 *
 * A call that rejects with `TimeoutError`, `GivenUpError` (its signal was aborted), `ClosedError` or
 * `SessionExpiredError` may still take effect. Calling the method again is a new operation and is not
 * deduplicated, unless both calls have the same `idempotencyKey`.
 *
 * @example
 * const order = await system.start('order', { id: 'o-17', input: { item: 'book' } });
 * await order.send({ type: 'pay', card: '4242' });
 * await order.waitFor((snapshot) => snapshot.matches('shipped'));
 */
export class ActorReference<Machine extends AnyStateMachine = AnyStateMachine> extends RemoteActor<
  Machine,
  EventFromLogic<Machine>
> {
  readonly #key: ActorKey;
  readonly #logic: Machine;
  readonly #client: ActorClient;
  readonly #reader: ActorReader;
  readonly #readStale: ReadStale | undefined;
  /** Set if the start has gone through the inbox, where it could not report a conflict. */
  readonly #inputDigest: string | undefined;

  /** Not for direct use. Call `system.start` or `system.get` instead. */
  constructor(
    key: ActorKey,
    logic: Machine,
    client: ActorClient,
    reader: ActorReader,
    readStale: ReadStale | undefined,
    inputDigest?: string,
  ) {
    super(...key);
    this.#key = key;
    this.#logic = logic;
    this.#client = client;
    this.#reader = reader;
    this.#readStale = readStale;
    this.#inputDigest = inputDigest;
  }

  /**
   * Sends an event to the actor. Resolves when the event is on disk (on a majority of the nodes, if the
   * system is replicated). An in-memory system resolves when the actor has processed the event.
   *
   * After the promise resolves, the event is either processed exactly once or reported as a dead letter. An
   * event that makes the machine throw does not reject `send`; use {@link ask} to receive that error.
   *
   * If a durable function may have no room for the event, `send` resolves only when the function has processed it. The
   * event `xstate.stop` is rejected: use {@link delete} or a final state.
   *
   * An `idempotencyKey` stays used even if the actor finishes, or is deleted and started again. It is free again if its
   * event becomes a dead letter, unless a failed actor keeps the event, a statechart has forwarded it, or it is an
   * instance with a codec that has waited in a function. Values with a codec are compared in their encoded form, so
   * `encode` must be deterministic, and must not change between the calls.
   *
   * Each key takes about 200 bytes, plus the actor's id and the reply. A system without storage keeps up to 1 GiB of keys
   * on each thread, and then rejects new ones with `SYNOD_OVERLOADED`.
   *
   * @throws InvalidDataError if the machine's `schemas` reject the event.
   * @throws NoSuchActorError if the actor does not exist.
   * @throws ActorEndedError if the actor has reached a final state or was deleted.
   * @throws ActorFailedError if the actor has failed permanently.
   * @throws MailboxFullError if the actor already has `mailboxMax` unprocessed events. It is safe to retry.
   * @throws TimeoutError if there is no response within `timeoutMs`. The event may still be processed.
   * @throws IdempotencyConflictError if the `idempotencyKey` belongs to a different event.
   *
   * @example
   * await order.send({ type: 'pay', card: '4242' });
   *
   * // With a key, the call is safe to repeat, for example after a timeout.
   * await order.send({ type: 'cancel' }, { idempotencyKey: 'cancellation-7' });
   */
  override async send(event: EventFromLogic<Machine>, options?: SendOptions): Promise<void> {
    const sent = this.#operationOf('send', event);
    const limits = limitsOf(options, SEND_OPTIONS);
    const key = options?.idempotencyKey;
    const operation =
      key === undefined ? sent : this.#client.withKey(sent, event, key, 'acceptance', options);
    if (options?.transaction !== undefined)
      await this.#client.writeIn(options.transaction, [operation], limits.signal);
    else this.#client.accepted(operation, await this.#client.submit(operation, limits));
  }

  /**
   * Called by XState when a machine in this thread targets the reference with `sendTo`. An event that is not
   * processed is reported as a dead letter.
   */
  override [RECEIVE](event: EventObject): void {
    this.#client.sent(this.#key, event, ROOT);
  }

  /**
   * Sends an event and resolves with the actor's snapshot immediately after it has processed that event.
   * Rejects for the same reasons as {@link send}.
   *
   * While a shard has 32 MiB of replies still to send to this system, an `ask`, `request` or `getSnapshot` waits in the
   * mailbox, and delays the events behind it. A pending reply counts as large as its actor. The wait ends if this system
   * is silent for 5 s.
   *
   * @throws ActorFailedError if the event makes the machine throw. The transition is rolled back, and only
   * {@link retry} processes the event again.
   *
   * @example
   * const snapshot = await order.ask({ type: 'pay', card: '4242' });
   * console.log(snapshot.value); // paid
   */
  async ask(event: EventFromLogic<Machine>, options?: WaitOptions): Promise<SnapshotFrom<Machine>> {
    const operation = this.#operationOf('ask', event);
    checkOption(NO_KEY, (options as ActorRequestOptions | undefined)?.idempotencyKey, 'idempotencyKey');
    return this.#snapshotFromReply(operation, await this.#client.submit(operation, limitsOf(options)));
  }

  /**
   * Sends an event and resolves with the value that the machine passes to `reply(event, value)`, in that
   * transition or in a later one. Rejects with the error that it passes to `replyWithError`, and for the same
   * reasons as {@link ask}. Unlike `ask`, it does not transfer the snapshot. The result has the type that the
   * event declares with `Reply`.
   *
   * The call keeps waiting through crashes and failovers. A reply that arrives after the timeout is dropped, unless the
   * call has an `idempotencyKey`. Repeating the call then returns that reply.
   *
   * @typeParam _Skip Makes a call with one type argument, such as `request<any>`, select the next overload.
   * @throws UnhandledRequestError if the machine has no transition for the event in its current state.
   * @throws ActorEndedError if the actor reaches a final state or is deleted before it replies.
   * @throws ActorFailedError if the event makes the machine throw, or the actor fails permanently before it replies.
   * @throws TimeoutError if there is no reply within `timeoutMs`. The event may have been processed.
   * @throws IdempotencyConflictError if the `idempotencyKey` belongs to a different event, or to a `send`.
   *
   * @example
   * // Among the machine's events: { type: 'getTotal' } & Reply<number>
   * // In the machine: on: { getTotal: { actions: ({ context, event }) => reply(event, context.total) } }
   * const total = await cart.request({ type: 'getTotal' });
   */
  request<Type extends Requests<EventFromLogic<Machine>>['type'], _Skip>(
    event: Requests<EventFromLogic<Machine>> & { readonly type: Type },
    options?: ActorRequestOptions,
  ): Promise<ReplyOf<RequestsOfType<EventFromLogic<Machine>, Type>>>;
  /**
   * Sends an event and resolves with the value that the machine passes to `reply(event, value)`, in that transition or
   * in a later one. Rejects with the error that it passes to `replyWithError`, and for the same reasons as
   * {@link ask}.
   *
   * @typeParam Value The type of the reply, which is not checked. To infer it, declare the event with `Reply`.
   * @throws UnhandledRequestError if the machine has no transition for the event in its current state.
   * @throws TimeoutError if there is no reply within `timeoutMs`. The event may have been processed, so repeat
   * the call only with the same `idempotencyKey`.
   */
  request<Value = unknown>(event: EventFromLogic<Machine>, options?: ActorRequestOptions): Promise<Value>;
  async request<Value = unknown>(
    event: EventFromLogic<Machine>,
    options?: ActorRequestOptions,
  ): Promise<Value> {
    const asked = this.#operationOf('ask', event);
    const limits = limitsOf(options, REQUEST_OPTIONS);
    const key = options?.idempotencyKey;
    const operation: Operation =
      key === undefined
        ? { ...asked, wantsResponse: true }
        : this.#client.withKey(asked, event, key, 'response', options);
    const reply = this.#client.accepted(operation, await this.#client.submit(operation, limits));
    const { kind, value } = this.#client.data.unpack((reply as ResponseReply).data) as Response;
    if (kind === 'reply') return value as Value;
    throw withOrigin(value, 'reply');
  }

  /**
   * Resolves with a snapshot that reflects all earlier sends, unless `consistency` is `stale`. It is always
   * safe to retry.
   *
   * If the actor has failed permanently, the snapshot has the status `error`. If the cause was a Synod error,
   * such as `SYNOD_POISONOUS_EVENT`, the call rejects with that error instead.
   *
   * @throws NoSuchActorError if the actor does not exist.
   * @throws TimeoutError if there is no response within `timeoutMs`.
   *
   * @example
   * const snapshot = await order.getSnapshot();
   * if (snapshot.status === 'error') console.error(snapshot.error);
   * else if (snapshot.matches('paid')) console.log(snapshot.context.item);
   */
  override async getSnapshot(options?: SnapshotOptions): Promise<SnapshotFrom<Machine>> {
    checkOptions(SNAPSHOT_OPTIONS, options);
    const { consistency, node, ...wait } = options ?? {};
    const limits = limitsOf(wait);
    const operation: Operation = { kind: 'read', machine: this.machine, id: this.id };
    if (consistency !== 'stale' || this.#readStale === undefined)
      return this.#snapshotFromReply(operation, await this.#client.submit(operation, limits));
    const reply = await this.#readStale(this.#key, {
      timeoutMs: limits.timeoutMs,
      ...(node !== undefined && { node }),
    });
    return this.#snapshotFromReply(operation, reply);
  }

  /**
   * Calls the observer with the current snapshot, then with each new one. The observer runs in the async
   * context of this call, and an error that it throws becomes a warning.
   *
   * `complete` is called when the actor reaches a final state or is deleted, or when the system closes.
   * `error` is called when the actor fails permanently or does not exist. An observer without `error` waits
   * for an unknown actor to be started.
   *
   * The subscription survives crashes and failovers, but may miss snapshots then, or when it falls too far
   * behind. In that case `resync` is called, followed by `next` with the current snapshot.
   *
   * A system falls too far behind at 10,000 updates or 32 MiB from one shard, or when it is unreachable for 60 s. A large
   * snapshot arrives as a patch, but is decoded whole after each change.
   *
   * @example
   * const subscription = order.subscribe((snapshot) => console.log(snapshot.value));
   * // Later:
   * subscription.unsubscribe();
   */
  override subscribe(
    observer: SnapshotObserver<Machine> | ((snapshot: SnapshotFrom<Machine>) => void),
  ): Subscription {
    checkOption(OBSERVER, observer, 'observer');
    const target: SnapshotObserver<Machine> = typeof observer === 'function' ? { next: observer } : observer;
    const call = bindToCurrentContext('subscribe');
    const subscription = new SnapshotSubscription(this.#observed, {
      next: (snapshot) => call(() => target.next?.(snapshot as SnapshotFrom<Machine>)),
      resync: () => call(() => target.resync?.()),
      end: (end) =>
        call(() => {
          if (end.kind === 'failed') return target.error?.(end.error);
          return end.kind === 'absent'
            ? target.error?.(new NoSuchActorError(this.#name))
            : target.complete?.();
        }),
      waitsForStart: target.error === undefined,
    });
    return { unsubscribe: () => subscription.unsubscribe() };
  }

  /**
   * Calls the handler for each event of the given type that the actor emits, or for every emitted event if
   * the type is `*`. The handler runs in the async context of this call, and an error that it throws becomes
   * a warning.
   *
   * If events may have been missed, for example during a failover, `options.resync` is called. Use {@link events} to
   * miss none, and to receive the events of children too.
   *
   * If the actor does not exist, the subscription waits until it is started.
   *
   * @example
   * const subscription = order.on('shipped', (event) => console.log(event.trackingId), {
   *   resync: () => console.warn('some events may have been missed'),
   * });
   * // Later:
   * subscription.unsubscribe();
   */
  override on<Type extends EmittedFrom<Machine>['type'] | '*'>(
    type: Type,
    handler: (event: EmittedFrom<Machine> & (Type extends '*' ? unknown : { type: Type })) => void,
    options?: ListenOptions,
  ): Subscription {
    checkOption(required(text), type, 'type');
    checkOption(CALLBACK, handler, 'handler');
    checkOptions(LISTEN_OPTIONS, options);
    const call = bindToCurrentContext('on');
    const unsubscribe = this.#client.subscribe(this.#key, {
      emitted: (packed) =>
        call(() => {
          const event = this.#client.unpack(packed) as EventObject;
          return type === '*' || event.type === type ? handler(event as never) : undefined;
        }),
      resync: () => call(() => options?.resync?.()),
    });
    return { unsubscribe };
  }

  /**
   * Yields the events that the actor and its promises, callbacks and children emit: first the stored ones that follow
   * `after`, and then each new one. Ends when the actor has reached a final state. The stream continues across crashes
   * and moves, and never skips or repeats an offset. It needs the `emitted` option of the system.
   *
   * @throws EventsGoneError if the next event is no longer kept.
   * @throws NoSuchActorError if the actor does not exist.
   * @throws ActorEndedError if the actor is deleted.
   * @throws ActorFailedError after the last event, if the actor has failed permanently.
   * @throws GivenUpError if the signal is aborted.
   * @throws ClosedError if the system closes.
   *
   * @example
   * // Resumes after the last event that the client has received.
   * for await (const { offset, event } of chat.events({ after: lastOffset, signal })) {
   *   console.log(offset, event.text);
   * }
   */
  events(options?: EventsOptions): AsyncGenerator<StreamedEvent<StreamedFrom<Machine>>, void> {
    return streamEvents(this.#client, this.#key, options);
  }

  /**
   * Resolves with the first snapshot that satisfies the condition, starting with the current snapshot. If
   * snapshots are missed, for example during a failover, the wait continues from the current snapshot.
   * Rejects if the condition throws.
   *
   * @throws NoSuchActorError if the actor does not exist.
   * @throws ActorEndedError if the actor reaches a final state or is deleted before the condition holds.
   * @throws ActorFailedError if the actor fails permanently.
   * @throws TimeoutError if the condition does not hold within `timeoutMs`.
   * @throws GivenUpError if the signal is aborted.
   * @throws ClosedError if the system closes.
   *
   * @example
   * await order.waitFor((snapshot) => snapshot.matches('shipped'), { timeoutMs: 60_000 });
   */
  async waitFor(
    condition: (snapshot: SnapshotFrom<Machine>) => boolean,
    options?: WaitOptions,
  ): Promise<SnapshotFrom<Machine>> {
    checkOption(CALLBACK, condition, 'condition');
    const context = new AsyncResource('waitFor');
    const goal: Goal<SnapshotFrom<Machine>> = {
      skipsActive: false,
      isReachedBy: (snapshot) => context.runInAsyncScope(condition, undefined, snapshot),
      resultOf: (snapshot) => snapshot as SnapshotFrom<Machine>,
    };
    return waitForGoal(this.#observed, goal, options);
  }

  /**
   * Waits until the machine reaches a final state, and resolves with its output. Rejects for the same reasons
   * as {@link waitFor}.
   *
   * @throws CancelledError if the actor is a function that has ended by its cancellation.
   * @throws IdempotencyConflictError if this reference is from a `start` in a transaction, or from an `enqueue` on
   * PostgreSQL, and the id belongs to a function with another input.
   *
   * @example
   * const invoice = await system.start('invoice', { id: 'i-1', input: { cents: 900 } });
   * await invoice.send({ type: 'pay' });
   * const receipt = await invoice.output({ timeoutMs: 60_000 });
   */
  output(options?: WaitOptions): Promise<OutputFrom<Machine>> {
    const observed = { ...this.#observed, inputDigest: this.#inputDigest };
    return waitForGoal(observed, OUTPUT as Goal<OutputFrom<Machine>>, options);
  }

  /**
   * Sends the event `synod.cancel`. A function then aborts its steps and cancels its callees, and once these have ended, its
   * pending calls reject, so that `catch` and `finally` can clean up. A statechart needs a transition for the event.
   *
   * Resolves when the actor has processed the event, or has stored it if the actor is paused. Use {@link output} to wait for
   * the cleanup. Cancelling an actor again, or after its end, has no effect.
   *
   * The cancellation waits in the mailbox behind earlier events, and neither `schemas` nor `mailboxMax` can reject it.
   * Meanwhile, a function starts only work that is not `cancellable`. If the earlier events make it return, it finishes
   * normally. A paused, stranded or failed function cannot process a cancellation yet, but Synod cancels its callees.
   *
   * Once a statechart has handled one cancellation, further calls succeed even without a transition. A statechart that
   * throws on the event receives it again after a restart or a retry, unless the retry skips it.
   *
   * @throws UnhandledRequestError if the actor is a statechart that has no transition for the event.
   * @throws NoSuchActorError if the actor does not exist, unless `transaction` is set.
   * @throws ActorFailedError if the actor has failed permanently.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be cancelled.
   *
   * @example
   * await order.cancel();
   */
  cancel(options?: DeleteOptions): Promise<void> {
    return cancelActor(this.#client, { kind: 'cancel', machine: this.machine, id: this.id }, options);
  }

  /**
   * Stops the actor after it has processed the events sent earlier, and deletes its data. Subscribers receive
   * `complete`, and pending `waitFor` and `output` calls reject with `ActorEndedError`. The id can then be
   * started again.
   *
   * An actor that is paused, or waiting for a supervised restart, is deleted immediately, and its queued events
   * become dead letters. Dead letters and the replies of idempotency keys outlive the actor: see {@link erase}.
   *
   * @throws NoSuchActorError if the actor does not exist, unless `transaction` is set.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be deleted.
   *
   * @example
   * await order.delete();
   * // The same id now starts a new actor.
   * await system.start('order', { id: order.id, input: { item: 'pen' } });
   */
  delete(options?: DeleteOptions): Promise<void> {
    return removeActor(this.#client, { kind: 'stop', machine: this.machine, id: this.id }, options);
  }

  /**
   * Deletes the actor like {@link delete}, if it exists, and erases its dead letters, failures and stored replies. Its
   * idempotency keys keep only their hashes, so a repeated `send` still has no effect. Resolves when no record holds the
   * actor's data, or with `transaction` when the operation is written. It is always safe to repeat.
   *
   * A repeated `request` rejects with `SYNOD_ACTOR_ENDED`. An erased dead letter that has not reached `onDeadLetter` is
   * never reported. An erasure reads all idempotency keys of the actor's shard, so raise `timeoutMs` if there are many.
   *
   * @throws TimeoutError if there is no response within `timeoutMs`. An erasure that has begun still completes.
   *
   * @example
   * await system.get('customer', 'c-1').erase();
   */
  erase(options?: DeleteOptions): Promise<void> {
    return removeActor(this.#client, { kind: 'erase', machine: this.machine, id: this.id }, options);
  }

  /**
   * Yields the most recent events that the actor has processed, oldest first. The `history` option of the system
   * determines how many are kept, and whether they have more than their `type`.
   *
   * @throws NoSuchActorError if the actor does not exist.
   *
   * @example
   * for await (const { at, event, value, error } of order.history()) console.log(new Date(at), event.type, value);
   */
  history(options?: WaitOptions): AsyncGenerator<HistoryEntry> {
    return this.#reader.history(this.#key, options);
  }

  /**
   * Resolves with what the actor is waiting for: its timers, its invocations and the depth of its mailbox. Unlike
   * `getSnapshot`, it does not load the actor, and works even if the actor is blocked or stranded.
   *
   * @throws NoSuchActorError if the actor does not exist.
   *
   * @example
   * const { value, timers, invocations, mailboxDepth } = await order.describe();
   * console.log(value, `${mailboxDepth} unprocessed events and calls`);
   * for (const { event, dueAt } of timers) console.log(event.type, new Date(dueAt));
   * for (const { id, attempt, lastError } of invocations) console.log(id, attempt, lastError?.message);
   */
  describe(options?: WaitOptions): Promise<ActorDescription> {
    return this.#reader.describe(this.#key, options);
  }

  /**
   * Resumes a failed actor from its last good snapshot, and processes the event that has failed again. With
   * `skip`, drops that event instead. The actor then continues with its mailbox. Resolves when it is running again.
   *
   * A statechart that failed on a result receives the stored result again. A rejected promise runs again with the same
   * idempotency key, and `withRetry` repeats its last attempt. After the failure of another actor, the statechart waits
   * for that actor again, and repeats only a request that was not processed. An error from `replyWithError` arrives
   * again, so deploy an `onError` first. An actor that failed in its initialization starts from its stored input.
   *
   * In a function, steps that were running at the failure run again, and failed steps get all their attempts again. If
   * the failure of a step has aborted other operations, such as a `sleep` that raced against it, these start again too.
   *
   * Supervision does not restart an actor that fails in a retry. The failure has ended all subscriptions, so subscribe
   * again.
   *
   * If the actor has failed because one that it waits for could not store a value, the retry rejects until that output or
   * reply has arrived, unless it has `skip`. A bulk retry may therefore need a second call.
   *
   * @throws ActorFailedError if the event fails again. The actor can then be retried again.
   * @throws CannotRetryError if the actor has not failed, has no snapshot from which to continue, or is waiting for a
   * supervised restart that is more than 5 s away.
   * @throws NoSuchActorError if the actor does not exist.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be resumed.
   *
   * @example
   * const { status, failedEvent } = await order.describe();
   * // Drops a failed cancellation, and repeats any other event.
   * if (status === 'error') await order.retry({ skip: failedEvent?.type === 'cancel' });
   */
  retry(options?: RetryActorOptions): Promise<void> {
    return retryActor(this.#client, this.#reader, this.#key, options);
  }

  /**
   * Pauses the actor after it has processed the events sent earlier. Until {@link resume}, it accepts events but
   * processes none, fires no delay and starts no attempt, also across restarts. Running promises finish, and their
   * results are stored. Reads return the last snapshot, and `ask` and `request` wait. Pausing a paused actor has no effect.
   *
   * `pause` does not wait for earlier events if the actor is stranded, or if supervision has yet to restart the actor
   * after a failure.
   *
   * A running attempt can still time out, and an uncaught error still fails the actor. A permanent failure ends the
   * pause. Once no promise is running, callbacks and observables stop until the resume, unless the system is in memory or
   * the actor holds values that cannot be stored. An attempt that waits in a queue keeps its place.
   *
   * Migrations and supervised restarts wait for the resume. Synod reads all waiting events whenever the actor's shard
   * starts, so lower `mailboxMax` if your events are large.
   *
   * @throws NoSuchActorError if the actor does not exist.
   * @throws ActorEndedError if the actor has reached a final state.
   * @throws ActorFailedError if the actor has failed permanently.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be paused.
   *
   * @example
   * await order.pause();
   * await order.send({ type: 'pay', card: '4242' }); // Queued, but not processed.
   * await order.resume();
   */
  pause(options?: WaitOptions): Promise<void> {
    return pauseOrResume(this.#client, { kind: 'pause', machine: this.machine, id: this.id }, options);
  }

  /**
   * Lets a paused actor process its events, results and overdue delays, in the order in which they became due. Has no
   * effect if the actor is not paused.
   *
   * @throws NoSuchActorError if the actor does not exist.
   * @throws ActorFailedError if the actor has failed permanently. Use {@link retry} then.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be resumed.
   */
  resume(options?: WaitOptions): Promise<void> {
    return pauseOrResume(this.#client, { kind: 'resume', machine: this.machine, id: this.id }, options);
  }

  get #observed(): ObservedActor {
    return { key: this.#key, logic: this.#logic, client: this.#client };
  }

  get #name(): string {
    return describeActor(this.#key);
  }

  #operationOf(kind: 'send' | 'ask', event: unknown): EventOperation {
    checkOption(EVENT, event, 'event');
    return {
      kind,
      machine: this.machine,
      id: this.id,
      data: this.#client.pack(this.#key, 'event', event),
      path: ROOT,
    };
  }

  #snapshotFromReply(operation: Operation, reply: Reply): SnapshotFrom<Machine> {
    const { snapshot, error: packedError } = this.#client.accepted(operation, reply) as SnapshotReply;
    const failure = packedError && ({ status: 'error', error: this.#client.unpack(packedError) } as const);
    if (isSynodError(failure?.error)) throw failure.error;
    return this.#client.snapshotOf(this.#logic, this.#key, snapshot, failure) as SnapshotFrom<Machine>;
  }
}

/**
 * Returns a function that runs user code in the current async context and reports any error it throws as a
 * warning.
 */
function bindToCurrentContext(name: string): (run: () => unknown) => void {
  // `AsyncResource.bind` does the same, but takes several microseconds.
  const context = new AsyncResource(name);
  const isolated = isolatedCallback(name, (run: () => unknown) => run());
  return (run) => context.runInAsyncScope(isolated, undefined, run);
}
