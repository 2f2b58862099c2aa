import type { Application } from '../application/application.ts';
import type { DigestTotals } from '../state-records.ts';
import { ChangeDigest, SLOTS_KEPT } from './change-digest.ts';

/** The digests of a replica, for another replica to compare with its own. */
export interface ChangeReport {
  /** The last slot that the replica has applied. */
  readonly index: number;
  /** The totals cover the slots after this index. */
  readonly since: number;
  readonly totals: readonly (readonly [application: string, version: string | undefined, total: number])[];
}

/** The outcome of comparing the totals of one application on two replicas. */
export interface Comparison {
  readonly application: string;
  /** The application's version on the other replica. */
  readonly version: string | undefined;
  /** The comparison covers the slots after this index. */
  readonly from: number;
  readonly isEqual: boolean;
}

/** The local total minus the total of a replica that has written the same in all slots after `from`. */
interface Baseline {
  readonly offset: number;
  readonly from: number;
}

/**
 * Detects applications that are non-deterministic, or whose version differs between nodes. Replicas compare
 * running totals, which are stored with the state and included in snapshots, so a lost report or a restart
 * only delays the detection. `agreement.ts` draws the consequences.
 */
export class ReplicaDigests {
  readonly #applications: readonly Application[];
  readonly #isReplaying: () => boolean;
  readonly #digests = new Map<string, ChangeDigest>();
  /** The stored totals of applications that this replica does not have. */
  #otherTotals: DigestTotals['totals'] = [];
  /** The baseline difference to each replica whose totals start at a slot other than {@link #since}. */
  readonly #offsets = new Map<string, Baseline>();
  /** The totals cover the slots after this one. */
  #since = 0;
  /** The slot at which the state was loaded; totals of earlier slots are unknown. */
  #loaded = 0;
  #applied = 0;

  /** @param isReplaying Returns whether the totals still lack deferred operations, and so cannot be compared. */
  constructor(applications: readonly Application[], isReplaying: () => boolean = () => false) {
    this.#applications = applications;
    this.#isReplaying = isReplaying;
  }

  /** Continues from a stored state. If its header has no totals, they begin at `applied`. */
  start(applied: number, { since, totals }: DigestTotals = { since: applied, totals: [] }): void {
    this.#since = since;
    this.#loaded = applied;
    this.#applied = applied;
    this.#offsets.clear();
    const stored = new Map(totals);
    for (const { name } of this.#applications)
      this.#digests.set(name, new ChangeDigest(applied, stored.get(name) ?? 0));
    this.#otherTotals = totals.filter(([name]) => !this.#digests.has(name));
  }

  /** Returns the digest that records an application's writes and results. */
  of(application: string): ChangeDigest {
    return this.#digests.get(application)!;
  }

  endSlot(index: number): void {
    this.#applied = index;
    for (const digest of this.#digests.values()) digest.endSlot(index);
  }

  /** The totals after the last applied slot, to be stored with the state. */
  get totals(): DigestTotals {
    const own = Array.from(this.#digests, ([name, digest]) => [name, digest.totalAt(this.#applied)] as const);
    return { since: this.#since, totals: [...this.#otherTotals, ...own.filter(([, total]) => total !== 0)] };
  }

  /** The report for another replica; undefined before the first slot, and during a replay. */
  get report(): ChangeReport | undefined {
    const index = this.#applied;
    if (index === 0 || this.#isReplaying()) return undefined;
    const totals = this.#applications.map(
      ({ name, version }) => [name, version, this.of(name).totalAt(index)] as const,
    );
    return { index, since: this.#since, totals };
  }

  /** Returns whether a report cannot be compared yet, because this replica has to apply more operations first. */
  isAhead({ index }: ChangeReport): boolean {
    return index > this.#applied || this.#isReplaying();
  }

  /**
   * Compares another node's report with the local totals, for each application that both nodes have. Returns undefined if
   * the local totals of the report's slot are unknown.
   */
  compare(other: string, { index, since, totals }: ChangeReport): Comparison[] | undefined {
    if (!this.#isKept(index) || this.#isReplaying()) return undefined;
    return totals.flatMap(([application, version, total]) => {
      const digest = this.#digests.get(application);
      if (digest === undefined) return [];
      const seen = { offset: (digest.totalAt(index) - total) >>> 0, from: index };
      const { offset, from } = this.#baselineOf(other, application, since, seen);
      return { application, version, from, isEqual: seen.offset === offset };
    });
  }

  /**
   * Returns the baseline of a replica whose totals start at `since`. Replicas that were upgraded at different slots have an
   * offset. If it cannot be computed, the first observed offset is used.
   */
  #baselineOf(other: string, application: string, since: number, seen: Baseline): Baseline {
    if (since === this.#since) return { offset: 0, from: since };
    return this.#offsets.getOrInsertComputed(`${other} ${application} ${since}`, () =>
      this.#isKept(since) ? { offset: this.of(application).totalAt(since), from: since } : seen,
    );
  }

  #isKept(slot: number): boolean {
    return slot >= this.#loaded && slot <= this.#applied && slot > this.#applied - SLOTS_KEPT;
  }
}
