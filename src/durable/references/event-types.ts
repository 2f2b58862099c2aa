/* The types of event streams. Browsers use them too, so they depend only on XState. */
import type { AnyActorLogic, AnyEventObject, AnyStateMachine, EmittedFrom, EventObject } from 'xstate';

/** Options for `events`. */
export interface EventsOptions {
  /**
   * The offset of the last event that the reader already has. 0 requests all events that the actor has ever emitted. By
   * default, the stream starts with the oldest event that is still kept.
   */
  readonly after?: number | undefined;
  /** Makes the iterator throw `GivenUpError` when aborted. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called once, before the first event, which may take any time. A later reader that passes the argument as
   * `after` starts at the same position.
   */
  readonly onOpen?: ((after: number) => void) | undefined;
}

/** An event that an actor or one of its descendants has emitted. */
export interface StreamedEvent<Event = AnyEventObject> {
  /** One more than the offset of the actor's previous event. Pass it as `after` to resume. */
  readonly offset: number;
  readonly event: Event;
  /** The id of the child that has emitted the event, such as `answer` or `writer/answer`. Undefined for the actor itself. */
  readonly source: string | undefined;
  /** Identifies one execution of the source. It changes when a promise or a callback is retried or starts again. */
  readonly run: string;
}

/** Drops the type that XState assumes if logic declares no emitted events, because it would prevent narrowing. */
type Declared<Event> = Event extends EventObject ? (string extends Event['type'] ? never : Event) : never;

type ChildLogicOf<Logic> = Logic extends { provide(implementations: { actors?: infer Actors }): unknown }
  ? NonNullable<Actors[keyof Actors]>
  : never;

type DeclaredWithin<Logic, Depth extends readonly 0[]> = Depth['length'] extends 4
  ? never
  : Logic extends AnyActorLogic
    ? Declared<EmittedFrom<Logic>> | DeclaredWithin<ChildLogicOf<Logic>, [...Depth, 0]>
    : never;

/** The emitted events that a machine and the logic in its `setup({ actors })` declare, or any event if there are none. */
export type StreamedFrom<Machine extends AnyStateMachine> = [DeclaredWithin<Machine, []>] extends [never]
  ? AnyEventObject
  : DeclaredWithin<Machine, []>;
