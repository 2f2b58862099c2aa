import { createHash } from 'node:crypto';
import { Node } from '../../../../actors/core/node.ts';
import { loadProgram } from '../../../../actors/core/program.ts';
import { type Clock, pause, type Random } from '../../../../actors/core/world.ts';
import { pack } from '../../../../actors/encoding/codec.ts';
import { locate } from '../../../../actors/hosts/members/locate.ts';
import { MemberHost } from '../../../../actors/hosts/members/member-host.ts';
import { EventLoop } from '../../../../actors/hosts/simulated/event-loop.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { RejoinRequest } from '../../../../actors/network/identity/errors.ts';
import type { Admission } from '../../../../actors/network/identity/local-member.ts';
import { MarkedJournal } from '../../../../actors/network/identity/marked-journal.ts';
import type { MemberRecord } from '../../../../actors/network/identity/member-record.ts';
import type { Roster } from '../../../../actors/network/identity/roster.ts';
import { NodeNetwork } from '../../../../actors/network/node-network.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import type { Memory } from '../../../../actors/storage/memory.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import type { SnapshotChunk } from '../../../../machines/replication/snapshots/snapshot.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { readSnapshot } from '../../../../src/cluster/backup/read-snapshot.ts';
import { restoredRecord, restoredWrites } from '../../../../src/cluster/backup/restore-backup.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { settingsBetweenHosts } from '../../../../src/cluster/network/multi-host-settings.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { initialMembersOf, policyOf } from '../../../../src/cluster/start-member.ts';
import { noQuorumToConnect } from '../../../../src/cluster/start-within.ts';
import { SimulatedWires } from './simulated-wires.ts';
import type { Launch, Report, Site } from './site.ts';

const CLUSTER = 'synod';

export interface Folder {
  readonly id: string;
  journal: MemoryDisk;
  store: MemoryDisk;
  record: MemberRecord | undefined;
  hasRun: boolean;
  isLost: boolean;
}

export interface SimulatedBackup {
  readonly pieces: readonly SnapshotChunk[];
  readonly source: Roster | undefined;
}

class SimulatedCluster extends Cluster {
  /** Reads a backup into memory, where `backUp` would write it to a file. */
  async readBackup(): Promise<SimulatedBackup> {
    const pieces: SnapshotChunk[] = [];
    for await (const piece of readSnapshot(this.gateway, String((await this.status()).leader)))
      pieces.push(piece);
    return { pieces, source: this.host.roster };
  }
}

/**
 * A site in virtual time. Its hosts run the real handshake, admission, protocol and client code over
 * simulated sockets and disks.
 */
export class SimulatedSite implements Site<Folder, SimulatedBackup> {
  readonly protocol: ProtocolName;
  readonly reports: Report[] = [];
  /** The additional time that a flush takes on a host, in milliseconds. */
  readonly slowDisks = new Map<string, number>();
  readonly #clock = new VirtualClock();
  readonly #loop = new EventLoop(this.#clock);
  readonly #random: Random;
  readonly #wires: SimulatedWires;
  readonly #clientClock: Clock;
  readonly #folders = new Map<string, Folder>();
  readonly #kills = new Map<string, () => void>();
  #names = 0;

  constructor(protocol: ProtocolName, seed: number) {
    this.protocol = protocol;
    this.#random = derivedRandom(seed, 'site');
    this.#wires = new SimulatedWires(this.#clock, derivedRandom(seed, 'wires'));
    this.#clientClock = this.#clockOf((run) => this.#inClient(run));
  }

