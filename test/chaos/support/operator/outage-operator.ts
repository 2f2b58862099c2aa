import type { Random } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import type { Cluster } from '../../../../src/cluster/cluster.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { ATTEMPT_TIMEOUT_MS, keysOf, succeeds, unlessFailed } from './attempts.ts';
import { Logbook } from './logbook.ts';
import { type Folder, SimulatedSite } from './simulated-site.ts';
import type { List } from './site.ts';

const STEPS = 12;
/** Long enough for the running nodes to connect to each other. */
const MEETING_MS = 2500;
const SAMPLE_MS = 20;

const BLAMES_OWN_FOLDER = /^the data folder of node|rejoins the cluster|older copy: node/;
const NAMES_STRANGER = /does not belong to the cluster/;
const NAMES_UNSEEN_WIPE = /was wiped, or is an older copy/;

type Store = ReturnType<typeof openKeyValueStore>;

/** What the operator expects of the cluster. A restore from a copy sets it back together with the folders. */
interface Expectation {
  voters: List;
  /** The voters that have been wiped, and are not known to be repaired. */
  readonly wiped: Set<string>;
  readonly acknowledged: Set<string>;
  /** The incarnations in which each node has completed a repair. */
  readonly incarnations: Map<string, Set<number>>;
}

/**
 * Simulates an operator who follows the manual, on three or five hosts that keep going down. Often only a minority or a
 * bare majority is running, so that some peers miss a node's run, its wipe, or a change of the members.
 *
 * A majority of the voters always keeps its data. Whenever such a majority is running, it must serve new and old clients,
 * and repair the other running nodes. An intact node must never stop, or be treated as outdated or foreign.
 */
class OutageOperator {
  readonly log: Logbook;
  readonly #site: SimulatedSite;
  readonly #random: Random;
  #expected: Expectation = { voters: {}, wiped: new Set(), acknowledged: new Set(), incarnations: new Map() };
  #copy: { readonly expected: Expectation; readonly folders: ReadonlyMap<string, Folder> } | undefined;
  /** The voters that the operator has started, in that order, and has not stopped since. */
  #running: string[] = [];
  #nodeCount = 0;
  #writes = 0;
  /** A connection and a session that stay open through all outages and restores. */
  #lasting!: { readonly cluster: Cluster; readonly store: Store };

  constructor(site: SimulatedSite, random: Random) {
    this.#site = site;
    this.#random = random;
    this.log = new Logbook(site);
  }

