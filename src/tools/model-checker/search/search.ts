import { types } from 'node:util';
import { BadProtocolError } from '../../simulation/user-protocol/mistakes.ts';
import { Violation } from '../../simulation/violation.ts';
import type { ClusterModel } from '../cluster-model.ts';
import { EventSteps } from '../event-steps.ts';
import type { PossibleFaults } from '../protocol-model.ts';
import { type EventAtNode, nodeOfEvent, type WorldEvent } from '../world-events.ts';
import type { WorldState } from '../world-state.ts';
import { type LeftOut, Limits, type Space } from './bounds.ts';
import { Choices } from './choices.ts';
import { PackedStates } from './packed-states.ts';
import { Variations } from './variations.ts';

/** The events by which a state was first reached, as a linked list that starts with the last event. */
export interface Trail {
  readonly before: Trail | undefined;
  readonly event: WorldEvent;
  readonly depth: number;
}

interface Visit {
  readonly state: string;
  readonly trail: Trail | undefined;
  /** The sleep set: the events that need not be explored in this state, as bits from {@link slotOf}. */
  readonly sleep: number;
  /** If the state was explored before, the events that were asleep then. Only these are explored now. */
  readonly only: number | undefined;
}

/** A visit whose events are being explored. */
interface Expansion {
  readonly visit: Visit;
  readonly state: WorldState;
  /** The events to explore. The variations of each event are appended once it has run. */
  readonly events: WorldEvent[];
  readonly isNew: (event: WorldEvent) => boolean;
  readonly mayDeviate: boolean;
  /** The sleep set of the visit, and the events that have been explored since. */
  asleep: number;
}

export interface SearchOptions {
  readonly faults: PossibleFaults;
  /** Whether to explore independent events in only one order. */
  readonly reduces: boolean;
}

export interface SearchProgress {
  /** The number of distinct states reached and checked. */
  readonly states: number;
  /** The number of events explored. */
  readonly events: number;
  /** The length of the longest path. */
  readonly depth: number;
  /**
   * At index n, the number of states that need n surprises to reach. Includes only fully explored values of
   * n.
   */
  readonly bySurprises: readonly number[];
}

export interface Finding {
  readonly violation: Violation;
  readonly trail: Trail;
  /** A rule that the run has obeyed, and that a shortened one must obey too. */
  readonly allows?: (state: WorldState, event: WorldEvent) => boolean;
}

/** The result of a search, which changes while the search runs. */
export interface SearchResult extends SearchProgress {
  states: number;
  events: number;
  depth: number;
  readonly bySurprises: number[];
  readonly space: Space;
  readonly leftOut: LeftOut;
  /** Whether all states within the bounds were explored. */
  isWhole: boolean;
  found?: Finding;
}

/** The work of one call to `advance`, in events. Basic runs get more, because they show most bugs. Running a node costs about as much as `perNodeStep` events. */
export const WORK = { basic: 2000, other: 700, perNodeStep: 100 };

/**
 * Explores every state once, in order of fewest surprises and then fewest events, so that the first violation
 * has a short path.
 */
export class Search {
  readonly result: SearchResult;
  readonly #model: ClusterModel;
  readonly #packed: PackedStates;
  readonly #limits: Limits;
  readonly #choices: Choices;
  /** Undefined for basic runs. */
  readonly #variations: Variations | undefined;
  /** Whether sleep sets are used. The order of events matters for surprises, and for the bounds that variations share. */
  readonly #reduces: boolean;
  /** All states reached so far, with their sleep sets. */
  readonly #seen = new Map<string, number>();
  /** The states with the current number of surprises. */
  #visits: Visit[] = [];
  readonly #slices: AsyncGenerator<void>;
  #workMax = 0;

  constructor(model: ClusterModel, space: Space, { faults, reduces }: SearchOptions) {
    const limits = new Limits(space);
    this.result = {
      space,
      states: 0,
      events: 0,
      depth: 0,
      bySurprises: [],
      leftOut: limits.leftOut,
      isWhole: false,
    };
    this.#model = model;
    this.#packed = new PackedStates(model.nodes, model.world.clients);
    this.#limits = limits;
    this.#choices = new Choices(model, limits, faults);
    this.#variations = space.isBasic ? undefined : new Variations(limits, faults, model.frames);
    this.#reduces = reduces && space.isBasic && space.surprises === undefined;
    this.#slices = this.#run();
  }

  /** Continues the search for a fixed amount of work. Returns whether it has ended. */
  async advance(): Promise<boolean> {
    this.#workMax = this.#work + this.workPerTurn;
    return (await this.#slices.next()).done === true;
  }

  get workPerTurn(): number {
    return this.result.space.isBasic ? WORK.basic : WORK.other;
  }

  get #work(): number {
    return this.result.events + WORK.perNodeStep * this.#model.nodes.steps;
  }

