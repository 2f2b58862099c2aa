import { type Address, nodeOf } from '../../actors/core/address.ts';
import { type Effect, warn } from '../../actors/core/effects.ts';
import type { Application } from './application/application.ts';
import { ChangeDigest, SLOTS_KEPT } from './change-digest.ts';
import { ReplicasDifferError } from './errors.ts';
import type { DigestTotals } from './state-records.ts';

/** The digests of a replica, for another replica to compare with its own. */
export interface ChangeReport {
  /** The last slot that the replica has applied. */
  readonly index: number;
  /** The totals cover the slots after this index. */
  readonly since: number;
  readonly totals: readonly (readonly [application: string, version: string | undefined, total: number])[];
}

/** A divergence: two replicas applied the same operations but ended up with different data. */
export interface Difference {
  readonly application: string;
  readonly nodes: readonly [string, string];
  /** The log position at which the divergence was detected. */
  readonly index: number;
}

/**
 * Detects applications that are non-deterministic, or whose version differs between nodes. Replicas compare
 * running totals, which are stored with the state and included in snapshots, so a lost report or a restart
 * only delays the warning.
 */
export class ReplicaDigests {
  readonly #applications: readonly Application[];
  readonly #isReplaying: () => boolean;
  readonly #digests = new Map<string, ChangeDigest>();
  readonly #differences: Difference[] = [];
  /** The stored totals of applications that this replica does not have. */
  #otherTotals: DigestTotals['totals'] = [];
  /** The baseline difference to each replica whose totals start at a slot other than {@link #since}. */
  readonly #offsets = new Map<string, number>();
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

  /** The divergences detected since this replica started. */
  get differences(): readonly Difference[] {
    return this.#differences;
  }

  /**
   * Compares another node's report with the local totals. Returns an error for each diverged application,
   * once per application and node.
   */
  compare(node: string, other: string, { index, since, totals }: ChangeReport): ReplicasDifferError[] {
    if (!this.#isKept(index) || this.#isReplaying()) return [];
    return totals.flatMap(([application, otherVersion, total]) => {
      const digest = this.#digests.get(application);
      if (digest === undefined) return [];
      const offset = (digest.totalAt(index) - total) >>> 0;
      if (offset === this.#expectedOffset(other, application, since, offset)) return [];
      if (this.#differences.some((known) => known.application === application && known.nodes[1] === other))
        return [];
      this.#differences.push({ application, nodes: [node, other], index });
      const version = this.#applications.find(({ name }) => name === application)?.version;
      return [new ReplicasDifferError(application, [node, version], [other, otherVersion], index)];
    });
  }

  /**
   * Returns the expected difference between the local total and that of an identical replica whose totals
   * start at `since`. Replicas that were upgraded at different slots have such an offset. If it cannot be
   * computed, the first observed offset is used.
   */
  #expectedOffset(other: string, application: string, since: number, seen: number): number {
    if (since === this.#since) return 0;
    const key = `${other} ${application} ${since}`;
    if (!this.#offsets.has(key))
      this.#offsets.set(key, this.#isKept(since) ? this.of(application).totalAt(since) : seen);
    return this.#offsets.get(key)!;
  }

  #isKept(slot: number): boolean {
    return slot >= this.#loaded && slot <= this.#applied && slot > this.#applied - SLOTS_KEPT;
  }
}

/** Returns a warning for each application that has diverged on the node that sent the report. */
export function warnOfDifferences(
  digests: ReplicaDigests | undefined,
  node: string,
  { from, changes }: { readonly from: Address; readonly changes?: ChangeReport },
): Effect[] {
  if (changes === undefined || digests === undefined) return [];
  return digests.compare(node, nodeOf(from), changes).map(warn);
}
