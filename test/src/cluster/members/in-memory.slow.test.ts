import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { moduleBeside } from '../../../files.ts';
import { until } from '../../../until.ts';
import { ended, Workplace } from '../../cli/synod-process.ts';
import { expectRepaired, Hosts, type Member } from './hosts.ts';

const MODULE = fileURLToPath(moduleBeside('../programs/greeters-protocol', import.meta.url));
const IN_MEMORY = { journal: 'memory', dataDir: undefined };

describe('a member whose journal is in memory', () => {
  async function found(hosts: Hosts): Promise<Member[]> {
    const members = [0, 1, 2].map((node) => hosts.start(node, IN_MEMORY));
    await (await members[0]!.store()).put('colour', 'red');
    for (const [node, member] of members.entries()) await expectRepaired(member, node, 'red');
    return members;
  }

  for (const protocol of ['raft', 'paxos'] as const) {
    it(`rejoins after each restart, so the data outlives every node: ${protocol}`, async () => {
      await using hosts = await Hosts.open(protocol);
      const members = await found(hosts);
      expect(members.flatMap(({ reports }) => reports).join()).not.to.include('SYNOD_REJOINING');
      for (const node of [0, 1, 2, 0]) {
        await members[node]!.stop();
        members[node] = hosts.start(node, IN_MEMORY);
        await members[node].reported(/SYNOD_REJOINING/);
        await expectRepaired(members[node], node, 'red');
      }
      const cluster = await members[1]!.joined;
      await cluster.fail(1);
      await expectRepaired(members[1]!, 1, 'red');
    });
  }

  it('waits after a majority has restarted, and starts empty only after all have', async () => {
    await using hosts = await Hosts.open('raft');
    const members = await found(hosts);
    await Promise.all([members[0]!.stop(), members[1]!.stop()]);
    const restarted = [0, 1].map((node) => hosts.start(node, IN_MEMORY));
    await restarted[0]!.reported(/SYNOD_WAITING.*a majority with data.*stop all nodes and start them again/);
    await members[2]!.stop();
    await restarted[0]!.reported(/SYNOD_WAITING.*a new cluster needs all of its members/);
    expect(await (await hosts.start(2, IN_MEMORY).store()).get('colour')).to.equal(undefined);
  });

  it('replaces a Raft member that is down', async () => {
    await using hosts = await Hosts.open('raft');
    const members = await found(hosts);
    await members[0]!.stop();
    const added = hosts.start(3, {
      ...IN_MEMORY,
      joins: true,
      members: { ...hosts.members, 3: await freeAddress() },
    });
    const cluster = await members[1]!.joined;
    await until(() => cluster.nodes.includes(3) && cluster.isUp(3));
    expect(await cluster.replaceNode(0)).to.equal(3);
    await expectRepaired(added, 3, 'red');
  });

  describe('synod serve --journal memory', () => {
    it('warns, serves clients and metrics, and writes no file', async () => {
      using workplace = new Workplace();
      await using hosts = await Hosts.open('raft');
      const metrics = await freeAddress();
      const members = Object.entries(hosts.members).map((entry) => entry.join('='));
      const child = workplace.start([
        'serve',
        '--journal',
        'memory',
        '--node',
        '0',
        '--members',
        members.join(),
        '--listen-metrics',
        metrics,
      ]);
      const exit = ended(child);
      try {
        const others = [1, 2].map((node) => hosts.start(node, IN_MEMORY));
        await (await others[0]!.store()).put('colour', 'red');
        await until(async () => (await fetch(`http://${metrics}/health`)).ok);
        expect(await (await fetch(`http://${metrics}/metrics`)).text()).to.include('synod_serving 1');
        expect(workplace.leftBehind).to.deep.equal([]);
      } finally {
        child.kill('SIGTERM');
      }
      expect((await exit).stdout).to.match(
        /data in memory\n.*stopping a majority of the nodes can lose all data/,
      );
    });

    for (const [flags, reason] of [
      ['--journal memory --data folder', 'cannot be combined with a data folder'],
      ['--journal memory --protocol 2pc', 'no other protocol can repair a node'],
      ['--journal memory --protocol eventual', 'no other protocol can repair a node'],
      ['--journal memory --protocol MODULE', 'no other protocol can repair a node'],
      ['--journal memory --members 0=localhost:1,1=localhost:2', 'requires at least three members'],
      ['--journal lmdb', "required option '--data <folder>'"],
    ] as const)
      it(`rejects ${flags}`, async () => {
        using workplace = new Workplace();
        const line = `serve --node 0 --members 0=localhost:1,1=localhost:2,2=localhost:3 ${flags}`;
        const { status, stderr } = await workplace.run(
          line.split(' ').map((word) => (word === 'MODULE' ? MODULE : word)),
        );
        expect(stderr).to.include(reason);
        expect(status).to.equal(2);
      });
  });
});
