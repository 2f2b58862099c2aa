/*
 * A bug in a change of leader needs several faults in a row, each at about the right moment. Faults at random times
 * rarely meet those moments. So a short run is a series of rounds: each changes the faults, and lasts until the roles
 * have reacted. Rounds are measured in turns and in changes of state, and so suit any protocol's timeouts.
 */
import type { Random } from '../../../actors/core/world.ts';
import type { FaultInjector, Move } from './fault-injector.ts';
import type { MoveName } from './faults/fault.ts';
import { drawMagnitude, pick, pickWeighted } from './pick.ts';
import type { Runner } from './runner.ts';
import { stateOf } from './search/abstraction.ts';

/** The kinds of rounds, with the weights of their moves. Partitions weigh most, because they let nodes diverge. */
const KINDS: Readonly<Record<string, Readonly<Partial<Record<MoveName, number>>>>> = {
  partition: { isolate: 14, cut: 3, heal: 3 },
  drop: { drop: 6, pass: 1 },
  repeat: { repeat: 5 },
  crash: { reboot: 3, crash: 2, restart: 2 },
};
/** A run that continues another has needed some rounds already. */
const ROUNDS = { fresh: [4, 12], continued: [1, 5] } as const;
/** The length of a round that nothing cuts short. It usually suffices to elect a leader, and to complete a request. */
const TURNS = { min: 30, max: 100 };
/** The share of the runs that cut rounds short, and so inject faults in the middle of a reaction. */
const HASTY_SHARE = 0.5;
/** The share of the changes of state, such as from candidate to leader, that end the rounds of such a run. */
const TRIGGER_SHARE = 0.4;
/** Less than half of the clock's resolution. With it, a replay ends each round after the same event despite rounding. */
export const MARGIN_MS = 0.0004;

type WeightedMoves = readonly (readonly [name: Move['name'], weight: number])[];

export interface RoundsOptions {
  readonly injector: FaultInjector;
  readonly runner: Runner;
  readonly random: Random;
  /** The longest duration of a round. */
  readonly roundMsMax: number;
}

/** Draws and injects the rounds of a short run. */
export class Rounds {
  readonly #options: RoundsOptions;
  /** The states of each node's actors after its last turn. */
  readonly #states = new Map<string, string>();
  /** For each change of state, how many turns later it ends a round. A run keeps these, so it can hit one moment repeatedly. */
  readonly #lags = new Map<string, number>();
  readonly #isHasty: boolean;
  #turns = 0;
  /** The changes of state in this round, with their turns. */
  #changes: [change: string, turn: number][] = [];
  #changedLast: string | undefined;

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#isHasty = options.random.next() < HASTY_SHARE;
  }

  noteTurn(node: string): void {
    const { actors = [] } = this.#options.runner.host.stateOf(node) ?? {};
    const states = actors.map(({ snapshot }) => stateOf(snapshot, 1)).join();
    this.#turns += 1;
    const before = this.#states.get(node);
    if (before === states) return;
    this.#states.set(node, states);
    if (before !== undefined) this.#changes.push([`${before} → ${states}`, this.#turns]);
    this.#changedLast = node;
  }

  /** @param waitedMs The time since the last injection, if the rounds continue a recorded run. */
  async run(waitedMs: number | undefined): Promise<void> {
    const { injector, random } = this.#options;
    const moves = this.#drawMix();
    let waitMs = waitedMs ?? (await this.#wait());
    const [min, max] = ROUNDS[waitedMs === undefined ? 'fresh' : 'continued'];
    for (let count = random.integer(min, max); count > 0; count--) {
      do {
        const [name] = pickWeighted(random, moves, ([, weight]) => weight)!;
        await this.#move({ name, node: this.#drawTarget(name) }, waitMs);
        waitMs = 0;
      } while (random.next() < 0.3);
      waitMs = await this.#wait();
    }
    // Some bugs show only when the nodes compare their logs, or when a client reads.
    for (const name of (['heal', 'pass', 'restart'] as const).filter((move) => injector.hasMove(move))) {
      await this.#move({ name }, waitMs);
      waitMs = 0;
    }
    const end = this.#turns + TURNS.max / 2;
    await this.#runRound(() => this.#turns >= end);
  }

  async #move(move: Move, waitMs: number): Promise<void> {
    const { injector, runner, random } = this.#options;
    // A replay runs the events that are due before each injection, even if no time passes.
    if (waitMs === 0) await runner.run(0);
    await injector.move(move, waitMs, random);
  }

  /** Each run stresses a few kinds of rounds, because some bugs need one kind many times, and others a combination. */
  #drawMix(): WeightedMoves {
    const { injector, random } = this.#options;
    const moves = Object.values(KINDS).flatMap((kind): WeightedMoves => {
      const possible = (Object.entries(kind) as [MoveName, number][]).filter(([name]) =>
        injector.hasMove(name),
      );
      const share = random.next() ** 3;
      return possible.map(([name, weight]) => [name, share * weight]);
    });
    return [...moves, ['other', 0.01 + 2 * random.next() ** 4]];
  }

  /** Prefers the node that matters most: one whose state no other node has, such as a leader, or that has just changed. */
  #drawTarget(move: Move['name']): number | undefined {
    const { injector, random } = this.#options;
    if (!['isolate', 'crash', 'reboot'].includes(move) || random.next() < 0.4) return undefined;
    const states = injector.nodes.map((node) => this.#states.get(node));
    const unique = injector.nodes.filter(
      (_, index) => states.indexOf(states[index]) === states.lastIndexOf(states[index]),
    );
    const index = injector.nodes.indexOf(pick(random, [...unique, this.#changedLast ?? '']));
    return index < 0 ? undefined : index;
  }

  /** Lets a round pass, and returns its duration. */
  async #wait(): Promise<number> {
    const { runner, random } = this.#options;
    const { clock } = runner.host;
    const startMs = clock.now();
    const isBrief = this.#isHasty && random.next() < 0.25;
    let end =
      this.#turns + (isBrief ? drawMagnitude(random, 1, TURNS.min) : random.integer(TURNS.min, TURNS.max));
    this.#changes = [];
    await this.#runRound(() => {
      for (const [change, turn] of this.#changes.splice(0))
        if (this.#isHasty) end = Math.min(end, turn + this.#lagOf(change));
      return this.#turns >= end;
    });
    return clock.now() - startMs + MARGIN_MS;
  }

  async #runRound(isOver: () => boolean): Promise<void> {
    const { runner, roundMsMax } = this.#options;
    await runner.run(roundMsMax, isOver);
    // A replay knows only the time at which a round has ended, and so runs every event of that instant.
    await runner.run(MARGIN_MS);
  }

  #lagOf(change: string): number {
    const { random } = this.#options;
    if (!this.#lags.has(change)) {
      const lag = random.next() < 0.5 ? 0 : drawMagnitude(random, 1, TURNS.min);
      this.#lags.set(change, random.next() < TRIGGER_SHARE ? lag : Number.POSITIVE_INFINITY);
    }
    return this.#lags.get(change)!;
  }
}
