import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { mock } from 'node:test';
import { expect } from 'chai';
import { fromPromise, setup } from 'xstate';
import { ExpiredWaits } from '../../../../src/durable/testing/expired-waits.ts';
import { createTestSystem, testCrashes, testRaces } from '../../../../src/durable/testing/index.ts';
import { type CodedError, codeOf } from '../../../errors.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

const REAL_WAIT_MS = 20;
const never = (): Promise<never> => new Promise(() => {});

/** Abandons its query after each second, and starts a new one. */
const pollerOf = (query: () => Promise<unknown>) =>
  setup({ actors: { query: fromPromise(query) } }).createMachine({
    initial: 'asking',
    states: {
      asking: {
        invoke: { src: 'query', onDone: 'done' },
        after: { 1000: { target: 'asking', reenter: true } },
      },
      done: { type: 'final' },
    },
  });

describe('a test system beside an open connection', () => {
  let server: Server;
  let client: Socket;
  let peer: Socket;
  let warnings: CodedError[];
  let waits: ReturnType<typeof mock.method>['mock'];

  beforeEach(async () => {
    warnings = [];
    waits = mock.method(ExpiredWaits.prototype, 'add').mock;
    server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    [[peer]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    // A database has its end of the connection in another process.
    peer.unref().pipe(peer);
    // The request that has connected the client counts as I/O until this turn ends.
    await new Promise(setImmediate);
  });

  afterEach(async () => {
    waits.restore();
    client.destroy();
    peer.destroy();
    await once(server.close(), 'close');
  });

  const optionsOf = (query: () => Promise<unknown> = never, realWaitMs = REAL_WAIT_MS) => ({
    machines: { poller: pollerOf(query), listener: pollerOf(never), quick: pollerOf(async () => {}) },
    realWaitMs,
    startMs: 0,
    onWarning: (warning: Error) => void warnings.push(warning),
  });

  async function started(...values: Parameters<typeof optionsOf>) {
    const system = await createTestSystem(optionsOf(...values));
    await system.start('poller', { id: 'a' });
    return system;
  }

  async function roundTrip(): Promise<void> {
    client.write('?');
    await once(client, 'data');
  }

  /** Returns whether a wait expires during a call. */
  async function waitsIn(call: () => Promise<unknown>): Promise<boolean> {
    const before = waits.callCount();
    await call();
    return waits.callCount() > before;
  }

  it('says once what it has waited for, and how to avoid that', async () => {
    await using system = await started();
    for (let round = 0; round < 3; round++) {
      await roundTrip();
      await system.advance(2000);
    }
    expect(warnings.map(({ code }) => code)).to.deep.equal(['SYNOD_REAL_WAIT_EXPIRED']);
    expect(warnings[0]!.message)
      .to.include('20 ms (realWaitMs)')
      .and.include(`an open connection to 127.0.0.1:${client.remotePort}`)
      .and.include('"query" of poller/a')
      .and.include('realWaitMs: 0')
      .and.include('allowExitOnIdle');
  });

  it('waits once for a fake that is invoked again and again', async () => {
    await using system = await started();
    await system.advance(50_000);
    await system.start('poller', { id: 'b' });
    await system.crash();
    await system.advance(50_000);
    expect(waits.callCount()).to.equal(1);
  });

  it('waits once for a pending invocation, while other actors use the connection', async () => {
    await using system = await started();
    expect(await waitsIn(() => system.advance(1))).to.equal(true);
    await system.start('quick', { id: 'a' });
    await roundTrip();
    expect(await waitsIn(() => system.advance(1))).to.equal(false);
  });

  it('waits again for a new invocation after a request on the connection', async () => {
    await using system = await started();
    await system.advance(1);
    peer.unpipe();
    client.write('?');
    expect(await waitsIn(() => system.advance(1000))).to.equal(true);
  });

  it('waits for another fake, and in another system, where the server may be about to send something', async () => {
    await using system = await started();
    await system.advance(1);
    await system.start('listener', { id: 'a' });
    expect(await waitsIn(() => system.advance(1))).to.equal(true);
    await using other = await started();
    expect(await waitsIn(() => other.advance(1))).to.equal(true);
    expect(warnings).to.have.length(2);
  });

  it('waits once more when the test begins to await an event', async () => {
    await using system = await started();
    await system.advance(1);
    for (const _ of [1, 2])
      expect(await codeOf(system.get('poller', 'a').output())).to.equal('SYNOD_TIMEOUT');
    expect(waits.callCount()).to.equal(2);
  });

  it('stops virtual time without a warning for a fake that uses the connection', async () => {
    await using system = await started(roundTrip, WAIT_MS_MAX);
    await system.get('poller', 'a').output();
    expect(system.now()).to.equal(0);
    expect(warnings).to.deep.equal([]);
  });

  it('warns if a call has waited for a request that gets no response', async () => {
    peer.unpipe();
    await using _ = await started(roundTrip);
    expect(warnings[0]!.message).to.include('"query" of poller/a').and.include('an open connection');
  });

  for (const [remedy, realWaitMs] of [
    ['realWaitMs: 0', 0],
    ['an unreferenced connection', REAL_WAIT_MS],
  ] as const)
    it(`neither waits nor warns with ${remedy}`, async () => {
      if (realWaitMs > 0) client.unref();
      await using system = await started(never, realWaitMs);
      await system.advance(5000);
      expect(waits.callCount()).to.equal(0);
      expect(warnings).to.deep.equal([]);
    });

  for (const [name, repeat, options] of [
    ['testCrashes', testCrashes, {}],
    ['testRaces', testRaces, { runs: 3 }],
  ] as const)
    it(`waits and warns once in all runs of ${name}`, async () => {
      const { runs } = await repeat(
        () => ({ ...optionsOf(), ...options, runMsMax: WAIT_MS_MAX }),
        async (system) => {
          await system.start('poller', { id: 'a' });
          await system.advance(1);
        },
      );
      expect(runs).to.be.above(1);
      expect(waits.callCount()).to.equal(1);
      expect(warnings).to.have.length(1);
    });
});
