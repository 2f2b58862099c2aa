import type { Random } from '../../../actors/core/world.ts';
import { pause } from '../../../actors/core/world.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { ClientLoop } from '../shared/client-loop.ts';
import { MembershipChangesPersist } from './invariants/membership-changes-persist.ts';
import type { WatchedCluster } from './watched-cluster.ts';

export interface AdministratorOptions {
  readonly simulated: WatchedCluster;
  readonly random: Random;
  /** Returns whether a node may be removed, given the nodes that are already being removed. */
  readonly mayLeave: (node: string, leaving: readonly string[]) => boolean;
  /** Whether only the leader changes. */
  readonly keepsMembers: boolean;
  /** The maximum pause between two changes. */
  readonly pauseMsMax: number;
  /** The maximum timeout of a change. */
  readonly timeoutMsMax: number;
}

/** Allows for five voters and one node that has not become a voter. */
const NODES_MAX = 6;
/** Expected errors: a change may time out, or its node may already be removed or be the last node. */
const EXPECTED = [
  'SYNOD_TIMEOUT',
  'SYNOD_NO_QUORUM',
  'SYNOD_NO_SUCH_NODE',
  'SYNOD_BAD_OPTION',
  'SYNOD_TRANSFER_FAILED',
];

/** Changes the membership and the leader at random, often with a timeout that is too short. */
export class Administrator extends ClientLoop {
  readonly #options: AdministratorOptions;
  /**
   * The nodes whose removal was requested but that may still be members, each with the sequence number of the
   * removal.
   */
  readonly #leaving = new Map<string, number>();
  /** The sequence numbers of the removals that have neither completed nor timed out. */
  readonly #inFlight = new Set<number>();
  readonly #members = new MembershipChangesPersist();
  #removals = 0;
  #done = 0;
  #givenUp = 0;

  constructor(options: AdministratorOptions) {
    super();
    this.#options = options;
  }

  get leaving(): readonly string[] {
    return [...this.#leaving.keys()];
  }

  get done(): number {
    return this.#done;
  }

  /** The number of changes that timed out or failed with another expected error. */
  get givenUp(): number {
    return this.#givenUp;
  }

  protected async round(): Promise<void> {
    const { random, pauseMsMax, simulated } = this.#options;
    const concurrency = random.next() < 0.2 ? 2 : 1;
    await Promise.all(Array.from({ length: concurrency }, () => this.#makeRandomChange()));
    await pause(simulated.host.clock, random.next() * pauseMsMax);
    this.#members.check(this.#voters);
  }

  async #makeRandomChange(): Promise<void> {
    const { random, simulated, timeoutMsMax } = this.#options;
    const { cluster } = simulated;
    const limit = { timeoutMs: random.integer(20, timeoutMsMax) };
    const target = pick(random, cluster.nodes);
    const roll = random.next();
    if (roll < 0.2 || this.#options.keepsMembers) {
      await this.#await(cluster.transferLeadership(random.next() < 0.5 ? target : undefined, limit));
    } else if (roll < 0.5 && cluster.nodes.length < NODES_MAX) {
      await this.#awaitMembers(cluster.addNode(limit), (node) => this.#expectVote(node, true));
    } else if (this.#options.mayLeave(String(target), this.leaving)) {
      const removal = ++this.#removals;
      this.#leaving.set(String(target), removal);
      this.#inFlight.add(removal);
      if (roll < 0.7 && cluster.nodes.length < NODES_MAX) {
        await this.#awaitMembers(cluster.replaceNode(target, limit), (node) => {
          this.#expectVote(node, true);
          this.#noteRemoved(target, removal);
        });
      } else {
        await this.#awaitMembers(cluster.removeNode(target, limit), () => this.#noteRemoved(target, removal));
      }
      this.#inFlight.delete(removal);
    }
  }

  /** Records a completed removal. Earlier removals that timed out can no longer take effect after it. */
  #noteRemoved(node: number, change: number): void {
    this.#expectVote(node, false);
    this.#leaving.delete(String(node));
    for (const [leaving, removal] of this.#leaving)
      if (removal <= change && !this.#inFlight.has(removal)) this.#leaving.delete(leaving);
  }

  async #awaitMembers<Result>(change: Promise<Result>, check: (result: Result) => void): Promise<void> {
    let voters: readonly string[] | undefined;
    this.#members.changeRequested();
    await this.#await(change, (result) => {
      check(result);
      voters = this.#voters;
    });
    this.#members.ended(voters);
  }

  async #await<Result>(change: Promise<Result>, check: (result: Result) => void = () => {}): Promise<void> {
    let result: Result;
    try {
      result = await change;
    } catch (error) {
      if (!(error instanceof SynodError) || !EXPECTED.includes(error.code)) throw error;
      this.#givenUp += 1;
      return;
    }
    this.#done += 1;
    check(result);
  }

  #expectVote(node: number, expected: boolean): void {
    if (this.#voters.includes(String(node)) === expected) return;
    throw new Violation(
      'completed membership changes are committed',
      `the change of node ${node} was reported as complete, but the voters are ${this.#voters}`,
    );
  }

  get #voters(): readonly string[] {
    return this.#options.simulated.invariants.voters ?? [];
  }
}
