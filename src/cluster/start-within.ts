import { realClock } from '../../actors/platform/real-time.ts';
import { NoQuorumError } from '../errors.ts';

interface Startable extends AsyncDisposable {
  start(): Promise<void>;
}

/**
 * Starts a cluster and waits until it is ready. Closes the cluster if it fails, times out or is aborted.
 * @throws NoQuorumError after `timeoutMs`.
 */
export async function startWithin<Started extends Startable>(
  cluster: Started,
  timeoutMs: number,
  signal?: AbortSignal,
  reasonOfDelay: () => Error | undefined = () => undefined,
): Promise<Started> {
  let hasTimedOut = false;
  const giveUp = () => void cluster[Symbol.asyncDispose]();
  const cancelLimit = realClock.after(timeoutMs, () => {
    hasTimedOut = true;
    giveUp();
  });
  signal?.addEventListener('abort', giveUp, { once: true });
  try {
    const starting = cluster.start();
    if (signal?.aborted) giveUp();
    await starting;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw hasTimedOut ? noQuorumToConnect(timeoutMs, reasonOfDelay()?.message) : error;
  } finally {
    cancelLimit();
    signal?.removeEventListener('abort', giveUp);
  }
  return cluster;
}

export function noQuorumToConnect(timeoutMs: number, reason: string | undefined): NoQuorumError {
  const error = new NoQuorumError('connecting to the cluster', timeoutMs, []);
  if (reason !== undefined) error.message += ` (${reason})`;
  return error;
}