  async run(steps: number): Promise<void> {
    for (let count = this.#pick([3, 5]); count > 0; count--)
      this.#expected.voters = { ...this.#expected.voters, ...(await this.#newNode()) };
    await this.#runOnly(this.#shuffled(this.#voters).slice(0, this.#pick([this.#majority, Infinity])));
    await using cluster = await this.#site.connect(this.#hosts, 60_000, () => {});
    await using client = await cluster.client({ timeoutMs: ATTEMPT_TIMEOUT_MS });
    this.#lasting = { cluster, store: openKeyValueStore(client) };
    await this.#expectService();
    for (let step = 0; step < steps; step++) {
      this.log.beginRound();
      const wipedBefore = [...this.#expected.wiped];
      await this.#act();
      // A hasty operator interrupts handshakes, elections and repairs.
      const isHasty = this.#random.next() < 0.2;
      await this.#site.pause(isHasty ? this.#random.integer(0, 500) : MEETING_MS);
      const unseen = [...this.#expected.wiped].find((node) => this.#hasStartedAsNew(node));
      if (unseen !== undefined) return this.#expectReportOfWipe(unseen);
      this.#expectNoBlame(wipedBefore);
      if (!isHasty && this.#hasIntactMajority) await this.#expectService();
    }
  }

  #act(): Promise<void> {
    const actions = [
      () => this.#runOnly(this.#drawRunning()),
      () => this.#runOnly(this.#drawRunning()),
      () => this.#powerCycle(),
      () => this.#wipe(),
      () => this.#wipe(),
      () => (this.#copy === undefined ? this.#copyAll() : this.#restoreAll()),
    ];
    if (this.#hasIntactMajority && this.#running.length > this.#majority)
      actions.push(() => this.#rejoinTwice());
    if (this.#site.protocol === 'raft' && this.#hasIntactMajority)
      actions.push(
        () => this.#leaveDeadLearner(),
        () => this.#replace(),
      );
    return this.#pick(actions)();
  }

  /** Draws the nodes to run next: the largest minority, a bare majority, or all. */
  #drawRunning(): string[] {
    const count = this.#pick([this.#majority - 1, this.#majority, this.#voters.length]);
    return this.#shuffled(this.#voters).slice(0, count);
  }

  async #runOnly(nodes: readonly string[]): Promise<void> {
    const { voters } = this.#expected;
    this.log.record(`run only the nodes [${nodes}]`);
    for (const node of this.#running) if (!nodes.includes(node)) await this.#site.stop(voters[node]!);
    const started = nodes.filter((node) => !this.#running.includes(node));
    for (const node of started) this.#site.start(voters[node]!, { node, list: voters });
    this.#running = [...this.#running.filter((node) => nodes.includes(node)), ...started];
  }

  async #powerCycle(): Promise<void> {
    await this.#runOnly([]);
    await this.#runOnly(this.#drawRunning());
  }

  /** Wipes a voter, often the one that started last, and starts it again among other peers. */
  async #wipe(): Promise<void> {
    const node = this.#pick([this.#running.at(-1)!, this.#pick(this.#voters)]);
    const others = this.#voters.filter((other) => other !== node && this.#isIntact(other));
    if (others.length < this.#majority) return;
    // The nodes that are down know the least about the node.
    const down = this.#voters.filter((other) => !this.#running.includes(other));
    const peers = this.#pick([down, down, this.#drawRunning()]).filter((other) => other !== node);
    await this.#runOnly(this.#running.filter((other) => other !== node));
    this.log.record(`wipe node ${node}`);
    if (this.#isIntact(node)) this.#expected.wiped.add(node);
    this.#site.putBack(this.#expected.voters[node]!, undefined);
    await this.#runOnly([...peers, node]);
  }

  /** Wipes a voter, and starts it on two hosts at once. No peer may alternate between the two processes. */
  async #rejoinTwice(): Promise<void> {
    await this.#expectService();
    const { voters, wiped } = this.#expected;
    const node = this.#pick(this.#running);
    const peers = this.#running.filter((other) => other !== node);
    const twin = await this.#site.newHost();
    await this.#runOnly(peers);
    this.log.record(`wipe node ${node}, and start it on ${twin} too`);
    wiped.add(node);
    this.#site.putBack(voters[node]!, undefined);
    this.#site.start(twin, { node, list: { ...voters, [node]: twin } });
    await this.#runOnly([...peers, node]);
    const visited = new Map(peers.map((peer) => [peer, [] as unknown[]]));
    for (let ms = 0; ms < MEETING_MS; ms += SAMPLE_MS) {
      await this.#site.pause(SAMPLE_MS);
      for (const [peer, addresses] of visited) {
        const address = this.#site.recordOf(voters[peer]!)?.addresses[node];
        if (address !== addresses.at(-1)) addresses.push(address);
        // The address from before the wipe comes first, and each process may follow once.
        if (addresses.length > 3) throw this.log.violation('one process counts as a node', `node ${node}`);
      }
    }
    await this.#site.stop(twin);
  }

  async #copyAll(): Promise<void> {
    await this.#runOnly([]);
    this.log.record('copy all folders');
    const folders = new Map(this.#hosts.map((host) => [host, this.#site.copy(host)]));
    this.#copy = { expected: structuredClone(this.#expected), folders };
    await this.#runOnly(this.#drawRunning());
  }

  async #restoreAll(): Promise<void> {
    await this.#runOnly([]);
    this.log.record('restore all folders from the copy');
    for (const [host, folder] of this.#copy!.folders) this.#site.putBack(host, folder);
    this.#expected = this.#copy!.expected;
    this.#copy = undefined;
    await this.#runOnly(this.#drawRunning());
  }

  /** Begins to add a node whose disk hangs, and which then dies for good. */
  async #leaveDeadLearner(): Promise<void> {
    await this.#expectService();
    const [node, host] = await this.#startJoining(this.#expected.voters);
    this.log.record(`add node ${node}, which dies as a learner`);
    this.#site.slowDisks.set(host, 3_600_000);
    await using cluster = await this.#connectTo(node);
    await unlessFailed(cluster.addNode({ timeoutMs: 500 }));
    await this.#site.stop(host);
  }

  /** Replaces a voter. The voters that are down get the new member list at their next start. The power may fail at once. */
  async #replace(): Promise<void> {
    await this.#expectService();
    const old = this.#pick(this.#voters);
    const { [old]: oldHost, ...kept } = this.#expected.voters;
    const [node, host] = await this.#startJoining(kept);
    this.log.record(`replace node ${old} by node ${node}`);
    await using cluster = await this.#connectTo(node);
    await cluster.replaceNode(Number(old), { timeoutMs: 60_000 }).catch((error: unknown) => {
      throw this.log.violation('an intact majority replaces a node', String(error));
    });
    await this.#site.stop(oldHost!);
    this.#running = [...this.#running.filter((other) => other !== old), node];
    this.#expected.voters = { ...kept, [node]: host };
    this.#expected.wiped.delete(old);
    if (this.#pick([true, false])) await this.#powerCycle();
  }

  async #startJoining(peers: List): Promise<[node: string, host: string]> {
    const own = await this.#newNode();
    const [node, host] = Object.entries(own)[0]!;
    this.#site.start(host, { node, list: { ...peers, ...own }, joins: true });
    return [node, host];
  }

  /** Opens a connection that has reached a joining node. */
  async #connectTo(node: string): Promise<Cluster> {
    const cluster = await this.#site.connect(this.#hosts, 60_000, () => {});
    await this.log.eventually(
      'a new node is seen',
      async () => cluster.nodes.includes(Number(node)) && cluster.isUp(Number(node)),
    );
    return cluster;
  }

  async #expectService(): Promise<void> {
    const { log } = this;
    await log.eventually('an intact majority serves a new client', () => this.#useNewConnection());
    const { cluster, store } = this.#lasting;
    await log.eventually('an intact majority serves an old client', () => this.#use(store));
    for (const node of this.#running) {
      await log.eventually('an intact majority repairs a node', () => this.#canVote(node));
      this.#expected.wiped.delete(node);
      this.#expectEarlierIncarnationsEnded(node);
    }
    if (this.#site.protocol !== 'raft') return;
    const successor = Number(this.#pick(this.#running));
    await log.eventually('an old client changes the leader', () =>
      succeeds(cluster.transferLeadership(successor, { timeoutMs: ATTEMPT_TIMEOUT_MS })),
    );
  }

  /** The peers would take a copy of the node's folder for intact if it came from an incarnation that the node does not name. */
  #expectEarlierIncarnationsEnded(node: string): void {
    const { voters, incarnations } = this.#expected;
    const { life, endedLives } = this.#site.recordOf(voters[node]!)!;
    if (life === undefined) return;
    const all = (incarnations.get(node) ?? new Set<number>()).add(life);
    incarnations.set(node, all);
    if ([...all].some((one) => one !== life && !endedLives?.[node]?.includes(one)))
      throw this.log.violation('a repaired node names its earlier incarnations', `node ${node}`);
  }

  async #canVote(node: string): Promise<boolean> {
    return (await unlessFailed(this.#lasting.cluster.report(Number(node))))?.leader.hasVote === true;
  }

  async #useNewConnection(): Promise<boolean> {
    await using cluster = await unlessFailed(this.#site.connect(this.#hosts, ATTEMPT_TIMEOUT_MS, () => {}));
    await using client = cluster && (await unlessFailed(cluster.client({ timeoutMs: ATTEMPT_TIMEOUT_MS })));
    return client !== undefined && (await this.#use(openKeyValueStore(client)));
  }

  /** Writes a new key, and reads all keys. Returns whether both succeeded. */
  async #use(store: Store): Promise<boolean> {
    const { acknowledged } = this.#expected;
    const key = `key ${this.#writes++}`;
    if (!(await succeeds(store.put(key, 'value')))) return false;
    acknowledged.add(key);
    const keys = await unlessFailed(keysOf(store.scan()));
    if (keys === undefined) return false;
    const missing = [...acknowledged].filter((one) => !keys.includes(one));
    if (missing.length > 0) throw this.log.violation('no acknowledged write is lost', `${missing}`);
    return true;
  }

  #expectNoStranger(): void {
    const report = this.log.reports.find(({ message }) => NAMES_STRANGER.test(message));
    if (report !== undefined) throw this.log.violation('no member is called a stranger', report.message);
  }

  /** @param excused Nodes whose repair may have ended in this round. */
  #expectNoBlame(excused: readonly string[]): void {
    const { voters, wiped } = this.#expected;
    const { reports } = this.log;
    this.#expectNoStranger();
    for (const node of this.#running.filter((one) => !wiped.has(one) && !excused.includes(one))) {
      const own = reports.filter(({ host }) => host === voters[node]);
      const isBlamed = own.some(({ message }) => BLAMES_OWN_FOLDER.test(message));
      if (isBlamed) throw this.log.violation('an intact node keeps its data', `node ${node}`);
      if (!this.#site.isRunning(voters[node]!))
        throw this.log.violation('an intact node keeps running', `node ${node}`);
    }
  }

  /** Returns whether a wiped node has been admitted by peers that had never heard of it. */
  #hasStartedAsNew(node: string): boolean {
    const host = this.#expected.voters[node]!;
    const record = this.#site.recordOf(host);
    return (record !== undefined && record.hasRejoined !== true) || this.#hasReportedWipe(host);
  }

  #hasReportedWipe(host: string): boolean {
    return this.log.reports.some((report) => report.host === host && NAMES_UNSEEN_WIPE.test(report.message));
  }

  /**
   * Expects an unseen wipe to be reported once all voters are back. That ends the simulation, because the wiped node may
   * have helped to overwrite acknowledged writes.
   */
  async #expectReportOfWipe(node: string): Promise<void> {
    const host = this.#expected.voters[node]!;
    const ids = this.#hosts.flatMap((one) => this.#site.recordOf(one)?.roster.nodes[node] ?? []);
    // The peers that knew the earlier id may have been wiped or replaced themselves.
    if (new Set(ids).size === 1) return;
    await this.#runOnly(this.#voters);
    await this.log.eventually('an unseen wipe is reported', async () => {
      this.#expectNoStranger();
      return this.#hasReportedWipe(host);
    });
  }

  /** Returns whether a voter has run, and still has its data. */
  #isIntact(node: string): boolean {
    const { voters, wiped } = this.#expected;
    return !wiped.has(node) && this.#site.recordOf(voters[node]!) !== undefined;
  }

  get #hasIntactMajority(): boolean {
    return this.#running.filter((node) => this.#isIntact(node)).length >= this.#majority;
  }

  get #majority(): number {
    return (this.#voters.length + 1) / 2;
  }

  get #voters(): string[] {
    return Object.keys(this.#expected.voters);
  }

  get #hosts(): string[] {
    return Object.values(this.#expected.voters);
  }

  async #newNode(): Promise<List> {
    return { [this.#nodeCount++]: await this.#site.newHost() };
  }

  #shuffled(nodes: readonly string[]): string[] {
    const left = [...nodes];
    return nodes.map(() => left.splice(this.#random.integer(0, left.length - 1), 1)[0]!);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.integer(0, items.length - 1)]!;
  }
}

/** Runs the operator for one seed, and returns its actions. */
export async function simulateOutages(protocol: ProtocolName, seed: number): Promise<string[]> {
  const site = new SimulatedSite(protocol, seed);
  const operator = new OutageOperator(site, derivedRandom(seed, 'operator'));
  await site.run(() => operator.run(STEPS));
  return operator.log.lines;
}
