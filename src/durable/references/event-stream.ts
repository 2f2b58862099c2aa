import type { Cancel } from '../../../actors/core/world.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { abortSignal, callback, checkOptions, optionsOf, whole } from '../../../actors/support/options.ts';
import { GivenUpError } from '../../errors.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { ActorEndedError, ActorFailedError, EventsGoneError, NoSuchActorError } from '../client/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { EventCursor } from '../messages/emitted-events.ts';
import type { EventsOptions, StreamedEvent } from './event-types.ts';

const OPTIONS = optionsOf<EventsOptions>({ after: whole(0), signal: abortSignal, onOpen: callback });

/** Implements `ActorReference.events`. */
export function streamEvents<Event>(
  client: ActorClient,
  key: ActorKey,
  options: EventsOptions | undefined,
): AsyncGenerator<StreamedEvent<Event>, void> {
  checkOptions(OPTIONS, options);
  const { after, signal, onOpen } = options ?? {};
  const name = describeActor(key);
  let cancelRead: Cancel | undefined;
  let hasEnded = false;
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
    while (!hasEnded) {
      checkSignal();
      const read = client.readEvents(key, cursor);
      cancelRead = read.cancel;
      signal?.addEventListener('abort', interrupt);
      const page = await read.page.finally(() => signal?.removeEventListener('abort', interrupt));
      if (page === undefined) continue;
      if (page.kind !== 'events') throw errorOf(page.kind, name, cursor);
      let offset = page.next.after - page.events.length;
      if (cursor.writer === undefined) onOpen?.(offset);
      for (const { data, source, emitterId: run } of page.events) {
        checkSignal();
        yield { offset: ++offset, event: client.unpack(data) as Event, source: source ?? undefined, run };
      }
      if (page.status === 'error') throw new ActorFailedError(name, client.unpack(page.error));
      if (page.status === 'done') return;
      cursor = page.next;
    }
  }

  const generator = generate();
  // A generator queues both methods behind its pending `next`, which may wait forever.
  for (const method of ['return', 'throw'] as const) {
    const finish = generator[method].bind(generator);
    generator[method] = (value: never) => {
      hasEnded = true;
      interrupt();
      return finish(value);
    };
  }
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
