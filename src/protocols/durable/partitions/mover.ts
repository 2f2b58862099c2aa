import { pause, type Random } from '../../../../actors/core/world.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { FaultName, Strengths } from '../../../tools/simulation/faults/index.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { Rollout } from '../deploys/rollout.ts';
import type { ReplicatedWorld } from '../worlds/replicated-world.ts';
import { describe, ISOLATED } from './invariants.ts';
import type { LeaseWatch } from './lease-watch.ts';
import type { ProbeWorkload } from './probe-workload.ts';

export interface MoverOptions {
  readonly world: ReplicatedWorld;
  readonly probes: ProbeWorkload;
  readonly rollout: Rollout | undefined;
  readonly faults: Strengths;
  readonly random: Random;
}

/** Disturbs a node and repairs it. `isAlone` says that the system was balanced, and that nothing else disturbs it. */
type Episode = (node: string, isAlone: boolean) => Promise<void>;

const EPISODES = { min: 1, max: 3 };
/** No episode starts after this time, because an experiment limits how long its clients take to start. */
const EPISODES_MS_MAX = 3000;
/** Outages end shortly before or after the lease of 2 s has expired on either side. */
const OUTAGE_MS = { min: 1700, max: 2900 };
const SETTLE_MS_MAX = 1000;
const CHANGE = { timeoutMs: 4000 };
const NODES_MAX = 9;
const GRACE_MS = 2000;

/**
 * Makes partitions move before the random faults begin. Those rarely leave a leader in place, and a follower out
 * of reach, for as long as a lease lasts.
 */
export class Mover {
  readonly counts = { gracefulCloses: 0, isolatedFailures: 0, memberChanges: 0, transfers: 0 };
  readonly #options: MoverOptions;
  readonly #world: ReplicatedWorld;
  readonly #leases: LeaseWatch;
  readonly #random: Random;
  readonly #restarts = new Map<string, Promise<void>>();

  constructor(options: MoverOptions) {
    this.#options = options;
    this.#world = options.world;
    this.#leases = options.world.leases!;
    this.#random = options.random;
  }

