import { join } from 'node:path';
import { expect } from 'chai';
import { joinCluster } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { counter } from '../../machines/replication/counter.ts';
import { until } from '../../until.ts';
import { ended, Workplace } from './synod-process.ts';

describe('synod serve with deferred operations', () => {
  it('lists them in `synod status`, and discards them up to --discard-deferred-until', async () => {
    using workplace = new Workplace();
    const members = { 0: await freeAddress() };
    const dataDir = join(workplace.path, '0');
    let position = 0;
    {
      const options = { node: 0, members, dataDir, application: counter, settings: { writeBehindMs: 1e9 } };
      await using cluster = await joinCluster({ protocol: 'raft', ...options });
      const client = await cluster.client();
      await client.execute(counter, ['a', 1]);
      position = (await cluster.status()).nodes[0]!.applied!;
      await client.execute(counter, ['a', 1]);
      await cluster.crash(0);
    }
    const list = `0=${members[0]}`;
    const serve = ['serve', '--node', '0', '--members', list, '--data', dataDir];
    for (const [flags, count] of [
      [[], 2],
      [['--discard-deferred-until', `counter=${position}`], 1],
    ] as const) {
      const node = workplace.start([...serve, ...flags]);
      const output = ended(node);
      try {
        await until(async () => {
          const { stdout } = await workplace.run(['status', '--connect', members[0]]);
          return stdout.includes(`deferred operations of "counter" on node 0: ${count}\n`);
        });
      } finally {
        node.kill('SIGKILL');
        await output;
      }
    }
    for (const [flags, problem] of [
      [['--discard-deferred-until', '120'], 'must be a list such as'],
      [['--discard-deferred-until', 'kv=1', '--protocol', 'eventual'], 'requires --protocol raft or paxos'],
    ] as const) {
      const { status, stderr } = await workplace.run([...serve, ...flags]);
      expect(status).to.equal(2);
      expect(stderr).to.include(problem);
    }
  });
});
