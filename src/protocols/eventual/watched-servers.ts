import { loadProgram, type ProgramContext, type Starts } from '../../../actors/core/program.ts';
import { pause } from '../../../actors/core/world.ts';
import { type IncarnationEvent, SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import type { MemoryDisk } from '../../../actors/storage/memory-journal.ts';
import type { ClientAnswer } from '../../../machines/eventual/client-messages.ts';
import { eventualProgram } from '../../../machines/eventual/program.ts';
import type { EventualSettings } from '../../../machines/eventual/settings.ts';
import { EventualClient } from '../../client/eventual/eventual-client.ts';
import { WriteOrder } from '../../client/eventual/write-order.ts';
import { Gateway } from '../../client/gateway.ts';
import { EventualServers } from '../../cluster/eventual/eventual-servers.ts';
import type { SimulatedWorld } from '../../tools/simulation/system.ts';
import { watchDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { type Instrument, instrumentedProgram } from '../../tools/simulation/watch/instrumented-program.ts';
import { WatchedWorld } from '../shared/watched-world.ts';
import { ServerDisk } from './server-disks.ts';
import { ServerWatch } from './server-watch.ts';

export interface WatchedServersOptions extends SimulatedWorld {
  readonly founders: readonly string[];
  readonly settings?: Partial<EventualSettings>;
  readonly instruments?: readonly Instrument[];
  /** Whether {@link WatchedServers.restore} may be called. The servers then get {@link Starts}, as on several hosts. */
  readonly isCopied?: boolean;
  /** The limit that the servers must keep. The simulated disks do not enforce it. */
  readonly journalBytesMax?: number | undefined;
}

/** The records of a server's journal and store at one moment. */
export interface ServerCopy {
  readonly records: readonly (readonly JournalWrite[])[];
  readonly model: ServerDisk;
}

/** The role that receives client requests on each server. */
const CLIENT_ROLE = 'replica';

/**
 * Simulated servers of the eventually consistent store, whose invariants are checked while they run. A server
 * with a corrupt disk starts without that disk's data.
 */
export class WatchedServers extends WatchedWorld {
  readonly host: SimulatedHost;
  readonly watch: ServerWatch;
  readonly servers: EventualServers;
  readonly #gateway: Gateway;
  readonly #order: WriteOrder;
  readonly #program: Disposable;
  readonly #clients: EventualClient[] = [];
  /** The id of each server's last start, unless its disks were restored since. */
  readonly #lastStarts = new Map<string, string>();
  #starts = 0;

  constructor({
    founders,
    settings = {},
    instruments = [],
    isCopied = false,
    journalBytesMax,
    ...world
  }: WatchedServersOptions) {
    super();
    const { runCheck } = this.violations;
    this.watch = new ServerWatch(runCheck, () => this.nodes);
    const load = (context: ProgramContext) =>
      loadProgram(eventualProgram(settings), {
        ...context,
        ...(journalBytesMax !== undefined && { journalBytesMax }),
        starts: isCopied ? this.#start(context.node) : undefined,
      });
    const program = instrumentedProgram(() => load, [...instruments, this.watch.instrument]);
    this.#program = program;
    this.host = new SimulatedHost({
      ...world,
      nodes: founders,
      program: program.reference,
      onIncarnation: (event, error) => this.#onLifecycleEvent(event, error),
    });
    for (const node of founders) this.#watchDisks(node);
    this.#gateway = new Gateway(this.host, CLIENT_ROLE);
    this.#order = new WriteOrder(this.#gateway);
    this.servers = new EventualServers(this.#gateway);
    this.host.attach({
      receive: (envelopes, from) => {
        for (const envelope of envelopes) {
          runCheck(() => this.watch.onResponse(from, envelope.message as ClientAnswer));
          (this.gatewayOf(envelope.to) ?? this.#gateway).receive([envelope], from);
        }
      },
      ended: (node, error) => {
        this.#gateway.nodeEnded(node);
        if (error !== undefined && !this.hasReadDamage(node, error)) this.violations.record(error);
      },
      warn: (error) => {
        if ('code' in error && error.code === 'SYNOD_BAD_GOSSIP') this.violations.record(error);
      },
    });
  }

  /** The servers that clients believe to be running. */
  get up(): readonly string[] {
    return this.nodes.filter((node) => this.#gateway.isUp(node));
  }

  async start(): Promise<void> {
    const { nodes } = this;
    await this.host.start(nodes);
    for (const node of nodes) this.#gateway.nodeStarted(node);
    await Promise.all(nodes.map((node) => this.servers.sendMembers(node, nodes)));
  }

  async crash(node: string): Promise<void> {
    await this.host.kill(node);
    if (this.#gateway.isUp(node)) this.#gateway.nodeEnded(node);
  }

  /**
   * Restarts a server and sends it the member list, because other servers may have joined while it was down.
   */
  async restart(node: string): Promise<void> {
    if (this.#gateway.isUp(node)) return;
    await this.host.start([node]);
    this.#gateway.nodeStarted(node);
    // Not awaited, because the server may be unreachable for a long time.
    void this.servers.sendMembers(node, this.nodes);
  }

  /**
   * Starts a new server after all running servers have recorded it as a member. Returns false if one of them
   * did not respond, or if none is running.
   */
  async join(node: string): Promise<boolean> {
    const notified = new Set<string>();
    while (this.up.some((other) => !notified.has(other))) {
      const remaining = this.up.filter((other) => !notified.has(other));
      const confirmations = await Promise.all(
        remaining.map((other) => this.servers.sendMembers(other, [...this.nodes, node])),
      );
      if (confirmations.includes(false)) return false;
      for (const other of remaining) notified.add(other);
    }
    if (this.up.length === 0) return false;
    await this.host.add(node);
    this.#gateway.nodeStarted(node);
    this.notifyDistantClients(node);
    void this.servers.sendMembers(node, this.nodes);
    return true;
  }

  copyOf(node: string): ServerCopy {
    const records = this.#disksOf(node).map((disk) =>
      Array.from(disk.records.from(''), ({ key, value }) => ({ key, value })),
    );
    return { records, model: new ServerDisk().assign(this.watch.disks.of(node)) };
  }

  /** Replaces the disks of a stopped server with a copy, or empties them. */
  restore(node: string, copy: ServerCopy | undefined): void {
    for (const [index, disk] of this.#disksOf(node).entries()) {
      watchDisk(node, disk, [], this.violations.runCheck);
      disk.erase();
      for (const write of copy?.records[index] ?? []) disk.write(write);
    }
    this.#watchDisks(node);
    this.watch.disks.restore(node, copy?.model);
    this.#lastStarts.delete(node);
  }

  client(
    name: string,
    node: string,
    options: { readonly timeoutMs: number; readonly isDistant: boolean },
  ): EventualClient {
    let [gateway, order] = [this.#gateway, this.#order];
    if (options.isDistant) {
      gateway = this.distantGateway(name, CLIENT_ROLE);
      order = new WriteOrder(gateway);
    }
    const client = new EventualClient(name, gateway, {
      server: node,
      order,
      timeoutMs: options.timeoutMs,
      nameOf: String,
      closed: () => {},
    });
    this.#clients.push(client);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) await client[Symbol.asyncDispose]();
    this.#gateway.close();
    this.closeDistantClients();
    await this.host[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #start(node: string): Starts {
    const starts = { previous: this.#lastStarts.get(node), current: String(++this.#starts) };
    this.#lastStarts.set(node, starts.current);
    return starts;
  }

  #disksOf(node: string): MemoryDisk[] {
    return [this.host.diskOf(node), this.host.storeDiskOf(node)];
  }

  #watchDisks(node: string): void {
    const { runCheck } = this.violations;
    const { journal, store } = this.watch.disks;
    watchDisk(node, this.host.diskOf(node), [journal], runCheck);
    watchDisk(node, this.host.storeDiskOf(node), [store], runCheck);
  }

  #onLifecycleEvent(event: IncarnationEvent, error: unknown): void {
    if (event.event === 'member' && event.present) this.#watchDisks(event.node);
    if (event.event !== 'crash' || event.reason !== 'failed' || this.hasReadDamage(event.node, error)) return;
    // If a server fails to start, its start promise is rejected instead.
    if (error !== undefined) this.recordFailure(event.node, error);
  }
}

/** Adds servers to a running cluster, one at a time. */
export class Newcomers {
  readonly #simulated: WatchedServers;
  readonly #waiting: string[];
  #joining: Promise<void> = Promise.resolve();
  #joined = 0;

  constructor(simulated: WatchedServers, names: readonly string[]) {
    this.#simulated = simulated;
    this.#waiting = [...names];
  }

  get joined(): number {
    return this.#joined;
  }

  /** Schedules the next waiting server, if any, to join. */
  joinNext(): void {
    this.#joining = this.#simulated.violations.watch(this.#joining.then(() => this.#join()));
  }

  async finish(): Promise<void> {
    do {
      const joined = this.#joined;
      this.joinNext();
      await this.#joining;
      // After a violation has closed the world, a join fails immediately. Retrying without a pause would block the thread.
      if (this.#waiting.length > 0 && this.#joined === joined) await pause(this.#simulated.host.clock, 1);
    } while (this.#waiting.length > 0);
  }

  async #join(): Promise<void> {
    const [name] = this.#waiting;
    if (name === undefined || !(await this.#simulated.join(name))) return;
    this.#waiting.shift();
    this.#joined += 1;
  }
}
