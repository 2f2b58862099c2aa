import type { ReadyToStop } from '../../../../actors/core/program.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { Handover } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors } from './executors.ts';

/** The longest time for which callers wait for the promises of other actors. */
export const CALLERS_WAIT_MS_MAX = 1000;

/**
 * Settling ends this long before promises are aborted, so that short promises can finish even if a slow one never
 * does. Callers wait as long after the abort for an executor that is blocked or unreachable.
 */
export function marginOf(graceMs: number): number {
  return Math.min(0.05 * graceMs, 500);
}

interface DrainOptions {
  readonly executors: Executors;
  readonly clock: ShardClock;
  readonly graceMs: number;
  /** Extends the settling. */
  readonly drainMs?: number;
  /** Whether callers on other hosts may depend on the actors. If not, the drain skips settling. */
  readonly hasCallers: boolean;
  readonly handover?: Handover | undefined;
  /** Decides when `stopping` begins. By default, it begins as soon as the executors have settled. */
  readonly ready?: ReadyToStop | undefined;
  /** Called for each executor that has not stopped its actors in time. */
  readonly gaveUp?: (link: ExecutorLink) => void;
  /** Called when the executors have reported their last results, or callers have waited too long for that. */
  readonly done?: () => void;
}

/**
 * Stops the actors of some executors, and gives their promises half of the grace period. The rest is for cleanups. If the
 * handover allows it, the attempts of steps are not awaited, and outlive their actors.
 *
 * 1. `settling`: the actors serve calls, but start no further attempt, until the promises that were running have finished.
 * 2. `stopping`: the executors finish their queued tasks, and stop each actor once it has no running promise.
 *    Callers wait during this phase, in which the shard's statechart is in `draining`.
 *
 * The `draining` phase of a process (`Departure`) comes before both, and serves all calls.
 */
export class Drain {
  readonly #options: DrainOptions;
  #abortAtMs: number;
  readonly #marginMs: number;
  readonly #running: Set<ExecutorLink>;
  readonly #unsettled = new Set<ExecutorLink>();
  #phase: 'settling' | 'stopping' | 'done' = 'settling';
  #cancelLimit: Cancel | undefined;

  constructor(links: Iterable<ExecutorLink>, options: DrainOptions) {
    const { clock, graceMs, drainMs = 0 } = options;
    this.#options = options;
    this.#abortAtMs = clock.now() + drainMs + graceMs / 2;
    this.#marginMs = marginOf(graceMs);
    this.#running = new Set(links);
    if (options.hasCallers) this.#settle();
    else this.#stop();
  }

  get isSettling(): boolean {
    return this.#phase === 'settling';
  }

  noteSettled(link: ExecutorLink): void {
    if (this.#unsettled.delete(link) && this.#unsettled.size === 0) this.#noteReady();
  }

  /** Handles an executor that has stopped its actors, or is gone. */
  noteDrained(link: ExecutorLink): void {
    this.#running.delete(link);
    this.noteSettled(link);
    if (this.#phase === 'stopping' && this.#running.size === 0) this.#finish();
  }

  /** Sets the time limit of the current phase, which can only become earlier. Call it when the handover has changed. */
  updateLimit(abortAtMs: number = this.#options.handover?.abortAtMs ?? this.#abortAtMs): void {
    const { handover, hasCallers } = this.#options;
    if (this.#unsettled.size > 0) {
      this.#abortAtMs = Math.min(this.#abortAtMs, abortAtMs);
      this.#limit(this.#abortAtMs - this.#marginMs, () => this.#noteReady());
    } else if (this.#phase === 'stopping' && hasCallers) {
      // A step may block its executor for a while, and would run twice without that executor's report.
      const patienceMs = this.#detaches ? handover!.patienceMs() : this.#marginMs;
      this.#limit(this.#abortAtMs + patienceMs, () => this.#finish());
    } else if (this.#phase === 'stopping') {
      // The host ends this drain, and a late result is still stored until then.
      this.#limit(this.#abortAtMs + this.#options.graceMs / 4, () => this.#giveUp());
    }
  }

  #giveUp(): void {
    for (const link of this.#running) this.#options.gaveUp?.(link);
  }

  get #detaches(): boolean {
    return this.#options.handover?.mayDetach() === true;
  }

  #settle(): void {
    for (const link of this.#running) {
      this.#options.executors.hold(link);
      // An executor whose link is paused has just started, and runs no actors.
      if (!link.isPaused) this.#unsettled.add(link);
    }
    for (const link of this.#unsettled) link.tasks.push({ kind: 'settle', detaches: this.#detaches });
    if (this.#unsettled.size > 0) this.updateLimit();
    else this.#noteReady();
  }

  #noteReady(): void {
    const { ready = (stop) => stop() } = this.#options;
    this.#unsettled.clear();
    this.#cancelLimit?.();
    ready(() => this.#stop());
  }

  #stop(): void {
    const { executors, clock, hasCallers } = this.#options;
    this.#phase = 'stopping';
    // Another program may have had a longer grace period.
    const leftMs = Math.min(this.#msUntil(this.#abortAtMs), this.#options.graceMs / 2);
    this.#abortAtMs = clock.now() + Math.max(leftMs, this.#marginMs);
    const withinMs = Math.min(
      this.#msUntil(this.#abortAtMs),
      hasCallers ? CALLERS_WAIT_MS_MAX : Number.POSITIVE_INFINITY,
    );
    for (const link of this.#running) executors.drain(link, withinMs, this.#detaches);
    if (this.#running.size === 0) this.#finish();
    else this.updateLimit();
  }

  #finish(): void {
    this.#giveUp();
    this.#phase = 'done';
    this.#cancelLimit?.();
    this.#options.done?.();
  }

  #limit(atMs: number, run: () => void): void {
    this.#cancelLimit?.();
    if (Number.isFinite(atMs)) this.#cancelLimit = this.#options.clock.after(this.#msUntil(atMs), run);
  }

  #msUntil(atMs: number): number {
    return Math.max(0, atMs - this.#options.clock.now());
  }
}
