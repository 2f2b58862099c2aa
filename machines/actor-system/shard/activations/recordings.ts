import type { AttemptEnded } from '../../api/retry/attempt.ts';
import { ATTEMPT_ENDED } from '../../api/retry/attempt-host.ts';
import { eventOfOperation } from '../../data/event-type.ts';
import { isOutcome } from '../../messages/child-events.ts';
import { attemptName, type Recording } from '../../messages/emitted-events.ts';
import type { ShardSettings } from '../settings.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

const BATCH_MS = 50;

export type RecordingFor = (actor: ManagedActor) => Recording;

/** Returns the function that creates the settings of each new activation, unless the `emitted` option is off. */
export function recordingsOf(
  { emitted, resultsWaitMs }: ShardSettings,
  nonce: string,
): RecordingFor | undefined {
  if (emitted === false) return undefined;
  return ({ activation, mailbox }) => ({
    eventsMax: emitted.eventsMax,
    batchMs: resultsWaitMs ?? BATCH_MS,
    run: `${nonce}.${activation!.toString(36)}`,
    settled: mailbox.slice(0).flatMap(settledBy),
  });
}

function settledBy({ operation }: Entry): string[] {
  if (operation.kind !== 'outcome') return [];
  const event = eventOfOperation(operation);
  const { sender, receiver } = operation.parties;
  if (event?.type === ATTEMPT_ENDED) return [attemptName(receiver, (event as AttemptEnded).attempt)];
  return event !== undefined && isOutcome(event) ? [attemptName(sender, undefined)] : [];
}
