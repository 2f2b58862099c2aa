import { expect } from 'chai';
import type { Starts } from '../../../../actors/core/program.ts';
import { type Clock, seededRandom } from '../../../../actors/core/world.ts';
import { EventLoop } from '../../../../actors/hosts/simulated/event-loop.ts';
import { VirtualClock } from '../../../../actors/hosts/simulated/virtual-clock.ts';
import { MARKS, MarkedJournal } from '../../../../actors/network/identity/marked-journal.ts';
import type { Addresses, MemberRecord } from '../../../../actors/network/identity/member-record.ts';
import { NodeNetwork } from '../../../../actors/network/node-network.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { policyOf } from '../../../../src/cluster/start-member.ts';
import { SimulatedWires } from '../../../chaos/support/operator/simulated-wires.ts';

/** Long enough for every reconnection. */
const SETTLE_MS = 10_000;

/** Returns a member list. The host `a1` runs node 1. */
const listOf = (hosts: string): Addresses =>
  Object.fromEntries(hosts.split(' ').map((host) => [host.slice(1), `${host}:7400`]));

/** The networks of `eventual` servers in virtual time. Their programs only write once at each start. */
class Servers {
  readonly records = new Map<string, MemberRecord>();
  readonly markers = new Map<string, string>();
  /** What each host's program has received at its last start. */
  readonly starts = new Map<string, Starts>();
  readonly reports: string[] = [];
  /** The step of a start at which the process dies. */
  crashesAt: 'marker' | 'record' | 'program' | undefined;
  readonly #journals = new Map<string, MemoryJournal>();
  readonly #writers = new Map<string, () => void>();
  readonly #clock = new VirtualClock();
  readonly #loop = new EventLoop(this.#clock);
  readonly #random = seededRandom(1);
  readonly #wires = new SimulatedWires(this.#clock, this.#random);
  readonly #running = new Map<string, { readonly network: NodeNetwork; kill(): void }>();

  /** Starts these hosts with a member list, and lets the connections settle. */
  async start(hosts: string, list = hosts, cluster = 'synod'): Promise<void> {
    for (const host of hosts.split(' ')) await this.#open(host, listOf(list), cluster);
    await this.settle();
  }

  /** Starts the last host later than the others. */
  async startStaggered(list: string, delayMs: number): Promise<void> {
    const hosts = list.split(' ');
    for (const host of hosts.slice(0, -1)) await this.#open(host, listOf(list), 'synod');
    await this.settle(delayMs);
    await this.start(hosts.at(-1)!, list);
  }

