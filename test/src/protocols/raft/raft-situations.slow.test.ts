import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import type { TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import type { RaftSettings } from '../../../../machines/raft/settings.ts';
import { raftLog } from '../../../../src/protocols/raft/simulation.ts';
import { WatchedCluster } from '../../../../src/protocols/replicated-log/watched-cluster.ts';
import { seeds } from '../../../seeds.ts';
import { others, part, type RaftScene, raftOf, Writer } from '../../tools/simulation/support/raft-scene.ts';

// These tests also check every invariant of a simulated cluster (see invariants.ts).

/** Longer than any election. A leader without a majority has stepped down after this time. */
const LONG_MS = 1000;

/** Limits so small that snapshots are frequent. */
const SMALL: Partial<RaftSettings> = {
  slotBytesMax: 200,
  logKeptBytes: 500,
  catchUpBytesMax: 400,
  writeBehindMs: 10,
  snapshotIdleMs: 200,
};

/** Counts messages between nodes, by type. */
class MessageCount {
  readonly #counts = new Map<string, number>();

  readonly trace = (record: TraceRecord): void => {
    if (record.event !== 'deliver' || record.from === 'clients' || record.to === 'clients') return;
    for (const type of record.messages) this.#counts.set(type, this.of(type) + 1);
  };

  of(type: string): number {
    return this.#counts.get(type) ?? 0;
  }

  reset(): void {
    this.#counts.clear();
  }
}

async function leaderAmong(scene: RaftScene, nodes: readonly number[]): Promise<number> {
  const untilMs = scene.simulated.host.clock.now() + LONG_MS;
  while (scene.simulated.host.clock.now() < untilMs) {
    await scene.simulated.run(10);
    const { leader } = await scene.simulated.runWhile(scene.simulated.cluster.status(), 1000);
    if (leader !== undefined && nodes.includes(leader)) return leader;
  }
  throw new Error(`none of the nodes ${nodes} became leader`);
}

describe('Raft leader election', () => {
  it('elects one leader at startup and keeps it', async () => {
    for (const nodes of [1, 2, 3, 5, 7]) {
      await using scene = await raftOf({ nodes });
      await scene.simulated.run(LONG_MS);
      expect(scene.roles.leaderships, `${nodes} nodes`).to.deep.equal([{ number: 1, leader: '0' }]);
    }
  });

  it('elects a leader when the preferred first leader never starts', async () => {
    for (const seed of seeds(10)) {
      const roles = raftLog.roles();
      await using simulated = new WatchedCluster({
        protocol: raftLog,
        seed,
        nodes: 3,
        instruments: [roles.instrument],
      });
      await simulated.host.start(['1', '2']);
      await simulated.run(3 * LONG_MS);
      expect(roles.leaderships, `seed ${seed}`).to.have.length(1);
    }
  });

  it('replaces an isolated leader, and elects no leader without a majority', async () => {
    for (const seed of seeds(10)) {
      await using scene = await raftOf({ seed });
      const { simulated, roles } = scene;
      await scene.isolate(0, true);
      const second = await leaderAmong(scene, [1, 2]);
      await scene.isolate(0, false);
      await simulated.run(LONG_MS);
      expect(roles.leaderships, `seed ${seed}: after the first leader reconnects`).to.have.length(2);

      await part(scene, [second], others(scene, second));
      await part(scene, [0], others(scene, 0, second));
      await simulated.run(LONG_MS);
      const { leader } = await simulated.runWhile(simulated.cluster.status(), 1000);
      expect(leader, `seed ${seed}: no majority`).to.equal(undefined);
      expect(roles.leaderships).to.have.length(2);

      for (const node of simulated.cluster.nodes) await scene.isolate(node, false);
      await leaderAmong(scene, simulated.cluster.nodes);
      await scene.put('key');
    }
  });

  it('elects at most one leader per term during repeated partitions', async () => {
    await using scene = await raftOf({ seed: 3, nodes: 7 });
    const random = seededRandom(7);
    for (let round = 0; round < 20; round++) {
      const away = new Set<number>();
      while (away.size < 3) away.add(random.integer(0, 6));
      for (const node of away) await scene.isolate(node, true);
      await leaderAmong(scene, others(scene, ...away));
      for (const node of away) await scene.isolate(node, false);
      await leaderAmong(scene, scene.simulated.cluster.nodes);
    }
    const terms = scene.roles.leaderships.map(({ number }) => number);
    expect(terms).to.deep.equal([...new Set(terms)].sort((a, b) => a - b));
  });
});

describe('Raft log replication', () => {
  it('commits while a follower is isolated, and the follower catches up afterwards', async () => {
    await using scene = await raftOf({});
    const writer = new Writer(scene);
    await scene.isolate(2, true);
    writer.write(20);
    await writer.done(500);
    await scene.isolate(2, false);
    expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 3 }, () => writer.expected));
    expect(scene.roles.leaderships).to.have.length(1);
  });

  it('commits nothing without a majority, and resumes when the partition heals', async () => {
    await using scene = await raftOf({ nodes: 5 });
    const { simulated } = scene;
    const writer = new Writer(scene);
    writer.write();
    await writer.done();
    const decided = simulated.invariants.decided;
    await part(scene, [0, 1], [2, 3, 4]);
    await part(scene, [2], [3, 4]);
    await part(scene, [3], [4]);
    writer.write(5);
    await simulated.run(3 * LONG_MS);
    expect(simulated.invariants.decided).to.equal(decided);
    for (const node of simulated.cluster.nodes) await scene.isolate(node, false);
    await writer.done();
    expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 5 }, () => writer.expected));
  });

  it('commits concurrent commands of several clients in the order of each client', async () => {
    await using scene = await raftOf({});
    const { simulated } = scene;
    const clients = [scene.client];
    for (let more = 0; more < 4; more++) {
      clients.push(await simulated.runWhile(simulated.cluster.client(), 1000));
    }
    const writers = clients.map((client) => new Writer({ ...scene, client }));
    for (let turn = 0; turn < 20; turn++) for (const writer of writers) writer.write();
    for (const writer of writers) await writer.done(1000);
    const [entriesOfFirstNode = []] = await writers[0]!.onEveryNode();
    expect(entriesOfFirstNode).to.have.length(100);
    clients.forEach(({ name }, index) => {
      expect(entriesOfFirstNode.filter(([author]) => author === name)).to.deep.equal(
        writers[index]!.expected,
      );
    });
  });

  it('overwrites the entries that a leader appended while it was isolated', async () => {
    for (const seed of seeds(10)) {
      await using scene = await raftOf({ seed });
      const { simulated, roles } = scene;
      const writer = new Writer(scene);
      writer.write();
      await writer.done();
      // The leader loses both followers, but clients still reach it.
      await scene.isolate(0, true);
      writer.write(5);
      await simulated.run(20);
      expect(roles.servers.get('0')!.log.entries.length).to.be.above(roles.servers.get('0')!.log.commitIndex);
      const second = await leaderAmong(scene, [1, 2]);
      writer.write(5);
      await writer.done();
      // The first leader reconnects, and the second is isolated with uncommitted entries of its own.
      await part(scene, [second], others(scene, second));
      writer.write(5);
      await simulated.run(20);
      await part(scene, [0], others(scene, 0, second), false);
      await leaderAmong(scene, others(scene, second));
      await writer.done();
      await scene.isolate(second, false);
      expect(await writer.onEveryNode(), `seed ${seed}`).to.deep.equal(
        Array.from({ length: 3 }, () => writer.expected),
      );
    }
  });

  it('backtracks over many conflicting entries in a few round trips', async () => {
    const count = new MessageCount();
    await using scene = await raftOf({ nodes: 5, settings: { slotBytesMax: 1 }, trace: count.trace });
    const { simulated } = scene;
    const writer = new Writer(scene);
    writer.write();
    await writer.done();
    // The leader keeps only one follower, so their new entries cannot commit.
    await part(scene, [0, 1], [2, 3, 4]);
    for (let turn = 0; turn < 60; turn++) {
      writer.write();
      await simulated.run(1);
    }
    const lost = scene.roles.servers.get('1')!.log.entries.length;
    expect(lost).to.be.above(40);
    const second = await leaderAmong(scene, [2, 3, 4]);
    await writer.done();
    for (let turn = 0; turn < 60; turn++) {
      writer.write();
      await writer.done();
    }
    // The next leader does not know where any follower's log matches its own, so it probes from the end.
    for (const node of [0, 1, second]) await simulated.cluster.crash(node);
    await part(scene, [0, 1], [2, 3, 4], false);
    count.reset();
    for (const node of [0, 1]) await simulated.runWhile(simulated.cluster.restart(node), 1000);
    await leaderAmong(scene, [2, 3, 4]);
    await simulated.runWhile(simulated.cluster.restart(second), 1000);
    expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 5 }, () => writer.expected));
    expect(count.of('mismatched')).to.be.within(2, 8);
  });
});

