import { compareKeys } from '../../../actors/storage/cache/key-order.ts';
import { type Packable, unpacked } from '../../../actors/storage/cache/record-payload.ts';
import type { EntriesQuery, EntryPage } from '../../../machines/replication/watches/entry-pages.ts';
import {
  bytesOfWrite,
  type WatchedRange,
  type Write,
} from '../../../machines/replication/watches/messages.ts';
import { Queue } from '../../../machines/shared/queue.ts';
import { bytesOf, FeedMerge } from './feed-merge.ts';
import type { Watch, WatchSnapshot } from './watch-events.ts';

/** A watch keeps at most this much of the changes that its consumer has not read. */
export const WATCH_BYTES_MAX = 32 * 1024 * 1024;
/** The time that the other feeds have to close a gap. */
const GAP_MS_MAX = 2000;

/** Has no use for changes, because its next event is a snapshot. */
interface Behind {
  readonly name: 'behind';
}

/** Reads the entries in pages, while they may change. */
interface Loading {
  readonly name: 'loading';
  /** The last write to each key since before the first page was read. */
  readonly latest: Map<string, Packable | null>;
  /** The position of the last page, once it has been read. */
  until: number | undefined;
}

interface Following {
  readonly name: 'following';
  readonly changes: Queue<{ readonly position: number; readonly write: Write }>;
  bytes: number;
}

export interface WatcherServices {
  /** Makes a linearizable query. */
  read(query: EntriesQuery): Promise<EntryPage>;
  /** Asks the feeds for their positions, until the watcher {@link Watcher.isSettled}. */
  hurry(): void;
}

/** Turns the writes from the feeds into the events of one watch. */
export class Watcher implements WatchedRange {
  readonly application: string;
  readonly key: string;
  readonly isPrefix: boolean;
  readonly merge: FeedMerge;
  #state: Behind | Loading | Following = { name: 'behind' };
  #gapSinceMs: number | undefined;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  constructor({ application, key, isPrefix }: WatchedRange) {
    this.application = application;
    this.key = key;
    this.isPrefix = isPrefix;
    this.merge = new FeedMerge(application, (position, writes) => this.#accept(position, writes));
  }

  /** Whether the watcher needs only writes from the feeds, and not their positions. */
  get isSettled(): boolean {
    if (this.merge.hasGap) return false;
    return this.#state.name !== 'loading' || (this.#state.until ?? 0) <= this.merge.position!;
  }

  /** Uses the positions that the feeds have reported. */
  review(nowMs: number): void {
    this.merge.advance();
    this.#gapSinceMs = this.merge.hasGap ? (this.#gapSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#gapSinceMs ?? nowMs) > GAP_MS_MAX || this.merge.earlyBytes > WATCH_BYTES_MAX)
      this.skip();
    if (this.#state.name !== 'following') this.#wake?.();
  }

  /** Continues with a snapshot. */
  skip(): void {
    this.#state = { name: 'behind' };
    this.#gapSinceMs = undefined;
    this.merge.skipGap();
    this.#wake?.();
  }

  fail(error: Error): void {
    this.#failure ??= error;
    this.#wake?.();
  }

  async *events(services: WatcherServices): Watch {
    for (let hasSkipped = false; ;) {
      const snapshot = await this.#load(services);
      if (snapshot === undefined) continue;
      yield { type: 'snapshot', ...snapshot, hasSkipped };
      hasSkipped = true;
      for (let state = this.#state; state.name === 'following'; state = this.#state) {
        if (this.#failure !== undefined) throw this.#failure;
        const change = state.changes.shift();
        if (change === undefined) {
          await this.#waitUntil(() => state !== this.#state || state.changes.length > 0);
          continue;
        }
        const { position, write } = change;
        const [key, value] = write;
        state.bytes -= bytesOfWrite(write);
        yield value === null
          ? { type: 'delete', key, position }
          : { type: 'put', key, value: unpacked(value), position };
      }
    }
  }

  /**
   * Reads the entries, and overlays the writes that the feeds deliver meanwhile. Once the feeds have passed the last page, the
   * result is the state at one position. Returns undefined if the watcher has skipped writes again.
   */
  async #load(
    services: WatcherServices,
  ): Promise<Pick<WatchSnapshot<unknown>, 'entries' | 'position'> | undefined> {
    const { key, isPrefix, merge } = this;
    const state: Loading = { name: 'loading', latest: new Map(), until: undefined };
    this.#state = state;
    // A feed ignores a watch that it cannot serve, whereas a query fails with the reason.
    if (merge.position === undefined) await services.read({ key, isPrefix: false, from: key });
    await this.#waitUntil(() => merge.position !== undefined || this.#state !== state);
    const entries = new Map<string, Packable | null>();
    let position = 0;
    for (let from: string | undefined = key; from !== undefined && this.#state === state;) {
      const page: EntryPage = await services.read({ key, isPrefix, from });
      for (const [name, value] of page.entries) entries.set(name, value);
      ({ position, next: from } = page);
    }
    state.until = position;
    services.hurry();
    await this.#waitUntil(() => this.#state !== state || merge.position! >= position);
    if (this.#state !== state) return undefined;
    this.#state = { name: 'following', changes: new Queue(), bytes: 0 };
    const current = [...new Map([...entries, ...state.latest])].sort(([one], [other]) =>
      compareKeys(one, other),
    );
    const decoded = current.flatMap(([name, value]) =>
      value === null ? [] : [[name, unpacked(value)] as const],
    );
    return { entries: new Map(decoded), position: merge.position! };
  }

  #accept(position: number, writes: readonly Write[]): void {
    const state = this.#state;
    if (state.name === 'loading') for (const [key, value] of writes) state.latest.set(key, value);
    if (state.name === 'following') {
      for (const write of writes) state.changes.push({ position, write });
      state.bytes += bytesOf(writes);
      if (state.bytes > WATCH_BYTES_MAX) this.#state = { name: 'behind' };
    }
    this.#wake?.();
  }

  async #waitUntil(isDone: () => boolean): Promise<void> {
    while (this.#failure === undefined && !isDone())
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    if (this.#failure !== undefined) throw this.#failure;
  }
}
