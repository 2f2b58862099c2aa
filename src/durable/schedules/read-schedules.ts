/* Describes schedules from their stored snapshots, without loading them. */

import type { SynodError } from '../../../actors/support/errors.ts';
import type { WaitOptions } from '../client/types.ts';
import { NoSuchActorError } from '../logic/actor-errors.ts';
import { misreadingOf } from '../logic/schedules/cron-dialects.ts';
import { ScheduleBlockedError } from '../logic/schedules/errors.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { ScheduleContext, StoredRun } from '../messages/schedules.ts';
import { SCHEDULE_MACHINE } from '../messages/schedules.ts';
import type { ActorReader } from '../operating/actor-reader.ts';
import { descriptionOf } from '../operating/decoding.ts';
import { inBatches } from '../operating/for-each-actor.ts';
import type { ActorDescription } from '../operating/types.ts';
import type { ScheduleDescription, ScheduledRun } from './types.ts';

type Regions = Readonly<Record<'clock' | 'run', string>>;

export interface StoredSchedule {
  readonly context: ScheduleContext;
  readonly description: ScheduleDescription;
}

export function noSuchSchedule(id: string): NoSuchActorError {
  return new NoSuchActorError(`the schedule '${id}'`, 'check its id, or create it with `set`');
}

/** @throws NoSuchActorError if the schedule does not exist. */
export async function readSchedule(
  reader: ActorReader,
  id: string,
  options?: WaitOptions,
): Promise<StoredSchedule> {
  const found = await findSchedule(reader, id, options);
  if (found === undefined) throw noSuchSchedule(id);
  return found;
}

export async function* readSchedules(
  reader: ActorReader,
  options?: WaitOptions,
): AsyncGenerator<ScheduleDescription> {
  const ids: string[] = [];
  for await (const { id } of reader.list({ machine: SCHEDULE_MACHINE }, options)) ids.push(id);
  for await (const batch of inBatches(ids.sort()))
    for (const found of await Promise.all(batch.map((id) => findSchedule(reader, id, options))))
      if (found !== undefined) yield found.description;
}

export async function findSchedule(
  reader: ActorReader,
  id: string,
  options: WaitOptions | undefined,
): Promise<StoredSchedule | undefined> {
  const key: ActorKey = [SCHEDULE_MACHINE, id];
  const packed = await reader.find(key, options);
  if (!packed?.snapshot) return undefined;
  const actor = descriptionOf(reader.data, key, packed);
  const context = actor.context as ScheduleContext;
  const { definition, nextAt, lastRun, skipped } = context;
  const { machine, cron, timeZone, overlaps } = definition;
  const runOf = (run: StoredRun): ScheduledRun =>
    run.machine === machine ? { id: run.id, at: run.at } : run;
  const obstacle = packed.removedMachines?.includes(machine)
    ? ScheduleBlockedError.ofMachine(id, machine)
    : obstacleOf(actor, context);
  const misreading = misreadingOf(cron, timeZone)?.explanation;
  const description: ScheduleDescription = {
    id,
    machine,
    input: reader.data.unpack(definition.input, true),
    cron,
    timeZone,
    ...(overlaps && { overlaps }),
    isPaused: (actor.value as Regions).clock === 'paused',
    nextAt,
    lastRun: lastRun && runOf(lastRun),
    ...(skipped && { skipped: { ...skipped, activeRun: runOf(skipped.activeRun) } }),
    ...(misreading && { misreading }),
    ...(obstacle && { blocked: { code: obstacle.code, message: obstacle.message } }),
  };
  return { context, description };
}

function obstacleOf(
  { id, value, isStranded, isPaused }: ActorDescription,
  { clockError, definition }: ScheduleContext,
): SynodError | undefined {
  if (isStranded)
    return new ScheduleBlockedError(
      id,
      'its actor is stranded. If that lasts, delete the schedule, and set it again',
    );
  if (isPaused) return new ScheduleBlockedError(id, 'its actor is paused. Set or resume the schedule');
  if (clockError !== undefined) return ScheduleBlockedError.ofClock(id, clockError);
  return (value as Regions).run === 'blocked'
    ? ScheduleBlockedError.ofMachine(id, definition.machine)
    : undefined;
}
