import type { Call } from './call.ts';
import { isWait } from './definition.ts';
import type { StepLog } from './step-log.ts';
import type { LoggedStep } from './step-states.ts';
import { isOpen, orderOf } from './step-states.ts';

/** An inserted result uses this share of the gap before the next one. The rest is left for further insertions. */
const GAP_SHARE = 2 ** -10;

/** Returns whether a step was started before stored ones, with which the function has not caught up yet. */
export function isInserted(step: LoggedStep | undefined): boolean {
  return step?.insertedAtOrder !== undefined || isInsertedByEarlierRelease(step);
}

export function isOpenInsertion(step: LoggedStep | undefined): boolean {
  return isOpen(step) && isInserted(step);
}

/** In older data, a running inserted step has an `order` instead of `insertedAtOrder`. */
function isInsertedByEarlierRelease(step: LoggedStep | undefined): boolean {
  return step?.status === 'running' && orderOf(step) !== undefined;
}

/**
 * Fits the steps that a deploy has inserted into the order of the stored results. An inserted step takes time that the
 * original run did not spend, which must not change the winner of a race. Later results therefore wait for it.
 */
export class Insertions {
  /** The highest order that earlier executions may have received. */
  readonly orderAtStart: number;
  readonly #log: StepLog;
  readonly #ahead: ReadonlySet<string>;
  /** The pending calls that are inserted, each with the order that its result must exceed. */
  readonly #pending = new Map<Call, number>();
  /** The keys of the results that lay ahead when this was first needed, latest first. */
  #byOrder: string[] | undefined;

  /** @param ahead The stored entries that the function has yet to ask for. */
  constructor(log: StepLog, ahead: ReadonlySet<string>) {
    this.#log = log;
    this.#ahead = ahead;
    this.orderAtStart = log.thrownOrder ?? log.lastOrder;
  }

  /** @param lastOrder The order of the result that has led to the call. */
  add(call: Call, lastOrder: number): void {
    // An undeclared step waits for the inserted ones that are running, so their results cannot wait for it.
    if (this.#isUndeclared(call) && this.#log.openSteps.some(isInserted)) return;
    this.#pending.set(call, lastOrder);
  }

  delete(call: Call): void {
    this.#pending.delete(call);
  }

  /** Notes that the function has caught up, so that the pending calls are steps like any other. */
  clear(): void {
    this.#pending.clear();
  }

  /** Notes that the function has received a result, which the pending calls can no longer precede. */
  notePassed(order: number): void {
    for (const [call, lastOrder] of this.#pending) if (order > lastOrder) this.#pending.set(call, order);
  }

  /** Returns whether the result of a call has to wait for an inserted step. */
  holdsBack(ready: Call): boolean {
    if (this.#pending.size === 0) return false;
    for (const inserted of this.#pending.keys()) if (this.#mustPrecede(inserted, ready)) return true;
    return false;
  }

  #mustPrecede(inserted: Call, ready: Call): boolean {
    const strandsActor = this.#isUndeclared(inserted);
    // A wait could hold the others back forever.
    if (isWait(inserted.step.kind) && !strandsActor) return false;
    const result = this.#log.stepOf(ready.key);
    const order = result.order ?? 0;
    const stored = this.#log.get(inserted.key);
    if (isInsertedByEarlierRelease(stored)) return this.#orderOf(inserted.key) < order;
    // A result that has arrived since the deploy follows the whole history.
    const orderAtDeploy = stored?.insertedAtOrder ?? this.orderAtStart;
    if (order > orderAtDeploy) return this.#ahead.size > 0 && !isInserted(result);
    // The step belongs to a branch that was ahead of this one, or it hides an earlier result.
    return inserted.turn > ready.turn || this.#firstOrderAhead < order;
  }

  /**
   * Returns the order for the result of an inserted step, which lies before the results that the function has yet to
   * receive. Returns undefined if there are none, or if the step is not inserted.
   */
  orderFor(call: Call, ready: readonly string[]): number | undefined {
    const lastOrder = this.#pending.get(call);
    this.#pending.delete(call);
    if (lastOrder === undefined || isInsertedByEarlierRelease(this.#log.get(call.key))) return undefined;
    const orders = [...ready, ...this.#ahead].map((key) => this.#orderOf(key));
    const next = orders.reduce(
      (least, order) => (order > lastOrder ? Math.min(least, order) : least),
      Infinity,
    );
    return Number.isFinite(next) ? lastOrder + (next - lastOrder) * GAP_SHARE : undefined;
  }

  #isUndeclared({ key, request }: Call): boolean {
    return this.#log.isNew(key) && !request.options?.added;
  }

  get #firstOrderAhead(): number {
    this.#byOrder ??= [...this.#ahead]
      .filter((key) => Number.isFinite(this.#orderOf(key)))
      .sort((one, other) => this.#orderOf(other) - this.#orderOf(one));
    for (let key = this.#byOrder.at(-1); key !== undefined; key = this.#byOrder.at(-1)) {
      if (this.#ahead.has(key)) return this.#orderOf(key);
      this.#byOrder.pop();
    }
    return Number.POSITIVE_INFINITY;
  }

  #orderOf(key: string): number {
    return orderOf(this.#log.get(key)) ?? Number.POSITIVE_INFINITY;
  }
}
