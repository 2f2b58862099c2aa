/*
 * Decides which subscriptions share a connection, and when it is open. Replicas are stateless, so a connection opens a
 * new stream whenever its set of subscriptions has changed. A connection that may not hold a stream polls: it opens
 * one, and closes it as soon as every subscription has received something.
 */
import { doubledMs } from '../../../../actors/support/back-off.ts';
import { isTemporary, SUBSCRIPTIONS_MAX } from '../protocol.ts';
import { backoffMs } from './endpoint.ts';
import type { ConnectedActorError } from './errors.ts';
import { hasFewConnections, pageState, watchPage } from './page.ts';
import { type Delivery, readStream, type Subscription } from './streams.ts';

/** Changes within this time cause one new stream. */
const DEBOUNCE_MS = 30;
/** A stream that has lasted this long was healthy, so the next failure counts as the first. */
const HEALTHY_MS = 1000;
/** New subscriptions wait this long for the first messages of a stream. Then they get a second connection for a while. */
const SETTLE_MS = 1000;
/** The pause before multiplexing is tried again doubles with each rejection, because middleware may always reject it. */
const SHARE_AGAIN = { firstMs: 500, maxMs: 30_000 };
/** Of a browser's six connections, this leaves one for polls and one for other requests. */
const STREAMS_MAX = 4;
const POLL = {
  pauseMsMin: 2000,
  pauseMsMax: 30_000,
  /** Each subscription costs the server a call of `authorize`. */
  pauseMsPerSubscription: 50,
  /** The slow polls of many tabs must not fill the connections either. */
  pausePerDuration: 4,
  /** The time for further events, after the first. */
  lingerMs: 500,
};

const connections = new Set<Connection>();
/** The connection that the next subscription with a key joins. */
const byKey = new Map<string, Connection>();
const memberships = new Map<Subscription, Connection>();
/** Resolves when the polls so far have ended. A page makes one at a time. */
let polls: Promise<void> = Promise.resolve();
let hasWarned = false;

/** Starts the deliveries to a subscription, unless they have started. */
export function join(subscription: Subscription): void {
  if (memberships.has(subscription)) return;
  watchPage(() => {
    for (const connection of connections) connection.adapt();
  });
  const { key } = subscription.endpoint;
  const shared = byKey.get(key!);
  const connection = shared?.hasRoom ? shared : new Connection(key);
  memberships.set(subscription, connection);
  connection.add(subscription);
}

export function leave(subscription: Subscription): void {
  memberships.get(subscription)?.delete(subscription);
  memberships.delete(subscription);
}

/** One stream or poll of a connection. */
interface Attempt {
  readonly stopper: AbortController;
  /** The subscriptions that it still serves, and those of them that have received nothing. */
  readonly live: Set<Subscription>;
  readonly silent: Set<Subscription>;
  startedAt: number;
  isPoll: boolean;
  /** Whether it must be replaced, even if it serves every member. */
  isOutdated?: boolean;
  hasMessage?: boolean;
  hasEvent?: boolean;
  hasFailure?: boolean;
}

class Connection {
  readonly #members = new Set<Subscription>();
  /** Undefined if the only member cannot share. */
  #key: string | undefined;
  #attempt: Attempt | undefined;
  /** Whether a second connection has taken the new subscriptions. The members follow when both have settled. */
  #isSuperseded = false;
  /** When the only member may try to share again. */
  #sharesAt: number | undefined;
  #failures = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueAt = Number.POSITIVE_INFINITY;

