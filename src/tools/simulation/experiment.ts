import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { Traffic } from '../../../actors/hosts/simulated/traffic.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import {
  callback,
  checkOption,
  checkOptions,
  listOf,
  milliseconds,
  numbersBy,
  object,
  optionsOf,
  type Rules,
  required,
  whole,
} from '../../../actors/support/options.ts';
import type { ExperimentRecord, RecordedFaults, ShortRun } from '../../traces/experiment-record.ts';
import { checkBareMajority, checkEveryNodeCounts, type InTime } from './bare-majority.ts';
import { drawFaults, drawWorld, faultPhaseMsWith } from './draw.ts';
import { downMaxOf, FaultInjector, injectionsAtStart } from './fault-injector.ts';
import { FAULT_NAMES, type FaultName, type Strengths } from './faults/index.ts';
import { listedTypes, observedTypes } from './message-types.ts';
import { drawMagnitude, pick } from './pick.ts';
import { describeActors } from './report.ts';
import { MARGIN_MS, Rounds } from './rounds.ts';
import { Runner } from './runner.ts';
import { checkSlowWorld, slowWorldOf } from './slow-world.ts';
import { isProtocol, type SimulatedProtocol, type System } from './system.ts';
import { Violation } from './violation.ts';
import type { Instrument } from './watch/instrumented-program.ts';
import type { ViolationRecorder } from './watch/violation-recorder.ts';

/** Options for {@link experiment}. */
export interface ExperimentOptions {
  readonly protocol: SimulatedProtocol;
  /** Determines every random choice. The same seed and options produce the same run. */
  readonly seed: number;
  /**
   * Overrides the seed for these faults: each is enabled up to the given strength, or disabled if the
   * strength is 0.
   */
  readonly faults?: Strengths;
  /** The number of nodes. Drawn from the seed by default. */
  readonly nodes?: number;
  /** How long faults are injected, in ms of virtual time. Defaults to 1,000. `echo` and `long-pause` add their strength. */
  readonly faultPhaseMs?: number;
  /** Protocol settings to use instead of randomly drawn values. */
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly instruments?: readonly Instrument[];
  /**
   * Called with each event. If the callback throws, the error counts as a violation and stops the experiment.
   */
  readonly trace?: (record: ExperimentRecord) => void;
  /** The faults of an earlier experiment, which are injected instead of those that the seed would draw. */
  readonly recorded?: RecordedExperiment;
  /**
   * Makes this a short run of a search, whose rounds are drawn from this seed. They continue a `recorded` short run at its
   * end. The protocol must have `hasShortRuns`.
   */
  readonly rounds?: number;
  /**
   * Called when the experiment finishes, whether it passed or failed, with the system and the injected
   * faults.
   */
  readonly onFinish?: (system: System, drawn: DrawnExperiment) => void;
  /** Called after each turn of a node. */
  readonly onTurn?: (node: string, system: System) => void;
}

/** Validation rules for the options shared by all functions that run experiments. */
export const DRAWN_RULES: Rules<Pick<ExperimentOptions, 'faults' | 'nodes' | 'settings'>> = {
  faults: numbersBy(FAULT_NAMES, 0),
  nodes: whole(1),
  // Each protocol validates its own settings.
  settings: object,
};

export const INSTRUMENTS = listOf('functions', callback.accepts);

const EXPERIMENT_OPTIONS = required(
  optionsOf<ExperimentOptions>({
    ...DRAWN_RULES,
    protocol: required({ expected: 'a protocol, such as SIMULATED_PROTOCOLS.raft,', accepts: isProtocol }),
    seed: required(whole(Number.MIN_SAFE_INTEGER)),
    faultPhaseMs: milliseconds(0),
    instruments: INSTRUMENTS,
    trace: callback,
    recorded: object,
    rounds: whole(0),
    onFinish: callback,
    onTurn: callback,
  }),
);

/** The faults of an experiment, recorded so that another experiment can repeat them. */
export interface RecordedExperiment {
  readonly faults: Strengths;
  /** The injections of the fault phase. Kept runs store this name. */
  readonly storm: RecordedFaults;
  /** The seed of the network, the disks and the nodes, if it differs from the seed of the clients. */
  readonly worldSeed?: number;
  readonly short?: ShortRun;
}

/**
 * The random choices of an experiment. Together with the seed, they reproduce it even if a later version
 * draws differently.
 */
export interface DrawnExperiment {
  readonly nodes: number;
  readonly recorded: RecordedExperiment;
}

