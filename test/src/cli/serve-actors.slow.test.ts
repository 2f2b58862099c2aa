import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { joinCluster, openActors } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { mail } from './served-mail.ts';
import { ended, Workplace } from './synod-process.ts';

describe('synod serve with actors', () => {
  it('lets a running promise finish before a leader hands over on SIGTERM', async () => {
    using workplace = new Workplace();
    const members = { 0: await freeAddress(), 1: await freeAddress() };
    const log = workplace.file('log', '');
    const node = workplace.start([
      ...['serve', '--node', '0', '--members', `0=${members[0]},1=${members[1]}`],
      ...['--data', join(workplace.path, '0'), '--application', fileURLToPath(mail.module)],
    ]);
    const output = ended(node);
    try {
      const dataDir = join(workplace.path, '1');
      await using cluster = await joinCluster({
        protocol: 'raft',
        node: 1,
        members,
        dataDir,
        application: mail,
        onWarning: () => {},
        onNodeEnded: () => {},
      });
      if ((await cluster.status()).leader !== 0) await cluster.transferLeadership(0);
      await openActors(await cluster.client(), mail).start({ id: 'a', input: log });
      node.kill('SIGTERM');
      await output;
      expect(readFileSync(log, 'utf8')).to.equal('begun\ndelivered\n');
    } finally {
      node.kill('SIGKILL');
      await output;
    }
  });
});
