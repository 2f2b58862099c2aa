import { join } from 'node:path';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { type Cluster, connectCluster, joinCluster, kv } from '../../../../src/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';

const QUIET = { onWarning(): void {}, onNodeEnded(): void {} };

describe('a client of nodes that announce addresses that it cannot reach', () => {
  const folder = useTemporaryFolder();
  const storageOf = (node: number) => ({ ...QUIET, node, dataDir: join(folder(), String(node)) });

  /** Starts a server that announces its address in `members`, but listens on `listen`. */
  const serve = (node: number, members: Record<number, string>, listen: string): Promise<AsyncDisposable> =>
    joinCluster({ ...storageOf(node), protocol: 'eventual', members, listen });

  it('uses the given addresses, even one whose node starts later', async () => {
    const members = { 0: await freeAddress(), 1: await freeAddress() };
    const given = [await freeAddress(), await freeAddress()] as const;
    await using _first = await serve(0, members, given[0]);
    await using cluster = await connectCluster({ ...QUIET, protocol: 'eventual', members: given });
    expect(cluster.isUp(0)).to.equal(true);
    await using _second = await serve(1, members, given[1]);
    await until(() => cluster.isUp(1));
  });

  it('follows a node that moves from the given address to the announced one', async () => {
    const members = { 0: await freeAddress() };
    const given = await freeAddress();
    await using before = await serve(0, members, given);
    await using cluster = await connectCluster({ ...QUIET, protocol: 'eventual', members: [given] });
    await before[Symbol.asyncDispose]();
    await until(() => !cluster.isUp(0));
    await using _after = await serve(0, members, members[0]);
    await until(() => cluster.isUp(0));
  });

  it('names an announced address that keeps it from reaching a majority', async () => {
    const real = { 0: await freeAddress(), 1: await freeAddress() };
    const announced = await freeAddress();
    const start = (node: 0 | 1, members: Record<number, string>): Promise<Cluster> =>
      joinCluster({ ...storageOf(node), protocol: 'raft', application: kv, members, listen: real[node] });
    const nodes = await Promise.all([start(0, real), start(1, { ...real, 1: announced })]);
    await using _first = nodes[0];
    await using _second = nodes[1];
    // On a busy machine, the short limit can pass before the first response.
    await until(async () => {
      const error = await rejectionOf(connectCluster({ ...QUIET, members: [real[0]], timeoutMs: 500 }));
      return error.message.includes(`node 1: ${announced}`);
    });
    await using cluster = await connectCluster({ ...QUIET, ...PATIENT, members: Object.values(real) });
    expect(cluster.hasQuorum()).to.equal(true);
  });
});