  async run(): Promise<void> {
    const { probes } = this.#options;
    const random = this.#random;
    const { clock } = this.#world.host;
    const episodes = this.#episodes();
    if (episodes.length === 0) return;
    const untilMs = clock.now() + EPISODES_MS_MAX;
    for (let left = random.integer(EPISODES.min, EPISODES.max); left > 0 && clock.now() < untilMs; left--) {
      const isBalanced = (await probes.imbalanceAfter(SETTLE_MS_MAX)) === undefined;
      const node = this.#drawNode(this.#world.nodes);
      const others = this.#world.nodes.filter((other) => other !== node);
      const nodes = others.length > 0 && random.next() < 0.4 ? [node, this.#drawNode(others)] : [node];
      await Promise.all(
        nodes.map(async (target, index) => {
          if (index > 0) await this.#wait(0, random.next() < 0.5 ? 5 : OUTAGE_MS.max);
          await probes.burst();
          // Two concurrent membership changes could remove all nodes.
          const possible = episodes.filter((episode) => index === 0 || episode !== this.#changeMembers);
          await pick(this.#random, possible)(target, isBalanced && nodes.length === 1);
          await probes.burst();
        }),
      );
    }
  }

  /** Begins to close and restart a node, while other faults continue. */
  restartGracefully(node: string): void {
    if (this.#restarts.has(node)) return;
    const restarted = this.#restart(node, false).then(() => void this.#restarts.delete(node));
    this.#restarts.set(node, this.#world.violations.watch(restarted));
  }

  /** Waits for the restarts that are in progress. */
  async finish(): Promise<void> {
    await Promise.all(this.#restarts.values());
  }

  #episodes(): Episode[] {
    const { faults, rollout } = this.#options;
    const isRaft = this.#world.group.protocol === 'raft';
    const restart: Episode = (node, isAlone) => this.#restart(node, isAlone);
    const changeMembers = this.#changeMembers;
    const deploy: Episode = async (node, isAlone) => {
      await this.#close(node, isAlone);
      rollout!.upgrade(node);
      await this.#world.restart(node);
    };
    const byFault: Partial<Record<FaultName, Episode[]>> = {
      crash: [
        restart,
        restart,
        (node, isAlone) => this.#crash(node, isAlone),
        (node) => this.#crashExecutor(node),
        ...(rollout === undefined ? [] : [deploy, deploy]),
      ],
      pause: [(node) => this.#stall(node), (node) => this.#stall(node)],
      cut: [(node) => this.#cut(node), (node) => this.#cut(node)],
      delay: [(node) => this.#delay(node), (node) => this.#delay(node)],
      members: isRaft ? [changeMembers, changeMembers, changeMembers, () => this.#transfer()] : [],
    };
    return Object.entries(byFault).flatMap(([fault, episodes]) => (fault in faults ? episodes : []));
  }

  async #restart(node: string, isAlone: boolean): Promise<void> {
    await this.#close(node, isAlone);
    await this.#options.probes.burst();
    await this.#wait(0, 200);
    await this.#world.restart(node);
  }

  async #close(node: string, isAlone: boolean): Promise<void> {
    const { host, group } = this.#world;
    const leases = this.#leases.leasesOn(node);
    const startMs = host.clock.now();
    await host.drain(node);
    if (isAlone && host.clock.now() - startMs < GRACE_MS) for (const lease of leases) lease.isClosed = true;
    this.counts.gracefulCloses += 1;
    await group.crash(Number(node));
  }

  async #crash(node: string, isAlone: boolean): Promise<void> {
    const { shardRun, invocations, counts } = this.#leases;
    const others = [...invocations].filter(([, [execution]]) => execution?.lease.node !== node);
    const lostMax = counts.lostLeases + this.#leases.leasesOn(node).length;
    await this.#world.group.crash(Number(node));
    await this.#outage();
    // Lost messages can also cost the leader its place, or another follower its lease.
    if (
      isAlone &&
      shardRun!.isRunning &&
      shardRun === this.#leases.shardRun &&
      counts.lostLeases <= lostMax
    ) {
      this.counts.isolatedFailures += 1;
      for (const [id, [execution]] of others)
        if (invocations.get(id)![0] !== execution)
          throw new Violation(
            ISOLATED,
            `${id} stopped on ${describe(execution!.lease)} when node ${node} crashed`,
          );
    }
    await this.#world.restart(node);
  }

  /** Crashes an executor, possibly while it hands over its partitions. */
  async #crashExecutor(node: string): Promise<void> {
    const closed = this.#random.next() < 0.5 ? this.#restart(node, false) : undefined;
    await this.#wait(0, 3);
    this.#world.crashExecutor(node, this.#random.integer(0, this.#world.executors - 1));
    await closed;
  }

  async #stall(node: string): Promise<void> {
    const ms = this.#random.integer(OUTAGE_MS.min, OUTAGE_MS.max);
    this.#world.host.pause(node, ms);
    await this.#wait(ms - 3, ms);
  }

  /** Cuts the link to the leader, or to all nodes, in one or both directions. */
  async #cut(node: string): Promise<void> {
    const { host, nodes } = this.#world;
    const leader = this.#leases.shardRun!.node;
    const peers = node !== leader && this.#random.next() < 0.5 ? [leader] : nodes;
    const directions = pick(this.#random, [['out'], ['in'], ['out', 'in']]);
    const link = (connected: boolean): void => {
      for (const peer of peers.filter((peer) => peer !== node && host.nodes.includes(peer))) {
        if (directions.includes('out')) host.linkOneWay(node, peer, connected);
        if (directions.includes('in')) host.linkOneWay(peer, node, connected);
      }
    };
    link(false);
    await this.#outage();
    link(true);
  }

  /** Delays the messages of a node to the leader, so that its reports arrive after its leases have ended. */
  async #delay(node: string): Promise<void> {
    const { host } = this.#world;
    const leader = this.#leases.shardRun!.node;
    if (node === leader || !host.nodes.includes(leader)) return;
    await host.changeLink(node, leader, { delayMs: OUTAGE_MS.max });
    await this.#wait(OUTAGE_MS.max, OUTAGE_MS.max + 100);
    if ([node, leader].every((end) => host.nodes.includes(end)))
      await host.changeLink(node, leader, { delayMs: 0 });
  }

  readonly #changeMembers: Episode = async (node) => {
    const { group, nodes } = this.#world;
    const adds = nodes.length < 3 || (nodes.length < NODES_MAX && this.#random.next() < 0.5);
    // A change that was given up would leave it open which nodes are members.
    const limit = { timeoutMs: Number.POSITIVE_INFINITY };
    await (adds ? group.addNode(limit) : group.removeNode(Number(node), limit));
    if (!adds) this.#options.rollout?.forget(node);
    this.counts.memberChanges += 1;
  };

  async #transfer(): Promise<void> {
    if (this.#world.nodes.length === 1) return;
    try {
      await this.#world.group.transferLeadership(undefined, CHANGE);
      this.counts.transfers += 1;
    } catch (error) {
      const expected = ['SYNOD_TIMEOUT', 'SYNOD_NO_QUORUM', 'SYNOD_TRANSFER_FAILED'];
      if (!isSynodError(error) || !expected.includes(error.code)) throw error;
    }
  }

  /** Prefers the followers that run probes, because their faults have the most to show. */
  #drawNode(nodes: readonly string[]): string {
    const { invocations, shardRun } = this.#leases;
    const busy = [...invocations.values()].flat().map(({ lease }) => lease.node);
    const followers = busy.filter((node) => node !== shardRun!.node && nodes.includes(node));
    return pick(this.#random, followers.length > 0 && this.#random.next() < 0.75 ? followers : nodes);
  }

  #outage(): Promise<void> {
    return this.#wait(OUTAGE_MS.min, OUTAGE_MS.max);
  }

  #wait(msMin: number, msMax: number): Promise<void> {
    return pause(this.#world.host.clock, msMin + this.#random.next() * (msMax - msMin));
  }
}
