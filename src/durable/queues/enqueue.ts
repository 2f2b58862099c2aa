import { setMaxListeners } from 'node:events';
import type { AnyStateMachine } from 'xstate';
import { freshId } from '../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { anything, checkOption, flag, optionsOf, required } from '../../../actors/support/options.ts';
import type { Arrivals } from '../../../machines/shared/arrivals.ts';
import { activeTrace } from '../../support/tracing/open-telemetry.ts';
import type { ActorClient } from '../client/actor-client.ts';
import { type CallLimits, limitsOf, TRANSACTION_RULE, WAIT_RULES } from '../client/call-limits.ts';
import { rejectionError } from '../client/outcomes.ts';
import type { CallTransit } from '../client/shard-session.ts';
import { areOtherInputs } from '../data/input-digest.ts';
import { fitsJournal } from '../data/records.ts';
import { describeActor, IdempotencyConflictError } from '../logic/actor-errors.ts';
import { ACTOR_ID } from '../logic/addressing.ts';
import type { StartOperation } from '../messages/operations/start.ts';
import { bytesOf, type Operation, withTrace } from '../messages/operations.ts';
import { arrivalGroupOf } from '../messages/placement.ts';
import { forEachActor } from '../operating/for-each-actor.ts';
import type { EnqueueOptions, Job } from './types.ts';

/** What one call may hold. On PostgreSQL, it becomes one statement. */
export const BATCH = { countMax: 100_000, bytesMax: 64 * 1024 * 1024 };

const JOB = required(
  optionsOf<Job<AnyStateMachine>>({ id: { ...ACTOR_ID, isRequired: false }, input: anything }),
);
const JOBS = required({
  expected: 'an array of objects with `input` and an optional `id`',
  accepts: Array.isArray,
});
const OPTIONS = optionsOf<EnqueueOptions>({
  ...WAIT_RULES,
  transaction: TRANSACTION_RULE,
  keepExisting: flag,
});

/** What a backend contributes to `enqueue`. */
export interface EnqueueSettings {
  /** A test system replaces the random ids. */
  readonly makeId?: () => string;
  /** Set if the shards run in this process, and take their times from the same source. */
  readonly arrivals?: Arrivals;
  readonly transit?: CallTransit | undefined;
  /** Set if the backend can store operations while no shard is running. */
  readonly writeToInbox?: (operations: readonly Operation[], limits: CallLimits) => Promise<void>;
}

/** Starts an actor for each job, and returns the starts. If any job is invalid, none is started. */
export async function enqueue(
  client: ActorClient,
  settings: EnqueueSettings,
  machine: string,
  jobs: readonly Job<AnyStateMachine>[],
  options: EnqueueOptions | undefined,
): Promise<StartOperation[]> {
  const { makeId = freshId, writeToInbox } = settings;
  const limits = limitsOf(options, OPTIONS);
  checkOption(JOBS, jobs, 'jobs');
  if (jobs.length > BATCH.countMax) throw tooLarge();
  let bytes = 0;
  const all = Array.from(jobs, (job, index): StartOperation => {
    checkOption(JOB, job, `jobs[${index}]`);
    const { id = makeId(), input } = job;
    const start = client.startOf([machine, id], input, options?.keepExisting);
    if (!fitsJournal([machine, id], false)) throw rejectionError(start, 'tooLong', undefined);
    bytes += bytesOf(start);
    if (bytes > BATCH.bytesMax) throw tooLarge();
    return withTrace(start, activeTrace());
  });
  if (all.length === 0) return [];
  const starts = withoutRepeats(all);
  if (options?.transaction !== undefined) await client.writeIn(options.transaction, starts, limits.signal);
  else if (writeToInbox !== undefined) await writeToInbox(starts, limits);
  else await submitAll(client, settings, starts, limits);
  return all;
}

/** The first job with an id may have ended and expired by the time that the second arrives. */
function withoutRepeats(starts: readonly StartOperation[]): StartOperation[] {
  const byId = new Map<string, StartOperation>();
  for (const start of starts) {
    const first = byId.get(start.id) ?? start;
    byId.set(start.id, first);
    if (!start.keepsExisting && areOtherInputs(first.inputDigest, start.inputDigest)) throw repeatedId(start);
  }
  return [...byId.values()];
}

/** The starts reach their shards in any order, so they reserve their places first. See `StartBarrier`. */
async function submitAll(
  client: ActorClient,
  { arrivals, transit }: EnqueueSettings,
  starts: readonly StartOperation[],
  limits: CallLimits,
): Promise<void> {
  const group = arrivalGroupOf(starts[0]!.machine);
  let hasEnded = false;
  const reserve = (): void => {
    if (arrivals === undefined || hasEnded) return;
    for (const start of starts) Object.assign(start, { acceptedMs: arrivals.reserveMs(group) });
  };
  if (transit === undefined) reserve();
  else transit.noteBatch(starts, reserve);
  // Each call in flight listens to the signal.
  const signal = limits.signal && AbortSignal.any([limits.signal]);
  if (signal !== undefined) setMaxListeners(0, signal);
  // A conflict must not keep the other jobs from starting, because a repeated call would meet it again.
  let conflict: Error | undefined;
  try {
    await forEachActor(starts, async (start) => {
      try {
        client.accepted(start, await client.submit(start, { ...limits, signal }));
      } catch (error) {
        if (!(error instanceof IdempotencyConflictError)) throw error;
        conflict ??= error;
      }
      arrivals?.release(group, start.acceptedMs!);
    });
  } finally {
    hasEnded = true;
    for (const { acceptedMs } of starts) arrivals?.release(group, acceptedMs!);
    if (arrivals !== undefined) client.wakeShards();
  }
  if (conflict !== undefined) throw conflict;
}

function repeatedId({ machine, id }: StartOperation): Error {
  return new IdempotencyConflictError(describeActor([machine, id]), 'batch');
}

function tooLarge(): BadOptionError {
  const message = `jobs: expected at most ${BATCH.countMax} jobs and ${BATCH.bytesMax / 2 ** 20} MiB. None was started, so divide them among several calls`;
  return new BadOptionError('jobs', undefined, '', message);
}
