import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { pause, seededRandom } from '../../../../actors/core/world.ts';
import type { NodeNetwork } from '../../../../actors/network/node-network.ts';
import type { NatsSettings } from '../../../../actors/network/transports/nats-connector.ts';
import { loadNats } from '../../../../actors/network/transports/nats-library.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { ROOT } from '../../../files.ts';
import { natsAccount } from '../../../nats-account.ts';
import { NatsServer, needsNatsServer } from '../../../nats-server.ts';
import { needs } from '../../../requirements.ts';
import { until } from '../../../until.ts';
import { type StationOptions, stationNetwork } from '../station.ts';

interface Station {
  readonly network: NodeNetwork;
  readonly received: Buffer[];
  readonly warnings: string[];
}

const addresses = { '0': 'synod.test.0', '1': 'synod.test.1' };

describe('NodeNetwork over NATS', function () {
  needsNatsServer(this);
  let folder = '';
  let server: NatsServer;
  const open: NodeNetwork[] = [];

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(async () => {
    for (const network of open.splice(0)) network.close();
    await server[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true, force: true });
  });

  async function station(
    name: '0' | '1',
    changes: Partial<StationOptions> = {},
    account: Partial<NatsSettings> = {},
  ): Promise<Station> {
    const received: Buffer[] = [];
    const warnings: string[] = [];
    const settings: StationOptions = {
      cluster: 'test',
      protocol: 'raft',
      listen: addresses[name],
      addresses,
      transport: { kind: 'nats', servers: [server.address], ...account },
      folder: `folder of ${name}`,
      nodeFolder: join(folder, name),
      ...changes,
    };
    const network = stationNetwork(name, settings, {
      receive: (frame) => received.push(Buffer.from(frame)),
      down: () => {},
      warn: (error) => warnings.push(error.message),
    });
    open.push(network);
    await network.open();
    return { network, received, warnings };
  }

  it('delivers frames in order in both directions, including frames larger than a NATS message', async () => {
    server = await NatsServer.start('max_payload: 4096');
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    const sent = [1, 4092, 4093, 9_000_000, 5].map((length, number) => Buffer.alloc(length, 0x90 + number));
    for (const frame of sent) one.network.send('1', frame);
    other.network.send('0', sent[0]!);
    await until(() => other.received.length === sent.length && one.received.length === 1);
    expect(other.received.map((frame, number) => frame.equals(sent[number]!))).to.deep.equal([
      true,
      true,
      true,
      true,
      true,
    ]);
    expect([...one.warnings, ...other.warnings]).to.deep.equal([]);
  });

  it('reconnects after the server is killed and restarted', async () => {
    server = await NatsServer.start();
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    await server.kill();
    await until(() => !one.network.reaches('1') && !other.network.reaches('0'));
    expect(one.warnings.join()).to.contain(`the NATS server at ${server.address} is unreachable`);
    await server.start();
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    one.network.send('1', Buffer.from([0x90]));
    await until(() => other.received.length === 1);
  });

  it('drops frames when the server stalls and the send buffer is full', async () => {
    server = await NatsServer.start();
    const one = await station('0');
    await station('1');
    await until(() => one.network.reaches('1'));
    server.stall();
    const frame = Buffer.alloc(8 * 1024 * 1024, 0x90);
    let sent = 0;
    while (one.network.send('1', frame)) {
      sent += 1;
      await pause(realClock, 1);
    }
    // The limit is the same as for a link between threads.
    expect(sent).to.equal(7);
  });

  it('rejects a node with another protocol, and both sides report the reason', async () => {
    server = await NatsServer.start();
    const one = await station('0');
    const other = await station('1', { protocol: 'paxos' });
    await until(() => one.warnings.length > 0 && other.warnings.length > 0);
    expect(one.warnings.join()).to.contain('it runs paxos, but node 0 runs raft');
    expect(other.warnings.join()).to.contain('it runs paxos, but node 0 runs raft');
  });

  it('rejects a second process that runs the same node', async () => {
    server = await NatsServer.start();
    await station('0');
    const second = await station('0').catch((error: unknown) => error);
    expect(second).to.have.property('code', 'SYNOD_ADDRESS');
    expect(second).to.have.property('message').that.contains('another process runs this node');
  });

  it('lets a user act as a node only if its account permits that', async () => {
    server = await NatsServer.start(`authorization: { users: [
      { user: node, password: n, permissions: { publish: "synod.>", subscribe: "synod.>" } }
      { user: client, password: c, permissions: { publish: "synod.*.*.client.*", subscribe: "synod.*.*.reply.*" } }
    ] }`);
    const one = await station('0', {}, { user: 'node', password: 'n' });
    const second = await station('0', {}, { user: 'node', password: 'n' }).catch((error: unknown) => error);
    expect(second).to.have.property('code', 'SYNOD_ADDRESS');
    expect(one.warnings).to.deep.equal([]);
    const wrong = await station('1', {}, { user: 'node', password: 'x' }).catch((error: unknown) => error);
    expect(wrong).to.have.property('code', 'SYNOD_NOT_REACHED');
    expect(wrong)
      .to.have.property('message')
      .that.matches(/authorization/i);
    const client = await station('1', {}, { user: 'client', password: 'c' });
    await until(() => client.warnings.some((warning) => warning.includes('"synod.test.0.node.*"')));
    expect(one.network.reaches('1') || client.network.reaches('0')).to.equal(false);
  });

  it('blames the credentials, and not the permissions, when the password changes', async function () {
    needs(this, 'SIGHUP', process.platform !== 'win32');
    const configOf = (password: string) =>
      `authorization: { users: [{ user: node, password: ${password} }] }`;
    server = await NatsServer.start(configOf('old'));
    const { warnings } = await station('0', {}, { user: 'node', password: 'old' });
    server.reload(configOf('new'));
    await until(() => warnings.some((warning) => warning.includes('credentials that the server accepts')));
    expect(warnings.join()).not.to.include('permissions');
  });

  it('names the limit, and not the permissions, when the server allows too few subscriptions', async () => {
    server = await NatsServer.start('max_subscriptions: 2');
    const { warnings } = await station('0');
    await until(() => warnings.length > 0);
    expect(warnings[0]).to.include('raise max_subscriptions').and.not.include('permissions');
  });

  it('accepts users with a credentials file and rejects others', async () => {
    const { config, credentials } = await natsAccount();
    server = await NatsServer.start(config);
    const one = await station('0', {}, { credentials });
    const other = await station('1', {}, { credentials });
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    const refused = await station('1').catch((error: unknown) => error);
    expect(refused).to.have.property('code', 'SYNOD_NOT_REACHED');
  });

  it('connects with TLS, and rejects a server without it', async () => {
    const path = (file: string) => fileURLToPath(new URL(`test/certificates/${file}`, ROOT));
    const files = { ca_file: path('ca.pem'), cert_file: path('node.pem'), key_file: path('node.key') };
    server = await NatsServer.start(`tls: ${JSON.stringify({ ...files, verify: true })}`);
    const read = (file: string) => readFileSync(path(file), 'utf8');
    const tls = { ca: read('ca.pem'), cert: read('client.pem'), key: read('client.key') };
    const one = await station('0', {}, { tls });
    const other = await station('1', {}, { tls });
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    for (const network of open.splice(0)) network.close();
    await server[Symbol.asyncDispose]();
    server = await NatsServer.start();
    expect((await station('0', {}, { tls })).warnings.join()).to.contain("server does not support 'tls'");
  });

  it('ignores garbage that is published on its subjects', async () => {
    server = await NatsServer.start();
    const one = await station('0');
    const other = await station('1');
    await until(() => one.network.reaches('1') && other.network.reaches('0'));
    const { connect } = await loadNats();
    const stranger = await connect({
      servers: [server.address],
      timeout: 1000,
      pingInterval: 1000,
      reconnect: false,
    });
    const random = seededRandom(7);
    const garbage = (length: number) => Buffer.from(Array.from({ length }, () => random.integer(0, 255)));
    for (let number = 0; number < 1000; number++) {
      const kind = ['node', 'client', 'reply', 'claim', 'other'][random.integer(0, 4)];
      const first = random.integer(0, 1) === 0 ? Buffer.alloc(4) : garbage(random.integer(0, 4));
      const message = Buffer.concat([first, garbage(random.integer(0, 100))]);
      stranger.publish(`synod.test.0.${kind}.${random.integer(0, 50)}`, message);
    }
    await stranger.flush();
    for (let number = 0; number < 50; number++) other.network.send('0', Buffer.from([0x90, number]));
    await until(() => one.received.length === 50);
    expect(one.received.map((frame) => frame[1])).to.deep.equal(Array.from({ length: 50 }, (_, n) => n));
    await stranger.close();
  });
});
