import type { AnyStateMachine } from 'xstate';
import type { Envelope } from '../../../../actors/core/address.ts';
import { pause } from '../../../../actors/core/world.ts';
import { type IncarnationEvent, SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import type { NodeGroup, NodeGroupOptions } from '../../../cluster/node-group.ts';
import type { Codecs } from '../../../durable/data/codec/codecs.ts';
import { machinesOf } from '../../../durable/executor/module/machines-module.ts';
import { actorSettings } from '../../../durable/settings.ts';
import type { ShardSettings } from '../../../durable/shard/settings.ts';
import type { SystemOptions } from '../../../tools/simulation/system.ts';
import {
  type Instrument,
  instrumentedProgram,
  type ProgramSelector,
} from '../../../tools/simulation/watch/instrumented-program.ts';
import { WatchedWorld } from '../../shared/watched-world.ts';
import * as lastRelease from '../deploys/release-3.ts';
import type { NodeCode } from '../deploys/rollout.ts';
import { FLEET_MACHINES_URL, patient, pulse } from '../fleet/fleet-machines.ts';
import { Processes } from '../fleet/processes.ts';
import { document, GROWTH_MACHINES_URL } from '../growth/growth-machines.ts';
import { codecs } from '../growth/random-edits.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { STORED_INVARIANTS } from '../invariants/stored-actors.ts';
import { KEY_MACHINES_URL, till } from '../keys/key-machines.ts';
import { OVERLOAD_MACHINES_URL, tally } from '../overload/overload-machines.ts';
import type { LeaseWatch } from '../partitions/lease-watch.ts';
import { clerk, PAUSE_MACHINES_URL } from '../pauses/pause-machines.ts';
import {
  jobStarter,
  lendableJob,
  QUEUE_MACHINES_URL,
  queuedJob,
  serialJob,
} from '../queues/queue-machines.ts';
import { callError, History, type Observed } from '../recorder/history.ts';
import type { ActorClient } from '../recorder/sender.ts';
import { link, RECOVERY_MACHINES_URL, wallet } from '../recovery-machines.ts';
import { SCHEDULE_MACHINES_URL, ticker } from '../schedules/schedule-machines.ts';
import { label } from '../search/label-machine.ts';
import { type ActorExperimentSettings, isReplicated, retentionOf } from '../settings.ts';
import { MACHINES_URL } from '../simulated-machines.ts';
import { narrator, STREAM_MACHINES_URL } from '../streams/stream-machines.ts';
import { laggingExecutors } from './lagging-executors.ts';
import { SenderLink } from './sender-link.ts';
import { shortenPages } from './short-pages.ts';
import { type StoredActor, type StoredShard, storedShardOn } from './stored-shard.ts';

/** The machines and codecs of all workloads. */
export const CLIENT_CODE: { readonly machines: Record<string, AnyStateMachine>; readonly codecs: Codecs } = {
  machines: machinesOf({
    ...lastRelease,
    link,
    wallet,
    document,
    label,
    narrator,
    ticker,
    queuedJob,
    lendableJob,
    serialJob,
    jobStarter,
    clerk,
    till,
    patient,
    pulse,
    tally,
  }),
  codecs,
};

function machinesUrlOf({
  fleet,
  overload,
  growth,
  keys,
  schedules,
  pauses,
  queues,
  erasures,
  streams,
  chains,
  restores,
}: ActorExperimentSettings): string {
  if (fleet) return FLEET_MACHINES_URL;
  if (overload) return OVERLOAD_MACHINES_URL;
  if (streams) return STREAM_MACHINES_URL;
  if (schedules) return SCHEDULE_MACHINES_URL;
  if (queues) return QUEUE_MACHINES_URL;
  if (pauses) return PAUSE_MACHINES_URL;
  if (keys || erasures) return KEY_MACHINES_URL;
  if (growth) return GROWTH_MACHINES_URL;
  return chains || restores ? RECOVERY_MACHINES_URL : MACHINES_URL;
}

/** Returns the program options that all kinds of systems share. */
export function programOptions(
  settings: ActorExperimentSettings,
  code: NodeCode = { machines: machinesUrlOf(settings) },
): ShardSettings & NodeCode {
  const { restartsMax, backOffMs, idleMs, inMemoryMax, mailboxMax, eventsMax } = settings;
  const supervision = { restartsMax, backOffMs };
  return {
    ...code,
    checksReads: true,
    ...actorSettings({
      supervision,
      idleMs,
      inMemoryMax,
      mailboxMax,
      history: { eventsMax },
      emitted: settings.streams && { eventsMax: 1000 },
      retention: retentionOf(settings),
      perProcess: code.perProcess ?? {},
    }),
  };
}

/** The name of the process that runs the nodes. */
export const OWNER = 'owner';
/** The name of the process that takes a backup. */
export const BACKUP_TOOL = 'backup-tool';
/** Limits each wait of the backup tool, which then starts again. */
export const BACKUP_WAIT_MS = 1000;
export const BACKUP_PAUSE_MS = 50;
/** `loseLate` spares the frames that arrive within 100 ms. */
const DRAIN_MS = 101;
const TRIALS_MS = 12_000;

/** Writes a backup to the empty disks of all nodes, as `restoreBackup` writes it to a new folder. */
export type Backup = () => Promise<void>;

/**
 * A simulated actor system, together with the process that runs its nodes and the other processes that
 * connect to it.
 */
export abstract class ActorWorld extends WatchedWorld {
  readonly host: SimulatedHost;
  readonly history: History;
  readonly settings: ActorExperimentSettings;
  readonly links = new Map<string, SenderLink>();
  /** Used only with `fleet` and `queues`. */
  readonly processes: Processes = new Processes();
  /** Crashes and restarts the nodes. */
  abstract readonly group: NodeGroup;
  /** The number of executors on each node. */
  abstract readonly executors: number;
  /** The client of the owner process. A restore replaces it. */
  abstract readonly owner: ActorClient;
  crashes = 0;
  failovers = 0;
  executorCrashes = 0;
  /** Whether a running process has lost a shard. Until it notices, it may still start promises. */
  hadStaleOwner = false;
  /** Until this time, an actor may wait for its trial, because its code was running during a crash. */
  trialsEndMs = 0;
  /** Undefined unless the system has partitions. */
  readonly leases: LeaseWatch | undefined;
  protected readonly groupOptions: NodeGroupOptions = {
    onNodeEnded: (_node, error) => {
      if (error !== undefined) this.violations.record(error);
    },
    onWarning: (warning) => this.noteWarning(warning),
  };
  readonly #seed: number;
  readonly #isReplicated: boolean;
  readonly #program: Disposable;
  #restoring: Promise<void> | undefined;

  constructor(
    { seed, nodes, world }: SystemOptions,
    settings: ActorExperimentSettings,
    programOf: ProgramSelector,
    instruments: readonly Instrument[],
    leases?: LeaseWatch,
  ) {
    super();
    const all = leases === undefined ? instruments : [...instruments, leases.instrument];
    const program = instrumentedProgram(programOf, all, { isComplete: true });
    const { lagMs } = settings;
    const loadWorker =
      leases?.loadWorker ?? (lagMs > 0 ? laggingExecutors(lagMs, derivedRandom(seed, 'lag')) : undefined);
    this.leases = leases;
    this.#seed = seed;
    this.#isReplicated = isReplicated(settings.mode);
    this.settings = settings;
    this.#program = program;
    this.host = new SimulatedHost({
      ...world,
      nodes,
      program: program.reference,
      damaged: 'refuse',
      ...(loadWorker && { loadWorker }),
      ...(settings.queues && { loadWorker: this.processes.around(loadWorker) }),
      ...(settings.fleet && { loadWorker: this.processes.around() }),
      onIncarnation: (event, error) => this.#onLifecycleEvent(event, error),
    });
    this.history = new History(this.host.clock, settings);
    leases?.attach(this);
    this.#routeToLinks();
    if (settings.operator) shortenPages(this.host);
  }

  /** Starts the nodes and connects the owner process. */
  abstract start(): Promise<void>;

  /** Reads a backup into memory, and tries again until it succeeds. */
  abstract backUp(): Promise<Backup>;

  /** Connects another process. */
  abstract connect(name: string): Promise<ActorClient>;

  /** Returns the number of actors in memory, or undefined if a node does not respond. */
  abstract countInMemory(): Promise<number | undefined>;

  /** Resolves once every node is participating again. */
  async recovered(): Promise<void> {}

  /** Returns each replica's snapshot of an actor, or an empty array if the system is not replicated. */
  async readReplicas(_actor: string): Promise<Observed[]> {
    return [];
  }

  /** Returns what the disks of one node, or of all nodes, hold. */
  storedOn(node?: string): StoredShard[] {
    return (node === undefined ? this.nodes : [node]).flatMap(
      (name) => storedShardOn(this.host, name, this.#isReplicated, this.settings.eventsMax) ?? [],
    );
  }

  /** Returns the actors on disk: one list for each replica, or a single list for all shards. */
  storedCopies(): (readonly StoredActor[])[] {
    const lists = this.storedOn().map(({ actors }) => actors);
    return this.#isReplicated ? lists : [lists.flat()];
  }

  /** @throws Violation if the index, the counts or the histories on a node's disk disagree with its actors. */
  checkDisk(node: string): void {
    for (const shard of this.storedOn(node)) assertInvariants(STORED_INVARIANTS, shard);
  }

  /** Ends the faults that the host does not know of. */
  heal(): void {
    for (const link of this.links.values()) link.heal();
  }

  crashExecutor(node: string, index: number): void {
    if (!this.host.running.includes(node)) return;
    this.executorCrashes += 1;
    this.history.noteDisruption();
    this.leases?.noteCrash(node, index);
    this.host.crashWorker(node, index);
  }

  restart(node: string): Promise<void> {
    const restart = (): Promise<void> => this.group.restart(Number(node));
    return this.#restoring?.then(restart) ?? restart();
  }

  /**
   * Replaces the system with one that starts from a backup, on the same network and with the same wall clock.
   * @param onWritten Called before the nodes start.
   */
  async restore(backup: Backup, onWritten: () => void): Promise<void> {
    this.#restoring = this.#replaceDisks(backup).then(onWritten);
    await Promise.all(this.host.nodes.map((node) => this.restart(node)));
    await this.openOwner();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { gateway } of this.links.values()) gateway.close();
    await this.group[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  protected abstract openOwner(): Promise<void>;

  protected abstract closeOwner(): Promise<void>;

  protected noteCrash(node: string): void {
    this.leases?.noteCrash(node);
    this.crashes += 1;
    this.history.noteDisruption();
  }

  protected noteWarning(warning: Error): void {
    if (callError(warning).code === 'SYNOD_ACTOR_SUSPECTED')
      this.trialsEndMs = this.host.clock.now() + TRIALS_MS;
  }

  protected addLink(name: string, clientRole: string): SenderLink {
    const link = new SenderLink(this.host, clientRole, derivedRandom(this.#seed, 'link', name));
    this.links.set(name, link);
    return link;
  }

  /**
   * Routes envelopes addressed to `clients/NAME` to that connected process, and all other envelopes to the
   * owner.
   */
  #routeToLinks(): void {
    const { host, links } = this;
    const processOf = ({ to }: Envelope): string => {
      const [, name = ''] = to.split('/');
      // Each attempt of a backup joins its gateway under a name of its own.
      if (name.startsWith('backup-')) return BACKUP_TOOL;
      return links.has(name) ? name : OWNER;
    };
    const attach = host.attach.bind(host);
    host.attach = (handlers) =>
      attach({
        ...handlers,
        receive: (envelopes, node) => {
          for (const [name, own] of Map.groupBy(envelopes, processOf))
            (links.get(name) ?? handlers).receive(own, node);
        },
      });
  }

  async #replaceDisks(backup: Backup): Promise<void> {
    const { host, group } = this;
    const { nodes } = host;
    await Promise.all(nodes.map((node) => group.crash(Number(node))));
    await this.closeOwner();
    // A real system has other threads or another cluster id after a restore, so no earlier frame reaches it.
    host.loseLate();
    await pause(host.clock, DRAIN_MS);
    for (const node of nodes) for (const disk of [host.diskOf(node), host.storeDiskOf(node)]) disk.erase();
    await backup();
  }

  #onLifecycleEvent(event: IncarnationEvent, error: unknown): void {
    if (event.event === 'member' && event.present)
      for (const { gateway } of this.links.values()) gateway.nodeStarted(event.node);
    if (event.event !== 'crash') return;
    this.noteCrash(event.node);
    if (event.reason === 'failed') this.recordFailure(event.node, error);
    try {
      this.checkDisk(event.node);
    } catch (violation) {
      this.violations.record(violation);
    }
  }
}
