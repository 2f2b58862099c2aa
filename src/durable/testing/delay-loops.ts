import { SimulationStuckError } from '../../../actors/hosts/simulated/errors.ts';
import type { Deed } from './activity.ts';

/** How often one delay of one actor may elapse at one instant. */
const REPEATS_MAX = 1000;

/** Detects a loop of `after` transitions without a delay, long before the driver's limit on all events does. */
export class DelayLoops {
  readonly #counts = new Map<string, number>();
  #atMs = 0;

  /** Counts a deed, and returns an error if it is part of such a loop. */
  note({ actor, kind, name }: Deed, nowMs: number): Error | undefined {
    if (kind !== 'event' || !name?.startsWith('xstate.after.')) return undefined;
    if (nowMs !== this.#atMs) this.#counts.clear();
    this.#atMs = nowMs;
    const subject = `${actor} received ${name}`;
    const count = (this.#counts.get(subject) ?? 0) + 1;
    this.#counts.set(subject, count);
    if (count <= REPEATS_MAX) return undefined;
    const why = `${subject} more than ${REPEATS_MAX} times while no time passed, so the actors never rest. Give the loop a delay of at least 1 ms`;
    return new SimulationStuckError(nowMs, why);
  }
}
