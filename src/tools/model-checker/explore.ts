import { realClock } from '../../../actors/platform/real-time.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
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
} from '../../../actors/support/options.ts';
import { PROTOCOL_MODEL_NAMES, type ProtocolModelName } from '../built-in-protocols.ts';
import { INSTRUMENTS } from '../simulation/experiment.ts';
import { loadProtocol } from '../simulation/load-protocol.ts';
import type { DefinedProtocol } from '../simulation/user-protocol/define-protocol.ts';
import type { ProtocolDefinition } from '../simulation/user-protocol/definition.ts';
import { BadProtocolError } from '../simulation/user-protocol/mistakes.ts';
import { Violation } from '../simulation/violation.ts';
import type { Instrument } from '../simulation/watch/instrumented-program.ts';
import { withBreaks } from './breaks.ts';
import { caveatsOf, caveatsOfViolation, whyUndecided } from './caveats.ts';
import { type ClusterModel, createClusterModel } from './cluster-model.ts';
import { type EventTrace, traceEvents } from './counterexamples/event-trace.ts';
import { type Explanation, explain } from './counterexamples/explanation.ts';
import { shorten } from './counterexamples/shorten.ts';
import type { NamesByRole } from './nodes/coverage.ts';
import type { ModelledProtocol, PossibleFaults, ProtocolModel } from './protocol-model.ts';
import type { Bounds, LeftOut, Space } from './search/bounds.ts';
import { Passes } from './search/passes.ts';
import type { Finding, SearchProgress, Trail } from './search/search.ts';
import { defaultBoundsOf, protocolModelOf } from './user-protocol/protocol-model-of.ts';
import type { Tracked } from './user-protocol/tracked.ts';
import { UntrackedError } from './user-protocol/tracked.ts';
import { UncheckableError } from './user-protocol/uncheckable.ts';
import { type Walked, Walks } from './walks/walks.ts';
import { LATE_NODES_MAX, type WorldEvent } from './world-events.ts';
import { COUNTS, NO_COUNTS } from './world-state.ts';

/** The size of the cluster to model-check and the bounds of the exploration. */
export interface ModelSettings extends Partial<Bounds> {
  /** The name of a built-in protocol, the result of `defineProtocol`, or a description of another protocol. */
  readonly protocol: ProtocolModelName | DefinedProtocol | ProtocolModel;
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
  expected: `one of ${PROTOCOL_MODEL_NAMES.join(', ')}, or an object that describes a protocol`,
  accepts: (value) => PROTOCOL_MODEL_NAMES.some((name) => name === value) || object.accepts(value),
};

/** Options for {@link exploreSmallWorld}. */
export interface ExploreOptions extends ModelSettings {
  /** Whether to explore independent events in only one order (partial-order reduction). Defaults to true. */
  readonly reduces?: boolean;
  /**
   * Whether to alternate with random walks and with searches in any order, as `synod explore` does by default. Defaults
   * to false.
   *
   * The walks use each kind of fault any number of times, unless its bound is 0. The bounds of the searches in any order
   * rise up to the given ones. There is one such search without faults, one for each kind of fault, and one with all kinds together. At first,
   * each of them lets no timer fire. When a search finishes and has left out a timer, it runs again and allows one
   * more timer, up to `timers`.
   */
  readonly alternates?: boolean;
  /**
   * Whether to take only the random walks, as `synod search` does beside its simulations. Defaults to false. If the roles read
   * the clock, or the model checker cannot run the protocol, the result is then `undecided`.
   */
  readonly onlyWalks?: boolean;
  /** The seed of the random walks. Defaults to 1. */
  readonly seed?: number;
  /** The maximum number of states to keep in memory. Defaults to 2,000,000. */
  readonly statesMax?: number;
  /** Called with the progress several times per second. Return true to stop the exploration. */
  readonly isOver?: (progress: ExploreProgress) => boolean;
}

/** The progress of the searches and of the random walks. */
export interface ExploreProgress extends SearchProgress {
  /** Undefined if the exploration takes no walks. */
  readonly walks: Walked | undefined;
}

export const BOUND_RULES = {
  nodes: whole(1, LATE_NODES_MAX),
  operations: countMax(0),
  timers: countMax(0),
  crashes: countMax(0),
  cuts: countMax(0),
  reorders: countMax(0),
  batches: countMax(0),
  overlaps: countMax(0),
  retries: countMax(0),
  surprises: countMax(0),
};

const EXPLORE_OPTIONS = required(
  optionsOf<ExploreOptions>({
    protocol: required(PROTOCOL),
    ...BOUND_RULES,
    after: listOf('events', object.accepts),
    instruments: INSTRUMENTS,
    reduces: flag,
    alternates: flag,
    onlyWalks: flag,
    seed: countMax(0),
    statesMax: countMax(1),
    isOver: callback,
  }),
);

