import type { Alarm, Cancel, Clock } from '../../../actors/core/world.ts';

interface ShardClockOptions {
  readonly clock: Clock;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  /** Requests a turn that calls {@link ShardClock.runDeferred}. */
  readonly wake: () => void;
}

/** The clocks of a shard. Every callback runs in a turn of the shard, so its changes are committed. */
export class ShardClock {
  /** Returns the wall-clock time. */
  readonly timeMs: () => number;
  readonly #options: ShardClockOptions;
  #deferred: (() => void)[] = [];

  constructor(options: ShardClockOptions) {
    this.#options = options;
    this.timeMs = options.timeMs;
  }

  now(): number {
    return this.#options.clock.now();
  }

  after(ms: number, run: () => void): Cancel {
    return this.#inTurn((due) => this.#options.clock.after(ms, due), run);
  }

  /** Calls `run` once {@link timeMs} has reached a time, or has gone back beyond `earliestMs`. */
  alarm(atMs: number, run: () => void, earliestMs?: number): Cancel {
    return this.#inTurn((due) => this.#options.alarm(atMs, due, earliestMs), run);
  }

  /** Causes another turn, in which background work can continue. */
  requestTurn(): void {
    this.after(0, () => {});
  }

  /** Runs a callback in the next turn. Callbacks run in order. */
  defer(callback: () => void): void {
    if (this.#deferred.push(callback) === 1) this.#options.wake();
  }

  runDeferred(): void {
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const callback of deferred) callback();
  }

  /** Starts a timer whose callback runs in a turn, unless it is cancelled before that turn. */
  #inTurn(start: (due: () => void) => Cancel, run: () => void): Cancel {
    let isCancelled = false;
    const cancel = start(() =>
      this.defer(() => {
        if (!isCancelled) run();
      }),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}
