import { loadProgram, type ProgramContext } from '../../../actors/core/program.ts';
import {
  type IncarnationEvent,
  SimulatedHost,
  type SimulatedHostOptions,
} from '../../../actors/hosts/simulated/index.ts';
import type { PaxosSettings } from '../../../machines/paxos/settings.ts';
import type { RaftSettings } from '../../../machines/raft/settings.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import type { Reply } from '../../../machines/replication/sessions/client-messages.ts';
import { chatroom } from '../../applications/chatroom/application.ts';
import { kv } from '../../applications/key-value-store/application.ts';
import { Client } from '../../client/client.ts';
import type { ClientOptions } from '../../client/client-options.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { PROTOCOLS } from '../../cluster/protocols.ts';
import { TimeoutError } from '../../errors.ts';
import { Runner } from '../../tools/simulation/runner.ts';
import type { SimulatedWorld } from '../../tools/simulation/system.ts';
import { NO_APPLICATIONS, type UserApplications } from '../../tools/simulation/user-applications.ts';
import { violationIn } from '../../tools/simulation/violation.ts';
import { type DiskListener, watchDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { type Instrument, instrumentedProgram } from '../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../tools/simulation/watch/violation-recorder.ts';
import { forReplicas, type OpenReplica } from '../shared/instruments.ts';
import { WatchedWorld } from '../shared/watched-world.ts';
import { CheckedApplication } from './applications/checked-application.ts';
import { type DiskCopy, DiskHistory } from './disk-history.ts';
import { EqualStates } from './invariants/equal-states.ts';
import { FinalOutcomes } from './invariants/final-outcomes.ts';
import { StatesFollowTheLog } from './invariants/states-follow-the-log.ts';
import { ledger } from './ledger.ts';
import type { LogInvariants, LogProtocol } from './log-protocol.ts';
import { LostStores, StateDisks } from './state-disks.ts';
import type { StoreLimit } from './store-limit.ts';

export interface WatchedClusterOptions extends SimulatedWorld {
  readonly protocol: LogProtocol;
  readonly nodes: number;
  readonly settings?: Partial<PaxosSettings & RaftSettings>;
  readonly instruments?: readonly Instrument[];
  /** The applications of a user, which run beside the others. */
  readonly user?: UserApplications | undefined;
  /**
   * Returns whether a node keeps running after it is removed from the cluster. By default, removed nodes
   * stop.
   */
  readonly keepsRemoved?: (node: string) => boolean;
  /** Whether {@link WatchedCluster.copyDisks} may be called. Defaults to false. */
  readonly isCopied?: boolean;
  /**
   * Whether the nodes also react to lost connections and to large messages, as real nodes do. Defaults to false, so that a
   * script alone decides when an election begins.
   */
  readonly isComplete?: boolean;
}

const APPLICATIONS = [kv, chatroom, ledger] as readonly Application[];

/** Everything that learns from what the nodes do. A restore replaces all of it. */
interface Watchers {
  readonly invariants: LogInvariants;
  readonly lostStores: LostStores;
  readonly disks: readonly DiskListener[];
  readonly diskHistory: DiskHistory | undefined;
}

/** A simulated cluster with a replicated log, whose invariants are checked while it runs. */
export class WatchedCluster extends WatchedWorld {
  readonly host: HostWithRemovedNodes;
  readonly cluster: Cluster;
  readonly checkedApplications: readonly CheckedApplication[];
  readonly #runner: Runner;
  readonly #program: Disposable;
  readonly #createWatchers: () => Watchers;
  readonly #states: StatesFollowTheLog;
  readonly #outcomes = new FinalOutcomes();
  /** The nodes that have installed a snapshot. */
  readonly #installed = new Set<string>();
  readonly #storeLimits = new Map<string, StoreLimit | undefined>();
  #watchers: Watchers;
  /** While a restore repeats the writes of the past, which have been checked, the watchers only learn. */
  #isRestoring = false;

  constructor(options: WatchedClusterOptions) {
    super();
    const {
      protocol,
      nodes,
      settings = {},
      instruments = [],
      user = NO_APPLICATIONS,
      keepsRemoved = () => false,
      isCopied = false,
      isComplete = false,
      ...world
    } = options;
    const names = Array.from({ length: nodes }, (_, node) => String(node));
    const { runCheck } = this.violations;
    const checked = user.applications.map((own) => {
      const isTaken = APPLICATIONS.some(({ name }) => name === own.name);
      return new CheckedApplication(own, isTaken ? `your-${own.name}` : own.name, user.workloads, runCheck);
    });
    this.checkedApplications = checked;
    this.#states = new StatesFollowTheLog([...APPLICATIONS, ...checked.map(({ plain }) => plain)]);
    const applications = [
      ...APPLICATIONS.map(({ name, module }) => ({ name, module })),
      ...checked.map(({ watched }) => watched),
    ];
    const reference = PROTOCOLS[protocol.name].program({ nodes: names, applications, settings });
    const watchers: Instrument[] = [
      ...instruments,
      (open, context) => {
        for (const instrument of this.invariants.instruments) instrument(open, context);
      },
      forReplicas((open) => this.#watchState(open)),
    ];
    const load = (context: ProgramContext) => {
      const { node, store } = context;
      const loadPlain = () => loadProgram(reference, context);
      return (
        this.#storeLimits.get(node)?.impose(store, this.host.storeDiskOf(node), loadPlain) ?? loadPlain()
      );
    };
    const program = instrumentedProgram(() => load, watchers, { isComplete });
    this.#program = program;
    this.host = new HostWithRemovedNodes(
      {
        ...world,
        nodes: names,
        program: program.reference,
        onIncarnation: (event, error) => this.#onLifecycleEvent(event, error),
      },
      keepsRemoved,
    );
    this.#runner = new Runner(this.host, this.violations);
    this.#createWatchers = () => {
      const invariants = protocol.invariants(names, runCheck, (node) => this.host.isRemoved(node));
      const lostStores = new LostStores();
      const diskHistory = isCopied ? new DiskHistory(this.host) : undefined;
      const disks: DiskListener[] = [...invariants.disks, new StateDisks([new EqualStates()]), lostStores];
      if (diskHistory !== undefined) disks.push(diskHistory);
      return { invariants, lostStores, disks, diskHistory };
    };
    this.#watchers = this.#createWatchers();
    for (const name of names) this.#watchDisks(name);
    this.routeToDistantClients((envelopes) => {
      for (const { message } of envelopes)
        if (message.type === 'reply') runCheck(() => this.#outcomes.noteOutcome((message as Reply).outcome));
    });
    this.cluster = new Cluster(protocol.name, this.host, {
      onNodeEnded: (node, error) => {
        if (error !== undefined && !this.hasReadDamage(String(node), error)) this.violations.record(error);
      },
    });
  }

  get invariants(): LogInvariants {
    return this.#watchers.invariants;
  }

  get lostStores(): LostStores {
    return this.#watchers.lostStores;
  }

  /** Lifts the limit of a node's store. A new limit applies from the node's next start. */
  limitStore(node: string, limit: StoreLimit | undefined): void {
    this.#storeLimits.get(node)?.lift();
    this.#storeLimits.set(node, limit);
  }

  /** Copies all disks, as a power failure would leave them. None may be damaged. */
  copyDisks(): DiskCopy {
    return this.#watchers.diskHistory!.copy();
  }

  /**
   * Replaces all disks with a copy, and takes the invariants back to its moment. All nodes must be down, and be those of
   * that moment.
   */
  restoreDisks(copy: DiskCopy): void {
    const { host } = this;
    this.#isRestoring = true;
    for (const disk of host.nodes.flatMap((node) => [host.diskOf(node), host.storeDiskOf(node)]))
      disk.erase();
    this.#watchers = this.#createWatchers();
    for (const node of host.nodes) this.#watchDisks(node);
    for (const repeat of copy) repeat();
    this.#isRestoring = false;
    this.#states.discardModel();
    this.#outcomes.goBack();
  }

  /**
   * Creates a client that may use a different node than the other clients. Resolves when its session is open.
   */
  async distantClient(options: ClientOptions = {}): Promise<Client> {
    const name = this.nextDistantName;
    const gateway = this.distantGateway(name, PROTOCOLS[this.cluster.protocol].clientRole);
    const client = new Client(name, gateway, {
      ...options,
      unanswered: (operation, timeoutMs) => new TimeoutError(operation, timeoutMs),
      closed: () => {},
    });
    await client.open();
    return client;
  }

  /**
   * Advances virtual time by `ms`.
   * @throws Violation as soon as an invariant is violated.
   */
  run(ms: number): Promise<void> {
    return this.#runner.run(ms);
  }

  /**
   * Runs the simulation until a promise settles.
   * @throws Violation as soon as an invariant is violated.
   * @throws SimulationLimitError if the promise does not settle within `limitMs`.
   */
  runWhile<Result>(promise: Promise<Result>, limitMs: number): Promise<Result> {
    return this.#runner.runWhile(promise, limitMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closeDistantClients();
    await this.cluster[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #watchDisks(name: string): void {
    const runCheck: RunCheck = (check) =>
      this.#isRestoring ? void violationIn(check) : this.violations.runCheck(check);
    const listeners = this.#watchers.disks;
    watchDisk(name, this.host.diskOf(name), listeners, runCheck);
    watchDisk(`${name}~store`, this.host.storeDiskOf(name), listeners, runCheck);
  }

  #watchState({ node, inputs }: OpenReplica): void {
    const { runCheck } = this.violations;
    const { state } = inputs.replica;
    const apply = state.apply.bind(state);
    state.apply = (slot, batch, anchor) => {
      runCheck(() => this.invariants.apply(node, slot, batch, anchor));
      this.#states.applied(slot, batch);
      const outcomes = apply(slot, batch, anchor);
      runCheck(() => this.#outcomes.applied(slot, outcomes));
      return outcomes;
    };
    const check = (occasion: string) => {
      const disk = this.host.storeDiskOf(node);
      if (!disk.isDamaged) runCheck(() => this.#states.check(node, occasion, state, disk));
    };
    const installed = state.installed.bind(state);
    state.installed = () => {
      installed();
      this.#installed.add(node);
      check('after the installation of a snapshot');
    };
    if (this.#installed.delete(node)) check('after a restart');
  }

  #onLifecycleEvent(event: IncarnationEvent, error: unknown): void {
    if (event.event === 'member' && event.present) {
      this.#watchDisks(event.node);
      this.notifyDistantClients(event.node);
    }
    if (event.event !== 'crash') return;
    this.violations.runCheck(() => this.invariants.crashed(event.node));
    if (event.reason === 'failed' && !this.hasReadDamage(event.node, error))
      this.recordFailure(event.node, error);
  }
}

/**
 * A host on which nodes can keep running after they are removed from the cluster, as if they were never
 * notified. They stay connected to the other nodes.
 */
export class HostWithRemovedNodes extends SimulatedHost {
  readonly #removed = new Set<string>();
  readonly #keepsRemoved: (node: string) => boolean;

  constructor(options: SimulatedHostOptions, keepsRemoved: (node: string) => boolean) {
    super(options);
    this.#keepsRemoved = keepsRemoved;
  }

  override get nodes(): readonly string[] {
    return super.nodes.filter((node) => !this.#removed.has(node));
  }

  override get removedNodes(): readonly string[] {
    return [...super.removedNodes, ...this.#removed];
  }

  override async remove(node: string): Promise<void> {
    if (this.#removed.has(node)) return;
    if (this.running.includes(node) && this.#keepsRemoved(node)) this.#removed.add(node);
    else await super.remove(node);
  }

  /** The removed nodes that are still running. */
  get removed(): readonly string[] {
    return [...this.#removed];
  }

  isRemoved(node: string): boolean {
    return this.#removed.has(node);
  }
}
