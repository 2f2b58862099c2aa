import { PassThrough } from 'node:stream';
import { expect } from 'chai';
import { RemoteNodes } from '../../../../actors/hosts/members/remote-nodes.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';

describe('the connections to remote nodes', () => {
  it('do not grow after closing, when a new member becomes known', () => {
    const sockets = new Map<string, PassThrough>();
    const remote = new RemoteNodes(
      { cluster: 'test', addresses: { 0: 'host0:7400' }, clients: 'clients', own: undefined },
      { clock: realClock, random: derivedRandom(1, 'test') },
      () => ({ receive: () => {}, ended: () => {}, warn: () => {} }),
    );
    remote.open({
      dial: (address) => sockets.set(address, new PassThrough()).get(address),
      listen: async () => {},
      close: () => {},
    });
    remote.reach('1', 'host1:7400');
    remote.close();
    remote.reach('2', 'host2:7400');
    for (const socket of sockets.values()) socket.destroy();
    expect([...sockets.keys()]).to.deep.equal(['host0:7400', 'host1:7400']);
  });
});