describe('Raft message counts', () => {
  it('stay at one AppendEntries and one acknowledgement per command and follower', async () => {
    const count = new MessageCount();
    await using scene = await raftOf({ trace: count.trace });
    await scene.put('first');
    await scene.simulated.run(100);
    count.reset();
    const COMMANDS = 50;
    for (let turn = 0; turn < COMMANDS; turn++) await scene.put(`key-${turn}`);
    await scene.simulated.run(10);
    for (const type of ['appendEntries', 'appended']) {
      expect(count.of(type), type).to.equal(2 * COMMANDS);
    }
    // The commit index is repeated with heartbeats until the follower has received it.
    expect(count.of('commit')).to.be.at.most(2 * COMMANDS + count.of('heartbeat'));
    for (const type of ['probe', 'mismatched', 'requestVote', 'preVote', 'sendSnapshot', 'fetch']) {
      expect(count.of(type), type).to.equal(0);
    }
  });

  it('stay low for concurrent commands, which are batched', async () => {
    const count = new MessageCount();
    await using scene = await raftOf({ trace: count.trace });
    const writer = new Writer(scene);
    await scene.simulated.run(100);
    count.reset();
    writer.write(500);
    await writer.done(100);
    expect(count.of('appendEntries')).to.be.at.most(10);
  });

  it('include only heartbeats while the cluster is idle', async () => {
    const count = new MessageCount();
    await using scene = await raftOf({ trace: count.trace });
    await scene.put('key');
    await scene.simulated.run(200);
    count.reset();
    await scene.simulated.run(1500);
    const beats = 2 * 100;
    expect(count.of('heartbeat')).to.be.within(beats - 4, beats + 4);
    expect(count.of('heartbeatReply')).to.be.within(beats - 4, beats + 4);
    for (const type of ['appendEntries', 'appended', 'probe', 'commit', 'preVote', 'snapshotOffer']) {
      expect(count.of(type), type).to.equal(0);
    }
  });
});

