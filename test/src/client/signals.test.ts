import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { pause } from '../../../actors/core/world.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { createSimulatedCluster } from '../../../src/simulation.ts';
import { driverOf } from '../../drive.ts';
import { codeOf, rejectionOf } from '../../errors.ts';
import { counter } from '../../machines/replication/counter.ts';

async function connect(protocol: ProtocolName) {
  const { cluster, world } = createSimulatedCluster({ protocol, nodes: 3, application: counter, seed: 1 });
  const drive = driverOf(world);
  await drive(cluster.start());
  const client = await drive(cluster.client());
  const stopper = new AbortController();
  const setLinks = (method: 'connect' | 'disconnect') =>
    drive(Promise.all(cluster.nodes.map((node) => cluster[method]('clients', node))));
  return {
    client,
    drive,
    stopper,
    signal: stopper.signal,
    setLinks,
    wait: (ms: number) => drive(pause(world.clock, ms)),
    [Symbol.asyncDispose]: () => drive(cluster.close()),
  };
}

for (const protocol of PROTOCOL_NAMES) {
  describe(`the signal of a call to ${protocol}`, () => {
    it('rejects the call without sending it if it is already aborted', async () => {
      await using running = await connect(protocol);
      const { client, drive } = running;
      const signal = AbortSignal.abort('the caller has left');
      const calls = [client.execute(counter, ['a', 1], { signal }), client.query(counter, '', { signal })];
      expect(client.inFlight).to.equal(0);
      for (const error of await Promise.all(calls.map(rejectionOf)))
        expect(error).to.include({ code: 'SYNOD_GIVEN_UP', cause: signal.reason });
      expect(await drive(client.query(counter, ''))).to.deep.equal([]);
    });

    it('withdraws operations that were not sent yet, leaves their keys unused, and spares the others', async () => {
      await using running = await connect(protocol);
      const { client, drive, stopper, signal } = running;
      const before = client.execute(counter, ['a', 1]);
      const aborted = [{}, {}, { idempotencyKey: 'k' }].map((options) =>
        rejectionOf(client.execute(counter, ['a', 100], { ...options, signal })),
      );
      const after = client.execute(counter, ['a', 2]);
      stopper.abort();
      for (const { message } of await Promise.all(aborted)) expect(message).to.include('It has no effect');
      expect(await drive(Promise.all([before, after]))).to.deep.equal([1, 3]);
      expect(await drive(client.execute(counter, ['a', 4], { idempotencyKey: 'k' }))).to.equal(7);
    });

    it('rejects at once after the operation was sent, and does not send it again', async () => {
      await using running = await connect(protocol);
      const { client, drive, stopper, signal, setLinks, wait } = running;
      await setLinks('disconnect');
      const aborted = rejectionOf(client.execute(counter, ['a', 1], { signal, idempotencyKey: 'k' }));
      await wait(100);
      stopper.abort();
      expect((await aborted).message).to.include('may still take effect');
      const next = client.execute(counter, ['a', 10]);
      await setLinks('connect');
      expect(await drive(next)).to.equal(10);
      expect(await drive(client.execute(counter, ['a', 1], { idempotencyKey: 'k' }))).to.equal(11);
      expect(client.inFlight).to.equal(0);
    });

    it('rejects queries before and after they were sent, and spares the others', async () => {
      await using running = await connect(protocol);
      const { client, drive, stopper, signal, setLinks, wait } = running;
      await drive(Promise.all([client.execute(counter, ['a', 1]), client.execute(counter, ['b', 2])]));
      await setLinks('disconnect');
      const aborted = [
        codeOf(client.query(counter, '', { signal })),
        codeOf(client.query(counter, '', { signal, consistency: 'stale' })),
      ];
      const others = [client.query(counter, 'a')];
      await wait(100);
      aborted.push(codeOf(client.query(counter, '', { signal })));
      others.push(client.query(counter, 'a'), client.query(counter, 'b'));
      stopper.abort();
      expect(await Promise.all(aborted)).to.deep.equal(Array(3).fill('SYNOD_GIVEN_UP'));
      await setLinks('connect');
      expect(await drive(Promise.all(others))).to.deep.equal([[['a', 1]], [['a', 1]], [['b', 2]]]);
    });

    it('keeps no listener after a result, an error, a timeout or the close of the client', async () => {
      await using running = await connect(protocol);
      const { client, drive, signal, setLinks } = running;
      const listeners = () => getEventListeners(signal, 'abort').length;
      const call = (timeoutMs: number) =>
        Promise.allSettled([
          client.execute(counter, ['a', 1], { signal, timeoutMs }),
          client.execute(counter, ['a', -1], { signal, timeoutMs, idempotencyKey: 'k' }),
          client.execute(counter, ['a', Symbol() as never], { signal, timeoutMs }),
          client.query(counter, '', { signal, timeoutMs }),
        ]);
      await drive(call(1000));
      expect(listeners()).to.equal(0);
      await setLinks('disconnect');
      await drive(call(100));
      expect(listeners()).to.equal(0);
      const pending = call(Number.POSITIVE_INFINITY);
      expect(listeners()).to.be.above(0);
      await client.close();
      await pending;
      expect(listeners()).to.equal(0);
    });
  });
}
