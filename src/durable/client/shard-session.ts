import type { Message } from '../../../actors/core/address.ts';
import { ClosedError } from '../../../actors/support/errors.ts';
import { SESSION_RESULTS_MAX } from '../../../machines/replication/sessions/session-table.ts';
import { partsBySize, sizeMark } from '../../../machines/shared/limits.ts';
import { RetransmissionWindow } from '../../../machines/shared/retransmission-window.ts';
import { Backoff } from '../../client/call.ts';
import type { Gateway, GatewayUser } from '../../client/gateway.ts';
import { RECOVERY_MS } from '../../client/outages.ts';
import { OverloadedError, SessionExpiredError, TimeoutError } from '../../errors.ts';
import {
  bytesOfReply,
  type FromShard,
  NUMBERED_REPLY,
  type Reply,
  type Submit,
  type Submitted,
  type ToShard,
} from '../messages/client-messages.ts';
import { bytesOf, isReadOnly, isSubscription, OPERATION, type Operation } from '../messages/operations.ts';
import { graceMs, SendWindow } from '../messages/send-window.ts';
import { Backlog, type Outcome, type Submission } from './backlog.ts';
import { CALL_MS } from './call-limits.ts';
import { describeOperation } from './outcomes.ts';
import { TransactionOrder } from './transaction-order.ts';

/**
 * A silent shard is sent only this many of the last operations again. A busy one would have to work through any more,
 * and the response to these shows whether the earlier ones were lost.
 */
const PROBE_OPERATIONS_MAX = 32;
/** A read or a subscription counts this much towards the pace of a shard, or many would pass for room for events. */
const READ_WEIGHT = 1 / 8;
/** The search for overdue calls pauses for a millisecond for every this many pending ones. */
const SEARCHED_PER_MS = 100;
/**
 * Once this many bytes of replies are unacknowledged, the client acknowledges them immediately, because the
 * shard waits for that before it sends more.
 */
const UNACKNOWLEDGED_BYTES_MAX = 1024 * 1024;

const NO_REPLY =
  'the event is processed once, but the actor has not replied. Check that the machine calls `reply` and that the actor is not paused, or increase timeoutMs';
const NOT_PROCESSED =
  'it may have taken effect, or may still take effect, as when a paused actor is resumed. Check the current state before retrying, or increase timeoutMs';
const WOULD_TIME_OUT =
  'Earlier ones have timed out before they could be sent. This call had no effect: repeat it later, or increase timeoutMs';
const REPEAT = 'it may still take effect. It is safe to repeat it with the same idempotency key';

/** Lets a race test delay calls. The shard's counterpart is `Transit`. */
export interface CallTransit {
  /** Returns whether the test has taken over a call. `admit` passes it on, and throws as `submit` would. */
  holds(call: Submission, admit: () => void): boolean;
  /** Announces the operations of one call. `arrive` is called just before the first is passed on. */
  noteBatch(operations: readonly Operation[], arrive: () => void): void;
  /** Calls `run` once the calls that are held now have been passed on. */
  afterHeld(run: () => void): void;
}

export interface ShardLink {
  readonly transit?: CallTransit | undefined;
  readonly gateway: Gateway;
  readonly node: string;
  send(message: ToShard): void;
}

/**
 * A client's session with one shard. The session numbers its operations and resends them until the shard
 * accepts them. The shard therefore applies each operation once and in call order, despite message loss,
 * crashes and failovers.
 */
