import type { MessagePort } from 'node:worker_threads';
import { type PackedError, packError } from '../../../actors/platform/thread-errors.ts';
import { type Explored, exploreSmallWorld } from './explore.ts';
import { loadSettings, type NamedSettings } from './explore-protocol.ts';

export interface ExploreTask {
  readonly settings: NamedSettings;
  /** Receives the progress. */
  readonly port: MessagePort;
  /** Shared memory, whose only cell becomes 1 to stop the exploration. */
  readonly stop: Int32Array;
}

export type ExploreOutcome = { readonly explored: Explored } | { readonly error: PackedError };

export default async function explore({ settings, port, stop }: ExploreTask): Promise<ExploreOutcome> {
  try {
    const explored = await exploreSmallWorld({
      ...(await loadSettings(settings)),
      isOver(progress) {
        port.postMessage(progress);
        return Atomics.load(stop, 0) === 1;
      },
    });
    return { explored };
  } catch (error) {
    return { error: packError(error) };
  }
}
