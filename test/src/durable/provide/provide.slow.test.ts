import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { expect } from 'chai';
import {
  type CreateActorSystemOptions,
  connectActorSystem,
  createActorSystem,
  createCluster,
  openActors,
} from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { type CodedError, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, temporaryPaths } from '../harness.ts';
import { TcpProxy } from '../postgres/proxy.ts';
import { type Config, counters } from './machines.ts';

type Module = typeof import('./machines.ts');

const machines = moduleBeside('./machines', import.meta.url);
const SECRET = 'correct-horse-battery';
const LONG_GRACE = { closeGraceMs: 40_000 };

async function listen(accept: (socket: Socket) => void): Promise<Server & { readonly port: number }> {
  const server = createServer(accept).listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  return Object.assign(server, { port: (server.address() as AddressInfo).port });
}

describe('config and provide', () => {
  const newPath = temporaryPaths();
  let log = '';
  let warnings: CodedError[] = [];
  let failures: unknown[] = [];

  beforeEach(() => {
    [log, warnings, failures] = [newPath(), [], []];
  });

  const optionsWith = (config: Partial<Config> = {}): CreateActorSystemOptions<Config> => ({
    machines,
    threads: 1,
    config: { log, secret: SECRET, step: 2, ...config },
    onWarning: (warning) => warnings.push(warning),
    onActorFailed: (_, error) => failures.push(error),
  });
  const warned = (code: string) => warnings.find((warning) => warning.code === code);

  it('runs provide once per thread, and closes after the cleanups of the actors', async () => {
    {
      await using system = await createActorSystem<Module>({ ...optionsWith(), ...LONG_GRACE, threads: 2 });
      const job = await system.start('job', { id: 'a', ...PATIENT });
      await job.waitFor((snapshot) => snapshot.matches('ready'), PATIENT);
      expect(linesOf(log)).to.deep.equal(['opened 2', 'opened 2']);
    }
    expect(linesOf(log).slice(2)).to.have.members(['released', 'closed 2', 'closed 2']);
    expect(linesOf(log).at(-1)).to.equal('closed 2');
  });

  it('resumes children with the implementations of the next start', async () => {
    const dataDir = newPath();
    for (const [step, expected] of [
      [2, { named: 2, unnamed: 2, helper: -2 }],
      [30, { named: 32, unnamed: 32, helper: -30 }],
    ] as const) {
      await using system = await createActorSystem<Module>({ ...optionsWith({ step }), dataDir });
      const parent = await system.start('parent', { id: 'a', ...PATIENT });
      const { children } = await parent.ask({ type: 'add' }, PATIENT);
      const counts = Object.entries(children).map(([id, child]) => [id, child!.getSnapshot().context.count]);
      expect(Object.fromEntries(counts)).to.deep.equal(expected);
    }
    expect([...warnings, ...failures]).to.deep.equal([]);
  });

  it('rejects can() only for an event that needs a provided guard', async () => {
    await using system = await createActorSystem<Module>(optionsWith());
    const counter = await system.start('counter', { id: 'a', ...PATIENT });
    const parent = await system.start('parent', { id: 'a', ...PATIENT });
    const snapshot = await counter.ask({ type: 'addIfAllowed' }, PATIENT);
    expect(snapshot.context.count).to.equal(2);
    for (const one of [snapshot, (await parent.getSnapshot(PATIENT)).children.named!.getSnapshot()]) {
      expect(one.can({ type: 'add' })).to.equal(true);
      expect(() => one.can({ type: 'addIfAllowed' }))
        .to.throw("'isAllowed'")
        .with.property('code', 'SYNOD_GUARD_UNAVAILABLE');
    }
  });

  it('runs provide in a replacement thread until it succeeds, and keeps in-memory actors', async () => {
    await using system = await createActorSystem<Module>(optionsWith());
    const counter = await system.start('counter', { id: 'a', ...PATIENT });
    await counter.send({ type: 'add' }, PATIENT);
    const job = await system.start('job', { id: 'a', ...PATIENT });
    const file = newPath();
    for (const path of [file, `${log}.outage`]) writeFileSync(path, '');
    const sent = job.send({ type: 'exitOnce', file }, PATIENT);
    await until(() => warned('SYNOD_PROVIDE_FAILED') !== undefined);
    rmSync(`${log}.outage`);
    await sent;
    expect((await counter.ask({ type: 'add' }, PATIENT)).context.count).to.equal(4);
    expect(linesOf(log)).to.deep.equal(['opened 2', 'opened 2']);
  });

  it('does not blame an actor for an error on a connection that it caused a pool to open', async () => {
    const sockets: Socket[] = [];
    const server = await listen(
      (socket) => sockets.push(socket.on('error', () => {})) && socket.write('rows'),
    );
    {
      await using system = await createActorSystem<Module>(optionsWith({ port: server.port }));
      const job = await system.start('job', { id: 'a', ...PATIENT });
      await job.waitFor((snapshot) => snapshot.matches('ready'), PATIENT);
      const query = async () => {
        await job.ask({ type: 'query' }, PATIENT);
        await job.waitFor((snapshot) => snapshot.matches('ready'), PATIENT);
      };
      await query();
      sockets[0]!.resetAndDestroy();
      await until(() => warned('SYNOD_UNCAUGHT') !== undefined || failures.length > 0);
      expect(failures).to.deep.equal([]);
      // This connection stays open, so the thread never becomes idle before the pool is closed.
      await query();
    }
    expect(linesOf(log).slice(1)).to.deep.equal(['released', 'closed 2']);
    server.close();
  });

  it('warns without the secret of a rejection that provide leaves unhandled', async () => {
    await using _ = await createActorSystem<Module>(optionsWith({ fault: 'uncaught' }));
    await until(() => warned('SYNOD_UNCAUGHT') !== undefined);
    expect(warned('SYNOD_UNCAUGHT')!.message).to.include('cannot log in with [config]');
  });

  it('closes and rejects without the secret if an uncaught error interrupts provide', async () => {
    const error = await rejectionOf(
      createActorSystem<Module>(optionsWith({ fault: 'uncaughtWhilePending' })),
    );
    expect(error.code).to.equal('SYNOD_PROVIDE_FAILED');
    expect(inspect(error, { depth: null }))
      .to.include('log in with [config]')
      .and.not.include(SECRET);
    expect(linesOf(log)).to.deep.equal(['opened 2', 'closed 2']);
  });

  it('warns if a closer throws', async () => {
    const system = await createActorSystem<Module>({
      ...optionsWith({ fault: 'throwOnClose' }),
      ...LONG_GRACE,
    });
    await system[Symbol.asyncDispose]();
    expect(warned('SYNOD_CLOSE_FAILED')?.message).to.include('cannot log out with [config]');
  });

  describe('on PostgreSQL', () => {
    const server = usePostgres();

    it('ends the lease and closes without waiting for a blocked closer, however long the lease is', async () => {
      const postgres = { connectionString: server().url, shards: 1, leaseMs: 3_600_000 };
      const system = await createActorSystem<Module>({ ...optionsWith({ fault: 'blockOnClose' }), postgres });
      await system.close();
      expect((await server().query('SELECT id FROM synod.members')).rows).to.deep.equal([]);
    });
  });

  for (const replicate of [undefined, { protocol: 'raft', nodes: 1 } as const])
    it(`rejects without the secret if provide throws in a ${replicate ? 'replicated' : 'local'} system`, async () => {
      const options = { ...optionsWith({ fault: 'throw' }), ...(replicate && { replicate }) };
      const error = await rejectionOf(createActorSystem<Module>(options));
      expect(error.code).to.equal('SYNOD_PROVIDE_FAILED');
      expect(inspect([error, warnings], { depth: null }))
        .to.include('log in with')
        .and.not.include(SECRET);
    });

  it('names provide if it does not finish', async () => {
    const error = await rejectionOf(
      createActorSystem<Module>({ ...optionsWith({ fault: 'hang' }), loadingMsMax: 3000 }),
    );
    expect(error.message).to.include('the provide function of the machines had not finished after 3000 ms');
  });

  it('provides for an application of fromMachine', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      journal: 'memory',
      application: counters,
    });
    const counter = await openActors(await cluster.client(), counters).start({ id: 'a', ...PATIENT });
    expect((await counter.ask({ type: 'add' }, PATIENT)).context.count).to.equal(7);
  });

  it('gives each host its own config, closes followers too, and reveals the config nowhere', async () => {
    const observed: unknown[] = [];
    const hosts = await Promise.all(
      [0, 1].map(async (node) => {
        const [address, listenMetrics] = [await freeAddress(), await freeAddress()];
        const proxy = await TcpProxy.start(Number(address.split(':')[1]));
        return { node, address, listenMetrics, proxy, dataDir: newPath() };
      }),
    );
    const members = Object.fromEntries(hosts.map(({ node, proxy }) => [node, `127.0.0.1:${proxy.port}`]));
    const traffic = hosts.map(({ proxy }) => proxy.record());
    const backup = newPath();
    const systems = await Promise.all(
      hosts.map(({ node, address, listenMetrics, dataDir }) =>
        createActorSystem<Module>({
          ...optionsWith({ step: node + 1 }),
          ...LONG_GRACE,
          dataDir,
          onNodeEnded: () => {},
          replicate: { protocol: 'raft', node, members, listen: address, listenMetrics },
        }),
      ),
    );
    try {
      for (const { cluster } of systems) {
        cluster.trace((record) => observed.push(record));
        cluster.inspect((event) => observed.push(event));
      }
      await using client = await connectActorSystem<Module>({ machines, members, onNodeEnded: () => {} });
      const counter = await client.start('counter', { id: 'visible-id', ...PATIENT });
      const { context } = await counter.ask({ type: 'add' }, PATIENT);
      expect(context.count).to.be.oneOf([1, 2]);
      await systems[0]!.cluster.backUp(backup);
      for (const system of systems)
        observed.push(await system.status(), await system.cluster.charts(), await system.cluster.actors());
      for (const { listenMetrics } of hosts)
        for (const path of ['metrics', 'health'])
          observed.push(await (await fetch(`http://${listenMetrics}/${path}`)).text());
    } finally {
      await Promise.all(systems.map((system) => system[Symbol.asyncDispose]()));
      for (const { proxy } of hosts) proxy[Symbol.dispose]();
    }
    expect(linesOf(log)).to.have.members(['opened 1', 'opened 2', 'closed 1', 'closed 2']);
    const files = hosts
      .flatMap(({ dataDir }) =>
        readdirSync(dataDir, { recursive: true }).map((name) => join(dataDir, `${name}`)),
      )
      .filter((path) => statSync(path).isFile());
    const asText = (_: string, value: unknown) =>
      value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value;
    const places = {
      disk: Buffer.concat(files.map((path) => readFileSync(path))),
      backup: readFileSync(backup),
      network: Buffer.concat(traffic.flat(2)),
      observed: JSON.stringify([observed, warnings.map(String)], asText),
    };
    // The id shows that the search would find text in each place.
    for (const [name, content] of Object.entries(places))
      expect([content.includes('visible-id'), content.includes(SECRET)], name).to.deep.equal([true, false]);
  });
});
