import type { AnyStateMachine } from 'xstate';
import type { Program, ProgramContext } from '../../../actors/core/program.ts';
import type { WorkerReference } from '../../../actors/core/worker.ts';

/**
 * Read access to an application's data. Keys are ordered by their UTF-8 bytes, and values are plain data that
 * msgpack can encode.
 */
export interface ReadableState {
  /** Returns the value of a key, or undefined if it has none. */
  get(key: string): unknown;
  /**
   * Iterates in key order over the entries whose keys start with `prefix`. If `from` is given, starts at that
   * key (inclusive).
   *
   * The first scan after many deletes has to step over the deleted keys. The replica then remembers that this
   * range of keys is empty, and later scans skip it. Each replica remembers up to 256 such ranges per
   * application. The first scan after many writes sorts some of the written keys, which can take a few
   * milliseconds. Otherwise, a scan costs one lookup, plus time proportional to the number of entries that it yields.
   */
  scan(prefix: string, from?: string): IterableIterator<readonly [key: string, value: unknown]>;
}

/** Read and write access to an application's data during `apply`. */
export interface ApplicationState extends ReadableState {
  /**
   * The position of this operation among those that the application has applied, counted from 1. It is the same on
   * every node, so it can serve as a revision or a fencing token. An operation that throws uses up no position. Each
   * application counts by itself, so this is not a position in the log. It continues across restarts, snapshots and
   * upgrades. After the restore of a backup, it jumps above {@link restoreFloor}.
   */
  readonly position: number;
  /**
   * 0, unless the cluster was restored from a backup. Then it is the date of the restored cluster's first operation in
   * microseconds since 1970. A counter that must not repeat the lost cluster's values can continue above it.
   */
  readonly restoreFloor: number;
  /**
   * The time of this operation in milliseconds, from an arbitrary origin. It is the same on every node, never falls, and never
   * runs faster than the leader's monotonic clock. Reading it throws unless the application has `usesTime`.
   */
  readonly elapsedMs: number;
  /**
   * Sets the value of a key, or deletes the key if the value is undefined. Throws if the value is not plain data
   * or exceeds 16 MiB. The write is discarded if `apply` throws.
   */
  put(key: string, value: unknown): void;
  /** Deletes a key. Has no effect if the key has no value. */
  delete(key: string): void;
}

/**
 * A deterministic state machine that a cluster replicates. Every replica applies the same operations in the
 * same order and must produce the same results, so `apply` must not use I/O or any state other than `state`. While it runs,
 * the global clocks show the leader's date, and `Math.random` and `crypto.randomUUID` follow from a seed in the log.
 * Operations, results, queries and answers must be plain data that msgpack can encode.
 *
 * If `apply` throws, the operation fails on every replica and its writes are discarded. The caller receives a
 * `RefusedError` with the error's message, and with its code if that starts with `SYNOD_`. The `code` and `data`
 * of a deliberate rejection are in its `rejection`, and the origin of any other error in its `stack`. Returning exactly
 * `{ refused: 'SYNOD_...' }` from `apply` or `query` also gives the caller a `RefusedError`, but the writes
 * of `apply` are kept.
 *
 * An operation, a query, a result or a stored value is too large if a copy of it would use more than 256 MiB
 * of memory. To estimate the memory, Synod counts 8 bytes per number and 32 bytes per array or object. Holes
 * in an array count as items. An object that occurs several times in the data is counted each time.
 *
 * Plain data can be nested up to 1,000 levels deep, and cannot have a field named `__proto__` or contain a promise. `apply`
 * and `query` receive copies, in which `-0` is `0`, so mutating their input or a value from `state` affects nothing else.
 *
 * The response to a query can also contain dates, 64-bit bigints and class instances. For an instance, Synod sends the
 * result of its `toJSON()`, or else its fields. A `Set`, a `Map`, or an instance with getters or private fields and no
 * `toJSON`, fails the query.
 *
 * If `apply` or `query` leaves a rejected promise unhandled, the node keeps running and warns with `SYNOD_UNCAUGHT`. In a
 * simulated cluster, the unhandled rejection reaches your program.
 *
 * @example
 * export const counters: Application<string, number, string, number> = {
 *   name: 'counters',
 *   module: import.meta.url,
 *   apply(key, state) {
 *     const count = Number(state.get(key) ?? 0) + 1;
 *     state.put(key, count);
 *     return count;
 *   },
 *   query: (key, state) => Number(state.get(key) ?? 0),
 * };
 */
export interface Application<Operation = unknown, Result = unknown, Query = unknown, Answer = unknown> {
  /** A name that is unique within the cluster. Data is stored under this name, so never change it. */
  readonly name: string;
  /** The `import.meta.url` of the module that exports the application. Node threads import it from there. */
  readonly module: string;
  /**
   * The version of the application's code. Change it whenever `apply` changes. All nodes apply an operation with the same
   * version, and a node that lacks that version stops with `SYNOD_VERSION_MISSING`.
   */
  readonly version?: string | undefined;
  /**
   * The complete application that this version replaces, for a rolling deploy. The nodes keep running it until every member
   * has the new version, and then all switch at the same log position.
   *
   * The old code may have no `version`. If you spread the old application into the new one, set `module` too: a start fails
   * with `SYNOD_BAD_OPTION` if that module exports other versions than those of the object that you pass.
   */
  readonly previous?: Application | undefined;
  /** Makes the leader add its time to each operation, for `state.elapsedMs`. */
  readonly usesTime?: boolean;
  /**
   * Validates an operation on the client, before it is replicated.
   * @throws SynodError if the operation is invalid.
   */
  check?(operation: Operation): void;
  /**
   * Applies one operation and returns its result. Must be synchronous, because `state` is only valid until it
   * returns.
   */
  apply(operation: Operation, state: ApplicationState): Result;
  /** Validates a query on the client, before it is sent. Throws if the query is invalid. */
  checkQuery?(query: Query): void;
  /** Answers a query. Must be synchronous and free of side effects. */
  query(query: Query, state: ReadableState): Answer;
  /**
   * Creates a program that runs only on the leader, and uses the application's data as its journal. Set by
   * `fromMachine`.
   */
  readonly program?: (context: ProgramContext) => Program;
  /** The workers that every node starts for the program, so that they are ready when the node becomes the leader. */
  readonly workers?: readonly WorkerReference[];
  /** If set, the program uses the workers of all members, and not only those of the leader. */
  readonly sharedWorkers?: SharedWorkers | undefined;
  /** How long the program may drain when its host closes. */
  readonly graceMs?: number;
  /** The machines that the program runs, for inspection. */
  readonly machines?: Readonly<Record<string, AnyStateMachine>>;
}

/** What the members need to know about a program's frames in order to lease their workers to it. */
export interface SharedWorkers {
  /** The version of the frames. A leader ignores the workers of releases with another version. */
  readonly version: number;
  /** Returns the frame that makes a worker abandon the work of a lease. */
  readonly stopFrame: (epoch: number) => Uint8Array<ArrayBuffer>;
}
