import { isDeepStrictEqual } from 'node:util';
import { redirectSnapshot } from '../../../../actors/xstate/overrides.ts';
import type { PromiseCreator } from '../../logic/retry/attempt-host.ts';
import { resolveIn, scope } from '../../logic/scope.ts';
import { nameOf } from '../activity.ts';
import { beginTask } from '../machine-scope.ts';
import type { Task } from '../task.ts';
import type { Input, Scheduler } from './scheduler.ts';

type Execution = NonNullable<Input['execution']>;

/**
 * Makes a scheduler decide when a promise runs. A promise stands for a request to a service, which takes effect at some
 * time before the result arrives. It does so even if the actor has stopped waiting or has crashed by then.
 */
export class HeldPromises {
  readonly #scheduler: Scheduler;
  readonly #onThrown: (place: string, error: unknown) => void;
  readonly #executions = new WeakMap<Task, Execution>();

  /** @param onThrown Called with the error of each promise that rejects, even if its actor never receives it. */
  constructor(scheduler: Scheduler, onThrown: (place: string, error: unknown) => void) {
    this.#scheduler = scheduler;
    this.#onThrown = onThrown;
  }

  run(actor: string, create: PromiseCreator, args: Parameters<PromiseCreator>[0]): Promise<unknown> {
    const scheduler = this.#scheduler;
    const label = nameOf(args.self);
    const observed = (result: Promise<unknown>): Promise<unknown> => {
      result.catch((error: unknown) => this.#onThrown(`${label} of ${actor}`, error));
      return result;
    };
    if (scheduler.letsPass()) return observed(new Promise((resolve) => resolve(create(args))));
    const execution = this.#begin();
    const hold = (input: Pick<Input, 'kind' | 'data' | 'hasThrown' | 'release'>): boolean =>
      scheduler.hold({ ...input, actor, label, execution, maxMs: this.#leftMs(execution) });
    return new Promise((resolve, reject) => {
      const input = copyOf(args.input);
      const start = starterOf(create, args, input);
      const run = (): void => {
        this.#executions.set(beginTask({ actor, name: label }), execution);
        observed(start()).then(
          (data) => hold({ kind: 'result', data, release: () => resolve(data) }),
          (data) => hold({ kind: 'result', data, hasThrown: true, release: () => reject(data) }),
        );
      };
      hold({ kind: 'effect', data: input, release: () => scheduler.world.runMachineCode(run) });
    });
  }

  /** See `Interference.holdsTask`. */
  holdsTask(task: Task, minMs: number, release: () => void): boolean {
    if (this.#scheduler.isStopped) {
      // The fake may hold a lock that the next run needs. One that only polls is left behind.
      if (minMs === 0) release();
      return true;
    }
    if (task.origin === undefined) return false;
    const { actor, name: label } = task.origin;
    const execution = this.#executions.get(task) ?? this.#begin();
    this.#executions.set(task, execution);
    const maxMs = Math.max(minMs, this.#leftMs(execution));
    return this.#scheduler.hold({ kind: 'effect', actor, label, execution, isResumed: true, maxMs, release });
  }

  #begin(): Execution {
    return { deadlineMs: this.#scheduler.world.elapsedMs + this.#scheduler.delayMsMax };
  }

  #leftMs({ deadlineMs }: Execution): number {
    return Math.max(0, deadlineMs - this.#scheduler.world.elapsedMs);
  }
}

/** In production, the code starts immediately. So it must start with the input, the attempt and the signal as they are now. */
function starterOf(
  create: PromiseCreator,
  args: Parameters<PromiseCreator>[0],
  input: unknown,
): () => Promise<unknown> {
  const { self, signal } = args;
  const snapshot = self.getSnapshot();
  const store = scope.getStore();
  return () => {
    const controller = new AbortController();
    const unchanged = isDeepStrictEqual(input, args.input) ? args.input : input;
    const restore = redirectSnapshot(self, () => snapshot);
    const result = new Promise((resolve) =>
      resolve(resolveIn(store, () => create({ ...args, input: unchanged, signal: controller.signal }))),
    );
    restore();
    const abort = (): void => controller.abort(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
    return result;
  };
}

/** Returns the value itself if it has no exact copy. */
function copyOf(value: unknown): unknown {
  try {
    const copy = structuredClone(value);
    return isDeepStrictEqual(copy, value) ? copy : value;
  } catch {
    return value;
  }
}
