import type { Address } from '../../../actors/core/address.ts';
import { keepable, type Packable } from '../../../actors/storage/cache/record-payload.ts';
import { Queue } from '../../shared/queue.ts';
import { bytesOfWrite, type FeedEntry, type WatchedRange } from './messages.ts';
import { RangeIndex } from './range-index.ts';

/** A replica drops a feed whose client has not fetched this much. */
export const FEED_BYTES_MAX = 32 * 1024 * 1024;

/** The writes that one replica keeps for one client; see `messages.ts`. */
export interface Feed {
  readonly client: Address;
  readonly name: string;
  readonly epoch: string;
  /** The applications that the replica did not serve when it created the feed. */
  readonly unserved: string;
  readonly watches: Map<number, FeedRange>;
  readonly entries: Queue<FeedEntry>;
  /** The number of entries that the client has acknowledged, and that precede `entries`. */
  acknowledged: number;
  /** The number of entries that have been sent. */
  sent: number;
  bytes: number;
  edited: number;
  /** The last poll, and the time at which it has arrived. */
  poll: number;
  polledMs: number;
  /** What the last poll is waiting for. */
  awaits: 'entries' | 'response' | 'nothing';
}

interface FeedRange extends WatchedRange {
  readonly feed: Feed;
}

/** The ranges of one application that clients watch. */
export type WatchedKeys = Pick<RangeIndex<FeedRange>, 'isEmpty' | 'mayMatch'> & {
  noteWrite(key: string, value: Packable | null, position: number): void;
};

/** The feeds of a replica. A write that no client watches is not recorded. */
export class ChangeFeeds {
  /** The feeds that may have something to send. */
  readonly due = new Set<Feed>();
  /** The feeds that were dropped, and whose clients have not been notified. */
  readonly lost: Feed[] = [];
  readonly #feeds = new Map<string, Feed>();
  readonly #indexes = new Map<string, RangeIndex<FeedRange>>();
  #created = 0;

  get all(): Iterable<Feed> {
    return this.#feeds.values();
  }

  get isEmpty(): boolean {
    return this.#feeds.size === 0;
  }

  keysOf(application: string): WatchedKeys {
    const index = this.#indexOf(application);
    return {
      get isEmpty() {
        return index.isEmpty;
      },
      mayMatch: (key) => index.mayMatch(key),
      noteWrite: (key, value, position) => {
        let kept = value;
        for (const { feed } of index.matching(key)) {
          kept &&= keepable(kept);
          this.#record(feed, application, position, key, kept);
        }
      },
    };
  }

  find(client: Address, name: string): Feed | undefined {
    return this.#feeds.get(`${client} ${name}`);
  }

  /** @param start Names this start of the node. */
  create(client: Address, name: string, start: string, unserved: string): Feed {
    const feed: Feed = {
      client,
      name,
      epoch: `${start}.${++this.#created}`,
      unserved,
      watches: new Map(),
      entries: new Queue(),
      acknowledged: 0,
      sent: 0,
      bytes: 0,
      edited: 0,
      poll: 0,
      polledMs: 0,
      awaits: 'nothing',
    };
    this.#feeds.set(`${client} ${name}`, feed);
    return feed;
  }

  beginWatch(
    feed: Feed,
    watch: number,
    { application, key, isPrefix }: WatchedRange,
    position: number,
  ): void {
    const range: FeedRange = { application, key, isPrefix, feed };
    feed.watches.set(watch, range);
    this.#indexOf(application).add(range);
    feed.entries.push({ watch, position });
  }

  endWatch(feed: Feed, watch: number): void {
    const range = feed.watches.get(watch);
    if (range !== undefined) this.#indexOf(range.application).delete(range);
    feed.watches.delete(watch);
  }

  acknowledge(feed: Feed, received: number): void {
    for (; feed.acknowledged < received && feed.entries.length > 0; feed.acknowledged++)
      feed.bytes -= bytesOfEntry(feed.entries.shift()!);
  }

  delete(feed: Feed): boolean {
    for (const watch of feed.watches.keys()) this.endWatch(feed, watch);
    this.due.delete(feed);
    return this.#feeds.delete(`${feed.client} ${feed.name}`);
  }

  drop(feed: Feed): void {
    if (this.delete(feed)) this.lost.push(feed);
  }

  #record(feed: Feed, application: string, position: number, key: string, value: Packable | null): void {
    // The write has made the feed overflow, for an earlier range.
    if (feed.watches.size === 0) return;
    const last = feed.entries.at(feed.entries.length - 1);
    const write = [key, value] as const;
    if (
      last === undefined ||
      !('writes' in last) ||
      last.position !== position ||
      last.application !== application
    )
      feed.entries.push({ application, position, writes: [write] });
    // Several ranges of the feed may contain the key.
    else if (last.writes.at(-1)![0] === key) return;
    else last.writes.push(write);
    feed.bytes += bytesOfWrite(write);
    if (feed.bytes > FEED_BYTES_MAX) this.drop(feed);
    else this.due.add(feed);
  }

  #indexOf(application: string): RangeIndex<FeedRange> {
    return this.#indexes.getOrInsertComputed(application, () => new RangeIndex());
  }
}

export function bytesOfEntry(entry: FeedEntry): number {
  return 'writes' in entry ? entry.writes.reduce((sum, write) => sum + bytesOfWrite(write), 0) : 0;
}
