import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { connectCluster, nats, openKeyValueStore } from 'synod';
import { NatsServer, needsNatsServer } from '../../../nats-server.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { Processes } from './processes.ts';

const ACCOUNTS = `
  max_payload: 64KB
  authorization: { users: [
    { user: node, password: n, permissions: { publish: "synod.>", subscribe: "synod.>" } }
    { user: client, password: c, permissions: { publish: "synod.*.*.client.*", subscribe: "synod.*.*.reply.*" } }
  ] }`;

describe('a cluster over NATS', function () {
  needsNatsServer(this);

  it('recovers when the leader or the NATS server is killed', async () => {
    await using server = await NatsServer.start(ACCOUNTS);
    const servers = `nats://node:n@${server.address}`;
    await using processes = await Processes.start('raft', 3, { transport: nats({ servers }) });
    await using cluster = await connectCluster({
      members: [1, 2],
      transport: nats({ servers: server.address, user: 'client', password: 'c' }),
      onNodeEnded: () => {},
    });
    expect(cluster.nodes).to.deep.equal([0, 1, 2]);
    const store = openKeyValueStore(await cluster.client({ timeoutMs: WAIT_MS_MAX }));
    const large = 'blue '.repeat(100_000);
    await store.put('colour', large);
    expect(await store.get('colour')).to.equal(large);

    let leader: number | undefined;
    while (leader === undefined) leader = (await cluster.status()).leader;
    await processes.end(leader, 'SIGKILL');
    await store.put('colour', 'green');
    await processes.start(leader);

    await server.kill();
    const written = store.put('colour', 'red');
    await pause(1000);
    await server.start();
    await written;
    expect(await store.get('colour')).to.equal('red');
    await cluster.whenUp(leader);
    await cluster.settled();
    expect(await store.get('colour', { consistency: 'stale', node: leader })).to.equal('red');
  });
});
