import type { AnyActorRef, EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';

/** The services that a durable function needs, which differ between an actor system and plain XState. */
export interface StepsHost {
  /** Set if an operator's retry has loaded the actor. */
  readonly retry: { readonly isSkipping: boolean } | undefined;
  timeMs(actor: AnyActorRef): number;
  /**
   * Returns a value in the form that it would have after a restart.
   * @param step The step that has just returned the value, which must be fit for storing.
   */
  copy(value: unknown, step?: string): unknown;
  /** Calls `run` once all promise jobs have run. In an actor system, that is still part of the current step. */
  afterJobs(run: () => void): void;
  /** Returns the name after which the limits of the function's steps are named. */
  nameOf(actor: AnyActorRef): string;
  deadLetter(actor: AnyActorRef, event: EventObject, reason: DeadLetterReason): void;
  /** Reports why the function cannot continue from its stored steps. Returns false if the host cannot refuse a load. */
  refuse(error: SynodError): boolean;
  /** Reports how a restored function differs from its stored steps. `isUndecided`: only a new step can show if it fits. */
  noteChange(change: string, isUndecided: boolean): void;
}