  /** Advances virtual time until `work` settles. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    let isDone = false;
    const result = work().finally(() => {
      isDone = true;
    });
    result.catch(() => {});
    // The loop drains promise jobs with `process.nextTick`, which runs after them only if it is called from a
    // promise job.
    await Promise.resolve();
    await this.#loop.runUntil(() => isDone, 3_600_000);
    return result;
  }

  async newHost(): Promise<string> {
    return `host${this.#names++}:7400`;
  }

  start(host: string, launch: Launch): void {
    const { protocol } = this;
    const { node: name, list, joins = false } = launch;
    const folder = this.#folders.get(host) ?? this.#newFolder(host);
    let isAlive = true;
    const inProcess = (run: () => void): void => void (isAlive && run());
    const clock = this.#clockOf(inProcess);
    const random = derivedRandom(this.#random.integer(0, 2 ** 31 - 1), host);
    const flush = (run: () => void): void =>
      void clock.after(0.2 + random.next() * 2 + (this.slowDisks.get(host) ?? 0), run);
    const disks = [folder.journal, folder.store].map((disk) => new MemoryJournal({ disk, flush }));
    const memory: Memory =
      folder.journal.size > 0 ? 'kept' : folder.isLost ? 'lost' : folder.hasRun ? 'kept' : 'new';
    const journal = new MarkedJournal(disks[0]!, clock, memory === 'kept');
    const store = disks[1]!;
    const transport = this.#wires.transport(inProcess);
    const warn = (error: Error): void => {
      this.reports.push({ host, code: isSynodError(error) ? error.code : undefined, message: error.message });
    };
    const kill = (): void => {
      isAlive = false;
      node.halt();
      for (const disk of disks) disk.crash();
      transport.kill();
      this.#kills.delete(host);
    };
    let isAdmitted = false;
    let isRunning = false;
    // Handles a failure the way the thread host and the restarter do.
    const failed = (error: unknown): void => {
      kill();
      const isRejoin = isSynodError(error) && error.code === RejoinRequest.CODE;
      if (isRejoin)
        Object.assign(folder, { journal: new MemoryDisk(), store: new MemoryDisk(), isLost: true });
      warn(error as Error);
      if (isRejoin || (isAdmitted && isSynodError(error) && error.code === 'SYNOD_OLD_COPY'))
        this.start(host, launch);
    };
    const node = new Node(name, {
      ...{ clock, random, journal, store, failed, warn, inspect: undefined },
      requestTurn: (turn) => void clock.after(0, turn),
      send: (to, frame) => void (isAlive && network.send(to, frame)),
    });
    const load = async (admission: Admission): Promise<void> => {
      const nodes = initialMembersOf(Object.keys(list), { node: Number(name), members: list, joins });
      const applications = [{ name: kv.name, module: kv.module }];
      const reference = PROTOCOLS[protocol].program({
        nodes,
        applications,
        settings: settingsBetweenHosts(protocol, {}),
      });
      const context = { ...admission, node: name, nodes: [name], journal, store, random, clock };
      const program = await loadProgram(reference, context);
      node.load(program);
      clock.after(random.next() * 200, () => {
        folder.hasRun = true;
        try {
          network.serve(program, () => {
            node.begin();
            isRunning = true;
          });
        } catch (error) {
          failed(error);
        }
      });
    };
    const records = {
      isVolatile: false,
      read: () => folder.record,
      readEarlierPeers: () => ({}),
      write: (record: MemberRecord) => void Object.assign(folder, { record }),
    };
    const settings = {
      cluster: CLUSTER,
      protocol,
      policy: policyOf(protocol),
      joins,
      listen: host,
      addresses: list,
    };
    const own = { name, folder: folder.id, store: records, journal, memory, damage: undefined, transport };
    const network: NodeNetwork = new NodeNetwork(
      { ...settings, ...own },
      { clock, random },
      {
        admitted: (admission) => {
          isAdmitted = true;
          void this.#loop.load(() => load(admission).catch(failed));
        },
        failed,
        receive: (frame, from) => void (isRunning && node.receive(frame, from)),
        down: (peer) => void (isRunning && node.notePeerDown(peer)),
        warn,
      },
    );
    this.#kills.set(host, kill);
    clock.after(random.next() * 100, () => void this.#loop.load(() => network.open()));
  }

  async stop(host: string): Promise<void> {
    this.#kills.get(host)?.();
  }

  isRunning(host: string): boolean {
    return this.#kills.has(host);
  }

  /** Returns what the host's `member.json` would contain. */
  recordOf(host: string): MemberRecord | undefined {
    return this.#folders.get(host)?.record;
  }

