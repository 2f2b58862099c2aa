import type { Program, ProgramContext } from '../../../../actors/core/program.ts';
import { pause, type Random } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { CallScope } from '../../../cluster/call-scope.ts';
import type { ShardRow, View } from '../../../durable/backends/fleet/database.ts';
import { Newcomers } from '../../../durable/backends/fleet/leases/newcomers.ts';
import { releaseIdOf } from '../../../durable/backends/fleet/leases/plan.ts';
import { MEMBER } from '../../../durable/backends/fleet/link-messages.ts';
import { memberProgram } from '../../../durable/backends/postgres/member/member-program.ts';
import { MemberLink } from '../../../durable/backends/postgres/member-link.ts';
import { PostgresBackend } from '../../../durable/backends/postgres/postgres-backend.ts';
import { SYSTEM_NAME } from '../../../durable/messages/client-messages.ts';
import { Actors } from '../../../durable/references/actors.ts';
import { ActorSystem } from '../../../durable/system/actor-system.ts';
import { until } from '../../../tools/simulation/experiment-defaults.ts';
import { pick, takeRandom } from '../../../tools/simulation/pick.ts';
import type { SystemOptions } from '../../../tools/simulation/system.ts';
import { violationIn } from '../../../tools/simulation/violation.ts';
import type { Rollout } from '../deploys/rollout.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { tableAgreesWithActors, tableBecomesComplete } from '../invariants/postgres/actor-table.ts';
import {
  checkWarning,
  shardsEndUpBalanced,
  shardsMoveToTheLatestRelease,
} from '../invariants/postgres/database.ts';
import { DatabaseNetwork, SimulatedDatabase } from '../postgres/simulated-database.ts';
import { SimulatedServer } from '../postgres/simulated-server.ts';
import { writeInTransaction } from '../postgres/simulated-transaction.ts';
import { callError } from '../recorder/history.ts';
import type { RecorderModule } from '../recorder/recorder-machine.ts';
import type { ActorClient } from '../recorder/sender.ts';
import type { ActorExperimentSettings } from '../settings.ts';
import { ActorWorld, type Backup, CLIENT_CODE, OWNER, programOptions } from './actor-world.ts';
import { type StoredShard, storedShardIn } from './stored-shard.ts';

const ABSENCE_MS_MAX = 300;
/** After young members have died, or a member could not commit, shards stay where they are for a number of leases. */
const BALANCE = { pollMs: 20, patienceMs: 8000, leases: 20 };
const CONNECT_MS_MAX = 1000;
const TABLE = { switchMsMax: 600, onProbability: 0.75 };

/** One incarnation of a node. */
interface SimulatedMember {
  readonly id: string;
  readonly database: SimulatedDatabase;
}

/**
 * Returns the node of each client's member. The nodes after `nodes` run no actors, and do not crash. A client outlives
 * the crashes of its node, which stand for those of the member's thread. At least one node has no client, so that its
 * whole process can be replaced.
 */
function placeClients(
  clients: readonly string[],
  { seed, nodes }: SystemOptions,
  replacesAll: boolean,
): Map<string, string> {
  const random = derivedRandom(seed, 'clients of members');
  const free = replacesAll ? [] : nodes.slice(0, -1);
  let next = nodes.length;
  return new Map(
    clients.map((name) => [
      name,
      free.length > 0 && random.next() < 0.7 ? takeRandom(random, free) : String(next++),
    ]),
  );
}

