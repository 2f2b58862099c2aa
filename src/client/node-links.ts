import type { ClientProbe, ClientProbeReply } from '../../actors/core/node.ts';
import type { MeasuredTimes } from '../../actors/core/response-times.ts';
import { STALLED_MS } from '../../actors/core/timeouts.ts';
import type { Clock } from '../../actors/core/world.ts';
import { RETRY_MS } from './call.ts';

/** No measurement makes a client wait longer before it tries another node. */
const LIMIT_MS_MAX = 10_000;
/** While clients make calls, a slow link is measured again after this time, because it may have recovered. */
const MEASURE_MS = 1000;

class Link {
  /** The time in which the node should complete a request, or 0 until it is measured. */
  limitMs = 0;
  heardMs = Number.NEGATIVE_INFINITY;
  transferredMs = Number.NEGATIVE_INFINITY;
  /** The last probe that was sent, and the user in whose name it was sent. */
  probed: { readonly request: number; readonly sentMs: number; readonly user: string } | undefined;
  /** The number of the last probe to which the node has replied. */
  answered = 0;
  times: MeasuredTimes | undefined;
}

/**
 * What the clients of a gateway know about their links to the nodes.
 *
 * A client whose response is late sends a probe. The reply shows how long a response may take. Links keep their order, so it
 * also shows that earlier messages in both directions have arrived or are lost.
 */
export class NodeLinks {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #send: (user: string, node: string, probe: ClientProbe) => void;
  readonly #links = new Map<string, Link>();
  #probes = 0;

  constructor(clock: Pick<Clock, 'now'>, send: (user: string, node: string, probe: ClientProbe) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Marks the position of a message that is sent now, for {@link hasPassed}. */
  get mark(): number {
    return this.#probes;
  }

  /** Returns whether the node has replied to a probe that was sent after the mark. */
  hasPassed(node: string, mark: number): boolean {
    return this.#linkTo(node).answered > mark;
  }

  /** Returns the time to add to a retransmission timeout. It is 0 for a fast link. */
  extraMs(node: string): number {
    return Math.max(0, this.#linkTo(node).limitMs - RETRY_MS);
  }

  /** Returns whether anything has arrived from the node within a retransmission timeout. */
  isTalking(node: string): boolean {
    return this.#clock.now() - this.#linkTo(node).heardMs < RETRY_MS + this.extraMs(node);
  }

  /** Returns whether a frame is crossing the link slowly, in either direction. */
  isTransferring(node: string): boolean {
    return this.#clock.now() - this.#linkTo(node).transferredMs < STALLED_MS + this.extraMs(node);
  }

  /** Returns the node's own measurements, as of its last reply to a probe. */
  timesOf(node: string): MeasuredTimes | undefined {
    return this.#linkTo(node).times;
  }

  probe(user: string, node: string): void {
    const probe = { request: ++this.#probes, sentMs: this.#clock.now() };
    this.#linkTo(node).probed = { ...probe, user };
    this.#send(user, node, { type: 'synod.probe', ...probe });
  }

  /** Sends a probe, unless one was sent after the mark and is not overdue. By default, any recent probe suffices. */
  probeIfNeeded(user: string, node: string, mark = 0): void {
    const { request = 0, sentMs = 0 } = this.#linkTo(node).probed ?? {};
    if (request <= mark || this.#clock.now() - sentMs >= RETRY_MS + this.extraMs(node))
      this.probe(user, node);
  }

  /** Returns whether a large response to the message at the mark may still be on its way. If so, asks a probe to show it. */
  awaitsProbe(user: string, node: string, mark: number): boolean {
    if (this.hasPassed(node, mark)) return false;
    this.probeIfNeeded(user, node, mark);
    return true;
  }

  /** Returns whether the reply to the last probe is overdue. If so, sends another, because the node may have recovered. */
  probeIfMute(node: string): boolean {
    const { probed, answered } = this.#linkTo(node);
    if (probed === undefined || answered === probed.request || this.isTalking(node)) return false;
    if (this.#clock.now() - probed.sentMs < RETRY_MS + this.extraMs(node)) return false;
    this.probe(probed.user, node);
    return true;
  }

  /** Measures the slow links again if that is due. */
  tick(nowMs: number): void {
    for (const [node, { limitMs, probed }] of this.#links) {
      if (limitMs <= RETRY_MS || probed === undefined) continue;
      if (nowMs - probed.sentMs >= MEASURE_MS) this.probe(probed.user, node);
    }
  }

  noteHeard(node: string): void {
    this.#linkTo(node).heardMs = this.#clock.now();
  }

  noteTransfer(node: string): void {
    this.#linkTo(node).transferredMs = this.#clock.now();
  }

  /** @param majorityMs The time that the node allows a majority to respond. */
  noteRoundTrip(node: string, roundTripMs: number, majorityMs = 0): void {
    this.#linkTo(node).limitMs = Math.min(2 * roundTripMs + majorityMs, LIMIT_MS_MAX);
  }

  noteProbeReply(node: string, { request, sentMs, limitMs, times }: ClientProbeReply): void {
    const link = this.#linkTo(node);
    if (request <= link.answered || request > this.#probes) return;
    link.answered = request;
    link.times = times;
    this.noteRoundTrip(node, this.#clock.now() - sentMs, limitMs);
  }

  #linkTo(node: string): Link {
    return this.#links.getOrInsertComputed(node, () => new Link());
  }
}
