import { pause, type Random } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { placeAmong } from '../../durable/messages/placement.ts';
import type { Injection, Injector, WeightedInjections } from '../../tools/simulation/faults/fault.ts';
import type { FaultName } from '../../tools/simulation/faults/index.ts';
import { pick } from '../../tools/simulation/pick.ts';
import type { System, SystemOptions } from '../../tools/simulation/system.ts';
import { difference, Violation } from '../../tools/simulation/violation.ts';
import { paxosLog } from '../paxos/simulation.ts';
import { raftLog } from '../raft/simulation.ts';
import { WatchedSystem } from '../shared/watched-world.ts';
import { AddressingWorkload } from './addressing/addressing-workload.ts';
import { ChainWorkload } from './chains/chain-workload.ts';
import { DeployWorkload } from './deploys/deploy-workload.ts';
import { watchForConfig } from './deploys/invariants.ts';
import { Rollout } from './deploys/rollout.ts';
import { ErasureWorkload } from './erasures/erasure-workload.ts';
import { FleetWorkload } from './fleet/fleet-workload.ts';
import { GrowthWorkload } from './growth/growth-workload.ts';
import { delaysEndWhenDue } from './invariants/delays-end-when-due.ts';
import { KeyWorkload } from './keys/key-workload.ts';
import { OperatorWorkload } from './operator/operator-workload.ts';
import { OverloadWorkload } from './overload/overload-workload.ts';
import { Mover } from './partitions/mover.ts';
import { ProbeWorkload } from './partitions/probe-workload.ts';
import { PauseWorkload } from './pauses/pause-workload.ts';
import { InboxWorkload } from './postgres/inbox-workload.ts';
import { postgresInjections } from './postgres/postgres-faults.ts';
import { QueueWorkload } from './queues/queue-workload.ts';
import { checkWhenSettled, type SettleLimits } from './recorder/check-history.ts';
import { countSituations } from './recorder/count-situations.ts';
import type { Call, Observed } from './recorder/history.ts';
import { DELAYS_MS, timerOf } from './recorder/recorder-machine.ts';
import { type ActorClient, Sender } from './recorder/sender.ts';
import { checkUnhandledEvents } from './recorder/unhandled-events.ts';
import { Workload } from './recorder/workload.ts';
import { RestoreWorkload } from './restores/restore-workload.ts';
import { RetryWorkload } from './retries/retry-workload.ts';
import { ScheduleWorkload } from './schedules/schedule-workload.ts';
import { SearchWorkload } from './search/search-workload.ts';
import { type ActorExperimentSettings, settingsOf } from './settings.ts';
import { openRun } from './simulated-machines.ts';
import { StreamWorkload } from './streams/stream-workload.ts';
import { type ActorWorld, OWNER } from './worlds/actor-world.ts';
import { DurableWorld } from './worlds/durable-world.ts';
import { PostgresWorld } from './worlds/postgres-world.ts';
import { ReplicatedWorld } from './worlds/replicated-world.ts';
import type { SenderLink } from './worlds/sender-link.ts';

const PATIENCE: SettleLimits = { subscribersMs: 5000, reportsMs: 11_000 };
/**
 * The processes that are connected from the start, in addition to the owner. Another process connects during
 * the workload.
 */
const EARLY_SENDERS: readonly string[] = ['a', 'b'];
const LATE_SENDER = 'c';
const CONNECT_MS = 50;
/**
 * Senders run this long before any node crashes, so that every seed also tests the stricter guarantees of a
 * crash-free run.
 */
const PROLOGUE_MS = 400;
const CALLS_MAX = 200;
/** A partitioned run lasts longer, so fewer senders spread fewer calls over more time. */
const PARTITIONED = {
  slowdown: 16,
  callsMax: 24,
  actorsMax: 3,
  earlySenders: ['a'],
  unhandledProbability: 0.2,
};
/** Each sender of a run on PostgreSQL needs a member, and each call takes several requests to the database. */
const POSTGRES = { slowdown: 1.5, callsMax: 70, earlySenders: ['a'], replacementProbability: 0.5 };
const LINK_DELAY_MS_MAX = 400;
const LINK_LOSS_MAX = 0.3;
/**
 * An actor that only sleeps. It receives no call until its delay expires, because a call would load it into
 * memory.
 */
const SLEEPER = 'sleeper';
/** Long enough for the sleeper to be evicted. */
const SLEEP_MS = Math.max(...DELAYS_MS);
/**
 * How late a delay may expire in a healthy system. The next constant applies after all nodes have restarted.
 */
