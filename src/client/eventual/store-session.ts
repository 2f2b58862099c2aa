import type { Message } from '../../../actors/core/address.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import type {
  Attach,
  ClientAnswer,
  Detach,
  Ping,
  Read,
  Values,
} from '../../../machines/eventual/client-messages.ts';
import { KeyFloors } from '../../../machines/eventual/versions/key-floors.ts';
import { mergeSessions, NEW_SESSION, type Session } from '../../../machines/eventual/versions/session.ts';
import { Queue } from '../../../machines/shared/queue.ts';
import {
  ClosedError,
  DependencyError,
  TimeoutError,
  UnknownOutcomeError,
  UnreachableError,
} from '../../errors.ts';
import { refusedError } from '../application-data.ts';
import { Backoff } from '../call.ts';
import type { Gateway, GatewayUser } from '../gateway.ts';
import { Attachment } from './attachment.ts';
import type { MoveStep, ReadStep, Step, StoreValue, WriteStep } from './steps.ts';
import type { Sender, WriteOrder } from './write-order.ts';

/** The interval between deadline checks after the first deadline has passed. */
const EXPIRY_MS = 250;
/** The approximate size limit of a write message. A message always carries at least one write. */
const WRITE_BYTES_MAX = 128 * 1024;
/** The maximum number of keys in a read message. */
const READ_KEYS_MAX = 256;

/** A read message that is waiting for its response. */
interface PendingRead {
  readonly message: Read;
  readonly reads: readonly ReadStep[];
  readonly backoff: Backoff;
}

interface Pinged {
  readonly number: number;
  readonly read: PendingRead | undefined;
  readonly attachment: Attachment | undefined;
  readonly writesEnd: number;
}

/**
 * A client's session with the store: its current server, the writes it has read or made, and its pending
 * steps.
 */
