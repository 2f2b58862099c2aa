import { ALWAYS_DUE } from '../../data/actor-record.ts';
import type { ResolvedSettings } from '../../settings.ts';
import type { Loads } from '../activations/loads.ts';
import type { ShardClock } from '../clock.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { WakeUps } from './wake-ups.ts';

/** The fraction of `inMemoryMax` to free when the limit is exceeded. */
const FREED_FRACTION = 0.1;
const SWEEP_MS_MIN = 100;
/** As fractions of `inMemoryMax`: how many actors are not worth a commit to evict, and how many waiters stay loaded. */
const KEPT = { actors: 0.01, waiters: 0.05 };
/** Roughly what a loaded waiter needs, and one of which only the record is in memory, without its snapshot. */
const LOADED_BYTES = 24 * 1024;
const RECORD_BYTES = 2 * 1024;
/** How often a shard that is in use looks for actors that it no longer needs. */
const SPARE_CHECK_MS = 200;
/** While a queue is long, it also looks whenever this fraction of its capacity has been added. */
const SPARE_CHECK_GROWTH = 0.02;

interface EvictionOptions {
  readonly directory: Directory;
  readonly loads: Loads;
  readonly runner: Runner;
  readonly limiter: Limiter;
  readonly wakeUps: WakeUps;
  readonly records: ActorRecords;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly settings: Pick<ResolvedSettings, 'idleMs' | 'inMemoryMax'>;
}

/**
 * Evicts durable actors from memory after they have been idle for between one and two times `idleMs`, or
 * earlier if `inMemoryMax` is exceeded or if they are unlikely to be needed soon.
 */
export class Eviction {
  readonly #options: EvictionOptions;
  #isSweepScheduled = false;
  #isSweepDue = false;
  /** Whether an eviction is waiting for the actors' records to become durable. */
  #isEvicting = false;
  /** The lowest number of actors in memory since the last search for spare ones. */
  #lowestSize = 0;
  #spareCheck: 'scheduled' | 'due' | undefined;

  constructor(options: EvictionOptions) {
    this.#options = options;
    options.directory.capacity = options.settings.inMemoryMax;
  }

