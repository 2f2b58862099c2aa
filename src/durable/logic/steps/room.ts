import type { Capacity } from '../../messages/executor-messages.ts';
import { describeCall, labelOf } from './definition.ts';
import { FunctionTooLargeError } from './errors.ts';
import type { StepsHost } from './host.ts';
import type { Result, StepLog } from './step-log.ts';
import type { StepName } from './types.ts';

/** Results leave this much of an actor's size limit free, so that the steps of a compensation can still run. */
export const HEADROOM_BYTES: number = 256 * 1024;
/** Unreceived events leave at most this much free for results. */
const RESULTS_BYTES = 4 * 1024 * 1024;
/** Steps leave this much free, for what the estimates miss. */
const MARGIN_BYTES = 16 * 1024;
/** The size of a short result or error, which each running step reserves. */
const SHORT_BYTES = 384;
/** The approximate size of a stored step and of its child, without their names. */
const STEP_BYTES = 256;
/** How often the stored step, its child and its timer repeat the label. */
const LABEL_COPIES = 5;

/** Keeps a function within the size limit of its actor, by refusing a result, an event or a step in time. */
export class Room {
  readonly #host: StepsHost;
  readonly #log: StepLog;
  readonly #reservedBytes: number;

  /** @param actorId Is part of the idempotency key that a failed step stores. */
  constructor(host: StepsHost, log: StepLog, actorId: string) {
    this.#host = host;
    this.#log = log;
    this.#reservedBytes = reservedBytesFor(actorId);
  }

  /** How large a result can be. */
  get resultBytes(): number {
    return this.#freeBytes - HEADROOM_BYTES;
  }

  /**
   * Returns how large an event can be that the function does not receive yet. Such events leave as much room for results as
   * they take, so that callers cannot make a step fail.
   */
  eventBytes(unreceivedBytes: number): number {
    return eventBytesOf(this.resultBytes, unreceivedBytes);
  }

  /** Notes that the function has grown, or shrunk if `bytes` is negative. */
  use(bytes: number): void {
    this.#host.space.spareBytes -= bytes;
  }

  /** @throws FunctionTooLargeError unless a new step and its rejection fit. */
  addStep(step: StepName): void {
    this.use(STEP_BYTES + LABEL_COPIES * Buffer.byteLength(labelOf(step)));
    if (this.#freeBytes - this.#reservedBytes < MARGIN_BYTES)
      throw new FunctionTooLargeError(`the ${describeCall(step)} was not started`);
  }

  /** Returns the given result, or as much of its error as fits. Returns undefined if its output does not fit. */
  addResult(result: Result): Result | undefined {
    const host = this.#host;
    const bytes = host.sizeOf(result.status === 'error' ? result.error : result.output);
    let bytesMax = Math.max(SHORT_BYTES, this.resultBytes);
    if (bytes > bytesMax && this.#isCompensating)
      bytesMax = Math.max(bytesMax, (this.#freeBytes - MARGIN_BYTES) / 2);
    if (bytes <= bytesMax) {
      this.use(bytes);
      return result;
    }
    if (result.status !== 'error') return undefined;
    const error = host.copyThrown(result.error, bytesMax);
    this.use(host.sizeOf(error));
    return { status: 'error', error, output: undefined };
  }

  /** Whether the function was cancelled or a step has failed, after which results may use the headroom. */
  get #isCompensating(): boolean {
    const log = this.#log;
    return log.cancelledAt !== undefined || log.steps.some(({ status }) => status === 'error');
  }

  get #freeBytes(): number {
    return this.#host.space.spareBytes - this.#log.openKeys.size * this.#reservedBytes;
  }
}

/** Returns the capacity of a function that waits for its only step, and has no events. */
export function capacityOfJob(spareBytes: number, actorId: string): Capacity {
  const resultBytes = spareBytes - reservedBytesFor(actorId) - HEADROOM_BYTES;
  return { unreceived: 0, bytes: eventBytesOf(resultBytes, 0), awaitedBytes: resultBytes, awaited: [] };
}

function reservedBytesFor(actorId: string): number {
  return SHORT_BYTES + Buffer.byteLength(actorId);
}

function eventBytesOf(resultBytes: number, unreceivedBytes: number): number {
  return Math.floor(Math.max(resultBytes - RESULTS_BYTES, (resultBytes - unreceivedBytes) / 2));
}
