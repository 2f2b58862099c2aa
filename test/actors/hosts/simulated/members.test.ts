import { expect } from 'chai';
import { BadSimulationError } from '../../../../actors/hosts/simulated/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { ask, pingHost } from './ping-host.ts';

describe('SimulatedHost membership', () => {
  it('drops frames to an unknown node, and delivers them once the node is added', async () => {
    const all = pingHost({ nodes: ['a', 'b'], ping: { peers: ['a', 'b', 'd'] } });
    await using host = all.host;
    await host.start(all.nodes);
    await host.run(1000);
    host.send('d', [{ to: 'd/pinger', from: 'clients/test', message: { type: 'ask' } }]);
    await host.run(1500);
    await host.add('d');
    expect(host.nodes).to.deep.equal(['a', 'b', 'd']);
    await host.run(2000);
    expect((await ask(all, 'd')).pongs.length).to.be.greaterThan(5);
    expect(all.received.filter(({ from }) => from === 'd/pinger')).to.have.length(1);
    expect(all.trace.filter(({ event }) => event === 'drop').map((drop) => 'reason' in drop && drop.reason))
      .to.include('down')
      .and.not.include('cut');
  });

  it('removes a node, and treats a later node with the same name as new', async () => {
    const all = pingHost();
    await using host = all.host;
    await host.start(all.nodes);
    await host.run(1000);
    await host.link('a', 'b', false);
    expect((await ask(all, 'b')).logged).to.be.greaterThan(10);
    await host.remove('b');
    await host.remove('b');
    expect(host.nodes).to.deep.equal(['a', 'c']);
    expect(host.removedNodes).to.deep.equal(['b']);
    await host.run(2000);
    await host.add('b');
    expect(host.removedNodes).to.deep.equal([]);
    expect((await ask(all, 'b')).logged).to.be.lessThan(3);
    await host.run(3000);
    const { pongs } = await ask(all, 'b');
    expect(pongs.length).to.be.greaterThan(15);
    // Incarnation numbers continue for a reused name.
    expect(
      all.trace.flatMap((record) => (record.event === 'start' ? `${record.node}${record.life}` : [])),
    ).to.deep.equal(['a1', 'b1', 'c1', 'b2']);
    expect(all.ended).to.deep.equal([]);
  });

  it('does not deliver frames that were in flight to a removed node to its successor', async () => {
    const all = pingHost({ network: { latencyMsMin: 500, latencyMsMax: 500 }, ping: { intervalMs: 5000 } });
    await using host = all.host;
    await host.start(all.nodes);
    host.send('b', [{ to: 'b/pinger', from: 'clients/test', message: { type: 'ask' } }]);
    await host.remove('b');
    await host.add('b');
    await host.run(4000);
    expect(all.received).to.deep.equal([]);
  });

  it('rejects a used or invalid name, a node that cannot start, and removal of the last node', async () => {
    const all = pingHost({ nodes: ['a'], ping: { unloadable: 'd' } });
    await using host = all.host;
    await host.start(['a']);
    for (const name of ['a', '', 'x/y', 'clients']) {
      expect(await rejectionOf(host.add(name)), name).to.be.instanceOf(BadSimulationError);
    }
    expect(await rejectionOf(host.add('d')))
      .to.be.instanceOf(Error)
      .with.property('message', 'cannot load');
    expect(host.nodes).to.deep.equal(['a']);
    expect(await rejectionOf(host.remove('a'))).to.be.instanceOf(BadSimulationError);
    expect(host.nodes).to.deep.equal(['a']);
  });
});
