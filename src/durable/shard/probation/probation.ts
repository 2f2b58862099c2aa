import type { Cancel } from '../../../../actors/core/world.ts';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import { ProbationError, SuspectedActorError } from '../../logic/errors.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Entry, MailboxEntries } from '../state/mailbox-entries.ts';
import { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';
import { Batches } from './batches.ts';
import { ENTRIES_MAX, Period } from './period.ts';
import { INITIAL, type ProbationAction, type ProbationEvent, stepProbation } from './probation-chart.ts';
import { afterDeath, CONVICTED, isAccused, isConvicted, isGuilty, STEADY, UNSUSPECTED } from './records.ts';
import type { Suspects } from './suspects.ts';
import { type Evidence, STEADY_MS, TICK_MS, type Timing, timingOf } from './timing.ts';
import { POLL_MS, type Trial, type Work } from './trial.ts';
import type { TrialLocks } from './trial-locks.ts';

/*
 * Finds the actor whose code kills the whole process. After repeated unclean ends, a shard is on probation: the work
 * that may have caused them runs in *trials*, each after a durable marker. They run in `Batches` until deaths have
 * narrowed the search down, and then one load or event at a time in the process.
 * Code that a trial leaves running, such as a promise, keeps a marker too, but delays no other trial.
 *
 * The next run counts the death against the markers that it finds (`afterDeath`), and holds their actors back
 * (`timingOf`). A death that an actor causes moves with the start of its code, and a kill from outside does not.
 */

/** After a death in a batch, about this many of its actors are tried together, in all shards. */
const NARROWED_MAX = 32;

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

/** Runs the suspect work of a shard in trials. It implements the actions of the chart. */
export class Probation {
  readonly #options: ProbationOptions;
  #state = INITIAL;
  #period: Period | undefined;
  readonly #batches: Batches;
  readonly #narrowedMax: number;
  /** Whether the last death has left too many suspects to try each alone. */
  #hasManySuspects = false;
  /** The trials that run alone: those that evidence holds back, and those that only wait for the step lock. */
  readonly #held = new Map<ManagedActor, Trial>();
  readonly #queued = new Map<ManagedActor, Trial>();
  #trial: Trial | undefined;
  /** The actor for which this shard holds the spacing lock, and until when once its code is running. */
  #spacing: { readonly actor: ManagedActor; readonly gapMs: number; untilMs?: number } | undefined;
  /** The actors whose running code has a marker. */
  readonly #watched = new Set<ManagedActor>();
  /** The actors whose first entry after their trial is suspect, because it may be an overdue timer. */
  #loaded = new WeakSet<ManagedActor>();
  #lockedMs = 0;
  #cancelTimer: Cancel | undefined;

  readonly #actions: Record<ProbationAction, () => void> = {
    awaitCalm: () => this.#setTimer(STEADY_MS, () => this.#send('calm')),
    beginPeriod: () => this.#beginPeriod(),
    forget: () => this.#forget(),
    storeMarker: () => this.#storeMarker(),
    startTrial: () => {
      if (!this.#trial?.isPending()) return;
      this.#trial.isStarted = true;
      this.#trial.start();
    },
    endTrial: () => this.#trial && this.#endTrial(this.#trial),
    releaseLock: () =>
      this.#options.transaction.afterDurable(() => {
        this.#options.locks.release('step');
        this.#send(this.#hasHadItsTurn ? 'overstayed' : 'durable');
      }),
    pause: () => this.#options.clock.after(POLL_MS, () => this.#send('elapsed')),
  };

  constructor(options: ProbationOptions) {
    this.#options = options;
    this.#narrowedMax = Math.ceil(NARROWED_MAX / options.locks.shards);
    this.#batches = new Batches({
      ...options,
      narrowedMax: this.#narrowedMax,
      end: (trial) => this.#endTrial(trial),
    });
    this.#noteEnds();
  }

  /** Whether executors must report which actors have running promises. */
  get isActive(): boolean {
    return this.#period !== undefined;
  }

  accuses(actor: ManagedActor): boolean {
    return this.#period !== undefined && isAccused(this.#options.suspects.of(actor));
  }

  /** Calls `load` now, or in a trial. */
  admitLoad(actor: ManagedActor, load: () => void): void {
    const { suspects, poison } = this.#options;
    const mayBeRepaired = this.#period === undefined || actor.mailbox.at(0)?.retry !== undefined;
    if (mayBeRepaired && isConvicted(suspects.get(actor.name))) suspects.set(actor.key, undefined);
    // Without a snapshot, no code runs before the `start` entry.
    const runsCode = this.#period !== undefined && actor.record!.snapshot !== undefined;
    if (!(runsCode && (this.#period!.coversLoad(actor) || this.accuses(actor)))) {
      load();
      return;
    }
    const { activation } = actor.execution;
    this.#queue({
      actor,
      sequence: NO_ENTRY,
      start: load,
      isPending: () => actor.execution.activation === activation && actor.state === 'loading',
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
    else if (!this.#period?.coversBackground) work.start();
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
    const { mailbox } = actor;
    // A retry overtakes entries with lower sequence numbers, which must not become part of its trial.
    const isRetry = entry.retry !== undefined;
    if (!isRetry && mailbox.at(0)!.retry !== undefined) return false;
    if (trial !== undefined)
      return sequence <= trial.sequence && trial.isStarted === true && trial.isPending();
    const isAlone = this.#loaded.has(actor) || this.accuses(actor);
    if (!this.#period.coversEntry(entry) && !isAlone) return true;
    const { activation } = actor.execution;
    if (entry !== mailbox.at(0)) return false;
    const last = isAlone || isRetry ? entry : mailbox.at(Math.min(mailbox.length, ENTRIES_MAX) - 1)!;
    this.#queue({
      actor,
      sequence: last.sequence,
      start: () => this.#options.advance(actor),
      isPending: () => {
        if (actor.execution.activation !== activation || actor.isPaused) return false;
        if (isRetry && mailbox.at(0) !== entry) return false;
        const isActive = actor.state === 'loading' || actor.state === 'running';
        return isActive && isPendingIn(actor, last.sequence);
      },
      giveUp: () => this.#options.poison(actor, entry),
    });
    return false;
  }

  /** Ends the current trial if its result has arrived, and begins the next if possible. Called on every turn. */
  advance(isServing: boolean): void {
    if (this.#period === undefined) return;
    const { locks, clock } = this.#options;
    if (this.#isIn('trying') && !this.#trial?.isPending()) this.#send('finished');
    const mayBegin = isServing && this.#trial === undefined;
    const isBlocked = mayBegin && this.#advanceHeld();
    // The shard may have reserved the lock for a trial that it no longer has.
    if (this.#isIn('idle') && (!isServing || this.#queued.size === 0)) locks.release('step');
    this.#batches.advance(isServing);
    if (!mayBegin) return;
    if (this.#isIn('idle') && (isBlocked || this.#queued.size > 0)) {
      this.#lockedMs = clock.now();
      this.#send(this.#queued.size > 0 && locks.takeAlone() ? 'locked' : 'blocked');
    }
    if (this.#isIn('holdingLock'))
      this.#send(this.#queued.size > 0 && !this.#hasHadItsTurn ? 'begin' : 'release');
  }

  /** Handles the death of another process, on whose executors the actors with some keys were running. */
  noteDeath(hasRun: (key: ActorKey) => boolean): void {
    const { suspects } = this.#options;
    for (const [key, suspect] of suspects.all)
      if (hasRun(key)) suspects.set(key, afterDeath(suspect, suspects.runs));
    for (const actor of this.#watched) if (hasRun(actor.key)) this.#watched.delete(actor);
    if (this.#trial !== undefined && hasRun(this.#trial.actor.key)) this.#trial = undefined;
    this.#batches.abandon(({ key }) => hasRun(key));
    suspects.updateRuns({ uncleanEnds: suspects.runs.uncleanEnds + 1 });
    this.#noteEnds();
  }

  /** Records that the run has ended cleanly. The next one continues an unfinished probation. */
  close(): void {
    this.#cancelTimer?.();
    this.#options.suspects.updateRuns({ isOpen: false });
  }

  #send(type: ProbationEvent): void {
    const [state, actions] = stepProbation(this.#state, type);
    this.#state = state;
    for (const action of actions) this.#actions[action.type as ProbationAction]();
  }

  get #hasHadItsTurn(): boolean {
    return this.#options.clock.now() - this.#lockedMs >= TICK_MS;
  }

  #isIn(state: 'idle' | 'holdingLock' | 'trying'): boolean {
    return this.#state.value.onProbation === state;
  }

  #setTimer(ms: number, run: () => void): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#options.clock.after(ms, run);
  }

  #noteEnds(): void {
    const { uncleanEnds } = this.#options.suspects.runs;
    if (uncleanEnds > 0) this.#send(uncleanEnds === 1 ? 'died' : 'diedAgain');
  }

  #beginPeriod(): void {
    const { suspects, locks, entries, transaction, clock } = this.#options;
    this.#period = new Period(entries, clock);
    const all = suspects.all.sort(([, a], [, b]) => b.deaths - a.deaths || b.repeats - a.repeats);
    this.#hasManySuspects = all.length > this.#narrowedMax;
    locks.setRivals(all.filter(([, suspect]) => this.#timingOf(suspect).gapMs !== undefined).length);
    if (all.length > 0) transaction.warn(new SuspectedActorError(all[0]![0].join('/')));
    this.#setTimer(TICK_MS, () => this.#tick());
  }

  #forget(): void {
    const { suspects, locks } = this.#options;
    this.#cancelTimer?.();
    this.#period = undefined;
    this.#loaded = new WeakSet();
    for (const [key] of suspects.all) suspects.set(key, undefined);
    suspects.updateRuns(STEADY);
    locks.leave();
  }

  /** Stores that the marked code has not killed the process so far, and ends the period once nothing is suspect. */
  #tick(): void {
    const { suspects, clock } = this.#options;
    const nowMs = clock.now();
    this.#setTimer(TICK_MS, () => this.#tick());
    this.#period!.tick();
    let ageMsMin = this.#trial === undefined ? STEADY_MS : 0;
    for (const actor of this.#watched) {
      const ageMs = nowMs - (suspects.of(actor).runningMs ?? nowMs);
      ageMsMin = Math.min(ageMsMin, ageMs);
      if (ageMs < STEADY_MS && this.#hasRunningCode(actor)) continue;
      this.#watched.delete(actor);
      suspects.update(actor, { runningMs: undefined, repeats: 0 });
    }
    if (this.#trial !== undefined || this.#watched.size > 0) {
      // The age of older code is needed less precisely, which saves most of these writes.
      const { toleranceMs } = this.#timingOf({ ...UNSUSPECTED, codeAgeMs: ageMsMin });
      const { aliveMs } = suspects.runs;
      if (aliveMs === undefined || nowMs - aliveMs >= toleranceMs / 2)
        suspects.updateRuns({ aliveMs: nowMs });
    } else if (this.#held.size + this.#queued.size === 0 && this.#batches.isEmpty && this.#period!.isCalm)
      this.#send('calm');
  }

  /** An attempt that is waiting for a permit starts without a macrostep. */
  #hasRunningCode({ state, key, execution, record }: ManagedActor): boolean {
    return (
      state === 'running' &&
      (execution.hasPromises || record!.dueMs === ALWAYS_DUE || this.#options.limiter.hasClaims(key))
    );
  }

  #timingOf(evidence: Evidence): Timing {
    return timingOf(evidence, this.#options.suspects.runs.uncleanEnds, this.#options.locks.rivals);
  }

  #trialOf(actor: ManagedActor): Trial | undefined {
    const waiting = this.#queued.get(actor) ?? this.#held.get(actor);
    if (waiting?.isPending()) return waiting;
    return this.#trial?.actor === actor ? this.#trial : this.#batches.trialOf(actor);
  }

  #queue(trial: Trial): void {
    const { actor } = trial;
    const { suspects, locks, transaction } = this.#options;
    const { batchDeaths, deaths, repeats } = suspects.of(actor);
    if (locks.noteTrials()) transaction.warn(new ProbationError());
    for (const trials of [this.#queued, this.#held, this.#batches]) trials.delete(actor);
    if (!this.accuses(actor)) this.#batches.add(trial, false);
    else if (this.#hasManySuspects && batchDeaths === 1 && deaths + repeats === 0)
      this.#batches.add(trial, true);
    else this.#held.set(actor, trial);
  }

  /**
   * Fails the guilty actors, and queues the trials of the other suspects once it is their turn.
   * @returns Whether a trial waits for a suspect of another shard.
   */
  #advanceHeld(): boolean {
    const { suspects, locks, clock } = this.#options;
    this.#endSpacingIfOver();
    let isBlocked = false;
    for (const [actor, trial] of this.#held) {
      const suspect = suspects.of(actor);
      // Code that is already running has had its turn.
      const { holdMs, gapMs } = this.#timingOf(
        this.#watched.has(actor) ? { ...suspect, repeats: 0 } : suspect,
      );
      if (!trial.isPending()) {
        this.#held.delete(actor);
        continue;
      }
      if (isGuilty(suspect, trial.sequence)) {
        this.#convict(trial);
        continue;
      }
      if (clock.now() < this.#period!.startMs + holdMs) continue;
      if (gapMs !== undefined) {
        if (this.#spacing !== undefined) continue;
        isBlocked = !locks.take('spacing');
        if (isBlocked) continue;
        this.#spacing = { actor, gapMs };
      }
      this.#held.delete(actor);
      this.#queued.set(actor, trial);
    }
    return isBlocked;
  }

  /** Lets the next suspect have its trial, once the gap after the previous one has passed or its code has ended. */
  #endSpacingIfOver(): void {
    if (this.#spacing === undefined) return;
    const { locks, clock } = this.#options;
    const { actor, untilMs = 0 } = this.#spacing;
    if (this.#queued.has(actor)) return;
    if (clock.now() < untilMs && this.#watched.has(actor)) return;
    this.#spacing = undefined;
    locks.release('spacing');
  }

  #convict(trial: Trial): void {
    const { suspects, clock } = this.#options;
    const { actor, sequence } = trial;
    this.#held.delete(actor);
    suspects.set(actor.key, sequence === NO_ENTRY ? CONVICTED : undefined);
    this.#period!.lastTrialMs = clock.now();
    trial.giveUp();
    clock.requestTurn();
  }

  #storeMarker(): void {
    const { suspects, transaction, clock } = this.#options;
    const [trial] = this.#queued.values();
    const { actor, sequence } = trial!;
    this.#queued.delete(actor);
    if (trial!.isPending()) {
      this.#trial = trial;
      suspects.update(actor, { marked: sequence, markedMs: clock.now(), isBatch: false });
    }
    transaction.afterDurable(() => this.#send('durable'));
  }

  #endTrial(trial: Trial): void {
    const { actor, sequence } = trial;
    const { suspects, clock, advance } = this.#options;
    const nowMs = clock.now();
    if (trial === this.#trial) this.#trial = undefined;
    this.#period!.lastTrialMs = nowMs;
    if (sequence === NO_ENTRY) this.#loaded.add(actor);
    else this.#loaded.delete(actor);
    const { blamed, runningMs = nowMs } = suspects.of(actor);
    const isBlamed = blamed !== undefined && isPendingIn(actor, blamed);
    suspects.update(actor, {
      marked: undefined,
      ...(!isBlamed && { blamed: undefined, batchDeaths: 0, deaths: 0, stepAgeMs: 0 }),
    });
    if (this.#hasRunningCode(actor)) {
      this.#watched.add(actor);
      suspects.update(actor, { runningMs });
    } else if (sequence !== NO_ENTRY) {
      suspects.update(actor, { repeats: 0 });
    }
    if (this.#spacing?.actor === actor && this.#spacing.untilMs === undefined) {
      this.#spacing.untilMs = nowMs + this.#spacing.gapMs;
      clock.after(this.#spacing.gapMs, () => {});
    }
    if (actor.state !== 'evicted') advance(actor);
  }
}

/** Returns whether an actor has not yet processed all entries up to a sequence number. */
function isPendingIn({ mailbox }: ManagedActor, sequence: number): boolean {
  return mailbox.length > 0 && mailbox.at(0)!.sequence <= sequence;
}
