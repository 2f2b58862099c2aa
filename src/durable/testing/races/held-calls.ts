import { TimeoutError } from '../../../errors.ts';
import type { Submission } from '../../client/backlog.ts';
import { CALL_MS } from '../../client/call-limits.ts';
import { describeOperation } from '../../client/outcomes.ts';
import type { CallTransit } from '../../client/shard-session.ts';
import type { Operation } from '../../messages/operations.ts';
import { ActorReference } from '../../references/actor-reference.ts';
import type { Caller } from '../driven.ts';
import { DELAYS_PER_RUN, type Scheduler } from './scheduler.ts';

export const TEST = 'the test';

/** The methods that may wait for delayed inputs, with the position of their options. */
const WAITS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    waitFor: 1,
    request: 1,
    output: 0,
    describe: 0,
    history: 0,
    count: 1,
    queues: 0,
    list: 1,
    deadLetters: 1,
  }),
);

/** Passes an operation of a caller to the scheduler. Returns false if it is not held. */
type HoldCall = (operation: Operation, from: string, release: () => void) => boolean;

export interface Unanswered {
  /** Says who waits for what. */
  readonly text: string;
  timeout?: { readonly error: unknown; readonly atMs: number };
}

interface Batch {
  readonly caller: string;
  /** Undefined once it has been called. */
  arrive: (() => void) | undefined;
}

/** Makes a scheduler decide when the calls of a test arrive, and when they settle. */
export class HeldCalls implements CallTransit {
  /** The calls that have not settled, or have timed out. */
  readonly unanswered: Set<Unanswered> = new Set();
  readonly #scheduler: Scheduler;
  readonly #hold: HoldCall;
  /** Each resolves when its call has been released. */
  readonly #pending = new Set<Promise<void>>();
  /** The caller whose method is running synchronously. */
  #caller = TEST;
  readonly #batches = new WeakMap<Operation, Batch>();

  constructor(scheduler: Scheduler, hold: HoldCall) {
    this.#scheduler = scheduler;
    this.#hold = hold;
  }

  noteBatch(operations: readonly Operation[], arrive: () => void): void {
    const batch = { caller: this.#caller, arrive };
    for (const operation of operations) this.#batches.set(operation, batch);
  }

  holds({ operation, timeoutMs, reject }: Submission, admit: () => void): boolean {
    const { clock } = this.#scheduler.world.host;
    const batch = this.#batches.get(operation);
    const sentMs = clock.now();
    let noteReleased!: () => void;
    const released = new Promise<void>((resolve) => {
      noteReleased = resolve;
    });
    const release = (): void => {
      if (clock.now() === sentMs) cancelTimeout();
      this.#pending.delete(released);
      noteReleased();
      noteArrival(batch);
      try {
        admit();
      } catch (error) {
        reject(error as Error);
      }
    };
    if (!this.#hold(operation, batch?.caller ?? this.#caller, release)) {
      noteArrival(batch);
      return false;
    }
    this.#pending.add(released);
    // The session counts from the release. That suits the default timeout, but not one that the test has chosen.
    const timeOut = (): void => reject(new TimeoutError(describeOperation(operation), timeoutMs));
    const isChosen = timeoutMs !== CALL_MS && Number.isFinite(timeoutMs);
    const cancelTimeout = isChosen ? clock.after(timeoutMs, timeOut) : () => {};
    return true;
  }

  afterHeld(run: () => void): void {
    if (this.#pending.size === 0) run();
    else void Promise.all(this.#pending).then(run);
  }

  callerOf(client: number, plain: Caller): Caller {
    const from = client === 0 ? TEST : `client ${client}`;
    return {
      invoke: (target, name, method, values) => {
        this.#caller = from;
        try {
          return plain.invoke(target, name, method, this.#withTimeout(values, WAITS.get(name)));
        } finally {
          this.#caller = TEST;
        }
      },
      drive: (promise, target, label) => {
        const actor = target instanceof ActorReference ? `${target.machine}/${target.id}` : '';
        const hold = (data: unknown) =>
          new Promise<void>((release) => {
            if (!this.#scheduler.hold({ kind: 'return', actor, from, label, data, maxMs: 0, release }))
              release();
          });
        const call: Unanswered = { text: `${from} waits for ${label}${actor && ` on ${actor}`}` };
        this.unanswered.add(call);
        promise.then(
          () => this.unanswered.delete(call),
          (error: unknown) => {
            if (error instanceof TimeoutError)
              call.timeout = { error, atMs: this.#scheduler.world.elapsedMs };
            else this.unanswered.delete(call);
          },
        );
        // A report shows errors and replies. The other results repeat what its steps show.
        const returned = promise
          .then((result) => hold(label === 'request' ? result : undefined), hold)
          .then(() => promise);
        return plain.drive(returned, target, label);
      },
    };
  }

  /** Extends a default timeout, so that the delays alone never fail a test. */
  #withTimeout(values: unknown[], index: number | undefined): unknown[] {
    if (index === undefined) return values;
    const given = (values[index] ?? {}) as { readonly timeoutMs?: number; readonly timeout?: number };
    if (typeof given !== 'object' || (given.timeoutMs ?? given.timeout) !== undefined) return values;
    const timeoutMs = CALL_MS + 2 * DELAYS_PER_RUN * this.#scheduler.delayMsMax;
    return Object.assign([...values], { [index]: { ...given, timeoutMs } });
  }
}

function noteArrival(batch: Batch | undefined): void {
  if (batch?.arrive === undefined) return;
  batch.arrive();
  batch.arrive = undefined;
}
