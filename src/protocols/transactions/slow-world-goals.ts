import { until } from '../../tools/simulation/experiment-defaults.ts';
import type { Goal, SlowWorld, SlowWorldGoals } from '../../tools/simulation/system.ts';
import { SteadyLoad } from '../shared/steady-load.ts';
import type { TransactionRoles } from './transaction-protocol.ts';
import type { TransactionWorkload } from './transaction-workload.ts';
import type { WatchedTransactions } from './watched-transactions.ts';

export interface CommitGoalsOptions {
  readonly simulated: WatchedTransactions;
  readonly roles: TransactionRoles;
  readonly world: SlowWorld;
  readonly suffice: (nodes: readonly string[]) => boolean;
  /** Stops the system's own clients, and returns a new one that is idle. */
  readonly replaceClients: () => Promise<TransactionWorkload>;
}

/** What a transaction cluster must achieve in a slow world. A write can commit only while all followers are healthy. */
export class CommitGoals implements SlowWorldGoals {
  readonly suffice: CommitGoalsOptions['suffice'];
  readonly #options: CommitGoalsOptions;
  readonly #load: SteadyLoad;
  readonly #writing: Promise<void>[] = [];
  #writer: TransactionWorkload | undefined;

  constructor(options: CommitGoalsOptions) {
    this.suffice = options.suffice;
    this.#options = options;
    this.#load = new SteadyLoad(
      options.simulated.host,
      options.world,
      async (key, value) => (await this.#writer!.writeRegister(key, value)) === 'ok',
    );
  }

  ofMajority(healthy: readonly string[]): readonly Goal[] {
    return [['a write to commit or abort', () => this.#decide(healthy)]];
  }

  ofAll(): readonly Goal[] {
    return [
      ['writes to commit', () => this.#startLoad()],
      ['a burst of writes to commit', () => this.#saturate()],
      ['writes to commit after the leader has restarted', () => this.#restartLeader()],
      ['the last writes to end', () => this.#stopLoad()],
    ];
  }

  async #decide(healthy: readonly string[]): Promise<void> {
    const { simulated, roles, replaceClients } = this.#options;
    const writer = await replaceClients();
    this.#writer = writer;
    let isDecided = false;
    const write = async (): Promise<void> => {
      while (!isDecided) isDecided = (await writer.writeRegister('decided')) !== 'info';
    };
    this.#writing.push(simulated.violations.watch(write()));
    // A leader stops once it keeps too many decisions for a follower that is absent.
    await until(simulated.host.clock, () => isDecided || roles.leadershipAmong?.(healthy) === 'full');
  }

  #startLoad(): Promise<void> {
    this.#writing.push(this.#options.simulated.violations.watch(this.#load.run()));
    return this.#load.progress();
  }

  #saturate(): Promise<void> {
    const leader = this.#leader;
    return this.#load.saturate(() => this.#leader !== leader);
  }

  async #restartLeader(): Promise<void> {
    const { cluster } = this.#options.simulated;
    const leader = Number(this.#leader);
    await cluster.crash(leader);
    await cluster.restart(leader);
    await this.#load.progress();
  }

  #stopLoad(): Promise<unknown> {
    this.#load.stop();
    return Promise.all(this.#writing);
  }

  get #leader(): string {
    const { simulated, roles } = this.#options;
    return (
      simulated.nodes.find((node) => roles.leadershipAmong?.([node]) !== undefined) ?? simulated.nodes[0]!
    );
  }
}
