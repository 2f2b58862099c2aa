import type { Message } from '../../../actors/core/address.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import type { Redirect } from '../../../machines/paxos-commit/messages.ts';
import { bytesOf } from '../../../machines/replication/sessions/batch.ts';
import { REPEATED_BYTES_MAX } from '../../../machines/shared/probes.ts';
import {
  COORDINATOR,
  type Commit,
  type Missing,
  type Open,
  type Opened,
  type Outcomes,
} from '../../../machines/two-phase-commit/client-messages.ts';
import {
  ClosedError,
  NoLeaderError,
  OverloadedError,
  TimeoutError,
  UnknownOutcomeError,
} from '../../errors.ts';
import { Backoff, Call } from '../call.ts';
import type { Gateway, GatewayUser } from '../gateway.ts';
import { SendWindow } from '../send-window.ts';
import { CommitSession, type Committed, LatestSlots, type PendingCommit } from './commit-session.ts';

/** The maximum number of transactions in a message. */
const TRANSACTIONS_MAX = 2048;
/** The approximate size limit of a message. A message always carries at least one transaction. */
const BYTES_MAX = 1024 * 1024;
/** How long to wait, after learning that the leader has stopped, for responses that it had already sent. */
const LATE_ANSWER_MS = 20;
/** The `sentMs` of a commit that is due immediately. */
const NEVER = Number.NEGATIVE_INFINITY;
const WHAT = 'a commit';
const NO_BYTES = new Uint8Array();

/** What a client knows about the coordinators of its cluster. */
export interface Coordinators {
  /** The nodes that can coordinate commits: one node, or several with a replicated coordinator. */
  readonly leaders: readonly string[];
  /** Returns whether a node is known to have exited. A node that is only unreachable may still commit. */
  hasExited?(node: string): boolean;
  /** Shared by all clients of a cluster. */
  readonly latestSlots?: LatestSlots;
}

/**
 * Sends one client's transactions to the leader, so that each is executed at most once despite failures.
 * Transactions are numbered within a session and resent until they are answered.
 *
 * When the client loses its leader, unsent transactions go to a new session. The client keeps asking for the
 * outcomes of the others, because the leader may be alive, or its successor may know them. An unknown outcome
 * promises that the transaction will not commit later, so it takes a leader's word or the exit of the only leader.
 */
export class Commits implements GatewayUser {
  readonly #name: string;
  readonly #gateway: Gateway;
  /** The nodes that can be the leader: one node, or several with a replicated coordinator. */
  readonly #candidates: readonly string[];
  readonly #inFlightMax: number;
  readonly #hasExited: (node: string) => boolean;
  readonly #latestSlots: LatestSlots;
  #leader: string;
  /** The commits that have not been sent, in call order. */
  #waiting: PendingCommit[] = [];
  #session: CommitSession | undefined;
  /** The sessions with previous leaders that still have unanswered commits. */
  #previousSessions: CommitSession[] = [];
  /** Set while the leader is being asked to open a session. */
  #opening: Backoff | undefined;
  /** Names the requests for the next session. Retries share it, because any of them may get a slow response. */
  #nonce: string | undefined;
  #nonces = 0;
  #inquiries = 0;
  readonly #window = new SendWindow();
  readonly #backoff: Backoff;

  constructor(
    name: string,
    gateway: Gateway,
    { leaders, hasExited = () => false, latestSlots = new LatestSlots() }: Coordinators,
    inFlightMax: number,
  ) {
    this.#name = name;
    this.#gateway = gateway;
    this.#candidates = leaders;
    this.#leader = leaders[0]!;
    this.#inFlightMax = inFlightMax;
    this.#hasExited = hasExited;
    this.#latestSlots = latestSlots;
    this.#backoff = new Backoff(gateway.clock.now());
  }

