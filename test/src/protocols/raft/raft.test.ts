import { expect } from 'chai';
import { raftOf, staleGet } from '../../tools/simulation/support/raft-scene.ts';

describe('a Raft leader', () => {
  it('does not accumulate heartbeat rounds, even in a single-node cluster', async () => {
    for (const nodes of [1, 3]) {
      await using scene = await raftOf({ nodes });
      await scene.simulated.run(2000);
      expect(scene.roles.servers.get('0')!.roundsMs.size, `${nodes} nodes`).to.be.at.most(2);
    }
  });
});

describe('a Raft server that is down', () => {
  it('is sent only heartbeats, and no entries or snapshots', async () => {
    const dropped: string[] = [];
    await using scene = await raftOf({
      settings: { logKeptBytes: 500 },
      trace: (record) => {
        if (record.event === 'drop' && record.to === '2') dropped.push(...record.messages);
      },
    });
    const { simulated, roles } = scene;
    await simulated.cluster.crash(2);
    // Force a new leader, which knows nothing about the progress of node 2.
    await simulated.cluster.crash(0);
    await simulated.runWhile(simulated.cluster.restart(0), 1000);
    for (let turn = 0; turn < 20; turn++) await scene.put(`key-${turn}`, 'x'.repeat(100));
    await simulated.run(1000);
    const leader = String(await scene.leader());
    expect(roles.servers.get(leader)!.log.base.index).to.be.above(0);
    dropped.length = 0;
    await simulated.run(3000);
    expect(new Set(dropped)).to.deep.equal(new Set(['heartbeat']));
    expect(roles.replicas.get(leader)!.sendingTo.size).to.equal(0);
  });
});

describe('a Raft follower', () => {
  it('recovers the commit index after a restart without any new write', async () => {
    // The follower crashes before its applied state is on disk, so it restarts without a commit index.
    await using scene = await raftOf({ settings: { writeBehindMs: 60_000 } });
    await scene.put('key', 'value');
    await scene.settle();
    await scene.simulated.cluster.crash(2);
    await scene.simulated.runWhile(scene.simulated.cluster.restart(2), 1000);
    await scene.settle(500);
    expect(await staleGet(scene, 2, 'key')).to.equal('value');
    expect(scene.roles.leaderships).to.have.length(1);
  });

  it('serves stale reads after a restart without any new write, if its state was on disk', async () => {
    await using scene = await raftOf({});
    await scene.put('key', 'value');
    await scene.simulated.run(400);
    expect(scene.roles.retained()).to.deep.equal({});
    await scene.simulated.cluster.crash(2);
    await scene.simulated.runWhile(scene.simulated.cluster.restart(2), 1000);
    expect(await staleGet(scene, 2, 'key')).to.equal('value');
  });

  it('learns of a commit that it missed while disconnected, without any new write', async () => {
    await using scene = await raftOf({});
    const { simulated } = scene;
    const setIncomingLinks = (connected: boolean) => {
      for (const other of ['0', '1']) simulated.host.linkOneWay(other, '2', connected);
    };
    let cut = false;
    // Cut the links so that the follower acknowledges the entry but misses the commit notification.
    simulated.host.inspect((event) => {
      if (event.type !== '@xstate.action' || event.action.type !== 'handleAppendEntries') return;
      if (event.actorRef.node !== '2' || cut) return;
      cut = true;
      simulated.host.clock.soon(() => setIncomingLinks(false));
    });
    await scene.put('key', 'value');
    expect(cut).to.equal(true);
    await simulated.run(250);
    expect(scene.roles.servers.get('2')!.log.commitIndex).to.be.below(
      scene.roles.servers.get('0')!.log.commitIndex,
    );
    setIncomingLinks(true);
    await scene.settle(500);
    expect(scene.roles.leaderships).to.have.length(1);
  });
});
