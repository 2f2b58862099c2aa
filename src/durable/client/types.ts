import type {
  AnyStateMachine,
  EmittedFrom,
  EventFromLogic,
  InputFrom,
  OutputFrom,
  SnapshotFrom,
} from 'xstate';
import type { Operation } from '../messages/operations.ts';
import type { OrmTransaction } from './orms.ts';

/** The names under which a module exports machines. */
export type MachineName<Module> = {
  [Name in keyof Module]: Module[Name] extends AnyStateMachine ? Name : never;
}[keyof Module] &
  string;

/** The machine that a module exports as `Name`. */
export type MachineOf<Module, Name extends keyof Module> = Module[Name] extends AnyStateMachine
  ? Module[Name]
  : never;

/** Options for `start`. `input` is required if the machine declares an input. */
export type StartOptions<Machine extends AnyStateMachine> = {
  /**
   * The actor's id: 1 to 512 bytes in UTF-8. If the id already exists, `start` returns the existing actor.
   */
  readonly id: string;
  /**
   * Accepts an existing function or job even if it was started with a different input, and drops this input. By
   * default, that is a conflict. An existing statechart is always accepted.
   */
  readonly keepExisting?: boolean | undefined;
  /** How long to wait before rejecting with `TimeoutError`. Defaults to 10,000 ms, and may be `Infinity`. */
  readonly timeoutMs?: number;
  /** Rejects the call with `GivenUpError` when aborted. The actor may still be started. */
  readonly signal?: AbortSignal;
  /**
   * On PostgreSQL, starts the actor only if this transaction commits. See {@link SendOptions.transaction}.
   *
   * Once the transaction has committed, every call finds the actor, even if the start is still in the inbox. A `start`,
   * `delete` or `erase` without a transaction never overtakes the committed calls for its actor. If no running process has
   * the machine, the actor is stranded, and keeps its events.
   */
  readonly transaction?: ApplicationTransaction;
} & (undefined extends InputFrom<Machine>
  ? {
      /** The input of the machine. An existing actor keeps its own. */
      readonly input?: InputFrom<Machine>;
    }
  : {
      /** The input of the machine. An existing actor keeps its own. */
      readonly input: InputFrom<Machine>;
    });

/**
 * Options for calls that return a promise. An operation may still take effect after a timeout or an abort.
 */
export interface WaitOptions {
  /** How long to wait before rejecting with `TimeoutError`. Defaults to 10,000 ms, and may be `Infinity`. */
  readonly timeoutMs?: number;
  /** An alias of `timeoutMs`, as in XState. */
  readonly timeout?: number;
  /** Rejects the call with `GivenUpError` when aborted. */
  readonly signal?: AbortSignal;
}

/** A database client in an open transaction, such as a `Client` or a `PoolClient` of `pg`. Any other client is rejected. */
export interface SqlTransaction {
  /** Runs a statement with the parameters `$1`, `$2` and so on, on the connection that has the transaction. */
  query(text: string, values: unknown[]): PromiseLike<unknown>;
}

/**
 * An open transaction of the application: a database client, or the transaction of an ORM.
 *
 * Nested transactions work: a rollback to a savepoint undoes the calls after it. A call takes no lock that other calls need.
 * Your library's database errors are passed on unchanged, unless they have a known remedy and so get a `SYNOD_POSTGRES_`
 * code.
 *
 * `SYNOD_BAD_OPTION` rejects a client without an open transaction, a pool or its wrapper, and the main client of an ORM,
 * even after a manual `BEGIN`. It also rejects a Prisma client whose extension runs each statement in a separate
 * transaction. Pass the `tx` of a client without that extension.
 */
export type ApplicationTransaction = SqlTransaction | OrmTransaction;

/** Writes operations of one kind so that they take effect if, and only if, the transaction commits. */
export type WriteInTransaction = (
  transaction: ApplicationTransaction,
  operations: readonly Operation[],
) => Promise<void>;

/** Options for `request`. */
export interface ActorRequestOptions extends WaitOptions {
  /**
   * Makes the call safe to repeat from any process: the actor accepts one event for each key, for `retention.keysMs`. The
   * key has 1 to 512 bytes in UTF-8. A different event with the same key is rejected with `SYNOD_IDEMPOTENCY_CONFLICT`.
   *
   * Events are compared by value, before a schema has parsed them. The comparison ignores `undefined` properties, the
   * stacks of errors, and the order within an object, a `Map` or a `Set`.
   */
  readonly idempotencyKey?: string | undefined;
}

/** Options for `send`. */
export interface SendOptions extends ActorRequestOptions {
  /**
   * On PostgreSQL, writes the event in this transaction of the application. The actor processes it exactly once if the
   * transaction commits, and never otherwise. The call resolves once the event is written, and has no timeout of its
   * own. An event that cannot be delivered becomes a dead letter.
   *
   * Synod checks an `idempotencyKey` after the commit. It drops a repeated event, and a different event with that key
   * becomes a dead letter with the reason `conflict`. `mailboxMax` does not limit such events, and an event for a failed
   * actor waits for the retry. A later call of this system that changes the actor waits for the delivery, and holds up the
   * system's next calls to that shard.
   *
   * The event arrives before a timer of its actor if it commits before the deadline, even across a restore. It arrives after
   * the timer if it is written after the deadline. Otherwise it comes first only if the timer has not fired yet, because an
   * open transaction delays no timer.
   */
  readonly transaction?: ApplicationTransaction;
}

/** Options for `getSnapshot`. */
export interface SnapshotOptions extends WaitOptions {
  /**
   * The consistency of the read in a replicated system.
   *
   * - `linearizable` (default): the snapshot reflects every operation that completed before the call.
   * - `stale`: the snapshot comes from a single node, which may be arbitrarily far behind the leader.
   */
  readonly consistency?: 'linearizable' | 'stale';
  /** The node to read from if `consistency` is `stale`. */
  readonly node?: number;
}

/** Options for `on`. */
export interface ListenOptions {
  /** Called when emitted events may have been missed. */
  readonly resync?: () => void;
}

/** Returned by `subscribe` and `on`. */
export interface Subscription {
  /** Stops the calls to the observer or handler. The actor is not affected. */
  unsubscribe(): void;
}

/** An observer for `subscribe`. */
export interface SnapshotObserver<Machine extends AnyStateMachine> {
  /** Called with the current snapshot, then with each new one. */
  readonly next?: (snapshot: SnapshotFrom<Machine>) => void;
  /** Called if the actor fails permanently or does not exist. */
  readonly error?: (error: unknown) => void;
  /** Called when the actor reaches a final state or is stopped, or when the system closes. */
  readonly complete?: () => void;
  /** Called when snapshots may have been missed. `next` is then called with the current snapshot. */
  readonly resync?: () => void;
}

export type { EmittedFrom, EventFromLogic, OutputFrom, SnapshotFrom };
