import type { Call } from './call.ts';
import { isWait } from './definition.ts';
import { orderOf, type StepLog } from './step-log.ts';
import type { StoredStep } from './types.ts';

/** An inserted result uses this share of the gap before the next one. The rest is left for further insertions. */
const GAP_SHARE = 2 ** -10;
/** The distance between the orders that earlier releases choose for inserted steps. */
const EARLIER_DISTANCE = 2 ** -20;

/** Returns whether a step was started before stored ones, with which the function has not caught up yet. */
export function isInserted(step: StoredStep | undefined): boolean {
  return step?.insertedAtOrder !== undefined || isInsertedByEarlierRelease(step);
}

/** Earlier releases chose the `order` of an inserted step when it started. */
function isInsertedByEarlierRelease(step: StoredStep | undefined): boolean {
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
  readonly #isStrict: boolean;
  /** The pending calls that are inserted, each with the order that its result must exceed. */
  readonly #pending = new Map<Call, number>();
  /** The keys of the results that lay ahead when this was first needed, latest first. */
  #byOrder: string[] | undefined;

  /** @param ahead The stored entries that the function has yet to ask for. */
  constructor(log: StepLog, ahead: ReadonlySet<string>, isStrict: boolean) {
    this.#isStrict = isStrict;
    this.#log = log;
    this.#ahead = ahead;
    this.orderAtStart = log.thrownOrder ?? log.lastOrder;
  }

  /** @param lastOrder The order of the result that has led to the call. */
  add(call: Call, lastOrder: number): void {
    // An undeclared step waits for the inserted ones that are running, so their results cannot wait for it.
    const isRunning = (): boolean =>
      [...this.#log.running.values()].some((key) => isInserted(this.#log.get(key)));
    if (!(this.#isUndeclared(call) && isRunning())) this.#pending.set(call, lastOrder);
  }

  /** Returns the fields of a step that starts as an inserted one. An earlier release understands only its `order`. */
  marksFor(call: Call): Pick<StoredStep, 'insertedAtOrder' | 'order'> {
    const lastOrder = isWait(call.step.kind) ? undefined : this.#pending.get(call);
    const distance = EARLIER_DISTANCE * (this.#log.running.size + 1);
    return {
      insertedAtOrder: this.orderAtStart,
      ...(lastOrder !== undefined && { order: lastOrder + distance }),
    };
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
    const result = this.#log.get(ready.key)!;
    const order = result.order ?? 0;
    for (const call of this.#pending.keys()) {
      // A wait could hold the others back forever, unless it is about to strand the actor.
      if (isWait(call.step.kind) && !(this.#isStrict && this.#isUndeclared(call))) continue;
      const stored = this.#log.get(call.key);
      if (isInsertedByEarlierRelease(stored)) {
        if (stored!.order! < order) return true;
      } else if (order > (stored?.insertedAtOrder ?? this.orderAtStart)) {
        // The result has arrived since the deploy, so it follows the whole history.
        if (this.#ahead.size > 0 && !isInserted(result)) return true;
      } else if (call.turn > ready.turn || this.#firstOrderAhead < order) {
        // The step belongs to a branch that was ahead of this one, or it hides an earlier result.
        return true;
      }
    }
    return false;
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
    while (this.#byOrder.length > 0 && !this.#ahead.has(this.#byOrder.at(-1)!)) this.#byOrder.pop();
    return this.#orderOf(this.#byOrder.at(-1) ?? '');
  }

  #orderOf(key: string): number {
    return orderOf(this.#log.get(key)) ?? Number.POSITIVE_INFINITY;
  }
}