export class ShardSession implements GatewayUser {
  readonly #link: ShardLink;
  readonly #clientId: string;
  readonly #streamId: () => number;
  readonly #expired: () => void;
  #session: number | undefined;
  #openings = 1;
  #isOpening = false;
  readonly #window: SendWindow;
  readonly #backlog: Backlog;
  readonly #transactions = new TransactionOrder();
  #lastPosition = 0;
  /** Operations that were sent and not accepted yet, by operation number. Those before the cursor are in flight. */
  readonly #queue = new RetransmissionWindow<Submission>();
  /** The total size of the operations in flight. */
  #sentBytes = 0;
  readonly #backoff: Backoff;
  #isProbeDue = false;
  /** The number of probes since the last result. */
  #probes = 0;
  /** Accepted operations that are waiting for a reply, by operation number. */
  readonly #awaiting = new Map<number, Submission>();
  readonly #replyBackoff: Backoff;
  /**
   * The numbers of the oldest awaited operation and of the last accepted one when the reply backoff started.
   */
  #watched = { oldest: 0, last: 0 };
  #overdue: number[] = [];
  #received: number[] = [];
  #receivedBytes = 0;
  #flushWaiters: { readonly upTo: number; readonly resolve: () => void }[] = [];
  /** A lower bound on the deadlines of all pending calls. */
  #nextDeadlineMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  /** @param expired Called when the shard has lost the session, and with it all subscriptions. */
  constructor(link: ShardLink, clientId: string, streamId: () => number, expired: () => void) {
    this.#link = link;
    this.#clientId = clientId;
    this.#streamId = streamId;
    this.#expired = expired;
    this.#window = new SendWindow(link.gateway.nodes.length);
    this.#backlog = new Backlog(this.#window);
    this.#backoff = new Backoff(this.#now);
    this.#replyBackoff = new Backoff(this.#now);
  }

  /** The session number, or undefined until the session is open. */
  get number(): number | undefined {
    return this.#session;
  }

