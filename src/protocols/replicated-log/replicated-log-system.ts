import { pause, type Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { chatQuery, chatroom } from '../../applications/chatroom/application.ts';
import { kv, kvQuery } from '../../applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../applications/key-value-store/client.ts';
import type { Client } from '../../client/client.ts';
import { drawSettings } from '../../tools/simulation/draw-settings.ts';
import {
  CLIENTS_MAX,
  LONG_TIMEOUT_MS,
  mayFilesBeLost,
  POLL_MS,
  until,
} from '../../tools/simulation/experiment-defaults.ts';
import type { Injector } from '../../tools/simulation/faults/fault.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { slowWorldOf } from '../../tools/simulation/slow-world.ts';
import { NOTHING_ACCEPTED } from '../../tools/simulation/swarm/undecided-runs.ts';
import type {
  Majorities,
  SimulatedProtocol,
  SlowWorld,
  SlowWorldGoals,
  System,
  SystemOptions,
} from '../../tools/simulation/system.ts';
import { nameWith, type UserApplications } from '../../tools/simulation/user-applications.ts';
import { difference, Violation } from '../../tools/simulation/violation.ts';
import { hasDamagedDisk } from '../../tools/simulation/watch/disk-watch.ts';
import type { Instrument } from '../../tools/simulation/watch/instrumented-program.ts';
import type { ClientLoop } from '../shared/client-loop.ts';
import { ClusterSystem } from '../shared/watched-world.ts';
import { Administrator } from './administrator.ts';
import { ApplicationCaller } from './applications/application-caller.ts';
import { ClientHistory } from './client-history.ts';
import { HardRepair } from './hard-repair.ts';
import { checkExactlyOnceInOrder } from './invariants/exactly-once-in-order.ts';
import { ledger } from './ledger.ts';
import type { LogProtocol, LogRoles } from './log-protocol.ts';
import { longWrites } from './long-writes.ts';
import { miniatureLimits } from './miniature.ts';
import { Restores } from './restores.ts';
import { connectSlowly } from './slow-client.ts';
import { LogGoals, shrunkenSettings } from './slow-world-goals.ts';
import { drawValueLength } from './value-length.ts';
import { WatchedCluster } from './watched-cluster.ts';
import { Workload, type WorkloadOptions } from './workload.ts';

/** Within this time after the last call, nodes have written everything to disk and released it. */
const IDLE_MS = 1200;
/**
 * Matches the data that nodes retain until they write their stores, which some settings delay beyond
 * `IDLE_MS`.
 */
const UNWRITTEN = /undurable|accepted|kept|log over the bound/;
/** An interval longer than any experiment. */
const NEVER_MS = 60_000_000;
/** This timeout never expires, because the experiment has a shorter time limit. */
const CHANGE = { timeoutMs: 60_000 };
/** The share of the runs with slow nodes in which store writes span many turns. */
const LONG_WRITES_SHARE = 0.4;
/** The share of the runs with slow links whose byte limits are all small. */
const MINIATURE_SHARE = 0.6;
/** The longest time for one part of a store write at a node that is being repaired, as a share of `snapshotIdleMs`. */
const REPAIR_PART_SHARE = 0.01;
/** The share of the runs with slow links that end with a slow client, which takes seconds of virtual time. */
const SLOW_CLIENT_SHARE = 0.2;
/** A client whose calls need only a small part of a slow link. */
const CALM_CLIENT = { timeoutMs: LONG_TIMEOUT_MS, burstMax: 2, pauseMsMax: 400 };

/** A cluster with a replicated log, together with the clients and the administrator of an experiment. */
export class ReplicatedLogSystem extends ClusterSystem<WatchedCluster> implements System {
  #roles: LogRoles;
  readonly #random: Random;
  readonly #administrator: Administrator | undefined;
  readonly #isWrittenLate: boolean;
  readonly #workloads: Workload[] = [];
  readonly #callers: ApplicationCaller[] = [];
  readonly #quorumMax: number;
  readonly #clients: Client[] = [];
  readonly #history = new ClientHistory(this.host.clock);
  readonly #restores: Restores | undefined;
  readonly #valueLength: number;
  #keys: readonly string[] = [];
  /** For each client that faults have added, a promise that resolves when it has connected. */
  readonly #connections: Promise<void>[] = [];
  #reader: Client | undefined;
  readonly #work: Promise<void>[] = [];
  #isFinishing = false;
  /** The node that is being repaired over slow links. */
  #repaired: string | undefined;
  #administration: Promise<unknown> = Promise.resolve();
  #entries = 0;

  constructor(protocol: LogProtocol, options: SystemOptions, user?: UserApplications) {
    const { seed, nodes, faults, world, settings, instruments } = options;
    const random = derivedRandom(seed, 'system');
    const removed = derivedRandom(seed, 'ghosts');
    // With this interval, stores are written only when a log is nearly full, so a crash loses many changes.
    const neverWritten = random.next() < 0.05 && { writeBehindMs: NEVER_MS };
    const scale = derivedRandom(seed, 'scale');
    const isMiniature = faults.bandwidth !== undefined && scale.next() < MINIATURE_SHARE;
    const slowWorld = slowWorldOf(seed, faults);
    const limits = slowWorld
      ? shrunkenSettings(protocol.name, slowWorld)
      : isMiniature && miniatureLimits(protocol.settings, scale);
    const drawn = { ...limits, ...drawSettings(protocol.settings, options), ...neverWritten, ...settings };
    const sizes = derivedRandom(seed, 'sizes');
    const watchers: Instrument[] = [(open, context) => this.#roles.instrument(open, context)];
    const slowMs = faults['slow-node'];
    const partMsMax = sizes.next() < LONG_WRITES_SHARE ? slowMs : undefined;
    if ((partMsMax ?? faults.bandwidth) !== undefined)
      watchers.push(
        longWrites({
          random: sizes,
          isLong: (node) => partMsMax !== undefined || node === this.#repaired,
          work: (node) => this.#encodePart(node, partMsMax ?? 0, sizes.next()),
        }),
      );
    // A search may combine faults that no seed draws together.
    const isCopied = faults.restore !== undefined && (faults.members ?? faults.volatile) === undefined;
    const cluster = new WatchedCluster({
      ...world,
      protocol,
      nodes: nodes.length,
      settings: drawn,
      keepsRemoved: () => removed.next() < 0.5,
      instruments: [...instruments, ...watchers],
      user,
      isCopied,
      isComplete: true,
    });
    super(options, cluster);
    this.#quorumMax = protocol.quorumMax ?? 0;
    this.#roles = protocol.roles();
    this.#valueLength = drawValueLength(drawn, sizes);
    this.#random = random;
    this.#isWrittenLate = drawn.writeBehindMs === NEVER_MS || Number(settings.writeBehindMs) >= IDLE_MS;
    if (isCopied)
      this.#restores = new Restores({
        simulated: cluster,
        history: this.#history,
        workloads: this.#workloads,
        addClient: () => {
          if (this.#connections.length < CLIENTS_MAX)
            this.#connections.push(this.violations.watch(this.#addClient()));
        },
        onRestored: () => {
          this.#roles = protocol.roles();
        },
      });
    // The administrator's connection must outlive a restore too.
    const changesLeader = isCopied && cluster.invariants.voters !== undefined;
    if (faults.members === undefined && !changesLeader) return;
    this.#administrator = new Administrator({
      simulated: cluster,
      keepsMembers: isCopied,
      mayLeave: (node, leaving) =>
        !mayFilesBeLost(faults) ||
        this.#quorums.every((quorum) => this.#canDecide(quorum, undefined, [...leaving, node])),
      random: derivedRandom(seed, 'administrator'),
      pauseMsMax: random.integer(1, 200),
      timeoutMsMax: random.next() < 0.5 ? 200 : 2000,
    });
  }

  get counts(): Readonly<Record<string, number>> {
    const administrator = this.#administrator;
    return {
      decided: this.world.invariants.decided,
      calls: this.#history.calls,
      entries: this.#entries,
      reigns: this.#roles.leaderships.length,
      ...(this.#callers.length > 0 && {
        accepted: this.#total('accepted'),
        rejected: this.#total('rejected'),
      }),
      ...(this.#restores && { restores: this.#restores.count }),
      ...(administrator === undefined
        ? {}
        : {
            changesDone: administrator.done,
            changesGivenUp: administrator.givenUp,
            ghosts: this.host.removed.length,
          }),
    };
  }

  get undecided(): string | undefined {
    return this.#callers.length > 0 && this.#total('accepted') === 0 ? NOTHING_ACCEPTED : undefined;
  }

  #total(outcome: 'accepted' | 'rejected'): number {
    return this.#callers.reduce((sum, caller) => sum + caller[outcome], 0);
  }

  get injections() {
    const { members = 0, restore = 0 } = this.options.faults;
    return {
      members: [[members, restartRemoved]],
      restore: this.#restores?.injections(restore) ?? [],
    } as const;
  }

  readonly majorities: Majorities = {
    suffice: (nodes) =>
      this.#quorums.every((quorum) => {
        const present = quorum.filter((node) => nodes.includes(node) && this.#isIntact(node));
        return 2 * present.length > quorum.length && present.length >= this.#quorumMax;
      }),
    serve: () => {
      const served = this.#serveNewClient();
      // An overloaded leader rejects commands, and may reject those of the same client for as long as the load lasts.
      for (const loop of [...this.#workloads, ...this.#callers]) loop.holdUntil(served);
      return served;
    },
  };

  goalsIn(world: SlowWorld): SlowWorldGoals {
    return new LogGoals({
      simulated: this.world,
      roles: this.#roles,
      world,
      random: derivedRandom(this.options.seed, 'goals'),
      suffice: this.majorities.suffice,
      calmClients: async () => {
        for (const loop of [...this.#workloads, ...this.#callers]) loop.stop();
        this.#administrator?.stop();
        await this.#administration;
        this.#run(await this.#connect(CALM_CLIENT));
      },
    });
  }

  async #serveNewClient(): Promise<void> {
    await using client = await this.world.cluster.client();
    const store = openKeyValueStore(client);
    await store.put('served', client.name, CHANGE);
    if ((await store.get('served', CHANGE)) !== client.name)
      throw new Violation('linearizable', `${client.name} does not read what it has just written`);
  }

  mayLoseFiles(node: string): boolean {
    const leaving = this.#administrator?.leaving ?? [];
    // The host starts a node without its files only if a majority of all nodes still have their files.
    return [...this.#quorums, this.nodes].every((quorum) => this.#canDecide(quorum, node, leaving));
  }

  /**
   * Returns whether a quorum could still decide if `withoutFiles` lost its files and the `leaving` nodes left
   * the cluster.
   */
  #canDecide(
    quorum: readonly string[],
    withoutFiles: string | undefined,
    leaving: readonly string[],
  ): boolean {
    const intact = quorum.filter((node) => node !== withoutFiles && this.#isIntact(node));
    // In the worst case, all nodes that leave are intact.
    const staying = intact.filter((node) => !leaving.includes(node));
    return staying.length > quorum.length - intact.length;
  }

  #isIntact(node: string): boolean {
    const { faults, markedForCrash } = this.options;
    if (!this.nodes.includes(node) || !this.#roles.hasVote(node)) return false;
    const isRunning = this.host.running.includes(node);
    // A stopped node may have lost its files since it last ran.
    if (!isRunning && this.host.memoryOf(node) === 'lost') return false;
    if (hasDamagedDisk(this.host, node)) return false;
    if (faults.volatile === undefined) return !this.world.lostStores.isIncomplete(node);
    return isRunning && !markedForCrash.has(node);
  }

  /** The groups of nodes in which a majority must keep its files. */
  get #quorums(): readonly (readonly string[])[] {
    return this.#roles.quorums?.(this.nodes) ?? [this.nodes];
  }

  heal(): Promise<void> {
    return this.host.start(this.host.removed);
  }

  async work(): Promise<void> {
    const random = this.#random;
    this.#keys = Array.from({ length: random.integer(1, 4) }, (_, key) => `key-${key}`);
    // This copy has no session yet.
    this.#restores?.copy();
    for (let count = random.integer(1, CLIENTS_MAX); count > 0; count--) await this.#connect();
    await this.#connectCallers();
    for (const loop of [...this.#workloads, ...this.#callers]) this.#run(loop);
    if (this.#administrator !== undefined)
      this.#administration = this.violations.watch(this.#administrator.run());
  }

  async #addClient(): Promise<void> {
    const workload = await this.#connect();
    if (!this.#isFinishing) this.#run(workload);
  }

  async #connect(behavior: Partial<WorkloadOptions> = {}): Promise<Workload> {
    const random = this.#random;
    const isDistant = random.next() < 0.5;
    const limit = { timeoutMs: LONG_TIMEOUT_MS };
    const client = await (isDistant ? this.world.distantClient(limit) : this.world.cluster.client(limit));
    const workload = new Workload({
      client,
      random: derivedRandom(this.options.seed, 'workload', client.name),
      recorder: this.#history,
      pause: (ms) => pause(this.host.clock, ms),
      keys: this.#keys,
      valueLength: this.#valueLength,
      readsOnly: isDistant && random.next() < 0.4,
      timeoutMs: random.next() < 0.2 ? random.integer(50, 500) : LONG_TIMEOUT_MS,
      burstMax: random.integer(1, 6),
      pauseMsMax: random.integer(1, 60),
      ...behavior,
    });
    this.#clients.push(client);
    this.#workloads.push(workload);
    return workload;
  }

  async #connectCallers(): Promise<void> {
    for (const checked of this.world.checkedApplications) {
      for (const workload of checked.workloads) {
        const client = await this.world.cluster.client({ timeoutMs: LONG_TIMEOUT_MS });
        const random = derivedRandom(this.options.seed, 'application', this.#callers.length);
        this.#clients.push(client);
        this.#callers.push(
          new ApplicationCaller({
            client,
            name: checked.plain.name,
            workload,
            random,
            clock: this.host.clock,
          }),
        );
      }
    }
  }

  #run(loop: ClientLoop): void {
    this.#work.push(this.violations.watch(loop.run()));
  }

  async finish(): Promise<void> {
    this.#isFinishing = true;
    for (const loop of [...this.#workloads, ...this.#callers]) loop.stop();
    this.#administrator?.stop();
    await this.#administration;
    // A distant client may be waiting for a non-member, which no longer responds.
    if (this.#administrator !== undefined) await this.#removeNonMembers();
    await Promise.all(this.#connections);
    await Promise.all(this.#work);
    // Timed-out calls may still be executed.
    for (const client of this.#clients) await client.idle();
    this.#reader = await this.world.cluster.client();
    await this.recovered();
  }

  async recovered(): Promise<void> {
    await this.world.cluster.settled();
    // A leader may start a change after the request for it has timed out.
    if (this.#administrator !== undefined) await this.#removeNonMembers();
    await until(this.host.clock, () => this.nodes.every((node) => this.#roles.hasVote(node)));
  }

  async atRest(): Promise<string> {
    const { cluster } = this.world;
    const reader = this.#reader!;
    const ledgerEntries = await reader.query(ledger, null);
    this.#entries = ledgerEntries.length;
    checkExactlyOnceInOrder(
      ledgerEntries,
      this.#workloads.map(({ entries }) => entries),
    );
    const log = await reader.query(chatroom, chatQuery.log());
    if ('entries' in log) {
      checkExactlyOnceInOrder(
        log.entries.map(({ sender, text }) => [sender, Number(text)] as const),
        this.#workloads.map(({ messages }) => messages),
      );
    }
    await cluster.settled();
    const views = new Set<string>();
    for (const node of cluster.nodes) {
      const stale = { consistency: 'stale', node } as const;
      const view = [
        await reader.query(kv, kvQuery.scan(''), stale),
        await reader.query(ledger, null, stale),
        await reader.query(chatroom, chatQuery.log(), stale),
      ];
      views.add(JSON.stringify(view));
    }
    const [view = '', another] = views;
    if (another !== undefined)
      throw new Violation(
        'equal states',
        `the nodes return different results:\n${difference(view, another)}`,
      );
    return view;
  }

  async exercise(): Promise<void> {
    if (this.options.faults.bandwidth !== undefined) await this.#repairSlowly();
    if (this.#administrator !== undefined) await this.#changeMembers();
    if (this.#hasSlowClient) await connectSlowly(this.world);
  }

  get #hasSlowClient(): boolean {
    const { faults, seed } = this.options;
    const random = derivedRandom(seed, 'slow client', this.host.clock.now());
    return faults.bandwidth !== undefined && random.next() < SLOW_CLIENT_SHARE;
  }

  async #repairSlowly(): Promise<void> {
    const { host, nodes } = this;
    // A search varies the faults of a seed. With the time, each variation gets another repair.
    const random = derivedRandom(this.options.seed, 'repair', host.clock.now());
    const node = pick(random, nodes);
    // The check begins when the stores are written, because the node would otherwise need a snapshot and a log.
    if (this.#isWrittenLate || !this.majorities.suffice(nodes.filter((other) => other !== node))) return;
    const isVolatile = this.options.faults.volatile !== undefined;
    const isWiped = isVolatile || (this.mayLoseFiles(node) && random.next() < 0.5);
    const store = openKeyValueStore(this.#reader!);
    this.#repaired = node;
    const repair = { simulated: this.world, roles: this.#roles, store, random, node, isWiped, isVolatile };
    await new HardRepair(repair).run();
    this.#repaired = undefined;
    await this.recovered();
  }

  /** Checks that the membership can still be changed, even if earlier changes were left unfinished. */
  async #changeMembers(): Promise<void> {
    const { cluster } = this.world;
    const added = await cluster.addNode(CHANGE);
    const { leader } = await cluster.status();
    for (const node of cluster.nodes) {
      const isKept = node === added || (node !== leader && this.#random.next() < 0.4);
      if (!isKept) await cluster.removeNode(node, CHANGE);
    }
    await cluster.replaceNode(cluster.nodes[0]!, CHANGE);
    await cluster.addNode(CHANGE);
    // A transfer fails while the successor lags, for example because the sender of its snapshot was removed.
    await cluster.settled();
    await cluster.transferLeadership(cluster.nodes[0], CHANGE);
    await cluster.transferLeadership(undefined, CHANGE);
  }

  /**
   * Checks that an idle cluster keeps its leader and that its nodes release all data that they no longer
   * need.
   */
  async checkIdle(): Promise<void> {
    const roles = this.#roles;
    const leaderships = roles.leaderships.length;
    const termBefore = roles.highestTerm(this.nodes);
    await pause(this.host.clock, IDLE_MS);
    if (roles.leaderships.length > leaderships) {
      const newLeaders = roles.leaderships
        .slice(leaderships)
        .map(({ number, leader }) => `${number}.${leader}`);
      throw new Violation(
        'a stable leader',
        `the leader changed in an idle cluster without faults: ${newLeaders.join(', ')}`,
      );
    }
    const term = roles.highestTerm(this.nodes);
    if (term !== termBefore)
      throw new Violation(
        'a stable leader',
        `the term changed from ${termBefore} to ${term} in an idle cluster without faults`,
      );
    const retained = Object.entries(roles.retained()).filter(
      ([key]) => this.nodes.includes(key.split(' ')[0]!) && !(this.#isWrittenLate && UNWRITTEN.test(key)),
    );
    if (retained.length > 0)
      throw new Violation('bounded memory', JSON.stringify(Object.fromEntries(retained)));
  }

  judge(): Promise<void> {
    return this.judgeUnfinished();
  }

  async judgeUnfinished(): Promise<void> {
    this.#history.check();
  }

  /** Keeps a node busy with one part of a long write, as long as there are faults or it is being repaired. */
  #encodePart(node: string, partMsMax: number, share: number): void {
    if (node === this.#repaired) {
      const { snapshotIdleMs } = this.#roles.replicas.get(node)!.settings;
      this.host.pause(node, share * REPAIR_PART_SHARE * snapshotIdleMs);
    } else if (this.#workloads.length > 0 && !this.#isFinishing) this.host.pause(node, share * partMsMax);
  }

  /** Removes the nodes that are not voters because their membership change timed out or completed late. */
  async #removeNonMembers(): Promise<void> {
    const { cluster } = this.world;
    for (;;) {
      const { leader, nodes } = await cluster.status();
      const areAllVoters = nodes.every(
        ({ node, member }) => member === 'voter' && this.#roles.hasVote(String(node)),
      );
      if (leader !== undefined && areAllVoters) return;
      if (leader !== undefined)
        for (const { node, member } of nodes) if (member !== 'voter') await cluster.removeNode(node, CHANGE);
      await pause(this.host.clock, POLL_MS);
    }
  }
}

/** Completes the description of a protocol with a replicated log for experiments. */
export function simulatedLog(
  log: LogProtocol,
  description: Omit<SimulatedProtocol, 'create'>,
  user?: UserApplications,
): SimulatedProtocol {
  return {
    ...description,
    create: (options) => new ReplicatedLogSystem(log, options, user),
    withApplications: (added) =>
      simulatedLog(log, { ...description, name: nameWith(description.name, added) }, added),
  };
}

/** Crashes and restarts the removed nodes that are still running. */
async function restartRemoved({ host }: Injector): Promise<void> {
  const { removed } = host as WatchedCluster['host'];
  for (const name of removed) await host.kill(name);
  await host.start(removed);
}
