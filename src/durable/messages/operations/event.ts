import { type ActorKey, type ChildPath, WATCHER, type Watcher } from '../addresses.ts';
import { PLAIN } from '../format.ts';
import { TRACE_CONTEXT } from '../trace-context.ts';
import { type Addressed, type Checkable, type Definition, FOR_PATH } from './definition.ts';

/**
 * An event for an actor. The caller of `send` is notified when the event is stored, and the caller of `ask`
 * receives the resulting snapshot. A `post` has no waiting caller, so a rejected `post` always becomes a dead
 * letter.
 */
export interface EventOperation extends Checkable {
  readonly kind: 'send' | 'ask' | 'post';
  /** The event. */
  readonly data: Uint8Array;
  readonly path: ChildPath;
  /** Makes a `post` a request. The requester is notified if the event is not processed, and otherwise becomes a watcher. */
  readonly requester?: Watcher | undefined;
  /** A repeated request is dropped if its requester is a watcher already. */
  readonly isRepeated?: true | undefined;
  /**
   * Makes the caller of an `ask` receive the machine's response instead of the snapshot. The
   * shard adds a `requester` when it passes the operation to an executor.
   */
  readonly wantsResponse?: true | undefined;
  /** The `keyPath` that receives the outcome of processing an `ask`. For other kinds, it only identifies the key. */
  readonly receiptPath?: ChildPath | undefined;
  /** Set for `cancel()`, whose caller waits for the macrostep only as long as nothing blocks the actor. */
  readonly isImpatient?: true | undefined;
}

export const EVENT: Definition<EventOperation, 'machine'> = {
  layout: {
    ...FOR_PATH,
    requester: WATCHER,
    isRepeated: PLAIN,
    trace: TRACE_CONTEXT,
    wantsResponse: PLAIN,
    receiptPath: PLAIN,
    isImpatient: PLAIN,
    isUnchecked: PLAIN,
  },
  writes: true,
  role: 'machine',
};

/** The reason why an invocation receives neither a reply nor an output. */
export type NoResponse = 'noActor' | 'ended' | 'stopped' | 'failed' | 'unhandled';

/** Notifies a watcher of the output or the error of the actor that it watches. */
export interface EndOperation extends Addressed {
  readonly kind: 'done' | 'error';
  /** The output or the error. */
  readonly data: Uint8Array | undefined;
  readonly path: ChildPath;
  readonly watched: ActorKey;
  /** Set only for invocations. Absent if the watched actor has failed, but can still respond after a retry. */
  readonly reason?: NoResponse | 'conflict' | undefined;
  /** Set if the actor is a function that has ended by its cancellation. */
  readonly isCancelled?: true | undefined;
  /** The event of a rejected request, so that a retry of the requester can send it again. */
  readonly request?: Uint8Array | undefined;
}

export const END: Definition<EndOperation, 'machine'> = {
  layout: {
    ...FOR_PATH,
    watched: PLAIN,
    reason: PLAIN,
    trace: TRACE_CONTEXT,
    request: PLAIN,
    isCancelled: PLAIN,
  },
  writes: true,
  role: 'machine',
};

/**
 * A change to the idempotency key of a `keyPath`. Stored operations contain these names.
 *
 * - `reopen`: withdraws the failure that was reported to the key.
 * - `renew`: restarts the retention of the key, whose event was delayed.
 * - `keep`: keeps the key while its function has unreceived events.
 * - `free`: lets the key deliver an event again.
 */
export type KeyChange = 'reopen' | 'renew' | 'keep' | 'free';

export function keyChangeOf(change: KeyChange, { machine, id, path }: Watcher): EventOperation {
  return { kind: 'post', machine, id, data: new Uint8Array(0), path: [...path, change] };
}

export function isKeyChange(change: KeyChange, { path }: EventOperation | EndOperation): boolean {
  return path[1] === change;
}