  /**
   * Queues an operation for sending.
   * @throws ClosedError if the session is closed.
   * @throws OverloadedError if too many operations are pending.
   */
  submit(operation: Operation, timeoutMs: number, { resolve, reject }: Outcome): Submission {
    const submission = {
      operation,
      timeoutMs,
      deadlineMs: Number.POSITIVE_INFINITY,
      resolve,
      reject,
      position: 0,
      sends: 0,
      hasReply: false,
      inboxMachines: undefined,
    };
    if (!this.#link.transit?.holds(submission, () => this.#admit(submission))) this.#admit(submission);
    return submission;
  }

  /** Makes later calls follow an operation that is written in a transaction of the application. */
  noteWritten(operation: Operation): void {
    this.#transactions.noteWritten(operation, this.#now);
  }

  /** Stops waiting for the reply to an operation, which may never come. The operation may still be sent. */
  abandon(submission: Submission): void {
    submission.deadlineMs = 0;
    this.#nextDeadlineMs = 0;
  }

  /**
   * Calls `resolve` once the shard has accepted all operations so far that were not dropped, or the session has
   * closed or expired.
   */
  afterAccepted(resolve: () => void): void {
    const { transit } = this.#link;
    if (transit === undefined) this.#afterAdmitted(resolve);
    else transit.afterHeld(() => this.#afterAdmitted(resolve));
  }

  flush(): void {
    const { gateway, node, send } = this.#link;
    if (this.#isClosed || !gateway.isUp(node)) return;
    if (this.#session === undefined) {
      if (!this.#isOpening) send({ type: 'openSession', nonce: this.#nonce });
      this.#isOpening = true;
      return;
    }
    const queue = this.#queue;
    const calls = this.#backlog;
    const probed = this.#isProbeDue ? PROBE_OPERATIONS_MAX : 0;
    const start = Math.max(queue.first, queue.nextToSend - probed);
    this.#isProbeDue = false;
    if (queue.nextToSend < queue.next || calls.length > 0) {
      const end = Math.min(queue.next + calls.length, queue.first + this.#window.countAt(this.#now));
      for (; queue.nextToSend < end && this.#sentBytes < this.#window.bytesMax; queue.nextToSend++) {
        if (queue.nextToSend === queue.next) queue.push(calls.shift());
        this.#sentBytes += bytesOf(queue.at(queue.nextToSend)!.operation);
      }
    }
    const nowMs = this.#now;
    const operations: Operation[] = [];
    let inboxMachines: readonly string[] | undefined;
    let isPatient: boolean | undefined;
    for (let number = start; number < queue.nextToSend; number++) {
      const submission = queue.at(number)!;
      if (submission.sends === 0)
        submission.inboxMachines ??= this.#transactions.noteSending(submission.operation, nowMs);
      inboxMachines = joined(inboxMachines, submission.inboxMachines);
      submission.sends += 1;
      operations.push(submission.operation);
      if (!isReadOnly(submission.operation))
        isPatient = isPatient !== false && submission.timeoutMs > CALL_MS;
    }
    const mustAcknowledge = this.#receivedBytes >= UNACKNOWLEDGED_BYTES_MAX;
    if (operations.length === 0 && this.#overdue.length === 0 && !mustAcknowledge) return;
    for (const { from, items, bytes } of partsBySize(operations, bytesOf))
      this.#send(start + from, items, bytes, { isPatient, inboxMachines });
  }

  receive(received: Message, node: string): void {
    if (node !== this.#link.node) return;
    if (received.type === 'refused') this.#backoff.postpone(this.#now);
    const message = received as FromShard;
    if (message.type === 'sessionOpened' && message.nonce === this.#nonce && this.#session === undefined) {
      this.#session = message.session;
      this.#backoff.reset(this.#now);
      this.#link.gateway.requestFlush();
    }
    if (!('session' in message) || message.session !== this.#session) return;
    if (message.type === 'submitted') this.#handleResults(message);
    else if (message.type === 'sessionGap' && message.expected > this.#acknowledged) this.#fillGap();
    else if (message.type === 'sessionExpired') this.#expire(message.first);
    else if (message.type === 'replies')
      for (const { number, reply } of message.replies.map(NUMBERED_REPLY.decode))
        this.#handleReply(number, reply);
  }

  tick(nowMs: number): boolean {
    if (this.#nextDeadlineMs <= nowMs || this.#link.gateway.replacement !== undefined) this.#timeOut(nowMs);
    const hasUnaccepted = this.#oldest !== undefined;
    const extraMs = graceMs(this.#sentBytes, this.#link.gateway.nodes.length, this.#probes);
    if (hasUnaccepted && this.#backoff.retryIfDue(nowMs, extraMs)) {
      this.#isProbeDue = true;
      this.#probes += 1;
      this.#retry();
    }
    this.#checkReplies(nowMs);
    const isWaiting = hasUnaccepted || this.#awaiting.size > 0;
    // Acknowledgements are usually piggybacked on the next operation. An idle session sends them separately.
    if (!isWaiting && this.#received.length > 0 && this.#link.gateway.isUp(this.#link.node))
      this.#send(this.#queue.first, [], 0);
    return isWaiting;
  }

  nodeStarted(node: string): void {
    if (node !== this.#link.node) return;
    this.#overdue = [...this.#awaiting.keys()];
    this.#backoff.reset(this.#now);
    this.#probes = 0;
    this.#retry();
    this.#sendFromFirst();
  }

  /** Closes the session and rejects all pending operations. */
  close(): void {
    this.#isClosed = true;
    for (const { operation, reject } of this.#takeAll(this.#queue.first))
      reject(new ClosedError(describeOperation(operation)));
  }

  get #now(): number {
    return this.#link.gateway.clock.now();
  }

  get #pendingCount(): number {
    return this.#backlog.length + this.#queue.size + this.#awaiting.size;
  }

  /** The first operation that the shard has not accepted. */
  get #oldest(): Submission | undefined {
    return this.#queue.at(this.#queue.first) ?? this.#backlog.first;
  }

  /** The number of the last operation that the shard has accepted. */
  get #acknowledged(): number {
    return this.#queue.first - 1;
  }

  get #nonce(): string {
    return `${this.#clientId} ${this.#openings}`;
  }

  #admit(submission: Submission): void {
    const { operation, timeoutMs } = submission;
    if (this.#isClosed) throw new ClosedError(describeOperation(operation));
    if (this.#pendingCount >= SESSION_RESULTS_MAX && !isSubscription(operation))
      throw new OverloadedError(
        describeOperation(operation),
        SESSION_RESULTS_MAX,
        'Wait for some of them to complete',
      );
    const nowMs = this.#now;
    if (this.#oldest === undefined) this.#backlog.noteCaughtUp(nowMs);
    if (this.#backlog.rejects(timeoutMs, nowMs))
      throw this.#overloadedError(describeOperation(operation), this.#pendingCount);
    submission.deadlineMs = nowMs + timeoutMs;
    this.#enqueue(submission);
  }

  #afterAdmitted(resolve: () => void): void {
    if (this.#oldest === undefined) resolve();
    else this.#flushWaiters.push({ upTo: this.#lastPosition, resolve });
  }

  #enqueue(submission: Submission): void {
    if (this.#oldest === undefined) this.#backoff.reset(this.#now);
    submission.position = ++this.#lastPosition;
    this.#backlog.push(submission);
    this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, submission.deadlineMs);
    this.#link.gateway.noteWaiting();
  }

  #send(
    first: number,
    operations: readonly Operation[],
    bytes: number,
    {
      isPatient,
      inboxMachines,
    }: { isPatient?: boolean | undefined; inboxMachines?: readonly string[] | undefined } = {},
  ): void {
    const message: Submit = {
      type: 'submit',
      session: this.#session!,
      first,
      operations: operations.map(OPERATION.encode),
      acknowledged: this.#acknowledged,
      stream: this.#streamId(),
      received: this.#received.splice(0),
      awaiting: this.#overdue.splice(0),
      ...(isPatient && { isPatient }),
      ...(inboxMachines && { inboxMachines }),
      ...sizeMark(bytes),
    };
    this.#receivedBytes = 0;
    this.#link.send(message);
  }

  #handleResults({ first, results }: Submitted): void {
    const queue = this.#queue;
    if (first > queue.first) {
      this.#fillGap();
      return;
    }
    const newResults = results.slice(queue.first - first);
    if (newResults.length === 0) return;
    let finished = 0;
    for (const result of newResults) {
      const number = queue.first;
      const submission = queue.acknowledge(number)!;
      // A result can arrive between a rewind and the retransmission, which then skips the operation.
      if (number < queue.nextToSend) this.#sentBytes -= bytesOf(submission.operation);
      else queue.nextToSend = queue.first;
      finished += isReadOnly(submission.operation) ? READ_WEIGHT : 1;
      if (submission.hasReply) continue;
      if (result === 'pending') this.#awaiting.set(number, submission);
      else this.#settle(submission, result === null || result === 'accepted' ? null : { kind: result });
    }
    const nowMs = this.#now;
    this.#backoff.reset(nowMs);
    this.#probes = 0;
    this.#window.noteFinished(finished, nowMs);
    this.#resolveWaiters();
    if (queue.nextToSend < queue.next || this.#backlog.length > 0) this.#link.gateway.requestFlush();
  }

  #resolveWaiters(): void {
    const position = this.#oldest?.position ?? Number.POSITIVE_INFINITY;
    while (this.#flushWaiters.length > 0 && this.#flushWaiters[0]!.upTo < position)
      this.#flushWaiters.shift()!.resolve();
  }

  #handleReply(number: number, reply: Reply): void {
    this.#received.push(number);
    this.#receivedBytes += bytesOfReply(reply);
    if (this.#receivedBytes >= UNACKNOWLEDGED_BYTES_MAX) this.#link.gateway.requestFlush();
    // A reply can arrive before the `pending` result of its operation.
    const submission = this.#queue.at(number) ?? this.#awaiting.get(number);
    this.#awaiting.delete(number);
    if (submission !== undefined && !submission.hasReply) this.#settle(submission, reply);
  }

  #settle(submission: Submission, reply: Reply): void {
    const { operation } = submission;
    // The shard does not store every reply to a read or to a call with a key, but these are safe to retry.
    if (reply?.kind === 'forgotten' && isReadOnly(operation)) this.#enqueue({ ...submission, sends: 0 });
    else if (reply?.kind === 'forgotten' && operation.kind === 'keyed')
      this.#enqueue({ ...submission, operation: { ...operation, isRepeated: true }, sends: 0 });
    else submission.resolve(reply);
    submission.hasReply = true;
  }

  /**
   * Requests the awaited replies again if the oldest is overdue. Receiving later replies does not prove that
   * an earlier one was not lost.
   */
  #checkReplies(nowMs: number): void {
    const oldest = this.#awaiting.keys().next().value;
    if (oldest === undefined) return;
    if (oldest > this.#watched.last) {
      this.#replyBackoff.reset(nowMs);
    } else if (this.#replyBackoff.isDue(nowMs)) {
      if (oldest === this.#watched.oldest) this.#replyBackoff.retry(nowMs);
      else this.#replyBackoff.reset(nowMs);
      this.#overdue = [...this.#awaiting.keys()].filter((number) => number <= this.#watched.last);
      this.#link.gateway.requestFlush();
    } else {
      return;
    }
    this.#watched = { oldest, last: this.#acknowledged };
  }

  /** Resends the queued operations, once per gap. */
  #fillGap(): void {
    if (this.#queue.noteGap(this.#queue.first)) this.#sendFromFirst();
  }

  #retry(): void {
    this.#isOpening = false;
    this.#queue.forgetGap();
    this.#link.gateway.requestFlush();
  }

  #sendFromFirst(): void {
    this.#queue.nextToSend = this.#queue.first;
    this.#sentBytes = 0;
    this.#link.gateway.requestFlush();
  }

  /**
   * Rejects the calls whose deadline has passed, or all calls if the cluster has been replaced by another.
   */
  #timeOut(nowMs: number): void {
    const { node, gateway } = this.#link;
    const { replacement, outages } = gateway;
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
    const rejectIfOverdue = (submission: Submission, isAccepted: boolean): boolean => {
      const { operation, deadlineMs, timeoutMs } = submission;
      if (deadlineMs > nowMs && replacement === undefined) {
        this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
        return false;
      }
      if (submission.hasReply) return true;
      const advice = adviceFor(operation, isAccepted);
      const error = new TimeoutError(describeOperation(operation), timeoutMs, advice);
      const blamedMs = isAccepted ? Math.min(timeoutMs, RECOVERY_MS) : timeoutMs;
      submission.reject(replacement ?? outages.explain(error, blamedMs, [node]));
      return true;
    };
    for (const submission of [...this.#queue.toArray(), ...this.#backlog.all]) {
      if (submission.hasReply || !rejectIfOverdue(submission, false)) continue;
      submission.hasReply = true;
      if (submission.sends === 0) this.#backlog.noteGivenUp(submission, nowMs);
    }
    for (const [number, submission] of this.#awaiting) {
      if (!rejectIfOverdue(submission, true)) continue;
      this.#awaiting.delete(number);
      // Lets the shard forget a request that has no response.
      this.#received.push(number);
    }
    const count = this.#pendingCount;
    const shed = this.#backlog.shed(nowMs).filter(({ hasReply }) => !hasReply);
    // An error for each would block the application for seconds.
    const error = shed.length > 0 ? this.#overloadedError('a waiting call', count) : undefined;
    for (const { reject } of shed) reject(error!);
    this.#resolveWaiters();
    this.#nextDeadlineMs = Math.max(this.#nextDeadlineMs, nowMs + this.#pendingCount / SEARCHED_PER_MS);
  }

  #overloadedError(what: string, count: number): Error {
    const { node, gateway } = this.#link;
    const error = new OverloadedError(what, count, WOULD_TIME_OUT);
    return gateway.outages.explain(error, 0, [node]);
  }

  /**
   * Handles an expired session. Reads, and operations that the shard cannot have applied, are retried in a
   * new session. The rest are rejected because their outcome is unknown.
   */
  #expire(firstRejected: number): void {
    const queued = this.#queue.toArray();
    const unapplied = new Set(
      queued.filter(({ sends }, index) => sends === 1 && this.#queue.first + index >= firstRejected),
    );
    const all = this.#takeAll(1);
    this.#session = undefined;
    this.#openings += 1;
    this.#received = [];
    this.#overdue = [];
    this.#watched = { oldest: 0, last: 0 };
    this.#retry();
    this.#sendFromFirst();
    this.#expired();
    for (const submission of all) {
      const { operation, sends, hasReply, reject } = submission;
      if (hasReply) continue;
      if (sends === 0 || unapplied.has(submission) || isReadOnly(operation))
        this.#enqueue(Object.assign(submission, { sends: 0 }));
      else reject(new SessionExpiredError(describeOperation(operation)));
    }
  }

  /** Removes all pending operations, and continues the numbering at `next`. */
  #takeAll(next: number): Submission[] {
    const all = [...this.#awaiting.values(), ...this.#queue.toArray(), ...this.#backlog.takeAll()];
    this.#queue.clear(next);
    this.#awaiting.clear();
    for (const { resolve } of this.#flushWaiters.splice(0)) resolve();
    return all;
  }
}

/** Returns the advice for a timeout, unless the default applies. */
function adviceFor(operation: Operation, isAccepted: boolean): string | undefined {
  if (operation.kind === 'keyed') return isAccepted && operation.awaits === 'response' ? NO_REPLY : REPEAT;
  if (!isAccepted || operation.kind !== 'ask') return undefined;
  return operation.wantsResponse ? NO_REPLY : NOT_PROCESSED;
}

function joined(
  one: readonly string[] | undefined,
  other: readonly string[] | undefined,
): readonly string[] | undefined {
  return one === undefined || other === undefined ? (one ?? other) : [...one, ...other];
}
