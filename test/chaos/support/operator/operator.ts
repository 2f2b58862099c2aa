import type { Random } from '../../../../actors/core/world.ts';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import type { Cluster } from '../../../../src/cluster/cluster.ts';
import { ATTEMPT_TIMEOUT_MS, keysOf, succeeds, unlessFailed } from './attempts.ts';
import { EVENTUALLY_TIMEOUT_MS, Logbook } from './logbook.ts';
import type { Launch, List, Site } from './site.ts';

const NAMES_LOST_DATA =
  /older copy|has run in cluster|does not belong to the cluster|another cluster|founded separately/;
const NAMES_OTHER_CLUSTER = /another cluster|restored from a backup/;

interface Connection {
  readonly cluster: Cluster;
  readonly warnings: string[];
}

/**
 * Simulates an operator who makes random mistakes on a three-host cluster, then repairs it as documented, in
 * rounds.
 *
 * In each round one node, the witness, keeps its data. While the witness runs, every read must include all
 * acknowledged writes. Once it has been stopped, the other nodes may be unable to detect a mistake. A loss
 * must then be reported as soon as the witness is back.
 */
export class Operator<Copy, Backup> {
  readonly log: Logbook;
  readonly #site: Site<Copy, Backup>;
  readonly #random: Random;
  #list: List = {};
  #highest = 2;
  #acknowledged = new Set<string>();
  #writes = 0;
  #pinned: Connection | undefined;
  readonly #copies = new Map<string, Copy[]>();
  #backups: { readonly backup: Backup; readonly keys: ReadonlySet<string> }[] = [];

  #witness = '';
  #wasWitnessStopped = false;
  #hasLoss = false;
  /** Nodes that lack data, or whose data belongs to another cluster. */
  readonly #damaged = new Set<string>();
  /** Nodes that may have started with the wrong list or folder, so that they cannot repair themselves. */
  readonly #misconfigured = new Set<string>();
  readonly #strays = new Set<string>();

  constructor(site: Site<Copy, Backup>, random: Random) {
    this.#site = site;
    this.#random = random;
    this.log = new Logbook(site);
  }

  async run(rounds: number): Promise<void> {
    const site = this.#site;
    this.#list = { 0: await site.newHost(), 1: await site.newHost(), 2: await site.newHost() };
    try {
      for (const node of this.#nodes) this.#start(node);
      await this.#expectHealth();
      await this.#backUp();
      for (let round = 0; round < rounds; round++) await this.#round();
    } finally {
      await this.#pinned?.cluster[Symbol.asyncDispose]();
    }
  }

  async #round(): Promise<void> {
    const random = this.#random;
    for (const node of this.#nodes) if (random.next() < 0.7) await this.#takeCopy(node);
    if (random.next() < 0.5) await this.#backUp();
    if (this.#site.protocol === 'raft' && random.next() < 0.25) await this.#replace();
    await this.#expectHealth();
    this.#witness = this.#pick(this.#nodes);
    this.#wasWitnessStopped = false;
    this.#hasLoss = false;
    this.log.beginRound();
    this.log.record(`round: node ${this.#witness} keeps its data`);
    for (let steps = random.integer(2, 6); steps > 0; steps--) {
      await this.#act();
      if (random.next() < 0.7) await this.#probe();
    }
    await this.#repair();
  }

  async #act(): Promise<void> {
    const node = this.#pick(this.#nodes.filter((other) => other !== this.#witness));
    const mistakes = [
      () => this.#stop(node),
      () => this.#stop(this.#witness),
      () => this.#restart(node),
      () => this.#takeCopy(node),
      () => this.#editList(node),
      () => this.#putBack(node, undefined),
      () => this.#rollBack(node),
      () => this.#rollBack(node),
      () => this.#copyToAnotherHost(node),
      () => this.#restoreOne(node),
      () => this.#forgetWrite(node),
      () => this.#wipeBoth(),
      () => this.#runAlone(node),
    ];
    await this.#pick(mistakes)();
  }

  async #stop(node: string): Promise<void> {
    this.log.record(`stop node ${node}`);
    if (node === this.#witness) this.#wasWitnessStopped = true;
    await this.#site.stop(this.#list[node]!);
  }

  async #restart(node: string, list = this.#list): Promise<void> {
    await this.#stop(node);
    this.#start(node, list);
  }