  /** Schedules the next sweep and starts an eviction if one is due. Called on every turn. */
  check(): void {
    const { settings, directory, transaction, clock } = this.#options;
    if (directory.size === 0) return;
    if (!this.#isSweepScheduled && !(this.#isSweepDue && this.#isPinned())) {
      this.#isSweepScheduled = true;
      clock.after(Math.max(settings.idleMs, SWEEP_MS_MIN), () => {
        this.#isSweepScheduled = false;
        this.#isSweepDue = true;
      });
    }
    if (this.#isEvicting) return;
    let candidates = this.#isSweepDue ? this.#sweep() : [];
    if (candidates.length === 0 && directory.isFull) candidates = this.#oldest();
    if (candidates.length === 0) candidates = this.#spare();
    if (candidates.length === 0) return;
    this.#isEvicting = true;
    transaction.afterDurable(() => this.#evict(candidates));
  }

  /** Whether no sweep can evict anything until another turn has changed an actor. */
  #isPinned(): boolean {
    for (const actor of this.#options.directory.all)
      if (actor.usage.isUsed || (!wouldChange(actor) && this.#isIdle(actor))) return false;
    return true;
  }

  #sweep(): ManagedActor[] {
    const unused: ManagedActor[] = [];
    this.#isSweepDue = false;
    this.#options.directory.capacity = this.#options.settings.inMemoryMax;
    for (const actor of this.#options.directory.all) {
      if (!actor.usage.isUsed && !wouldChange(actor) && this.#isIdle(actor)) unused.push(actor);
      actor.usage.markUnused();
    }
    return unused;
  }

  #oldest(): ManagedActor[] {
    const { directory, loads, clock, settings } = this.#options;
    const excess = directory.size - settings.inMemoryMax * (1 - FREED_FRACTION);
    const oldest: ManagedActor[] = [];
    for (const isLastResort of [false, true])
      for (const actor of directory.all) {
        if (oldest.length >= excess) break;
        if (wouldChange(actor) !== isLastResort || !this.#isIdle(actor)) continue;
        actor.usage.markUnused();
        oldest.push(actor);
      }
    // If too few actors are idle, the next attempt waits until there are more of them, or until the next sweep.
    const pinned = directory.size - oldest.length - loads.count;
    directory.capacity = Math.max(settings.inMemoryMax, Math.ceil(pinned * (1 + FREED_FRACTION)));
    if (!directory.isFull) clock.requestTurn();
    return oldest;
  }

  /** Returns the actors that have ended, that wait far back in a queue, or that have done what they were woken for. */
  #spare(): ManagedActor[] {
    const { directory, limiter, settings, clock } = this.#options;
    let waitersLeft = Math.floor(KEPT.waiters * settings.inMemoryMax);
    this.#lowestSize = Math.min(this.#lowestSize, directory.size);
    const hasGrown = directory.size - this.#lowestSize > SPARE_CHECK_GROWTH * directory.capacity;
    if (this.#spareCheck === 'due') {
      this.#spareCheck = undefined;
    } else if (!hasGrown || limiter.claimantCount <= waitersLeft) {
      if (directory.size > KEPT.actors * settings.inMemoryMax) this.#scheduleSpareCheck();
      return [];
    }
    this.#lowestSize = directory.size;
    const nowMs = clock.now();
    const soonMs = clock.timeMs() + settings.idleMs;
    const isSpare = (actor: ManagedActor): boolean => {
      if (actor.state === 'evicted' && actor.claimsNote !== undefined) {
        waitersLeft -= Math.min(1, (RECORD_BYTES + actor.record!.snapshot!.byteLength) / LOADED_BYTES);
        return waitersLeft < 0;
      }
      if (actor.state === 'running') {
        if (limiter.claimantCount > 0 && limiter.hasClaims(actor.key)) return waitersLeft-- <= 0;
        return !actor.usage.wasAddressed && (actor.record!.dueMs ?? soonMs) >= soonMs;
      }
      if (actor.state !== 'done' && actor.state !== 'failed' && actor.state !== 'absent') return false;
      if (actor.usage.isBackgroundAt(nowMs)) return true;
      // Its caller is likely to read the result, which would load the actor again.
      this.#scheduleSpareCheck();
      return false;
    };
    const spare = [...directory.all].filter(
      (actor) => isSpare(actor) && !wouldChange(actor) && this.#isIdle(actor),
    );
    for (const actor of spare) actor.usage.markUnused();
    return spare;
  }

  #scheduleSpareCheck(): void {
    if (this.#spareCheck !== undefined) return;
    this.#spareCheck = 'scheduled';
    this.#options.clock.after(SPARE_CHECK_MS, () => {
      this.#spareCheck = 'due';
    });
  }

  #evict(actors: readonly ManagedActor[]): void {
    const { directory, runner, limiter, wakeUps, records } = this.#options;
    this.#isEvicting = false;
    records.settle();
    for (const actor of actors) {
      if (actor.usage.isUsed || !this.#isIdle(actor)) continue;
      if (actor.state === 'running') runner.change(actor, 'evict');
      directory.forget(actor);
      if (limiter.park(actor, (key) => wakeUps.noteInterrupted(key))) continue;
      // Waking an unreadable actor would be futile. Its due time stays in the journal for the next run.
      if (actor.record?.dueMs !== undefined && actor.state !== 'unreadable')
        wakeUps.noteEvicted(actor.key, actor.record.dueMs);
    }
  }

  #isIdle(actor: ManagedActor): boolean {
    return isIdle(actor) && !this.#options.limiter.isHeldBy(actor);
  }
}

/** Such an actor has caused a warning. It stays in memory for as long as `inMemoryMax` allows. */
function wouldChange({ phase }: ManagedActor): boolean {
  return phase.state === 'running' && phase.hasLosses;
}

function isIdle({ state, mailbox, record, isPaused }: ManagedActor): boolean {
  if (mailbox.length + mailbox.heldInputs > 0 || mailbox.isUnparking) return false;
  if (state === 'loading' || state === 'backingOff') return false;
  // A paused actor leaves its executor by itself, as soon as that loses nothing.
  if (state === 'running' && isPaused) return false;
  return state === 'unreadable' || record?.dueMs !== ALWAYS_DUE;
}
