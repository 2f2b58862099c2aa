import type { PeerReplicas } from './peer-replicas.ts';

/** An outvoted node seeks the leadership after this many election timeouts in which no other node has won it. */
const LAST_RESORT_TIMEOUTS = 5;
/** A replica is stranded after this many election timeouts. By then, an outvoted node has passed on the log that it has. */
const STRANDED_TIMEOUTS = 2 * LAST_RESORT_TIMEOUTS;

/** The cluster as a replica sees it in one round of its periodic timer. */
export interface Round {
  readonly node: string;
  readonly leader: string | undefined;
  /** The last slot that the replica has applied. Undefined while it installs a snapshot or replays deferred operations. */
  readonly applied: number | undefined;
  /** All nodes that receive the log. */
  readonly members: readonly string[];
  /** A quorum is a majority of each of these lists. */
  readonly voterSets: readonly (readonly string[])[];
  readonly roundMs: number;
  readonly electionTimeoutMs: number;
}

/** Measures how long a replica has gone without a leader, or without the data that it needs to catch up. */
export class OutageTimers {
  readonly #peers: PeerReplicas;
  #electionTimeoutMs = Number.POSITIVE_INFINITY;
  #applied: number | undefined;
  #runningMs = 0;
  /** How long no leader has been known, although peers were reachable. */
  #leaderlessMs = 0;
  /** How much longer this node keeps a leadership that no other node has won. */
  #lastResortMs = 0;
  /** How long the replica has applied nothing under a leader, while the replicas that were ahead withheld their data. */
  #stalledMs = 0;

  constructor(peers: PeerReplicas) {
    this.#peers = peers;
  }

  /** Whether the other nodes have had the time to come up since this one started. */
  get hasSettled(): boolean {
    return this.#runningMs >= LAST_RESORT_TIMEOUTS * this.#electionTimeoutMs;
  }

  /** Whether no other node has won an election for so long that an outvoted one may try. */
  get isLastResort(): boolean {
    return this.#leaderlessMs >= LAST_RESORT_TIMEOUTS * this.#electionTimeoutMs;
  }

  get wasLastResortRecently(): boolean {
    return this.#lastResortMs > 0;
  }

  get isStranded(): boolean {
    return this.#stalledMs >= STRANDED_TIMEOUTS * this.#electionTimeoutMs;
  }

  countRound({ applied, leader, roundMs, electionTimeoutMs }: Round): void {
    const ahead = applied !== undefined && applied === this.#applied ? this.#peers.aheadOf(applied) : [];
    // With Raft, only the leader supplies snapshots.
    const isStalled =
      ahead.some(({ node, withholdsData }) => node === leader && withholdsData) ||
      (ahead.length > 0 && ahead.every(({ withholdsData }) => withholdsData));
    if (!isStalled) this.#stalledMs = 0;
    else if (leader !== undefined) this.#stalledMs += roundMs;
    this.#applied = applied;
    this.#runningMs += roundMs;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  /** Call it in each round from the first difference on. */
  countLeaderless({ leader, roundMs, electionTimeoutMs }: Round): void {
    if (leader !== undefined) this.#leaderlessMs = 0;
    else if (this.#peers.hasContact) this.#leaderlessMs += roundMs;
    this.#lastResortMs = this.isLastResort
      ? LAST_RESORT_TIMEOUTS * electionTimeoutMs
      : Math.max(0, this.#lastResortMs - roundMs);
  }
}