  constructor(key: string | undefined) {
    this.#key = key;
    if (key !== undefined) byKey.set(key, this);
    connections.add(this);
    queueMicrotask(() => this.#open());
  }

  get hasRoom(): boolean {
    return this.#members.size < SUBSCRIPTIONS_MAX;
  }

  add(subscription: Subscription): void {
    this.#members.add(subscription);
    this.#openIn(DEBOUNCE_MS);
  }

  delete(subscription: Subscription): void {
    this.#members.delete(subscription);
    const attempt = this.#attempt;
    if (this.#members.size === 0) {
      this.#close();
      this.#stopSharing();
      clearTimeout(this.#timer);
      connections.delete(this);
    } else if (attempt?.live.delete(subscription)) {
      this.#heardFrom(subscription, attempt);
      if (attempt.isPoll) return;
      attempt.isOutdated = true;
      this.#openIn(DEBOUNCE_MS);
    }
  }

  /** Follows a change of the page's state. */
  adapt(): void {
    const state = pageState();
    const attempt = this.#attempt;
    if (state === 'suspended') this.#close();
    else if (attempt === undefined) this.#openIn(0);
    else if (state === 'hidden') {
      if (!attempt.isPoll && attempt.silent.size === 0) this.#endPoll(0);
      attempt.isPoll = true;
    } else if (attempt.isPoll) {
      attempt.isOutdated = true;
      this.#openIn(0);
    }
  }

  /** Opens a stream after a time, unless that is due earlier. */
  #openIn(ms: number): void {
    const dueAt = performance.now() + ms;
    if (dueAt >= this.#dueAt || this.#members.size === 0) return;
    clearTimeout(this.#timer);
    this.#dueAt = dueAt;
    this.#timer = setTimeout(() => this.#open(), ms);
  }

  #open(): void {
    clearTimeout(this.#timer);
    this.#dueAt = Number.POSITIVE_INFINITY;
    if (this.#sharesAt !== undefined) {
      const waitMs = this.#sharesAt - performance.now();
      if (waitMs > 0) this.#openIn(waitMs);
      else for (const { endpoint } of this.#members) endpoint.mayShare = true;
    }
    const current = this.#attempt;
    if (current !== undefined) {
      if (this.#isUpToDate(current)) return;
      if (!this.#mayReplace) {
        this.#postpone(current);
        return;
      }
      this.#close();
    }
    this.#regroup((member) => this.#mustMove(member));
    this.#startAttempt();
  }

  #mustMove(member: Subscription): boolean {
    return this.#isSuperseded || member.endpoint.key !== this.#key;
  }

  #servesAll({ live }: Attempt): boolean {
    return live.size === this.#members.size;
  }

  #isUpToDate(attempt: Attempt): boolean {
    if (attempt.isOutdated || !this.#servesAll(attempt)) return false;
    return ![...this.#members].some((member) => this.#mustMove(member));
  }

  /** Replacing a stream too early would starve its slowest subscriptions, and would hide that they time out. */
  get #mayReplace(): boolean {
    if (!this.#isSettled) return false;
    const successor = this.#isSuperseded ? byKey.get(this.#key!) : undefined;
    return successor === undefined || successor.#isSettled;
  }

  /** Keeps the current stream for now. If it is slow to settle, the waiting members get a second connection. */
  #postpone(current: Attempt): void {
    if (!this.#servesAll(current) && performance.now() - current.startedAt > SETTLE_MS)
      this.#supersede(current);
    this.#openIn(DEBOUNCE_MS);
  }

  /** Starts a stream for the members, or queues a poll if the page may not hold another stream. */
  #startAttempt(): void {
    const [first] = this.#members;
    if (first === undefined || pageState() === 'suspended') return;
    const streaming = (): Connection[] =>
      [...connections].filter((other) => other.#attempt?.isPoll === false);
    const attempt: Attempt = {
      stopper: new AbortController(),
      live: new Set(this.#members),
      silent: new Set(this.#members),
      startedAt: performance.now(),
      isPoll:
        pageState() === 'hidden' ||
        (hasFewConnections(first.endpoint.origin) && streaming().length >= STREAMS_MAX),
    };
    this.#attempt = attempt;
    if (attempt.isPoll) polls = polls.then(() => this.#run(attempt));
    else void this.#run(attempt);
  }

  get #isSettled(): boolean {
    return this.#attempt?.silent.size === 0;
  }

  /** Moves the members that are waiting for a stream to a second connection, unless their key has two already. */
  #supersede({ live }: Attempt): void {
    const key = this.#key!;
    if (
      byKey.get(key) !== this ||
      [...connections].some((other) => other.#isSuperseded && other.#key === key)
    )
      return;
    byKey.delete(key);
    this.#isSuperseded = true;
    this.#regroup((member) => !live.has(member));
  }

  async #run(attempt: Attempt): Promise<void> {
    if (this.#attempt !== attempt) return;
    const carried = [...attempt.live];
    attempt.startedAt = performance.now();
    const listener = {
      opened: (isMultiplexing: boolean) => this.#opened(carried, isMultiplexing),
      received: (member: Subscription, delivery: Delivery) => this.#received(member, delivery, attempt),
    };
    let error: ConnectedActorError | undefined;
    if (carried.length > 0)
      await readStream(carried, listener, attempt.stopper.signal).catch((thrown) => (error = thrown));
    if (this.#attempt !== attempt) return;
    const durationMs = performance.now() - attempt.startedAt;
    if (attempt.isPoll) this.#endPoll(durationMs);
    else {
      this.#close();
      this.#openIn(backoffMs(this.#failures++));
    }
    if (error === undefined) return;
    // The server or the application's middleware may not know the path. Each route gives its own answer.
    const isSharingRejected = carried.length > 1 && (!isTemporary(error) || error.status === 500);
    if (isSharingRejected) {
      for (const { endpoint } of this.#members) {
        endpoint.mayShare = false;
        endpoint.rejections++;
      }
      this.#regroup(() => true);
    } else for (const member of attempt.live) deliver(member, error);
  }

  #opened(carried: readonly Subscription[], isMultiplexing: boolean): void {
    if (carried.length > 1) return;
    const [{ endpoint }] = carried as [Subscription];
    if (!isMultiplexing) {
      endpoint.mayShare = false;
      this.#sharesAt = undefined;
      this.#stopSharing();
      this.#regroup((member) => member !== carried[0]);
    } else if (!endpoint.mayShare && this.#sharesAt === undefined) {
      // A deploy has reached this server.
      const waitMs = doubledMs(SHARE_AGAIN.firstMs, endpoint.rejections, SHARE_AGAIN.maxMs);
      this.#sharesAt = performance.now() + waitMs;
      this.#openIn(waitMs);
    }
    const isCrowded =
      connections.size > STREAMS_MAX && (!isMultiplexing || hasFewConnections(endpoint.origin));
    if (hasWarned || !isCrowded) return;
    hasWarned = true;
    const remedy = isMultiplexing
      ? 'Pass the same `headers` and `fetch` functions to each, and let POST requests to the path `streams` reach the handler'
      : 'Set `multiplex: true` in createHandler, if no middleware guards actors by their paths';
    console.warn(
      `Synod: the actors of ${endpoint.origin} do not share a connection, so over HTTP/1.1 a page polls all but ${STREAMS_MAX}. ${remedy}`,
    );
  }

  #received(member: Subscription, delivery: Delivery, attempt: Attempt): void {
    if (this.#attempt !== attempt || !attempt.live.has(member)) return;
    const isMessage = 'data' in delivery;
    if (isMessage) member.lastId = delivery.id ?? member.lastId;
    attempt.hasMessage = true;
    attempt.hasEvent ||= isMessage && member.route === 'events' && delivery.event !== 'position';
    // The server has ended this subscription, so the stream stays up to date unless the member tries again.
    if (!isMessage || delivery.event === 'end') attempt.live.delete(member);
    if (!isMessage && isTemporary(delivery) && !attempt.isPoll) {
      if (!attempt.hasFailure) this.#openIn(backoffMs(this.#failures++));
      attempt.hasFailure = true;
    }
    deliver(member, delivery);
    this.#heardFrom(member, attempt);
  }

  #heardFrom(member: Subscription, attempt: Attempt): void {
    if (!attempt.silent.delete(member) || attempt.silent.size > 0) return;
    if (!attempt.isPoll) return;
    const durationMs = performance.now() - attempt.startedAt;
    const end = (): unknown => this.#attempt === attempt && this.#endPoll(durationMs);
    if (attempt.hasEvent) setTimeout(end, POLL.lingerMs);
    else end();
  }

  #endPoll(durationMs: number): void {
    const { isOutdated } = this.#attempt!;
    const ms = Math.max(
      POLL.pauseMsMin,
      POLL.pauseMsPerSubscription * memberships.size,
      POLL.pausePerDuration * durationMs,
    );
    this.#close();
    this.#openIn(isOutdated ? 0 : Math.min(ms, POLL.pauseMsMax));
  }

  #close(): void {
    const { stopper, hasMessage, hasFailure, startedAt = 0 } = this.#attempt ?? {};
    if (hasMessage && !hasFailure && performance.now() - startedAt > HEALTHY_MS) this.#failures = 0;
    stopper?.abort();
    this.#attempt = undefined;
  }

  #stopSharing(): void {
    if (byKey.get(this.#key!) === this) byKey.delete(this.#key!);
    this.#key = undefined;
    this.#isSuperseded = false;
  }

  /** Moves members to the connections that their keys name now. */
  #regroup(moves: (member: Subscription) => boolean): void {
    for (const member of [...this.#members].filter(moves)) {
      leave(member);
      join(member);
    }
  }
}

/** A subscription that has ended must not cause a new stream while its reader is still busy. */
function deliver(subscription: Subscription, delivery: Delivery): void {
  if ('data' in delivery ? delivery.event === 'end' : !isTemporary(delivery)) leave(subscription);
  subscription.deliver(delivery);
}
