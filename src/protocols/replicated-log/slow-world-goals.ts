import { CLIENTS } from '../../../actors/core/host.ts';
import { pause, type Random } from '../../../actors/core/world.ts';
import { type KeyValueStore, openKeyValueStore } from '../../applications/key-value-store/client.ts';
import { LONG_TIMEOUT_MS } from '../../tools/simulation/experiment-defaults.ts';
import { pick, takeRandom } from '../../tools/simulation/pick.ts';
import { stepMsOf } from '../../tools/simulation/slow-world.ts';
import type { Goal, SlowWorld, SlowWorldGoals } from '../../tools/simulation/system.ts';
import { LOAD_KEYS, SteadyLoad } from '../shared/steady-load.ts';
import type { LogRoles } from './log-protocol.ts';
import type { WatchedCluster } from './watched-cluster.ts';

export interface LogGoalsOptions {
  readonly simulated: WatchedCluster;
  readonly roles: LogRoles;
  readonly world: SlowWorld;
  readonly random: Random;
  readonly suffice: (nodes: readonly string[]) => boolean;
  /** Replaces the system's own clients with one that makes few calls. */
  readonly calmClients: () => Promise<void>;
}

const LIMIT = { timeoutMs: LONG_TIMEOUT_MS };
/** To keep a run cheap, it pursues only this many of the goals that need all nodes. */
const OPTIONAL_GOALS = 2;
/** A flush that takes up to this long does not end during a run. */
const STOPPED_FLUSH_MS = 1e9;

/** Returns the settings with which the small values of a slow world need snapshots. */
export function shrunkenSettings(protocol: string, { valueBytes }: SlowWorld): Record<string, number> {
  const kept = protocol === 'raft' ? { logKeptBytes: valueBytes } : {};
  return { writeBehindMs: 50, ...kept };
}

/** What a cluster with a replicated log must achieve in a slow world, under a steady load. */
export class LogGoals implements SlowWorldGoals {
  readonly suffice: LogGoalsOptions['suffice'];
  readonly #options: LogGoalsOptions;
  readonly #load: SteadyLoad;
  #store: KeyValueStore | undefined;
  #loading: Promise<void> | undefined;

  constructor(options: LogGoalsOptions) {
    this.suffice = options.suffice;
    this.#options = options;
    this.#load = new SteadyLoad(options.simulated.host, options.world, async (key, value) => {
      await this.#store!.put(key, value, LIMIT);
      return true;
    });
  }

  ofMajority(healthy: readonly string[]): readonly Goal[] {
    return [
      ['a client to connect', () => this.#startLoad()],
      ['writes to complete', () => this.#load.progress()],
      ['writes to complete after the leader has crashed', () => this.#crashLeader(healthy)],
    ];
  }

  ofAll(): readonly Goal[] {
    const { simulated, random } = this.#options;
    const optional: Goal[] = [['a burst of writes to complete', () => this.#saturate()]];
    if (simulated.nodes.length >= 3)
      optional.push(
        ['a node to be repaired', () => this.#repair()],
        ['writes to complete after the disk of the leader has stopped', () => this.#stopLeaderDisk()],
        ['writes to complete through a follower', () => this.#cutOffClients()],
      );
    if (simulated.nodes.length >= 2 && simulated.invariants.voters !== undefined)
      optional.push(['a transfer of the lead to complete', () => this.#transferLead()]);
    const count = Math.min(OPTIONAL_GOALS, optional.length);
    return [
      ['all nodes to catch up', () => this.#catchUp(simulated.nodes)],
      ...Array.from({ length: count }, () => takeRandom(random, optional)),
      ['the last writes to complete', () => this.#stopLoad()],
    ];
  }

  async #startLoad(): Promise<void> {
    const { simulated, random, calmClients } = this.#options;
    const calmed = calmClients();
    const connecting = random.next() < 0.5 ? simulated.distantClient(LIMIT) : simulated.cluster.client(LIMIT);
    const [client] = await Promise.all([connecting, calmed]);
    this.#store = openKeyValueStore(client);
    this.#loading = simulated.violations.watch(this.#load.run());
  }

  async #stopLoad(): Promise<void> {
    this.#load.stop();
    await this.#loading;
    await Promise.all(this.#load.keys.map((key) => this.#store!.delete(key, LIMIT)));
  }

  async #crashLeader(healthy: readonly string[]): Promise<void> {
    const { cluster } = this.#options.simulated;
    const leader = this.#leader;
    await cluster.crash(Number(leader));
    if (healthy.includes(leader)) await cluster.restart(Number(leader));
    await this.#load.progress();
  }

  /** Resolves when the nodes may vote, and lag by no more than the links and disks explain. */
  async #catchUp(nodes: readonly string[]): Promise<void> {
    const { simulated, roles, world } = this.#options;
    const appliedBy = (node: string): number => roles.replicas.get(node)?.state.applied ?? 0;
    await this.#load.progress(1);
    for (;;) {
      const highest = Math.max(...simulated.nodes.map(appliedBy));
      await pause(simulated.host.clock, stepMsOf(world));
      if (nodes.every((node) => roles.hasVote(node) && appliedBy(node) >= highest)) return;
    }
  }

  async #saturate(): Promise<void> {
    const { roles } = this.#options;
    // A repair ends with changes of the configuration, after which a leader may send some entries twice.
    await this.#load.progress(LOAD_KEYS);
    const before = roles.leaderships.length;
    await this.#load.saturate(() => roles.leaderships.length > before);
  }

  /** Keeps a follower down until all values are overwritten. It may lose its files meanwhile. */
  async #repair(): Promise<void> {
    const { simulated, random } = this.#options;
    const node = this.#randomFollower();
    if (!this.suffice(simulated.nodes.filter((other) => other !== node))) return;
    await simulated.cluster.crash(Number(node));
    if (random.next() < 0.5) simulated.host.forget(node);
    await this.#load.progress(LOAD_KEYS);
    await simulated.cluster.restart(Number(node));
    await this.#catchUp([node]);
  }

  async #stopLeaderDisk(): Promise<void> {
    const { simulated, world } = this.#options;
    const leader = this.#leader;
    if (!this.suffice(simulated.nodes.filter((other) => other !== leader))) return;
    simulated.host.changePace(leader, { flushMsMax: STOPPED_FLUSH_MS });
    await this.#load.progress();
    await simulated.cluster.crash(Number(leader));
    simulated.host.changePace(leader, { flushMsMax: world.flushMs });
    await simulated.cluster.restart(Number(leader));
    await this.#catchUp([leader]);
  }

  async #cutOffClients(): Promise<void> {
    const { host } = this.#options.simulated;
    const leader = this.#leader;
    await host.link(CLIENTS, leader, false);
    await this.#load.progress();
    await host.link(CLIENTS, leader, true);
    await this.#load.progress();
  }

  async #transferLead(): Promise<void> {
    await this.#options.simulated.cluster.transferLeadership(Number(this.#randomFollower()), LIMIT);
    await this.#load.progress();
  }

  get #leader(): string {
    return this.#options.roles.leaderships.at(-1)!.leader;
  }

  #randomFollower(): string {
    const { simulated, random } = this.#options;
    const leader = this.#leader;
    return pick(
      random,
      simulated.nodes.filter((node) => node !== leader),
    );
  }
}
