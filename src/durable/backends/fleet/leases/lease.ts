import type { Cancel, Clock, Random } from '../../../../../actors/core/world.ts';
import type { Claim, Database, Fence, Release, Renewal, View } from '../database.ts';
import { DueFlag, Requester } from '../requester.ts';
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

/** What one view says about this member, which applies to every shard. */
interface Standing {
  /** The members that have a lease. */
  readonly live: ReadonlySet<string>;
  /** Whether this member still leaves the shards of dead members to others. */
  readonly isPatient: boolean;
  /** Whether this member cannot commit. */
  readonly isUnfit: boolean;
  /** Whether this member is unfit, and another member can relieve it. */
  readonly mayGiveUp: boolean;
  /** Whether no member can receive shards. */
  readonly isLastResort: boolean;
  /** Whether this member may run the shards that are planned for unproven newcomers. */
  readonly mayStandIn: boolean;
}

/**
 * Keeps the lease of a member, and moves its ownerships towards the {@link planOf | plan}. The lease only decides when
 * a shard may be taken over, and when a member that is cut off stops running user code. No write or read relies on it.
 */
export class Lease {
  readonly requester: Requester;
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
    // The next turn of a busy member can be far off, so a renewal that has become due does not wait for it.
    const renewAndWake = (): void => {
      this.advance();
      options.wake();
    };
    this.requester = new Requester(options.clock, renewAndWake);
    this.#renewal = new DueFlag(options.clock, renewAndWake);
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

  /** Renews the lease to get a current view. Waits for the end of a turn, so that one renewal carries all its changes. */
  refresh(): void {
    this.#renewal.isDue = true;
    this.#options.wake();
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

  /** Sends a renewal, if one is due and the requester is free. */
  advance(): void {
    if (!this.requester.isFree || this.hasEnded || !this.isRefreshing) return;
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
      this.requester.begin(renewed, () => fitness.noteOutage()),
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
    const hasAnnouncedLeaving = this.#phase === 'leaving' && isLeaving;
    const mayRunShards = (isStaying || hasAnnouncedLeaving) && this.#validUntilMs !== undefined;
    if (mayRunShards) {
      this.#startGranted(granted, view, isStaying);
      this.#follow(view, isStaying ? isLeaving : !this.#options.fitness.isFit);
      this.#scheduleClaims(granted.length < claims.length);
    }
    this.#holder.renewed(view, hasChanged);
  }

  /** Starts the shards whose claims were granted. A leaving member starts only the shards that it still needs. */
  #startGranted(granted: readonly Claim[], view: View, isStaying: boolean): void {
    for (const { shard, token } of granted) {
      if (!isStaying && !this.#holder.needs(shard)) continue;
      const { run, sequence } = view.shards[shard]!;
      this.#holder.start({ shard, token, sequence }, run, this.#orphaned.has(shard));
    }
  }

  /** Schedules the renewal that sends the new claims, if there are any. */
  #scheduleClaims(hasClaimFailed: boolean): void {
    if (!this.isClaiming) return;
    // A claim fails while a commit of the previous owner locks the shard.
    if (hasClaimFailed) this.#options.clock.after(CLAIM_RETRY_PART * this.#intervalMs, () => this.refresh());
    else this.refresh();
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

  /**
   * Claims the shards that this member should run, and releases the others.
   * @param isUnfit Whether the view shows that this member cannot commit.
   */
  #follow(view: View, isUnfit: boolean): void {
    const { member, database } = this.#options;
    const standing = this.#standingIn(view, isUnfit);
    if (standing.mayGiveUp && view.shards.some(({ owner }) => owner === member)) database.abortCommit();
    if (standing.mayStandIn && !standing.isPatient) this.#distrustNewcomers(view);
    this.#orphaned = new Set();
    for (const [shard, planned] of planOf(view).entries()) {
      const { owner, run } = view.shards[shard]!;
      if (owner !== null && !standing.live.has(owner)) this.#orphaned.add(shard);
      if (owner !== null && !this.#surrendered.has(shard)) this.#yielded.delete(shard);
      if (!this.#wants(shard, owner, planned, standing)) this.#release(shard, view, standing);
      else if (this.#mayClaim(shard, owner, standing)) this.#claims.push({ shard, run });
    }
  }

  #standingIn(view: View, isUnfit: boolean): Standing {
    const { member, clock, fitness } = this.#options;
    const live = new Set(view.members.map(({ id }) => id));
    const isPatient = clock.now() < this.#patientUntilMs;
    const mayGiveUp = isUnfit && fitness.hasRelief(view);
    const isLastResort = receiversOf(view).length === 0;
    const proven = view.members.filter(({ id }) => !this.#newcomers.isUnproven(id));
    const mayStandIn = receiversOf({ ...view, members: proven }).some(({ id }) => id === member);
    return { live, isPatient, isUnfit, mayGiveUp, isLastResort, mayStandIn };
  }

  #distrustNewcomers({ members }: View): void {
    for (const { id } of members) if (this.#newcomers.isUnproven(id)) this.#holder.distrusts(id);
  }

  /** Returns whether this member should run a shard, which the plan assigns to the member `planned`. */
  #wants(shard: number, owner: string | null, planned: string | undefined, standing: Standing): boolean {
    const { member } = this.#options;
    const { isUnfit, isLastResort, mayGiveUp, mayStandIn } = standing;
    if (this.#phase === 'leaving')
      return isLastResort && (this.#isRunning(shard) || this.#holder.needs(shard));
    if (isUnfit) return isLastResort || (owner === member && !mayGiveUp);
    if (planned === member) return true;
    // All members have the same plan, so each shard keeps a claimant, whichever members they distrust.
    if (!this.#newcomers.isUnproven(planned) || this.#yielded.has(shard)) return false;
    return owner === member || mayStandIn;
  }

  #mayClaim(shard: number, owner: string | null, { live, isPatient }: Standing): boolean {
    if (this.#isRunning(shard) || this.#surrendered.has(shard)) return false;
    if (owner === null || owner === this.#options.member) return true;
    return !live.has(owner) && !isPatient;
  }

  /** Hands over a shard that this member runs, or surrenders one that it only owns. */
  #release(shard: number, view: View, { isUnfit }: Standing): void {
    const { owner, token } = view.shards[shard]!;
    // A shard that cannot commit cannot finish its work either.
    if (isUnfit) this.#holder.stop(shard);
    if (this.#isRunning(shard)) this.#holder.handOver(shard);
    else if (owner === this.#options.member) this.surrender({ shard, token: token! });
  }

  #isRunning(shard: number): boolean {
    return this.#holder.tokenOf(shard) !== undefined;
  }
}