  /** The number of transactions that have not received a response. */
  get inFlight(): number {
    let count = this.#waiting.length + (this.#session?.commits.size ?? 0);
    for (const { commits } of this.#previousSessions) count += commits.size;
    return count;
  }

  /**
   * Commits a transaction.
   *
   * @throws UnknownOutcomeError if the transaction may or may not have been committed.
   * @throws TimeoutError if the transaction may have been committed, or may still be.
   * @throws NoLeaderError or OverloadedError if the transaction was not sent and will never be committed.
   */
  commit(transaction: Uint8Array, timeoutMs: number): Promise<Committed> {
    const { backlog, clock } = this.#gateway;
    const refusal =
      this.inFlight >= this.#inFlightMax
        ? new OverloadedError(WHAT, this.#inFlightMax)
        : backlog.refusalOf(WHAT, timeoutMs);
    if (refusal !== undefined) return Promise.reject(refusal);
    const startMs = clock.now();
    backlog.add(transaction.length);
    const call = new Call<Committed>(WHAT, startMs, timeoutMs, () => {
      const nowMs = clock.now();
      if (nowMs - startMs < timeoutMs) backlog.noteAnswered(transaction.length, nowMs - startMs, nowMs);
      else backlog.remove(transaction.length);
    });
    this.#waiting.push({
      transaction,
      call,
      fromSlot: undefined,
      firstSentMs: NEVER,
      sentMs: NEVER,
      inquiriesBefore: undefined,
    });
    this.#gateway.noteWaiting();
    return call.promise;
  }

