import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { runNode } from './doc-pages.ts';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { installExamples, npmRunIn } from './packed-examples.ts';
import { useFolderOnce } from './temporary-folder.ts';

describe('with the packed package', () => {
  const installed = useFolderOnce(async (folder) => installExamples(folder, ['orders']));

  // tsx gives the machines and their executor separate copies of Synod.
  it('stores the reference that a scheduled job gets from actorOf under tsx', async () => {
    writeFileSync(
      join(installed(), 'referring.mts'),
      `import { actorOf, fromJob } from 'synod/actor';
      export const queues = { work: { concurrencyMax: 1 } };
      export const job = fromJob(({ self, input }) => actorOf(self, 'job', input), { queue: 'work', attemptsMax: 1 });`,
    );
    writeFileSync(
      join(installed(), 'refer.mts'),
      `import { createActorSystem } from 'synod';
      await using system = await createActorSystem({ machines: 'referring.mts', dataDir: 'referring', strictData: true });
      const schedule = system.schedule('s');
      await schedule.set({ machine: 'job', input: 'other', cron: '* * * * * *' });
      while ((await system.count({ status: 'done' })).total + (await system.count({ status: 'error' })).total === 0);
      await schedule.delete();
      for await (const { id } of system.list({ status: 'done', limit: 1 }))
        console.log((await system.get('job', id).output()).id);`,
    );
    expect(await runNode(['--import', 'tsx', 'refer.mts'], installed())).to.deep.equal({
      printed: 'other\n',
      status: 0,
    });
  });

  describe('the orders example', () => testOrders(() => join(installed(), 'orders')));
});

function testOrders(folder: () => string): void {
  let service: ChildProcess | undefined;
  afterEach(() => service?.kill('SIGKILL'));
  const npmRun = (script: string) => npmRunIn(folder(), script);

  /** Starts the service, and returns a function that sends it a request. */
  async function start(paymentsUrl: string) {
    service = spawn(process.execPath, [...ENGINE_FLAGS, 'server.ts'], {
      cwd: folder(),
      env: { ...process.env, PAYMENTS_URL: paymentsUrl, PAYMENTS_TOKEN: 'token' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const url = String(await once(service.stdout!, 'data')).trim();
    return async (method: string, path: string, body?: object) => {
      const response = await fetch(url + path, { method, ...(body && { body: JSON.stringify(body) }) });
      return { status: response.status, ...((await response.json()) as { state?: string }) };
    };
  }

  it('type-checks without skipLibCheck', () => void npmRun('check'));

  it('passes its own tests', () => {
    expect(npmRun('test')).to.match(/pass 7\b/);
  });

  it('repeats a charge with the same idempotency key if the service is killed during the payment', async () => {
    const charges: unknown[][] = [];
    // The provider never responds to the first charge.
    const provider = createServer(({ headers }, response) => {
      if (charges.push([headers['idempotency-key'], headers.authorization]) > 1) response.end();
    });
    await once(provider.listen(0, '127.0.0.1'), 'listening');
    using _ = { [Symbol.dispose]: () => provider.close().closeAllConnections() };
    const paymentsUrl = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;

    const first = await start(paymentsUrl);
    await first('POST', '/stock/book', { count: 1, cents: 1200 });
    expect(await first('PUT', '/orders/a', { item: 'book' })).to.include({ state: 'awaitingPayment' });
    expect(await first('PUT', '/orders/b', { item: 'book' })).to.include({ state: 'soldOut' });
    expect(await first('PUT', '/orders/c', { item: '' })).to.include({ status: 400 });
    await Promise.all([once(provider, 'request'), first('POST', '/orders/a/pay', { card: '4242' })]);
    service!.kill('SIGKILL');
    await once(service!, 'exit');

    const second = await start(paymentsUrl);
    while ((await second('GET', '/orders/a')).state === 'charging') await sleep(50);
    expect(await second('POST', '/shipments/a/delivered')).to.include({ state: 'delivered' });
    expect(charges).to.deep.equal(Array(2).fill([charges[0]![0], 'Bearer token']));
    expect(await second('GET', '/orders/nothing')).to.include({ status: 404 });
    service!.kill('SIGTERM');
    expect(await once(service!, 'exit')).to.deep.equal([0, null]);

    expect(npmRun('check:deploy')).to.include('4 actors checked: 0 stranded, 0 changed, 4 unchanged');
  });
}
