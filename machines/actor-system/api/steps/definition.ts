import type { AnyActorRef, EventObject } from 'xstate';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { StepName, Steps, StepsImplementations } from './types.ts';

/** A durable function, and what `provide` has supplied for it. */
export interface StepsDefinition extends StepsImplementations {
  readonly run: (steps: Steps) => unknown;
}

/** All copies of this module share the symbol, because a TypeScript loader can give user machines a separate copy. */
export const DEFINITION: unique symbol = Symbol.for('synod.steps');

/** Returns undefined for any logic that `fromSteps` has not created. */
export function functionOf(logic: unknown): StepsDefinition | undefined {
  return (logic as { readonly [DEFINITION]?: StepsDefinition } | undefined)?.[DEFINITION];
}

/** The event with which an actor applies what its function has asked for. It is never stored. */
export const ADVANCE: EventObject = { type: 'synod.steps.advance' };

/** The services that a durable function needs, which differ between an actor system and plain XState. */
export interface StepsHost {
  timeMs(actor: AnyActorRef): number;
  /** Returns a value in the form that it would have after a restart. */
  copy(value: unknown): unknown;
  /** Calls `run` once all promise jobs have run. In an actor system, that is still part of the current step. */
  afterJobs(run: () => void): void;
  /** Returns the name after which the limits of the function's steps are named. */
  nameOf(actor: AnyActorRef): string;
  deadLetter(actor: AnyActorRef, event: EventObject, reason: DeadLetterReason): void;
  /** Reports that the stored steps do not fit the function. Returns false if the actor cannot be stranded. */
  strand(error: Error): boolean;
  /** Reports how a restored function differs from its stored steps. `isUndecided`: only a new step can show if it fits. */
  noteChange(change: string, isUndecided: boolean): void;
  /** Reports that the function has thrown, and that a retry cannot repeat its failed step because of a later one. */
  noteUnrepeatable(failed: StepName, later: StepName): void;
}

/** Returns the name of a step with its id and number, as in `charge`, `ship:book` or `poll#3`. */
export function labelOf({ name, id, number }: Omit<StepName, 'kind'>): string {
  return `${name}${id === undefined ? '' : `:${id}`}${number === undefined ? '' : `#${number}`}`;
}
