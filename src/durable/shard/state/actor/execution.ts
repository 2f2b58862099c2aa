import type { WorkerEnd } from '../../../../../actors/core/worker.ts';
import { type Crashes, crashesMaxOf, withCrash } from '../crash-counts.ts';

/**
 * What the shard knows about the activations of one actor. None of it belongs to a lifecycle state: an activation
 * stays open while its actor backs off, and in an in-memory shard also while the actor is failed or paused.
 */
export class Execution {
  /** The number of the open activation. */
  activation: number | undefined;
  /** Whether the open activation was instructed to start no attempts, and whether it has responded. */
  pause: 'requested' | 'confirmed' | undefined;
  /** Whether the open activation has sent the report `serviceHeld`. */
  hasHeldService = false;
  /** Whether the last reported state had running promises. Known only for a statechart, or after a load on probation. */
  hasPromises = false;
  /** Whether the next activation must save each step. See `Load.savesEachStep`. */
  savesEachStep = false;
  #crashes: Crashes | undefined;

  /** Opens an activation, which replaces any open one. */
  open(activation: number): void {
    this.close();
    this.activation = activation;
    this.savesEachStep = false;
  }

  close(): void {
    this.activation = undefined;
    this.pause = undefined;
    this.hasHeldService = false;
  }

  /** Forgets what a later actor with the same id must not inherit. */
  noteRemoved(): void {
    this.hasPromises = false;
    this.savesEachStep = false;
    this.forgetCrashes();
  }

  requestPause(): void {
    this.pause = 'requested';
  }

  confirmPause(): void {
    this.pause = 'confirmed';
  }

  resume(): void {
    this.pause = undefined;
  }

  noteServiceHeld(): void {
    this.hasHeldService = true;
  }

  notePromises(hasPromises: boolean): void {
    this.hasPromises = hasPromises;
  }

  /** Handles the report `interrupted`. */
  noteInterrupted(): void {
    this.savesEachStep = true;
  }

  /** Counts a crash in the actor's asynchronous code, here or on a borrower. Returns whether the code must not run again. */
  countCrash(reason: WorkerEnd['reason'], nowMs: number): boolean {
    this.#crashes = withCrash(this.#crashes, nowMs);
    return this.#crashes.count >= crashesMaxOf(reason);
  }

  forgetCrashes(): void {
    this.#crashes = undefined;
  }
}
