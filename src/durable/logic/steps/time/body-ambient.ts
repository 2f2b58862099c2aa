import type { AnyActorRef } from 'xstate';
import { type Ambient, addAmbientSource } from '../../../../../actors/platform/ambient.ts';
import { freshId } from '../../../../../actors/platform/real-time.ts';
import { RandomStream } from '../../../../../actors/support/random-stream.ts';
import { clockOf } from '../../../../../actors/xstate/actors.ts';
import { scope } from '../../scope.ts';
import type { StepsHost } from '../host.ts';
import { isInserted } from '../insertions.ts';
import { PLAIN_HOST } from '../plain-host.ts';
import type { StepLog } from '../step-log.ts';
import type { LoggedStep } from '../step-states.ts';

/*
 * The times and the random values of a function's body follow from the run's origin, and from the result that the body
 * has received last. They do not depend on what the body has drawn before that result. So they stay the same when a retry
 * changes the order of parallel branches, or when a deploy adds a draw elsewhere.
 */

/** Stored in the snapshot of a run, once its body has read a clock or drawn a random value. */
export interface Origin {
  readonly seed: string;
  /** The time of the body before its first result. */
  readonly startedAt: number;
}

addAmbientSource(() => scope.getStore()?.execution?.ambient);

/** Keeps the origin of a run for all its executions. */
export class RunOrigin {
  stored: Origin | undefined;
  /** Set while Synod runs code within the body that a replay does not repeat. */
  isHidden = false;
  /** False under a simulated clock of XState, whose times are no dates. */
  readonly hasDates: boolean;
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;

  constructor(stored: Origin | undefined, self: AnyActorRef, host: StepsHost) {
    this.stored = stored;
    this.hasDates = host !== PLAIN_HOST || !('now' in clockOf(self));
    this.#self = self;
    this.#host = host;
  }

  /** Returns the origin for a value that the body is about to see. */
  use(log: StepLog): Origin {
    this.#host.storeBeforeAttempts();
    this.stored ??= {
      seed: freshId(),
      startedAt: log.at(0)?.startedAt ?? Math.floor(this.hide(() => this.#host.timeMs(this.#self))),
    };
    return this.stored;
  }

  /** Calls `run` with real clocks and real random values. */
  hide<Result>(run: () => Result): Result {
    const { isHidden } = this;
    this.isHidden = true;
    try {
      return run();
    } finally {
      this.isHidden = isHidden;
    }
  }
}

/** The clocks and the random values of one execution. */
export class BodyAmbient implements Ambient {
  readonly #origin: RunOrigin;
  readonly #log: StepLog;
  #last: LoggedStep | undefined;
  #random: RandomStream | undefined;

  constructor(origin: RunOrigin, log: StepLog) {
    this.#origin = origin;
    this.#log = log;
  }

  /** Undefined while the running code must see the real values. */
  get visible(): Ambient | undefined {
    if (this.#origin.isHidden) return undefined;
    if (this.#origin.hasDates) return this;
    const random = (): RandomStream => this.random;
    return {
      get random() {
        return random();
      },
    };
  }

  /** Call it when the body receives a result. The code after an inserted step may have run before, and keeps its values. */
  noteResult(step: LoggedStep): void {
    if (isInserted(step) || step.wasInserted) return;
    this.#last = step;
    this.#random = undefined;
  }

  timeMs(): number {
    const { startedAt } = this.#origin.use(this.#log);
    return this.#last?.endedAt ?? startedAt;
  }

  monotonicMs(): number {
    return this.timeMs() - this.#origin.use(this.#log).startedAt;
  }

  /** After a skip or a restore, another result can have the same order. Its time gives it other values. */
  get random(): RandomStream {
    const { seed } = this.#origin.use(this.#log);
    this.#random ??= new RandomStream(`${seed} ${this.#last?.order ?? 0} ${this.#last?.endedAt ?? 0}`);
    return this.#random;
  }
}
