import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect } from 'chai';
import { freeAddress, releaseAddress } from '../../../../actors/hosts/processes/free-address.ts';

describe('freeAddress', () => {
  // Linux picks from about 7,000 ports, so without reservations 400 picks would repeat one almost always.
  const COUNT = process.platform === 'linux' ? 400 : 1;

  it('does not return a reserved address again', async () => {
    const addresses: string[] = [];
    while (addresses.length < COUNT) addresses.push(await freeAddress());
    addresses.forEach(releaseAddress);
    expect(new Set(addresses).size).to.equal(COUNT);
  });

  it('returns an address on which a server can listen, and listen again after a restart', async () => {
    const address = await freeAddress();
    const [host, port] = address.split(':');
    for (const server of [createServer(), createServer()]) {
      await once(server.listen(Number(port), host), 'listening');
      expect(server.address()).to.include({ port: Number(port) });
      await once(server.close(), 'close');
    }
    releaseAddress(address);
  });
});
