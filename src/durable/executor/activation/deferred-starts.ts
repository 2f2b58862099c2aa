import { Queue } from '../../../../machines/shared/queue.ts';
import type { Instance } from '../instance/instance.ts';

interface UnusedPermit {
  readonly attemptId: string;
  readonly onStart: (() => void) | undefined;
  readonly haveTimersFired: () => boolean;
}

/** Starts waiting attempts only after the timers that were due first have passed through the mailbox. */
export class DeferredStarts {
  readonly #instance: Instance;
  readonly #permits = new Queue<UnusedPermit>();
  /** Checks the timers that precede the held attempts. */
  #mayStartHeld: (() => boolean) | undefined;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  get hasPermits(): boolean {
    return this.#permits.length > 0;
  }

  addPermit(attemptId: string, onStart: UnusedPermit['onStart']): void {
    this.#permits.push({ attemptId, onStart, haveTimersFired: this.#instance.markDueTimers() });
  }

  usePermits(): void {
    while (this.#permits.at(0)?.haveTimersFired()) {
      const { attemptId, onStart } = this.#permits.shift()!;
      if (this.#instance.attempts?.grant(attemptId)) onStart?.();
    }
  }

  startHeld(): void {
    this.#mayStartHeld ??= this.#instance.markDueTimers();
    if (!this.#mayStartHeld()) return;
    this.#mayStartHeld = undefined;
    this.#instance.attempts!.startHeld();
  }
}
