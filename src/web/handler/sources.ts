/* The messages of the two streams of an actor. */
import { setImmediate } from 'node:timers/promises';
import type { AnyMachineSnapshot } from 'xstate';
import { BadOptionError, isSynodError, SynodError } from '../../../actors/support/errors.ts';
import type { ActorReference } from '../../actor-system/references/actor-reference.ts';
import { type Json, toPublicJson } from '../json.ts';
import type { PublicSnapshot } from '../protocol.ts';
import { messageOf, type Source } from './event-streams.ts';
import { Refusal } from './failures.ts';
import type { Settings } from './options.ts';

/** A client that falls further behind misses the oldest snapshots. */
const QUEUED_SNAPSHOTS_MAX = 16;

/** @param name What the value is, for the server's log. */
export function publicJsonOf(value: unknown, name: string): Json {
  return toPublicJson(
    value,
    (expected) => new BadOptionError(name, value, '', `${name}: expected ${expected}`),
  );
}

export function publicSnapshotOf(
  { machine }: ActorReference,
  snapshot: AnyMachineSnapshot,
  { view }: Settings,
): Json {
  const { value, status, tags } = snapshot;
  // An actor that has failed at its start has no context.
  const hasContext = status !== 'error' || Object.keys(snapshot.context ?? {}).length > 0;
  const select = hasContext && Object.hasOwn(view, machine) ? view[machine] : undefined;
  const context = select?.(snapshot) ?? {};
  const visible = { value, status, tags: [...tags], context } as PublicSnapshot;
  return publicJsonOf(visible, `the result of view.${machine}`);
}

export function snapshotsOf(actor: ActorReference, settings: Settings): Source {
  return async function* (signal) {
    const queue: AnyMachineSnapshot[] = [];
    let end: { readonly error?: unknown } | undefined;
    let wake = (): void => {};
    const finish = (reason: NonNullable<typeof end>): void => {
      end = reason;
      wake();
    };
    signal.addEventListener('abort', () => wake());
    const subscription = actor.subscribe({
      next(snapshot) {
        if (queue.push(snapshot) > QUEUED_SNAPSHOTS_MAX) queue.shift();
        wake();
      },
      error: (error) => finish({ error: isAboutActor(error) ? error : new Refusal('SYNOD_ACTOR_FAILED') }),
      // After a deletion, or when the system closes, the client's next request learns which it was.
      complete: () => finish({}),
    });
    try {
      let previous: string | undefined;
      while (!signal.aborted) {
        const snapshot = queue.shift();
        if (snapshot !== undefined) {
          const message = messageOf(publicSnapshotOf(actor, snapshot, settings));
          // A repetition would reveal that something private has changed.
          if (message !== previous) yield message;
          if (snapshot.status === 'done') return true;
          previous = message;
        } else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
        else if ('error' in end) throw end.error;
        else break;
      }
      return false;
    } finally {
      subscription.unsubscribe();
    }
  };
}

/** Returns whether a subscription's error says that the actor is unavailable. Any other is what its machine threw. */
function isAboutActor(error: unknown): boolean {
  return isSynodError(error) && ['SYNOD_NO_SUCH_ACTOR', 'SYNOD_ACTOR_UNREADABLE'].includes(error.code);
}

export function eventsOf(actor: ActorReference, after: number | undefined): Source {
  return async function* (signal) {
    let onOpen = (_after: number): void => {};
    const opened = new Promise<number>((resolve) => (onOpen = resolve));
    const events = actor.events({ after, signal, onOpen });
    const first = events.next();
    try {
      await Promise.race([opened, first]);
      // If there are events already, or the stream has ended, `first` settles without any I/O. Otherwise the client
      // needs the position, or it could not notice that it has missed events while it reconnected.
      if ((await Promise.race([first, setImmediate('idle')])) === 'idle')
        yield `event: position\n${messageOf({}, await opened)}`;
      // Unlike an unexpected error, this one makes the client stop reconnecting.
      const invalid = (expected: string): Error =>
        new SynodError('SYNOD_UNSUPPORTED', `an emitted event of ${actor.machine}: expected ${expected}`);
      for (let next = await first; !next.done; next = await events.next())
        yield messageOf(toPublicJson(next.value, invalid), next.value.offset);
      return true;
    } finally {
      void events.return();
    }
  };
}
