import type { LoadProgram } from '../../../../../actors/core/program.ts';
import type { ActorSystemProgramOptions } from '../../../../../src/durable/programs/local.ts';
import { executorOf, shardProgram } from '../../../../../src/durable/programs/shard-program.ts';
import { actorSettings } from '../../../../../src/durable/settings.ts';

/** A durable shard whose runs are numbered by a clock, as on PostgreSQL. */
export const program: LoadProgram = async (context, options) => {
  const { machines, isDurable, ...overrides } = options as ActorSystemProgramOptions;
  const settings = actorSettings(overrides);
  const workers = [await context.startWorker!(executorOf(machines, { ...settings, isDurable }, undefined))];
  return shardProgram({ ...context, workers }, settings, {
    isDurable,
    hasSuccessor: false,
    mayHaveUnindexedRuns: false,
    fitsKey: () => true,
    startMs: Math.floor(context.timeMs!()),
  });
};
