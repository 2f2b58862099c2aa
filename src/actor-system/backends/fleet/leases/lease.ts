import type { Cancel, Clock, Random } from '../../../../../actors/core/world.ts';
import type { Claim, Database, Fence, Release, Renewal, View } from '../database.ts';
import { DueFlag, Lane } from '../lane.ts';
import type { DatabaseClock } from './database-clock.ts';
import type { Fitness } from './fitness.ts';
import { Newcomers } from './newcomers.ts';
import { planOf, receiversOf } from './plan.ts';

export const RENEWALS_PER_LEASE = 6;
/** A member considers its lease lost after this part of it, in case its clock is slower than that of the database. */
const TRUSTED_PART = 0.9;
/** After an outage, the other members get this many intervals to return before their shards are claimed. */
const RETURN_INTERVALS = 2;
/** The part of an interval after which a failed claim is repeated. */
const CLAIM_RETRY_PART = 0.1;

export interface LeaseOptions {
  readonly member: string;
  readonly release: Release | undefined;
  readonly leaseMs: number;
  readonly database: Database;
  readonly clock: Clock;
  readonly databaseClock: DatabaseClock;
  readonly fitness: Fitness;
  readonly random: Random;
  readonly wake: () => void;
}

/** The shards that a member runs, as its lease controls them. */
export interface LeaseHolder {
  /** Returns the token under which the member runs a shard, if it does. */
  tokenOf(shard: number): string | undefined;
  /** @param mayFollowDeath Whether the shard was taken from another member, whose lease had ended. */
  start(fence: Fence, run: number, mayFollowDeath: boolean): void;
  /** Stops a shard immediately. */
  stop(shard: number): void;
  /** Lets a shard finish its work. The holder then stops it and calls {@link Lease.surrender}. */
  handOver(shard: number): void;
  /** Returns whether a leaving member should claim a shard that has no successor. */
  needs(shard: number): boolean;
  /** Called before the shards stop because the lease has ended, or because the database has lost commits. */
  lost(reason: 'lapsed' | 'rewound'): void;
  /** Asks a newcomer to {@link Lease.standBy}. */
  distrusts(member: string): void;
  /** @param hasChanged Whether the renewal has changed what the other members should do. */
  renewed(view: View, hasChanged: boolean): void;
}

/**
 * Keeps the lease of a member, and moves its ownerships towards the {@link planOf | plan}. The lease only decides when
 * a shard may be taken over, and when a member that is cut off stops running user code. No write or read relies on it.
 */
export class Lease {
  readonly lane: Lane;
  readonly #options: LeaseOptions;
  readonly #holder: LeaseHolder;
  readonly #renewal: DueFlag;
  /** The highest sequence number that this member has seen for each shard. */
  #sequences: number[] = [];
  #claims: Omit<Claim, 'token'>[] = [];
  /** The shards whose owner had no lease in the last view. */
  #orphaned = new Set<number>();
  /** The shards that this member has given up, until another has taken them. */
  readonly #yielded = new Set<number>();
  readonly #newcomers: Newcomers;
  readonly #surrendered = new Map<number, string>();
  #phase: 'joining' | 'staying' | 'leaving' | 'ending' | 'ended' = 'joining';
  #wasLeaving = false;
  /** Undefined while the member has no lease. */
  #validUntilMs: number | undefined;
  #cancelLapse: Cancel | undefined;
  /** Until this time, the member claims only the shards that were its own. */
  #patientUntilMs = 0;
  #mustRetry = false;

  constructor(options: LeaseOptions, holder: LeaseHolder) {
    this.#options = options;
    this.#holder = holder;
    this.#newcomers = new Newcomers(options.member, options.leaseMs, options.clock);
    this.lane = new Lane(options.clock, options.wake);
    this.#renewal = new DueFlag(options.clock, options.wake);
  }

  get isClaiming(): boolean {
    return this.#claims.length > 0;
  }

  /** The shards that the next renewal claims. */
  get claimed(): number[] {
    return this.#claims.map(({ shard }) => shard);
  }

  /** Whether a renewal is due or in flight. */
  get isRefreshing(): boolean {
    return this.#renewal.isDue || this.#mustRetry;
  }

