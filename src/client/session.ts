import type { Message } from '../../actors/core/address.ts';
import { REJECTED } from '../../machines/replication/application/known-applications.ts';
import type {
  Forwarded,
  Inquiry,
  InquiryReply,
  Outcome,
  Reply,
  Request,
} from '../../machines/replication/sessions/client-messages.ts';
import {
  type ChunkPart,
  encodeChunk,
  encodeOperations,
  newOpenChunk,
} from '../../machines/replication/sessions/command.ts';
import { claimOf, type KeyClaim } from '../../machines/replication/sessions/key-claim.ts';
import { RESULT_FORGOTTEN, SESSION_RESULTS_MAX } from '../../machines/replication/sessions/session-table.ts';
import { sizeMark } from '../../machines/shared/limits.ts';
import { REPEATED_BYTES_MAX } from '../../machines/shared/probes.ts';
import { isRefusal } from '../../machines/shared/refusal.ts';
import { RetransmissionWindow } from '../../machines/shared/retransmission-window.ts';
import {
  ClosedError,
  OverloadedError,
  ResultForgottenError,
  SessionExpiredError,
  type Unanswered,
} from '../errors.ts';
import { plainInput, refusalIn } from './application-data.ts';
import { Backoff, Call, RETRY_MS } from './call.ts';
import { CallGroup, type CallKind } from './call-group.ts';
import type { Gateway, GatewayUser } from './gateway.ts';
import { Inquiries } from './inquiries.ts';
import { SendWindow } from './send-window.ts';
import { SessionEnd } from './session-end.ts';

/** The maximum number of operations in a chunk. */
const CHUNK_OPERATIONS_MAX = 2048;
/** The approximate size limit of a chunk. A larger operation gets its own chunk. */
const CHUNK_BYTES_MAX = 1024 * 1024;
/** A chunk crosses each link as a whole. With fewer chunks in the window, the client's link and the leader's would take turns. */
const WINDOW_CHUNKS_MIN = 8;
/** The time added to the retransmission timeout for each MiB in flight. */
const EXTRA_MS_PER_MIB = 100;

/**
 * Fast retransmit: an operation is resent immediately once responses have overtaken it by this fraction of
 * `inFlightMax`.
 */
const FAST_RETRANSMIT_FRACTION = 1 / 16;

/** Consecutive operations. A group is never split across chunks. */
interface PendingGroup {
  readonly calls: CallGroup;
  /** Set if the group is a single operation with an idempotency key. */
  readonly claim: KeyClaim | undefined;
  /** The sequence number of the group's first operation. */
  readonly first: number;
  readonly submittedMs: number;
  /** When the latest copy was sent. */
  sentMs: number;
  /** The estimated total size of all earlier operations from this client, without those that were given up. */
  startBytes: number;
  /** Set once the calls have timed out or were aborted. The operations are then replaced by placeholders. */
  isGivenUp: boolean;
  /** How many leading operations the cluster has answered. Their calls may already have timed out. */
  answered: number;
}

/**
 * Applies one client's operations exactly once and in call order, despite failures. Operations are numbered
 * and resent until they are answered, and replicas apply operation n only after operation n - 1. An operation that its
 * caller has given up is not sent again. A placeholder uses up its number instead, unless the operation arrives first.
 */
export class Session implements GatewayUser {
  /** Whether all operations are treated as if they had `CallKind.isPersistent`. */
  isPersistent = false;
  readonly #name: string;
  readonly #gateway: Gateway;
  readonly #inFlightMax: number;
  readonly #unanswered: Unanswered;
  /** The id that the cluster assigned to the session, or undefined until the session is open. */
  #session: number | undefined;
  /** Names the request for a session. Retries keep it, because a response may take longer than any retry delay. */
  #nonce: string | undefined;
  #isOpenSent = false;
  #nonces = 0;
  /** The groups from the oldest unanswered operation on. */
  readonly #groups = new RetransmissionWindow<PendingGroup>();
  /** The newest group, while it still accepts operations. */
  #open: CallGroup | undefined;
  #nextOperation = 1;
  /** All operations up to and including this number have been answered. */
  #acknowledged = 0;
  /** The estimated total size of all operations submitted so far. */
  #bytes = 0;
  readonly #window = new SendWindow();
  readonly #backoff: Backoff;
  /** Whether an inquiry has been sent since the retransmission timeout was last reset. */
  #hasInquired = false;
  readonly #inquiries = new Inquiries();
  /** The node that has reported since the last retry that the oldest operation is in flight. */
  #confirmedBy: string | undefined;
  #idleWaiters: (() => void)[] = [];
  /** The calls waiting for the session to open. */
  #openCalls: Call[] = [];

