import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { connectActorSystem, createActorSystem } from '../../../../src/index.ts';
import { rejectionOf } from '../../../errors.ts';
import type * as Machines from './machines.ts';
import { TestSdk } from './sdk.ts';

const machines = new URL('./machines.js', import.meta.url);

async function get(
  { metricsAddress }: { readonly metricsAddress: string | undefined },
  path: string,
): Promise<string> {
  return (await fetch(`http://${metricsAddress}${path}`)).text();
}

describe('monitoring on real threads', () => {
  let dataDir: string;
  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'synod-'));
  });
  afterEach(() => rm(dataDir, { recursive: true, force: true }));

  it('serves metrics, and exports one trace through an SDK in the main thread only', async () => {
    using sdk = new TestSdk();
    let headers: unknown;
    {
      await using system = await createActorSystem<typeof Machines>({
        machines,
        dataDir,
        threads: 1,
        listenMetrics: 0,
      });
      const order = await sdk.inSpan('start', () => system.start('order', { id: 'o' }));
      await sdk.inSpan('call', () => order.send({ type: 'pay' }));
      ({ headers } = (await order.waitFor((snapshot) => snapshot.matches('paid'))).context);
      const text = await get(system, '/metrics');
      expect(text).to.include('synod_actors{machine="order",state="paid",status="active"} 1');
      expect(text).to.match(/^synod_flush_seconds_count [1-9]/m);
      expect(await get(system, '/health')).to.include('"health":true');
      await system.crash(0);
      expect(await get(system, '/health')).to.include('thread 0 is down');
    }
    expect(sdk.paths).to.deep.equal([
      'call',
      'call > order pay',
      'call > order pay > order invoke charge',
      'call > order pay > order invoke charge > POST',
      'call > order pay > order invoke charge > order xstate.done.actor.charge',
      'start',
      'start > order xstate.init',
    ]);
    const { traceId, spanId } = sdk.named('POST').spanContext();
    expect(headers).to.deep.equal({ traceparent: `00-${traceId}-${spanId}-01` });
    expect(sdk.named('POST').attributes).to.deep.equal({ status: 200 });
  });

  it('rejects a wrong listenMetrics by name', async () => {
    expect((await rejectionOf(createActorSystem({ machines, listenMetrics: 'here' }))).message).to.include(
      'listenMetrics',
    );
  });

  it('serves metrics from a member and from a connected process', async () => {
    using sdk = new TestSdk();
    const members = { 0: await freeAddress() };
    const replicate = { protocol: 'raft', node: 0, members } as const;
    await using member = await createActorSystem<typeof Machines>({
      machines,
      dataDir,
      replicate,
      listenMetrics: 0,
    });
    await using connected = await connectActorSystem<typeof Machines>({
      machines,
      members,
      listenMetrics: '0',
    });
    const order = await connected.start('order', { id: 'o' });
    await sdk.inSpan('call', () => order.ask({ type: 'note' }));
    for (const system of [member, connected])
      expect(await get(system, '/metrics')).to.include('synod_actor_events_total{machine="order"} 2');
    expect(await get(member, '/metrics')).to.include('synod_is_leader 1');
    await member[Symbol.asyncDispose]();
    expect(await get(connected, '/health')).to.include('no leader responds');
    expect(await get(connected, '/metrics')).to.include('synod_actor_system_up 0');
    expect(sdk.paths).to.deep.equal(['call', 'call > order note', 'call > order note > action']);
  });
});
