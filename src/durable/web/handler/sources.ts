/* The messages of the two streams of an actor. */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { AnyMachineSnapshot } from 'xstate';
import { BadOptionError, isSynodError, SynodError } from '../../../../actors/support/errors.ts';
import type { ActorReference } from '../../references/actor-reference.ts';
import { type Json, toPublicJson } from '../json.ts';
import type { PublicSnapshot } from '../protocol.ts';
import { dataOf, type Message, positionAt } from './event-streams.ts';
import { isAbout, Refusal } from './failures.ts';
import type { Settings } from './options.ts';

/** A client that falls further behind misses the oldest snapshots. */
const QUEUED_SNAPSHOTS_MAX = 16;
const ID_BYTES = 12;

/**
 * Yields the messages of a stream, and returns true if the actor has finished. A source ends soon after its signal is
 * aborted.
 */
export type Source = (signal: AbortSignal) => AsyncGenerator<Message, boolean>;

/** @param name What the value is, for the server's log. */
export function publicJsonOf(value: unknown, name: string): Json {
  return toPublicJson(
    value,
    (expected) => new BadOptionError(name, value, '', `${name}: expected ${expected}`),
  );
}

/** Applies the views of a handler. */
export class Viewer {
  readonly #views: Settings['view'];
  /** The subscriptions of an actor receive the same snapshot object, so they can share its message too. */
  readonly #last = new WeakMap<AnyMachineSnapshot, { caller: string | undefined; message: Message }>();

  constructor(views: Settings['view']) {
    this.#views = views;
  }

  jsonOf(machine: string, snapshot: AnyMachineSnapshot, caller: string | undefined): Json {
    const { value, status, tags } = snapshot;
    // An actor that has failed at its start has no context.
    const hasContext = status !== 'error' || Object.keys(snapshot.context ?? {}).length > 0;
    const select = hasContext && Object.hasOwn(this.#views, machine) ? this.#views[machine] : undefined;
    const context = select?.(snapshot, caller) ?? {};
    const visible = { value, status, tags: [...tags], context } as PublicSnapshot;
    return publicJsonOf(visible, `the result of view.${machine}`);
  }

  /** The id is a hash of what the client sees. A revision would reveal that something private has changed. */
  messageOf(machine: string, snapshot: AnyMachineSnapshot, caller: string | undefined): Message {
    const last = this.#last.get(snapshot);
    if (last !== undefined && last.caller === caller) return last.message;
    const data = dataOf(this.jsonOf(machine, snapshot, caller));
    const message = last?.message.data.equals(data)
      ? last.message
      : { id: createHash('sha256').update(data).digest().toString('base64url', 0, ID_BYTES), data };
    this.#last.set(snapshot, { caller, message });
    return message;
  }
}

/**
 * @param lastId The id of the snapshot that the client has.
 * @param isMultiplexed Otherwise, only the final snapshot has an id, and a client always gets an active one again.
 */
export function snapshotsOf(
  actor: ActorReference,
  messageOf: (snapshot: AnyMachineSnapshot) => Message,
  lastId: string | undefined,
  isMultiplexed: boolean,
): Source {
  /** Returns what to send for a snapshot, if anything. `previousId` is the id of the snapshot before it in the stream. */
  function updateOf(
    { id, data }: Message,
    isFinal: boolean,
    previousId: string | undefined,
  ): Message | undefined {
    if (id === previousId) return undefined;
    const isKnown = previousId === undefined && id === lastId;
    if (isFinal) return isKnown ? undefined : { id, data };
    if (!isMultiplexed) return { id: undefined, data };
    return isKnown ? positionAt(id!) : { id, data };
  }

  return async function* (signal) {
    const queue = new SnapshotQueue(actor, signal);
    try {
      let previousId: string | undefined;
      while (!signal.aborted && !queue.isExhausted) {
        const snapshot = queue.shift();
        if (snapshot === undefined) {
          await queue.changed();
          continue;
        }
        const message = messageOf(snapshot);
        const isFinal = snapshot.status === 'done';
        const update = updateOf(message, isFinal, previousId);
        if (update !== undefined) yield update;
        if (isFinal) return true;
        previousId = message.id;
      }
      if (signal.aborted) return false;
      queue.throwIfFailed();
      if (await isReachable(actor)) throw new Refusal('SYNOD_NO_SUCH_ACTOR');
      return false;
    } finally {
      queue.close();
    }
  };
}

/** Subscribes to an actor, and buffers its snapshots until the stream can send them. */
class SnapshotQueue {
  readonly #snapshots: AnyMachineSnapshot[] = [];
  readonly #subscription: { unsubscribe(): void };
  #hasEnded = false;
  #error: Error | undefined;
  #wake = (): void => {};

  constructor(actor: ActorReference, signal: AbortSignal) {
    this.#subscription = actor.subscribe({
      next: (snapshot) => this.#push(snapshot),
      // Any other error is what the machine has thrown.
      error: (error) =>
        this.#end(isSynodError(error) && isAbout(error, actor) ? error : new Refusal('SYNOD_ACTOR_FAILED')),
      complete: () => this.#end(),
    });
    signal.addEventListener('abort', () => this.#wake());
  }

  /** Whether the subscription has ended, and no snapshot is left. */
  get isExhausted(): boolean {
    return this.#hasEnded && this.#snapshots.length === 0;
  }

  shift(): AnyMachineSnapshot | undefined {
    return this.#snapshots.shift();
  }

  /** Resolves when a snapshot arrives, the subscription ends or the signal is aborted. */
  changed(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  throwIfFailed(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  close(): void {
    this.#subscription.unsubscribe();
  }

  #push(snapshot: AnyMachineSnapshot): void {
    this.#snapshots.push(snapshot);
    if (this.#snapshots.length > QUEUED_SNAPSHOTS_MAX) this.#snapshots.shift();
    this.#wake();
  }

  #end(error?: Error): void {
    this.#hasEnded = true;
    this.#error = error;
    this.#wake();
  }
}

/** Distinguishes a subscription whose actor was deleted, and perhaps started again, from one whose system has closed. */
function isReachable(actor: ActorReference): Promise<boolean> {
  return actor.getSnapshot().then(
    () => true,
    (error) => error?.code === 'SYNOD_NO_SUCH_ACTOR',
  );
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
      if ((await Promise.race([first, setImmediate('idle')])) === 'idle') yield positionAt(`${await opened}`);
      // Unlike an unexpected error, this one makes the client stop reconnecting.
      const invalid = (expected: string): Error =>
        new SynodError('SYNOD_UNSUPPORTED', `an emitted event of ${actor.machine}: expected ${expected}`);
      for (let next = await first; !next.done; next = await events.next())
        yield { id: `${next.value.offset}`, data: dataOf(toPublicJson(next.value, invalid)) };
      return true;
    } finally {
      void events.return();
    }
  };
}
