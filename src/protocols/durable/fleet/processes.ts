import { loadWorker } from '../../../../actors/core/load-worker.ts';
import type { WorkerContext } from '../../../../actors/core/worker.ts';
import type { Cancel, Clock } from '../../../../actors/core/world.ts';
import type { SimulatedHostOptions } from '../../../../actors/hosts/simulated/index.ts';

type LoadWorker = NonNullable<SimulatedHostOptions['loadWorker']>;
type WallClock = Pick<WorkerContext, 'timeMs' | 'alarm'>;

/** Makes nodes behave like processes: each has a wall clock of its own, and its actors know where they run. */
export class Processes {
  /** The node whose executor has last run the code of an actor, and a clock that stops with that executor. */
  current: { readonly node: string; readonly clock: Clock } | undefined;
  readonly #aheadMs = new Map<string, number>();
  /** The functions that set the pending alarms again. */
  readonly #alarms = new Set<() => void>();

  around(load: LoadWorker = (reference, context) => loadWorker(reference, context)): LoadWorker {
    return (reference, context, node) =>
      load(
        reference,
        {
          ...context,
          ...this.wallClockOf(node, context),
          runAs: (owner, step, run) => {
            this.current = { node, clock: context.clock };
            return context.runAs(owner, step, run);
          },
        },
        node,
      );
  }

  setClock(node: string, aheadMs: number): void {
    this.#aheadMs.set(node, aheadMs);
    for (const set of this.#alarms) set();
  }

  wallClockOf(node: string, { timeMs, alarm }: WallClock): WallClock {
    const aheadMs = (): number => this.#aheadMs.get(node) ?? 0;
    return {
      timeMs: () => timeMs() + aheadMs(),
      alarm: (atMs, run) => {
        let cancel: Cancel | undefined;
        const set = (): void => {
          cancel?.();
          cancel = alarm(atMs - aheadMs(), () => this.#alarms.delete(set) && run());
        };
        this.#alarms.add(set);
        set();
        return () => this.#alarms.delete(set) && cancel!();
      },
    };
  }
}
