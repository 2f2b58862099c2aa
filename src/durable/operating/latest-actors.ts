import { keyOf, uniqueName } from '../messages/addresses.ts';
import type { ActorPage, ListCursor, ListedActor } from '../messages/inquiries.ts';

/*
 * Journals can only be read forwards. To find the latest actors, a bisection on one shard looks for a time after which it has just
 * enough of them, and all shards are then read from there. The number of reads is logarithmic in the number of actors.
 */

/** One load of a PostgreSQL shard covers a page of this size. */
const PAGE_ACTORS = 250;
/** How far the bisection advances at least, if a shard's clock is ahead. */
const AHEAD_MS = 3_600_000;

/** Reads the actors of a shard that have entered their states before a time, earliest first. */
export type TimeReader = (from: ListCursor, before: number, countMax: number) => Promise<ActorPage>;

/** Sorts the latest actor first, and those of the same time by descending id. */
export function latestFirst(one: Position, other: Position): number {
  return other.enteredAt - one.enteredAt || (one.id === other.id ? 0 : one.id < other.id ? 1 : -1);
}

type Position = Pick<ListedActor, 'enteredAt' | 'id'>;

/**
 * Yields the actors that have entered their states before a time, latest first.
 * @param expected The number of actors that the caller is going to read.
 */
export async function* latestActors(
  shards: readonly TimeReader[],
  enteredBefore: number,
  expected: number,
): AsyncGenerator<ListedActor> {
  const share = Math.min(PAGE_ACTORS - 1, Math.ceil((1.5 * expected) / shards.length) + 4);
  for (let before = Math.ceil(enteredBefore); before > 0;) {
    let since = await startOfLast(share, shards[0]!, 0, before);
    let pages: ActorPage[];
    for (;;) {
      pages = await Promise.all(shards.map((read) => read(cursorAt(since), before, PAGE_ACTORS)));
      // The first shard is not typical if it was down, for example.
      const crowded = shards[pages.findIndex(({ next }) => next !== undefined)];
      const later = crowded ? await startOfLast(share, crowded, since, before) : since;
      if (later === since) break;
      since = later;
    }
    const actors = await Promise.all(pages.map((page, index) => withRest(page, shards[index]!, before)));
    yield* actors.flat().sort(latestFirst);
    before = since;
  }
}

/** Returns the time from which a shard has its last `count` actors of a period, or `since` if it has fewer. */
async function startOfLast(count: number, read: TimeReader, since: number, before: number): Promise<number> {
  let low = since;
  let high = before;
  let missing = count;
  for (let probe = low; high - low > 1;) {
    const { actors, next } = await read(cursorAt(probe), high, PAGE_ACTORS);
    const start = actors.at(-missing)?.enteredAt;
    if (next !== undefined) low = start ?? probe;
    else if (start !== undefined || probe === low) return start ?? low;
    else {
      high = probe;
      missing -= actors.length;
    }
    probe = Math.ceil((low + Math.min(high, Date.now() > low ? Date.now() : low + AHEAD_MS)) / 2);
  }
  return low;
}

/** Any number of actors can have the same time. One that changes its state meanwhile appears on two pages. */
async function withRest(first: ActorPage, read: TimeReader, before: number): Promise<ListedActor[]> {
  const actors = new Map<string, ListedActor>();
  for (let page = first; ; page = await read(page.next, before, PAGE_ACTORS)) {
    for (const actor of page.actors) actors.set(uniqueName(keyOf(actor)), actor);
    if (page.next === undefined) return [...actors.values()];
  }
}

function cursorAt(enteredAt: number): ListCursor {
  return { kind: 'time', enteredAt, indexedId: '' };
}
