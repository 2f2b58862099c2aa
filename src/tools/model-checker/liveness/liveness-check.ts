import { types } from 'node:util';
import { floodOf } from '../../simulation/user-protocol/flood.ts';
import { Violation } from '../../simulation/violation.ts';
import type { Breaks } from '../breaks.ts';
import { EventSteps } from '../event-steps.ts';
import type { Frames } from '../frames.ts';
import type { NodeStates } from '../nodes/node-states.ts';
import type { UserProtocolModel } from '../protocol-model.ts';
import { PackedStates } from '../search/packed-states.ts';
import type { StateChecks } from '../state-checks.ts';
import type { World } from '../world.ts';
import type { WorldEvent } from '../world-events.ts';
import type { WorldState } from '../world-state.ts';
import { changed, framesInFlight, isQuiet, NO_COUNTS, nextTimerMsOf } from '../world-state.ts';
import type { Move, Position } from './fair-run.ts';
import { FairRun, ROUNDS_MAX } from './fair-run.ts';
import type { Goal } from './goals.ts';
import { allAnswered } from './goals.ts';

/** The events of a run without faults that misses a goal. */
export interface FairEvents {
  /** The events that lead to the loop, or to the violation. */
  readonly path: readonly WorldEvent[];
  /** The events that then repeat forever, which are none at a dead end. Undefined if the path ends in a violation. */
  readonly loop: readonly WorldEvent[] | undefined;
}

export interface FailedRun extends FairEvents {
  readonly violation: Violation;
  /** Set if the messages of the run multiply. The path then has only its first events. */
  readonly isFlood?: true;
}

/** How a fair run ends. The violation of an undecided run is only a suspicion. */
type Ending =
  | { readonly kind: 'met' }
  | { readonly kind: 'random' | 'endless'; readonly violation: Violation | undefined }
  | ({ readonly kind: 'failed' } & FailedRun);

export interface LivenessOptions {
  /** A world that does not check a user's invariants, because fair runs ignore the bounds that those may rely on. */
  readonly world: World;
  readonly nodes: NodeStates;
  readonly frames: Frames;
  readonly checks: StateChecks | undefined;
  readonly user: UserProtocolModel | undefined;
}

const MET: Ending = { kind: 'met' };
/** A fair run serves every link in turn, so this many frames pile up only if each causes several more. */
const FLOOD = { frames: 1000, eventsShown: 12 };
const ENDLESS_RUNS_MAX = 10;
/** Enough rounds to recognize a state that is a dead end itself. */
const DEAD_END_ROUNDS_MAX = 8;
const REMEMBERED_MAX = 2_000_000;
/** The parts of a state that do not affect a fair run. */
const IRRELEVANT: Partial<WorldState> = {
  ...NO_COUNTS,
  late: 0,
  past: 0,
  isWaiting: false,
  hasOtherFaults: false,
};

/** Checks a goal by following one fair run from each state, until it joins an earlier run. */
export class LivenessCheck {
  readonly #goal: Goal;
  readonly #options: LivenessOptions;
  readonly #packed: PackedStates;
  /** The positions of the runs that have not failed. */
  readonly #passed = new Set<string>();
  /** The positions from which the goal is met, and all requests are answered, without any repetition. */
  readonly #passedPatiently = new Set<string>();
  readonly #suspects = { random: new Set<string>(), endless: new Set<string>(), repeated: new Set<string>() };
  #endlessRuns = 0;
  #breaks: Breaks | undefined;
  /** Stays true if a break ends a run that was already long. */
  #isInLongRun = false;

  constructor(goal: Goal, options: LivenessOptions) {
    this.#goal = goal;
    this.#options = options;
    this.#packed = new PackedStates(options.nodes, options.world.clients);
  }

