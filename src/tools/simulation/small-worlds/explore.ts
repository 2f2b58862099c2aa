import {
  callback,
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
import { Violation } from '../violation.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import { type Bounds, Choices, type LeftOut } from './choices.ts';
import { type Explanation, explain } from './explanation.ts';
import { PackedStates } from './packed-states.ts';
import { SMALL_PROTOCOL_NAMES, SMALL_PROTOCOLS, type SmallProtocolName } from './protocols/index.ts';
import { type SearchProgress, search, type Trail } from './search.ts';
import { shorten } from './shorten.ts';
import type { SmallProtocol } from './small-protocol.ts';
import { createSmallWorld, type SmallWorld } from './small-world.ts';
import { LATE_NODES_MAX, type WorldEvent } from './world-events.ts';

/** The size of the cluster to model-check (a "small world") and the bounds of the exploration. */
export interface SmallWorldSettings extends Partial<Bounds> {
  /** The name of a built-in protocol, or the description of a custom protocol. */
  readonly protocol: SmallProtocolName | SmallProtocol;
  /** The number of nodes. Defaults to 3. */
  readonly nodes?: number;
  /** The number of client operations. Defaults to 2. */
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

const EXPLORE_OPTIONS = required(
  optionsOf<ExploreOptions>({
    protocol: required(PROTOCOL),
    nodes: whole(1, LATE_NODES_MAX),
    operations: countMax(0),
    timers: countMax(0),
    crashes: countMax(0),
    cuts: countMax(0),
    surprises: countMax(0),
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

export const DEFAULT_BOUNDS = { nodes: 3, operations: 2, timers: 8, crashes: 1, cuts: 1 } as const;

/** A million states use about 1 GB, and the Node.js heap is limited to 2 to 4 GB. */
const STATES_MAX = 2_000_000;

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
  const { timers, crashes, cuts, nodes } = withBounds(options);
  const small = await smallWorldOf(options);
  if (small instanceof Violation) return foundAtStart(small);
  const choices = new Choices(nodes, { timers, crashes, cuts, surprises: options.surprises }, small.world);
  const { found, ...seen } = await search({
    world: small.world,
    packed: new PackedStates(small.nodes, small.world.clients),
    start: small.start,
    choices,
    surprisesMax: options.surprises,
    statesMax: options.statesMax ?? STATES_MAX,
    reduces: options.reduces ?? true,
    isOver: options.isOver ?? (() => false),
  });
  const { size: nodeStates, steps: nodeSteps } = small.nodes;
  const counts = { ...seen, leftOut: choices.leftOut, nodeStates, nodeSteps };
  if (found === undefined) return { ...counts, found };
  const events = await shorten(small, eventsOf(found.trail), found.violation);
  const story = await replaySmallWorld(options, events);
  if (story.violation === undefined)
    throw new Error(
      `${found.violation.message}: the violation does not recur on replay, so distinct states were treated as equal`,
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
  const small = await smallWorldOf(settings);
  return small instanceof Violation ? { violation: small, lines: [] } : explain(small, events);
}

function withBounds(settings: SmallWorldSettings): Readonly<Record<keyof typeof DEFAULT_BOUNDS, number>> {
  return withDefaults<Record<keyof typeof DEFAULT_BOUNDS, number>>(DEFAULT_BOUNDS, settings);
}

/** Creates the world in which an exploration starts. Returns the violation if one occurs during setup. */
async function smallWorldOf(settings: SmallWorldSettings): Promise<SmallWorld | Violation> {
  const { protocol, instruments = [], after = [] } = settings;
  const { nodes, operations } = withBounds(settings);
  const description = typeof protocol === 'string' ? SMALL_PROTOCOLS[protocol] : protocol;
  try {
    return await createSmallWorld({ protocol: description, nodes, operations, instruments, after });
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

function foundAtStart(violation: Violation): Explored {
  return {
    states: 0,
    events: 0,
    depth: 0,
    bySurprises: [],
    isWhole: false,
    leftOut: { timers: 0, crashes: 0, cuts: 0 },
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
