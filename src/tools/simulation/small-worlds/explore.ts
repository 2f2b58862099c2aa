import {
  callback,
  checkOption,
  checkOptions,
  countMax,
  flag,
  listOf,
  object,
  optionsOf,
  type Rule,
  required,
  whole,
  withDefaults,
} from '../../../../actors/support/options.ts';
import { INSTRUMENTS } from '../experiment.ts';
import type { DefinedProtocol } from '../own-protocol/define-protocol.ts';
import type { ProtocolDefinition } from '../own-protocol/definition.ts';
import { BadProtocolError } from '../own-protocol/mistakes.ts';
import { Violation } from '../violation.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import { type Bounds, Choices, type LeftOut } from './choices.ts';
import { type EventTrace, traceEvents } from './event-trace.ts';
import { type Explanation, explain } from './explanation.ts';
import { defaultBoundsOf, smallProtocolOf } from './own/small-protocol-of.ts';
import { PackedStates } from './packed-states.ts';
import { SMALL_PROTOCOL_NAMES, SMALL_PROTOCOLS, type SmallProtocolName } from './protocols/index.ts';
import { type SearchOptions, type SearchProgress, search, type Trail } from './search.ts';
import { shorten } from './shorten.ts';
import type { SmallProtocol } from './small-protocol.ts';
import { createSmallWorld, type SmallWorld } from './small-world.ts';
import { LATE_NODES_MAX, type WorldEvent } from './world-events.ts';

/** The size of the cluster to model-check (a "small world") and the bounds of the exploration. */
export interface SmallWorldSettings extends Partial<Bounds> {
  /** The name of a built-in protocol, the result of `defineProtocol`, or a description of another protocol. */
  readonly protocol: SmallProtocolName | DefinedProtocol | SmallProtocol;
  /** The number of nodes. Defaults to 3, or to the smallest of a defined protocol's `sizes`. */
  readonly nodes?: number;
  /** The number of client operations. Defaults to 2, or to all `operations` of a defined protocol. */
  readonly operations?: number;
  /**
   * Events to apply before the exploration starts, such as those found by an earlier exploration. Defaults to
   * none.
   */
  readonly after?: readonly WorldEvent[];
  /** Functions that modify the programs of the nodes, for example to plant bugs. */
  readonly instruments?: readonly Instrument[];
}

const PROTOCOL: Rule = {
  expected: `one of ${SMALL_PROTOCOL_NAMES.join(', ')}, or an object that describes a protocol`,
  accepts: (value) => Object.hasOwn(SMALL_PROTOCOLS, value as string) || object.accepts(value),
};

/** Options for {@link exploreSmallWorld}. */
export interface ExploreOptions extends SmallWorldSettings {
  /** Whether to explore independent events in only one order (partial-order reduction). Defaults to true. */
  readonly reduces?: boolean;
  /** The maximum number of states to keep in memory. Defaults to 2,000,000. */
  readonly statesMax?: number;
  /** Called with the progress several times per second. Return true to stop the exploration. */
  readonly isOver?: (progress: SearchProgress) => boolean;
}

export const BOUND_RULES = {
  nodes: whole(1, LATE_NODES_MAX),
  operations: countMax(0),
  timers: countMax(0),
  crashes: countMax(0),
  cuts: countMax(0),
  reorders: countMax(0),
  surprises: countMax(0),
};

const EXPLORE_OPTIONS = required(
  optionsOf<ExploreOptions>({
    protocol: required(PROTOCOL),
    ...BOUND_RULES,
    after: listOf('events', object.accepts),
    instruments: INSTRUMENTS,
    reduces: flag,
    statesMax: countMax(1),
    isOver: callback,
  }),
);

/** The result of an exploration. */
export interface Explored extends SearchProgress {
  /** Whether all states within the bounds were explored. */
  readonly isWhole: boolean;
  /** The size of the cluster and the bounds that applied, including the defaults. */
  readonly bounds: WorldBounds;
  /** Further limits of the result, for a protocol from `defineProtocol`. */
  readonly caveats: readonly string[];
  /** For each bound, the number of states in which it excluded events. */
  readonly leftOut: LeftOut;
  /**
   * The number of distinct states of individual nodes. `nodeSteps` is the number of node steps run to compute
   * them.
   */
  readonly nodeStates: number;
  readonly nodeSteps: number;
  /** The first violation and the events that led to it, or undefined if none was found. */
  readonly found: { readonly story: Explanation; readonly events: readonly WorldEvent[] } | undefined;
}

/** The size of a small world, and its bounds other than `surprises`. */
export interface WorldBounds extends Omit<Bounds, 'surprises'> {
  /** The number of nodes. */
  readonly nodes: number;
  /** The number of client operations. */
  readonly operations: number;
}

export const DEFAULT_BOUNDS = { nodes: 3, operations: 2, timers: 8, crashes: 1, cuts: 1 } as const;

/** A million states use about 1 GB, and the Node.js heap is limited to 2 to 4 GB. */
const STATES_MAX = 2_000_000;
const FIRST_PASS_STATES_MAX = 100_000;

/**
 * Model-checks a small cluster that runs the production roles. Explores every sequence of events within the
 * bounds, until an invariant is violated or all states have been explored.
 *
 * @example
 * ```ts
 * const { found, states } = await exploreSmallWorld({ protocol: 'raft', nodes: 3, surprises: 1 });
 * console.log(found === undefined ? `no violation in ${states} states` : found.story.lines.join('\n'));
 * ```
 */