/** The result of an experiment that found no violation. */
export interface ExperimentResult {
  readonly seed: number;
  readonly nodes: number;
  /** The enabled faults and their strengths. */
  readonly faults: Strengths;
  /** The number of fault injections. */
  readonly injected: number;
  /** How long all calls took to complete after fault injection stopped, in ms of virtual time. */
  readonly recoveryMs: number;
  /** The virtual time at which the experiment finished, in ms. */
  readonly endMs: number;
  readonly counts: Readonly<Record<string, number>>;
  /** What the checks could not see, if anything. */
  readonly notes?: readonly string[];
  /** Set if the check of the history had the verdict `unknown`: `the limit on memory` or `no operation succeeded`. */
  readonly undecided?: string;
}

export const FAULT_PHASE_MS = 1000;
const RESTARTING_FAULTS: readonly FaultName[] = [
  'crash',
  'bomb',
  'mid-turn',
  'half-flush',
  'amnesia',
  'torn',
  'rot',
  'volatile',
];
const START_MS_MAX = 20_000;
/** The share of the seeds in which faults are injected before the first turn. */
const AT_START_SHARE = 0.3;
/** If those faults keep a system from starting, they end after this time. */
const AT_START_MS_MAX = 300;
/** The range of a short run's longest pause between two operations of a client. */
const PAUSE_MS_MAX = { min: 20, max: 600 };

/**
 * Runs one simulated experiment: starts a cluster, injects faults while clients run, and checks the
 * invariants.
 *
 * After the faults, the system is healed and all calls must complete within a virtual time limit. Finally,
 * if the protocol lists any kind of crash, one node restarts, and then all nodes restart together (one at a
 * time if they run in memory); no data may be lost. The seed determines the whole run.
 *
 * @throws Violation if an invariant is violated. An unexpected error from a role or a client is rethrown.
 * @example
 * ```ts
 * import { experiment, SIMULATED_PROTOCOLS } from 'synod/simulation';
 *
 * const result = await experiment({ protocol: SIMULATED_PROTOCOLS.raft, seed: 7, faults: { crash: 3 } });
 * console.log(result.faults, result.recoveryMs);
 * ```
 */
export function experiment(options: ExperimentOptions): Promise<ExperimentResult> {
  // Actors store the stacks of their errors. If the caller awaited the run directly, a long stack would end with the
  // caller's async frames, and the run would depend on where it was started.
  return new Promise(
    (resolve, reject) => void runExperiment(options).then((result) => resolve(result), reject),
  );
}

async function runExperiment(options: ExperimentOptions): Promise<ExperimentResult> {
  checkOptions(EXPERIMENT_OPTIONS, options);
  const { protocol, seed, settings = {}, instruments = [], onTurn } = options;
  if (protocol.settings !== undefined) checkOption(protocol.settings, settings, 'settings');
  const random = derivedRandom(seed, 'experiment');
  const short = shortRunOf(options);
  const faults = faultsOf(options);
  const sizes = protocol.sizes(faults, { seed, settings });
  const drawn = pick(random, short === undefined ? sizes : smallSizesAmong(sizes));
  const nodes = Array.from({ length: options.nodes ?? drawn }, (_, node) => String(node));
  // Some experiments inject faults in quick succession, while others leave time for each fault to take
  // effect.
  const calmMsMax = random.next() < 0.4 ? 600 : random.integer(5, 150);
  const worldSeed = options.recorded?.worldSeed ?? seed;
  const markedForCrash = new Set<string>();
  let { trace } = options;
  let violations: ViolationRecorder | undefined;
  const emit = (record: ExperimentRecord) => {
    try {
      trace?.(record);
    } catch (error) {
      violations?.record(error);
    }
  };
  const world = worldSeed === seed ? {} : { worldSeed };
  const workloads = protocol.workloads?.filter((name) => settings[name] !== false) ?? [];
  emit({
    atMs: 0,
    event: 'begin',
    nodes: nodes.length,
    faults,
    ...world,
    ...(workloads.length > 0 && { workloads }),
    ...(short && { short }),
  });
  let rounds: Rounds | undefined;
  const noteTurn = (node: string): void => {
    rounds?.noteTurn(node);
    onTurn?.(node, system);
  };
  const traffic = new Traffic();
  await using system: System = protocol.create({
    seed,
    nodes,
    faults,
    world: {
      seed: worldSeed,
      // Experiments check idle systems too, and recorded traces contain every heartbeat and poll.
      skipIdle: false,
      ...drawWorld(seed, faults),
      ...(trace === undefined ? {} : { trace: emit }),
      ...((onTurn ?? short) && { onTurn: noteTurn }),
      ...(short && faults.late !== undefined && { keepsFrames: true }),
      ...(protocol.steps === undefined && { traffic }),
    },
    markedForCrash,
    pauseMsMax: short?.pauseMsMax,
    settings,
    instruments,
  });
  violations = system.violations;
  const runner = new Runner(system.host, violations);
  const injector = new FaultInjector({
    system,
    runner,
    random: derivedRandom(seed, 'storm'),
    faults,
    crashStop: protocol.crashStop,
    downMax: protocol.downMax,
    reliable: protocol.reliable,
    types: protocol.steps === undefined ? observedTypes(traffic) : listedTypes(protocol.steps),
    markedForCrash,
    recorded: options.recorded?.storm,
    remainderMs: protocol.injectionGapMsMax,
    onEvent: (event) => emit({ atMs: system.host.clock.now(), ...event }),
  });
  if (options.rounds !== undefined) {
    const roundMsMax = protocol.recoveryMsMax;
    rounds = new Rounds({ injector, runner, random: derivedRandom(options.rounds, 'rounds'), roundMsMax });
  }
  try {
    const phases = { options, system, runner, injector, faults, calmMsMax };
    await start(phases);
    const recoveryMs = short === undefined ? await runPhases(phases) : await runShort(phases, short, rounds);
    const { injected } = injector;
    const endMs = system.host.clock.now();
    return {
      seed,
      nodes: nodes.length,
      faults,
      injected,
      recoveryMs,
      endMs,
      ...coverageOf(system),
    };
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    system.diagnose?.(error);
    if (error.invariant === 'liveness') error.message += `\n${describeActors(system.host)}`;
    throw error;
  } finally {
    const ended = short && { short: { ...short, endMs: system.host.clock.now() } };
    options.onFinish?.(system, {
      nodes: nodes.length,
      recorded: { faults, storm: injector.record, ...world, ...ended },
    });
    // Events emitted while the system is disposed do not belong in the trace.
    trace = undefined;
  }
}

