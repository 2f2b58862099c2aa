import { bytesOfWrite, type Write } from '../../../machines/replication/watches/messages.ts';
import type { FeedLink } from './feed-link.ts';

type Feed = Pick<FeedLink, 'positionOf'>;

/** What one feed contributes to a watch. */
interface Source {
  /** The feed has all writes that follow this position. */
  readonly since: number;
  /** The writes that the feed has delivered while `since` was beyond the merged position. */
  readonly early: { readonly position: number; readonly writes: readonly Write[] }[];
}

/** Merges the feeds of a watch into one sequence of operations, without gaps or repetitions. */
export class FeedMerge {
  /** The size of the writes that wait behind a gap. */
  earlyBytes = 0;
  readonly #application: string;
  readonly #pass: (position: number, writes: readonly Write[]) => void;
  readonly #sources = new Map<Feed, Source>();
  #position: number | undefined;

  /** @param pass Receives the merged operations. */
  constructor(application: string, pass: (position: number, writes: readonly Write[]) => void) {
    this.#application = application;
    this.#pass = pass;
  }

  /** All writes up to this position have been passed on. Undefined until the watch has begun in a feed. */
  get position(): number | undefined {
    return this.#position;
  }

  /** Whether the watch has no feed, or one that has begun beyond {@link position}. */
  get hasGap(): boolean {
    return this.#sources.size === 0 || this.#sources.values().some(({ since }) => since > this.#position!);
  }

  hasFeed(feed: Feed): boolean {
    return this.#sources.has(feed);
  }

  addFeed(feed: Feed, since: number): void {
    this.#position ??= since;
    this.#sources.set(feed, { since, early: [] });
  }

  removeFeed(feed: Feed): void {
    this.advance();
    for (const { writes } of this.#sources.get(feed)?.early ?? []) this.earlyBytes -= bytesOf(writes);
    this.#sources.delete(feed);
  }

  add(feed: Feed, position: number, writes: readonly Write[]): void {
    const source = this.#sources.get(feed);
    if (source === undefined) return;
    if (source.since <= this.#position! && source.early.length === 0) {
      this.#passIfNew(position, writes);
      return;
    }
    source.early.push({ position, writes });
    this.earlyBytes += bytesOf(writes);
  }

  /** Moves {@link position} as far as the feeds allow. */
  advance(): void {
    for (let before: number | undefined; before !== this.#position;) {
      before = this.#position;
      for (const [feed, { since, early }] of this.#sources) {
        if (since > this.#position!) continue;
        for (const { position, writes } of early.splice(0)) {
          this.earlyBytes -= bytesOf(writes);
          this.#passIfNew(position, writes);
        }
        this.#position = Math.max(this.#position!, feed.positionOf(this.#application));
      }
    }
  }

  /** Gives up the writes in a gap. Without a feed, the next one sets the position, which a restore may have set back. */
  skipGap(): void {
    const starts = Array.from(this.#sources.values(), ({ since }) => since);
    this.#position = starts.length === 0 ? undefined : Math.max(this.#position!, ...starts);
    this.advance();
  }

  #passIfNew(position: number, writes: readonly Write[]): void {
    if (position <= this.#position!) return;
    this.#position = position;
    this.#pass(position, writes);
  }
}

export function bytesOf(writes: readonly Write[]): number {
  return writes.reduce((sum, write) => sum + bytesOfWrite(write), 0);
}
