import { roundedMs } from '../nodes/identity.ts';
import type { WorldEvent } from '../world-events.ts';
import { IDLE_MARGIN_MS } from '../world-events.ts';
import type { OpenRequest, WorldState } from '../world-state.ts';
import { busyLinks, heldOf, isQuiet, nextTimerMsOf, requestsOf } from '../world-state.ts';

/** A run that has not repeated after this many rounds is taken to be endless. */
export const ROUNDS_MAX = 200;
/** Messages may circulate forever, so a round serves each link at most this often before anything else has its turn. */
const SERVINGS_MAX = 50;
/** Limits the memory of a run in which ever new messages circulate. */
const EVENTS_MAX = 10_000;

export const HOUR_MS = 3_600_000;
export const CENTURY_MS = 36_525 * 24 * HOUR_MS;

/** A state, with a key that is equal for states that have the same future. */
export interface Position {
  readonly state: WorldState;
  readonly key: string;
}

/** An event of a fair run, and the position after it. */
export interface Move extends Position {
  readonly event: WorldEvent;
  readonly hasDraws: boolean;
}

export interface FairRunOptions {
  readonly roundsMax: number;
  readonly restartsNodes: boolean;
  readonly repeatsRequests: boolean;
  /** Whether roles read the clock, so that time may matter although no timer is set. */
  readonly readsTime: boolean;
}

/** Schedules a run without faults or new requests, in which everything that can happen does happen in turn. */
export class FairRun {
  /** The caller adds a move for each scheduled event that is possible. */
  readonly moves: Move[] = [];
  /** Once the run has repeated, the index of the first move of its loop. The loop of a dead end is empty. */
  loopStart: number | undefined;
  readonly #start: Position;
  readonly #options: FairRunOptions;

  constructor(start: Position, options: FairRunOptions) {
    this.#start = start;
    this.#options = options;
  }

  get position(): Position {
    return this.moves.at(-1) ?? this.#start;
  }

  /**
   * Yields events until the run repeats, or is taken to be endless. If roles read the clock and no timer is
   * set, the run lets an hour and then a century pass before it ends.
   */
  *events(): Generator<WorldEvent> {
    const roundStarts = new Map<string, number>();
    let leapsMs = [HOUR_MS, CENTURY_MS];
    let afterLeap = 0;
    for (let round = 0; round <= this.#options.roundsMax && this.moves.length < EVENTS_MAX; round++) {
      const { state, key } = this.position;
      const loopStart = roundStarts.get(key);
      if (loopStart === undefined) {
        roundStarts.set(key, this.moves.length);
        yield* this.#round();
        continue;
      }
      // If the last leap had an effect, the next one may have one too.
      if (loopStart > afterLeap) leapsMs = [HOUR_MS, CENTURY_MS];
      const mayLeap = this.#options.readsTime && !Number.isFinite(nextTimerMsOf(state));
      const ms = mayLeap ? leapsMs.shift() : undefined;
      if (ms === undefined) {
        this.loopStart = loopStart;
        return;
      }
      yield { kind: 'idle', ms };
      afterLeap = this.moves.length;
      roundStarts.clear();
    }
  }

  *#round(): Generator<WorldEvent> {
    const { restartsNodes, repeatsRequests } = this.#options;
    const { nodes, held } = this.position.state;
    for (const { phase, index: node } of nodes)
      if (phase === 'down' ? restartsNodes : phase !== 'idle') yield { kind: 'resume', node };
    for (const code of held) yield { kind: 'release', node: heldOf(code).to, index: 0 };
    // A client does not repeat a request whose response is about to arrive.
    yield* this.#serveLinks();
    const requests = repeatsRequests ? answerableRequestsOf(this.position.state) : [];
    for (const { operation, to } of requests) yield { kind: 'retry', operation, node: to };
    if (requests.length > 0) yield* this.#serveLinks();
    if (Number.isFinite(nextTimerMsOf(this.position.state))) yield* this.#advanceTime();
  }

  *#advanceTime(): Generator<WorldEvent> {
    if (!isQuiet(this.position.state)) {
      // Messages that never stop keep arriving while time passes, and may restart a timeout before it is due.
      yield { kind: 'idle' };
      yield* this.#serveLinks();
      if (roundedMs(nextTimerMsOf(this.position.state)) > IDLE_MARGIN_MS) return;
    }
    yield { kind: 'pass' };
  }

  *#serveLinks(): Generator<WorldEvent> {
    const served = new Set<string>();
    while (served.size < SERVINGS_MAX && !served.has(this.position.key)) {
      served.add(this.position.key);
      for (const link of busyLinks(this.position.state)) yield { kind: 'deliver', ...link };
    }
  }
}

/** Returns the open requests to running nodes. */
export function answerableRequestsOf(state: WorldState): OpenRequest[] {
  return requestsOf(state).filter(({ to }) => state.nodes[to]!.phase !== 'down');
}
