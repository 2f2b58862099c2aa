import { SimulationStuckError } from '../../../actors/hosts/simulated/errors.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { promiseJobs } from '../../../actors/platform/real-time.ts';
import { runIn } from './machine-scope.ts';
import { PendingCall } from './pending-call.ts';
import type { RealWork } from './real-work.ts';

/** More events than this at one instant, without a completed call, mean that the actors will never rest. */
const EVENTS_MAX = 100_000;

/**
 * - `request`: time moves only while something awaits the call.
 * - `advance`: the call also waits for the real work that was started before it completed.
 * - `restart`: other calls do not settle before this one, so the test never sees a half-recovered system.
 */
export type CallKind = 'request' | 'advance' | 'restart';

/** Holds back the inputs of actors, and releases them in an order of its choice. */
export interface Holder {
  /** Whether any input is held. Virtual time then moves even if no call is awaited. */
  readonly isHolding: boolean;
  /** Releases one input, and returns false if none is due. */
  releaseNext(): boolean;
  /** Called when nothing more can happen unless the test acts. */
  noteRest(): void;
}

interface Call {
  readonly kind: CallKind;
  /** Whether virtual time may move for this call. */
  isAwaited: boolean;
  /** Passes the outcome to the caller. Undefined until the outcome is known. */
  settle?: () => void;
  reject(error: unknown): void;
}

/**
 * Runs a simulated host on demand, so that a test can use plain `await`. In order of priority, the driver:
 *
 * 1. runs the events that are due now,
 * 2. waits for the real work that machine code has started, if a call is awaited or has completed,
 * 3. settles the calls that have completed,
 * 4. releases an input that a race test has held back,
 * 5. waits for other real work, if a call is awaited,
 * 6. moves virtual time, if a call is awaited.
 *
 * With nothing to do, it holds no timer, and so does not keep the process alive.
 */
export class Driver {
  readonly #host: SimulatedHost;
  readonly #realWork: RealWork;
  readonly #recoveryMs: number;
  readonly #holder: Holder | undefined;
  readonly #calls = new Map<Call, PendingCall<unknown>>();
  #isRunning = false;
  /** Whether a call or machine code has made progress since time began to move. */
  #hasChanged = false;
  #failure: { readonly error: unknown } | undefined;

  /** @param recoveryMs How long heartbeats and polls alone may take to make progress, as in an election. */
  constructor(host: SimulatedHost, realWork: RealWork, recoveryMs: number, holder: Holder | undefined) {
    this.#holder = holder;
    this.#host = host;
    this.#realWork = realWork;
    this.#recoveryMs = recoveryMs;
  }

  /** Returns a promise with the outcome of `promise`, and runs the host until it has settled. */
  call<Result>(promise: Promise<Result>, kind: CallKind = 'request'): Promise<Result> {
    let call!: Call;
    const pending = new PendingCall<Result>((resolve, reject) => {
      call = { kind, isAwaited: kind !== 'request', reject };
      const complete = (settle: () => void): void => {
        call.settle = settle;
        this.noteChange();
      };
      promise.then(
        (value) => complete(() => resolve(value)),
        (error) => complete(() => reject(error)),
      );
    });
    if (this.#failure !== undefined) call.reject(this.#failure.error);
    else this.#calls.set(call, pending);
    this.noteChange();
    return pending.whenAwaited(() => {
      call.isAwaited = true;
      this.noteChange();
    });
  }

  /** Makes the driver reconsider before virtual time moves any further. */
  noteChange(): void {
    this.#hasChanged = true;
    this.wake();
  }

  /** Starts the driver, unless it is running. */
  wake(): void {
    if (this.#isRunning || this.#failure !== undefined) return;
    this.#isRunning = true;
    // Machine code may be the caller, and its scope must not extend to the host and the test's callbacks.
    runIn(undefined, () => void this.#run());
  }

  /** Keeps the pending calls from causing unhandled rejections, which would hide why a test ended early. */
  abandonCalls(): void {
    for (const pending of this.#calls.values()) pending.markHandled();
  }

  /** Stops for good, and rejects all pending and later calls. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#hasChanged = true;
    for (const call of this.#calls.keys()) call.reject(error);
    this.#calls.clear();
  }

  async #run(): Promise<void> {
    try {
      // The caller may be in the middle of scheduling an event.
      await undefined;
      while (this.#failure === undefined) {
        await this.#runDueEvents();
        if (this.#isDue) continue;
        if (this.#isHeldUp()) {
          await this.#realWork.poll();
          continue;
        }
        if (this.#settleCalls('request') || this.#settleCalls('restart')) continue;
        const awaited = [...this.#calls.keys()].filter(({ isAwaited }) => isAwaited);
        if (awaited.every(({ kind }) => kind !== 'restart') && this.#holder?.releaseNext()) continue;
        const isHolding = this.#holder?.isHolding === true;
        if (awaited.length === 0 && !isHolding) break;
        if (!isHolding && this.#realWork.isPending(awaited.some(({ kind }) => kind !== 'request'))) {
          await this.#realWork.poll();
        } else if (!this.#settleCalls('advance')) {
          await this.#moveTime();
          // Only the test or real work can complete the calls now, and either wakes the driver.
          if (!this.#hasChanged && !this.#isDue) break;
        }
      }
      this.#holder?.noteRest();
    } catch (error) {
      this.fail(error);
    }
    this.#isRunning = false;
  }

  #isHeldUp(): boolean {
    const isNeeded = [...this.#calls.keys()].some(
      ({ isAwaited, settle }) => isAwaited || settle !== undefined,
    );
    return (isNeeded || this.#holder !== undefined) && this.#realWork.isBusy();
  }

  get #isDue(): boolean {
    const { nextMs, clock } = this.#host;
    return nextMs !== undefined && nextMs <= clock.now();
  }

  async #runDueEvents(): Promise<void> {
    let events = 0;
    await this.#host.runUntil(() => !this.#isDue || ++events > EVENTS_MAX || this.#failure !== undefined, 0);
    if (events > EVENTS_MAX) {
      const why = 'the actors keep each other busy without a delay, so they never rest';
      throw new SimulationStuckError(this.#host.clock.now(), why);
    }
    await promiseJobs();
  }

  /** Settles the completed calls of one kind, and returns whether there were any. */
  #settleCalls(kind: CallKind): boolean {
    const calls = [...this.#calls.keys()];
    if (calls.some((call) => call.kind === 'restart' && call.settle === undefined)) return false;
    const completed = calls.filter((call) => call.kind === kind && call.settle !== undefined);
    for (const call of completed) {
      this.#calls.delete(call);
      call.settle?.();
    }
    return completed.length > 0;
  }

  /** Moves time until a call or machine code makes progress, or until no more progress is to be expected. */
  async #moveTime(): Promise<void> {
    const host = this.#host;
    const recoveredMs = host.clock.now() + this.#recoveryMs;
    const isAtRest = (): boolean =>
      host.nextMs === undefined ||
      (host.hasOnlyPeriodicEvents && !this.#isDue && host.clock.now() >= recoveredMs);
    this.#hasChanged = false;
    await host.runUntil(() => this.#hasChanged || isAtRest(), Number.POSITIVE_INFINITY);
  }
}
