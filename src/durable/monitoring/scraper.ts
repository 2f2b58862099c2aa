import type { Monitoring } from '../../cluster/metrics/monitoring.ts';
import { DEAD_LETTER_REASONS } from '../messages/dead-letters.ts';
import { type Measurement, RETRY_KINDS, Totals } from '../messages/measurements.ts';
import type { Scrape } from './metric-families.ts';

/** Undefined if the shard has not responded in time, and null if another process reports it. */
export type Measured = Measurement | undefined | null;

export interface ScraperOptions extends Pick<Monitoring, 'flushTimes' | 'memberState'> {
  readonly machines: readonly string[];
  measure(): Promise<readonly Measured[]>;
  inboxDepth?(): Promise<number | undefined>;
}

/**
 * Collects the measurements of the shards. It accumulates their totals, because `rate()` would mistake the restart of
 * one shard for a reset of the whole sum.
 */
export class Scraper {
  readonly #options: ScraperOptions;
  readonly #totals = new Totals();
  /** The last totals of each shard. */
  readonly #previous: { readonly epoch: string; readonly totals: Totals }[] = [];
  /** The last measurement of each shard that this process reports. */
  #latest: readonly Measured[] = [];
  #pending: Promise<Scrape> | undefined;

  constructor(options: ScraperOptions) {
    this.#options = options;
    // `increase()` misses the first increment of a series that did not exist before.
    for (const machine of options.machines)
      for (const name of ['events', 'failures', ...RETRY_KINDS] as const)
        this.#totals.add({ name, label: machine, values: [] });
    for (const reason of DEAD_LETTER_REASONS)
      this.#totals.add({ name: 'deadLetters', label: reason, values: [] });
  }

  /** Concurrent calls share one result, so that all metrics of a response describe the same moment. */
  scrape(): Promise<Scrape> {
    this.#pending ??= this.#scrape().finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  async #scrape(): Promise<Scrape> {
    const [measured, inboxDepth] = await Promise.all([this.#measure(), this.#options.inboxDepth?.()]);
    for (const [shard, measurement] of measured?.entries() ?? [])
      if (measurement) this.#accumulate(shard, measurement);
    this.#latest = (measured ?? []).map((measurement, shard) => {
      const last = this.#latest[shard];
      if (measurement === undefined) return last;
      // A shard that has just started has yet to count its waiters.
      return measurement && !measurement.queues && last?.queues
        ? { ...measurement, queues: last.queues }
        : measurement;
    });
    const isUp = measured && !measured.includes(undefined);
    const shards =
      isUp || measured?.some(Boolean) ? this.#latest.flatMap((measurement) => measurement ?? []) : undefined;
    return { isUp, shards, inboxDepth, totals: this.#totals, flushTimes: this.#options.flushTimes() };
  }

  /** Among the members of a cluster, only the leader measures, so that a sum over all members is correct. */
  async #measure(): Promise<readonly Measured[] | undefined> {
    const { memberState, measure } = this.#options;
    if (memberState === undefined) return measure();
    const before = await memberState();
    // Without a leader, no member would otherwise report that the system is down.
    if (!before.leads) return before.problem === undefined ? undefined : [undefined];
    const measured = await measure();
    const after = await memberState();
    return after.leads && after.term === before.term ? measured : undefined;
  }

  #accumulate(shard: number, { epoch, totals }: Measurement): void {
    const previous = this.#previous[shard]?.epoch === epoch ? this.#previous[shard].totals : undefined;
    const current = new Totals();
    for (const total of totals) {
      this.#totals.add(total, previous?.named(total.name).get(total.label));
      current.add(total);
    }
    this.#previous[shard] = { epoch, totals: current };
  }
}
