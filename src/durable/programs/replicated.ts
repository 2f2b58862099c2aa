import type { Application } from '../../../machines/replication/application/application.ts';
import type {
  ApplicationReference,
  LoadApplication,
} from '../../../machines/replication/application/load-applications.ts';
import { replicatedProgram } from '../../../machines/replication/primary/replicated-program.ts';
import { readableSnapshotOf } from '../data/actor-record.ts';
import { fitsJournal } from '../data/records.ts';
import type { MachinesSource } from '../executor/worker.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { Reply } from '../messages/client-messages.ts';
import { REPLY } from '../messages/client-messages.ts';
import { FRAME_VERSION, packTasks } from '../messages/executor-frames.ts';
import type { Encoded } from '../messages/format.ts';
import { type ActorSettings, actorSettings } from '../settings.ts';
import type { ShardBackend } from '../shard/backend.ts';
import { TrialLocks, trialMemory } from '../shard/probation/trial-locks.ts';
import type { ShardSettings } from '../shard/settings.ts';
import { ActorRecords } from '../shard/storage/actor-records.ts';
import { executorOf, shardProgram } from './shard-program.ts';

/** A query that reads an actor from a single replica, which may lag behind the leader. */
export type ActorQuery = readonly [kind: 'look', actor: ActorKey];

export type ActorsApplication = Application<never, unknown, ActorQuery, Encoded<Reply>>;

export interface ReplicatedSettings
  extends ActorSettings,
    Pick<ShardSettings, 'resultsWaitMs' | 'checksReads' | 'inspection' | 'callerChannel' | 'partitions'> {
  /** The number of executors on each node. Defaults to 1. */
  readonly threads?: number | undefined;
}

export interface ReplicatedActorsOptions extends Pick<Application, 'name' | 'module'> {
  readonly source: MachinesSource;
  /** The argument for `provide`, from `packConfig`. */
  readonly config?: Uint8Array | undefined;
  readonly settings: ReplicatedSettings;
}

const BACKEND: ShardBackend = {
  isDurable: true,
  hasSuccessor: true,
  mayHaveUnindexedRuns: true,
  fitsKey: (key) => fitsJournal(key, true),
};

/**
 * Creates an application that hosts actors. Every replica stores their snapshots. The leader's executors run them,
 * or with `partitions`, the executors of all members.
 */
export function replicatedActors({
  name,
  module,
  source,
  config,
  settings: overrides,
}: ReplicatedActorsOptions): ActorsApplication {
  const { resultsWaitMs, checksReads, inspection, callerChannel, partitions } = overrides;
  const settings = {
    ...actorSettings(overrides),
    resultsWaitMs,
    checksReads,
    inspection,
    callerChannel,
    partitions,
  };
  return replicatedProgram({
    name,
    module,
    workers: Array.from({ length: overrides.threads ?? 1 }, () =>
      executorOf(source, { ...settings, isDurable: true }, config),
    ),
    sharedWorkers:
      partitions === undefined
        ? undefined
        : { version: FRAME_VERSION, stopFrame: (epoch) => packTasks({ kind: 'stop', epoch }) },
    graceMs: settings.closeGraceMs,
    program(context) {
      // The crashes of a test system are not deaths, and its calls must take no time.
      const probation =
        resultsWaitMs === 0
          ? undefined
          : { locks: new TrialLocks(trialMemory(1), 0), mayFollowDeath: true, processId: context.processId };
      return shardProgram(context, settings, { ...BACKEND, probation });
    },
    query([, actor]: ActorQuery, journal): Encoded<Reply> {
      const record = BACKEND.fitsKey(actor) ? new ActorRecords(journal).actor(actor)?.record : undefined;
      const snapshot = record && readableSnapshotOf(record);
      const error = record?.error;
      return REPLY.encode(
        (snapshot ?? error) === undefined ? { kind: 'noActor' } : { kind: 'snapshot', snapshot, error },
      );
    },
  });
}

export const ACTORS = 'actors';

export interface ReplicatedSystemOptions extends ReplicatedSettings, Pick<ReplicatedActorsOptions, 'config'> {
  /** The URL of the module that exports the machines. Only executors load it. */
  readonly machines: string;
}

/** Returns a reference to the application that hosts a whole actor system. */
export function replicatedSystem(options: ReplicatedSystemOptions): ApplicationReference {
  return { name: ACTORS, module: import.meta.url, options };
}

export const application: LoadApplication = async (options) => {
  const { machines, config, ...settings } = options as ReplicatedSystemOptions;
  return replicatedActors({ name: ACTORS, module: import.meta.url, source: machines, config, settings });
};
