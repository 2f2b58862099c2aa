import type {
  EndFeed,
  FeedEntries,
  FeedEntry,
  PollFeed,
  WatchEdit,
} from '../../../machines/replication/watches/messages.ts';
import { Backoff } from '../call.ts';
import type { Gateway } from '../gateway.ts';

const POLL_EDITS_MAX = 4096;

/** The client's end of its feed on one node. Delivers the feed's entries once and in order. */
export class FeedLink {
  readonly node: string;
  readonly name: string;
  readonly #gateway: Gateway;
  readonly #client: string;
  /** The position of each application up to which the link has delivered all writes. */
  readonly #positions = new Map<string, number>();
  /** The edits that the node has not acknowledged. */
  readonly #edits: WatchEdit[] = [];
  readonly #backoff: Backoff;
  #epoch: string | undefined;
  #edited = 0;
  #sentEdits = 0;
  #received = 0;
  #poll = 0;
  #outdatedPoll = 0;
  /** Whether the last poll was urgent, and has no response yet. */
  #isWaiting = false;

  constructor(gateway: Gateway, client: string, node: string) {
    this.#gateway = gateway;
    this.#client = client;
    this.node = node;
    this.name = gateway.random.integer(0, 2 ** 48).toString(36);
    this.#backoff = new Backoff(gateway.clock.now());
  }

  get isWaiting(): boolean {
    return this.#isWaiting && this.#gateway.isUp(this.node);
  }

  /** Whether so many edits have accumulated that a new feed would be cheaper. */
  get isOverloaded(): boolean {
    return this.#edits.length > POLL_EDITS_MAX;
  }

  positionOf(application: string): number {
    return this.#positions.get(application) ?? 0;
  }

  /** Returns whether a response comes from a feed that has responded to the link before. Undefined for the first response. */
  continues({ epoch }: FeedEntries): boolean | undefined {
    return this.#epoch === undefined ? undefined : epoch === this.#epoch;
  }

  /** Makes {@link isOutdated} true for the responses to the polls so far. */
  outdatePolls(): void {
    this.#outdatedPoll = this.#poll;
  }

  isOutdated({ poll }: FeedEntries): boolean {
    return poll <= this.#outdatedPoll;
  }

  edit(edit: WatchEdit): void {
    this.#edits.push(edit);
    this.#gateway.requestFlush();
  }

  /** Sends new edits. Those behind a pending poll follow its response. */
  flush(): void {
    if (this.#edited + this.#edits.length > this.#sentEdits) this.hurry();
  }

  /** Asks for a response even if the feed has no entries, unless one is on its way. */
  hurry(): void {
    if (!this.#isWaiting) this.poll(true);
  }

  resendIfDue(nowMs: number): void {
    if (this.isWaiting && this.#backoff.retryIfDue(nowMs)) this.#send(true);
  }

  poll(isUrgent: boolean, asksAgain = false): void {
    this.#backoff.reset(this.#gateway.clock.now());
    this.#send(isUrgent || this.#edits.length > 0, asksAgain);
  }

  receive(response: FeedEntries, deliver: (entry: FeedEntry) => void): void {
    const { poll, epoch, edited, first, entries, positions } = response;
    this.#epoch = epoch;
    if (first > this.#received) {
      if (poll === this.#poll) this.poll(true, true);
      return;
    }
    const fresh = entries.slice(this.#received - first);
    this.#received += fresh.length;
    for (const entry of fresh) deliver(entry);
    for (const [application, position] of positions)
      this.#positions.set(application, Math.max(position, this.positionOf(application)));
    this.#edited += this.#edits.splice(0, Math.max(0, edited - this.#edited)).length;
    // A response to an earlier poll that brings nothing new must not double the polls.
    if (poll === this.#poll) this.poll(false);
    else if (fresh.length > 0) this.poll(this.#isWaiting);
  }

  end(): void {
    const message: EndFeed = { type: 'endFeed', feed: this.name };
    this.#gateway.send(this.#client, this.node, message);
  }

  #send(isUrgent: boolean, asksAgain = false): void {
    const edits = this.#edits.slice(0, POLL_EDITS_MAX);
    this.#sentEdits = this.#edited + edits.length;
    this.#isWaiting = isUrgent;
    const message: PollFeed = {
      type: 'pollFeed',
      feed: this.name,
      poll: ++this.#poll,
      epoch: this.#epoch,
      received: this.#received,
      edited: this.#edited,
      edits,
      isUrgent,
      asksAgain,
    };
    this.#gateway.send(this.#client, this.node, message);
  }
}
