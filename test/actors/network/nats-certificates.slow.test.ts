import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Clock, seededRandom } from '../../../actors/core/world.ts';
import { openTransport } from '../../../actors/network/transports/open-transport.ts';
import type { Transport } from '../../../actors/network/transports/transport.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import { type NatsOptions, nats } from '../../../src/cluster/network/nats.ts';
import { certificatePath, credentialsOf, writeCredentials } from '../../certificate-files.ts';
import { natsAccount } from '../../nats-account.ts';
import { NatsServer, needsNatsServer } from '../../nats-server.ts';
import { until } from '../../until.ts';

interface Client {
  readonly warnings: SynodError[];
  isConnected: boolean;
  retries: number;
}

describe('connections to NATS servers', function () {
  needsNatsServer(this);
  const servers: NatsServer[] = [];
  const open: (() => void)[] = [];
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(async () => {
    for (const close of open.splice(0)) close();
    for (const server of servers.splice(0)) await server[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true, force: true });
  });

  async function start(config: string): Promise<string> {
    const server = await NatsServer.start(config);
    servers.push(server);
    return server.address;
  }

  /** Starts a server that presents this certificate and requires client certificates. */
  function serverWith(name: string): Promise<string> {
    const [ca_file, cert_file, key_file] = ['ca.pem', `${name}.pem`, `${name}.key`].map(certificatePath);
    return start(`tls: ${JSON.stringify({ ca_file, cert_file, key_file, verify: true, timeout: 30 })}`);
  }

  function clientOf(options: NatsOptions): Client {
    const client: Client = { warnings: [], isConnected: false, retries: 0 };
    const clock: Clock = {
      ...realClock,
      after: (_ms, run) => {
        client.retries += 1;
        return realClock.after(5, run);
      },
    };
    const transport: Transport = openTransport(nats(options), { clock, random: seededRandom(1) }, (error) =>
      client.warnings.push(error as SynodError),
    );
    const socket = transport.dial('synod.test.0', '1', () => {
      client.isConnected = true;
    })!;
    socket.on('error', () => {});
    open.push(() => {
      socket.destroy();
      transport.close();
    });
    return client;
  }

  it('accept a certificate that is only for the IP address', async () => {
    const client = clientOf({ servers: await serverWith('only-ip'), tls: credentialsOf('client') });
    await until(() => client.isConnected || client.warnings.length > 0);
    expect(client.warnings).to.deep.equal([]);
  });

  it('accept a certificate that is only for the host name', async () => {
    const address = (await serverWith('only-name')).replace('127.0.0.1', 'localhost');
    const client = clientOf({ servers: address, tls: credentialsOf('client') });
    await until(() => client.isConnected || client.warnings.length > 0);
    expect(client.warnings).to.deep.equal([]);
  });

  const { ca } = credentialsOf('client');
  const FAULTS: readonly (readonly [
    what: string,
    server: string,
    tls: NatsOptions['tls'] & object,
    code: RegExp,
  ])[] = [
    ["the server's certificate has expired", 'expired', credentialsOf('client'), /EXPIRED/],
    ["the server's certificate is not valid yet", 'future', credentialsOf('client'), /NOT_YET_VALID/],
    ["the server's certificate is for another host", 'only-name', credentialsOf('client'), /WRONG_NAME/],
    ["the server's authority is unknown", 'stranger', credentialsOf('client'), /UNKNOWN_AUTHORITY/],
    ["the client's certificate has expired", 'node', credentialsOf('expired'), /EXPIRED/],
    // The alert depends on the version of Go that the server was built with.
    ["the client's authority is unknown", 'node', credentialsOf('stranger'), /UNKNOWN_AUTHORITY|REJECTED/],
    ['the client has no certificate', 'node', { ca }, /MISSING/],
  ];
  for (const [what, server, tls, code] of FAULTS)
    it(`warn once when ${what}`, async () => {
      const client = clientOf({ servers: await serverWith(server), tls });
      // An attempt in which the server's reset overtakes its alert fails without a reason.
      const named = (): SynodError[] => client.warnings.filter(({ code }) => code !== 'SYNOD_NOT_REACHED');
      await until(() => named().length > 0 || client.isConnected);
      client.retries = 0;
      await until(() => client.retries >= 3 || client.isConnected);
      expect(named()).to.have.length(1);
      expect(named()[0]!.code).to.match(code);
    });

  it('warn once per failing server, and use the one that works', async () => {
    const addresses = [await serverWith('expired'), await start('')];
    const tls = credentialsOf('client');
    const failing = clientOf({ servers: addresses, tls });
    await until(() => failing.retries >= 4);
    expect(failing.warnings.map(({ code }) => code)).to.have.members([
      'SYNOD_CERTIFICATE_EXPIRED',
      'SYNOD_TLS_MISMATCH',
    ]);
    const working = clientOf({ servers: [...addresses, await serverWith('node')], tls });
    await until(() => working.isConnected);
  });

  it('trust only the default authorities if the folder has no ca.pem', async () => {
    const { cert, key } = credentialsOf('client');
    const client = clientOf({
      servers: await serverWith('node'),
      tls: writeCredentials(folder, { cert, key }),
    });
    await until(() => client.warnings.some(({ code }) => code === 'SYNOD_CERTIFICATE_UNKNOWN_AUTHORITY'));
    expect(client.isConnected).to.equal(false);
  });

  it('use a renewed certificate', async () => {
    const tls = writeCredentials(folder, credentialsOf('expired'));
    const client = clientOf({ servers: await serverWith('node'), tls });
    await until(() => client.warnings.length > 0);
    writeCredentials(folder, credentialsOf('client'));
    await until(() => client.isConnected);
  });

  it('use a renewed credentials file', async () => {
    const [previous, account] = [await natsAccount(), await natsAccount()];
    const credentials = join(folder, 'node.creds');
    writeFileSync(credentials, previous.credentials);
    const client = clientOf({ servers: await start(account.config), credentials });
    await until(() => client.warnings.length > 0);
    writeFileSync(credentials, account.credentials);
    await until(() => client.isConnected);
  });
});
