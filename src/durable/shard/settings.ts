import type { ActorKey } from '../messages/addresses.ts';
import type { CallerChannel } from '../messages/caller-channel.ts';
import type { InspectionChannel } from '../messages/inspection-channel.ts';
import type { Operation } from '../messages/operations.ts';
import type { ResolvedSettings } from '../settings.ts';

/** Lets a race test delay the operations between actors. */
export interface Transit {
  /** Called when a shard starts. `route` passes it an operation that was held. */
  connect(route: (operation: Operation) => void): void;
  /** Returns whether the test has taken over an operation. */
  holds(operation: Operation): boolean;
  /** The operations that it has taken over, and not passed on yet. */
  readonly held: ReadonlySet<Operation>;
  /** Called when an actor has been deleted, even if it was not in memory. */
  noteRemoved(key: ActorKey): void;
}

export interface ShardSettings extends ResolvedSettings {
  /** How long a commit waits for the results of its operations. A test system, whose calls take no time, sets 0. */
  readonly resultsWaitMs?: number | undefined;
  /** See `KEPT_MS_MIN`. A test system needs less, for the same reason. */
  readonly keptMsMin?: number | undefined;
  readonly transit?: Transit | undefined;
  /** Turns on the `ReadCheck`, as simulations do. */
  readonly checksReads?: boolean | undefined;
  /** The number of partitions to spread over the executors of all members. By default, the leader runs all actors. */
  readonly partitions?: number | undefined;
  /** The channel to the observers of the system, if it runs on threads. */
  readonly inspection?: InspectionChannel | undefined;
  /** Set if the system has `services` or `onAttemptFailed`, and runs on threads. */
  readonly callerChannel?: CallerChannel | undefined;
}
