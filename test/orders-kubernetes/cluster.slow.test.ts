import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import { freeAddress } from '../../actors/hosts/processes/free-address.ts';
import { ENGINE_FLAGS } from '../engine-flags.ts';
import { usePostgres } from '../postgres-server.ts';
import { useTemporaryFolder } from '../temporary-folder.ts';
import { installExample, Pod } from './pods.ts';

/** These ids are in so many shards that each of two workers runs some of them. */
const ORDERS = Array.from({ length: 20 }, (_, number) => `o-${number}`);

describe('the orders example under node:cluster on PostgreSQL', () => {
  const postgres = usePostgres();
  const folder = useTemporaryFolder();

  it('completes the payments of a killed worker, replaces it, and finishes a request after SIGTERM', async () => {
    const charges: { order: string; key: unknown }[] = [];
    let release!: () => void;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const provider = createServer(async (charge, response) => {
      const { order } = (await json(charge).catch(() => ({}))) as { order?: string };
      if (order !== undefined) charges.push({ order, key: charge.headers['idempotency-key'] });
      await released;
      response.end();
    });
    await once(provider.listen(0, '127.0.0.1'), 'listening');
    using _provider = { [Symbol.dispose]: () => provider.close().closeAllConnections() };

    installExample(folder());
    const [address, METRICS] = await Promise.all([freeAddress(), freeAddress()]);
    const primary = spawn(process.execPath, [...ENGINE_FLAGS, 'cluster.mjs'], {
      cwd: folder(),
      env: {
        DATABASE_URL: postgres().url,
        PAYMENTS_URL: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
        PORT: address.split(':')[1],
        METRICS,
        SYNOD_SECRET: process.env.SYNOD_SECRET,
        // The pods of the Deployment cannot write any file.
        TMPDIR: join(folder(), 'missing'),
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const service = new Pod(`http://${address}`, primary);
    // The workers exit with their primary.
    using _service = { [Symbol.dispose]: () => primary.kill('SIGKILL') };
    let listening = 0;
    createInterface(primary.stdout).on('line', () => listening++);
    const pids = () => Array.from(service.log.matchAll(/(\d+) has started/g), ([, pid]) => Number(pid));
    const exits = () => Array.from(service.log.matchAll(/has exited with (\w+)/g), ([, status]) => status);
    /** Each call opens a connection, so that the workers take turns. */
    const call = async (method: string, path: string, body?: object) => {
      const init = { method, headers: { Connection: 'close' }, ...(body && { body: JSON.stringify(body) }) };
      const response = await fetch(service.url + path, init);
      return { status: response.status, ...((await response.json()) as { state?: string }) };
    };

    await service.until('both workers listen', () => listening === 2);
    await service.until('each worker owns half of the shards', async () => {
      const halves = 'SELECT FROM synod.shards WHERE owner IS NOT NULL GROUP BY owner HAVING count(*) = 16';
      return (await postgres().query(halves)).rowCount === 2;
    });
    expect((await fetch(`http://${METRICS}/health`)).status).to.equal(200);
    await call('POST', '/stock/book', { count: ORDERS.length, cents: 1200 });
    const buy = async (id: string) => {
      expect(await call('PUT', `/orders/${id}`, { item: 'book' })).to.include({ state: 'awaitingPayment' });
      expect(await call('POST', `/orders/${id}/pay`, { card: '4242' })).to.include({ status: 200 });
    };
    await Promise.all(ORDERS.map(buy));
    const keysOf = (id: string) => new Set(charges.filter(({ order }) => order === id).map(({ key }) => key));
    await service.until('all orders are being charged', () => ORDERS.every((id) => keysOf(id).size > 0));

    process.kill(pids()[0]!, 'SIGKILL');
    await service.until('the worker has exited', () => exits().length === 1);
    release();
    for (const id of ORDERS) {
      const isShipping = async () => (await call('GET', `/orders/${id}`)).state === 'shipping';
      await service.until(`${id} is shipping`, isShipping);
      expect(keysOf(id).size, `the idempotency keys of ${id}`).to.equal(1);
    }
    expect(charges.length, 'the charges, with those that were repeated').to.be.above(ORDERS.length);
    await service.until('the replacement listens', () => listening === 3);

    const slow = request(`${service.url}/stock/book`, {
      method: 'POST',
      headers: { Expect: '100-continue' },
    });
    await once(slow, 'continue');
    const closed = once(primary, 'close');
    primary.kill('SIGTERM');
    await service.until('the idle worker has exited', () => exits().length === 2);
    // A service manager signals the whole process group.
    process.kill(pids().find((pid) => !service.log.includes(`${pid} has exited`))!, 'SIGTERM');
    const [response] = (await once(slow.end('{"count":1,"cents":1}'), 'response')) as [IncomingMessage];
    expect(await json(response), service.log).to.deep.equal({ available: 1, cents: 1 });
    expect(await closed, service.log).to.deep.equal([0, null]);
    expect(exits()).to.deep.equal(['SIGKILL', '0', '0']);
  });
});
