import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { seededRandom } from '../../../actors/core/world.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { initialRecord, memberFileIn } from '../../../actors/network/identity/member-record.ts';
import type { NodeNetwork } from '../../../actors/network/node-network.ts';
import type { TransportSettings } from '../../../actors/network/transports/open-transport.ts';
import { WIRE_VERSION } from '../../../actors/network/wire.ts';
import { ROOT } from '../../files.ts';
import { until } from '../../until.ts';
import { type StationOptions, stationNetwork } from './station.ts';

interface Station {
  readonly network: NodeNetwork;
  readonly received: string[];
  readonly down: string[];
  readonly warnings: string[];
}

const withTls = (name: string, authority = 'ca'): TransportSettings => {
  const read = (file: string) =>
    readFileSync(fileURLToPath(new URL(`test/certificates/${file}`, ROOT)), 'utf8');
  const credentials = { ca: read(`${authority}.pem`), cert: read(`${name}.pem`), key: read(`${name}.key`) };
  return { kind: 'tcp', credentials };
};

describe('NodeNetwork', () => {
  let folder = '';
  let addresses: Record<string, string> = {};
  const open: NodeNetwork[] = [];

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    addresses = { '0': await freeAddress(), '1': await freeAddress() };
  });
  afterEach(() => {
    for (const network of open.splice(0)) network.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function station(
    name: string,
    changes: Partial<StationOptions> = {},
    removedNodes: () => readonly string[] = () => [],
  ): Promise<Station> {
    const received: string[] = [];
    const warnings: string[] = [];
    const down: string[] = [];
    const settings: StationOptions = {
      cluster: 'test',
      protocol: 'raft',
      listen: addresses[name]!,
      addresses,
      transport: { kind: 'tcp' },
      folder: `folder of ${name}`,
      nodeFolder: join(folder, name),
      removed: removedNodes,
      ...changes,
    };
    const network = stationNetwork(name, settings, {
      receive: (frame, from) => received.push(`${from}: ${Buffer.from(frame)}`),
      down: (peer) => down.push(peer),
      warn: (error) => warnings.push(error.message),
    });
    open.push(network);
    await network.open();
    return { network, received, down, warnings };
  }

  /** Starts two nodes that reject each other, and returns their warnings. */
  async function refusalOf(first: Partial<StationOptions>, second: Partial<StationOptions>): Promise<string> {
    const one = await station('0', first);
    const other = await station('1', second);
    await until(() => one.warnings.length > 0 && other.warnings.length > 0);
    expect(one.network.reaches('1') || other.network.reaches('0')).to.equal(false);
    return [...one.warnings, ...other.warnings].join('\n');
  }

  it('delivers frames in order in both directions, with and without TLS', async () => {
    for (const transport of [{ kind: 'tcp' }, withTls('node')] as const) {
      const one = await station('0', { transport });
      const other = await station('1', { transport });
      await until(() => one.network.reaches('1') && other.network.reaches('0'));
      for (let number = 0; number < 50; number++) one.network.send('1', Buffer.from(String(number)));
      other.network.send('0', Buffer.from('back'));
      await until(() => other.received.length === 50 && one.received.length === 1);
      expect(other.received).to.deep.equal(Array.from({ length: 50 }, (_, number) => `0: ${number}`));
      expect(one.received).to.deep.equal(['1: back']);
      for (const network of open.splice(0)) network.close();
      addresses = { '0': await freeAddress(), '1': await freeAddress() };
    }
  });

  it('accepts a previously unknown node on its first attempt', async () => {
    const one = await station('0', { addresses: { '0': addresses['0']! } });
    const newcomer = await station('1');
    await until(() => one.network.reaches('1') && newcomer.network.reaches('0'));
    expect([...one.warnings, ...newcomer.warnings]).to.deep.equal([]);
  });

  it('discovers other nodes through the peers in its member list', async () => {
    const one = await station('0');
    await station('1');
    const own = await freeAddress();
    const newcomer = await station('2', { listen: own, addresses: { '1': addresses['1']!, '2': own } });
    await until(() => one.network.reaches('2') && newcomer.network.reaches('0'));
  });

  it('reconnects to a node that restarts at another address', async () => {
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1'));
    expect(one.down).to.deep.equal([]);
    other.network.close();
    await until(() => !one.network.reaches('1'));
    expect(one.down).to.deep.equal(['1']);
    const moved = await freeAddress();
    await station('1', { listen: moved, addresses: { ...addresses, '1': moved } });
    await until(() => one.network.reaches('1'));
  });

  it('stops dialing a removed node, and notifies it of the removal when it returns', async () => {
    const removed: string[] = [];
    const one = await station('0', {}, () => removed);
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    removed.push('1');
    other.network.close();
    const peers = () =>
      Object.keys(JSON.parse(readFileSync(join(folder, '0', 'member.json'), 'utf8')).addresses);
    await until(() => peers().length === 0);
    const back = await station('1');
    await until(() => back.warnings.length > 0);
    expect(back.warnings[0]).to.match(/node 1 was removed from the cluster/);
    one.network.close();
    const again = await station('1');
    await until(() => again.warnings.length > 0);
    expect(again.warnings[0], 'the node remembers its removal without a peer').to.match(
      /node 1 was removed from the cluster/,
    );
    expect(one.network.reaches('1')).to.equal(false);
    expect(peers()).to.deep.equal([]);
  });

  it('accepts a new node after 2,000 nodes have been replaced', async () => {
    const gone = Array.from({ length: 2000 }, (_, index) => String(index + 2));
    const nodes = Object.fromEntries(['0', ...gone].map((name) => [name, name.padStart(36, '0')]));
    const record = initialRecord('cluster', ['0', '1']);
    memberFileIn(join(folder, '0')).write({
      ...record,
      roster: { cluster: 'cluster', nodes },
      removed: gone,
    });
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    expect(Object.keys(other.network.member.view.roster.nodes)).to.deep.equal(['0', '1']);
  });

  const REFUSED: readonly (readonly [string, Partial<StationOptions>, RegExp])[] = [
    [
      'of another cluster',
      { cluster: 'other' },
      /it belongs to cluster 'other', but node 0 belongs to 'test'/,
    ],
    ['that runs another protocol', { protocol: 'paxos' }, /it runs paxos, but node 0 runs raft/],
  ];
  for (const [what, changes, reason] of REFUSED) {
    it(`rejects a node ${what}, and both sides report the reason`, async () => {
      expect(await refusalOf({}, changes)).to.match(reason);
    });
  }

  it('rejects a node that has lost its data, even after a restart', async () => {
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    for (const network of open.splice(0)) network.close();
    await until(() => !one.network.reaches('1') && !other.network.reaches('0'));
    const again = await station('0');
    const wiped = await station('1', { folder: 'an empty one', nodeFolder: join(folder, 'empty') });
    await until(() => wiped.warnings.length > 0);
    expect(wiped.warnings[0]).to.contain(
      'the data folder of node 1 is empty, but the node has run in cluster',
    );
    expect(again.network.reaches('1')).to.equal(false);
  });

  it('rejects a node that presents a client certificate or one from an unknown authority', async () => {
    const node = { transport: withTls('node') };
    expect(await refusalOf(node, { transport: withTls('client') })).to.match(/certificate/);
    for (const network of open.splice(0)) network.close();
    addresses = { '0': await freeAddress(), '1': await freeAddress() };
    const one = await station('0', node);
    const stranger = await station('1', { transport: withTls('stranger', 'other-ca') });
    await until(() => one.warnings.length > 0);
    expect(one.network.reaches('1') || stranger.network.reaches('0')).to.equal(false);
  });

  it('refuses a later release by its wire version alone, and warns once', async () => {
    const one = await station('0');
    const later = WIRE_VERSION + 1;
    const hello = pack({
      synod: 'hello',
      versions: { min: later, max: later },
      from: '1',
      standing: 'of a new kind',
    });
    const remedy = `runs a release of Synod with wire version ${later}, which cannot run beside a release with wire version ${WIRE_VERSION}`;
    for (const _ of ['first attempt', 'second attempt']) {
      const socket = connect(Number(addresses['0']!.split(':')[1]), '127.0.0.1');
      socket.write(Buffer.concat([Buffer.of(0, 0, 0, hello.length), hello]));
      const answer = unpack(Buffer.concat(await socket.toArray()).subarray(4));
      expect(answer)
        .to.include({ synod: 'refusal', version: WIRE_VERSION })
        .and.property('reason')
        .to.include(`node 1 ${remedy}`);
    }
    expect(one.warnings.filter((warning) => warning.includes(remedy))).to.have.length(1);
  });

  it('closes a connection that sends garbage, with at most one warning', async () => {
    const one = await station('0');
    const random = seededRandom(7);
    const port = Number(addresses['0']!.split(':')[1]);
    const bytes = (length: number) => Buffer.from(Array.from({ length }, () => random.integer(0, 255)));
    const framed = (frame: Uint8Array) => {
      const header = Buffer.alloc(4);
      header.writeUInt32BE(frame.length);
      return Buffer.concat([header, frame]);
    };
    const sent = [
      ...Array.from({ length: 20 }, () => bytes(random.integer(4, 200))),
      ...Array.from({ length: 20 }, () => framed(bytes(random.integer(1, 200)))),
      framed(pack({ synod: 'hello', versions: { min: 1, max: 1 }, cluster: 'test', from: '', to: '0' })),
      framed(pack({ synod: 'hello', versions: 'all' })),
      Buffer.from('GET / HTTP/1.1\r\n\r\n'),
    ];
    for (const piece of sent) {
      const socket = connect(port, '127.0.0.1');
      socket.on('error', () => {});
      socket.end(piece);
      await new Promise((resolve) => socket.once('close', resolve));
    }
    const distinct = await station('1');
    await until(() => one.network.reaches('1') && distinct.network.reaches('0'));
    expect(one.received).to.deep.equal([]);
    expect(one.warnings.length).to.be.at.most(sent.length);
  });
});
