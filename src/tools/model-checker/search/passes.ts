import { type Breaks, withBreaks } from '../breaks.ts';
import type { ClusterModel } from '../cluster-model.ts';
import type { Walks } from '../walks/walks.ts';
import type { Bounds, Space } from './bounds.ts';
import { Search, type SearchOptions, type SearchResult } from './search.ts';

/** A sequence of searches, called passes. It receives the result of each pass before it chooses the next. */
type Track = Generator<Space & { readonly statesMax?: number }, void, SearchResult>;

const FIRST_PASS_STATES_MAX = 100_000;
/** The limits of the pass that follows if heartbeats have used up the bound on timers before a timeout. */
export const LONG_PASS = { timers: 32, statesMax: 100_000 } as const;
/** If the basic runs may never end, the long pass starts when they have this many states. */
const STATES_BEFORE_LONG_PASS = 10_000;
/**
 * A pass in any order gets only one of this many turns if it has left out a timer because it allows none to fire. After a
 * short time, such a pass only finds new combinations of known states.
 */
const TIMERLESS_TURNS = 6;
/** The work of the passes before the first walk. If they find a bug, they show a run with the fewest faults. */
const HEAD_START = 100_000;
const BASIC = { isBasic: true, batches: 0, overlaps: 0, retries: 0 } as const;

interface PassesOptions extends SearchOptions {
  /** If set, these walks get half of the work, and searches in any order run beside those that count surprises. */
  readonly walks: Walks | undefined;
  /** Whether a pass may exceed the bound on timers. */
  readonly mayAddTimers: boolean;
}

interface Pass {
  readonly track: Track;
  readonly results: SearchResult[];
  readonly search: Search;
  readonly statesMax: number;
  /** The number of its next turns that it leaves to the others. */
  skips: number;
}

/** Runs the passes of one exploration. Tracks take turns by the work that they have done, so the outcome does not depend on time. */
export class Passes {
  /** The results of each track so far, including that of its running pass. */
  readonly #results: SearchResult[][] = [];
  readonly #running = new Set<Pass>();
  readonly #model: ClusterModel;
  readonly #options: PassesOptions;
  readonly #all: Space;
  readonly #basic: Space;
  #long: Space | undefined;

