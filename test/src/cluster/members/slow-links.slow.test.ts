import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { expect } from 'chai';
import { Hosts } from './hosts.ts';

const ONE_WAY_MS = 125;

/** Forwards connections to an address, and delays their bytes in both directions. */
async function delayingProxy(address: string, cleanUp: DisposableStack): Promise<string> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const forward = (from: Socket, to: Socket): void => {
    cleanUp.defer(() => void from.destroy());
    from.on('error', () => {});
    from.on('data', (data) => setTimeout(() => to.writable && to.write(data), ONE_WAY_MS).unref());
    from.on('close', () => setTimeout(() => to.destroy(), ONE_WAY_MS).unref());
  };
  const server: Server = createServer({ noDelay: true }, (client) => {
    const target = connect({ host: hostname, port: Number(port), noDelay: true });
    forward(client, target);
    forward(target, client);
  });
  cleanUp.defer(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

for (const protocol of ['raft', 'paxos'] as const) {
  describe(`${protocol} on hosts with round trips of ${2 * ONE_WAY_MS} ms`, () => {
    it('commits with the default settings, measures the round trips, and replaces its leader', async () => {
      using cleanUp = new DisposableStack();
      await using hosts = await Hosts.open(protocol);
      const own = Object.values(hosts.members);
      const members = { ...(await Promise.all(own.map((address) => delayingProxy(address, cleanUp)))) };
      const started = own.map((listen, node) => hosts.start(node, { members, listen }));
      const [cluster] = await Promise.all(started.map(({ joined }) => joined));
      await (await started[0]!.store()).put('colour', 'red');

      const { leader, nodes } = await cluster!.status();
      const roundTripsMs = Object.values(nodes[leader!]!.times!.roundTripMs);
      expect(Math.min(...roundTripsMs)).to.be.above(1.9 * ONE_WAY_MS);

      const store = await started[(leader! + 1) % 3]!.store();
      await started[leader!]!.stop();
      await store.put('colour', 'blue');
      expect(await store.get('colour')).to.equal('blue');
    });
  });
}
