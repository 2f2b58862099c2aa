import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../../actors/core/world.ts';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { Dialer } from '../../../actors/network/dialer.ts';
import type { Welcome } from '../../../actors/network/handshake.ts';
import { Listener } from '../../../actors/network/listener.ts';
import { openTransport } from '../../../actors/network/transports/open-transport.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { until } from '../../until.ts';
import { stationNetwork } from './station.ts';

describe('a peer of an earlier release whose handshake has no standing', () => {
  const closers: (() => void)[] = [];
  afterEach(() => {
    for (const close of closers.splice(0)) close();
  });

  /** Starts node 0, which is empty, and node 1, which uses the handshake of releases up to data format 5. */
  async function startBoth() {
    const nodeFolder = join(mkdtempSync(join(tmpdir(), 'synod-test-')), '0');
    const addresses = { 0: await freeAddress(), 1: await freeAddress() };
    const world = { clock: realClock, random: seededRandom(1) };
    const reasons: string[] = [];
    const nothing = (): void => {};
    const transport = openTransport({ kind: 'tcp' }, world, nothing);
    const earlier = { protocol: 'raft', folder: 'folder of 1' };
    const welcome: Welcome = { synod: 'welcome', version: 2, node: '1', addresses, ...earlier };
    const listener = new Listener(realClock, transport, {
      answer: () => welcome,
      frame: nothing,
      ...{ opened: nothing, closed: nothing, refused: nothing },
    });
    await listener.listen(addresses[1]);
    const dialer: Dialer = new Dialer('0', world, transport, {
      addresses: () => [addresses[0]],
      hello: () => ({
        synod: 'hello',
        versions: { min: 1, max: 2 },
        cluster: 'test',
        from: '1',
        to: '0',
        address: addresses[1],
        ...earlier,
      }),
      objection: () => undefined,
      failed: () => reasons.push(dialer.failure!),
      ...{ frame: nothing, up: nothing, updated: nothing, down: nothing, warn: nothing },
    });
    const settings = {
      cluster: 'test',
      protocol: 'raft',
      listen: addresses[0],
      addresses,
      transport: { kind: 'tcp' },
    } as const;
    const network = stationNetwork(
      '0',
      { ...settings, folder: 'folder of 0', nodeFolder },
      {
        receive: nothing,
        ...{ down: nothing, warn: nothing },
      },
    );
    closers.push(() => {
      for (const part of [network, dialer, listener, transport]) part.close();
      rmSync(join(nodeFolder, '..'), { recursive: true });
    });
    await network.open();
    return { network, reasons };
  }

  it('is refused in both directions, and told to upgrade', async () => {
    const { network, reasons } = await startBoth();
    await until(() =>
      reasons.some((reason) => reason.includes('node 1 runs a release of Synod that is too old')),
    );
    expect(network.reaches('1')).to.equal(false);
    expect(network.member.view.roster.nodes).to.not.have.property('1');
  });
});