  /** Returns the fair run from this state if it misses the goal. */
  async check(
    state: WorldState,
    { breaks, allowsRetries }: { readonly breaks: Breaks | undefined; readonly allowsRetries: boolean },
  ): Promise<FailedRun | undefined> {
    this.#breaks = breaks;
    const mayBeDeadEnd = (): boolean => isQuiet(state) && !Number.isFinite(nextTimerMsOf(state));
    if (this.#hasStopped && !mayBeDeadEnd()) return undefined;
    const start = this.#positionOf(state);
    if (this.#passed.has(start.key)) return undefined;
    const run = this.#runFrom(start, this.#options.user !== undefined);
    const ending = await this.#follow(run, this.#goal, this.#passed);
    if (ending.kind === 'failed') {
      // However often clients repeat their requests, no role may throw, and no response may be wrong.
      const isCertain = ending.isFlood || (allowsRetries && ending.loop === undefined);
      if (isCertain || !(await this.#isCausedByRepetitions([start, run.position], ending))) return ending;
      this.#suspects.repeated.add(ending.violation.invariant);
      this.#passed.add(start.key);
      return undefined;
    }
    if (ending.kind === 'endless') this.#endlessRuns += 1;
    if (ending.kind !== 'met' && ending.violation !== undefined)
      this.#suspects[ending.kind].add(ending.violation.invariant);
    remember(this.#passed, [start, ...run.moves]);
    return undefined;
  }

  /** Whether some run has missed the goal in a way that might not last. */
  get hasSuspects(): boolean {
    return Object.values(this.#suspects).some(({ size }) => size > 0);
  }

  /** What the check could not decide. */
  get notes(): string[] {
    const { name } = this.#goal;
    const { random, endless, repeated } = this.#suspects;
    const notes = Array.from(
      random,
      (suspect) =>
        `${name}: "${suspect}" is undecided. It is violated on a cycle with a random draw, which other numbers might leave. Run the simulator too`,
    );
    for (const suspect of repeated)
      notes.push(
        `${name}: "${suspect}" is undecided. It is violated only if clients repeat their requests before every timer. Run the simulator, whose clients repeat them every 100 ms`,
      );
    if (this.#isInLongRun)
      notes.push(
        `${name}: a long run without faults was interrupted, and is undecided. Allow more time, or add a constraint`,
      );
    if (this.#endlessRuns === 0) return notes;
    const runs = this.#hasStopped
      ? `the check stopped after ${ENDLESS_RUNS_MAX} runs`
      : 'the check is undecided for runs';
    const failing = endless.size === 0 ? '' : `, and "${[...endless].join('" and "')}" still failed`;
    return [
      ...notes,
      `${name}: ${runs} in which no state repeated within ${ROUNDS_MAX} rounds${failing}. Look for a counter, a time or a list that keeps growing, or run the simulator`,
    ];
  }

  get #hasStopped(): boolean {
    return this.#endlessRuns >= ENDLESS_RUNS_MAX;
  }

  /**
   * A run repeats requests before every timer, which no real client does. The search itself explores repetitions,
   * within their bound, so a run only gives a note if its clients only had to wait. They may have to
   * repeat a lost request first, so they wait `from` the start of the run, or from its end.
   */
  async #isCausedByRepetitions(from: readonly Position[], { path, loop = [] }: FairEvents): Promise<boolean> {
    if (![...path, ...loop].some(({ kind }) => kind === 'retry')) return false;
    const answered = allAnswered(this.#options.world.clients);
    const goal: Goal = {
      ...this.#goal,
      failureIn: (state) => answered.failureIn(state) ?? this.#goal.failureIn(state),
    };
    for (const position of from) {
      const run = this.#runFrom(position, false);
      if ((await this.#follow(run, goal, this.#passedPatiently)).kind !== 'met') continue;
      remember(this.#passedPatiently, run.moves);
      return true;
    }
    return false;
  }

  #runFrom(start: Position, repeatsRequests: boolean): FairRun {
    const { user } = this.#options;
    return new FairRun(start, {
      repeatsRequests,
      roundsMax: this.#hasStopped ? DEAD_END_ROUNDS_MAX : ROUNDS_MAX,
      restartsNodes: user?.assumes.crashStop === undefined,
      readsTime: user?.readsTime === true,
    });
  }

  async #follow(run: FairRun, goal: Goal, passed: ReadonlySet<string>): Promise<Ending> {
    const { world, nodes, checks } = this.#options;
    let reached = goal.isReached?.(run.position.state);
    for (const event of run.events()) {
      if (reached) break;
      if (this.#breaks?.isDue) await this.#takeBreak(run);
      const steps = new EventSteps(nodes, event);
      const after = world.after(run.position.state, event, steps);
      const next = types.isPromise(after) ? await after : after;
      if (next === undefined) continue;
      if (next instanceof Violation) return failed(next, [...eventsOf(run.moves), event]);
      const { state, key } = this.#positionOf(next);
      const hasDraws = steps.draws.length > 0 || steps.active.some((step) => step?.hasFixedDraws);
      run.moves.push({ state, key, event, hasDraws });
      if (state.links.reduce((sum, link) => sum + link.length, 0) > FLOOD.frames) return this.#floodIn(run);
      // The caveat about the constraint says that such a run is undecided.
      reached = passed.has(key) || checks?.isWithinConstraint(state) === false || goal.isReached?.(state);
    }
    if (reached instanceof Violation) return failed(reached, eventsOf(run.moves));
    return reached ? MET : this.#judge(run, goal);
  }

  async #takeBreak({ moves }: FairRun): Promise<void> {
    this.#isInLongRun = moves.length > ROUNDS_MAX;
    await this.#breaks?.take();
    this.#isInLongRun = false;
  }

  #floodIn({ moves, position }: FairRun): Ending {
    const messages = framesInFlight(position.state).flatMap(({ frame }) =>
      this.#options.frames.envelopesOf(frame),
    );
    const path = eventsOf(moves.slice(0, FLOOD.eventsShown));
    return { kind: 'failed', violation: floodOf(messages), path, loop: undefined, isFlood: true };
  }

  #judge({ moves, loopStart, position }: FairRun, goal: Goal): Ending {
    const loop = moves.slice(loopStart ?? moves.length);
    let violation = goal.failureIn(position.state);
    for (const { state } of loop) violation ??= goal.failureIn(state);
    // A built-in protocol settles within far fewer rounds, whatever it draws.
    if (this.#options.user === undefined && violation !== undefined)
      return failed(violation, eventsOf(moves));
    if (loopStart === undefined) return { kind: 'endless', violation };
    if (violation === undefined) return MET;
    if (loop.some(({ hasDraws }) => hasDraws)) return { kind: 'random', violation };
    return failed(violation, eventsOf(moves.slice(0, loopStart)), eventsOf(loop));
  }

  #positionOf(state: WorldState): Position {
    return { state, key: this.#packed.pack(changed(state, IRRELEVANT)) };
  }
}

function failed(violation: Violation, path: FairEvents['path'], loop?: FairEvents['loop']): Ending {
  return { kind: 'failed', violation, path, loop };
}

function eventsOf(moves: readonly Move[]): WorldEvent[] {
  return moves.map(({ event }) => event);
}

function remember(keys: Set<string>, positions: readonly Position[]): void {
  if (keys.size > REMEMBERED_MAX) keys.clear();
  for (const { key } of positions) keys.add(key);
}