function faultsOf({ protocol, seed, faults = {}, recorded, rounds }: ExperimentOptions): Strengths {
  return recorded?.faults ?? drawFaults(seed, protocol.faults, faults, rounds !== undefined);
}

function shortRunOf({ seed, recorded, rounds }: ExperimentOptions): ShortRun | undefined {
  if (recorded !== undefined || rounds === undefined) return recorded?.short;
  return {
    pauseMsMax: drawMagnitude(derivedRandom(seed, 'pace'), PAUSE_MS_MAX.min, PAUSE_MS_MAX.max),
    endMs: 0,
  };
}

/** Returns mostly the smallest size at which a majority can leave a node out, and sometimes the smallest of two or more. */
function smallSizesAmong(sizes: readonly number[]): number[] {
  const smallestFrom = (min: number): number =>
    Math.min(...sizes.filter((size) => size >= min), Math.max(...sizes));
  return [smallestFrom(2), ...Array<number>(7).fill(smallestFrom(3))];
}

interface Phases {
  readonly options: ExperimentOptions;
  readonly system: System;
  readonly runner: Runner;
  readonly injector: FaultInjector;
  readonly faults: Strengths;
  readonly calmMsMax: number;
}

/** Starts the nodes and the clients, in some experiments under faults. */
async function start({ options, system, runner, injector }: Phases): Promise<void> {
  const { protocol, seed, recorded } = options;
  const { faultsAtStart = [] } = protocol;
  const hasFaults =
    recorded === undefined
      ? faultsAtStart.length > 0 && derivedRandom(seed, 'faults at start').next() < AT_START_SHARE
      : injectionsAtStart(recorded.storm).length > 0;
  const started = system.start();
  if (!hasFaults) {
    await within(runner, started, START_MS_MAX, 'all nodes to start');
    await within(runner, system.work(), START_MS_MAX, 'the clients to start');
    return;
  }
  runner.violations.watch(started);
  // This loads the programs, but runs no event.
  await runner.run(0, () => true);
  await injector.injectAtStart(faultsAtStart);
  const cancel = system.host.clock.after(AT_START_MS_MAX, () => injector.healNetwork());
  await within(runner, started, START_MS_MAX, 'all nodes to start');
  await within(runner, system.work(), START_MS_MAX, 'the clients to start');
  cancel();
}

/** Runs the recorded part of a short run, and then any new rounds. Returns 0, because nothing waits for a recovery. */
async function runShort(
  { options, system, runner, injector }: Phases,
  { endMs }: ShortRun,
  rounds: Rounds | undefined,
): Promise<number> {
  const { clock } = system.host;
  await injector.repeat();
  const waitMs = options.recorded && Math.max(0, endMs - clock.now()) + MARGIN_MS;
  if (waitMs !== undefined) await runner.run(waitMs);
  await rounds?.run(waitMs);
  await system.judgeUnfinished?.();
  return 0;
}