/** One search of an exploration. */
export interface ExploredPass extends Pick<Explored, 'states' | 'bySurprises' | 'isWhole' | 'bounds'> {
  /** Whether the search has tried every order instead of counting surprises. */
  readonly anyOrder: boolean;
  /** Whether the search was limited to basic runs. */
  readonly isBasic: boolean;
}

/** The result of an exploration. */
export interface Explored extends ExploreProgress {
  /** If the exploration has found no violation, but has not checked enough to pass: what is missing, with a remedy. */
  readonly undecided: string | undefined;
  /** Whether all states within the bounds were explored. */
  readonly isWhole: boolean;
  /** Whether at least the basic runs within the bounds were explored. See docs/protocols/model-checking.md. */
  readonly areBasicRunsWhole: boolean;
  /** Whether the protocol's `constraint` has cut runs short. */
  readonly isConstrained: boolean;
  /**
   * The searches that have run, without those that a larger complete one includes.
   *
   * For a protocol from `defineProtocol`, the first search visits up to 100,000 states in which no timer
   * fires. Unless `timers` is set, the checker adds a search with 32 timers if some runs have used up the
   * bound on timers, and some delay has started but never fired.
   */
  readonly passes: readonly ExploredPass[];
  /** The names in `sometimes` that no state has satisfied. */
  readonly unreached: readonly string[];
  /** For each role, the states that no run has entered, not even transiently. */
  readonly neverEntered: NamesByRole;
  /** For each role, the delays that have fired in no run. */
  readonly neverFired: NamesByRole;
  /** The size of the cluster and the bounds that applied, including the defaults. */
  readonly bounds: WorldBounds;
  /** What the protocol uses that was not explored. */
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

/** The size of a model, and its bounds other than `surprises`. */
export interface WorldBounds extends Omit<Bounds, 'surprises'> {
  /** The number of nodes. */
  readonly nodes: number;
  /** The number of client operations. */
  readonly operations: number;
}

export const DEFAULT_BOUNDS = {
  nodes: 3,
  operations: 2,
  timers: 8,
  crashes: 1,
  cuts: 1,
  batches: 1,
  overlaps: 1,
  retries: 1,
} as const;

/** A million states use about 1 GB, and the Node.js heap is limited to 2 to 4 GB. */
const STATES_MAX = 2_000_000;
/** How long a counterexample is still shortened after the exploration is over. */
const SHORTENING_MS_MAX = 1000;
const ALL_FAULTS: PossibleFaults = {
  duplicates: true,
  overtakes: true,
  losesResponses: true,
  keepsUnflushed: true,
  stopsSending: true,
  delays: true,
  pauses: true,
};

/**
 * Model-checks a small cluster that runs the production roles. Explores every sequence of events within the
 * bounds, until an invariant is violated or all states have been explored.
 *
 * A violation does not reject the promise, but is returned in `found`. If a fair run has failed,
 * `found.story.fairRun` has the events of that run, in `path` and `loop`.
 *
 * To run the default search of `synod explore`, pass `surprises: Infinity` and `alternates: true`. The search
 * then continues until `isOver` returns true.
 *
 * @example
 * ```ts
 * const { found, states } = await exploreSmallWorld({ protocol: 'raft', nodes: 3, surprises: 1 });
 * console.log(found === undefined ? `no violation in ${states} states` : found.story.lines.join('\n'));
 * ```
 */
export async function exploreSmallWorld(options: ExploreOptions): Promise<Explored> {
  checkOptions(EXPLORE_OPTIONS, options);
  let hasStarted = false;
  try {
    return await exploreModel(options, () => {
      hasStarted = true;
    });
  } catch (error) {
    // Once the nodes have started, any other error is a finding.
    const isRefusal = error instanceof UncheckableError || (!hasStarted && isSynodError(error));
    if (!options.onlyWalks || !isRefusal) throw error;
    return { ...unsearched({ ...DEFAULT_BOUNDS, reorders: undefined }), undecided: error.message };
  }
}

function exploreModel(options: ExploreOptions, onStart: () => void): Promise<Explored> {
  return withModel(options, false, (model, createModel) => {
    onStart();
    const bounds = boundsOf(options);
    if (model instanceof Violation)
      return { ...unsearched(bounds), found: { story: { violation: model, lines: [] }, events: [] } };
    const faults = {
      ...(model.protocol.user?.faults ?? ALL_FAULTS),
      ...(options.retries !== undefined && { losesResponses: true }),
    };
    const walks = new Walks({ seed: options.seed ?? 1, bounds, faults, createModel });
    if (options.onlyWalks && model.protocol.user?.readsTime)
      throw new UncheckableError('the roles read the clock, and in a walk, messages take no time');
    if (options.onlyWalks) return walkOnly(walks, options);
    return explore(model, faults, options.alternates ? walks : undefined, options);
  });
}

async function walkOnly(walks: Walks, options: ExploreOptions): Promise<Explored> {
  const result = (): Explored => ({ ...unsearched(boundsOf(options)), walks: walks.extent });
  const isOver = (): boolean => options.isOver?.(result()) ?? false;
  await withBreaks(isOver, (breaks) => walks.run(breaks));
  const found = walks.found && (await counterexampleOf(walks.found.model, options, walks.found, isOver));
  return { ...result(), found, caveats: found?.story.notes ?? [] };
}

async function explore(
  model: ClusterModel,
  faults: PossibleFaults,
  walks: Walks | undefined,
  options: ExploreOptions,
): Promise<Explored> {
  const bounds = boundsOf(options);
  const { user } = model.protocol;
  const { surprises, alternates = false, statesMax = STATES_MAX } = options;
  const passes = new Passes(
    model,
    { ...bounds, surprises },
    {
      walks,
      mayAddTimers: user !== undefined && options.timers === undefined,
      faults,
      // An invariant that remembers, or a constraint, can distinguish the orders of independent events.
      reduces: (options.reduces ?? true) && !user?.remembers && user?.constraint === undefined,
    },
  );
  const progress = (): ExploreProgress => {
    const { main, results } = passes;
    const total = (count: 'states' | 'events'): number =>
      results.reduce((sum, result) => sum + result[count], 0);
    const bySurprises = main.space.isBasic ? [] : main.bySurprises;
    return {
      states: alternates ? total('states') : main.states,
      events: total('events'),
      depth: main.depth,
      walks: walks?.extent,
      bySurprises,
    };
  };
  const isOver = (): boolean => options.isOver?.(progress()) ?? false;
  await passes.run(statesMax, isOver);

  const { isWhole, leftOut, space, found: finding } = passes.main;
  const unreached = [...(user?.unreached ?? [])];
  const first = walks?.found ?? (finding && { ...finding, model });
  const counterexample = first && (await counterexampleOf(first.model, options, first, isOver));
  // Other random numbers might reach the goals, which a caveat says.
  const found = counterexample ?? missedGoals(isWhole && !model.nodes.used.fixedDraws ? unreached : []);
  const within = (limits: Space): WorldBounds => withBounds(bounds, limits);
  return {
    ...progress(),
    isWhole,
    leftOut,
    unreached,
    neverEntered: model.coverage.unreached('state'),
    neverFired: model.coverage.unreached('delay'),
    bounds: finding && (alternates || space.timers > bounds.timers) ? within(space) : bounds,
    areBasicRunsWhole: passes.areBasicRunsWhole,
    passes: passes.summary.map(({ space, states, bySurprises, isWhole }) => ({
      anyOrder: space.surprises === undefined,
      isBasic: space.isBasic,
      bounds: within(space),
      states,
      bySurprises,
      isWhole,
    })),
    caveats: [
      ...(walks?.found ? caveatsOfViolation(model) : caveatsOf(model, passes)),
      ...(model.protocol.caveats ?? []),
      ...(counterexample?.story.notes ?? []),
    ],
    nodeStates: model.nodes.size,
    nodeSteps: model.nodes.steps,
    found,
    undecided: found ? undefined : whyUndecided(model, passes, alternates),
    isConstrained: model.checks?.hasCutRuns ?? false,
  };
}

function missedGoals(names: readonly string[]): Explored['found'] {
  if (names.length === 0) return undefined;
  const violation = new Violation('sometimes', `no run within the bounds reaches "${names.join('" or "')}"`);
  return { story: { violation, lines: [] }, events: [] };
}

async function counterexampleOf(
  model: ClusterModel,
  settings: ModelSettings,
  found: Finding,
  isOver: () => boolean,
): Promise<Explored['found']> {
  // A mistyped address would otherwise be reported as a deadlock.
  model.protocol.user?.checkRecipients();
  let overMs: number | undefined;
  const isTooLate = (): boolean => {
    if (isOver()) overMs ??= realClock.now();
    return overMs !== undefined && realClock.now() - overMs > SHORTENING_MS_MAX;
  };
  const events = await shorten(model, eventsOf(found.trail), found, isTooLate);
  const story = await replayModel(settings, events);
  if (story.violation === undefined)
    throw new BadProtocolError(
      `${found.violation.message}: the violation does not recur on replay, so distinct states were treated as equal. ` +
        'Keep all state of the roles in their contexts, and name every field that holds a time',
    );
  return { story, events };
}

/**
 * Replays events, such as those found by {@link exploreSmallWorld}, in a new world and explains the result.
 *
 * @example
 * ```ts
 * const settings = { protocol: 'raft', nodes: 3 } as const;
 * const { found } = await exploreSmallWorld(settings);
 * if (found !== undefined) console.log((await replayModel(settings, found.events)).lines.join('\n'));
 * ```
 */
export async function replayModel(
  settings: ModelSettings,
  events: readonly WorldEvent[],
): Promise<Explanation> {
  checkOptions(EXPLORE_OPTIONS, settings);
  return withModel(settings, true, async (model) =>
    model instanceof Violation ? { violation: model, lines: [] } : explain(model, events),
  );
}

/**
 * Replays events like {@link replayModel}, and returns them as a trace.
 * @throws Violation if the nodes violate an invariant as soon as they start.
 */
export async function traceModel(
  settings: ModelSettings,
  events: readonly WorldEvent[],
): Promise<EventTrace> {
  return withModel(settings, true, (model) => {
    if (model instanceof Violation) throw model;
    return traceEvents(model, events);
  });
}

function definitionOf({ protocol }: ModelSettings): ProtocolDefinition | undefined {
  return typeof protocol === 'object' && 'definition' in protocol ? protocol.definition : undefined;
}

function boundsOf(settings: ModelSettings): WorldBounds {
  const definition = definitionOf(settings);
  const defaults = {
    ...DEFAULT_BOUNDS,
    reorders: undefined,
    nodes: (settings.protocol as Partial<ProtocolModel>).nodes ?? DEFAULT_BOUNDS.nodes,
    ...(definition && defaultBoundsOf(definition, settings.nodes)),
  };
  const bounds = withBounds(defaults, settings);
  checkOption(BOUND_RULES.nodes, bounds.nodes, 'nodes');
  return { ...bounds, crashes: Math.min(bounds.crashes, definition?.assumes?.crashStop ?? bounds.crashes) };
}

/** Returns the bounds in `given`, without its other properties. */
function withBounds(defaults: WorldBounds, given: Partial<WorldBounds>): WorldBounds {
  const names = ['nodes', 'operations', ...COUNTS] as const;
  return Object.fromEntries(
    names.map((name) => [name, given[name] ?? defaults[name]]),
  ) as unknown as WorldBounds;
}

/** Calls `use` with a new world, and again with another one whenever the user's code needs more of the state. */
async function withModel<Result>(
  settings: ModelSettings,
  isTraced: boolean,
  use: (
    model: ClusterModel | Violation,
    createModel: () => Promise<ClusterModel>,
  ) => Result | Promise<Result>,
): Promise<Result> {
  let tracked: Tracked = { messages: false, responses: false, time: false };
  for (;;) {
    try {
      const createModel = clusterModelOf.bind(undefined, settings, isTraced, tracked);
      return await use(await createModel().catch(violationOrThrow), createModel);
    } catch (error) {
      if (!(error instanceof UntrackedError)) throw error;
      tracked = { ...tracked, [error.part]: true };
    }
  }
}

function violationOrThrow(error: unknown): Violation {
  if (error instanceof Violation) return error;
  throw error;
}

/**
 * Creates the world in which an exploration starts.
 * @throws Violation if one occurs during setup.
 */
async function clusterModelOf(
  settings: ModelSettings,
  isTraced: boolean,
  tracked: Tracked,
): Promise<ClusterModel> {
  const { protocol, instruments = [], after = [] } = settings;
  const { nodes, operations } = boundsOf(settings);
  const description =
    typeof protocol === 'string'
      ? ((await loadProtocol(protocol)) as ModelledProtocol).model
      : 'definition' in protocol
        ? protocolModelOf(protocol.definition, nodes, instruments, tracked.time)
        : protocol;
  return createClusterModel({
    protocol: description,
    nodes,
    operations,
    instruments,
    after,
    isTraced,
    tracked,
  });
}

/** Returns the result of an exploration in which no search has run. */
function unsearched(bounds: WorldBounds): Explored {
  return {
    bounds,
    caveats: [],
    states: 0,
    events: 0,
    depth: 0,
    bySurprises: [],
    isWhole: false,
    leftOut: { ...NO_COUNTS },
    areBasicRunsWhole: false,
    isConstrained: false,
    passes: [],
    unreached: [],
    neverEntered: {},
    neverFired: {},
    nodeStates: 0,
    nodeSteps: 0,
    walks: undefined,
    undecided: undefined,
    found: undefined,
  };
}

function eventsOf(end: Trail): WorldEvent[] {
  const events: WorldEvent[] = [];
  for (let at: Trail | undefined = end; at !== undefined; at = at.before) events.push(at.event);
  return events.reverse();
}
