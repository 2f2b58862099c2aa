import { CLIENTS } from '../../../actors/core/host.ts';
import { pause, type Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import type { EventualClient } from '../../client/eventual/eventual-client.ts';
import { EventTimes } from '../../tools/checks/event-times.ts';
import { checkSessions } from '../../tools/checks/index.ts';
import { CLIENTS_MAX, LONG_TIMEOUT_MS, until } from '../../tools/simulation/experiment-defaults.ts';
import type { Injector } from '../../tools/simulation/faults/fault.ts';
import { pick, takeRandom } from '../../tools/simulation/pick.ts';
import type { System, SystemOptions } from '../../tools/simulation/system.ts';
import { expectOk, Violation } from '../../tools/simulation/violation.ts';
import { hasDamagedDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { WatchedSystem } from '../shared/watched-world.ts';
import { Convergence } from './convergence.ts';
import { checkLast } from './invariants/reads-follow-arbitration.ts';
import { Restores } from './restores.ts';
import { type Key, SessionRecorder, StoreWorkload } from './store-workload.ts';
import { Newcomers, WatchedServers } from './watched-servers.ts';

const KEYS_MAX = 5;
/** Keys that only the exercise uses. */
const SHARED_KEY = 'shared';
const DELETED_KEY = 'deleted';
const INDEPENDENT_CALLS = 8;
/** An upper bound on the time that a frame is in flight. */
const ARRIVAL_MS = 100;
/**
 * Within this time after the last call, all writes are on disk and the tombstones that all servers hold are
 * collected.
 */
const SETTLING_MS = 1300;
/** After settling, the servers must stay idle for this long. */
const IDLE_MS = 500;
/** Maximum number of servers that join in addition to the experiment's nodes. */
const NEWCOMERS_MAX = 2;
/** The share of the clients that never move. */
const STAYING_SHARE = 0.3;
/** The share of the runs in which a server is gone while another removes a tombstone. */
const ABSENCE_SHARE = 0.3;
/** The share of the runs with the fault `delay` in which a server must catch up over a link with a long delay. */
const LONG_DELAY = { share: 0.5, ms: 3000 };
/** The share of the runs in which the journals are so small that writes wait for the store. */
const SMALL_JOURNAL = { share: 0.1, bytes: 4000 };

/** The system under test: servers of the eventually consistent store, and the clients of an experiment. */
export class EventualSystem extends WatchedSystem<WatchedServers> implements System {
  readonly #random: Random;
  readonly #newcomers: Newcomers;
  readonly #convergence: Convergence;
  readonly #restores: Restores;
  readonly #keys: readonly Key[];
  readonly #times = new EventTimes(() => this.host.clock.now());
  readonly #recorder = new SessionRecorder(this.#times.note);
  readonly #workloads: StoreWorkload[] = [];
  #work: Promise<unknown> = Promise.resolve();

  constructor(options: SystemOptions) {
    const { seed, nodes, faults, world, settings, instruments } = options;
    const random = derivedRandom(seed, 'system');
    const late = faults.members === undefined ? [] : pickLateJoiners(random, nodes);
    const founders = nodes.filter((node) => !late.includes(node));
    const isJournalSmall = derivedRandom(seed, 'journal').next() < SMALL_JOURNAL.share;
    const watched = new WatchedServers({
      journalBytesMax: isJournalSmall ? SMALL_JOURNAL.bytes : undefined,
      ...world,
      founders,
      settings,
      instruments,
      isCopied: faults.restore !== undefined,
    });
    super(options, watched);
    this.#random = random;
    this.#keys = Array.from({ length: random.integer(1, KEYS_MAX) }, (_, key) => ({
      name: `key-${key}`,
      isDeleted: random.next() < 0.5,
    }));
    this.#newcomers = new Newcomers(watched, late);
    this.#convergence = new Convergence(watched);
    this.#restores = new Restores(watched);
  }

  get counts(): Readonly<Record<string, number>> {
    const { history, lost, collected } = this.world.watch;
    const counts: Record<string, number> = { writes: history.size, lost: lost.size, collected };
    for (const workload of this.#workloads)
      for (const [name, count] of Object.entries(workload.counts)) counts[name] = (counts[name] ?? 0) + count;
    return { ...counts, joined: this.#newcomers.joined, restores: this.#restores.count };
  }

  get injections() {
    const join = async (_injector: Injector) => this.#newcomers.joinNext();
    const { members = 0, restore = 0 } = this.options.faults;
    return { members: [[members, join]], restore: this.#restores.injections(restore) } as const;
  }

  /** Starts the servers. In half of the runs, faults begin before the servers have discovered each other. */
  async start(): Promise<void> {
    await this.world.start();
    if (derivedRandom(this.options.seed, 'start').next() < 0.5) await this.#convergence.settled();
  }

  crash(node: string): Promise<void> {
    return this.world.crash(node);
  }

  restart(node: string): Promise<void> {
    return this.world.restart(node);
  }

  /**
   * Returns whether a node may lose its files. The host starts such a node only if a majority of all servers
   * still have theirs.
   */
  mayLoseFiles(node: string): boolean {
    const { faults, markedForCrash } = this.options;
    const { host } = this;
    const hasFiles = (other: string) =>
      other !== node &&
      !hasDamagedDisk(host, other) &&
      (faults.volatile === undefined
        ? host.memoryOf(other) !== 'lost'
        : host.running.includes(other) && !markedForCrash.has(other));
    return this.nodes.filter(hasFiles).length > this.nodes.length / 2;
  }

  async work(): Promise<void> {
    const random = this.#random;
    for (let count = random.integer(1, CLIENTS_MAX); count > 0; count--) {
      const name = `session-${count}`;
      const timeoutMs = random.next() < 0.5 ? random.integer(50, 500) : LONG_TIMEOUT_MS;
      const client = this.world.client(name, pick(random, this.nodes), {
        timeoutMs,
        isDistant: random.next() < 0.3,
      });
      this.#workloads.push(this.#workloadOf(client));
    }
    this.#work = this.violations.watch(Promise.all(this.#workloads.map((workload) => workload.run())));
  }

  async finish(): Promise<void> {
    for (const workload of this.#workloads) workload.stop();
    await this.#work;
    // Disconnect the sessions, so that they stop retrying calls that have timed out.
    await Promise.all(this.#workloads.map((workload) => workload.leave()));
    await this.#newcomers.finish();
    await pause(this.host.clock, ARRIVAL_MS);
    await this.recovered();
  }

  async recovered(): Promise<void> {
    await this.#convergence.settled();
  }

  async atRest(): Promise<string> {
    await this.#convergence.settled();
    const { history, lost } = this.world.watch;
    const { held } = this.#convergence;
    const remaining = history.all.filter(({ origin, counter }) => held.has(origin, counter));
    const missing = history.all.find((write) => !lost.has(write) && !remaining.includes(write));
    if (missing !== undefined)
      throw new Violation(
        'nothing is lost',
        `write ${missing.origin}:${missing.counter} was on disk, but no server holds it`,
      );
    const shown = await this.#convergence.shown();
    checkLast(remaining, shown);
    return JSON.stringify([[...shown], held.ranges]);
  }

  /**
   * Checks that writes reach all servers over a random tree of links, that a deleted key leaves nothing behind, and that
   * sessions can continue at every server.
   */
  async exercise(): Promise<void> {
    const random = this.#random;
    const links = randomTree(random, this.nodes);
    for (const [at, a] of this.nodes.entries())
      for (const b of this.nodes.slice(at + 1))
        if (!links.some((link) => link.includes(a) && link.includes(b))) await this.host.link(a, b, false);
    await Promise.all(this.nodes.map((node) => this.#putAt(node)));
    await this.#convergence.settled();
    this.host.mendLinks();
    await this.#checkIndependence();
    await this.#checkDeletion();
    await this.#convergence.settled();
    const { history } = this.world.watch;
    const { held } = this.#convergence;
    // An earlier session may depend on writes that were lost with the only disk that had them.
    const isWhole = history.all.every(({ origin, counter }) => held.has(origin, counter));
    const newcomer = this.#workloadOf(this.#patientClient('reader', pick(random, this.nodes)));
    for (const workload of [newcomer, ...(isWhole ? this.#workloads : [])]) {
      for (const node of this.nodes) {
        if (await workload.readAllAt(node)) continue;
        throw new Violation(
          'sessions stay available',
          `server ${node} is idle, but lacks writes that a session has seen`,
        );
      }
    }
  }

  async checkIdle(): Promise<void> {
    await pause(this.host.clock, SETTLING_MS);
    this.#convergence.checkRetained();
    const { watch } = this.world;
    const before = [watch.busy, watch.disks.records];
    await pause(this.host.clock, IDLE_MS);
    const after = [watch.busy, watch.disks.records];
    if (String(before) !== String(after))
      throw new Violation(
        'quiescence',
        `idle servers still send messages or write records: the counts went from ${before} to ${after}`,
      );
  }

  judge(): Promise<void> {
    return this.judgeUnfinished();
  }

  async judgeUnfinished(): Promise<void> {
    const result = checkSessions(this.#recorder.history, undefined, { perKey: true });
    expectOk('session guarantees', result, this.#times);
  }

  #workloadOf(client: EventualClient, keys = this.#keys): StoreWorkload {
    const random = this.#random;
    const { history, lost } = this.world.watch;
    return new StoreWorkload({
      client,
      random: derivedRandom(this.options.seed, 'workload', client.name),
      recorder: this.#recorder,
      history,
      pause: (ms) => pause(this.host.clock, ms),
      keys,
      servers: () => this.nodes,
      hasLostData: (server) => lost.servers.has(server),
      burstMax: random.integer(1, 6),
      pauseMsMax: random.integer(1, 60),
      moves: random.next() < STAYING_SHARE ? 0 : random.next() * 0.6,
    });
  }

  #patientClient(name: string, node: string): EventualClient {
    return this.world.client(name, node, { timeoutMs: LONG_TIMEOUT_MS, isDistant: false });
  }

  /** Puts a value at a server, in a new session. */
  async #putAt(node: string): Promise<void> {
    const [session, value] = [`newcomer-${node}`, `exercise ${node}`];
    const { name, isDeleted } = this.#keys[0]!;
    const end = isDeleted ? undefined : this.#recorder.put(session, name, value);
    await this.#patientClient(session, node).put(name, value);
    end?.('ok');
  }

  /** Checks that the client of one server makes progress while another client moves to a server that does not respond. */
  async #checkIndependence(): Promise<void> {
    if (this.nodes.length < 2) return;
    const random = derivedRandom(this.options.seed, 'independence');
    const remaining = [...this.nodes];
    const silent = takeRandom(random, remaining);
    const node = pick(random, remaining);
    const [stayer, mover] = [this.#patientClient('stayer', node), this.#patientClient('mover', node)];
    await stayer.put(SHARED_KEY, 'first');
    await this.host.link(CLIENTS, silent, false);
    const own: Promise<void>[] = [];
    const others: Promise<void>[] = [];
    for (let call = 0; call < INDEPENDENT_CALLS; call++) {
      const draw = random.next();
      if (draw < 0.3) others.push(mover.moveTo(Number(pick(random, [node, silent]))));
      else if (draw < 0.6) others.push(mover.put(SHARED_KEY, `mover ${call}`));
      else own.push(stayer.put(SHARED_KEY, `stayer ${call}`));
    }
    // With a small `attachmentsMax`, the two clients evict each other.
    await Promise.allSettled([Promise.allSettled(own).then(() => this.host.mendLinks()), ...others]);
    await this.#convergence.settled();
  }

  /**
   * Writes and deletes a key in a new session, and waits until its tombstone is removed. In some runs, another server
   * misses the delete, and then catches up, sometimes over links with a long delay. Before that, a session that has read the
   * key before and after the removal of the tombstone tries to read it on the other server.
   */
  async #checkDeletion(): Promise<void> {
    const { host, nodes } = this;
    const random = derivedRandom(this.options.seed, 'deletion');
    const remaining = [...nodes];
    const node = takeRandom(random, remaining);
    const client = this.#patientClient('deleter', node);
    await client.put(DELETED_KEY, 'deleted soon');
    const absent =
      remaining.length > 0 && random.next() < ABSENCE_SHARE ? pick(random, remaining) : undefined;
    const others = absent === undefined ? [] : nodes.filter((other) => other !== absent);
    const witness = this.#workloadOf(this.#patientClient('witness', node), [
      { name: DELETED_KEY, isDeleted: true },
    ]);
    if (absent !== undefined) {
      await this.#convergence.settled();
      await witness.readAllAt(node);
    }
    for (const other of others) await host.link(absent!, other, false);
    await client.delete(DELETED_KEY);
    await until(host.clock, () => !this.#convergence.stores(node, DELETED_KEY));
    if (absent === undefined) return;
    for (const server of [node, absent]) await witness.readAllAt(server);
    // Many small pieces would take too long.
    const mayBeSlow =
      this.options.faults.delay !== undefined && this.options.settings.pieceBytesMax === undefined;
    const delayMs = mayBeSlow && random.next() < LONG_DELAY.share ? LONG_DELAY.ms : 0;
    for (const other of others) await host.changeLink(other, absent, { delayMs });
    for (const other of others) await host.link(absent, other, true);
    await until(host.clock, () => !this.#convergence.stores(absent, DELETED_KEY));
    host.mendLinks();
    // Delayed frames are still on their way.
    await pause(host.clock, delayMs);
  }
}

/** Picks the servers that join late: some of the experiment's nodes, and possibly additional ones. */
function pickLateJoiners(random: Random, nodes: readonly string[]): string[] {
  const late = nodes.filter(() => random.next() < 0.4);
  // At least one server must be an initial member.
  if (late.length === nodes.length) late.shift();
  const others = Array.from({ length: random.integer(0, NEWCOMERS_MAX) }, (_, index) =>
    String(nodes.length + index),
  );
  return [...late, ...others];
}

/** Returns the links of a random spanning tree of the nodes. */
export function randomTree(random: Random, nodes: readonly string[]): (readonly [string, string])[] {
  const remaining = [...nodes];
  const joined: string[] = [];
  const links: (readonly [string, string])[] = [];
  while (remaining.length > 0) {
    const node = takeRandom(random, remaining);
    if (joined.length > 0) links.push([pick(random, joined), node]);
    joined.push(node);
  }
  return links;
}
