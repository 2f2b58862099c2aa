import dns from 'node:dns/promises';
import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { mock } from 'node:test';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { defaultListenAddress } from '../../../../src/cluster/network/listen-address.ts';
import { joinCluster } from '../../../../src/index.ts';
import { credentialsOf } from '../../../certificate-files.ts';
import { rejectionOf } from '../../../errors.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

const ALL_INTERFACES = ['[::]:7400', '0.0.0.0:7400'];
const NAMES: Readonly<Record<string, string>> = {
  debian: '127.0.1.1',
  six: '::1',
  alias: '127.0.0.2',
  remote: '192.0.2.1',
  localhost: '127.0.0.1',
  'node0.localhost': '127.0.0.1',
};

describe('the default listen address of a node', () => {
  const folder = useTemporaryFolder();
  beforeEach(() => {
    mock.method(dns, 'lookup', async (name: string) => {
      const address = isIP(name) === 0 ? NAMES[name] : name;
      if (address === undefined) throw new Error(`getaddrinfo ENOTFOUND ${name}`);
      return [{ address, family: isIP(address) }];
    });
  });
  afterEach(() => mock.restoreAll());

  for (const host of ['debian', 'six'])
    it(`is all interfaces if its name resolves to ${NAMES[host]}`, async () => {
      const addresses = { 0: `${host}:7400`, 1: 'remote:7400', 2: 'unknown:7400' };
      expect(await defaultListenAddress('0', addresses)).to.be.oneOf(ALL_INTERFACES);
    });

  for (const host of ['127.0.1.1', '[::1]', 'localhost', 'node0.localhost', 'remote', 'unknown'])
    it(`is the listed address if its host is ${host}`, async () => {
      expect(await defaultListenAddress('0', { 0: `${host}:7400`, 1: 'remote:7401' })).to.equal(
        `${host}:7400`,
      );
    });

  it('lets joinCluster accept connections beyond 127.0.1.1, but not without certificates', async () => {
    const port = Number((await freeAddress()).split(':')[1]);
    const options = {
      protocol: 'eventual',
      node: 0,
      members: { 0: `debian:${port}` },
      dataDir: folder(),
    } as const;
    expect(await rejectionOf(joinCluster(options))).to.include({ code: 'SYNOD_BAD_OPTION' });
    await using _member = await joinCluster({ ...options, tls: credentialsOf('node') });
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    socket.destroy();
  });

  it('is the listed address if another node has the same port on this machine', async () => {
    expect(await defaultListenAddress('0', { 0: 'debian:7400', 1: 'alias:7400' })).to.equal('debian:7400');
  });
});