  get hasLapsed(): boolean {
    return this.#phase === 'staying' && this.#validUntilMs === undefined;
  }

  get hasEnded(): boolean {
    return this.#phase === 'ended';
  }

  /** Renews the lease now, to get a current view. */
  refresh(): void {
    this.#renewal.set();
  }

  noteCommitted({ shard, sequence }: Fence): void {
    this.#sequences[shard] = sequence;
  }

  surrender({ shard, token }: Pick<Fence, 'shard' | 'token'>): void {
    this.#surrendered.set(shard, token);
    this.#yielded.add(shard);
    this.refresh();
  }

  /** Leaves the shards of dead members to others for a while. */
  standBy(): void {
    this.#patientUntilMs = this.#options.clock.now() + RETURN_INTERVALS * this.#intervalMs;
  }

  /** Hands over the shards whenever another member can take them. */
  beginLeaving(): void {
    this.#phase = 'leaving';
    this.#claims = [];
    this.refresh();
  }

  /** Ends the lease, which frees all shards of this member. They must have stopped. */
  end(): void {
    this.#phase = 'ending';
    this.#cancelLapse?.();
    this.#validUntilMs = undefined;
    this.refresh();
  }

  /** Sends a renewal, if one is due and the lane is free. */
  advance(): void {
    if (!this.lane.isFree || this.hasEnded || !this.isRefreshing) return;
    const { member, release, leaseMs, database, clock, databaseClock, fitness, random } = this.#options;
    const renewal: Renewal = {
      member,
      release,
      isJoining: this.#phase === 'joining',
      isLeaving: this.#phase === 'leaving' || this.#phase === 'ending' || !fitness.isFit,
      readsClock: databaseClock.isDue,
      leaseMs: this.#phase === 'ending' ? 0 : leaseMs,
      surrendered: Array.from(this.#surrendered, ([shard, token]) => ({ shard, token })),
      claims: this.#claims.map((claim) => ({ ...claim, token: `${member} ${random.integer(0, 2 ** 48)}` })),
    };
    const sentMs = clock.now();
    const validUntilMs = sentMs + TRUSTED_PART * leaseMs;
    // Commits that are acknowledged later may be missing from the view.
    const sequences = [...this.#sequences];
    this.#mustRetry = true;
    this.#renewal.clearFor(this.#intervalMs);
    const renewed = (view: View): void => {
      if (view.timeMs !== undefined) databaseClock.note(view.timeMs, sentMs);
      this.#noteRenewed(renewal, view, validUntilMs, sequences);
    };
    database.renew(
      renewal,
      this.lane.begin(renewed, () => fitness.noteOutage()),
    );
  }

  get #intervalMs(): number {
    return this.#options.leaseMs / RENEWALS_PER_LEASE;
  }

  #noteRenewed(renewal: Renewal, view: View, validUntilMs: number, sequences: readonly number[]): void {
    const { clock } = this.#options;
    const { claims, surrendered, isLeaving, leaseMs } = renewal;
    this.#mustRetry = false;
    this.#claims = [];
    for (const { shard } of surrendered) this.#surrendered.delete(shard);
    // After a stall, this response may be handled before the timer.
    if (clock.now() >= (this.#validUntilMs ?? Number.POSITIVE_INFINITY)) this.#lapse();
    this.#checkSequences(view, sequences);
    for (const [shard, { token }] of view.shards.entries())
      if (this.#holder.tokenOf(shard) !== token) this.#holder.stop(shard);

    const isJoining = this.#validUntilMs === undefined;
    const granted = claims.filter(({ shard, token }) => view.shards[shard]?.token === token);
    const hasChanged = isJoining || isLeaving !== this.#wasLeaving || granted.length + surrendered.length > 0;
    this.#wasLeaving = isLeaving;
    this.#newcomers.note(view, isJoining);
    if (leaseMs === 0) this.#phase = 'ended';
    else if (this.#phase !== 'ending' && clock.now() < validUntilMs) this.#extend(validUntilMs);
    const isStaying = this.#phase === 'staying';
    if ((isStaying || (this.#phase === 'leaving' && isLeaving)) && this.#validUntilMs !== undefined) {
      for (const { shard, token } of granted) {
        if (!isStaying && !this.#holder.needs(shard)) continue;
        const { run, sequence } = view.shards[shard]!;
        this.#holder.start({ shard, token, sequence }, run, this.#orphaned.has(shard));
      }
      this.#follow(view, isStaying ? isLeaving : !this.#options.fitness.isFit);
      // A claim fails while a commit of the previous owner locks the shard.
      if (this.isClaiming && granted.length === claims.length) this.refresh();
      else if (this.isClaiming) clock.after(CLAIM_RETRY_PART * this.#intervalMs, () => this.refresh());
    }
    this.#holder.renewed(view, hasChanged);
  }

  #extend(validUntilMs: number): void {
    const { clock } = this.#options;
    if (this.#phase === 'joining') this.#phase = 'staying';
    else if (this.#validUntilMs === undefined) this.standBy();
    this.#validUntilMs = validUntilMs;
    this.#cancelLapse?.();
    this.#cancelLapse = clock.after(validUntilMs - clock.now(), () => this.#lapse());
  }

  #lapse(): void {
    this.#cancelLapse?.();
    this.#validUntilMs = undefined;
    this.#claims = [];
    this.#stopAll('lapsed');
  }

  /** Any shard may have had messages from a lost commit of another, so all of them reload. */
  #checkSequences({ shards }: View, expected: readonly number[]): void {
    const isRewound = shards.some(({ sequence }, shard) => sequence < (expected[shard] ?? 0));
    if (isRewound) this.#stopAll('rewound');
    this.#sequences = shards.map(({ sequence }, shard) =>
      isRewound ? sequence : Math.max(sequence, this.#sequences[shard] ?? 0),
    );
  }

  #stopAll(reason: 'lapsed' | 'rewound'): void {
    this.#holder.lost(reason);
    for (const shard of this.#sequences.keys()) this.#holder.stop(shard);
  }

  /** @param isUnfit Whether the view shows that this member cannot commit. */
  #follow(view: View, isUnfit: boolean): void {
    const { member, database, clock, fitness } = this.#options;
    const live = new Set(view.members.map(({ id }) => id));
    const isPatient = clock.now() < this.#patientUntilMs;
    const mayGiveUp = isUnfit && fitness.hasRelief(view);
    if (mayGiveUp && view.shards.some(({ owner }) => owner === member)) database.abortCommit();
    const isLastResort = receiversOf(view).length === 0;
    const proven = view.members.filter(({ id }) => !this.#newcomers.isUnproven(id));
    const mayStandIn = receiversOf({ ...view, members: proven }).some(({ id }) => id === member);
    for (const { id } of mayStandIn && !isPatient ? view.members : [])
      if (this.#newcomers.isUnproven(id)) this.#holder.distrusts(id);
    this.#orphaned = new Set();
    for (const [shard, planned] of planOf(view).entries()) {
      const { owner, token, run } = view.shards[shard]!;
      if (owner !== null && !live.has(owner)) this.#orphaned.add(shard);
      if (owner !== null && !this.#surrendered.has(shard)) this.#yielded.delete(shard);
      // All members have the same plan, so each shard keeps a claimant, whichever members they distrust.
      const standsIn =
        this.#newcomers.isUnproven(planned) && (owner === member || mayStandIn) && !this.#yielded.has(shard);
      let isWanted = planned === member || standsIn;
      if (isUnfit) isWanted = isLastResort || (owner === member && !mayGiveUp);
      if (this.#phase === 'leaving')
        isWanted = isLastResort && (this.#holder.tokenOf(shard) !== undefined || this.#holder.needs(shard));
      if (!isWanted) {
        // A shard that cannot commit cannot finish its work either.
        if (isUnfit) this.#holder.stop(shard);
        if (this.#holder.tokenOf(shard) !== undefined) this.#holder.handOver(shard);
        else if (owner === member) this.surrender({ shard, token: token! });
      } else if (this.#holder.tokenOf(shard) === undefined && !this.#surrendered.has(shard)) {
        if (owner === member || owner === null || !(live.has(owner) || isPatient))
          this.#claims.push({ shard, run });
      }
    }
  }
}