  #start(node: string, list = this.#list): void {
    this.log.record(`start node ${node} with the members ${Object.keys(list)}`);
    this.#site.start(list[node]!, { node, list });
  }

  /**
   * Copies the folder of a node, then makes a write that the witness sees, so that the copy is detectably
   * outdated.
   */
  async #takeCopy(node: string): Promise<void> {
    if (this.#wasWitnessStopped || this.#damaged.size > 0 || !this.#site.isRunning(this.#list[node]!)) return;
    this.log.record(`copy the folder of node ${node}`);
    this.#copies.set(node, [...(this.#copies.get(node) ?? []), this.#site.copy(this.#list[node]!)].slice(-2));
    await this.#probe();
    await this.#site.pause(500);
  }

  async #editList(node: string): Promise<void> {
    const entries = Object.entries(this.#list);
    const dropped = this.#pick(this.#nodes.filter((other) => other !== node));
    const lists = [
      entries.filter(([name]) => name === node),
      entries.filter(([name]) => name !== dropped),
      [...entries, ['99', await this.#site.newHost()]],
    ];
    this.#misconfigured.add(node);
    await this.#restart(node, Object.fromEntries(this.#pick(lists)));
  }

  async #putBack(node: string, copy: Copy | undefined): Promise<void> {
    await this.#stop(node);
    this.log.record(`${copy === undefined ? 'wipe' : 'roll back'} node ${node}`);
    this.#damaged.add(node);
    this.#site.putBack(this.#list[node]!, copy);
    this.#start(node);
  }

  async #rollBack(node: string): Promise<void> {
    const copies = this.#copies.get(node) ?? [];
    if (copies.length > 0) await this.#putBack(node, this.#pick(copies));
  }

  /** Provokes the worst case of a rollback: the node loses a write that only it and the witness have. */
  async #forgetWrite(node: string): Promise<void> {
    const other = this.#nodes.find((name) => name !== node && name !== this.#witness)!;
    await this.#stop(other);
    await this.#takeCopy(node);
    if (this.#random.next() < 0.5) await this.#stop(this.#witness);
    await this.#rollBack(node);
    this.#start(other);
  }

  /**
   * Starts a node with itself as the only member, as an operator might do to revive a cluster without a
   * majority.
   */
  async #runAlone(node: string): Promise<void> {
    for (const other of this.#nodes) await this.#stop(other);
    this.#misconfigured.add(node);
    this.#start(node, { [node]: this.#list[node]! });
    await this.#site.pause(2000);
    await this.#probe();
    await this.#stop(node);
    for (const other of this.#nodes) if (other !== node) this.#start(other);
    await this.#probe();
  }

  async #wipeBoth(): Promise<void> {
    const nodes = this.#nodes.filter((node) => node !== this.#witness);
    for (const node of nodes) await this.#stop(node);
    for (const node of nodes) await this.#putBack(node, undefined);
  }

  async #copyToAnotherHost(node: string): Promise<void> {
    if (this.#damaged.has(node)) return;
    const host = await this.#site.newHost();
    this.log.record(`run a copy of node ${node} on another host`);
    this.#site.putBack(host, this.#site.copy(this.#list[node]!));
    this.#site.start(host, { node, list: { ...this.#list, [node]: host } });
    this.#strays.add(host);
    this.#damaged.add(node);
  }

  async #restoreOne(node: string): Promise<void> {
    await this.#stop(node);
    const index = this.#random.integer(0, this.#backups.length - 1);
    this.log.record(`restore backup ${index} on node ${node}`);
    this.#damaged.add(node);
    this.#misconfigured.add(node);
    await this.#site.restore(this.#list[node]!, this.#backups[index]!.backup, this.#launchOf(node));
    this.#start(node);
  }

  /** Replaces a node. The old node keeps running and must discover its removal by itself. */
  async #replace(): Promise<void> {
    const site = this.#site;
    const [old, node] = [this.#pick(this.#nodes), String(++this.#highest)];
    const { [old]: oldHost, ...kept } = this.#list;
    const list = { ...kept, [node]: await site.newHost() };
    this.log.record(`replace node ${old} by node ${node}`);
    const before = site.reports.length;
    site.start(list[node]!, { node, list, joins: true });
    const { cluster } = this.#pinned!;
    await this.log.eventually(
      'a new node is seen',
      async () => cluster.nodes.includes(Number(node)) && cluster.isUp(Number(node)),
    );
    const chosen = await cluster.replaceNode(Number(old), { timeoutMs: EVENTUALLY_TIMEOUT_MS });
    if (String(chosen) !== node)
      throw this.log.violation('a removed node is never a replacement', `node ${chosen}`);
    this.#list = list;
    const hasLearned = ({ host, message }: Site['reports'][number]): boolean =>
      host === oldHost && /was removed/.test(message);
    await this.log.eventually(
      'a removed node stops',
      async () => !site.isRunning(oldHost!) && site.reports.slice(before).some(hasLearned),
    );
  }

  async #backUp(): Promise<void> {
    this.log.record('back up');
    // Write first, so that no two backups are identical.
    await this.log.eventually('the cluster serves', () => this.#use(this.#pinned!));
    const keys = new Set(this.#acknowledged);
    this.#backups = [
      ...this.#backups,
      { backup: await this.#site.backUp(this.#pinned!.cluster), keys },
    ].slice(-2);
  }

  /**
   * Reads and writes through the long-lived connection and through a new one. Either may fail, but neither
   * may return wrong data.
   */
  async #probe(): Promise<void> {
    await this.#use(this.#pinned!);
    const isHealthy = (node: string): boolean =>
      !this.#damaged.has(node) && !this.#misconfigured.has(node) && this.#site.isRunning(this.#list[node]!);
    if (!this.#wasWitnessStopped && this.#nodes.filter(isHealthy).length >= 2)
      await this.log.eventually('a healthy majority serves', () => this.#useNewConnection());
    else await this.#useNewConnection();
  }

  async #useNewConnection(): Promise<boolean> {
    const connection = await this.#connect();
    await using _ = connection?.cluster;
    return connection !== undefined && (await this.#use(connection));
  }

  #connect(): Promise<Connection | undefined> {
    const warnings: string[] = [];
    const connected = this.#site.connect(Object.values(this.#list), ATTEMPT_TIMEOUT_MS, ({ message }) =>
      warnings.push(message),
    );
    return unlessFailed(connected.then((cluster) => ({ cluster, warnings })));
  }

  /**
   * Reads all keys and writes a new one. Returns whether both succeeded and the read included every
   * acknowledged write.
   */
  async #use({ cluster, warnings }: Connection): Promise<boolean> {
    await using client = await unlessFailed(cluster.client({ timeoutMs: ATTEMPT_TIMEOUT_MS }));
    if (client === undefined) return false;
    const store = openKeyValueStore(client);
    const keys = await unlessFailed(keysOf(store.scan()));
    if (keys === undefined) return false;
    const missing = [...this.#acknowledged].filter((key) => !keys.includes(key));
    // An empty node that lists only itself, or two restored nodes, form a new cluster at the operator's
    // request.
    if (
      this.#hasOtherCluster &&
      warnings.some((warning) => NAMES_OTHER_CLUSTER.test(warning)) &&
      missing.length > 0
    )
      return false;
    if (missing.length > 0) {
      this.log.record(`a read lacks ${missing}`);
      if (!this.#wasWitnessStopped) throw this.log.violation('no acknowledged write is lost', `${missing}`);
      this.#hasLoss = true;
      return false;
    }
    const key = `key ${this.#writes++}`;
    const isWritten = await succeeds(store.put(key, 'value'));
    if (isWritten) this.#acknowledged.add(key);
    return isWritten;
  }

  async #repair(): Promise<void> {
    const site = this.#site;
    this.log.record('repair');
    if (!site.isRunning(this.#list[this.#witness]!)) this.#start(this.#witness);
    const isLossReported = (): boolean =>
      this.log.reports.some(({ message }) => NAMES_LOST_DATA.test(message));
    for (const host of this.#strays) await site.stop(host);
    this.#strays.clear();
    const isBeyondRepair = this.#damaged.size > 1 || this.#hasLoss;
    for (const node of this.#nodes) {
      const isForeign = this.#misconfigured.has(node) && this.#damaged.has(node);
      if (isForeign && !isBeyondRepair) await this.#putBack(node, undefined);
      else if (this.#misconfigured.has(node) || !site.isRunning(this.#list[node]!)) await this.#restart(node);
    }
    if (!isBeyondRepair) {
      const mayHaveForked = (): boolean =>
        this.#wasWitnessStopped &&
        this.#damaged.size > 0 &&
        this.log.reports.some(({ message }) => /may be lost/.test(message));
      await this.log.eventually('the cluster repairs a minority', async () => {
        // Restart exited nodes, as a service manager would.
        for (const node of this.#nodes) if (!site.isRunning(this.#list[node]!)) this.#start(node);
        return this.#hasLoss || mayHaveForked() || this.#isHealthy();
      });
      if (!this.#hasLoss && !mayHaveForked()) {
        this.#damaged.clear();
        this.#misconfigured.clear();
        return;
      }
    }
    if (this.#hasLoss)
      await this.log.eventually('a loss is named', async () => isLossReported() || this.#hasOtherCluster);
    await this.#restoreAll();
  }

  /**
   * Restores all nodes from a backup. One host may get the wrong backup first, or keep running its old node
   * for a while.
   */
  async #restoreAll(): Promise<void> {
    const site = this.#site;
    const index = this.#random.integer(0, this.#backups.length - 1);
    const { backup, keys } = this.#backups[index]!;
    const other = this.#backups[1 - index]?.backup;
    const late = this.#pick(this.#nodes);
    const early = this.#nodes.filter((node) => node !== late);
    this.log.record(`restore backup ${index} on the nodes ${early}`);
    const restore = async (node: string, from: Backup): Promise<void> => {
      await site.restore(this.#list[node]!, from, this.#launchOf(node));
      this.#start(node);
    };
    for (const node of early) await this.#stop(node);
    const isMixedUp = other !== undefined && this.#random.next() < 0.5;
    // A node that was restored by mistake may never have contacted the others, which makes it
    // indistinguishable from a new node.
    if (isMixedUp || this.#misconfigured.has(late)) await this.#stop(late);
    for (const node of early) await restore(node, backup);
    const before = site.reports.length;
    if (isMixedUp) await restore(late, other);
    await site.pause(1000);
    const isRefused = async (): Promise<boolean> =>
      site.reports.slice(before).some(({ message }) => /another backup/.test(message));
    if (isMixedUp) await this.log.eventually('nodes of different backups refuse each other', isRefused);
    await this.#stop(late);
    await restore(late, backup);
    this.#acknowledged = new Set(keys);
    this.#copies.clear();
    this.#damaged.clear();
    this.#misconfigured.clear();
    this.#wasWitnessStopped = false;
    await this.#pinned!.cluster[Symbol.asyncDispose]();
    this.#pinned = undefined;
    await this.#expectHealth();
  }

  #expectHealth(): Promise<void> {
    return this.log.eventually('the cluster serves, and all nodes have its data', () => this.#isHealthy());
  }

  /** Returns whether every node may vote and has every acknowledged write. */
  async #isHealthy(): Promise<boolean> {
    this.#pinned ??= await this.#connect();
    if (this.#pinned === undefined || !(await this.#use(this.#pinned))) return false;
    const { cluster } = this.#pinned;
    await using client = await unlessFailed(cluster.client({ timeoutMs: ATTEMPT_TIMEOUT_MS }));
    if (client === undefined) return false;
    for (const node of this.#nodes.map(Number)) {
      if ((await unlessFailed(cluster.report(node)))?.leader.hasVote !== true) return false;
      // Long enough for a follower to apply the last write and report its progress to its peers.
      await this.#site.pause(200);
      const keys = await unlessFailed(
        keysOf(openKeyValueStore(client).scan('', { consistency: 'stale', node })),
      );
      if (![...this.#acknowledged].every((key) => keys?.includes(key))) return false;
    }
    return true;
  }

  /**
   * Whether the operator may have created a new cluster, by restoring a backup or by editing the list of an
   * empty node.
   */
  get #hasOtherCluster(): boolean {
    return [...this.#misconfigured].some((node) => this.#damaged.has(node));
  }

  get #nodes(): string[] {
    return Object.keys(this.#list);
  }

  #launchOf(node: string): Launch {
    return { node, list: this.#list };
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.integer(0, items.length - 1)]!;
  }
}
