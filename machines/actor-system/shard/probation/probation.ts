import type { Cancel } from '../../../../actors/core/world.ts';
import { SuspectedActorError } from '../../api/errors.ts';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import { isInput } from '../../messages/operations.ts';
import type { ShardClock } from '../clock.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Entry, MailboxEntries } from '../state/mailbox-entries.ts';
import { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';
import {
  afterEnd,
  CONVICTED,
  DEATHS_MAX,
  isConvicted,
  STEADY,
  type Suspect,
  UNSUSPECTED,
  WATCH_MS,
} from './records.ts';
import type { Suspects } from './suspects.ts';
import type { TrialLocks } from './trial-locks.ts';

/*
 * Finds the actor whose code kills the whole process. After repeated unclean ends, a shard is on probation: the work
 * that may have caused them runs in *trials*, one load or event at a time in the process, each after a durable marker.
 * The next run counts a death against the marker that it finds. `records.ts` has the stored form, which `Suspects`
 * keeps in memory, and `TrialLocks` orders the trials of different shards.
 *
 * Code that an actor leaves running, such as a promise, keeps a *shared* marker for a while, and delays no other trial.
 * The actors that had such markers at a death start further apart in each later run, until each is watched alone.
 *
 * An actor that a death counts against first waits for longer than the recent runs have lasted. A process that is
 * killed for another reason therefore dies before it writes the next marker.
 */

/** A shard is on probation after this many unclean ends. */
const UNCLEAN_ENDS_MIN = 2;
/** An event is found after this many ends, and a promise that kills soon after a few more. */
const USUAL_ENDS = { event: 5, promise: 8 };
/** A run that lasts this long makes the shard forget earlier ends. No code is watched for longer. */
const STEADY_MS = 64 * WATCH_MS;
/** The first calls that arrive are suspect too, because callers repeat those that were not stored. */
const ARRIVALS = { withinMs: 2000, countMax: 64 };
/** After its first entry, an actor's backlog is tried in batches, whose entries are tried alone only after a death. */
const BATCH_ENTRIES_MAX = 64;
/** Each further death under a shared marker spreads the suspects over this many times as long. */
const SPREAD = 4;
/** A shard lets the others have the lock after this long, and they ask for it at this interval. */
const LOCK = { holdMs: 100, pollMs: 20 };
const CHECK_MS = 250;

/** Work that runs the code of an actor. */
export interface Work {
  start(): void;
  /** Returns false once the work has finished or become obsolete. */
  isPending(): boolean;
  /** Called instead of `start` if the work keeps killing the process. */
  giveUp(): void;
}

interface Trial extends Work {
  readonly actor: ManagedActor;
  /** The last mailbox entry to process, or `NO_ENTRY` for other work. */
  readonly sequence: number;
  readonly isBatch?: boolean;
  hasStarted?: boolean;
}

interface ProbationOptions {
  readonly suspects: Suspects;
  readonly locks: TrialLocks;
  readonly entries: MailboxEntries;
  readonly limiter: Limiter;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Continues with the mailbox of an actor. */
  readonly advance: (actor: ManagedActor) => void;
  /** Loads an actor soon. */
  readonly wake: (key: ActorKey) => void;
  /** Fails an actor, because of the first entry of its mailbox or because of other code. */
  readonly poison: (actor: ManagedActor, entry: Entry | undefined) => void;
}

/** One period of probation. */
interface Period {
  readonly startMs: number;
  /** How long blamed actors wait, and how long promises are watched. */
  readonly waitMs: number;
  readonly watchMs: number;
  /** The last suspect entry and due time. */
  lastSequence: number;
  readonly lastDueMs: number;
  lastTrialMs: number;
  /** When any shard of the process last had a marker or a waiting trial, or may have been about to. */
  lastPendingMs: number;
}

/** Decides which work of a shard is suspect, and runs it in trials. */
export class Probation {
  readonly #options: ProbationOptions;
  #period: Period | undefined;
  /** The trials that wait for the step lock, and those that wait for the spacing lock first. */
  readonly #queued = new Map<ManagedActor, Trial>();
  readonly #spaced = new Map<ManagedActor, Trial>();
  #trial: Trial | undefined;
  /** The actor for which this shard holds the spacing lock, and until when once its code is running. */
  #spacing: { readonly actor: ManagedActor; untilMs: number | undefined } | undefined;
  /** Until when the markers of running code stay. */
  readonly #watched = new Map<ManagedActor, number>();
  /** The actors whose first entry after their trial is suspect, because it may be an overdue timer. */
  readonly #loaded = new Set<ManagedActor>();
  /** The tried actors whose promises may still be running. */
  readonly #busy = new Set<ManagedActor>();
  #lockedMs: number | undefined;
  /** Whether the other shards are getting their chance to take the step lock. */
  #isYielding = false;
  #isPollScheduled = false;
  #cancelCheck: Cancel | undefined;

  constructor(options: ProbationOptions) {
    this.#options = options;
    this.#begin();
  }

  /** Whether executors must report which actors have running promises. */
  get isActive(): boolean {
    return this.#period !== undefined;
  }

  /** Calls `load` now, or in a trial. */
  admitLoad(actor: ManagedActor, load: () => void): void {
    const { suspects, poison } = this.#options;
    const mayBeRepaired = this.#period === undefined || actor.mailbox.at(0)?.retry !== undefined;
    if (mayBeRepaired && isConvicted(suspects.get(actor.name))) suspects.set(actor.key, undefined);
    if (!this.#isLoadSuspect(actor)) {
      load();
      return;
    }
    const { activation } = actor;
    this.#queue({
      actor,
      sequence: NO_ENTRY,
      start: load,
      isPending: () => actor.activation === activation && actor.state === 'loading',
      giveUp: () => poison(actor, undefined),
    });
  }

  /** Admits work that reads the snapshot of an actor without loading it. */
  admitRead(key: ActorKey, work: Work): void {
    const giveUp = (): void => {
      work.giveUp();
      // The load of the actor would kill the process too, and fails it instead.
      this.#options.wake(key);
    };
    if (isConvicted(this.#options.suspects.get(uniqueName(key)))) giveUp();
    else if (!this.#isBackgroundSuspect) work.start();
    // The actor may enter memory meanwhile, and then has trials of its own.
    else this.#queue({ ...work, giveUp, actor: new ManagedActor(key, undefined), sequence: NO_ENTRY });
  }

  /** Returns whether the load of an actor is waiting for its trial or is in it. No entry may follow it yet. */
  holds(actor: ManagedActor): boolean {
    return this.#period !== undefined && this.#trialOf(actor)?.sequence === NO_ENTRY;
  }

  /** Returns whether an entry may be sent to the executor. If not, the actor is advanced again later. */
  admits(actor: ManagedActor, entry: Entry): boolean {
    if (this.#period === undefined) return true;
    const { sequence } = entry;
    const trial = this.#trialOf(actor);
    if (trial !== undefined) return sequence <= trial.sequence && trial.hasStarted === true;
    if (sequence > this.#period.lastSequence && !this.#loaded.has(actor) && !this.#wasMarked(actor))
      return true;
    if (entry !== actor.mailbox.at(0)) return false;
    const { suspects, advance, poison } = this.#options;
    const { activation, mailbox } = actor;
    const isAlone =
      this.#loaded.has(actor) || this.#wasMarked(actor) || suspects.get(actor.name)?.blamed !== undefined;
    const last = isAlone ? entry : mailbox.at(Math.min(mailbox.length, BATCH_ENTRIES_MAX) - 1)!;
    this.#queue({
      actor,
      sequence: last.sequence,
      isBatch: last !== entry,
      start: () => advance(actor),
      isPending: () =>
        actor.activation === activation &&
        (actor.state === 'loading' || actor.state === 'running') &&
        !actor.isPaused &&
        isPendingIn(actor, last.sequence),
      giveUp: () => poison(actor, entry),
    });
    return false;
  }

  /** Ends the current trial if its result has arrived, and begins the next if possible. Called on every turn. */
  advance(isServing: boolean): void {
    if (this.#period === undefined) return;
    if (this.#trial !== undefined && !this.#trial.isPending()) this.#endTrial(this.#trial);
    if (this.#trial !== undefined || !isServing) return;
    this.#advanceSpacing();
    this.#beginTrial();
  }

  /** Handles the death of another process, on whose executors the actors with some keys were running. */
  noteDeath(hasRun: (key: ActorKey) => boolean): void {
    const { suspects } = this.#options;
    for (const [key, suspect] of suspects.all) if (hasRun(key)) suspects.set(key, afterEnd(suspect, true));
    for (const actor of this.#watched.keys()) if (hasRun(actor.key)) this.#watched.delete(actor);
    if (this.#trial !== undefined && hasRun(this.#trial.actor.key)) this.#trial = undefined;
    suspects.updateRuns({ uncleanEnds: suspects.runs.uncleanEnds + 1 });
    this.#begin();
  }

  /** Records that the run has ended cleanly. The next one continues an unfinished probation. */
  close(): void {
    this.#cancelCheck?.();
    this.#options.suspects.updateRuns({ isOpen: false });
  }

  #begin(): void {
    const { suspects, locks, entries, transaction, clock } = this.#options;
    const { uncleanEnds, lifetimeMs: waitMs, watchMs } = suspects.runs;
    this.#cancelCheck?.();
    if (uncleanEnds < UNCLEAN_ENDS_MIN) {
      if (uncleanEnds > 0) this.#cancelCheck = clock.after(STEADY_MS, () => this.#end());
      return;
    }
    const startMs = clock.now();
    this.#period = {
      startMs,
      waitMs,
      watchMs,
      lastSequence: entries.last + ARRIVALS.countMax,
      lastDueMs: clock.timeMs() + ARRIVALS.withinMs,
      lastTrialMs: startMs,
      lastPendingMs: startMs + WATCH_MS,
    };
    const { all } = suspects;
    locks.set('suspects', all.length);
    const [key] = all.find(([, { deaths }]) => deaths > 0) ?? all[0] ?? [];
    if (key !== undefined) transaction.warn(new SuspectedActorError(key.join('/')));
    this.#check();
  }

  #end(): void {
    const { suspects, locks } = this.#options;
    this.#period = undefined;
    for (const actors of [this.#loaded, this.#busy]) actors.clear();
    for (const [key] of suspects.all) suspects.set(key, undefined);
    suspects.updateRuns(STEADY);
    locks.leave();
  }

  #check(): void {
    const { suspects, locks, entries, clock } = this.#options;
    const period = this.#period!;
    const nowMs = clock.now();
    const ageMs = nowMs - period.startMs;
    const { lifetimeMs } = suspects.runs;
    if (ageMs >= ARRIVALS.withinMs) period.lastSequence = Math.min(period.lastSequence, entries.last);
    for (const [actor, untilMs] of this.#watched)
      if (nowMs >= untilMs || !this.#hasRunningCode(actor)) this.#unwatch(actor);
    for (const actor of this.#busy)
      if (!this.#hasPromises(actor) || ageMs >= STEADY_MS) this.#busy.delete(actor);
    const pending = this.#queued.size + this.#spaced.size + this.#watched.size;
    locks.set('busy', this.#busy.size);
    locks.set('pending', pending + Number(this.#trial !== undefined));
    if (locks.sumOf('pending') > 0) period.lastPendingMs = Math.max(period.lastPendingMs, nowMs);
    const isIdle = pending + this.#busy.size === 0 && (this.#trial ?? this.#spacing) === undefined;
    if (isIdle && ageMs >= ARRIVALS.withinMs && nowMs - period.lastTrialMs >= WATCH_MS) {
      this.#end();
      return;
    }
    if (ageMs + CHECK_MS >= lifetimeMs && lifetimeMs < STEADY_MS)
      suspects.updateRuns({ lifetimeMs: 2 * lifetimeMs });
    if (this.#busy.size > this.#watched.size) this.#lengthenWatch(nowMs - period.lastPendingMs);
    this.#cancelCheck = clock.after(CHECK_MS, () => this.#check());
  }

  /**
   * Makes the next run watch promises for longer, in case this one dies now while one of them has no marker.
   *
   * Suspects wait for each other's watches, and repeated kills from outside make suspects of all running promises. The
   * watch therefore grows quickly only if there are few of them, and no marker in the process could explain the death.
   * @param unmarkedMs For how long the process has had no marker.
   */
  #lengthenWatch(unmarkedMs: number): void {
    const { suspects, locks } = this.#options;
    const { uncleanEnds, watchMs: storedMs } = suspects.runs;
    const { watchMs } = this.#period!;
    const doublings = uncleanEnds < USUAL_ENDS.event ? 0 : 1 + Math.max(0, uncleanEnds - USUAL_ENDS.promise);
    const slowMs = Math.min(2 ** doublings * WATCH_MS, 2 * watchMs);
    const quickMsMax = Math.max(2 * WATCH_MS, STEADY_MS / (locks.sumOf('busy') - 1) ** 2);
    const quickMs = Math.min(watchMs + unmarkedMs, quickMsMax);
    if (storedMs < Math.min(Math.max(slowMs, quickMs), STEADY_MS))
      suspects.updateRuns({ watchMs: 2 * storedMs });
  }

  #isLoadSuspect(actor: ManagedActor): boolean {
    const period = this.#period;
    // Without a snapshot, no code runs before the `start` entry.
    if (period === undefined || actor.record!.snapshot === undefined) return false;
    const { dueMs = Number.POSITIVE_INFINITY } = actor.record!;
    if (dueMs <= period.lastDueMs || this.#wasMarked(actor)) return true;
    const head = actor.mailbox.at(0);
    // Without mail or a due timer, a deploy has caused the load, and every run would repeat it.
    if (head === undefined) return dueMs > this.#options.clock.timeMs() && this.#isBackgroundSuspect;
    return head.sequence <= period.lastSequence;
  }

  /** Background work stores its progress, so it soon reaches the actor at which the last run has died. */
  get #isBackgroundSuspect(): boolean {
    return this.#period !== undefined && this.#options.clock.now() - this.#period.startMs < STEADY_MS;
  }

  #wasMarked({ name }: ManagedActor): boolean {
    const { deaths, sharedDeaths } = this.#options.suspects.get(name) ?? UNSUSPECTED;
    return deaths + sharedDeaths > 0;
  }

  #isGuilty({ actor, sequence }: Trial): boolean {
    const { deaths, blamed = NO_ENTRY } = this.#options.suspects.get(actor.name) ?? UNSUSPECTED;
    return deaths >= DEATHS_MAX && sequence === blamed;
  }

  #hasRunningCode(actor: ManagedActor): boolean {
    return this.#hasPromises(actor) || (actor.state === 'running' && actor.record!.dueMs === ALWAYS_DUE);
  }

  /** An attempt that is waiting for a permit starts without a step. */
  #hasPromises({ state, key, hasPromises }: ManagedActor): boolean {
    return state === 'running' && (hasPromises || this.#options.limiter.hasClaims(key));
  }

  #trialOf(actor: ManagedActor): Trial | undefined {
    const waiting = this.#queued.get(actor) ?? this.#spaced.get(actor);
    if (waiting?.isPending()) return waiting;
    return this.#trial?.actor === actor ? this.#trial : undefined;
  }

  #queue(trial: Trial): void {
    const { actor, sequence } = trial;
    const spacing = this.#spacing?.actor === actor ? this.#spacing : undefined;
    // While its code is watched alone, an actor processes only the outcomes, so that no event is blamed instead.
    const hasTurn =
      spacing !== undefined &&
      sequence !== NO_ENTRY &&
      (spacing.untilMs === undefined || isInput(actor.mailbox.at(0)!.operation));
    const queue = this.#isGuilty(trial) || (this.#wasMarked(actor) && !hasTurn) ? this.#spaced : this.#queued;
    for (const other of [this.#queued, this.#spaced]) other.delete(actor);
    queue.set(actor, trial);
  }

  /** Lets the next actor that was marked at a death begin its trials, once the previous one has had its time. */
  #advanceSpacing(): void {
    const { suspects, clock } = this.#options;
    const { startMs, waitMs } = this.#period!;
    if (this.#spacing !== undefined) {
      const { actor, untilMs } = this.#spacing;
      const isWaiting = untilMs !== undefined && clock.now() < untilMs && this.#hasRunningCode(actor);
      if (!isWaiting && !this.#queued.has(actor)) {
        this.#spacing = undefined;
        if (suspects.get(actor.name)?.isShared === false) this.#unwatch(actor);
        this.#release();
      }
    }
    for (const [actor, trial] of this.#spaced) {
      const { deaths, sharedDeaths } = suspects.get(actor.name) ?? UNSUSPECTED;
      // A short step is hardly ever hit twice by chance, so its second trial waits neither long nor for promises.
      const isHitOnce = deaths === 1 && sharedDeaths === 0;
      const dueMs = startMs + (isHitOnce ? WATCH_MS : waitMs);
      if (!trial.isPending()) {
        this.#spaced.delete(actor);
      } else if (this.#isGuilty(trial)) {
        this.#spaced.delete(actor);
        suspects.set(actor.key, trial.sequence === NO_ENTRY ? CONVICTED : undefined);
        this.#period!.lastTrialMs = clock.now();
        trial.giveUp();
        clock.requestTurn();
      } else if (deaths === 0 || deaths >= DEATHS_MAX || clock.now() >= dueMs) {
        if (!((isHitOnce && actor.record?.dueMs !== ALWAYS_DUE) || this.#takeSpacing(actor))) continue;
        this.#spaced.delete(actor);
        this.#queued.set(actor, trial);
      }
    }
  }

  #takeSpacing(actor: ManagedActor): boolean {
    if (this.#spacing !== undefined) return false;
    if (this.#options.locks.take('spacing')) this.#spacing = { actor, untilMs: undefined };
    else this.#poll();
    return this.#spacing !== undefined;
  }

  #beginTrial(): void {
    const { locks, transaction, clock } = this.#options;
    const isOverdue = clock.now() - (this.#lockedMs ?? clock.now()) > LOCK.holdMs;
    if (this.#lockedMs !== undefined && (this.#queued.size === 0 || isOverdue)) {
      this.#lockedMs = undefined;
      this.#isYielding = isOverdue;
      this.#release();
    }
    if (this.#queued.size === 0) return;
    if (this.#isYielding || !locks.take('step')) {
      this.#poll();
      return;
    }
    this.#lockedMs ??= clock.now();
    const trial = this.#queued.values().next().value!;
    const { actor, sequence } = trial;
    this.#queued.delete(actor);
    if (!trial.isPending()) {
      clock.requestTurn();
      return;
    }
    this.#trial = trial;
    this.#mark(actor, { marked: sequence, isShared: trial.isBatch === true });
    transaction.afterDurable(() => {
      trial.hasStarted = true;
      if (trial.isPending()) trial.start();
    });
  }

  #endTrial({ actor, sequence }: Trial): void {
    const { suspects, locks, clock, advance } = this.#options;
    const period = this.#period!;
    const nowMs = clock.now();
    this.#trial = undefined;
    period.lastTrialMs = nowMs;
    if (sequence === NO_ENTRY) this.#loaded.add(actor);
    else this.#loaded.delete(actor);
    if (this.#hasPromises(actor)) this.#busy.add(actor);
    const watchMs = this.#hasPromises(actor) ? period.watchMs : WATCH_MS;
    const untilMs = this.#watched.get(actor) ?? nowMs + watchMs;
    if (this.#hasRunningCode(actor) && nowMs < untilMs) {
      const { deaths, sharedDeaths } = suspects.get(actor.name) ?? UNSUSPECTED;
      const spacing = this.#spacing?.actor === actor ? this.#spacing : undefined;
      const count = locks.sumOf('suspects');
      const gapMs =
        deaths > 0 || count <= 2 ? watchMs : Math.min(watchMs, (SPREAD ** sharedDeaths * WATCH_MS) / count);
      if (spacing !== undefined && spacing.untilMs === undefined) {
        spacing.untilMs = nowMs + gapMs;
        clock.after(gapMs, () => {});
      }
      this.#watched.set(actor, untilMs);
      this.#mark(actor, { marked: NO_ENTRY, isShared: spacing === undefined || gapMs < watchMs });
    } else {
      this.#unwatch(actor);
    }
    if (actor.state !== 'evicted') advance(actor);
  }

  #mark({ key, name }: ManagedActor, marker: Pick<Suspect, 'marked' | 'isShared'>): void {
    const { suspects } = this.#options;
    suspects.set(key, { ...(suspects.get(name) ?? UNSUSPECTED), ...marker });
  }

  /** Removes the marker of an actor, and its whole record unless the entry that is blamed is still to come. */
  #unwatch(actor: ManagedActor): void {
    const { suspects } = this.#options;
    if (this.#trial?.actor === actor) return;
    this.#watched.delete(actor);
    const suspect = suspects.get(actor.name);
    const isBlamed = suspect?.blamed !== undefined && isPendingIn(actor, suspect.blamed);
    if (this.#busy.has(actor) && this.#hasPromises(actor)) this.#lengthenWatch(0);
    suspects.set(actor.key, isBlamed ? { ...suspect, marked: undefined } : undefined);
  }

  /** Releases the locks that this shard no longer needs, once its markers are durably gone. */
  #release(): void {
    const { locks, transaction, clock } = this.#options;
    transaction.afterDurable(() => {
      if (this.#lockedMs === undefined) locks.release('step');
      if (this.#spacing === undefined) locks.release('spacing');
      if (!this.#isYielding) return;
      clock.after(LOCK.pollMs, () => {
        this.#isYielding = false;
      });
    });
  }

  #poll(): void {
    if (this.#isPollScheduled) return;
    this.#isPollScheduled = true;
    this.#options.clock.after(LOCK.pollMs, () => {
      this.#isPollScheduled = false;
    });
  }
}

/** Returns whether an actor has not yet processed all entries up to a sequence number. */
function isPendingIn({ mailbox }: ManagedActor, sequence: number): boolean {
  return mailbox.length > 0 && mailbox.at(0)!.sequence <= sequence;
}
