import type { AnyActorRef } from 'xstate';
import type { SavedInstance } from '../../data/saved-machine.ts';
import { EVENT_CAUSE, outcomeCause, type Reservation, timerCause } from '../../messages/executor-messages.ts';
import { staticPathOf } from './children.ts';

const NONE: readonly Reservation[] = [];

/**
 * Assigns the numbers that make idempotency keys unique.
 *
 * A macrostep that is rolled back may have started promises, so no other macrostep may use its numbers. However, a
 * restart repeats timers and outcomes, possibly after other inputs, and `retry` repeats any event. The repeated
 * macrostep must produce the same keys, so its numbers are reserved for it.
 */
export class ChildNumbers {
  /** The highest number assigned so far. */
  last: number;
  /** New numbers are above this one. It belongs to the current input, so it is the same if a macrostep is repeated. */
  floor = 0;
  /** See `ActorRecord.keyGeneration`. */
  readonly generation: number;
  /** How many calls of `receive` the current macrostep has completed. */
  receives = 0;
  /** Set if the current macrostep repeats one that was rolled back: one of its reservations. */
  rolledBack: Reservation | undefined;
  /** The reservations that the current macrostep has not used, including those of other macrosteps. */
  #reserved: readonly Reservation[];
  /** The input of the current macrostep, or undefined between macrosteps. */
  #cause: string | undefined;
  #assigned: { readonly child: AnyActorRef; readonly number: number }[] | undefined;

  constructor(
    saved: SavedInstance | undefined,
    reservations: readonly Reservation[] | undefined,
    generation = 0,
  ) {
    this.generation = generation;
    this.last = saved?.lastChild ?? 0;
    this.#reserved = saved && reservations ? stillPossible(reservations, saved) : NONE;
  }

  /** The reservations to store if the current macrostep is rolled back. */
  get reservations(): readonly Reservation[] {
    const assigned = this.#assigned ?? [];
    const { floor = 0, generation = 0, receives = 0 } = this.rolledBack ?? this;
    return [
      ...assigned.map(
        ({ child, number }): Reservation => ({
          cause: this.#cause!,
          path: pathOf(child),
          number,
          ...(floor > 0 && { floor }),
          ...(generation > 0 && { generation }),
          ...(receives > 0 && { receives }),
        }),
      ),
      ...this.#reserved,
    ];
  }

  /** @param cause From {@link timerCause} or {@link outcomeCause}. Undefined for any other input. */
  beginMacrostep(cause: string | undefined): void {
    this.#cause = cause ?? EVENT_CAUSE;
    this.rolledBack = this.#reserved.find(
      (other) => other.cause === this.#cause || other.cause === EVENT_CAUSE,
    );
    this.receives = 0;
    this.#assigned = undefined;
  }

  /**
   * Lets a load count as the repetition of a skipped outcome, if a function had received events in its macrostep. The skip
   * does not drop these events, so they lead to the same steps again.
   */
  noteSkipped(child: number): void {
    this.rolledBack ??= this.#reserved.find(
      ({ cause, receives }) => cause === outcomeCause(child) && receives,
    );
  }

  /**
   * Ends a macrostep that has succeeded. A retried event is the first macrostep, so no later macrostep is its
   * repetition.
   */
  endMacrostep(): void {
    this.#cause = undefined;
    this.rolledBack = undefined;
    this.#assigned = undefined;
    if (this.#reserved.length > 0)
      this.#reserved = this.#reserved.filter(({ cause }) => cause !== EVENT_CAUSE);
  }

  assign(child: AnyActorRef): number {
    if (this.#cause === undefined) return this.#next();
    const number = this.#takeReserved(child) ?? this.#next();
    this.#assigned ??= [];
    this.#assigned.push({ child, number });
    return number;
  }

  #next(): number {
    this.last = Math.max(this.last, this.floor) + 1;
    return this.last;
  }

  #takeReserved(child: AnyActorRef): number | undefined {
    if (this.#reserved.length === 0) return undefined;
    const ownPath = pathOf(child);
    const found = this.#reserved.find(({ cause, path }) => cause === this.#cause && path === ownPath);
    if (found !== undefined) this.#reserved = this.#reserved.filter((other) => other !== found);
    return found?.number;
  }
}

function pathOf(child: AnyActorRef): string {
  return staticPathOf(child).join('/');
}

/** Drops the reservations whose timer or child no longer exists. */
function stillPossible(
  reservations: readonly Reservation[],
  { timers, children = [] }: SavedInstance,
): Reservation[] {
  const causes = new Set([
    EVENT_CAUSE,
    ...timers.map(({ number }) => timerCause(number)),
    ...children.map(([, number]) => outcomeCause(number)),
  ]);
  return reservations.filter(({ cause }) => causes.has(cause));
}