export async function exploreSmallWorld(options: ExploreOptions): Promise<Explored> {
  checkOptions(EXPLORE_OPTIONS, options);
  const bounds = boundsOf(options);
  const small = await smallWorldOf(options, false);
  if (small instanceof Violation) return foundAtStart(small, bounds);
  const { own } = small.protocol;
  const { surprises, statesMax = STATES_MAX, isOver = () => false } = options;
  const searchWithin = async (timers: number, limits: Pick<SearchOptions, 'statesMax' | 'isOver'>) => {
    const choices = new Choices(bounds.nodes, { ...bounds, timers, surprises }, small.world, own);
    const result = await search({
      ...limits,
      world: small.world,
      packed: new PackedStates(small.nodes, small.world.clients),
      start: small.start,
      choices,
      surprisesMax: surprises,
      // An invariant that remembers can tell the orders of independent events apart.
      reduces: (options.reduces ?? true) && !own?.remembers,
    });
    return { ...result, leftOut: choices.leftOut };
  };
  // Retransmissions multiply the states, so a first pass without timers finds the bugs that need more surprises.
  const first =
    own === undefined || bounds.timers === 0
      ? undefined
      : await searchWithin(0, {
          statesMax: Math.min(statesMax, FIRST_PASS_STATES_MAX),
          isOver: (progress) => isOver({ ...progress, bySurprises: [] }),
        });
  const { found, ...seen } = first?.found ? first : await searchWithin(bounds.timers, { statesMax, isOver });
  const { size: nodeStates, steps: nodeSteps } = small.nodes;
  const counts = { ...seen, bounds, caveats: own?.caveats(found !== undefined) ?? [], nodeStates, nodeSteps };
  if (found === undefined) return { ...counts, found };
  const events = await shorten(small, eventsOf(found.trail), found.violation);
  const story = await replaySmallWorld(options, events);
  if (story.violation === undefined)
    throw new BadProtocolError(
      `${found.violation.message}: the violation does not recur on replay, so distinct states were treated as equal. ` +
        'Keep all state of the roles in their contexts, and name every field that holds a time',
    );
  return { ...counts, found: { story, events } };
}

/**
 * Replays events, such as those found by {@link exploreSmallWorld}, in a new world and explains the result.
 *
 * @example
 * ```ts
 * const settings = { protocol: 'raft', nodes: 3 } as const;
 * const { found } = await exploreSmallWorld(settings);
 * if (found !== undefined) console.log((await replaySmallWorld(settings, found.events)).lines.join('\n'));
 * ```
 */
export async function replaySmallWorld(
  settings: SmallWorldSettings,
  events: readonly WorldEvent[],
): Promise<Explanation> {
  checkOptions(EXPLORE_OPTIONS, settings);
  const small = await smallWorldOf(settings, true);
  return small instanceof Violation ? { violation: small, lines: [] } : explain(small, events);
}

/**
 * Replays events like {@link replaySmallWorld}, and returns them as a trace.
 * @throws Violation if the nodes violate an invariant as soon as they start.
 */
export async function traceSmallWorld(
  settings: SmallWorldSettings,
  events: readonly WorldEvent[],
): Promise<EventTrace> {
  const small = await smallWorldOf(settings, true);
  if (small instanceof Violation) throw small;
  return traceEvents(small, events);
}

function definitionOf({ protocol }: SmallWorldSettings): ProtocolDefinition | undefined {
  return typeof protocol === 'object' && 'definition' in protocol ? protocol.definition : undefined;
}

function boundsOf(settings: SmallWorldSettings): WorldBounds {
  const definition = definitionOf(settings);
  const defaults = {
    ...DEFAULT_BOUNDS,
    reorders: undefined,
    ...(definition && defaultBoundsOf(definition, settings.nodes)),
  };
  const { nodes, operations, timers, crashes, cuts, reorders } = withDefaults<WorldBounds>(
    defaults,
    settings,
  );
  checkOption(BOUND_RULES.nodes, nodes, 'nodes');
  return { nodes, operations, timers, crashes, cuts, reorders };
}

/** Creates the world in which an exploration starts. Returns the violation if one occurs during setup. */
async function smallWorldOf(
  settings: SmallWorldSettings,
  isTraced: boolean,
): Promise<SmallWorld | Violation> {
  const { protocol, instruments = [], after = [] } = settings;
  const { nodes, operations } = boundsOf(settings);
  const description =
    typeof protocol === 'string'
      ? SMALL_PROTOCOLS[protocol]
      : 'definition' in protocol
        ? smallProtocolOf(protocol.definition, nodes, instruments)
        : protocol;
  try {
    return await createSmallWorld({ protocol: description, nodes, operations, instruments, after, isTraced });
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

function foundAtStart(violation: Violation, bounds: WorldBounds): Explored {
  return {
    bounds,
    caveats: [],
    states: 0,
    events: 0,
    depth: 0,
    bySurprises: [],
    isWhole: false,
    leftOut: { timers: 0, crashes: 0, cuts: 0, reorders: 0 },
    nodeStates: 0,
    nodeSteps: 0,
    found: { story: { violation, lines: [] }, events: [] },
  };
}

function eventsOf(end: Trail): WorldEvent[] {
  const events: WorldEvent[] = [];
  for (let at: Trail | undefined = end; at !== undefined; at = at.before) events.push(at.event);
  return events.reverse();
}
