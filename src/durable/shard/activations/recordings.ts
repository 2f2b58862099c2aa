import type { Recording } from '../../messages/emitted-events.ts';
import type { ShardSettings } from '../settings.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

const BATCH_MS = 50;

export type RecordingFor = (actor: ManagedActor) => Recording;

/** Returns the function that creates the settings of each new activation, unless the `emitted` option is off. */
export function recordingsOf(
  { resultsWaitMs }: ShardSettings,
  eventsMax: number | undefined,
  nonce: string,
): RecordingFor | undefined {
  if (eventsMax === undefined) return undefined;
  return ({ execution: { activation } }) => ({
    eventsMax,
    batchMs: resultsWaitMs ?? BATCH_MS,
    run: `${nonce}.${activation!.toString(36)}`,
  });
}