  async *#run(): AsyncGenerator<void> {
    const { result } = this;
    const { start } = this.#model;
    if (!this.#isWithinConstraint(start))
      throw new BadProtocolError(
        'the constraint is false in the initial state, so nothing would be checked. Correct it, and check the names of its fields',
      );
    this.#admit({ state: this.#packed.pack(start), trail: undefined, sleep: 0, only: undefined });
    let [before, earlier]: [Visit[], Visit[]] = [[], []];
    for (let count = 0; count <= (result.space.surprises ?? 0); count++) {
      for (const weight of [2, 1, 0] as const) {
        yield* this.#explore([this.#visits, before, earlier][weight]!, weight);
        if (result.found !== undefined) return;
      }
      result.bySurprises.push(this.#visits.length);
      [before, earlier] = [this.#visits, before];
      if (before.length + earlier.length === 0) break;
      this.#visits = [];
    }
    result.isWhole = true;
  }

  /** Explores the events that cost `weight` surprises. For 0, `visits` grows during the iteration. */
  async *#explore(visits: readonly Visit[], weight: 0 | 1 | 2): AsyncGenerator<void> {
    const { result } = this;
    const { world, nodes } = this.#model;
    for (const visit of visits) {
      const expansion = this.#expand(visit, weight);
      // The array grows during the iteration.
      for (const event of expansion.events) {
        if (!this.#isAwake(expansion, event)) continue;
        if (this.#work >= this.#workMax) yield;
        const steps = new EventSteps(nodes, event);
        const after = world.after(expansion.state, event, steps);
        const reached = types.isPromise(after) ? await after : after;
        result.events += 1;
        this.#noteOutcome(expansion, event, steps, reached);
        if (result.found !== undefined) return;
      }
    }
  }

  #expand(visit: Visit, weight: 0 | 1 | 2): Expansion {
    const state = this.#packed.unpack(visit.state, this.#model.names.length);
    return {
      visit,
      state,
      events: this.#eventsOf(state, weight, visit.trail === undefined),
      isNew: newEventFilter(),
      mayDeviate: weight === 2 || this.result.space.surprises === undefined,
      asleep: visit.sleep,
    };
  }

  #slotOf(event: WorldEvent): number {
    return this.#reduces ? slotOf(event, this.#model.names.length) : 0;
  }

  #isAwake({ visit, asleep }: Expansion, event: WorldEvent): boolean {
    const slot = this.#slotOf(event);
    if ((slot & asleep) !== 0) return false;
    return visit.only === undefined || (slot & visit.only) !== 0;
  }

  /** Records the violation that an event has caused, or queues the state that it has reached and its variations. */
  #noteOutcome(
    expansion: Expansion,
    event: WorldEvent,
    steps: EventSteps,
    reached: WorldState | Violation | undefined,
  ): void {
    const { visit, state, events, isNew, mayDeviate } = expansion;
    if (reached === undefined || reached === state) return;
    const trail: Trail = { before: visit.trail, event, depth: (visit.trail?.depth ?? 0) + 1 };
    if (reached instanceof Violation) {
      this.result.found = { violation: reached, trail };
      return;
    }
    // An event and its variation may both count toward one bound.
    if (!this.#limits.contains(reached)) return;
    if (this.#variations) events.push(...this.#variations.of(state, event, steps, mayDeviate).filter(isNew));
    if (!this.#isWithinConstraint(reached)) return;
    const slot = this.#slotOf(event);
    // Events that clients can observe are not independent.
    const isIndependent = slot !== 0 && reached.clients === state.clients;
    const sleep = isIndependent ? expansion.asleep & ~dependentOn(event, this.#model.names.length) : 0;
    this.#admit({ state: this.#packed.pack(reached), trail, sleep, only: undefined });
    expansion.asleep |= slot;
  }

  #isWithinConstraint(state: WorldState): boolean {
    return this.#model.checks?.isWithinConstraint(state) ?? true;
  }

  #eventsOf(state: WorldState, weight: 0 | 1 | 2, isFirst: boolean): WorldEvent[] {
    const events = weight === 0 ? this.#choices.course(state) : this.#choices.surprises(state, weight);
    if (weight === 0) events.push(...this.#choices.checks(state));
    if (isFirst && weight !== 1 && this.#model.isFresh && this.#variations) events.push({ kind: 'start' });
    return events;
  }

  /** Queues a state if it is new, or if some of its previously sleeping events are now awake. */
  #admit(visit: Visit): void {
    const slept = this.#seen.get(visit.state);
    const awake = slept === undefined ? undefined : slept & ~visit.sleep;
    if (awake === 0) return;
    this.#seen.set(visit.state, slept === undefined ? visit.sleep : slept & visit.sleep);
    this.#visits.push(awake === undefined ? visit : { ...visit, only: awake });
    this.result.states = this.#seen.size;
    this.result.depth = Math.max(this.result.depth, visit.trail?.depth ?? 0);
  }
}

/** The draws of an event may be varied before or after anything else, with the same result. */
function newEventFilter(): (event: WorldEvent) => boolean {
  let known: Set<string> | undefined;
  return (event) => {
    if (event.draws === undefined) return true;
    known ??= new Set();
    return known.size < known.add(JSON.stringify([event.draws, { ...event, draws: undefined }])).size;
  };
}

/*
 * Events at different nodes are independent: they lead to the same state in any order, so exploring one order
 * is enough (sleep sets; Godefroid, 1996). Once an event has been explored in a state, it sleeps in the
 * successors reached by that state's other events, until another event occurs at its node. This reduces the
 * number of events explored, not the number of states. When a state is reached again, the events that were
 * asleep before but are now awake are explored.
 */

/** Returns the sleep set bit of an event, or 0 for the few kinds of events that are always explored. */
export function slotOf(event: WorldEvent, nodes: number): number {
  if (event.losesFlush === true) return 0;
  if (event.kind === 'deliver') return 1 << (event.from * nodes + event.to);
  return event.kind === 'time' ? 1 << (event.node * nodes + event.node) : 0;
}

/**
 * Returns the events that this event wakes: the events at the same node and, for a timer, all other timers,
 * which share a bound.
 */
export function dependentOn(event: WorldEvent, nodes: number): number {
  const at = nodeOfEvent(event as EventAtNode);
  let bits = 0;
  for (let other = 0; other < nodes; other++) {
    bits |= 1 << (other * nodes + at);
    if (event.kind === 'time') bits |= 1 << (other * nodes + other);
  }
  return bits;
}
