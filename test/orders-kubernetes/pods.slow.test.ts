import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { expect } from 'chai';
import { inLongRuns } from '../long.ts';
import { isInstalled, needs } from '../requirements.ts';
import { useTemporaryFolder } from '../temporary-folder.ts';
import { podNames } from './deployment.ts';
import { type Pod, Pods } from './pods.ts';
import { Shoppers } from './shoppers.ts';

const START_ORDERS = ['201', ...inLongRuns('012', '120', '021', '102', '210')];

describe('the orders example as the pods of a StatefulSet', () => {
  const folder = useTemporaryFolder();
  let pods: Pods;
  let shoppers: Shoppers;
  let running: Pod[];

  before(function () {
    // Only Linux has all of 127.0.0.0/8 by default.
    needs(this, 'Linux', process.platform === 'linux');
    needs(this, 'openssl', isInstalled('openssl', 'version'));
  });

  /** Defines a test that has pods and shoppers, and stops both before their folder is removed. */
  const withPods = (test: () => Promise<void>) => async () => {
    using ownShoppers = new Shoppers();
    await using ownPods = await Pods.create(folder(), {
      PAYMENTS_URL: await ownShoppers.listen(),
      DRAIN_MS: '2000',
    });
    [pods, shoppers, running] = [ownPods, ownShoppers, []];
    await test();
  };

  /** Starts a pod, and waits for its startup probe. Its name does not resolve to it yet. */
  async function start(ordinal: number): Promise<Pod> {
    const pod = pods.start(ordinal);
    running[ordinal] = pod;
    await pod.untilProbe('startupProbe', 200);
    return pod;
  }

  /** Publishes the names of pods, and adds the pods to the Service once they are ready. */
  async function admit(...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) pods.publish(ordinal, running[ordinal]!);
    for (const ordinal of ordinals) {
      await running[ordinal]!.untilProbe('readinessProbe', 200);
      shoppers.endpoints.add(running[ordinal]!);
    }
  }

  async function startAll(): Promise<void> {
    await Promise.all([0, 1, 2].map(start));
    await admit(0, 1, 2);
  }

  async function expectLiveButNotReady(pod: Pod): Promise<void> {
    const probes = ['startupProbe', 'livenessProbe', 'readinessProbe'] as const;
    expect(await Promise.all(probes.map((name) => pod.probe(name)))).to.deep.equal([200, 200, 503]);
  }

  /** Terminates a pod while a request is in flight. The pod keeps receiving calls until it is not ready. */
  async function terminate(pod: Pod): Promise<void> {
    const slow = request(`${pod.url}/stock/late`, { method: 'POST', headers: { Expect: '100-continue' } });
    await once(slow, 'continue');
    void pod.stop('SIGTERM');
    await pod.untilProbe('readinessProbe', 503);
    shoppers.endpoints.delete(pod);
    await pod.untilProbe('livenessProbe', undefined);
    const [response] = (await once(slow.end('{"count":1,"cents":1}'), 'response')) as [IncomingMessage];
    expect([response.resume().statusCode, response.headers.connection], pod.log).to.deep.equal([
      200,
      'close',
    ]);
    expect(await pod.exited, pod.log).to.deep.equal([0, null]);
  }

  it(
    'starts before its names resolve, and fails no call during a rolling restart to new addresses',
    withPods(async () => {
      const [last] = await Promise.all([start(2), start(1)]);
      await last.until('a name fails to resolve', () => last.log.includes(`ENOTFOUND ${podNames[1]}`));
      await expectLiveButNotReady(last);
      await admit(2, 1);
      await start(0);
      await admit(0);

      // The last test of this file stops every member, and thus the leader. Here the load pauses while a process
      // starts, which takes most of the time.
      for (const ordinal of [2, ...inLongRuns(1, 0)]) {
        await shoppers.during(() => terminate(running[ordinal]!));
        await start(ordinal);
        await admit(ordinal);
      }
      await shoppers.verify();

      await Promise.all([running[1]!.stop('SIGKILL'), running[2]!.stop('SIGKILL')]);
      await running[0]!.untilProbe('readinessProbe', 503);
      await expectLiveButNotReady(running[0]!);
      expect(await running[0]!.stop('SIGTERM')).to.deep.equal([0, null]);
    }),
  );

  it(
    'exits on SIGTERM while it waits for a majority',
    withPods(async () => {
      const pod = await start(0);
      await pod.until('the node waits', () => pod.log.includes('SYNOD_WAITING'));
      expect((await fetch(`${pod.url}/orders/a`)).status).to.equal(503);
      expect(await pod.stop('SIGTERM')).to.deep.equal([0, null]);
    }),
  );

  it(
    'starts with any pod first after all pods were killed and their addresses changed',
    withPods(async () => {
      await startAll();
      await shoppers.during(async () => {});
      await shoppers.verify();
      for (const order of START_ORDERS) {
        await Promise.all(running.map((pod) => pod.stop('SIGKILL')));
        shoppers.endpoints.clear();
        const [first, second, third] = [...order].map(Number) as [number, number, number];
        await expectLiveButNotReady(await start(first));
        await start(second);
        await admit(first, second);
        await start(third);
        await admit(third);
        const response = await fetch(`${running[third]!.url}/orders/book-0`);
        expect(await response.json()).to.include({ state: 'shipping' });
      }
    }),
  );

  it(
    'fails no call under constant load during a rolling restart in which two pods lose their volumes',
    withPods(async () => {
      await startAll();
      await shoppers.during(async () => {
        for (const ordinal of [2, 1, 0]) {
          await terminate(running[ordinal]!);
          if (ordinal !== 2) pods.deleteVolume(ordinal);
          await start(ordinal);
          await admit(ordinal);
        }
      });
      await shoppers.verify();
    }),
  );
});
