import type { Clock } from '../../../../../actors/core/world.ts';
import type { SynodError } from '../../../../../actors/support/errors.ts';
import type { View } from '../database.ts';
import type { Problem } from '../link-messages.ts';
import { STALE_ERROR_MS } from '../requester.ts';
import { isStaying } from './plan.ts';

/** A member that has given up its shards waits for this many leases. The wait doubles with each relapse. */
const ABSENCE_LEASES = { first: 2, max: 128 };
/** It waits this many times as long if its shards fail elsewhere too, and nothing shows that it would do better. */
const HOPELESS_FACTOR = 8;

/**
 * Decides whether a member should own shards. It is unfit once its commits, loads or exchanges have failed for a whole
 * lease while its renewals have succeeded. It then gives its shards to members without a problem, or else keeps them.
 */
export class Fitness {
  /** Why the member is unfit. */
  problem: SynodError | undefined;
  readonly #leaseMs: number;
  readonly #clock: Clock;
  readonly #others = new Map<string, { readonly problem: Problem; readonly untilMs: number }>();
  /** Since when requests have failed, and when one has last failed. */
  #failingSinceMs: number | undefined;
  #failedMs = Number.NEGATIVE_INFINITY;
  /** Since when the unfit member has had no shards. */
  #absentSinceMs: number | undefined;
  #absenceLeases = 0;

  constructor(leaseMs: number, clock: Clock) {
    this.#leaseMs = leaseMs;
    this.#clock = clock;
  }

  get isFit(): boolean {
    return this.problem === undefined;
  }

  /** Notes a failed renewal. During an outage, failed commits say nothing about this member. */
  noteOutage(): void {
    this.#failingSinceMs = undefined;
  }

  noteProblemOf(member: string, problem: Problem | undefined): void {
    if (problem === undefined) this.#others.delete(member);
    else this.#others.set(member, { problem, untilMs: this.#clock.now() + this.#leaseMs });
  }

  problemOf(member: string): Problem | undefined {
    return this.#others.get(member)?.problem;
  }

  /** Returns whether this member is unfit, and another could take its shards. */
  hasRelief({ members }: View): boolean {
    return !this.isFit && members.some((member) => isStaying(member) && !this.#others.has(member.id));
  }

  /** Called after each renewal, with the error that the other requests currently get. */
  update(error: SynodError | undefined, hasShards: boolean, hasProbeFailed: boolean): void {
    const nowMs = this.#clock.now();
    for (const [member, { untilMs }] of this.#others) if (untilMs < nowMs) this.#others.delete(member);
    this.#absentSinceMs = this.isFit || hasShards ? undefined : (this.#absentSinceMs ?? nowMs);
    if (error === undefined) {
      this.#failingSinceMs = undefined;
      if (!this.isFit && nowMs >= this.#returnMs(hasProbeFailed)) this.problem = undefined;
      return;
    }
    this.#failingSinceMs ??= nowMs;
    if (this.isFit && nowMs - this.#failedMs > 2 * ABSENCE_LEASES.max * this.#leaseMs)
      this.#absenceLeases = 0;
    this.#failedMs = nowMs;
    if (this.isFit && nowMs - this.#failingSinceMs < Math.max(this.#leaseMs, STALE_ERROR_MS)) return;
    if (this.isFit)
      this.#absenceLeases = Math.min(2 * this.#absenceLeases || ABSENCE_LEASES.first, ABSENCE_LEASES.max);
    this.problem = error;
  }

  /** Without shards, a member has only probes, which may succeed although commits would fail. */
  #returnMs(hasProbeFailed: boolean): number {
    const sinceMs = this.#absentSinceMs;
    if (sinceMs === undefined) return 0;
    const factor = this.#others.size > 0 && !hasProbeFailed ? HOPELESS_FACTOR : 1;
    return sinceMs + factor * this.#absenceLeases * this.#leaseMs;
  }
}
