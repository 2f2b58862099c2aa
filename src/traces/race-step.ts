import type { StateValue } from 'xstate';

/** The state of an actor after a step of a race test. */
export interface RaceActor {
  /** As `machine/id`. */
  readonly actor: string;
  /** The name of its chart. Absent for a durable function, whose `context` lists its steps. */
  readonly chart?: string;
  /** The status of its snapshot, or `deleted`. */
  readonly status: string;
  readonly value?: StateValue;
  readonly context?: unknown;
  /** Each transition that it took, as the id of a state and an index into the transitions of that state. */
  readonly taken: readonly (readonly [source: string, index: number])[];
}

/** The arrival of one input in a run of `testRaces`. Such a trace has no other events. */
export interface RaceStepEvent {
  readonly event: 'step';
  /** For example, `call`, `timer` or `crash`. */
  readonly kind: string;
  /** A caller, an actor or the services. Equal to `to` if nothing travels, as for a timer. */
  readonly from: string;
  /** Empty for a crash, which concerns all actors. */
  readonly to: string;
  /** The text on the arrow. */
  readonly label: string;
  /** The same as a sentence. */
  readonly text: string;
  /** The number of the step during which the input was sent, or 0 if that was before the first step. */
  readonly cause: number;
  /** Whether the report of the failure marks the input. */
  readonly isMarked: boolean;
  /** Whether the input was still on its way when the run ended. */
  readonly isPending: boolean;
  /** The actors that the step changed. */
  readonly actors: readonly RaceActor[];
}