/** Runs the phases of a started experiment. Returns how long the system took to recover, in ms. */
async function runPhases(phases: Phases): Promise<number> {
  const { options, system, runner, injector, faults, calmMsMax } = phases;
  const { protocol, faultPhaseMs = FAULT_PHASE_MS } = options;
  const { clock } = system.host;
  const { majorities } = system;
  const inTime: InTime = (promise, goal) => within(runner, promise, protocol.recoveryMsMax, goal);
  await injector.run(faultPhaseMsWith(faultPhaseMs, faults), calmMsMax);
  await injector.stop();
  await checkUnhealed(phases);
  await injector.heal();

  const healedMs = clock.now();
  await inTime(system.finish(), 'all requests to complete');
  const recoveryMs = clock.now() - healedMs;
  // The restarts and requests that follow could repair what the faults have left behind.
  await checkEventually(system, runner);
  const idleContent = () => inTime(system.atRest(), 'the idle system to respond');
  await idleContent();
  if (majorities !== undefined) await checkEveryNodeCounts(majorities, injector, inTime);
  if (system.exercise !== undefined) {
    const limitMs = protocol.recoveryMsMax + (system.exerciseOutageMsMax ?? 0);
    await within(runner, system.exercise(), limitMs, 'the fault-free checks to complete');
  }
  const before = await idleContent();
  if (system.checkIdle !== undefined) await inTime(system.checkIdle(), 'the idle check to complete');
  const recovered = () => inTime(system.recovered(), 'the restarted nodes to recover');
  if (protocol.crashStop === undefined && protocol.faults.some((name) => RESTARTING_FAULTS.includes(name))) {
    // Restart a single node while nothing is being written, so that it cannot learn the earlier state from new
    // writes.
    await injector.perform('restart', async () => {
      const one = injector.randomNode();
      await injector.crash(one);
      await injector.restart(one);
    });
    await idleContent();
    await recovered();
    const isSimultaneous = faults.volatile === undefined && downMaxOf(protocol) >= injector.nodes.length;
    await restartAll(injector, isSimultaneous, recovered);
  } else await recovered();
  if ((await idleContent()) !== before)
    throw new Violation('nothing is lost', 'the content changed after all nodes restarted');
  await checkEventually(system, runner);
  await inTime(system.judge(), 'the history check to complete');
  return recoveryMs;
}

/** Requires progress before all faults have healed. */
async function checkUnhealed({ options, system, runner, injector, faults }: Phases): Promise<void> {
  // A change of members that begins meanwhile may need other nodes.
  if (faults.members !== undefined) return;
  const inTime = <Result>(promise: Promise<Result>, goal: string, extraMs = 0): Promise<Result> =>
    within(runner, promise, options.protocol.recoveryMsMax + extraMs, goal);
  const world = slowWorldOf(options.seed, faults);
  const goals = world && system.goalsIn?.(world);
  if (world !== undefined && goals !== undefined) await checkSlowWorld({ world, goals, injector, inTime });
  else if (system.majorities !== undefined) await checkBareMajority(system.majorities, injector, inTime);
}

async function checkEventually(system: System, runner: Runner): Promise<void> {
  if (system.checkEventually !== undefined)
    await runner.runWhile(system.checkEventually(), Number.POSITIVE_INFINITY);
}

async function restartAll(
  injector: FaultInjector,
  isSimultaneous: boolean,
  recovered: () => Promise<void>,
): Promise<void> {
  for (const name of injector.nodes) {
    await injector.crash(name);
    if (isSimultaneous) continue;
    await injector.heal();
    await recovered();
  }
  await injector.heal();
  await recovered();
}

/** Checks liveness: throws a violation unless the promise settles within `limitMs` of virtual time. */
async function within<Result>(
  runner: Runner,
  promise: Promise<Result>,
  limitMs: number,
  goal: string,
): Promise<Result> {
  try {
    return await runner.runWhile(promise, limitMs);
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'SYNOD_SIMULATION_LIMIT') throw error;
    throw new Violation('liveness', `timed out after ${limitMs} ms waiting for ${goal}`);
  }
}

/** Returns what a run has covered, and what its checks could not see or decide. */
function coverageOf({
  counts,
  notes = [],
  undecided,
}: System): Pick<ExperimentResult, 'counts' | 'notes' | 'undecided'> {
  return { counts, ...(notes.length > 0 && { notes }), ...(undecided !== undefined && { undecided }) };
}