  copy(host: string): Folder {
    return copyOf(this.#folders.get(host) ?? this.#newFolder(host));
  }

  putBack(host: string, copy: Folder | undefined): void {
    if (copy === undefined) this.#folders.delete(host);
    else this.#folders.set(host, copyOf(copy));
  }

  backUp(cluster: Cluster): Promise<SimulatedBackup> {
    return (cluster as SimulatedCluster).readBackup();
  }

  async restore(host: string, backup: SimulatedBackup, { list }: Launch): Promise<void> {
    const folder = this.#newFolder(host);
    const position = backup.pieces[0]!.index;
    const { anchor, journal } = PROTOCOLS[this.protocol].beginAfter(position, Object.keys(list));
    for await (const writes of restoredWrites(structuredClone(backup.pieces), position, anchor))
      writeAll(folder.store, writes);
    writeAll(folder.journal, journal);
    folder.record = restoredRecord(this.protocol, Object.keys(list), this.digestOf(backup), backup.source);
    folder.hasRun = true;
  }

  digestOf(backup: SimulatedBackup): string {
    return createHash('sha256').update(pack(backup)).digest('hex');
  }

  async connect(
    addresses: readonly string[],
    timeoutMs: number,
    warn: (warning: Error) => void,
  ): Promise<Cluster> {
    const world = { clock: this.#clientClock, random: this.#random };
    const clients = `clients:${this.#names++}`;
    const openTransport = () => this.#wires.transport((run) => this.#inClient(run));
    const search = {
      cluster: CLUSTER,
      addresses,
      clients,
      timeoutMs,
      warn,
      check: () => {},
      needsQuorum: () => true,
    };
    const { found } = await locate({ ...search, transport: openTransport() }, world);
    if (found === undefined) throw noQuorumToConnect(timeoutMs, undefined);
    const location = {
      cluster: CLUSTER,
      addresses: found.addresses,
      located: found.standing,
      followsRestore: true,
    };
    const host = new MemberHost({ ...location, clients, world, openTransport, threads: undefined });
    const cluster = new SimulatedCluster(this.protocol, host, { onWarning: warn });
    const cancel = world.clock.after(timeoutMs, () => void cluster[Symbol.asyncDispose]());
    await cluster.start().finally(cancel);
    return cluster;
  }

  now(): number {
    return this.#clock.now();
  }

  pause(ms: number): Promise<void> {
    return pause(this.#clientClock, ms);
  }

  #inClient(run: () => void): void {
    this.#loop.reachClients();
    run();
  }

  #clockOf(inProcess: (run: () => void) => void): Clock {
    const clock = this.#clock;
    return {
      now: () => clock.now(),
      soon: (run) => clock.soon(() => inProcess(run)),
      after: (ms, run) => clock.after(ms, () => inProcess(run)),
    };
  }

  #newFolder(host: string): Folder {
    const disks = { journal: new MemoryDisk(), store: new MemoryDisk() };
    const folder = {
      id: `folder ${this.#names++}`,
      ...disks,
      record: undefined,
      hasRun: false,
      isLost: false,
    };
    this.#folders.set(host, folder);
    return folder;
  }
}

function copyOf(folder: Folder): Folder {
  const [journal, store] = [folder.journal, folder.store].map((disk) => {
    const copy = new MemoryDisk();
    writeAll(
      copy,
      Array.from(disk.records.from(''), ({ key, value }) => ({ key, value })),
    );
    return copy;
  });
  return { ...folder, journal: journal!, store: store! };
}

function writeAll(disk: MemoryDisk, writes: readonly JournalWrite[]): void {
  for (const write of writes) disk.write(write);
}
