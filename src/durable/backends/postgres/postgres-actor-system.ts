/* The public types of a system on PostgreSQL. They import nothing that needs `pg`, which is an optional dependency. */
import type { ActorSystem } from '../../system/actor-system.ts';
import type { ActorSystemStatus } from '../../system/base-actor-system.ts';

/** An actor system whose actors are stored in PostgreSQL, and shared among all processes that use the same schema. */
export type PostgresActorSystem<Module> = ActorSystem<Module, PostgresActorSystemStatus>;

/** A process that has a lease. */
export interface ProcessStatus {
  readonly id: string;
  /** Whether it is the process that has called `status()`. */
  readonly isSelf: boolean;
  /** A hash of its machines, followed by the level of its release's features. Undefined if it runs no actors. */
  readonly release: string | undefined;
  /**
   * - `running`: shards may move to it.
   * - `outdated`: other code has joined later, so it gets no further shards.
   * - `leaving`: it is closing.
   * - `failing`: it cannot commit, so it keeps its shards only while no other process can.
   * - `connected`: it runs no actors.
   */
  readonly state: 'running' | 'outdated' | 'leaving' | 'failing' | 'connected';
  /** The number of shards that it owns. */
  readonly shards: number;
  /** The number of actors in its memory. Undefined if one of its shards does not respond. */
  readonly inMemory: number | undefined;
  /** The number of dead letters since it has acquired its shards. Undefined if one of them does not respond. */
  readonly deadLetters: number | undefined;
}

/** The status of a system on PostgreSQL. `threads` has one entry, which describes this process. */
export interface PostgresActorSystemStatus extends ActorSystemStatus {
  readonly shards: number;
  /** The number of shards that wait for an owner. */
  readonly unowned: number;
  readonly processes: readonly ProcessStatus[];
  /** Why this process cannot use the database. The other fields may then be out of date. */
  readonly problem: string | undefined;
}
