import { pause, type Random } from '../../../actors/core/world.ts';
import type { ReplicaContext } from '../../../machines/replication/replica-context.ts';
import type { KeyValueStore } from '../../applications/key-value-store/client.ts';
import { LONG_TIMEOUT_MS, until } from '../../tools/simulation/experiment-defaults.ts';
import { drawMagnitude, pick } from '../../tools/simulation/pick.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { COPIES_MAX, MARK, MarkedValues } from '../shared/marked-values.ts';
import type { LogRoles } from './log-protocol.ts';
import { bytesOn, StoreLimit } from './store-limit.ts';
import type { WatchedCluster } from './watched-cluster.ts';

export interface HardRepairOptions {
  readonly simulated: WatchedCluster;
  readonly roles: LogRoles;
  readonly store: KeyValueStore;
  readonly random: Random;
  /** The node to repair. The others must be a majority. */
  readonly node: string;
  /** Whether the node loses its files. Otherwise, it is down while all values are overwritten. */
  readonly isWiped: boolean;
  /** Whether the node runs in memory, where no limit applies to its store. */
  readonly isVolatile: boolean;
}

const NAME = 'a node is repaired';
/** The size of the values that the node lacks. It is so large that heartbeats need only a small part of a link. */
const DATA_BYTES = 150_000;
const VALUES = { min: 2, max: 12 };
/** The range of the time that a link needs to carry the data once. */
const TRANSFER_MS = { min: 80, max: 600 };
/** The numbers of crashes during the repair, each equally likely. */
const CRASHES: readonly number[] = [0, 1, 2, 3];
/** The share of the repairs in which the node's store has a limit, and that limit as a multiple of the data. */
const STORE_LIMIT = { share: 0.4, min: 1.2, max: 2.2 };
/** The times for which a node that has started cannot be reached, each equally likely. */
const CONNECT_MS: readonly number[] = [0, 0, 25, 100, 125, 150, 200];
const REPAIR_MS_MAX = 6000;
/** The nodes need this long to report to each other what they have stored, and to discard those parts of their logs. */
const COLLECT_MS = 100;
const LIMIT = { timeoutMs: LONG_TIMEOUT_MS };

/**
 * Checks that a node of an idle cluster gets a large amount of data over slow links, and gets it about once. The node may
 * crash meanwhile, and its store may have little more room than the data needs.
 */
export class HardRepair {
  readonly #options: HardRepairOptions;
  readonly #others: readonly string[];
  readonly #keys: readonly string[];
  #starts = 0;

  constructor(options: HardRepairOptions) {
    const { simulated, random, node } = options;
    this.#options = options;
    this.#others = simulated.nodes.filter((other) => other !== node);
    this.#keys = Array.from({ length: random.integer(VALUES.min, VALUES.max) }, (_, key) => `bulk-${key}`);
  }

