import type { AnyActorLogic, AnyEventObject, AnyStateMachine, EmittedFrom, EventObject } from 'xstate';
import type { Cancel } from '../../../actors/core/world.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { abortSignal, checkOptions, optionsOf, whole } from '../../../actors/support/options.ts';
import type { EventCursor } from '../../../machines/actor-system/messages/emitted-events.ts';
import type { ActorKey } from '../../../machines/actor-system/messages/operations.ts';
import { GivenUpError } from '../../errors.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { ActorEndedError, ActorFailedError, EventsGoneError, NoSuchActorError } from '../client/errors.ts';
import { describeActor } from '../client/outcomes.ts';

/** Options for `events`. */
export interface EventsOptions {
  /**
   * The offset of the last event that the reader already has. 0 requests all events that the actor has ever emitted. By
   * default, the stream starts with the oldest event that is still kept.
   */
  readonly after?: number | undefined;
  /** Makes the iterator throw `GivenUpError` when aborted. */
  readonly signal?: AbortSignal | undefined;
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

const OPTIONS = optionsOf<EventsOptions>({ after: whole(0), signal: abortSignal });

/** Implements `ActorReference.events`. */
export function streamEvents<Event>(
  client: ActorClient,
  key: ActorKey,
  options: EventsOptions | undefined,
): AsyncGenerator<StreamedEvent<Event>, void> {
  checkOptions(OPTIONS, options);
  const { after, signal } = options ?? {};
  const name = describeActor(key);
  let cancelRead: Cancel | undefined;
  let hasReturned = false;
  const interrupt = (): void => cancelRead?.();
  const checkSignal = (): void => {
    if (signal?.aborted)
      throw new GivenUpError(
        `reading the events of ${name}`,
        'its signal was aborted',
        'The actor is not affected',
      );
  };

  async function* generate(): AsyncGenerator<StreamedEvent<Event>, void> {
    let cursor: EventCursor = { after, writer: undefined };
    while (!hasReturned) {
      checkSignal();
      const read = client.readEvents(key, cursor);
      cancelRead = read.cancel;
      signal?.addEventListener('abort', interrupt);
      const page = await read.page.finally(() => signal?.removeEventListener('abort', interrupt));
      if (page === undefined) continue;
      if (page.kind !== 'events') throw errorOf(page.kind, name, cursor);
      let offset = page.next.after - page.events.length;
      for (const { data, source, run } of page.events) {
        checkSignal();
        yield { offset: ++offset, event: client.unpack(data) as Event, source: source ?? undefined, run };
      }
      if (page.status === 'error') throw new ActorFailedError(name, client.unpack(page.error));
      if (page.status === 'done') return;
      cursor = page.next;
    }
  }

  const generator = generate();
  const finish = generator.return.bind(generator);
  // A generator would otherwise return only after its pending `next`, which may wait forever.
  generator.return = (value) => {
    hasReturned = true;
    interrupt();
    return finish(value);
  };
  return generator;
}

function errorOf(kind: 'gone' | 'absent' | 'disabled', name: string, { after, writer }: EventCursor): Error {
  if (kind === 'gone') return new EventsGoneError(name, after!);
  if (kind === 'absent')
    return writer === undefined ? new NoSuchActorError(name) : new ActorEndedError(name, true);
  return new SynodError(
    'SYNOD_UNSUPPORTED',
    `the system that runs ${name} keeps no emitted events. Create it with the option \`emitted: { eventsMax }\``,
  );
}
