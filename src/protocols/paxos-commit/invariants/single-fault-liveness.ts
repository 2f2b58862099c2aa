import { type Ballot, compareBallots, LOWEST_BALLOT } from '../../../../machines/paxos/ballot.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { AcceptorDiskListener } from '../../paxos/acceptor-disks.ts';
import type { ExercisedCluster } from '../../transactions/transaction-protocol.ts';

/** In the absence of other faults, a new leader is elected within this time. */
const COMMIT_MS_MAX = 5000;
/** The number of transactions submitted while a follower is down. */
const ATTEMPTS = 6;
/** How long a follower may stay down. With the default `voteTimeoutMs`, each attempt aborts within 1.5 s. */
export const FOLLOWER_OUTAGE_MS_MAX = ATTEMPTS * 1500;
/**
 * The total number of ballots that those transactions may use: one to detect the failure, and a few to elect
 * a leader.
 */
const BALLOTS_MAX = 4;

/**
 * Paxos Commit tolerates a single fault of any duration. While one link is cut, transactions commit because
 * some node still reaches all followers. While a follower is down, transactions do not keep starting new
 * ballots.
 */
export class SingleFaultLiveness implements AcceptorDiskListener {
  #highest: Ballot = LOWEST_BALLOT;
  #ballots = 0;

  promised(_disk: string, ballot: Ballot): void {
    if (compareBallots(ballot, this.#highest) <= 0) return;
    this.#highest = ballot;
    this.#ballots += 1;
  }

  async exercise(exercised: ExercisedCluster): Promise<void> {
    if (exercised.cluster.nodes.length < 3) return;
    await this.#cutLink(exercised);
    await this.#crashFollower(exercised);
  }

  async #cutLink(exercised: ExercisedCluster): Promise<void> {
    const { host, cluster, random } = exercised;
    const { nodes } = cluster;
    const index = random.integer(0, nodes.length - 1);
    const [one, other] = [
      nodes[index]!,
      nodes[(index + random.integer(1, nodes.length - 1)) % nodes.length]!,
    ];
    host.linkOneWay(String(one), String(other), false);
    if (random.next() < 0.5) host.linkOneWay(String(other), String(one), false);
    await expectCommit(exercised, `the link ${one}-${other} was cut`);
    host.mendLinks();
  }

  async #crashFollower(exercised: ExercisedCluster): Promise<void> {
    const { cluster, random, commit } = exercised;
    const { leader } = await cluster.status();
    const followers = cluster.nodes.slice(1).filter((node) => node !== leader);
    const missing = pick(random, followers);
    await cluster.crash(missing);
    const before = this.#ballots;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) await commit();
    const ballots = this.#ballots - before;
    if (ballots > BALLOTS_MAX)
      throw new Violation(
        'liveness under a single fault',
        `${ATTEMPTS} transactions used ${ballots} ballots while node ${missing} was down`,
      );
    await cluster.restart(missing);
    await expectCommit(exercised, `node ${missing} restarted`);
  }
}

async function expectCommit({ host, commit }: ExercisedCluster, situation: string): Promise<void> {
  const untilMs = host.clock.now() + COMMIT_MS_MAX;
  while ((await commit()) !== undefined) {
    if (host.clock.now() > untilMs)
      throw new Violation('liveness under a single fault', `no transaction committed after ${situation}`);
  }
}
