import type { Random } from '../../../actors/core/world.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import type { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import { ClientLoop } from '../shared/client-loop.ts';

export interface OperatorOptions {
  readonly cluster: TransactionCluster;
  readonly random: Random;
  readonly pause: (ms: number) => Promise<void>;
  /** The maximum pause between two commands. */
  readonly pauseMsMax: number;
  /** Whether the operator makes followers vote no or delay their votes. */
  readonly spoilsVotes: boolean;
  readonly voteDelayMsMax: number;
  /** The operator adds nodes until the cluster has this many. */
  readonly nodesMax: number;
}

const ADD_TIMEOUT_MS_MAX = 1000;
/**
 * Expected errors: a command may time out, the leader may be down, or a new node may crash while starting.
 */
const EXPECTED = ['SYNOD_TIMEOUT', 'SYNOD_NO_LEADER', 'SYNOD_NODE_DIED'];

/**
 * Randomly manipulates the votes of followers and adds new followers, often with a timeout that is too short.
 */
export class Operator extends ClientLoop {
  readonly #options: OperatorOptions;
  #added = 0;

  constructor(options: OperatorOptions) {
    super();
    this.#options = options;
  }

  /** The number of nodes that the operator has tried to add. */
  get added(): number {
    return this.#added;
  }

  protected async round(): Promise<void> {
    const { random, pause, pauseMsMax } = this.#options;
    await pause(random.next() * pauseMsMax);
    if (!this.isStopped) await this.#issueRandomCommand();
  }

  async #issueRandomCommand(): Promise<void> {
    const { cluster, random, spoilsVotes, voteDelayMsMax, nodesMax } = this.#options;
    const { nodes } = cluster;
    if (nodes.length < nodesMax && random.next() < 0.3) {
      this.#added += 1;
      await attempt(cluster.addNode({ timeoutMs: random.integer(20, ADD_TIMEOUT_MS_MAX) }));
    } else if (spoilsVotes) {
      const follower = nodes[random.integer(1, nodes.length - 1)]!;
      if (random.next() < 0.5) await attempt(cluster.voteNo(follower));
      else await attempt(cluster.delayVote(follower, random.integer(1, voteDelayMsMax)));
    }
  }
}

/** Waits for a command, which may fail because of the faults. */
export async function attempt(change: Promise<unknown>): Promise<void> {
  try {
    await change;
  } catch (error) {
    if (!(error instanceof SynodError) || !EXPECTED.includes(error.code)) throw error;
  }
}
