import { expect } from 'chai';
import { stateOf } from '../../../../src/cluster/metrics/node-state.ts';
import { createSimulatedCluster } from '../../../../src/simulation.ts';
import { printStatus, statusOf } from '../../../../src/tools/shell/status.ts';
import type { SimulatedEventualClusterOptions } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../../drive.ts';
import { codeOf } from '../../../errors.ts';
import { seeds } from '../../../seeds.ts';

const LIMIT_MS = 60_000;

/** Starts a simulated cluster. `until` runs the simulation until a promise settles. */
async function simulated(options: Partial<SimulatedEventualClusterOptions> = {}) {
  const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 3, seed: 1, ...options });
  const drive = driverOf(world, LIMIT_MS);
  await drive(cluster.start());
  const client = (node: number) => cluster.client({ node });
  const shown = (node: number) => drive(entriesOf(cluster.entries(node)));
  return { cluster, world, drive, client, shown };
}

async function entriesOf<Entry>(entries: AsyncIterable<Entry>): Promise<Entry[]> {
  const all: Entry[] = [];
  for await (const entry of entries) all.push(entry);
  return all;
}

describe('EventualCluster', () => {
  it('sends large writes and responses only once over a slow link to a client', async () => {
    const { cluster, world, drive, client } = await simulated({ nodes: 1 });
    const anna = await client(0);
    const [value, bytesPerMs] = [new Uint8Array(500_000), 200];
    world.throttle('clients', '0', bytesPerMs);
    world.throttle('0', 'clients', bytesPerMs);
    const startMs = world.clock.now();
    for (let round = 0; round < 3; round++) await drive(anna.put('large', value));
    for (let round = 0; round < 3; round++) await drive(anna.get('large'));
    expect(world.clock.now() - startMs).to.be.below((6.5 * value.length) / bytesPerMs);
    await drive(cluster.close());
  });

  it('repeats large writes and reads that are lost', async () => {
    const { cluster, world, drive, client } = await simulated({ nodes: 1 });
    const anna = await client(0);
    const value = 'x'.repeat(10_000);
    await drive(anna.put('first', 1));
    for (const call of [() => anna.put('large', value), () => anna.get('large')]) {
      await drive(world.link('clients', '0', false));
      const result = call();
      await world.run(world.clock.now() + 1000);
      await drive(world.link('clients', '0', true));
      expect(await drive<unknown>(result)).to.be.oneOf([undefined, value]);
    }
    expect(await drive(anna.get('large'))).to.equal(value);
    await drive(cluster.close());
  });

  it('replicates puts and deletes to all servers by the time it has stabilized', async () => {
    const { cluster, drive, client, shown } = await simulated();
    const [anna, bob] = [await client(0), await client(2)];
    await drive(Promise.all([anna.put('colour', 'blue'), bob.put('size', { width: 3 }), bob.delete('none')]));
    await drive(cluster.stabilize());
    const all = [
      ['colour', 'blue'],
      ['size', { width: 3 }],
    ];
    for (const node of cluster.nodes) expect(await shown(node)).to.deep.equal(all);
    expect(await drive(bob.get('colour'))).to.equal('blue');
    expect(await drive(anna.get('none'))).to.equal(undefined);
    await drive(anna.delete('size'));
    await drive(cluster.stabilize());
    expect(await shown(1)).to.deep.equal([all[0]]);
  });

  it('accepts new servers with arbitrary ids and sends them the existing data', async () => {
    const { cluster, drive, client, shown } = await simulated({ nodes: [7] });
    await drive((await client(7)).put('k', 'v'));
    await drive(cluster.join(4_000_000_000));
    await drive(cluster.join(0));
    expect(cluster.nodes).to.have.members([7, 4_000_000_000, 0]);
    await drive(cluster.stabilize());
    for (const node of cluster.nodes) expect(await shown(node)).to.deep.equal([['k', 'v']]);
    const { nodes } = await drive(cluster.status());
    expect(
      nodes.map(({ up, keys, unacknowledged, isQuiet }) => [up, keys, unacknowledged, isQuiet]),
    ).to.deep.equal(Array(3).fill([true, 1, 0, true]));
  });

  it('counts the remaining tombstones in the status, in its table and for the metrics', async () => {
    const { cluster, world, drive, client } = await simulated();
    const tombstones = async () => (await drive(cluster.status())).nodes.map((node) => node.tombstones);
    const anna = await client(0);
    await drive(Promise.all([anna.put('a', 1), anna.put('b', 2)]));
    await drive(cluster.stabilize());
    await drive(cluster.crash(2));
    await drive(cluster.disconnect(0, 1));
    await drive(Promise.all([anna.delete('a'), anna.delete('b')]));
    expect(await tombstones()).to.deep.equal([2, 0, undefined]);
    expect(await drive(stateOf(cluster, 0))).to.include({ tombstones: 2 });
    const lines: string[] = [];
    printStatus(await drive(statusOf(cluster)), (line) => lines.push(line), false);
    const lastCells = lines
      .filter((line) => line.startsWith('│'))
      .map((line) => line.split('│').at(-2)?.trim());
    expect(lastCells).to.deep.equal(['tombstones', '2', '0', '']);

    await drive(cluster.join(2));
    await drive(cluster.connect(0, 1));
    await drive(cluster.stabilize());
    await world.run(world.clock.now() + 10_000);
    expect(await tombstones()).to.deep.equal([0, 0, 0]);
  });

  it('rejects an invalid server id, and a client for an unknown server', async () => {
    const { cluster, drive } = await simulated();
    for (const id of [-1, 1.5, 2 ** 32]) expect(await codeOf(cluster.join(id))).to.equal('SYNOD_BAD_OPTION');
    expect(() => createSimulatedCluster({ protocol: 'eventual', nodes: [1, 1], seed: 1 })).to.throw(
      /without duplicates/,
    );
    expect(await codeOf(cluster.client({ node: 9 }))).to.equal('SYNOD_NO_SUCH_NODE');
    const client = await cluster.client({ node: 0 });
    expect(await codeOf(client.moveTo(9))).to.equal('SYNOD_NO_SUCH_NODE');
    expect(await drive(client.get('k'))).to.equal(undefined);
  });

  it("accepts a new server's first write immediately, even if its links are cut as it joins", async () => {
    for (const seed of seeds(30)) {
      const { cluster, world, drive, client } = await simulated({ nodes: 4, seed });
      await drive((await client(0)).put('k', 'v'));
      await world.run(world.clock.now() + 1000);
      await drive(cluster.join(4));
      const joinedMs = world.clock.now();
      for (const other of [0, 1, 2]) await drive(cluster.disconnect(4, other));
      await drive((await client(4)).put('l', 'w'));
      expect(world.clock.now() - joinedMs, `seed ${seed}`).to.be.below(20);
      await cluster[Symbol.asyncDispose]();
    }
  });

  it('keeps acknowledged writes after all servers crash and rejoin', async () => {
    const { cluster, drive, client, shown } = await simulated();
    const clients = await Promise.all(cluster.nodes.map(client));
    await drive(Promise.all(clients.map((one, number) => one.put(`k${number}`, 'v'))));
    await drive(Promise.all(cluster.nodes.map((node) => cluster.crash(node))));
    expect(await codeOf(drive(clients[0]!.put('k', 'v')))).to.equal('SYNOD_UNREACHABLE');
    expect(await codeOf(drive(entriesOf(cluster.entries(0))))).to.equal('SYNOD_UNREACHABLE');
    for (const node of cluster.nodes) await drive(cluster.join(node));
    await drive(cluster.stabilize());
    for (const node of cluster.nodes) expect(await shown(node)).to.have.length(3);
    await drive(clients[0]!.put('k0', 'w'));
    expect(await drive(clients[0]!.get('k0'))).to.equal('w');
  });

  it("fails reads with SYNOD_DEPENDENCY until the server has the client's earlier writes", async () => {
    const { cluster, drive, client } = await simulated();
    const anna = await client(0);
    await drive(Promise.all([cluster.disconnect(0, 1), cluster.disconnect(0, 2)]));
    await drive(anna.put('k', 'v'));
    await drive(anna.moveTo(1));
    expect(await codeOf(drive(anna.get('another')))).to.equal('SYNOD_DEPENDENCY');
    await drive(anna.put('k', 'w'));
    await drive(cluster.stabilize());
    expect(await codeOf(drive(anna.get('k')))).to.equal('SYNOD_DEPENDENCY');
    await drive(cluster.connect(0, 2));
    await drive(cluster.stabilize());
    expect(await drive(anna.get('k'))).to.equal('w');
  });

  it("does not delay a server's other clients when one client moves to an unresponsive server and writes at once", async () => {
    const { cluster, world, drive, client } = await simulated({ nodes: 2 });
    const [anna, bob] = [await client(0), await client(0)];
    await drive(bob.put('k', 1));
    await drive(cluster.disconnect('clients', 1));
    const startMs = world.clock.now();
    const [moved, before, away, after] = [anna.moveTo(1), bob.put('k', 2), anna.put('l', 1), bob.put('k', 3)];
    const ofAnna = Promise.all([moved, away]);
    await drive(Promise.all([before, after]));
    expect(await drive(bob.get('k'))).to.equal(3);
    expect(world.clock.now() - startMs).to.be.below(100);
    await drive(cluster.connect('clients', 1));
    await drive(ofAnna);
    expect(await drive(anna.get('l'))).to.equal(1);
  });

  it('stabilizes each side of a partition, and times out if servers have not converged', async () => {
    const { cluster, drive, client, shown } = await simulated({ nodes: 5 });
    for (const [a, b] of [0, 1].flatMap((a) => [2, 3, 4].map((b) => [a, b] as const)))
      await cluster.disconnect(a, b);
    await drive(Promise.all([(await client(0)).put('k', 'left'), (await client(4)).put('k', 'right')]));
    await drive(cluster.stabilize(), 5000);
    expect(await shown(1)).to.deep.equal([['k', 'left']]);
    expect(await shown(2)).to.deep.equal([['k', 'right']]);
    expect((await drive(cluster.status())).cut).to.have.length(6);
    await cluster.connect(1, 2);
    await drive(cluster.stabilize(), 5000);
    for (const node of cluster.nodes) expect(await shown(node)).to.deep.equal([['k', 'right']]);
    await drive((await client(0)).put('k', 'late'));
    expect(await codeOf(drive(cluster.stabilize({ timeoutMs: 0 })))).to.equal('SYNOD_TIMEOUT');
  });

  it("restores a server's cut links on join, but not on restart", async () => {
    const { cluster, drive } = await simulated();
    await drive(cluster.disconnect(0, 1));
    await drive(cluster.crash(0));
    await drive(cluster.restart(0));
    expect((await drive(cluster.status())).cut).to.deep.equal([[0, 1]]);
    await drive(cluster.join(0));
    expect((await drive(cluster.status())).cut).to.deep.equal([]);
  });

  it('pages through a large store in the byte order of its keys', async () => {
    const { drive, client, shown } = await simulated({ nodes: 1 });
    const one = await client(0);
    const keys = Array.from(
      { length: 3000 },
      (_, number) => `key-${number % 2 ? 'é' : '\u{1f600}'}-${number}`,
    );
    await drive(Promise.all(keys.map((key) => one.put(key, 'x'.repeat(300)))));
    const entries = await shown(0);
    const order = [...keys].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    expect(entries.map(([key]) => key)).to.deep.equal(order);
  });

  it('restarts a failed server and reports both events, but not after an explicit crash', async () => {
    const events: string[] = [];
    const { cluster, world, drive, client } = await simulated({
      onNodeEnded: (node, error) => events.push(`${node} ended ${error?.message ?? ''}`.trim()),
      onNodeRestarted: (node) => events.push(`${node} restarted`),
    });
    const anna = await client(0);
    await drive(anna.put('k', 'v'));
    for (let time = 0; time < 3; time++) {
      world.killAfter('0', 0, ['hello']);
      const pausedMs = world.clock.now();
      await world.runUntil(() => events.length === 2 * time + 2, LIMIT_MS);
      expect(world.clock.now() - pausedMs).to.be.within(50 * 2 ** time, 50 * 2 ** time + 100);
      expect(await drive(anna.get('k'))).to.equal('v');
    }
    expect(events).to.deep.equal(Array(3).fill(['0 ended', '0 restarted']).flat());
    world.killAfter('0', 0, ['hello']);
    await world.runUntil(() => events.length === 7, LIMIT_MS);
    await drive(cluster.crash(0));
    await world.run(world.clock.now() + 20_000);
    expect(events).to.have.length(7);
    expect(cluster.isUp(0)).to.equal(false);
    await drive(cluster.restart(0));
    expect(await drive(anna.get('k'))).to.equal('v');
  });

  it('allows an explicit crash and restart during an automatic restart', async () => {
    for (let delayMs = 0; delayMs < 60; delayMs += 3) {
      const { cluster, world, drive, client } = await simulated({ onNodeEnded: () => {} });
      const anna = await client(0);
      await drive(anna.put('k', 'v'));
      world.killAfter('0', 0, ['hello']);
      await world.runUntil(() => !cluster.isUp(0), LIMIT_MS);
      await world.run(world.clock.now() + delayMs);
      await drive(cluster.crash(0));
      expect(cluster.isUp(0)).to.equal(false);
      expect(world.running).not.to.include('0');
      await drive(cluster.restart(0));
      expect(await drive(anna.get('k'))).to.equal('v');
    }
  });

  it('stops restarting a server whose failure requires an operator', async () => {
    const ended: unknown[] = [];
    const { cluster, world, drive } = await simulated({
      onNodeEnded: (_node, error) => ended.push((error as { code?: string } | undefined)?.code),
    });
    world.killAfter('0', 0, ['hello']);
    await world.runUntil(() => ended.length === 1, LIMIT_MS);
    world.diskOf('0').rot(['members']);
    await world.run(world.clock.now() + 20_000);
    expect(ended).to.deep.equal([undefined, 'SYNOD_CORRUPT_JOURNAL']);
    expect(await codeOf(drive(cluster.restart(0)))).to.equal('SYNOD_CORRUPT_JOURNAL');
  });

  it('reports a server with a corrupt or missing disk, and starts without it', async () => {
    for (const lose of ['journal', 'disk'] as const) {
      const ended: (readonly [number, unknown])[] = [];
      const { cluster, world, drive, client } = await simulated({
        onNodeEnded: (node, error) => ended.push([node, (error as { code?: string } | undefined)?.code]),
      });
      await drive((await client(1)).put('k', 'v'));
      await drive(cluster.stabilize());
      for (const node of cluster.nodes) await drive(cluster.crash(node));
      if (lose === 'disk') world.forget('1');
      else world.diskOf('1').rot(['members']);
      expect(await codeOf(drive(cluster.restart(1)))).to.equal('SYNOD_CORRUPT_JOURNAL');
      await drive(cluster.start());
      expect(ended).to.deep.equal([[1, 'SYNOD_CORRUPT_JOURNAL']]);
      expect(await drive((await client(0)).get('k'))).to.equal('v');
    }
  });
});
