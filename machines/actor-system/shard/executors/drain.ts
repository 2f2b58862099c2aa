import type { ReadyToStop } from '../../../../actors/core/program.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors } from './executors.ts';

/** Callers wait for promises only if the previous ones have finished within this time. */
const SHORT_MS = 1000;
/**
 * Settling ends this long before promises are aborted, so that short promises can finish even if a slow one never
 * does. Callers wait as long after the abort for an executor that is blocked or unreachable.
 */
const MARGIN = { partOfGrace: 0.05, msMax: 500 };

interface DrainOptions {
  readonly executors: Executors;
  readonly clock: ShardClock;
  readonly graceMs: number;
  /** Whether callers on other hosts may depend on the actors. If not, the drain skips settling. */
  readonly hasCallers: boolean;
  /** Decides when `stopping` begins. By default, it begins as soon as the executors have settled. */
  readonly ready?: ReadyToStop | undefined;
  /** Called when the executors have reported their last results, or callers have waited too long for that. */
  readonly done?: () => void;
}

/**
 * Stops the actors of some executors, and gives their promises half of the grace period. The rest is for cleanups.
 *
 * 1. `settling`: the actors work as usual. Each round lasts until the promises that were running at its start have
 *    finished, and a short round ends this phase.
 * 2. `stopping`: the executors finish their queued tasks, and stop each actor once it has no running promise.
 *    Callers wait during this phase.
 */
export class Drain {
  readonly #options: DrainOptions;
  #abortAtMs: number;
  readonly #marginMs: number;
  readonly #running: Set<ExecutorLink>;
  readonly #unsettled = new Set<ExecutorLink>();
  #roundStartMs = 0;
  #phase: 'settling' | 'stopping' | 'done' = 'settling';
  #cancelLimit: Cancel | undefined;

  constructor(links: Iterable<ExecutorLink>, options: DrainOptions) {
    this.#options = options;
    this.#abortAtMs = options.clock.now() + options.graceMs / 2;
    this.#marginMs = Math.min(MARGIN.partOfGrace * options.graceMs, MARGIN.msMax);
    this.#running = new Set(links);
    if (options.hasCallers) this.#settle();
    else this.#stop();
  }

  get isSettling(): boolean {
    return this.#phase === 'settling';
  }

  noteSettled(link: ExecutorLink): void {
    if (!this.#unsettled.delete(link) || this.#unsettled.size > 0) return;
    if (this.#options.clock.now() - this.#roundStartMs > SHORT_MS) this.#settle();
    else this.#noteReady();
  }

  /** Handles an executor that has stopped its actors, or is gone. */
  noteDrained(link: ExecutorLink): void {
    this.#running.delete(link);
    this.noteSettled(link);
    if (this.#phase === 'stopping' && this.#running.size === 0) this.#finish();
  }

  #settle(): void {
    this.#roundStartMs = this.#options.clock.now();
    // An executor whose link is paused has just started, and runs no actors.
    for (const link of this.#running) if (!link.isPaused) this.#unsettled.add(link);
    for (const link of this.#unsettled) link.tasks.push({ kind: 'settle' });
    if (this.#unsettled.size > 0) this.#limit(this.#abortAtMs - this.#marginMs, () => this.#noteReady());
    else this.#noteReady();
  }

  #noteReady(): void {
    const { ready = (stop) => stop() } = this.#options;
    this.#unsettled.clear();
    this.#cancelLimit?.();
    ready(() => this.#stop());
  }

  #stop(): void {
    this.#phase = 'stopping';
    // Another program may have had a longer grace period.
    this.#abortAtMs = Math.max(this.#abortAtMs, this.#options.clock.now() + this.#marginMs);
    for (const link of this.#running) this.#options.executors.drain(link, this.#msUntil(this.#abortAtMs));
    if (this.#running.size === 0) this.#finish();
    else if (this.#options.hasCallers) this.#limit(this.#abortAtMs + this.#marginMs, () => this.#finish());
  }

  #finish(): void {
    this.#phase = 'done';
    this.#cancelLimit?.();
    this.#options.done?.();
  }

  #limit(atMs: number, run: () => void): void {
    this.#cancelLimit?.();
    this.#cancelLimit = this.#options.clock.after(this.#msUntil(atMs), run);
  }

  #msUntil(atMs: number): number {
    return Math.max(0, atMs - this.#options.clock.now());
  }
}
