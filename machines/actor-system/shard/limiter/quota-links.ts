import { addressOf } from '../../../../actors/core/address.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../shared/queue.ts';
import { put, readValue, TABLES, type Writes } from '../../data/records.ts';
import { SHARD } from '../../messages/client-messages.ts';
import type { QuotaNote, QuotaNotes } from '../../messages/quota-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';

const RETRY_MS = 250;
const NOTES_PER_MESSAGE_MAX = 500;

interface Link {
  readonly node: string;
  /** The epoch of the other shard, or 0 until it has responded. */
  readonly epoch: number;
  readonly unacknowledged: Queue<QuotaNote>;
  acknowledged: number;
  /** The number of notes that were sent at least once. */
  sent: number;
  received: number;
}

export interface QuotaLinksOptions {
  readonly node: string;
  readonly nodes: readonly string[];
  /** A number that increases with each restart of an in-memory shard. 0 for a durable shard. */
  readonly origin: number;
  readonly journal: JournalView;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

export interface QuotaLinksListener {
  /** Called for each new run of another shard. All earlier notes from and to that shard are void. */
  connected(node: string): void;
  received(node: string, note: QuotaNote): void;
  /** Returns whether any ticket depends on another shard. */
  isBusy(): boolean;
}

/**
 * Delivers notes between the runs of two shards once and in order. A link is silent once its notes are acknowledged,
 * however long its tickets wait, because a shard that has had links greets all others when it starts again.
 */
export class QuotaLinks {
  /** Whether an earlier run of this shard may have had links. An in-memory shard cannot know. */
  readonly hasPast: boolean;
  readonly #options: QuotaLinksOptions;
  readonly #listener: QuotaLinksListener;
  readonly #links = new Map<string, Link>();
  /** The links that must send a message, even if they have no new notes. */
  readonly #due = new Set<Link>();
  readonly #epoch: number;
  #isEpochUnwritten = false;
  #hasNews = false;
  #isRetryScheduled = false;

  constructor(options: QuotaLinksOptions, listener: QuotaLinksListener) {
    const { origin, journal, clock } = options;
    this.#options = options;
    this.#listener = listener;
    const previous = readValue<number>(journal.get([TABLES.quotaEpoch]));
    this.hasPast = origin !== 0 || previous !== undefined;
    // The time keeps the epoch increasing if the database goes back to an earlier state.
    this.#epoch = origin || Math.max((previous ?? 0) + 1, Math.floor(clock.timeMs()));
    if (previous !== undefined) this.connectAll();
  }

  connectAll(): void {
    for (const node of this.#options.nodes) if (node !== this.#options.node) this.#linkTo(node);
  }

  /** Drops the note if the link is not connected yet. */
  push(node: string, note: QuotaNote): void {
    const link = this.#linkTo(node);
    if (link.epoch !== 0) link.unacknowledged.push(note);
    this.#hasNews = true;
  }

  receive(node: string, { epoch, peerEpoch, offset, received, notes }: QuotaNotes): void {
    let link = this.#linkTo(node);
    if (epoch < link.epoch) return;
    if (epoch > link.epoch) {
      this.#due.delete(link);
      link = this.#open(node, epoch);
      this.#listener.connected(node);
    }
    this.#hasNews = true;
    if (peerEpoch !== this.#epoch || notes.length > 0) this.#due.add(link);
    if (peerEpoch !== this.#epoch) return;
    for (; link.acknowledged < received; link.acknowledged++) link.unacknowledged.shift();
    // A message starts with the first unacknowledged note, so it never leaves a gap.
    for (const note of notes.slice(link.received - offset)) {
      link.received += 1;
      this.#listener.received(node, note);
    }
  }

  /** Sends the notes and acknowledgements of this turn. */
  send(): void {
    if (!this.#hasNews) return;
    this.#hasNews = false;
    for (const link of this.#links.values()) {
      const { node, epoch: peerEpoch, unacknowledged, acknowledged: offset, received } = link;
      const count = Math.min(unacknowledged.length, NOTES_PER_MESSAGE_MAX);
      if (!this.#due.delete(link) && offset + count === link.sent) continue;
      link.sent = offset + count;
      const notes = unacknowledged.slice(0, count);
      const message: QuotaNotes = {
        type: 'quotaNotes',
        epoch: this.#epoch,
        peerEpoch,
        offset,
        received,
        notes,
      };
      this.#options.transaction.send(addressOf(node, SHARD), message);
    }
    this.#scheduleRetry();
  }

  collect(writes: Writes): void {
    if (this.#isEpochUnwritten) writes?.push(put([TABLES.quotaEpoch], this.#epoch));
    this.#isEpochUnwritten = false;
  }

  #linkTo(node: string): Link {
    if (this.#links.size === 0) {
      this.#isEpochUnwritten = true;
      this.#options.transaction.require();
    }
    return this.#links.get(node) ?? this.#open(node, 0);
  }

  #open(node: string, epoch: number): Link {
    const link: Link = { node, epoch, unacknowledged: new Queue(), acknowledged: 0, sent: 0, received: 0 };
    this.#links.set(node, link);
    this.#due.add(link);
    this.#hasNews = true;
    return link;
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#options.clock.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      // An in-memory shard that has restarted does not know that it must greet the others.
      const mustPoll = this.#options.origin !== 0 && this.#listener.isBusy();
      for (const link of this.#links.values())
        if (mustPoll || link.epoch === 0 || link.unacknowledged.length > 0) this.#due.add(link);
      this.#hasNews ||= this.#due.size > 0;
    });
  }
}
