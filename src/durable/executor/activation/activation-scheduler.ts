import type { Alarm, Clock } from '../../../../actors/core/world.ts';

/** Decides when the work of an activation runs. The executor provides it. */
export interface ActivationScheduler {
  readonly clock: Pick<Clock, 'now'>;
  readonly timeMs: () => number;
  readonly alarm: Alarm;
  /** Returns whether an activation must start no further attempt without a permit. */
  holdsAttempts(activation: number): boolean;
  /** Lets a close or a move wait for the promise that an action has returned. */
  noteAction(activation: number, promise: Promise<unknown>): void;
  /** Runs code that strands the actor, instead of failing it, if the code hangs or crashes the thread. */
  adapt<Result>(activation: number, run: () => Result): Result;
  /** Calls `Activation.save` after a delay, and after the tasks that have arrived by then. */
  saveLater(activation: { readonly number: number; readonly isOver: boolean }, delayMs: number): void;
}
