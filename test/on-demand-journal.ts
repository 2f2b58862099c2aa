import { type Clock, type Random, seededRandom } from '../actors/core/world.ts';
import { encodeKey } from '../actors/encoding/key-bytes.ts';
import type { JournalKey, JournalRequest, JournalView, OnDemand } from '../actors/storage/journal.ts';
import type { ShardInput } from '../src/durable/shard/shard-machine.ts';
import type { Instrument } from '../src/tools/simulation/watch/instrumented-program.ts';

/** The present part of a range, as encoded keys. Without `last`, it extends to the end of the prefix. */
interface Interval {
  readonly prefix: string;
  readonly first: string;
  readonly last: string | undefined;
}

export interface OnDemandOptions {
  readonly delayMsMax: number;
  readonly onLoad?: (requests: readonly JournalRequest[]) => void;
}

/**
 * Adds the least that {@link OnDemand} promises to another journal: only the records of the latest load are present,
 * and none while a load is in flight. Any other read throws.
 */
export class OnDemandJournal implements JournalView, OnDemand {
  readonly onDemand: OnDemand = this;
  readonly #journal: JournalView;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #options: OnDemandOptions;
  readonly #keys = new Set<string>();
  #intervals: Interval[] = [];
  #isLoading = false;

  constructor(journal: JournalView, clock: Clock, random: Random, options: OnDemandOptions) {
    this.#journal = journal;
    this.#clock = clock;
    this.#random = random;
    this.#options = options;
  }

  get(key: JournalKey): Uint8Array | undefined {
    if (!this.has(key)) throw new Error(`the record ${JSON.stringify(key)} was read but not loaded`);
    return this.#journal.get(key);
  }

  *range(prefix: JournalKey, from?: JournalKey): IterableIterator<readonly [JournalKey, Uint8Array]> {
    let left = this.countPresent(prefix, from);
    for (const record of left === 0 ? [] : this.#journal.range(prefix, from)) {
      yield record;
      if (--left === 0) break;
    }
    if (left === 0)
      throw new Error(`the range ${JSON.stringify(from ?? prefix)} was read beyond its loaded part`);
  }

  has(key: JournalKey): boolean {
    const encoded = encodeKey(key);
    const isInRange = (interval: Interval) => encoded !== interval.prefix && includes(interval, encoded);
    return this.#keys.has(encoded) || this.#intervals.some(isInRange);
  }

  countPresent(prefix: JournalKey, from: JournalKey | undefined): number {
    const [encoded, first] = [encodeKey(prefix), encodeKey(from ?? prefix)];
    const intervals = this.#intervals.filter(
      (interval) => encoded.startsWith(interval.prefix) && includes(interval, first),
    );
    if (intervals.some(({ last }) => last === undefined)) return Number.POSITIVE_INFINITY;
    let count = 0;
    for (const [key] of this.#journal.range(prefix, from)) {
      if (!intervals.some((interval) => includes(interval, encodeKey(key)))) break;
      count += 1;
    }
    return count;
  }

  load(requests: readonly JournalRequest[], done: () => void): void {
    if (this.#isLoading) throw new Error('a load is already in flight');
    this.#isLoading = true;
    this.#keys.clear();
    this.#intervals = [];
    this.#options.onLoad?.(requests);
    this.#clock.after(this.#random.next() * this.#options.delayMsMax, () => {
      for (const request of requests) {
        if ('key' in request) this.#keys.add(encodeKey(request.key));
        else this.#intervals.push(this.#intervalOf(request));
      }
      this.#isLoading = false;
      done();
    });
  }

  #intervalOf({ prefix, from, countMax }: Extract<JournalRequest, { prefix: JournalKey }>): Interval {
    const start = { prefix: encodeKey(prefix), first: encodeKey(from ?? prefix) };
    let count = 0;
    for (const [key] of this.#journal.range(prefix, from))
      if (++count === countMax) return { ...start, last: encodeKey(key) };
    return { ...start, last: undefined };
  }
}

function includes({ prefix, first, last }: Interval, key: string): boolean {
  return key.startsWith(prefix) && key >= first && (last === undefined || key <= last);
}

/** Returns an instrument that gives the shards of a durable system an {@link OnDemandJournal}. */
export function loadingOnDemand(seed: number, options: OnDemandOptions): Instrument {
  const random = seededRandom(seed);
  return (program, { journal, clock }) => {
    const inputs = program.inputs as { shard: ShardInput };
    const onDemand = new OnDemandJournal(journal, clock, random, options);
    inputs.shard = { ...inputs.shard, options: { ...inputs.shard.options, journal: onDemand } };
  };
}