  async settle(ms = SETTLE_MS): Promise<void> {
    let isSettled = false;
    this.#clock.after(ms, () => {
      isSettled = true;
    });
    await this.#loop.runUntil(() => isSettled, 2 * SETTLE_MS);
  }

  restart(hosts: string, list: string): Promise<void> {
    this.stop(hosts);
    return this.start(hosts, list);
  }

  stop(hosts: string): void {
    for (const host of hosts.split(' ')) this.#running.get(host)!.kill();
  }

  wipe(hosts: string): void {
    this.stop(hosts);
    for (const host of hosts.split(' '))
      for (const files of [this.records, this.markers, this.#journals]) files.delete(host);
  }

  write(host: string): void {
    this.#writers.get(host)!();
  }

  /** Takes a snapshot of a host's disk, and returns a function that stops the host and rolls the disk back. */
  snapshot(host: string): () => void {
    const record = this.records.get(host)!;
    const marker = this.markers.get(host)!;
    const marks = this.#journals.get(host)!.get(MARKS)!;
    return () => {
      this.stop(host);
      this.records.set(host, record);
      this.markers.set(host, marker);
      this.#journals.get(host)!.commit([{ key: MARKS, value: marks }], () => {});
    };
  }

  /** Gives a new host a snapshot of another host's disk. */
  clone(original: string, host: string): void {
    this.records.set(host, this.records.get(original)!);
    this.markers.set(host, this.markers.get(original)!);
    const journal = new MemoryJournal();
    journal.commit([{ key: MARKS, value: this.#journals.get(original)!.get(MARKS)! }], () => {});
    this.#journals.set(host, journal);
  }

  connectedOf(hosts: string): number[] {
    return hosts.split(' ').map((host) => this.#running.get(host)!.network.connected);
  }

  expectConnected(hosts: string): void {
    const connected = this.connectedOf(hosts);
    expect(this.reports).to.deep.equal([]);
    expect(connected).to.deep.equal(connected.map(() => connected.length - 1));
  }

  #open(host: string, addresses: Addresses, cluster: string): Promise<void> {
    let isAlive = true;
    const inProcess = (run: () => void): void => void (isAlive && run());
    const clock: Clock = {
      now: () => this.#clock.now(),
      soon: (run) => this.#clock.soon(() => inProcess(run)),
      after: (ms, run) => this.#clock.after(ms, () => inProcess(run)),
    };
    const transport = this.#wires.transport(inProcess);
    const report = ({ message }: Error): void => void this.reports.push(`${host}: ${message}`);
    const reach = (step: Servers['crashesAt']): void => {
      if (step === this.crashesAt) throw new Error('crashed');
    };
    const store = {
      isVolatile: false,
      read: () => this.records.get(host),
      readEarlierPeers: () => ({}),
      write: (record: MemberRecord) => {
        reach('record');
        this.records.set(host, record);
      },
    };
    const marker = {
      previous: this.markers.get(host),
      replace: () => {
        reach('marker');
        this.markers.set(host, `start ${this.#random.next()}`);
        return this.markers.get(host)!;
      },
    };
    if (!this.#journals.has(host)) this.#journals.set(host, new MemoryJournal());
    const journal = new MarkedJournal(this.#journals.get(host)!, clock, this.records.has(host));
    this.#writers.set(host, () => journal.commit([], () => {}));
    const network: NodeNetwork = new NodeNetwork(
      {
        ...{ cluster, protocol: 'eventual', policy: policyOf('eventual'), joins: false, addresses },
        ...{ name: host.slice(1), listen: `${host}:7400`, transport, store, damage: undefined },
        folder: `folder ${this.#random.next()}`,
        journal,
        marker,
        memory: this.records.has(host) ? 'kept' : 'new',
      },
      { clock, random: this.#random },
      {
        admitted: ({ starts }) => {
          reach('program');
          this.starts.set(host, starts!);
          this.write(host);
          clock.after(1, () => network.serve({}, () => {}));
        },
        failed: report,
        warn: report,
        receive: () => {},
        down: () => {},
      },
    );
    const kill = (): void => {
      isAlive = false;
      transport.kill();
    };
    this.#running.set(host, { network, kill });
    return network.open();
  }
}

describe('the peers of an eventual server', () => {
  let servers: Servers;
  beforeEach(() => {
    servers = new Servers();
  });

  for (const all of ['a0 a1', 'a0 a1 a2']) {
    const peers = all.replace(' a1', '');
    for (const loss of ['was wiped', 'runs on an older copy'])
      for (const areUp of [true, false]) {
        it(`accept it if it ${loss}, and starts while ${peers} ${areUp ? 'run' : 'are down'}`, async () => {
          await servers.start(all);
          const copy = servers.records.get('a1')!;
          servers.stop('a1');
          await servers.start('a1', all);
          servers.wipe('a1');
          if (loss !== 'was wiped') servers.records.set('a1', copy);
          if (!areUp) servers.stop(peers);
          await servers.start('a1', all);
          if (!areUp) await servers.start(peers, all);
          servers.expectConnected(all);
        });

        it(`accept it after further starts if it ${loss}, and ${peers} ${areUp ? 'run' : 'are down'}`, async () => {
          await servers.start(all);
          const rollBack = servers.snapshot('a1');
          await servers.restart('a1', all);
          rollBack();
          if (loss === 'was wiped') servers.wipe('a1');
          else servers.markers.set('a1', 'the id of a copy');
          if (!areUp) servers.stop(peers);
          await servers.start('a1', all);
          const { current } = servers.starts.get('a1')!;
          await servers.restart('a1', all);
          expect(servers.starts.get('a1')!.previous).to.equal(areUp ? current : undefined);
          if (!areUp) await servers.start(peers, all);
          servers.expectConnected(all);
        });
      }
  }

  for (const [what, wiped, list] of [
    ['lists only itself', 'a1', 'a1'],
    ['lists fewer servers', 'a1', 'a1 a2'],
    ['lists a server that they do not know', 'a1', 'a0 a1 a7'],
    ['has moved to another host', 'b1', 'a0 b1 a2'],
    ['has met another wiped server', 'a1 a2', 'a0 a1 a2'],
    ['has moved with another wiped server', 'b1 b2', 'a0 b1 b2'],
  ] as const) {
    it(`accept it if it was wiped, started while they were down, and ${what}`, async () => {
      await servers.start('a0 a1 a2');
      servers.stop('a0 a2');
      servers.wipe(wiped.includes('2') ? 'a1 a2' : 'a1');
      await servers.start(wiped, list);
      const intact = wiped.includes('2') ? 'a0' : 'a0 a2';
      await servers.start(intact, 'a0 a1 a2');
      servers.expectConnected(`${intact} ${wiped}`);
    });
  }

  for (const other of ['b0 b1', 'b1 b2']) {
    it(`reject it if it runs on a folder of the store ${other}`, async () => {
      await servers.start('a0 a1');
      await servers.start(other);
      servers.stop(`a1 ${other}`);
      servers.records.set('a1', servers.records.get('b1')!);
      await servers.start('a1', 'a0 a1');
      expect(servers.connectedOf('a0 a1')).to.deep.equal([0, 0]);
      expect(servers.reports.join()).to.contain('does not belong to the cluster');
    });
  }

  it('reject a server of another store that lists one of them by mistake', async () => {
    await servers.start('a0 a1');
    await servers.start('b0 b1');
    servers.stop('a0 b0 b1');
    await servers.start('b0', 'b0 a1');
    expect(servers.connectedOf('b0 a1')).to.deep.equal([0, 0]);
    expect(servers.reports.join()).to.contain('does not belong to the cluster');
  });

  it('reject it if it has another cluster name', async () => {
    await servers.start('a0', 'a0 a1');
    await servers.start('a1', 'a0 a1', 'other');
    expect(servers.connectedOf('a0 a1')).to.deep.equal([0, 0]);
  });

  for (const isCopy of [true, false])
    for (const isUp of [true, false]) {
      const folder = isCopy ? 'a copy' : 'an empty folder';
      it(`accept only one of two processes, if the second starts on ${folder} while they are ${isUp ? 'up' : 'down'}`, async () => {
        await servers.start('a0 a1');
        if (isCopy) servers.records.set('b1', servers.records.get('a1')!);
        if (!isUp) servers.stop('a0');
        await servers.start('b1', 'a0 b1');
        if (!isUp) await servers.start('a0', 'a0 a1');
        expect(servers.connectedOf('a1 b1')).to.have.members([0, 1]);
        expect(servers.reports.join()).to.contain('is connected to another process that runs node 1');
      });
    }
});

describe('an eventual server whose disk was rolled back with its start marker', () => {
  const ALL = 'a0 a1';
  const THREE = 'a0 a1 a2';
  const STOPPED = /a1: the data folder of node 1 is an older copy.*Empty its data folder/;
  let servers: Servers;

  async function rollBackOver(lost: 'writes' | 'runs' | 'lives'): Promise<void> {
    servers = new Servers();
    await servers.start(ALL);
    const rollBack = servers.snapshot('a1');
    servers.write('a1');
    await servers.restart('a0', ALL);
    if (lost === 'lives') servers.markers.delete('a1');
    if (lost !== 'writes') for (const _ of [1, 2, 3]) await servers.restart('a1', ALL);
    rollBack();
  }

  function expectStopped(): void {
    expect(servers.reports.splice(0).join()).to.match(STOPPED);
    expect(servers.connectedOf('a0')).to.deep.equal([0]);
  }

  for (const lost of ['writes', 'runs', 'lives'] as const) {
    it(`starts as a copy if a running peer remembers later ${lost}`, async () => {
      await rollBackOver(lost);
      await servers.start('a1', ALL);
      expect(servers.starts.get('a1')!.previous).to.equal(undefined);
      servers.expectConnected(ALL);
    });

    it(`starts as a copy while the peer that remembers later ${lost} is down`, async () => {
      await rollBackOver(lost);
      servers.stop('a0');
      await servers.start('a1', ALL);
      expect(servers.starts.get('a1')!.previous).to.equal(undefined);
      await servers.start('a0', ALL);
      servers.expectConnected(ALL);
    });
  }

  it('starts as a copy if only one of its two peers confirms its folder', async () => {
    servers = new Servers();
    await servers.start(THREE);
    servers.stop('a2');
    const rollBack = servers.snapshot('a1');
    await servers.restart('a1', THREE);
    rollBack();
    servers.stop('a0');
    await servers.start('a2 a1', THREE);
    expect(servers.starts.get('a1')!.previous).to.equal(undefined);
    await servers.start('a0', THREE);
    servers.expectConnected(THREE);
  });

  it('starts as a copy if the only peer that remembers later runs was down when the snapshot began its run', async () => {
    servers = new Servers();
    await servers.start(THREE);
    servers.stop('a2');
    await servers.restart('a1', THREE);
    const rollBack = servers.snapshot('a1');
    await servers.start('a2', THREE);
    await servers.restart('a1', THREE);
    rollBack();
    servers.stop('a0');
    await servers.start('a1', THREE);
    expect(servers.starts.get('a1')!.previous).to.equal(undefined);
    servers.expectConnected('a1 a2');
  });

  for (const starts of [['a1 a2'], ['a2', 'a1']])
    it(`starts as a copy if a peer that may have forwarded its later writes was rolled back too: ${starts.join(', then ')}`, async () => {
      servers = new Servers();
      await servers.start(THREE);
      const rollBacks = ['a1', 'a2'].map((host) => servers.snapshot(host));
      // Server a0 learns of the later writes of a2, but not of those of a1.
      servers.stop('a1');
      servers.write('a2');
      await servers.settle();
      for (const rollBack of rollBacks) rollBack();
      for (const hosts of starts) await servers.start(hosts, THREE);
      expect(servers.starts.get('a1')!.previous).to.equal(undefined);
      servers.expectConnected(THREE);
    });

  /** Starts a1 on a snapshot that a2 confirms, because the snapshot predates a1's first meeting with a0. */
  async function rollBackOverNewPeer(list: string): Promise<void> {
    servers = new Servers();
    await servers.start('a1 a2', list);
    servers.stop('a2');
    const rollBack = servers.snapshot('a1');
    servers.write('a1');
    await servers.start('a0', THREE);
    rollBack();
    servers.stop('a0');
    await servers.start('a2 a1', list);
    servers.stop('a2');
  }

  const rollBackUnnoticed = () => rollBackOverNewPeer('a1 a2');

  it('starts as a copy while a listed server is down that the snapshot has never met', async () => {
    await rollBackOverNewPeer(THREE);
    expect(servers.starts.get('a1')!.previous).to.equal(undefined);
  });

  it('starts as a copy if its peer was still connected to the original when it stopped', async () => {
    servers = new Servers();
    await servers.start(ALL);
    servers.clone('a1', 'b1');
    await servers.start('b1', 'a0 b1');
    servers.stop('a0');
    await servers.settle();
    expect(servers.starts.get('b1')!.previous).to.equal(undefined);
  });

  it('stops if it later meets a peer that neither the snapshot nor its list names, and that remembers later writes', async () => {
    await rollBackUnnoticed();
    await servers.start('a0', THREE);
    expectStopped();
  });

  it('does not start again while such a peer runs', async () => {
    await rollBackUnnoticed();
    servers.stop('a1');
    await servers.start('a0', THREE);
    await servers.start('a1', THREE);
    expectStopped();
  });

  it('runs only alone after it has stopped, even without its marker, until it is wiped', async () => {
    await rollBackUnnoticed();
    await servers.start('a0', THREE);
    expectStopped();
    servers.stop('a0');
    servers.markers.delete('a1');
    await servers.restart('a1', THREE);
    expect(servers.reports).to.deep.equal([]);
    await servers.start('a0', THREE);
    expectStopped();
    servers.wipe('a1');
    await servers.start('a1', THREE);
    servers.expectConnected('a0 a1');
  });

  for (const step of ['marker', 'record', 'program'] as const) {
    it(`still starts as a copy after a crash before the ${step} has stored the start`, async () => {
      await rollBackOver('runs');
      const stored = servers.markers.get('a1');
      servers.crashesAt = step;
      await servers.start('a1', ALL);
      expect(servers.reports.splice(0)).to.deep.equal(['a1: crashed']);
      servers.crashesAt = undefined;
      await servers.restart('a1', ALL);
      expect(servers.starts.get('a1')!.previous).not.to.equal(stored);
      servers.expectConnected(ALL);
    });
  }
});

describe('an eventual server that restarts on its own folder', () => {
  const ALL = 'a0 a1 a2';

  /** Returns whether a restart of these hosts keeps the identity of each. */
  async function keepsIdentities(servers: Servers, hosts: string, list = ALL): Promise<boolean[]> {
    await servers.restart(hosts, list);
    return hosts.split(' ').map((host) => servers.starts.get(host)!.previous !== undefined);
  }

  it('keeps its identity if all servers restart together', async () => {
    const servers = new Servers();
    await servers.start(ALL);
    expect(await keepsIdentities(servers, ALL)).to.deep.equal([true, true, true]);
  });

  it('keeps its identity if the last server restarts just within the time that the others wait', async () => {
    const servers = new Servers();
    await servers.start(ALL);
    servers.stop(ALL);
    await servers.startStaggered(ALL, 1900);
    expect([...servers.starts.values()].map(({ previous }) => previous)).not.to.include(undefined);
  });

  it('changes its identity only once for a peer that is gone and no longer listed', async () => {
    const servers = new Servers();
    await servers.start(ALL);
    servers.stop('a2');
    expect(await keepsIdentities(servers, 'a1', 'a0 a1')).to.deep.equal([false]);
    expect(await keepsIdentities(servers, 'a1', 'a0 a1')).to.deep.equal([true]);
  });

  it('keeps its identity if it is the only server', async () => {
    const servers = new Servers();
    await servers.start('a0');
    expect(await keepsIdentities(servers, 'a0', 'a0')).to.deep.equal([true]);
  });
});
