import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { connectCluster, kv } from 'synod';
import { inLongRuns } from '../../../long.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';
import { expectRepaired, Hosts } from './hosts.ts';

describe('a node on its own host', () => {
  for (const protocol of ['paxos', ...inLongRuns('raft')] as const) {
    it(`sets corrupt files aside only when a majority can repair the node: ${protocol}`, async () => {
      await using hosts = await Hosts.open(protocol);
      const [, one, two] = await hosts.found();
      await Promise.all([one.stop(), two.stop()]);
      writeFileSync(hosts.path(1, 1, 'journal', 'data.mdb'), Buffer.alloc(65_536, 7));
      const damaged = hosts.start(1);
      expect(await damaged.reported(/SYNOD_WAITING/))
        .to.contain('cannot be read')
        .and.contain(`node 2 at ${hosts.members[2]}`);
      expect(existsSync(hosts.path(1, 1, 'journal.damaged-1'))).to.equal(false);
      hosts.start(2);
      await expectRepaired(damaged, 1, 'red');
      expect(existsSync(hosts.path(1, 1, 'journal.damaged-1'))).to.equal(true);
    });

    it(`is repaired after a wipe or a rollback, and keeps its cluster id: ${protocol}`, async () => {
      await using hosts = await Hosts.open(protocol);
      const [zero, one] = await hosts.found();
      await one.stop();
      cpSync(hosts.path(1), hosts.path('copy'), { recursive: true });
      for (const [copy, colour] of [
        [undefined, 'green'],
        [hosts.path('copy'), 'blue'],
      ] as const) {
        await (await zero.store()).put('colour', colour);
        hosts.replaceFolder(1, copy);
        const again = hosts.start(1);
        await again.reported(/SYNOD_REJOINING/);
        await expectRepaired(again, 1, colour);
        expect((await again.joined).id).to.equal((await zero.joined).id);
        await again.stop();
      }
    });
  }

  it('rejoins if its folder is found to be an old copy while it loads its program', async () => {
    await using hosts = await Hosts.open('raft');
    const [zero, one, two] = await hosts.found();
    await two.stop();
    cpSync(hosts.path(2), hosts.path('copy'), { recursive: true });
    await (await zero.store()).put('colour', 'blue');
    const later = hosts.start(2);
    await expectRepaired(later, 2, 'blue');
    await Promise.all([zero, one, later].map((member) => member.stop()));
    hosts.replaceFolder(2, hosts.path('copy'));
    // The first import of this module never finishes, so the peers find the node admitted but not running.
    const marker = hosts.path('loading');
    const source = `
      import { existsSync, writeFileSync } from 'node:fs';
      export { kv } from ${JSON.stringify(kv.module)};
      if (!existsSync(${JSON.stringify(marker)})) await new Promise(() => writeFileSync(${JSON.stringify(marker)}, ''));`;
    writeFileSync(hosts.path('application.mjs'), source);
    const module = pathToFileURL(hosts.path('application.mjs')).href;
    const rolledBack = hosts.start(2, { application: { ...kv, module } });
    while (!existsSync(marker)) await sleep(10);
    for (const node of [0, 1]) hosts.start(node);
    await expectRepaired(rolledBack, 2, 'blue');
    expect(existsSync(hosts.path(2, 2, 'journal.damaged-1'))).to.equal(true);
  });

  it('rejects an edited member list, and restarts with the original list', async () => {
    await using hosts = await Hosts.open('raft');
    const [zero] = await hosts.found();
    await zero.stop();
    const edited = hosts.start(0, { members: { 0: hosts.members[0] } });
    expect(await edited.reported(/SYNOD_MEMBERS_DIFFER/)).to.contain('`remove 1`');
    await expectRepaired(hosts.start(0), 0, 'red');
  });

  it('does not bootstrap a second cluster next to a running one that it is not a member of', async () => {
    await using hosts = await Hosts.open('raft');
    await hosts.start(0, { members: { 0: hosts.members[0] } }).joined;
    for (const added of [hosts.start(1), hosts.start(2)])
      expect(await added.reported(/SYNOD_MEMBERS_DIFFER/)).to.contain('synod serve --join');
  });

  it('names the nodes that it is waiting for in its timeout error', async () => {
    await using hosts = await Hosts.open('paxos');
    const alone = hosts.start(0, { timeoutMs: 10_000 });
    expect(await alone.reported(/SYNOD_NO_QUORUM/)).to.contain(
      `node 1 at ${hosts.members[1]} (connect ECONNREFUSED`,
    );
  });

  it('joins with a member list that omits the only other running member', async () => {
    await using hosts = await Hosts.open('raft', 2);
    const alone = { members: { 0: hosts.members[0] } };
    const zero = hosts.start(0, alone);
    await (await zero.store()).put('colour', 'red');
    await hosts.start(1, { joins: true }).joined;
    const cluster = await zero.joined;
    // This process's clients do not dial their own node, so add the new node through a separate connection.
    await using other = await connectCluster({
      members: hosts.members,
      onNodeEnded: () => {},
      timeoutMs: WAIT_MS_MAX,
    });
    await other.whenUp(1);
    await other.addNode();
    await cluster[Symbol.asyncDispose]();
    await expectRepaired(hosts.start(0, alone), 0, 'red');
  });

  it('stops when it is removed, and cannot be started again', async () => {
    await using hosts = await Hosts.open('raft');
    const [zero, one, two] = await hosts.found();
    await (await one.joined).removeNode(0);
    await zero.reported(/SYNOD_NODE_REMOVED/);
    await Promise.all([zero, one, two].map((member) => member.stop()));
    await hosts.start(0).reported(/SYNOD_NODE_REMOVED/);
  });

  it('rejects a modified or missing member.json or cluster.json', async () => {
    await using hosts = await Hosts.open('raft', 1);
    const first = hosts.start(0);
    await (await first.store()).put('colour', 'red');
    await first.stop();
    for (const file of [hosts.path(0, 0, 'member.json'), hosts.path(0, 'cluster.json')]) {
      const text = readFileSync(file, 'utf8');
      writeFileSync(file, text.replace(/"(members|ran)": \[\s*"0"/, '"$1": ["1"'));
      await hosts.start(0).reported(/SYNOD_CORRUPT_FOLDER.*damaged or was edited/);
      rmSync(file);
      await hosts.start(0).reported(/SYNOD_CORRUPT_FOLDER/);
      writeFileSync(file, text);
    }
    await expectRepaired(hosts.start(0), 0, 'red');
  });
});
