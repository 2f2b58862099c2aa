import type { LoadProgram, ProgramReference } from '../../../actors/core/program.ts';
import { Arrivals } from '../../../machines/shared/arrivals.ts';
import { fitsJournal } from '../data/records.ts';
import { type ActorSettings, actorSettings } from '../settings.ts';
import { TrialLocks } from '../shard/probation/trial-locks.ts';
import type { ShardSettings } from '../shard/settings.ts';
import { executorOf, shardProgram } from './shard-program.ts';

/** Options for the program that runs on each thread of an actor system. For a real thread, they must be plain data. */
export interface ActorSystemProgramOptions
  extends ActorSettings,
    Pick<ShardSettings, 'resultsWaitMs' | 'transit' | 'checksReads' | 'inspection' | 'callerChannel'> {
  /** The URL of the module that exports the machines. */
  readonly machines: string;
  /** The argument for the module's `provide` function, from `packConfig`. */
  readonly config?: Uint8Array | undefined;
  readonly isDurable: boolean;
  /** From `trialMemory`. Without it, the shards do not look for code that kills their process. */
  readonly trialMemory?: SharedArrayBuffer | undefined;
  /** See `Arrivals`. */
  readonly arrivalMemory?: SharedArrayBuffer | undefined;
}

export function actorSystemProgram(options: ActorSystemProgramOptions): ProgramReference {
  return { module: import.meta.url, options };
}

export const program: LoadProgram = async (context, options) => {
  const {
    machines,
    config,
    isDurable,
    trialMemory,
    arrivalMemory,
    resultsWaitMs,
    transit,
    checksReads,
    inspection,
    callerChannel,
    ...overrides
  } = options as ActorSystemProgramOptions;
  const settings = {
    ...actorSettings(overrides),
    resultsWaitMs,
    transit,
    checksReads,
    inspection,
    callerChannel,
  };
  if (context.startWorker === undefined) throw new TypeError('the host cannot start workers');
  const workers = [await context.startWorker(executorOf(machines, { ...settings, isDurable }, config))];
  const locks = trialMemory && new TrialLocks(trialMemory, context.nodes.indexOf(context.node));
  return shardProgram({ ...context, workers }, settings, {
    isDurable,
    hasSuccessor: false,
    arrivals: new Arrivals(context.timeMs!, arrivalMemory),
    mayHaveUnindexedRuns: false,
    fitsKey: (key) => fitsJournal(key, false),
    probation: locks && { locks, mayFollowDeath: !locks.hasRunBefore },
    snapshot: isDurable ? () => context.journal.snapshot() : undefined,
  });
};