/** Members that share the shards of a simulated database. */
export class PostgresWorld extends ActorWorld {
  readonly group: PostgresBackend;
  readonly executors: number;
  readonly server: SimulatedServer;
  readonly network = new DatabaseNetwork();
  /** Called when a shard is taken from the running member of this client. */
  onTakeover: ((shard: number, client: string) => void) | undefined;
  readonly #nodes: readonly string[];
  readonly #clientNodes: ReadonlyMap<string, string>;
  readonly #rollout: Rollout | undefined;
  readonly #random: Random;
  readonly #members = new Map<string, SimulatedMember>();
  readonly #replacements = new Map<string, Promise<void>>();
  /** For each node, the number of turns until one ends the run of its shard. */
  readonly #endings = new Map<string, { turnsLeft: number; readonly ended: (() => void) | undefined }>();
  readonly #counts = {
    handovers: 0,
    takeovers: 0,
    lostLeases: 0,
    closedMembers: 0,
    rewinds: 0,
    clockWarnings: 0,
  };
  #owner: ActorSystem<RecorderModule> | undefined;
  #lastMember = 0;
  #phase: 'starting' | 'faulty' | 'healed' = 'starting';

  /** @param senders The names of the processes that will connect. */
  constructor(
    options: SystemOptions,
    settings: ActorExperimentSettings,
    senders: readonly string[],
    rollout?: Rollout,
  ) {
    const clientNodes = placeClients([OWNER, ...senders], options, settings.deploys || settings.fleet);
    const node = clientNodes.get(OWNER)!;
    // The backend expects its own node to be the first that starts.
    const nodes = [...new Set([node, ...options.nodes, ...clientNodes.values()])];
    const programOf = () => (context: ProgramContext) => this.#load(context);
    super({ ...options, nodes }, settings, programOf, options.instruments);
    const { shards, threads } = settings;
    this.#nodes = options.nodes;
    this.#clientNodes = clientNodes;
    this.#rollout = rollout;
    this.#random = derivedRandom(options.seed, 'database');
    this.executors = threads;
    this.server = new SimulatedServer({
      shards,
      clock: this.host.clock,
      timeMs: () => this.host.timeMs,
      random: this.#random,
      acquired: (shard, before) => this.#noteAcquired(shard, before),
      committed: (shard) => {
        const { tables } = this.server;
        if (settings.actorTable)
          this.violations.runCheck(() => assertInvariants([tableAgreesWithActors], { tables, shard }));
      },
    });
    const backUp = (): Promise<never> => Promise.reject(new TypeError('a simulation writes no files'));
    this.group = new PostgresBackend(
      { id: OWNER, node, shards, runsActors: this.#nodes.includes(node), backUp, writeInTransaction },
      this.host,
      this.groupOptions,
    );
  }

  /** The nodes that run actors. */
  override get nodes(): readonly string[] {
    return this.#nodes;
  }

  get owner(): ActorClient {
    return this.#owner!;
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#counts, ...this.server.counts, ...this.network.counts };
  }

  async start(): Promise<void> {
    await this.openOwner();
    await this.recovered();
    this.#phase = 'faulty';
    if (this.settings.actorTable) this.#switchTable();
  }

  async backUp(): Promise<Backup> {
    const { server } = this;
    const { durable } = server;
    return async () => server.restore(durable);
  }

  override async restore(backup: Backup, onWritten: () => void): Promise<void> {
    if (!this.settings.liveRestores) return super.restore(backup, onWritten);
    await backup();
    onWritten();
  }

  async connect(name: string): Promise<ActorClient> {
    const { shards } = this.settings;
    const node = this.#clientNodes.get(name)!;
    const link = new MemberLink(this.addLink(name, MEMBER).gateway, { id: name, node, shards });
    const { gateway } = link;
    const actors = new Actors<RecorderModule>({
      gateway,
      name: SYSTEM_NAME,
      clientId: name,
      nodes: gateway.nodes,
      ...CLIENT_CODE,
      calls: new CallScope(),
      mayRewind: true,
      sequenceOf: link.sequenceOf,
      ...this.history.listener(name),
    });
    // A system receives reports only after it has reached the shards.
    await until(this.host.clock, () => link.state !== undefined);
    await actors.counters(CONNECT_MS_MAX);
    return actors;
  }

  async countInMemory(): Promise<number | undefined> {
    const counters = await ActorSystem.actorsOf(this.#owner!).counters(CONNECT_MS_MAX);
    return counters.includes(undefined) ? undefined : counters.reduce((sum, one) => sum + one!.inMemory, 0);
  }

  override async restart(node: string): Promise<void> {
    const wasUp = this.group.isUp(Number(node));
    await super.restart(node);
    if (!wasUp) for (const { gateway } of this.links.values()) gateway.nodeStarted(node);
  }

  /** Closes a member gracefully in the background, and starts another, possibly with the next release. */
  replaceMember(random: Random): void {
    const replaceable = this.nodes.filter((node) => this.#clientOn(node) === undefined);
    const node = pick(random, replaceable);
    const [absenceMs, upgrades] = [random.next() * ABSENCE_MS_MAX, random.next() < 0.5];
    if (this.#replacements.has(node) || !this.host.running.includes(node)) return;
    const replaced = this.#replace(node, absenceMs, upgrades).finally(() => this.#replacements.delete(node));
    this.#replacements.set(node, this.violations.watch(replaced));
  }

  /**
   * Ends the run of a shard within one of the next turns on a node, as a handover does. The member then claims the shard again.
   * @param turns How many turns of the node's shards precede that one.
   */
  endRunInTurn(node: string, turns: number, ended?: () => void): void {
    this.#endings.set(node, { turnsLeft: turns, ended });
  }

  /** Returns the node on which a member is running, or has last run. */
  nodeOf(member: string | null | undefined): string | undefined {
    return this.nodes.find((node) => this.#members.get(node)?.id === member);
  }

  /** Injects a fault after a delay, unless the faults are over by then. */
  later(ms: number, inject: () => void): void {
    this.host.clock.after(ms, () => this.#phase === 'faulty' && inject());
  }

  override heal(): void {
    super.heal();
    this.#phase = 'healed';
    this.#endings.clear();
    this.network.heal();
    this.server.flushMsMax = 1;
    this.server.downUntilMs = 0;
    if (this.settings.actorTable) this.#switchTable();
  }

  /** @throws Violation unless the running members soon share all shards evenly. */
  override async recovered(): Promise<void> {
    const { clock } = this.host;
    await Promise.all(this.#replacements.values());
    const patienceMs = BALANCE.patienceMs + BALANCE.leases * this.settings.leaseMs;
    for (const untilMs = clock.now() + patienceMs; ; await pause(clock, BALANCE.pollMs)) {
      const members = this.nodes.map((node) => this.#members.get(node)!.id);
      const ownership = { members, tables: this.server.durable };
      const violation = violationIn(() =>
        assertInvariants<typeof ownership>([shardsEndUpBalanced, tableBecomesComplete], ownership),
      );
      if (violation === undefined) break;
      if (clock.now() > untilMs) throw violation;
    }
    // Until the new owners respond to it, the client would resynchronize a subscription after a past handover.
    await ActorSystem.actorsOf(this.#owner!).counters(BALANCE.patienceMs);
  }

  /** Returns the shards that the node's member owns, or all shards if no node is given. */
  override storedOn(node?: string): StoredShard[] {
    const { shards, records } = this.server.durable;
    return records
      .filter((_, shard) => node === undefined || shards[shard]!.owner === this.#members.get(node)?.id)
      .map((stored) => storedShardIn(stored, this.settings.eventsMax));
  }

  protected override noteCrash(node: string): void {
    if (this.#members.get(node)?.database.isClosed) this.#counts.closedMembers += 1;
    else super.noteCrash(node);
    this.host.clock.soon(() => {
      if (!this.host.running.includes(node))
        for (const { gateway } of this.links.values()) gateway.nodeEnded(node);
    });
  }

  protected async openOwner(): Promise<void> {
    this.#owner = await ActorSystem.open(this.group, {
      ...CLIENT_CODE,
      clientId: OWNER,
      ...this.history.listener(OWNER),
    });
  }

  protected async closeOwner(): Promise<void> {
    ActorSystem.actorsOf(this.#owner!).close();
  }

  /** Turns the table of actors on or off at random, and leaves it on after the faults. */
  #switchTable(): void {
    const isOn = this.#phase === 'healed' || this.#random.next() < TABLE.onProbability;
    this.server.transact((tables) => {
      tables.actorTable = isOn ? (tables.actorTable ?? { epoch: this.host.timeMs, filled: [] }) : null;
      if (!isOn) tables.actors = [];
    });
    this.later(this.#random.next() * TABLE.switchMsMax, () => this.#switchTable());
  }

  #endsRun(node: string): boolean {
    const ending = this.#endings.get(node);
    if (ending === undefined || ending.turnsLeft-- > 0) return false;
    this.#endings.delete(node);
    this.history.noteDisruption();
    ending.ended?.();
    return true;
  }

  #clientOn(node: string): string | undefined {
    return [...this.#clientNodes].find(([, other]) => other === node)?.[0];
  }

  #load(context: ProgramContext): Promise<Program> {
    const { node } = context;
    const { settings, server, network, violations } = this;
    const { shards, leaseMs, threads, notifications } = settings;
    const id = this.#clientOn(node) ?? `member-${++this.#lastMember}`;
    const newcomers = new Newcomers(id, leaseMs, context.clock);
    let distrusted: string[] | undefined;
    const database = new SimulatedDatabase({
      node,
      server,
      network,
      notifications,
      random: this.#random,
      worldClock: this.host.clock,
      nodeClock: context.clock,
      timeMs: () => this.host.timeMs,
      viewed: (view) => {
        newcomers.note(view, distrusted === undefined);
        distrusted = view.members.map((member) => member.id).filter((other) => newcomers.isUnproven(other));
        this.#noteView(view);
      },
      renewing: (renewal, view) =>
        violations.runCheck(() =>
          assertInvariants([shardsMoveToTheLatestRelease], { renewal, view, distrusted: distrusted ?? [] }),
        ),
    });
    this.#members.set(node, { id, database });
    const actors = this.nodes.includes(node)
      ? {
          ...programOptions(settings, this.#rollout?.codeOf(node)),
          threads,
          release: {
            id: releaseIdOf(`release-${this.#rollout?.releaseOf(node) ?? 1}`),
            machines: Object.keys(CLIENT_CODE.machines),
          },
        }
      : undefined;
    const wallClock = settings.fleet && this.processes.wallClockOf(node, context as Required<ProgramContext>);
    return memberProgram({ ...context, ...wallClock }, { id, shards, leaseMs, actors }, database, {
      endsRun: () => this.#endsRun(node),
    });
  }

  async #replace(node: string, absenceMs: number, upgrades: boolean): Promise<void> {
    const { host, group } = this;
    const member = this.#members.get(node);
    // Only the workload of queues has steps, which can outlive the move of their shard.
    await host.drain(node, this.settings.queues ? absenceMs : 0);
    // Another fault may have restarted the node meanwhile.
    if (this.#members.get(node) !== member) return;
    if (upgrades) this.#rollout?.upgrade(node);
    await group.crash(Number(node));
    await pause(host.clock, absenceMs);
    await this.restart(node);
  }

  #noteAcquired(shard: number, { owner }: ShardRow): void {
    if (this.#phase === 'starting') return;
    this.history.noteHandOver();
    this.#counts[owner === null ? 'handovers' : 'takeovers'] += 1;
    if (owner === null) return;
    this.history.noteDisruption();
    if (this.server.tables.shards[shard]!.owner === owner) return;
    this.hadStaleOwner ||= this.host.running.some((node) => this.#members.get(node)?.id === owner);
    if (this.#clientNodes.has(owner)) this.onTakeover?.(shard, owner);
  }

  /** A lease that ends interrupts subscriptions, even if its member renews it before a takeover. */
  #noteView({ members, shards }: View): void {
    if (shards.some(({ owner }) => owner !== null && !members.some(({ id }) => id === owner)))
      this.history.noteHandOver();
  }

  protected override noteWarning(warning: Error): void {
    super.noteWarning(warning);
    const { code } = callError(warning);
    this.violations.runCheck(() => checkWarning(warning, this.server.timeline > 0));
    if (code === 'SYNOD_POSTGRES_REWOUND') this.#counts.rewinds += 1;
    if (code === 'SYNOD_POSTGRES_CLOCK') this.#counts.clockWarnings += 1;
    if (code !== 'SYNOD_LEASE_LOST') return;
    this.#counts.lostLeases += 1;
    this.history.noteDisruption();
  }
}