  /** @throws Violation if the repair does not end, or sends the data too often. */
  async run(): Promise<void> {
    const { simulated, store, node, isWiped } = this.#options;
    const { cluster, host } = simulated;
    const bytes = DATA_BYTES + Math.max(bytesOn(host.diskOf(node)), bytesOn(host.storeDiskOf(node)));
    if (!isWiped) await this.#writeValues('');
    await cluster.crash(Number(node));
    if (isWiped) host.forget(node);
    await this.#writeValues(MARK);

    const limit = this.#drawLimit();
    const bytesPerMs = Math.ceil(bytes / this.#drawTransferMs());
    const conditions = `${bytes} bytes of data, links of ${bytesPerMs} bytes per ms${limit ? ` and a store of ${limit.bytesMax} bytes` : ''}`;
    for (const other of this.#others) host.throttle(other, node, bytesPerMs);
    simulated.limitStore(node, limit);
    using values = new MarkedValues(host);
    const snapshots = this.#snapshots;
    if (!(await this.#repair(limit, values)))
      throw new Violation(NAME, `${node} still lags after ${this.#starts} starts, with ${conditions}`);
    // A rejoining node may need a later snapshot too, if the logs keep too little.
    this.#checkCopies(values, this.#starts + Math.max(0, this.#snapshots - snapshots - 1), conditions);

    simulated.limitStore(node, undefined);
    host.mendLinks();
    host.loseLate();
    await Promise.all(this.#keys.map((key) => store.delete(key, LIMIT)));
  }

  /** Resolves when all running nodes have the values in their stores. */
  async #writeValues(start: string): Promise<void> {
    const { simulated, store } = this.#options;
    const { host } = simulated;
    const value = start.padEnd(DATA_BYTES / this.#keys.length);
    for (const key of this.#keys) await store.put(key, value, LIMIT);
    const slot = this.#highestSlot;
    const running = simulated.nodes.filter((node) => host.running.includes(node));
    await until(host.clock, () => running.every((node) => this.#replicaOf(node).state.durable >= slot));
    await pause(host.clock, COLLECT_MS);
  }

  #drawLimit(): StoreLimit | undefined {
    const { simulated, random, isVolatile } = this.#options;
    if (isVolatile || random.next() >= STORE_LIMIT.share) return undefined;
    const bytes = Math.max(...simulated.nodes.map((node) => bytesOn(simulated.host.storeDiskOf(node))));
    return new StoreLimit(Math.round(bytes * drawMagnitude(random, STORE_LIMIT.min, STORE_LIMIT.max)));
  }

  #drawTransferMs(): number {
    const { random, node } = this.#options;
    // A transfer that makes no progress for `snapshotIdleMs` is meant to start again.
    const { snapshotIdleMs } = this.#replicaOf(node).settings;
    return Math.min(drawMagnitude(random, TRANSFER_MS.min, TRANSFER_MS.max), snapshotIdleMs / 2);
  }

  /** Starts the node again after each crash, as its watchdog would. Returns whether it has caught up in time. */
  async #repair(limit: StoreLimit | undefined, values: MarkedValues): Promise<boolean> {
    const { simulated, roles, random, node } = this.#options;
    const { cluster, host } = simulated;
    const slot = this.#highestSlot;
    const deadlineMs = host.clock.now() + REPAIR_MS_MAX;
    const isLate = () => host.clock.now() > deadlineMs;
    const arrived = () => values.arrived.reduce((sum, { to, marks }) => sum + (to === node ? marks : 0), 0);
    const isRepaired = () =>
      this.#replicaOf(node).state.durable >= slot && roles.hasVote(node) && limit?.isFull !== true;
    for (let crashes = pick(random, CRASHES); !isLate(); crashes--) {
      const crashAt = arrived() + random.integer(1, this.#keys.length - 1);
      const mustStop = () => limit?.isFull === true || (crashes > 0 && arrived() >= crashAt);
      await this.#start();
      await until(host.clock, () => isRepaired() || mustStop() || isLate());
      if (isRepaired()) return true;
      if (mustStop()) await cluster.crash(Number(node));
    }
    return false;
  }

  async #start(): Promise<void> {
    const { simulated, random, node } = this.#options;
    const { cluster, host } = simulated;
    const link = (isConnected: boolean) => {
      for (const other of this.#others) host.linkOneWay(other, node, isConnected);
    };
    this.#starts += 1;
    link(false);
    const connected = pause(host.clock, pick(random, CONNECT_MS)).then(() => link(true));
    await Promise.all([cluster.restart(Number(node)), connected]);
  }

  #checkCopies(values: MarkedValues, transfers: number, conditions: string): void {
    const { node } = this.#options;
    // With a short `snapshotIdleMs`, the nodes are meant to abandon transfers.
    if (this.#replicaOf(node).settings.snapshotIdleMs < 2 * TRANSFER_MS.max) return;
    for (const { from, marks } of values.sent.filter(({ to }) => to === node)) {
      const copies = marks / this.#keys.length;
      if (copies <= COPIES_MAX * transfers) continue;
      throw new Violation(
        NAME,
        `${from} has sent the data ${copies.toFixed(1)} times to ${node}, with ${conditions}`,
      );
    }
  }

  /** The number of snapshots that the node has installed. */
  get #snapshots(): number {
    const { roles, node } = this.#options;
    return roles.snapshots.filter((installer) => installer === node).length;
  }

  get #highestSlot(): number {
    return Math.max(...this.#others.map((node) => this.#replicaOf(node).state.applied));
  }

  #replicaOf(node: string): ReplicaContext {
    return this.#options.roles.replicas.get(node)!;
  }
}
