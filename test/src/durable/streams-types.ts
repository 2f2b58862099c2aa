import type { ActorReference } from 'synod';
import { withRetry } from 'synod/actor';
import { createMachine, fromPromise, setup } from 'xstate';

// Compile-time tests: each marked line must be a type error, and everything else must compile.

const answer = fromPromise<void, unknown, { type: 'token'; text: string }>(async () => {});
const writer = setup({ actors: { answer: withRetry(answer) } }).createMachine({});
const chat = setup({
  types: { emitted: {} as { type: 'noted'; count: number } },
  actors: { writer, silent: fromPromise(async () => 1) },
}).createMachine({});
const undeclared = createMachine({});

export async function read(
  actor: ActorReference<typeof chat>,
  other: ActorReference<typeof undeclared>,
  unknown: ActorReference,
): Promise<void> {
  for await (const { offset, event, source, run } of actor.events({ after: undefined })) {
    [offset, source, run] satisfies [number, string | undefined, string];
    if (event.type === 'token') event.text satisfies string;
    else event.count satisfies number;
    // @ts-expect-error: only one of the events has a text.
    event.text;
  }
  for await (const { event } of other.events()) event.anything;
  for await (const { event } of unknown.events()) event.anything;
  // @ts-expect-error: an offset is a number.
  actor.events({ after: '3' });
}