export class StoreSession implements GatewayUser, Sender {
  readonly #name: string;
  readonly #gateway: Gateway;
  readonly #order: WriteOrder;
  #server: string | undefined;
  #session: Session = NEW_SESSION;
  readonly #floors = new KeyFloors();
  /** The steps that have not started, in call order. */
  readonly #steps = new Queue<Step>();
  /** The 1-based position of the most recently added step. */
  #lastPosition = 0;
  #attachment: Attachment | undefined;
  #lastAttachmentId = 0;
  /** The name of the last attachment that has sent writes to each server. */
  readonly #lastAttachments = new Map<string, string>();
  #pendingRead: PendingRead | undefined;
  #lastReadId = 0;
  #lastPing = 0;
  /** The first ping since the last retransmission, and the requests that were sent before it. */
  #pinged: Pinged | undefined;
  /** A lower bound on the deadlines of all pending calls. */
  #earliestDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(name: string, gateway: Gateway, order: WriteOrder, server: string) {
    this.#name = name;
    this.#gateway = gateway;
    this.#order = order;
    this.#server = server;
    gateway.join(name, this);
  }

  get server(): string | undefined {
    return this.#server;
  }

  /** Queues a step behind all earlier steps. */
  begin(step: Step): void {
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, step.call.deadlineMs);
    this.#steps.push(step);
    this.#order.note(this.#server, this, ++this.#lastPosition);
  }

  /** Rejects all pending reads and writes. */
  close(): void {
    this.#detach((what) => new ClosedError(what));
    this.#failReads(new ClosedError('a get'));
    for (const { kind, call } of this.#steps.takeAll()) {
      if (kind === 'move') call.resolve();
      else call.reject(new ClosedError(call.what));
    }
    // Other clients of the same server may be queued behind this client.
    this.#gateway.requestFlush();
  }

  /** Implements {@link Sender.advance} for {@link WriteOrder}. */
  advance(server: string | undefined, position: number): boolean {
    // A move to another server queues the remaining steps again, for that server.
    while (server === this.#server) {
      const step = this.#nextStepUpTo(position);
      // Send nothing while a read is in flight: later writes must be ordered after the values it returns.
      if (step === undefined || this.#pendingRead !== undefined) return true;
      if (step.kind === 'write' && step.call.isSettled) {
        this.#steps.shift();
      } else if (step.kind === 'write') {
        if (this.#attachment?.isFull === true) return true;
        if (!this.#sendWrites(position)) return false;
      } else if (this.#attachment?.isSettled === false) {
        return true;
      } else if (step.kind === 'read') {
        this.#sendReads(position);
      } else {
        this.#steps.shift();
        this.#completeMove(step);
      }
    }
    return true;
  }

  /** Returns the next step, unless its position is greater than `position`. */
  #nextStepUpTo(position: number): Step | undefined {
    return this.#lastPosition - this.#steps.length < position ? this.#steps.at(0) : undefined;
  }

  /** Resumes the steps that were waiting for a response. */
  #resume(): void {
    if (this.#steps.length > 0) this.#order.note(this.#server, this, this.#lastPosition);
  }

  /**
   * The current server if it is up, otherwise undefined. Calls that cannot be sent fail without any effect.
   */
  get #reachableServer(): string | undefined {
    return this.#server !== undefined && this.#gateway.isUp(this.#server) ? this.#server : undefined;
  }

  /**
   * Sends one message with the next writes up to `position`. Returns false if the client must attach first.
   */
  #sendWrites(position: number): boolean {
    const server = this.#reachableServer;
    const nowMs = this.#gateway.clock.now();
    if (server !== undefined && this.#attachment === undefined) {
      const previous = this.#lastAttachments.get(server);
      const request: Attach = { type: 'attach', id: ++this.#lastAttachmentId, ...(previous && { previous }) };
      this.#attachment = new Attachment(request, server, nowMs, (message) =>
        this.#gateway.send(this.#name, server, message),
      );
    }
    const attachment = this.#attachment;
    const name = attachment?.name;
    if (server !== undefined && name === undefined) return false;
    const writes: WriteStep[] = [];
    for (let bytes = 0; bytes < WRITE_BYTES_MAX;) {
      const step = this.#nextStepUpTo(position);
      if (step?.kind !== 'write') break;
      this.#steps.shift();
      const { call, operation } = step;
      if (server === undefined) {
        call.reject(this.#explain(new UnreachableError(call.what, this.#server)));
      } else if (!call.isSettled) {
        bytes += operation.keyBytes + operation.valueBytes;
        writes.push(step);
      }
    }
    if (attachment === undefined || name === undefined || writes.length === 0) return true;
    this.#lastAttachments.set(attachment.server, name);
    attachment.write(name, this.#session, writes, nowMs);
    return true;
  }

  /** Sends one message with the next reads up to `position`. */
  #sendReads(position: number): void {
    const server = this.#reachableServer;
    const reads: ReadStep[] = [];
    while (reads.length < READ_KEYS_MAX) {
      const step = this.#nextStepUpTo(position);
      if (step?.kind !== 'read') break;
      this.#steps.shift();
      const { call } = step;
      if (server === undefined) call.reject(this.#explain(new UnreachableError(call.what, this.#server)));
      else if (!call.isSettled) reads.push(step);
    }
    if (server !== undefined) this.#read(server, reads);
  }

  #read(server: string, reads: readonly ReadStep[]): void {
    if (reads.length === 0) return;
    const keys = reads.map(({ key }) => key);
    const message: Read = { type: 'read', id: ++this.#lastReadId, past: this.#session.past, keys };
    this.#pendingRead = { message, reads, backoff: new Backoff(this.#gateway.clock.now()) };
    this.#gateway.send(this.#name, server, message);
  }

  #completeMove({ server, call }: MoveStep): void {
    // The previous server may still apply writes that timed out.
    this.#detach((what) => new UnknownOutcomeError(what, 'the client moved to another server'));
    this.#server = server;
    call.resolve();
    this.#resume();
  }

  receive(message: Message, node: string): void {
    // The cast is safe because the servers are trusted to send well-formed messages.
    const response = message as ClientAnswer | { readonly type: 'refused' };
    const nowMs = this.#gateway.clock.now();
    const attachment = this.#attachment;
    switch (response.type) {
      case 'attached':
        attachment?.receiveAttached(response.id, response.attachment, nowMs);
        this.#gateway.requestFlush();
        return;
      case 'written':
        // Merge the session even if the acknowledged writes have timed out.
        this.#session = mergeSessions(this.#session, response.session);
        if (response.attachment === attachment?.name)
          for (const { call } of attachment.takeAnswered(response.number, nowMs)) call.resolve();
        this.#resume();
        return;
      case 'writeGap':
        if (response.attachment === attachment?.name) attachment.fillGap(response.expected);
        return;
      case 'writeRefused':
        if (response.attachment !== attachment?.name) return;
        for (const { call } of attachment.takeAnswered(response.number, nowMs))
          call.reject(refusedError(response.code, response.message));
        this.#resume();
        return;
      case 'unattached':
        if (response.attachment === attachment?.name)
          this.#loseAttachment('the server has dropped the connection state of this client');
        return;
      case 'refused':
        attachment?.postpone(nowMs);
        this.#pendingRead?.backoff.postpone(nowMs);
        return;
      case 'values':
        if (response.id === this.#pendingRead?.message.id)
          this.#noteValues(response, this.#pendingRead.reads, node);
        return;
      case 'behind':
        if (response.id === this.#pendingRead?.message.id)
          this.#failReads(new DependencyError('a get', node));
        return;
      case 'readRefused':
        if (response.id === this.#pendingRead?.message.id)
          this.#failReads(refusedError(response.code, response.message));
        return;
      case 'pong':
        this.#resendLost(response.number);
        return;
      default:
    }
  }

  tick(nowMs: number): boolean {
    if (nowMs >= this.#earliestDeadlineMs) this.#expire(nowMs);
    // Only the server knows the size of a response.
    if (this.#pendingRead?.backoff.retryIfDue(nowMs)) this.#ping();
    const writesWait = this.#attachment?.tick(nowMs, () => this.#ping()) ?? false;
    return writesWait || this.#isWaiting;
  }

  #ping(): void {
    if (this.#server === undefined) return;
    const message: Ping = { type: 'ping', number: ++this.#lastPing };
    const attachment = this.#attachment;
    const read = this.#pendingRead;
    if (this.#pinged === undefined || this.#pinged.read !== read || this.#pinged.attachment !== attachment)
      this.#pinged = { number: message.number, read, attachment, writesEnd: attachment?.nextNumber ?? 0 };
    this.#gateway.send(this.#name, this.#server, message);
  }

  /** Resends the requests that were sent before a ping, and are still unanswered when its pong arrives. */
  #resendLost(number: number): void {
    if (this.#server === undefined || this.#pinged === undefined || number < this.#pinged.number) return;
    const { read, attachment, writesEnd } = this.#pinged;
    this.#pinged = undefined;
    if (read !== undefined && read === this.#pendingRead)
      this.#gateway.send(this.#name, this.#server, read.message);
    if (attachment === this.#attachment) attachment?.resend(writesEnd);
  }

  nodeEnded(node: string): void {
    if (node !== this.#server) return;
    this.#loseAttachment(`server ${node} stopped before it responded`);
    this.#failReads(this.#explain(new UnreachableError('a get', node)));
  }

  /** Whether any caller may still be waiting for a response. */
  get #isWaiting(): boolean {
    const isWritten = this.#attachment?.isSettled ?? true;
    return !isWritten || this.#pendingRead !== undefined || this.#steps.length > 0;
  }

  /** Rejects the calls whose deadlines have passed. An expired call that is still queued is never sent. */
  #expire(nowMs: number): void {
    const timeoutError = (what: string, timeoutMs: number) =>
      this.#explain(new TimeoutError(what, timeoutMs), timeoutMs);
    const inFlight = [...(this.#attachment?.writes ?? []), ...(this.#pendingRead?.reads ?? [])];
    for (const { call } of [...inFlight, ...this.#steps]) call.expire(nowMs, timeoutError);
    if (this.#pendingRead?.reads.every(({ call }) => call.isSettled)) this.#pendingRead = undefined;
    this.#earliestDeadlineMs = this.#isWaiting ? nowMs + EXPIRY_MS : Number.POSITIVE_INFINITY;
    this.#resume();
  }

  /** Handles a read response, which may cover only the first keys. Requests the remaining keys again. */
  #noteValues(response: Values, reads: readonly ReadStep[], server: string): void {
    const { values, puts, session, applied, floor, contested } = response;
    this.#pendingRead = undefined;
    const refused = reads.slice(0, values.length).filter(({ key }, index) => {
      const dots = puts[index]!.map(([origin, counter]) => ({ origin, counter }));
      return !this.#floors.accept(key, dots, { applied, floor: dots.length === 0 ? floor : contested });
    });
    for (const { call } of refused) call.reject(new DependencyError('a get', server));
    // The response's session also covers the refused values, so the other keys are then read again.
    if (refused.length === 0) {
      // The cast is safe because clients can only store values of this type.
      for (const [index, value] of values.entries())
        reads[index]!.call.resolve(value as StoreValue | undefined);
      this.#session = mergeSessions(this.#session, session);
    }
    const rest = reads.filter(({ call }) => !call.isSettled);
    if (this.#server !== undefined) this.#read(this.#server, rest);
    this.#resume();
  }

  #failReads(error: Error): void {
    for (const { call } of this.#pendingRead?.reads ?? []) call.reject(error);
    this.#pendingRead = undefined;
    this.#resume();
  }

  #loseAttachment(reason: string): void {
    const writes = this.#attachment?.writes ?? [];
    this.#attachment = undefined;
    for (const { call } of writes) call.reject(this.#explain(new UnknownOutcomeError(call.what, reason)));
    this.#resume();
  }

  /** Ends the attachment, if there is one, and rejects its unacknowledged writes. */
  #detach(errorOf: (what: string) => Error): void {
    const { server, name, writes = [] } = this.#attachment ?? {};
    this.#attachment = undefined;
    for (const { call } of writes) call.reject(errorOf(call.what));
    if (server === undefined || name === undefined) return;
    const message: Detach = { type: 'detach', attachment: name };
    this.#gateway.send(this.#name, server, message);
  }

  /** Adds the server's disk failure, if any, to an error as its cause. */
  #explain(error: SynodError, ms = 0): SynodError {
    return this.#server === undefined
      ? error
      : this.#gateway.outages.explainInCode(error, ms, [this.#server]);
  }
}
