import type { ShardClock } from '../clock.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Suspects } from './suspects.ts';
import { POLL_MS, type Trial } from './trial.ts';
import type { TrialLocks } from './trial-locks.ts';

interface BatchesOptions {
  readonly suspects: Suspects;
  readonly locks: TrialLocks;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** The number of narrowed trials that may run together. */
  readonly narrowedMax: number;
  readonly end: (trial: Trial) => void;
}

/**
 * Runs trials together. Those of one turn share the commit of their markers, and wait for no earlier batch. A death
 * under such markers proves nothing against one actor, but narrows the search down to them.
 */
export class Batches {
  readonly #options: BatchesOptions;
  readonly #queued = new Map<ManagedActor, Trial>();
  /** The queued trials of actors whose batch has died. */
  readonly #narrowed = new Map<ManagedActor, Trial>();
  /** By the name of the actor, which has one marker. */
  readonly #marked = new Map<string, { readonly trial: Trial; readonly isNarrowed: boolean }>();
  /** The number of batches so far, and its value when the shard last began to leave the lock. */
  #count = 0;
  #releasedCount = 0;
  #isPolling = false;

  constructor(options: BatchesOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#queued.size + this.#narrowed.size + this.#marked.size === 0;
  }

  trialOf(actor: ManagedActor): Trial | undefined {
    const waiting = this.#queued.get(actor) ?? this.#narrowed.get(actor);
    if (waiting?.isPending()) return waiting;
    const trial = this.#marked.get(actor.name)?.trial;
    return trial?.actor === actor ? trial : undefined;
  }

  add(trial: Trial, isNarrowed: boolean): void {
    (isNarrowed ? this.#narrowed : this.#queued).set(trial.actor, trial);
  }

  /** Removes the trial of an actor unless it has a marker. */
  delete(actor: ManagedActor): void {
    this.#queued.delete(actor);
    this.#narrowed.delete(actor);
  }

  /** Drops the marked trials whose process has died, so that they do not count as survived. */
  abandon(hasDied: (actor: ManagedActor) => boolean): void {
    for (const [name, { trial }] of this.#marked) if (hasDied(trial.actor)) this.#marked.delete(name);
  }

  /** Ends the trials whose results have arrived, and begins a batch if possible. */
  advance(isServing: boolean): void {
    const { locks, transaction, narrowedMax, end } = this.#options;
    let room = narrowedMax;
    for (const [name, { trial, isNarrowed }] of this.#marked) {
      if (trial.isPending()) {
        room -= Number(isNarrowed);
        continue;
      }
      this.#marked.delete(name);
      end(trial);
    }
    const isWanted = isServing && (this.#queued.size > 0 || (room > 0 && this.#narrowed.size > 0));
    const mayBegin = isWanted && locks.share();
    locks.setWaiting(isWanted && !mayBegin);
    if (mayBegin) this.#begin(room);
    else if (isWanted) this.#poll();
    if (this.#marked.size > 0 || this.#releasedCount === this.#count) return;
    const count = this.#count;
    this.#releasedCount = count;
    // A suspect must not start before the markers of the others are durably gone.
    transaction.afterDurable(() => count === this.#count && locks.unshare());
  }

  #begin(room: number): void {
    this.#count += 1;
    const batch = [...this.#mark(this.#queued, this.#queued.size), ...this.#mark(this.#narrowed, room)];
    if (batch.length === 0) return;
    this.#options.transaction.afterDurable(() => {
      for (const trial of batch) {
        trial.isStarted = true;
        if (trial.isPending()) trial.start();
      }
    });
  }

  #mark(trials: Map<ManagedActor, Trial>, countMax: number): Trial[] {
    const { suspects, clock } = this.#options;
    const marked: Trial[] = [];
    for (const [actor, trial] of trials) {
      if (marked.length >= countMax) break;
      if (this.#marked.has(actor.name)) continue;
      trials.delete(actor);
      if (!trial.isPending()) continue;
      marked.push(trial);
      this.#marked.set(actor.name, { trial, isNarrowed: trials === this.#narrowed });
      suspects.update(actor, { marked: trial.sequence, markedMs: clock.now(), isBatch: true });
    }
    return marked;
  }

  #poll(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#options.clock.after(POLL_MS, () => {
      this.#isPolling = false;
    });
  }
}