  /** Opens a session if there is none, and a node that can be the leader is up. */
  open(): void {
    // No request can time out at a node that was already down when this client chose it.
    if (!this.#gateway.isUp(this.#leader)) this.#tryNext();
    const isOpen = this.#session !== undefined || this.#opening !== undefined;
    if (!isOpen && this.#gateway.isUp(this.#leader)) this.#sendOpen(new Backoff(this.#gateway.clock.now()));
  }

  /** Sends the queued commits. If there is no session yet, opens one instead. */
  flush(): void {
    if (this.#waiting.length === 0) return;
    const session = this.#session;
    if (session === undefined) {
      this.open();
      return;
    }
    const from = session.commits.next;
    const nowMs = this.#gateway.clock.now();
    for (const commit of this.#waiting) {
      // The remaining commits are sent when an outcome frees up the window.
      if (session.bytes > 0 && session.bytes + commit.transaction.length > this.#window.bytes) break;
      commit.firstSentMs = nowMs;
      session.add(commit);
    }
    this.#waiting.splice(0, session.commits.next - from);
    this.#sendDue(session, nowMs, from);
  }

  receive(message: Message, node: string): void {
    if (message.type === 'opened') this.#noteOpened(message as Opened, node);
    else if (message.type === 'outcomes') this.#noteOutcomes(message as Outcomes);
    else if (message.type === 'missing') this.#noteMissing(message as Missing);
    else if (node !== this.#leader) return;
    else if (message.type === 'redirect') {
      const { leader } = message as Redirect;
      const isKnown = leader !== undefined && this.#candidates.includes(leader);
      if (isKnown && this.#gateway.isUp(leader)) this.#moveTo(leader);
    } else if (message.type === 'refused') this.#noteRejection();
  }

  nodeEnded(node: string): void {
    if (node !== this.#leader) return;
    this.#nonce = undefined;
    if (this.#canFailOver) {
      this.#tryNext();
      return;
    }
    this.#abandonSession();
    if (!this.#hasExited(node)) return;
    for (const session of this.#previousSessions) session.endsMs = this.#gateway.clock.now() + LATE_ANSWER_MS;
  }

  nodeStarted(node: string): void {
    if (node !== this.#leader) {
      if (!this.#gateway.isUp(this.#leader)) this.#tryNext();
      return;
    }
    if (this.#waiting.length > 0) this.#gateway.requestFlush();
    this.#askAgain();
  }

  /** Expires and resends overdue commits. Returns true while anything is pending. */
  tick(nowMs: number): boolean {
    this.#expire(nowMs);
    this.#retryLate(nowMs);
    return this.inFlight > 0 || this.#opening !== undefined;
  }

  #retryLate(nowMs: number): void {
    const late = this.#leader;
    const isOpeningLate = this.#opening?.isDue(nowMs, this.#extraMs) === true;
    const isLate = ({ commits }: CommitSession) => commits.some((commit) => this.#isDue(commit, nowMs));
    if (!isOpeningLate && !this.#sessions.some(isLate)) return;
    if (this.#canFailOver && !this.#gateway.links.isTransferring(late)) this.#tryNext();
    if (this.#opening?.retryIfDue(nowMs, this.#extraMs)) this.#sendOpen(this.#opening);
    const sent = this.#sessions.filter((session) => this.#sendDue(session, nowMs));
    if (sent.length > 0) this.#backoff.retry(nowMs);
    this.#gateway.links.probeIfNeeded(this.#name, late);
  }

  close(): void {
    const reject = ({ call }: PendingCommit) => call.reject(new ClosedError(call.what));
    this.#waiting.forEach(reject);
    for (const { commits } of this.#sessions) commits.forEach(reject);
    this.#waiting = [];
    this.#session = undefined;
    this.#previousSessions = [];
  }

  /** Whether another node may take over from the leader. */
  get #canFailOver(): boolean {
    return this.#candidates.length > 1;
  }

  get #extraMs(): number {
    return this.#gateway.links.extraMs(this.#leader);
  }

  get #sessions(): readonly CommitSession[] {
    return this.#session === undefined ? this.#previousSessions : [this.#session, ...this.#previousSessions];
  }

  #noteOpened({ nonce, session, nextSlot, leadership }: Opened, node: string): void {
    if (nonce !== this.#nonce || !this.#gateway.isUp(node)) return;
    this.#moveTo(node);
    this.#nonce = undefined;
    this.#opening = undefined;
    this.#session = new CommitSession(session, this.#latestSlots.of(leadership));
    this.#session.latestSlot.note(nextSlot);
    this.#backoff.reset(this.#gateway.clock.now());
    this.#gateway.requestFlush();
  }

  #noteOutcomes({ session: number, outcomes, nextSlot, isOver }: Outcomes): void {
    const session = this.#sessions.find((other) => other.number === number);
    session?.latestSlot.note(nextSlot);
    this.#noteSettled(session?.settle(outcomes) ?? []);
    // A leader that does not know the session has restarted, even if this client has not been notified yet.
    const hasEnded = isOver === true || outcomes.some((outcome) => outcome[1] === 'unknown');
    if (session === undefined || session !== this.#session || !hasEnded) return;
    this.#abandonSession();
    this.#gateway.requestFlush();
  }

  #noteSettled(commits: readonly PendingCommit[]): void {
    if (commits.length === 0) return;
    const nowMs = this.#gateway.clock.now();
    const isFull = this.#waiting.length > 0;
    for (const { transaction, firstSentMs } of commits)
      this.#window.noteAnswered(transaction.length, nowMs - firstSentMs, isFull);
    this.#backoff.reset(nowMs);
    if (isFull) this.#gateway.requestFlush();
  }

  #noteMissing({ session: id, inquiry, numbers }: Missing): void {
    const session = this.#sessions.find(({ number }) => number === id);
    if (session === undefined) return;
    for (const number of numbers) {
      const commit = session.commits.at(number);
      // The response says nothing about a copy that has left after the inquiry.
      if (commit?.inquiriesBefore === undefined || commit.inquiriesBefore >= inquiry) continue;
      commit.inquiriesBefore = undefined;
      commit.sentMs = NEVER;
    }
    this.#sendDue(session, this.#gateway.clock.now());
  }

  /** Schedules an early retry of everything sent to the leader, which is overloaded. */
  #noteRejection(): void {
    const nowMs = this.#gateway.clock.now();
    this.#opening?.postpone(nowMs, this.#extraMs);
    this.#session?.commits.forEach((commit) => {
      commit.sentMs = this.#backoff.postponed(commit.sentMs, nowMs, this.#extraMs);
    });
  }

  #sendOpen(backoff: Backoff): void {
    this.#nonce ??= `${this.#name}.${++this.#nonces}.${this.#gateway.random.integer(0, 2 ** 31 - 1)}`;
    this.#opening = backoff;
    const message: Open = { type: 'open', nonce: this.#nonce };
    this.#gateway.send(this.#name, this.#leader, message, COORDINATOR);
  }

  #isDue({ sentMs }: PendingCommit, nowMs: number): boolean {
    return nowMs - sentMs >= this.#backoff.waitMs + this.#extraMs;
  }

  /** Sends the due commits from `from` on, in as many messages as needed. Returns whether any were due. */
  #sendDue(session: CommitSession, nowMs: number, from = session.commits.first): boolean {
    let hasSent = false;
    for (let first = from; first < session.commits.next;) {
      const due = this.#takeDue(session.commits, first, nowMs);
      if (due.length > 0) this.#send(session, first, due);
      hasSent ||= due.length > 0;
      first += Math.max(due.length, 1);
    }
    return hasSent;
  }

  /** An inquiry takes the place of large transactions that may be in flight, because copies would fill a slow link. */
  #send({ number, commits }: CommitSession, first: number, due: readonly PendingCommit[]): void {
    const { fromSlot, inquiriesBefore } = due[0]!;
    const transactions = due.map(({ transaction }) => transaction);
    const isInquiry = inquiriesBefore !== undefined && bytesOf(transactions) > REPEATED_BYTES_MAX;
    if (!isInquiry) for (const commit of due) commit.inquiriesBefore = this.#inquiries;
    const message: Commit = {
      type: 'commit',
      session: number,
      first,
      below: commits.first,
      transactions: isInquiry ? transactions.fill(NO_BYTES) : transactions,
      ...(fromSlot !== undefined && { fromSlot }),
      ...(isInquiry && { inquiry: ++this.#inquiries }),
    };
    this.#gateway.send(this.#name, this.#leader, message, COORDINATOR);
  }

  /** Returns the consecutive due commits that fit in one message, and marks them as sent. All or none need a copy. */
  #takeDue(commits: CommitSession['commits'], from: number, nowMs: number): PendingCommit[] {
    const due: PendingCommit[] = [];
    const needsCopy = commits.at(from)?.inquiriesBefore === undefined;
    for (let bytes = 0; due.length < TRANSACTIONS_MAX && bytes < BYTES_MAX;) {
      const commit = commits.at(from + due.length);
      if (commit === undefined || !this.#isDue(commit, nowMs)) break;
      if ((commit.inquiriesBefore === undefined) !== needsCopy) break;
      commit.sentMs = nowMs;
      due.push(commit);
      bytes += commit.transaction.length;
    }
    return due;
  }

  /**
   * Gives up the session because its leader is gone or has dropped it. Unanswered commits are kept until
   * a leader reports their outcomes.
   */
  #abandonSession(): void {
    const session = this.#session;
    this.#session = undefined;
    this.#opening = undefined;
    this.#gateway.requestFlush();
    if (session !== undefined && session.commits.size > 0) this.#previousSessions.push(session);
  }

  /** Switches to the next candidate that is up. */
  #tryNext(): void {
    const from = this.#candidates.indexOf(this.#leader) + 1;
    const others = [...this.#candidates.slice(from), ...this.#candidates.slice(0, from)];
    const next = others.find((node) => this.#gateway.isUp(node));
    if (next !== undefined) this.#moveTo(next);
  }

  /**
   * Switches to another leader and asks it for the outcomes of previous sessions. New commits get a new
   * session.
   */
  #moveTo(leader: string): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#abandonSession();
    this.#askAgain();
  }

  /** Asks the leader for the outcomes of previous sessions without waiting for a timeout. */
  #askAgain(): void {
    const nowMs = this.#gateway.clock.now();
    this.#backoff.reset(nowMs);
    for (const session of this.#previousSessions) {
      session.commits.forEach((commit) => {
        commit.sentMs = NEVER;
      });
      this.#sendDue(session, nowMs);
    }
  }

  #expire(nowMs: number): void {
    const timeoutError = (what: string, timeoutMs: number) =>
      this.#explain(new TimeoutError(what, timeoutMs), timeoutMs);
    const unsentError = this.#gateway.isUp(this.#leader)
      ? timeoutError
      : (what: string, timeoutMs: number) => this.#explain(new NoLeaderError(what, this.#leader), timeoutMs);
    for (const { call } of this.#waiting) call.expire(nowMs, unsentError);
    this.#waiting = this.#waiting.filter(({ call }) => !call.isSettled);
    // Sent commits stay in their session: a response may still arrive, and the leader must keep the outcomes
    // until then.
    for (const { commits } of this.#sessions)
      commits.forEach(({ call }) => void call.expire(nowMs, timeoutError));
    for (const { commits } of this.#previousSessions.filter(({ endsMs }) => endsMs <= nowMs))
      commits.forEach(({ call }) => {
        const error = new UnknownOutcomeError(call.what, 'the leader stopped before it responded');
        call.reject(this.#explain(error, call.timeoutMs));
      });
    this.#previousSessions = this.#previousSessions.filter(({ commits }) =>
      commits.some(({ call }) => !call.isSettled),
    );
  }

  /** A commit needs the leader, and waits for any node that has a storage error. */
  #explain(error: SynodError, timeoutMs: number): SynodError {
    const { outages } = this.#gateway;
    return outages.explainInCode(error, timeoutMs, [this.#leader, ...outages.withStorageErrors(timeoutMs)]);
  }
}
