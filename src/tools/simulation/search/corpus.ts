import type { Random } from '../../../../actors/core/world.ts';
import { pickWeighted } from '../pick.ts';
import type { Visit } from './coverage.ts';
import { type Examined, isShort, type WholeSchedule } from './schedule.ts';

/** How often a run continues at a transition. These are far fewer than states, and a rare one more often begins a bug. */
const TRANSITION_SHARE = 0.6;

interface Kept {
  readonly schedule: WholeSchedule;
  readonly reached: readonly number[];
}

/** A state that short runs have reached, and the run that has reached it soonest. */
interface BranchPoint {
  schedule: WholeSchedule;
  visit: Visit;
  /** The number of short runs that have reached the state. */
  hits: number;
}

/** Stores the runs that reached new states, and counts how many runs reached each state. Short and long runs count separately. */
export class Corpus {
  readonly #kept: Kept[] = [];
  readonly #long: Kept[] = [];
  /** The number of long runs that have reached each state. */
  readonly #hits = new Map<number, number>();
  readonly #points = new Map<number, BranchPoint>();
  readonly #transitions: BranchPoint[] = [];
  readonly #reached = new Set<number>();

  get size(): number {
    return this.#kept.length;
  }

  /** The number of distinct states reached. */
  get reached(): number {
    return this.#reached.size;
  }

  /**
   * Returns up to `runsMax` runs that together cover many states. The choice is greedy: each run adds the
   * most uncovered states.
   */
  best(runsMax: number): WholeSchedule[] {
    const remaining = new Set(this.#kept);
    const covered = new Set<number>();
    const chosen: WholeSchedule[] = [];
    while (chosen.length < runsMax) {
      let best: Kept | undefined;
      let most = 0;
      for (const kept of remaining) {
        // A run cannot add more states than it reached, so most runs can be skipped.
        if (kept.reached.length <= most) continue;
        const adds = kept.reached.reduce((sum, state) => sum + (covered.has(state) ? 0 : 1), 0);
        if (adds > most) [best, most] = [kept, adds];
      }
      if (best === undefined) break;
      remaining.delete(best);
      chosen.push(best.schedule);
      for (const state of best.reached) covered.add(state);
    }
    return chosen;
  }

  /** Counts a run's states, and keeps the run if any of them are new. Returns the number of new states. */
  add(examined: Omit<Examined, 'failure'>): number {
    const { schedule, reached } = examined;
    const fresh = isShort(schedule) ? this.#addShort(examined) : this.#addLong(examined);
    for (const state of reached) this.#reached.add(state);
    if (fresh > 0) this.#kept.push({ schedule, reached });
    return fresh;
  }

  /** Draws a long run, favoring runs that reached rare states. Returns undefined if there is none. */
  choose(random: Random): WholeSchedule | undefined {
    if (this.#long.length === 0) return undefined;
    return pickWeighted(random, this.#long, ({ reached }) => this.#weightOf(reached))?.schedule;
  }

  /** Draws a rare state, and returns the part of a short run that leads to it. Returns undefined if there is none. */
  choosePrefix(random: Random): WholeSchedule | undefined {
    const prefersTransition = random.next() < TRANSITION_SHARE && this.#transitions.length > 0;
    const points = prefersTransition ? this.#transitions : [...this.#points.values()];
    const point = pickWeighted(random, points, ({ hits }) => 1 / hits);
    return point && prefixOf(point.schedule, point.visit.atMs);
  }

  #addLong({ schedule, reached }: Omit<Examined, 'failure'>): number {
    const { length: fresh } = reached.filter((state) => !this.#hits.has(state));
    for (const state of reached) this.#hits.set(state, (this.#hits.get(state) ?? 0) + 1);
    if (fresh > 0) this.#long.push({ schedule, reached });
    return fresh;
  }

  #addShort({ schedule, reached, visits = [] }: Omit<Examined, 'failure'>): number {
    const known = this.#points.size;
    for (const [index, visit] of visits.entries()) {
      const point = this.#points.get(reached[index]!) ?? { schedule, visit, hits: 0 };
      this.#points.set(reached[index]!, point);
      if (point.hits === 0 && visit.isTransition) this.#transitions.push(point);
      point.hits += 1;
      if (visit.turns < point.visit.turns) Object.assign(point, { schedule, visit });
    }
    return this.#points.size - known;
  }

  #weightOf(reached: readonly number[]): number {
    let weight = 0;
    for (const state of reached) weight += 1 / this.#hits.get(state)!;
    return weight;
  }
}

/** Returns a short run that ends at an earlier time. */
function prefixOf(schedule: WholeSchedule, endMs: number): WholeSchedule {
  const { recorded } = schedule;
  let atMs = 0;
  const injections = recorded.storm.strikes.filter(({ waitMs, isAtStart }) => {
    atMs += waitMs;
    return isAtStart || atMs < endMs;
  });
  return {
    ...schedule,
    recorded: {
      ...recorded,
      storm: { ...recorded.storm, strikes: injections },
      short: { ...recorded.short!, endMs },
    },
  };
}
