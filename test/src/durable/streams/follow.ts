import type { ActorReference, EventsOptions, StreamedEvent } from '../../../../src/index.ts';
import type { chat } from './machines.ts';

export type Chat = ActorReference<typeof chat>;

/** Reads a stream in the background. `end` is `done`, or the code of the error. */
export function follow(actor: Chat, options?: EventsOptions) {
  const reader = { items: [] as StreamedEvent[], lines: [] as string[], end: undefined as unknown };
  void (async () => {
    for await (const item of actor.events(options)) {
      const { offset, source = 'root', event } = item;
      reader.items.push(item);
      reader.lines.push(`${offset} ${source} ${event.type === 'token' ? event.text : event.type}`);
    }
  })().then(
    () => Object.assign(reader, { end: 'done' }),
    (error) => Object.assign(reader, { end: error.code }),
  );
  return reader;
}