const LATE_MS_MAX = 50;
const LATE_AFTER_RESTART_MS_MAX = 500;

/** The optional workloads, by the purpose of their random streams. */
const OPTIONAL = {
  addressing: AddressingWorkload,
  retries: RetryWorkload,
  deploys: DeployWorkload,
  operator: OperatorWorkload,
  chains: ChainWorkload,
  restores: RestoreWorkload,
  growth: GrowthWorkload,
  keys: KeyWorkload,
  schedules: ScheduleWorkload,
  queues: QueueWorkload,
  pauses: PauseWorkload,
  erasures: ErasureWorkload,
  streams: StreamWorkload,
  search: SearchWorkload,
  probes: ProbeWorkload,
  inbox: InboxWorkload,
  fleet: FleetWorkload,
  overload: OverloadWorkload,
};

type OptionalWorkloads = { [Name in keyof typeof OPTIONAL]?: InstanceType<(typeof OPTIONAL)[Name]> };

/** Like the history, these workloads are checked when the system is first idle, and again after the restarts. */
const CHECKED_WITH_HISTORY = [
  'addressing',
  'retries',
  'deploys',
  'inbox',
  'growth',
  'keys',
  'schedules',
  'queues',
  'pauses',
  'erasures',
  'streams',
] as const;
/** These workloads are checked each time the system is idle. */
const CHECKED_AT_REST = ['search', 'operator', 'chains', 'restores'] as const;

/** Runs an actor system under a workload for an experiment. */
export class ActorExperiment extends WatchedSystem<ActorWorld> implements System {
  readonly #random: Random;
  readonly #actors: readonly string[];
  readonly #workload: Workload;
  readonly #senders: Sender[] = [];
  #run: ReturnType<typeof openRun> | undefined;
  #lateSender: Promise<void> = Promise.resolve();
  readonly #optional: OptionalWorkloads = {};
  /** The runs of the optional workloads. */
  readonly #optionalRuns: Promise<void>[] = [];
  readonly #rollout: Rollout | undefined;
  #mover: Mover | undefined;
  #lastSleep: Call | undefined;
  #recoveredMs = 0;
  #isHealed = false;
  #evicted = 0;

