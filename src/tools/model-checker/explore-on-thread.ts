import { MessageChannel } from 'node:worker_threads';
import { realClock } from '../../../actors/platform/real-time.ts';
import { unpackError } from '../../../actors/platform/thread-errors.ts';
import { threadFile } from '../../../actors/platform/worker-threads.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { simulationThreads } from '../simulation/swarm/simulation-threads.ts';
import { BadProtocolError } from '../simulation/user-protocol/mistakes.ts';
import type { Explored, ExploreProgress } from './explore.ts';
import type { NamedSettings } from './explore-protocol.ts';
import type { ExploreOutcome, ExploreTask } from './explore-thread.ts';

const THREAD = threadFile('explore-thread', import.meta.url);
/** How long the thread may take to stop, after the time limit and after an interruption. */
const GRACE_MS = { until: 10_000, signal: 2000 };

interface ThreadOptions {
  readonly untilMs: number;
  readonly signal: AbortSignal;
  onProgress(progress: ExploreProgress): void;
}

/**
 * Explores on another thread, which can be ended even while the user's code runs an endless loop.
 * @throws BadProtocolError if that was necessary.
 */
export async function exploreOnThread(
  settings: NamedSettings,
  { untilMs, signal, onProgress }: ThreadOptions,
): Promise<Explored> {
  const pool = simulationThreads(THREAD, 1);
  const { port1, port2: port } = new MessageChannel();
  const task: ExploreTask = { settings, port, stop: new Int32Array(new SharedArrayBuffer(4)) };
  const stuck = new AbortController();
  const stop = (graceMs: number): void => {
    Atomics.store(task.stop, 0, 1);
    realClock.after(graceMs, () => stuck.abort(), false);
  };
  port1.on('message', onProgress);
  if (signal.aborted) stop(GRACE_MS.until);
  signal.addEventListener('abort', () => stop(GRACE_MS.signal));
  const cancel = realClock.after(untilMs, () => stop(GRACE_MS.until));
  try {
    const outcome: ExploreOutcome = await pool.run(task, {
      transferList: [port] as never,
      signal: stuck.signal,
    });
    if ('explored' in outcome) return outcome.explored;
    const { code, message } = outcome.error;
    throw code === 'SYNOD_BAD_OPTION'
      ? new BadOptionError('protocol', settings.protocol, '', message)
      : unpackError(outcome.error);
  } catch (error) {
    if (!stuck.signal.aborted && Object(error).code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error;
    throw new BadProtocolError(
      `one step of the exploration ${stuck.signal.aborted ? 'does not end' : 'has used up the memory'}. Look for an endless loop in an ` +
        'action or an invariant, or for roles on one node that answer each other forever',
    );
  } finally {
    cancel();
    port1.close();
    await pool.destroy();
  }
}
