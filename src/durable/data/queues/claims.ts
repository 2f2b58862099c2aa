import { createHash } from 'node:crypto';
import type { LimitedAttempt } from '../../logic/retry/attempt-host.ts';
import type { Claim } from '../../messages/executor-messages.ts';
import { semaphoreOfQueue } from '../../messages/queues.ts';
import type { SavedPlace } from '../saved-machine.ts';

/** The name of a semaphore is part of journal keys, so a longer one is replaced by its hash. */
const NAME_LENGTH_MAX = 128;

export type Claimed = Omit<LimitedAttempt, 'attempt' | 'start'>;

/** Returns the place of an attempt. A stored one stays as it is, unless the code now names another queue. */
export function placeOf({ queue, key, priority }: Claimed, earlier: SavedPlace): SavedPlace {
  if (earlier.queue === queue) return earlier;
  const { ticket, sinceMs } = earlier;
  return queue === undefined
    ? { ticket, sinceMs }
    : { ticket, sinceMs, queue, key: shortened(key), priority };
}

/**
 * Returns the claim with which the executor asks its shard for the permit of an attempt.
 * @param locate Returns the name of an inline limit that has no `limitName`.
 */
export function claimOf(request: Claimed, place: SavedPlace, locate: () => string): Claim {
  const { step, limitName, concurrencyMax, rate, mayHaveRun, isJob } = request;
  const { ticket: attemptId, sinceMs, queue } = place;
  const { key, priority } = queue === undefined ? request : place;
  const name = queue ?? limitName ?? locate();
  const label = { name, step, key: shortened(key) };
  const claimFor = (semaphore: string, demand: Claim['demand']): Claim => ({
    attemptId,
    semaphore,
    concurrencyMax,
    demand,
    mayHaveRun,
    sinceMs,
    label,
    ...(isJob && { isJob }),
  });
  const ordered = priority !== undefined && { priority };
  if (queue !== undefined)
    return claimFor(semaphoreNameOf(semaphoreOfQueue(queue), key), { queue, ...ordered });
  const prefix = limitName === undefined ? name : `#${limitName}`;
  // A key belongs to one total, so its name differs from that of the same key without a total.
  if (request.total !== undefined)
    return claimFor(semaphoreNameOf(prefix, 'total', key), {
      rate,
      ...ordered,
      total: { ...request.total, pool: semaphoreNameOf(prefix) },
    });
  return claimFor(semaphoreNameOf(prefix, key), { rate, ...ordered });
}

function semaphoreNameOf(...parts: (string | undefined)[]): string {
  const name = JSON.stringify(parts);
  return name.length <= NAME_LENGTH_MAX ? name : hashOf(name);
}

/** Each waiter keeps its key in memory. */
function shortened(key: string | undefined): string | undefined {
  if (key === undefined || key.length <= NAME_LENGTH_MAX) return key;
  return `${key.slice(0, NAME_LENGTH_MAX / 2)}…${hashOf(key)}`;
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}