  constructor(options: SystemOptions) {
    const { seed } = options;
    const settings = settingsOf(seed, options.settings);
    const { mode } = settings;
    const rollout = settings.deploys
      ? new Rollout(
          options.nodes,
          mode !== 'durable',
          derivedRandom(seed, 'rollout'),
          settings.search ? 'search' : 'deploys',
        )
      : undefined;
    super(options, worldOf(options, settings, rollout));
    this.#rollout = rollout;
    if (rollout !== undefined) watchForConfig(this.host, this.violations);
    this.#random = derivedRandom(seed, 'system');
    const length =
      settings.retention ||
      settings.restores ||
      settings.growth ||
      settings.streams ||
      settings.keys ||
      settings.queues ||
      settings.pauses ||
      settings.overload ||
      settings.fleet
        ? 0
        : this.#random.integer(2, settings.partitioned ? PARTITIONED.actorsMax : 5);
    this.#actors = Array.from({ length }, (_, index) => `actor-${index}`);
    const { slowdown, callsMax } = loadOf(settings);
    this.#workload = new Workload({
      history: this.world.history,
      random: derivedRandom(seed, 'workload'),
      actors: this.#actors,
      pauseMsMax: this.#random.integer(100, 220) * slowdown,
      callsMax,
    });
  }

  get counts(): Readonly<Record<string, number>> {
    const { history, links, crashes, failovers, executorCrashes, leases } = this.world;
    const sum = (countOf: (link: SenderLink) => number): number =>
      [...links.values()].reduce((total, link) => total + countOf(link), 0);
    const optional = [...CHECKED_WITH_HISTORY, ...CHECKED_AT_REST, ...(['fleet', 'overload'] as const)].map(
      (name) => this.#optional[name]?.counts,
    );
    return {
      [this.world.settings.mode]: 1,
      ...countSituations(history),
      ...Object.assign({}, ...optional),
      ...leases?.counts,
      ...this.#mover?.counts,
      ...this.#postgres?.counts,
      evicted: this.#evicted,
      delayedFrames: sum(({ delayedFrames }) => delayedFrames),
      lostFrames: sum(({ lostFrames }) => lostFrames),
      crashes,
      failovers,
      executorCrashes,
    };
  }

  get injections(): NonNullable<System['injections']> {
    const onLink =
      (draw: typeof drawDelay): Injection =>
      async ({ random }) => {
        const links = [...this.world.links.values()];
        if (links.length > 0) draw(pick(random, links), random);
      };
    const crashExecutor = async (injector: Injector): Promise<void> =>
      this.world.crashExecutor(injector.randomNode(), injector.random.integer(0, this.world.executors - 1));
    const crashes = this.options.faults.crash ?? 0;
    const rollout = this.#rollout;
    const deploys: WeightedInjections =
      rollout === undefined ? [] : [[4 * crashes, (injector) => rollout.advance(injector)]];
    const closes: WeightedInjections = this.world.settings.partitioned
      ? [[2 * crashes, async (injector) => this.#mover!.restartGracefully(injector.randomNode())]]
      : [];
    const injections: Partial<Record<FaultName, WeightedInjections>> = {
      delay: [[0.5, onLink(drawDelay)]],
      'client-loss': [[0.5, onLink(drawLoss)]],
      crash: [[2 * crashes, crashExecutor], ...deploys, ...closes],
    };
    const postgres = this.#postgres && postgresInjections(this.#postgres, this.options.faults);
    for (const name of Object.keys(postgres ?? {}) as FaultName[])
      injections[name] = [...(injections[name] ?? []), ...postgres![name]!];
    return injections;
  }

  start(): Promise<void> {
    return this.world.start();
  }

  crash(node: string): Promise<void> {
    return this.world.group.crash(Number(node));
  }

  restart(node: string): Promise<void> {
    return this.world.restart(node);
  }

  mayLoseFiles(): boolean {
    return false;
  }

  async heal(): Promise<void> {
    this.#isHealed = true;
    this.world.heal();
  }

  async work(): Promise<void> {
    const { history, leases, settings } = this.world;
    const { clock } = this.host;
    this.#run = openRun(this.options.seed, {
      clock,
      timeMs: () => this.host.timeMs,
      record: (effect) => {
        history.effects.push({ ...effect, atMs: clock.now() });
        if (effect.kind === 'action') leases?.noteAction(effect.entry);
      },
      pay: (request) => this.#optional.retries!.pay(request),
      work: (job) => this.#optional.queues!.work(job),
      tickets: () => this.#optional.operator!,
      links: () => this.#optional.chains!,
      wallets: () => this.#optional.restores!,
      fleet: () => this.#optional.fleet!,
      clerks: () => this.#optional.pauses!,
      probes: leases,
    });
    if (settings.fleet) {
      this.#addSender(OWNER, this.world.owner);
      this.#runInBackground(this.#add('fleet').run());
      return pause(clock, PROLOGUE_MS);
    }
    if (settings.restores) {
      this.#runInBackground(this.#runRestores());
      return pause(clock, PROLOGUE_MS);
    }
    const clients = new Map([[OWNER, this.world.owner]]);
    for (const name of loadOf(settings).earlySenders) clients.set(name, await this.world.connect(name));
    // A system receives reports only after it has connected to the nodes.
    await pause(clock, CONNECT_MS);
    for (const [name, client] of clients) this.#addSender(name, client);
    await this.#workload.startActors(this.#owner);
    for (const sender of this.#senders) this.#startSender(sender);
    this.#lateSender = this.violations.watch(this.#connectLate());
    for (const name of ['addressing', 'retries', 'operator', 'chains', 'schedules', 'erasures'] as const)
      if (settings[name]) this.#runInBackground(this.#add(name).run());
    if (settings.streams) this.#runInBackground(this.#add('streams').run([...clients.values()]));
    for (const name of ['growth', 'keys', 'pauses', 'overload'] as const)
      if (settings[name]) this.#runInBackground(this.#add(name).run([...clients.values()]));
    if (settings.deploys) await this.#add('deploys').start();
    if (settings.queues) {
      await this.#add('queues').start();
      this.#runInBackground(this.#optional.queues!.run());
    }
    if (settings.search) {
      await this.#add('search').start();
      this.#runInBackground(this.#optional.search!.run());
    }
    if (this.#postgres !== undefined) this.#workOn(this.#postgres);
    await pause(clock, PROLOGUE_MS);
    if (leases !== undefined) await this.#movePartitions(this.world as ReplicatedWorld);
  }

  async finish(): Promise<void> {
    await this.#mover?.finish();
    // The other workloads keep running during the remaining deploys.
    await this.#optional.deploys?.finish(this.#rollout!, this);
    for (const workload of Object.values(this.#optional)) workload.stop();
    await this.#optional.probes?.finish();
    await this.#lateSender;
    await this.#workload.stop();
    if (this.#postgres !== undefined) this.#postgres.onTakeover = undefined;
    await Promise.all(this.#optionalRuns);
    await this.recovered();
  }

  async recovered(): Promise<void> {
    await this.world.recovered();
    this.#recoveredMs = this.host.clock.now();
  }

  async atRest(): Promise<string> {
    const { history } = this.world;
    // Later calls only need to show that restarts change nothing. `judge` checks the history again.
    if (history.finals.size === 0) {
      await this.#optional.probes?.check(PATIENCE.reportsMs);
      await checkWhenSettled(history, this.#owner, PATIENCE);
      for (const name of CHECKED_WITH_HISTORY) await this.#optional[name]?.check(PATIENCE.reportsMs);
      await this.#compareReplicas();
    }
    for (const name of CHECKED_AT_REST) await this.#optional[name]?.check();
    const reads = await Promise.all(this.#actors.map((actor) => this.#owner.getSnapshot(actor)));
    return reads
      .map(({ snapshot, error }) => (snapshot === undefined ? error?.code : serialize(snapshot)))
      .join('\n');
  }

  /** Checks the guarantees that can be observed only in an idle system. */
  async exercise(): Promise<void> {
    if (!this.world.settings.partitioned || this.#random.next() < PARTITIONED.unhandledProbability)
      await checkUnhandledEvents(this.world.owner, this.world.history, this.#run!.name, this.#random);
    await this.#owner.start(SLEEPER);
    const sleep = await this.#sleep();
    // Under load, the next call would reload an actor whose executor has crashed, which would hide a lost
    // timer.
    if (this.options.faults.crash !== undefined && this.#random.next() < 0.3) {
      for (const node of this.nodes)
        for (let index = 0; index < this.world.executors; index++) this.world.crashExecutor(node, index);
    }
    await pause(this.host.clock, SLEEP_MS - LATE_MS_MAX);
    const existing =
      [...this.world.history.finals.values()].filter((final) => final !== undefined).length +
      1 +
      (this.#optional.probes?.size ?? 0);
    this.#evicted = Math.max(0, existing - ((await this.world.countInMemory()) ?? existing));
    await this.#expectWakeUp(sleep, LATE_MS_MAX);
  }

  /** Starts a delay that is pending while the nodes restart. */
  async checkIdle(): Promise<void> {
    this.#lastSleep = await this.#sleep();
  }

  async judge(): Promise<void> {
    await this.#expectWakeUp(this.#lastSleep!, LATE_AFTER_RESTART_MS_MAX);
    await checkWhenSettled(this.world.history, this.#owner, PATIENCE);
    for (const name of CHECKED_WITH_HISTORY) await this.#optional[name]?.check(0);
    await this.#optional.probes?.check(0);
    for (const node of this.nodes) this.world.checkDisk(node);
  }

  override async close(): Promise<void> {
    for (const sender of this.#senders) sender.close();
    await super.close();
    this.#run?.[Symbol.dispose]();
  }

  get #owner(): Sender {
    return this.#senders[0]!;
  }

  get #postgres(): PostgresWorld | undefined {
    return this.world instanceof PostgresWorld ? this.world : undefined;
  }

  #workOn(world: PostgresWorld): void {
    const random = this.#random;
    this.#runInBackground(this.#add('inbox').run());
    world.onTakeover = (shard, client) => this.#runInBackground(this.#callPreviousOwner(shard, client));
    // Only before the first crash can a repeated action be blamed on a handover.
    if (random.next() < POSTGRES.replacementProbability)
      world.later(random.integer(0, PROLOGUE_MS / 2), () => world.replaceMember(random));
  }

  /**
   * Changes an actor through another process, and then reads it in the process that has just lost its shard.
   * Sometimes both processes change it concurrently, which only the fence's token can put in order.
   */
  async #callPreviousOwner(shard: number, client: string): Promise<void> {
    const actor = this.#actors.find(
      (id) => placeAmong(['recorder', id], this.world.settings.shards) === shard,
    );
    const reader = this.#senders.find(({ name }) => name === client);
    if (actor === undefined || reader === undefined) return;
    const writer = this.#senders.find((sender) => sender !== reader)!;
    const write = async (sender: Sender): Promise<void> => {
      for (let left = this.#random.integer(1, 3); left > 0; left--)
        await sender.deliver(actor, 'ask', (id) => ({ type: 'count', id }));
    };
    await Promise.all([write(writer), this.#random.next() < 0.5 && write(reader)]);
    await reader.getSnapshot(actor);
  }

  #addSender(name: string, client: ActorClient): Sender {
    const sender = new Sender(name, client, this.world.history, this.#run!.name);
    this.#senders.push(sender);
    return sender;
  }

  #startSender(sender: Sender): void {
    const { faults } = this.options;
    const link = this.#isHealed ? undefined : this.world.links.get(sender.name);
    if (link !== undefined && faults.delay !== undefined) drawDelay(link, this.#random);
    if (link !== undefined && faults['client-loss'] !== undefined) drawLoss(link, this.#random);
    if (this.#actors.length > 0) this.#workload.add(sender);
  }

  #add<Name extends keyof OptionalWorkloads>(name: Name): NonNullable<OptionalWorkloads[Name]> {
    const workload = new OPTIONAL[name](this.world, derivedRandom(this.options.seed, name), this.#run!.name);
    this.#optional[name] = workload as OptionalWorkloads[Name];
    return this.#optional[name]!;
  }

  #runInBackground(run: Promise<void>): void {
    this.#optionalRuns.push(this.violations.watch(run));
  }

  /** Adds the only sender after the last restore, because a client does not survive one. */
  async #runRestores(): Promise<void> {
    const name = (['growth', 'keys'] as const).find((name) => this.world.settings[name]);
    await (name === undefined ? this.#add('restores').run() : this.#add(name).runWithRestore());
    this.#addSender(OWNER, this.world.owner);
  }

  async #connectLate(): Promise<void> {
    await pause(this.host.clock, this.#random.integer(0, 2 * PROLOGUE_MS));
    this.#startSender(this.#addSender(LATE_SENDER, await this.world.connect(LATE_SENDER)));
  }

  async #movePartitions(world: ReplicatedWorld): Promise<void> {
    const { seed, faults } = this.options;
    const probes = this.#add('probes');
    const random = derivedRandom(seed, 'mover');
    this.#mover = new Mover({ world, probes, rollout: this.#rollout, faults, random });
    await probes.start();
    await this.#mover.run();
  }

  #sleep(): Promise<Call> {
    return this.#owner.deliver(SLEEPER, 'ask', (id) => ({ type: 'arm', id, ms: SLEEP_MS, isFlaky: false }));
  }

  async #expectWakeUp({ id, responded }: Call, lateMsMax: number): Promise<void> {
    const { clock, effects } = this.world.history;
    const dueMs = responded!.ms + SLEEP_MS;
    const deadlineMs = Math.max(dueMs, this.#recoveredMs) + lateMsMax;
    while (!effects.some(({ entry }) => entry === timerOf(id))) {
      if (clock.now() > Math.max(deadlineMs, this.world.trialsEndMs))
        throw new Violation(
          delaysEndWhenDue.name,
          `the delay of ${id} was due at ${dueMs} ms, but has not expired`,
        );
      await pause(clock, LATE_MS_MAX / 5);
    }
  }

  async #compareReplicas(): Promise<void> {
    await this.world.recovered();
    for (const [actor, final] of this.world.history.finals) {
      if (final === undefined) continue;
      for (const snapshot of await this.world.readReplicas(actor)) {
        const [stale, current] = [serialize(snapshot), serialize(final)];
        if (stale !== current)
          throw new Violation(
            'equal states',
            `a replica has a different snapshot of ${actor}:\n${difference(stale, current)}`,
          );
      }
    }
  }
}

function loadOf({ mode, partitioned }: ActorExperimentSettings): {
  readonly slowdown: number;
  readonly callsMax: number;
  readonly earlySenders: readonly string[];
} {
  if (mode === 'postgres') return POSTGRES;
  return partitioned ? PARTITIONED : { slowdown: 1, callsMax: CALLS_MAX, earlySenders: EARLY_SENDERS };
}

function worldOf(options: SystemOptions, settings: ActorExperimentSettings, rollout?: Rollout): ActorWorld {
  const { mode, restores } = settings;
  if (mode === 'durable') return new DurableWorld(options, settings, rollout);
  if (mode !== 'postgres')
    return new ReplicatedWorld(options, settings, mode === 'raft' ? raftLog : paxosLog, rollout);
  const senders = restores || settings.fleet ? [] : [...POSTGRES.earlySenders, LATE_SENDER];
  return new PostgresWorld(options, settings, senders, rollout);
}

function drawDelay(link: SenderLink, random: Random): void {
  link.delayMs = random.next() < 0.4 ? 0 : random.next() * LINK_DELAY_MS_MAX;
}

function drawLoss(link: SenderLink, random: Random): void {
  link.lossProbability = random.next() < 0.3 ? 0 : random.next() * LINK_LOSS_MAX;
}

function serialize({ status, value, context: { incarnation, log } }: Observed): string {
  return JSON.stringify([status, value, incarnation, log]);
}
