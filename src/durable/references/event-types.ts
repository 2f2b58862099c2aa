/* The types of event streams. Browsers use them too, so they depend only on XState. */
import type { AnyActorLogic, AnyEventObject, AnyStateMachine, EmittedFrom, EventObject } from 'xstate';

/**
 * Options for `events`.
 *
 * Reading does not load the actor into memory, and a slow reader delays nothing else. Each system allows 65,536 waiting
 * readers for each shard, and a further reader gets `SYNOD_OVERLOADED`. If the system option `emitted` is off, a reader gets
 * `SYNOD_UNSUPPORTED`.
 */
export interface EventsOptions {
  /**
   * The offset of the last event that the reader already has. 0 requests all events that the actor has ever emitted. By
   * default, the stream starts with the oldest event that is still kept.
   *
   * If `emitted` was off for a while, 0 requests the events since it was last turned on. An unknown offset causes
   * `SYNOD_EVENTS_GONE`, and so does the offset of an event that a restore has undone.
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

/**
 * An event that an actor or one of its descendants has emitted.
 *
 * Synod writes the events of a promise in batches, up to 50 ms apart. It ignores those that a promise emits after it has
 * ended or was aborted.
 */
export interface StreamedEvent<Event = AnyEventObject> {
  /**
   * One more than the offset of the actor's previous event. Pass it as `after` to resume.
   *
   * The first offset can be above 1, because Synod skips the offsets that deleted actors have used. Offsets continue when a
   * failed actor is retried. After a restore, the restored events keep their offsets, and new events get far higher ones.
   */
  readonly offset: number;
  readonly event: Event;
  /** The id of the child that has emitted the event, such as `answer` or `writer/answer`. Undefined for the actor itself. */
  readonly source: string | undefined;
  /**
   * Identifies one execution of the source. It changes when a promise or a callback is retried or starts again.
   *
   * If a machine emits the event, it stays the same.
   */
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
