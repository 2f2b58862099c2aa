import type { Message } from '../../../actors/core/address.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import { Backoff } from '../../client/call.ts';
import type { GatewayUser } from '../../client/gateway.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { FromShard, NoticePage, Poll } from '../messages/client-messages.ts';
import type { Notice } from '../messages/dead-letters.ts';
import { NOTICE } from '../messages/dead-letters.ts';
import { type ShardLink, ShardSession } from './shard-session.ts';
import { type ActorObserver, Subscriptions } from './subscriptions.ts';

/**
 * Poll intervals for a client that has subscriptions, and for a client that only needs notices. Polling
 * recovers lost messages.
 */
const POLL_MS = { subscriptions: 1000, notices: 5000 };
const IGNORED = { resolve: () => {}, reject: () => {} };

export interface ShardConnectionOptions extends ShardLink {
  /** Must be unique among the clients of the system. */
  readonly clientId: string;
  /** Called with each dead letter and actor failure. Must not throw. */
  readonly onNotice: (notice: Notice) => void;
  /**
   * Whether the application has callbacks for dead letters or failures. If not, an idle client does not poll.
   */
  readonly needsNotices: boolean;
  /** If true, the connection neither reports nor acknowledges notices. */
  readonly ignoresNotices?: boolean | undefined;
  readonly mayRewind?: boolean | undefined;
  /** Returns a number that changes soon after each write of a shard. While it stays, there are no new notices. */
  readonly sequenceOf?: ((node: string) => number | undefined) | undefined;
}

/** A client's connection to one shard: its session, its subscriptions and its position in the notice log. */
export class ShardConnection implements GatewayUser {
  readonly session: ShardSession;
  readonly #options: ShardConnectionOptions;
  readonly #subscriptions: Subscriptions;
  /** The number of the last notice that was passed to `onNotice`. */
  #lastNotice: number | undefined;
  /** The shard's sequence number when the last poll was requested. */
  #polledSequence: number | undefined;
  /** The run of the shard in which that number is valid. See `NoticePage.run`. */
  #run: number | undefined;
  #isPollDue = false;
  #isPollUnanswered = false;
  readonly #backoff: Backoff;
  #timer: { readonly intervalMs: number; readonly cancel: Cancel } | undefined;
  #isClosed = false;

  constructor(options: ShardConnectionOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options.gateway.clock.now());
    this.#subscriptions = new Subscriptions({
      mayRewind: options.mayRewind === true,
      submit: (operation) => this.session.submit(operation, Number.POSITIVE_INFINITY, IGNORED),
      poll: () => this.#poll(),
    });
    const subscriptions = this.#subscriptions;
    this.session = new ShardSession(
      options,
      options.clientId,
      () => subscriptions.stream,
      () => subscriptions.restart(),
    );
    this.#poll();
    this.#schedulePoll();
  }

  get node(): string {
    return this.#options.node;
  }

  /**
   * Subscribes to an actor, and returns a function that unsubscribes.
   * @throws ClosedError if the connection is closed.
   */
  subscribe(key: ActorKey, observer: ActorObserver): Cancel {
    const unsubscribe = this.#subscriptions.add(key, observer);
    this.#schedulePoll();
    return unsubscribe;
  }

  get waits(): Subscriptions['waits'] {
    return this.#subscriptions.waits;
  }

  flush(): void {
    const { gateway, node, send } = this.#options;
    this.session.flush();
    if (!this.#isPollDue || !gateway.isUp(node) || this.#isClosed) return;
    this.#isPollDue = false;
    if (!this.#isPollUnanswered) this.#backoff.reset(gateway.clock.now());
    this.#isPollUnanswered = true;
    const position = this.#subscriptions.takePosition();
    send({ type: 'poll', session: this.session.number, ...this.#noticePosition, ...position });
  }

  receive(received: Message, node: string): void {
    if (node !== this.#options.node || this.#isClosed) return;
    const message = received as FromShard;
    if (message.type === 'updates') {
      this.#subscriptions.receive(message);
    } else if (message.type === 'streamLost') {
      if (message.stream === this.#subscriptions.stream) this.#subscriptions.restart();
    } else if (message.type === 'newNotices') {
      if (this.#options.ignoresNotices) return;
      const isNext = this.#lastNotice !== undefined && message.first <= this.#lastNotice + 1;
      if (isNext && message.run === this.#run) this.#report(message);
      this.#poll();
    } else if (message.type === 'polled') {
      this.#isPollUnanswered = false;
      this.#subscriptions.notePolled(message.stream, message.sent);
      if (this.#options.ignoresNotices) return;
      if (message.after === this.#lastNotice) {
        // Within a run, only a late response to an earlier poll can have a lower position.
        const isSameRun = message.run !== undefined && message.run === this.#run;
        this.#lastNotice = Math.max(message.first - 1, isSameRun ? this.#lastNotice! : 0);
        this.#run = message.run;
        this.#report(message);
      }
      // Poll again to acknowledge these notices and fetch the next page.
      if (message.notices.length > 0) this.#poll();
    } else {
      this.session.receive(message, node);
    }
  }

  tick(nowMs: number): boolean {
    const { gateway, node } = this.#options;
    const isPolling = this.#isPollUnanswered && gateway.isUp(node) && !this.#isClosed;
    if (isPolling && this.#backoff.retryIfDue(nowMs)) {
      this.#subscriptions.forgetGap();
      this.#poll();
    }
    return this.session.tick(nowMs) || isPolling;
  }

  /**
   * Resubscribes and resends after the shard has restarted or moved to another node, which discards its
   * streams.
   */
  nodeStarted(node: string): void {
    if (node !== this.#options.node || this.#isClosed) return;
    this.#subscriptions.restart();
    this.session.nodeStarted(node);
    this.#poll();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#options.send({ type: 'closeSession', session: this.session.number, ...this.#noticePosition });
    this.session.close();
    this.#subscriptions.close();
  }

  get #noticePosition(): Pick<Poll, 'notices' | 'run'> {
    return { notices: this.#lastNotice, ...(this.#run !== undefined && { run: this.#run }) };
  }

  #report({ first, notices }: NoticePage): void {
    for (const notice of notices.slice(this.#lastNotice! + 1 - first)) {
      this.#lastNotice! += 1;
      this.#options.onNotice(NOTICE.decode(notice));
    }
  }

  #poll(): void {
    this.#isPollDue = true;
    this.#polledSequence = this.#options.sequenceOf?.(this.node);
    this.#options.gateway.requestFlush();
  }

  #schedulePoll(): void {
    const { gateway, needsNotices } = this.#options;
    const hasSubscriptions = this.#subscriptions.size > 0;
    if (!hasSubscriptions && !needsNotices) return;
    const intervalMs = hasSubscriptions ? POLL_MS.subscriptions : POLL_MS.notices;
    const pollsSoonEnough = this.#timer !== undefined && this.#timer.intervalMs <= intervalMs;
    if (pollsSoonEnough) return;
    this.#timer?.cancel();
    const poll = () => {
      this.#timer = undefined;
      this.#subscriptions.forgetGap();
      const sequence = this.#options.sequenceOf?.(this.node);
      const mayHaveNotices = needsNotices && (sequence === undefined || sequence !== this.#polledSequence);
      if (mayHaveNotices || this.#subscriptions.size > 0) this.#poll();
      this.#schedulePoll();
    };
    this.#timer = { intervalMs, cancel: gateway.clock.poll(intervalMs, poll) };
  }
}