  constructor(name: string, gateway: Gateway, inFlightMax: number, unanswered: Unanswered) {
    this.#name = name;
    this.#gateway = gateway;
    this.#inFlightMax = inFlightMax;
    this.#unanswered = unanswered;
    this.#backoff = new Backoff(gateway.clock.now());
  }

  /** The number of operations that have not been acknowledged. */
  get inFlight(): number {
    return this.#nextOperation - 1 - this.#acknowledged;
  }

  /** Resolves when no operations are in flight. */
  idle(): Promise<void> {
    if (this.#groups.size === 0) return Promise.resolve();
    // Add one microtask, as the promises of a group do, so that the callers of the operations resume first.
    return new Promise<void>((resolve) => this.#idleWaiters.push(resolve)).then();
  }

  /**
   * Submits an operation to the cluster.
   * @throws OverloadedError, BadOperationError or OperationTooLargeError
   */
  execute(kind: CallKind, operation: unknown, idempotencyKey?: string): Promise<unknown> {
    if (this.inFlight >= this.#inFlightMax)
      throw new OverloadedError(describeOperation(kind), this.#inFlightMax);
    this.#assertRoom(kind);
    const { copy, bytes } = plainInput(kind.application, 'an operation', operation);
    const claim = idempotencyKey === undefined ? undefined : claimOf(idempotencyKey, copy);
    // Start a new group if another client has queued an operation since, to preserve call order across
    // clients.
    const calls =
      claim === undefined && this.#open?.accepts(kind, bytes) && this.#gateway.isLastEnqueued(this)
        ? this.#open
        : this.#openGroup(kind, claim);
    const result = calls.add(copy, bytes);
    if (claim !== undefined) calls.seal(this.#gateway.clock.now());
    this.#bytes += bytes;
    this.#gateway.backlog.add(bytes);
    this.#nextOperation += 1;
    this.#gateway.enqueue(this, this.#groups.next - 1);
    return result;
  }

  /**
   * Opens the session if necessary, and resolves once the cluster has registered it.
   * @throws TimeoutError or NoQuorumError
   */
  open(timeoutMs: number): Promise<void> {
    if (this.#session !== undefined) return Promise.resolve();
    const nowMs = this.#gateway.clock.now();
    const call = new Call('opening a session', nowMs, timeoutMs);
    this.#openCalls.push(call);
    this.#backoff.reset(nowMs);
    this.#gateway.requestFlush();
    return call.promise;
  }

  /** Sends the unsent groups up to `position`. If the session is not open yet, requests a session instead. */
  flush(position = this.#groups.next - 1): void {
    this.#open?.seal(this.#gateway.clock.now());
    this.#open = undefined;
    if (this.#session === undefined) {
      if (!this.#isOpenSent && this.#isWaiting) this.#sendOpen();
      return;
    }
    const groups = this.#groups;
    const first = groups.at(groups.first);
    if (first === undefined) return;
    const end = Math.max(position + 1, groups.nextToSend);
    let number = Math.max(groups.nextToSend, groups.first);
    while (number < end) {
      const chunk = this.#chunkFrom(number, end);
      // The remaining groups are sent when a response frees up the window.
      if (number > groups.first && endBytesOf(chunk.at(-1)!) - first.startBytes > this.#window.bytes) break;
      this.#sendChunk(this.#session, chunk);
      number += chunk.length;
    }
    groups.nextToSend = number;
  }

  receive(message: Message, node: string): void {
    const nowMs = this.#gateway.clock.now();
    if (message.type === 'refused') this.#backoff.postpone(nowMs, this.#extraMs);
    if (message.type === 'inquiryReply') this.#noteInquiryReply(message as InquiryReply, node, nowMs);
    if (message.type !== 'reply') return;
    const { outcome } = message as Reply;
    if (outcome.kind === 'opened') {
      if (outcome.nonce !== this.#nonce || this.#session !== undefined) return;
      this.#session = outcome.session;
      for (const call of this.#openCalls.splice(0)) call.resolve();
      this.#backoff.reset(nowMs);
      this.#gateway.requestFlush();
    } else if ('session' in outcome && outcome.session === this.#session) {
      if (outcome.kind === 'results') this.#noteResults(outcome, nowMs);
      else if (outcome.kind === 'gap') this.#fillGap(outcome.expected);
      else if (outcome.kind === 'expired') this.#expire();
    }
  }

  tick(nowMs: number): boolean {
    if (!this.#isWaiting) return false;
    this.#groups.forEach(({ calls }) => void calls.expire(nowMs, this.#unanswered));
    this.#dropGivenUp();
    for (const call of this.#openCalls) call.expire(nowMs, this.#unanswered);
    this.#openCalls = this.#openCalls.filter(({ isSettled }) => !isSettled);
    const { links, target } = this.#gateway;
    if (this.#backoff.retryIfDue(nowMs, this.#extraMs)) {
      if (this.#confirmedBy !== target) this.#gateway.noteSilent(target, nowMs);
      this.#confirmedBy = undefined;
      links.probeIfNeeded(this.#name, target);
      if (this.#bytesInFlight > REPEATED_BYTES_MAX) this.#inquire();
      else this.#resendAll();
    } else if (this.#mustInquireEarly(nowMs)) this.#inquire();
    return true;
  }

  /** Resends everything, because messages in transit to the stopped node are lost. */
  nodeEnded(): void {
    if (this.#isWaiting) this.#resendAll();
  }

  /** Expires the session, which the restored cluster does not have, so that the next operation does not fail. */
  clusterRestored(): void {
    if (this.#session !== undefined) this.#expire();
  }

  /** Rejects all operations in flight, and closes the session in the cluster. */
  close(): void {
    this.#failAll((what) => new ClosedError(what));
    for (const call of this.#openCalls.splice(0)) call.resolve();
    if (this.#session !== undefined) new SessionEnd(this.#name, this.#gateway, this.#session);
  }

  get #isWaiting(): boolean {
    return this.#groups.size > 0 || this.#openCalls.length > 0;
  }

  get #bytesInFlight(): number {
    const first = this.#groups.at(this.#groups.first);
    const last = this.#groups.at(this.#groups.nextToSend - 1);
    return first === undefined || last === undefined ? 0 : endBytesOf(last) - first.startBytes;
  }

  /** The extra time allowed for a response, for a slow link and for the bytes in flight. */
  get #extraMs(): number {
    const { links, target } = this.#gateway;
    return links.extraMs(target) + (this.#bytesInFlight / 1024 ** 2) * EXTRA_MS_PER_MIB;
  }

  /** The number of the first operation that has not been sent. */
  get #firstUnsent(): number {
    return (
      this.#groups.at(Math.max(this.#groups.nextToSend, this.#groups.first))?.first ?? this.#nextOperation
    );
  }

  /** @throws OverloadedError if the operation would time out behind the earlier ones. */
  #assertRoom(kind: CallKind): void {
    const { backlog } = this.#gateway;
    if (!backlog.isSlow || this.#persists(kind)) return;
    const refusal = backlog.refusalOf(describeOperation(kind), kind.timeoutMs);
    if (refusal !== undefined) throw refusal;
  }

  #persists({ isPersistent }: CallKind): boolean {
    return this.isPersistent || isPersistent === true;
  }

  /** Returns whether the operations of an unanswered group must not be sent any more. */
  #isGivenUp({ calls, isGivenUp }: PendingGroup): boolean {
    return isGivenUp || calls.isWithdrawn || (calls.isSettled && !this.#persists(calls.kind));
  }

  /** Releases the operations that were given up, so that an outage cannot fill the memory. */
  #dropGivenUp(): void {
    let droppedBytes = 0;
    this.#groups.forEach((group) => {
      group.startBytes -= droppedBytes;
      if (group.isGivenUp || !this.#isGivenUp(group)) return;
      group.isGivenUp = true;
      group.calls.inputs.fill(undefined);
      droppedBytes += group.calls.bytes;
    });
    this.#bytes -= droppedBytes;
    if (droppedBytes > 0) this.#gateway.backlog.remove(droppedBytes);
  }

  /** The first inquiry precedes the timeout, so that its reply can keep the client from leaving a busy leader. */
  #mustInquireEarly(nowMs: number): boolean {
    if (this.#hasInquired || this.#bytesInFlight <= REPEATED_BYTES_MAX) return false;
    return this.#backoff.isDue(nowMs, (this.#extraMs - RETRY_MS) / 2);
  }

  /** Asks whether the operations in flight are lost. On a slow link, a copy would only delay them. */
  #inquire(): void {
    this.#hasInquired = true;
    const inquiry: Inquiry = {
      type: 'inquiry',
      id: this.#inquiries.begin(this.#firstUnsent),
      session: this.#session!,
      first: this.#acknowledged + 1,
      ...this.#relayField,
    };
    this.#gateway.send(this.#name, this.#gateway.target, inquiry);
  }

  #noteInquiryReply(
    { id, missing = Number.POSITIVE_INFINITY }: InquiryReply,
    node: string,
    nowMs: number,
  ): void {
    const inquiredEnd = this.#inquiries.accept(id);
    if (inquiredEnd === undefined) return;
    // Results that have arrived since the inquiry show that its operations were not lost.
    if (missing <= this.#acknowledged) return;
    if (missing > this.#acknowledged + 1) {
      this.#confirmedBy = node;
      this.#gateway.noteServed(node);
    }
    if (missing >= inquiredEnd) return;
    this.#backoff.restart(nowMs);
    this.#resendFrom(missing);
  }

  get #relayField(): Forwarded {
    return this.#gateway.needsRelay ? { needsRelay: true } : {};
  }

  #openGroup(kind: CallKind, claim: KeyClaim | undefined): CallGroup {
    const nowMs = this.#gateway.clock.now();
    if (this.#groups.size === 0) this.#backoff.reset(nowMs);
    this.#open?.seal(nowMs);
    this.#open = new CallGroup(kind, describeOperation(kind));
    this.#groups.push({
      calls: this.#open,
      claim,
      first: this.#nextOperation,
      submittedMs: nowMs,
      sentMs: nowMs,
      startBytes: this.#bytes,
      isGivenUp: false,
      answered: 0,
    });
    return this.#open;
  }

  /**
   * Returns the number of the group that contains an operation, or of the first group if the operation is
   * older.
   */
  #groupOf(operation: number): number {
    let number = this.#groups.first;
    while ((this.#groups.at(number + 1)?.first ?? Number.POSITIVE_INFINITY) <= operation) number++;
    return number;
  }

  /** Returns as many groups, starting at `from` and ending before `end`, as fit in one chunk. */
  #chunkFrom(from: number, end: number): readonly PendingGroup[] {
    const chunk = [this.#groups.at(from)!];
    const { first, startBytes } = chunk[0]!;
    const bytesMax = Math.min(CHUNK_BYTES_MAX, this.#window.bytes / WINDOW_CHUNKS_MIN);
    for (let number = from + 1; number < end; number++) {
      const group = this.#groups.at(number)!;
      if (endOf(group) - first > CHUNK_OPERATIONS_MAX || endBytesOf(group) - startBytes > bytesMax) break;
      chunk.push(group);
    }
    return chunk;
  }

  #sendOpen(): void {
    this.#nonce ??= `${this.#name}.${++this.#nonces}.${this.#gateway.random.integer(0, 2 ** 31 - 1)}`;
    this.#isOpenSent = true;
    this.#sendRequest(encodeChunk(newOpenChunk(this.#nonce, this.#gateway.random)), this.#nonce);
  }

  #sendChunk(session: number, chunk: readonly PendingGroup[]): void {
    const { first } = chunk[0]!;
    const answered = Math.max(0, this.#acknowledged + 1 - first);
    const parts = chunk.map((group, index) =>
      partOf(group, index === 0 ? answered : 0, this.#isGivenUp(group)),
    );
    const nowMs = this.#gateway.clock.now();
    for (const group of chunk) {
      group.calls.mayTakeEffect = !group.calls.isWithdrawn;
      group.sentMs = nowMs;
    }
    const numbers = { session, first: first + answered, acknowledged: this.#acknowledged };
    this.#sendRequest(encodeOperations(numbers, parts), session);
  }

  #sendRequest(chunk: Uint8Array, key: number | string): void {
    const request: Request = {
      type: 'request',
      chunk,
      key,
      ...sizeMark(chunk.byteLength),
      ...this.#relayField,
    };
    this.#gateway.send(this.#name, this.#gateway.target, request);
  }

  #noteResults({ first, results, messages }: Extract<Outcome, { kind: 'results' }>, nowMs: number): void {
    const explanations = new Map(messages?.map(([place, ...explanation]) => [place, explanation]));
    const end = first + results.length;
    for (let number = this.#groupOf(first); number < this.#groups.next; number++) {
      const group = this.#groups.at(number)!;
      if (group.first >= end) break;
      const { calls } = group;
      const [from, to] = [Math.max(first, group.first), Math.min(end, endOf(group))];
      for (let operation = from; operation < to; operation++) {
        const result = results[operation - first];
        const index = operation - group.first;
        if (!isRefusal(result)) calls.resolve(index, result);
        else if (result.refused === RESULT_FORGOTTEN)
          calls.reject(index, new ResultForgottenError(calls.what));
        else {
          const [message, details] = explanations.get(operation - first) ?? [];
          calls.reject(index, refusalIn(result, calls.kind.application, 'an operation', message, details)!);
        }
      }
      // Count only a contiguous prefix: after a lost reply, the rest of the group is resent.
      if (from <= group.first + group.answered) group.answered = Math.max(group.answered, to - group.first);
    }
    const before = this.#acknowledged;
    while (this.#groups.size > 0) {
      const group = this.#groups.at(this.#groups.first)!;
      this.#acknowledged = group.first + group.answered - 1;
      if (group.answered < group.calls.inputs.length) break;
      this.#groups.acknowledge(this.#groups.first);
      const isFull = this.#groups.nextToSend < this.#groups.next;
      if (group.isGivenUp) continue;
      this.#window.noteAnswered(group.calls.bytes, nowMs - group.sentMs, isFull);
      this.#gateway.backlog.noteAnswered(group.calls.bytes, nowMs - group.submittedMs, nowMs);
    }
    // A reply was lost, and later replies arrive so fast that `inFlightMax` could be reached before the next
    // retry.
    if (
      first - 1 - this.#acknowledged >
      Math.min(this.#inFlightMax, SESSION_RESULTS_MAX) * FAST_RETRANSMIT_FRACTION
    )
      this.#fillGap(this.#acknowledged + 1);
    if (this.#acknowledged === before) return;
    this.#confirmedBy = undefined;
    this.#hasInquired = false;
    this.#backoff.reset(nowMs);
    if (this.#groups.size === 0) this.#noteIdle();
    else if (this.#groups.nextToSend < this.#groups.next) this.#gateway.requestFlush();
  }

  /** Resends from operation `expected` on, once per gap. */
  #fillGap(expected: number): void {
    if (expected <= this.#acknowledged || expected >= this.#firstUnsent) return;
    if (this.#groups.noteGap(expected)) this.#resendFrom(expected);
  }

  #resendFrom(operation: number): void {
    this.#inquiries.outdate();
    this.#groups.nextToSend = Math.min(this.#groups.nextToSend, this.#groupOf(operation));
    this.#gateway.requestFlush();
  }

  #resendAll(): void {
    this.#isOpenSent = false;
    this.#inquiries.outdate();
    this.#groups.rewind();
    this.#gateway.requestFlush();
  }

  /**
   * Rejects all operations because the cluster has dropped the session. The next operation opens a new
   * session.
   */
  #expire(): void {
    this.#session = undefined;
    this.#nonce = undefined;
    this.#isOpenSent = false;
    this.#failAll((what) => new SessionExpiredError(what));
    this.#nextOperation = 1;
    this.#acknowledged = 0;
  }

  #failAll(errorOf: (what: string) => Error): void {
    while (this.#groups.size > 0) {
      const { calls, isGivenUp } = this.#groups.acknowledge(this.#groups.first)!;
      if (!isGivenUp) this.#gateway.backlog.remove(calls.bytes);
      calls.rejectRest(errorOf);
    }
    this.#inquiries.outdate();
    this.#acknowledged = this.#nextOperation - 1;
    this.#noteIdle();
  }

  #noteIdle(): void {
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }
}

function describeOperation({ application }: CallKind): string {
  return `an operation of ${application}`;
}

/** Returns the operations of a group, without the first `skipped`. Those that were given up only use up their numbers. */
function partOf({ calls, claim }: PendingGroup, skipped: number, isGivenUp: boolean): ChunkPart {
  const operations = skipped > 0 ? calls.inputs.slice(skipped) : calls.inputs;
  if (!isGivenUp) return { application: calls.kind.application, operations, claim };
  const [application, placeholder] = REJECTED;
  return { application, operations: operations.map(() => placeholder) };
}

/** Returns the sequence number that follows the group's last operation. */
function endOf({ first, calls }: PendingGroup): number {
  return first + calls.inputs.length;
}

function endBytesOf({ startBytes, calls, isGivenUp }: PendingGroup): number {
  return isGivenUp ? startBytes : startBytes + calls.bytes;
}