describe('Raft durability', () => {
  /** Restart patterns. A test applies its pattern after each batch of writes. */
  const RESTARTS: Readonly<Record<string, (scene: RaftScene, turn: number) => Promise<void>>> = {
    'each server in turn': async (scene) => {
      for (const node of scene.simulated.cluster.nodes) await bounce(scene, [node], 300);
    },
    'all servers together': (scene) => bounce(scene, scene.simulated.cluster.nodes, 50),
    'only the leader': async (scene) =>
      bounce(scene, [await leaderAmong(scene, scene.simulated.cluster.nodes)], 10),
    'a different majority each time': (scene, turn) => bounce(scene, [turn % 3, (turn + 1) % 3], 300),
    'all servers in the reverse order of their crashes': async (scene, turn) => {
      const nodes = scene.simulated.cluster.nodes.map((node) => (node + turn) % 3);
      for (const node of nodes) await scene.simulated.cluster.crash(node);
      for (const node of nodes.reverse()) await start(scene, node);
    },
  };

  async function start({ simulated }: RaftScene, node: number): Promise<void> {
    await simulated.runWhile(simulated.cluster.restart(node), 1000);
  }

  async function bounce(scene: RaftScene, nodes: readonly number[], awayMs: number): Promise<void> {
    for (const node of nodes) await scene.simulated.cluster.crash(node);
    await scene.simulated.run(awayMs);
    for (const node of nodes) await start(scene, node);
  }

  for (const [what, restart] of Object.entries(RESTARTS)) {
    it(`keeps acknowledged writes across restarts of ${what}`, async () => {
      for (const settings of [{}, SMALL]) {
        await using scene = await raftOf({ settings, disk: { keptUnflushedProbability: 0.5 } });
        const writer = new Writer(scene);
        for (let turn = 0; turn < 6; turn++) {
          writer.write(5);
          if (turn % 2 === 0) await writer.done();
          await restart(scene, turn);
        }
        await writer.done();
        expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 3 }, () => writer.expected));
      }
    });
  }

  for (const [network, lossProbability] of [
    ['a reliable network', 0],
    ['a network that drops, duplicates and reorders messages', 0.1],
  ] as const) {
    // Figure 8 of the Raft paper: an entry of an older term can be on a majority without being committed.
    it(`keeps acknowledged writes when successive leaders crash soon after appending, over ${network}`, async () => {
      for (const seed of seeds(5)) {
        const chaos = {
          lossProbability,
          duplicateProbability: lossProbability,
          reorderProbability: lossProbability,
        };
        await using scene = await raftOf({ seed, nodes: 5, settings: { uncommittedMax: 8 } });
        const { simulated } = scene;
        const { cluster } = simulated;
        const random = seededRandom(seed);
        const writer = new Writer(scene);
        simulated.host.changeNetwork(chaos);
        for (let turn = 0; turn < 60; turn++) {
          writer.write();
          // Occasionally give the leader enough time to replicate its entries.
          await simulated.run(random.next() < 0.1 ? random.next() * 300 : random.next() * 4);
          const { leader } = await simulated.runWhile(cluster.status(), 1000);
          if (leader !== undefined && random.next() < 0.7) await cluster.crash(leader);
          const down = cluster.nodes.filter((node) => !cluster.isUp(node));
          if (down.length > 2) await start(scene, down[random.integer(0, down.length - 1)]!);
          if (down.length > 2) await simulated.run(random.next() * 200);
        }
        simulated.host.changeNetwork({ lossProbability: 0, duplicateProbability: 0, reorderProbability: 0 });
        for (const node of cluster.nodes) if (!cluster.isUp(node)) await start(scene, node);
        await writer.done(8000);
        expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 5 }, () => writer.expected));
      }
    });

    it(`keeps acknowledged writes under constant crashes and partitions, over ${network}`, async () => {
      for (const seed of seeds(5)) {
        await using scene = await raftOf({ seed, nodes: 5, settings: SMALL });
        const { simulated } = scene;
        const { cluster } = simulated;
        const random = seededRandom(seed);
        const writer = new Writer(scene);
        simulated.host.changeNetwork({ lossProbability, duplicateProbability: lossProbability });
        for (let turn = 0; turn < 40; turn++) {
          writer.write(random.integer(1, 4));
          const node = random.integer(0, 4);
          if (random.next() < 0.3) await cluster.crash(node);
          if (random.next() < 0.3) await scene.isolate(node, random.next() < 0.6);
          if (random.next() < 0.5) await start(scene, random.integer(0, 4));
          await simulated.run(random.next() * 120);
        }
        simulated.host.changeNetwork({ lossProbability: 0, duplicateProbability: 0 });
        for (const node of cluster.nodes) {
          await start(scene, node);
          await scene.isolate(node, false);
        }
        await writer.done(8000);
        expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 5 }, () => writer.expected));
      }
    });

    it(`restores a lagging server from snapshots despite crashes, over ${network}`, async () => {
      for (const seed of seeds(5)) {
        await using scene = await raftOf({ seed, settings: SMALL });
        const { simulated, roles } = scene;
        const { cluster } = simulated;
        const random = seededRandom(seed);
        const writer = new Writer(scene);
        for (let round = 0; round < 6; round++) {
          const away = random.integer(0, 2);
          await scene.isolate(away, true);
          writer.write(40);
          await writer.done(3000);
          await simulated.run(100);
          simulated.host.changeNetwork({ lossProbability, duplicateProbability: lossProbability });
          await scene.isolate(away, false);
          // The receiver or the sender may crash during the transfer.
          if (round % 3 === 1) await bounce(scene, [away], random.next() * 40);
          if (round % 3 === 2)
            await bounce(scene, [await leaderAmong(scene, cluster.nodes)], random.next() * 40);
          await simulated.run(random.next() * 60);
          if (round % 3 === 1) await bounce(scene, [away], random.next() * 40);
          await scene.settle(5000);
          simulated.host.changeNetwork({ lossProbability: 0, duplicateProbability: 0 });
        }
        expect(roles.snapshots.length, `seed ${seed}`).to.be.at.least(3);
        expect(await writer.onEveryNode()).to.deep.equal(Array.from({ length: 3 }, () => writer.expected));
      }
    });
  }
});
