import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../../actors/core/world.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { Dialer } from '../../../actors/network/dialer.ts';
import type { Refusal, Welcome } from '../../../actors/network/handshake.ts';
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
  async function startBoth(refusal?: Refusal) {
    const nodeFolder = join(mkdtempSync(join(tmpdir(), 'synod-test-')), '0');
    const addresses = { 0: await freeAddress(), 1: await freeAddress() };
    const world = { clock: realClock, random: seededRandom(1) };
    const received = { 0: [] as unknown[], 1: [] as unknown[] };
    const reasons: string[] = [];
    const nothing = (): void => {};
    const transport = openTransport({ kind: 'tcp' }, world, nothing);
    const earlier = { protocol: 'raft', folder: 'folder of 1' };
    const welcome: Welcome = { synod: 'welcome', version: 2, node: '1', addresses, ...earlier };
    const listener = new Listener(realClock, transport, {
      answer: () => refusal ?? welcome,
      frame: (frame) => received[1].push(unpack(frame)),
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
        receive: (frame) => received[0].push(unpack(frame)),
        ...{ down: nothing, warn: nothing },
      },
    );
    closers.push(() => {
      for (const part of [network, dialer, listener, transport]) part.close();
      rmSync(join(nodeFolder, '..'), { recursive: true });
    });
    await network.open();
    return { network, dialer, received, reasons };
  }

  it('exchanges frames with the legacy peer and sends it no progress messages', async () => {
    const { network, dialer, received } = await startBoth();
    await until(() => network.reaches('1') && dialer.isUp);
    network.send('1', pack(['there']));
    dialer.send(pack(['back']));
    await until(() => received[0].length > 0 && received[1].length > 0);
    expect(received).to.deep.equal({ 0: [['back']], 1: [['there']] });
    expect(network.member.view.roster.nodes).to.deep.equal({ 0: 'folder of 0', 1: 'folder of 1' });
  });

  it('does not start an empty node if the legacy peer remembers another data folder for it', async () => {
    const { network, reasons } = await startBoth({
      synod: 'refusal',
      reason: 'node 0 comes with another data folder than before',
    });
    await until(() =>
      reasons.some((reason) => reason.includes('node 1 runs an earlier release and rejects it')),
    );
    expect(network.member.view.roster.nodes).to.deep.equal({});
  });
});