  constructor(model: ClusterModel, bounds: Bounds, options: PassesOptions) {
    this.#model = model;
    this.#options = options;
    const hasOwnClocks = bounds.surprises === undefined && !model.protocol.user?.assumes.timelyMessages;
    const all = { ...bounds, isBasic: false, hasOwnClocks };
    this.#all = all;
    this.#basic = { ...all, ...BASIC };
    // Without a bound on surprises, the basic runs may never be complete.
    const tracks =
      bounds.surprises === Number.POSITIVE_INFINITY
        ? [this.#basicFirst(), only(all)]
        : [this.#basicFirst(all)];
    for (const track of options.walks ? [...tracks, ...laddersWithin(all)] : tracks) this.#addTrack(track);
  }

  get results(): readonly SearchResult[] {
    return this.#results.flat();
  }

  /** For each track, the results that no later complete pass of their kind includes. */
  get summary(): readonly SearchResult[] {
    return this.#results.flatMap((results) =>
      results.filter(
        ({ space }, index) =>
          !results.slice(index + 1).some((later) => later.isWhole && later.space.isBasic === space.isBasic),
      ),
    );
  }

  /** The pass that has found a violation, or else the one that comes closest to all runs within the bounds. */
  get main(): SearchResult {
    const { results } = this;
    return (
      results.find(({ found }) => found) ??
      results.find(({ space }) => space === this.#all) ??
      this.#results[0]!.at(-1)!
    );
  }

  /** The pass with more timers, if it was needed. */
  get long(): SearchResult | undefined {
    return this.results.find(({ space }) => space === this.#long);
  }

  get areBasicRunsWhole(): boolean {
    return this.results.some(
      ({ space, isWhole }) => isWhole && (space === this.#basic || space === this.#all),
    );
  }

  /**
   * Runs until a pass or a walk has found a violation, all have ended, or `isOver` returns true.
   * @param statesMax Beyond this many states in all running passes, the largest one is abandoned.
   */
  async run(statesMax: number, isOver: () => boolean): Promise<void> {
    const { liveness } = this.#model;
    liveness.allowsRetries = this.#all.retries > 0;
    await withBreaks(isOver, (breaks) => {
      liveness.breaks = breaks;
      return this.#takeTurns(statesMax, breaks);
    });
    liveness.breaks = undefined;
  }

  async #takeTurns(statesMax: number, breaks: Breaks): Promise<void> {
    const { walks } = this.#options;
    let work = 0;
    // Each pass is added again after its turn.
    for (const pass of this.#running) {
      this.#running.delete(pass);
      if (pass.skips > 0) {
        pass.skips -= 1;
        this.#running.add(pass);
        continue;
      }
      await this.#takeTurn(pass, statesMax);
      if (pass.search.result.found !== undefined) return;
      if (this.#needsLongPass()) {
        this.#long = { ...this.#basic, ...LONG_PASS };
        this.#addTrack(only(this.#long));
      }
      if (breaks.isDue) await breaks.take();
      work += pass.search.workPerTurn;
      await walks?.run(breaks, work - HEAD_START);
      if (walks?.found !== undefined) return;
    }
    await walks?.run(breaks);
  }

  async #takeTurn(pass: Pass, statesMax: number): Promise<void> {
    const { track, results, search } = pass;
    const hasEnded = await search.advance();
    const { states, space, leftOut, found } = search.result;
    if (found !== undefined) return;
    const sizes = [states, ...Array.from(this.#running, (each) => each.search.result.states)];
    const isCrowded = sizes.reduce((sum, size) => sum + size) > statesMax && states === Math.max(...sizes);
    const isTimerless = space.timers === 0 && leftOut.timers > 0;
    if (isTimerless && space.surprises === undefined) pass.skips = TIMERLESS_TURNS - 1;
    if (hasEnded || isCrowded || states > pass.statesMax) this.#startNext(track, results);
    else this.#running.add(pass);
  }

  #needsLongPass(): boolean {
    if (!this.#options.mayAddTimers || this.#long !== undefined) return false;
    const basic = this.results.find(({ space }) => space === this.#basic);
    if (basic === undefined || basic.leftOut.timers === 0) return false;
    const hasShownEnough = basic.isWhole || basic.states > STATES_BEFORE_LONG_PASS;
    const isDue =
      this.#all.surprises === Number.POSITIVE_INFINITY ? hasShownEnough : this.#running.size === 0;
    return isDue && this.#model.coverage.hasPendingDelay;
  }

  #addTrack(track: Track): void {
    const results: SearchResult[] = [];
    this.#results.push(results);
    this.#startNext(track, results);
  }

  #startNext(track: Track, results: SearchResult[]): void {
    const { value: space } = track.next(results.at(-1)!);
    if (!space) return;
    const search = new Search(this.#model, space, this.#options);
    results.push(search.result);
    this.#running.add({
      track,
      results,
      search,
      statesMax: space.statesMax ?? Number.POSITIVE_INFINITY,
      skips: 0,
    });
  }

  *#basicFirst(all?: Space): Track {
    const basic = this.#basic;
    // Retransmissions multiply the states, so a first pass without timers finds the bugs that need more surprises.
    if (this.#model.protocol.user !== undefined && basic.timers > 0)
      yield { ...basic, timers: 0, statesMax: FIRST_PASS_STATES_MAX };
    const { isWhole } = yield basic;
    if (isWhole && all !== undefined) yield all;
  }
}

function* only(space: Space): Track {
  yield space;
}

/** Returns a track for each kind of fault, and one for all of them. The clocks stay together, as a correct lease requires. */
function laddersWithin(bounds: Space): Track[] {
  const all = { ...bounds, surprises: undefined };
  const { crashes, cuts, reorders } = all;
  const faultless = { ...all, crashes: 0, cuts: 0, reorders: reorders && 0 };
  const basic = { ...faultless, ...BASIC };
  const spaces = [basic, { ...basic, crashes }, { ...basic, cuts }, { ...basic, reorders }, faultless, all];
  return Array.from(new Map(spaces.map((space) => [JSON.stringify(space), space])).values(), ladder);
}

function* ladder(space: Space): Track {
  for (let timers = 0; timers <= space.timers; timers++) {
    const { leftOut } = yield { ...space, timers };
    if (leftOut.timers === 0) return;
  }
}
