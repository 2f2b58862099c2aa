import { loadWorker } from '../../../../actors/core/load-worker.ts';
import type { Random } from '../../../../actors/core/world.ts';
import type { SimulatedHostOptions } from '../../../../actors/hosts/simulated/index.ts';

/**
 * Makes executors receive each frame up to `msMax` late, but in order. A simulated transition takes no time,
 * so a shard would otherwise hardly ever commit while a mailbox entry is tentative.
 */
export function laggingExecutors(
  msMax: number,
  random: Random,
): NonNullable<SimulatedHostOptions['loadWorker']> {
  return async (reference, context) => {
    const executor = await loadWorker(reference, context);
    const frames: Uint8Array[] = [];
    return {
      ...executor,
      receive(frame) {
        frames.push(frame);
        context.clock.after(random.next() * msMax, () => executor.receive(frames.shift()!));
      },
    };
  };
}
