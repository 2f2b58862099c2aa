import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { useTemporaryFolder } from '../../temporary-folder.ts';

/** Prints the result of an operation or a query, or the code of the error, and is then killed. */
const PROGRAM = `
import { RATE } from './rate.mjs';
export const account = {
  name: 'account',
  module: import.meta.url,
  version: '1',
  apply(amount, state) {
    state.put('credit', [amount * RATE, Date.now(), crypto.randomUUID()]);
    return state.get('credit');
  },
  query: (_, state) => state.get('credit'),
};
async function main([synod, protocol, task]) {
  const { createCluster } = await import(synod);
  const dataDir = import.meta.dirname + '/data';
  const client = await (await createCluster({ protocol, nodes: 3, application: account, dataDir, onWarning() {} })).client();
  return task === 'credit' ? client.execute(account, 100) : client.query(account, null);
}
if (import.meta.main)
  main(process.argv.slice(2))
    .catch((error) => error.code)
    .then((result) => process.stdout.write(JSON.stringify(result), () => process.kill(process.pid, 'SIGKILL')));
`;

describe('a cluster that is killed right after an operation', () => {
  const folder = useTemporaryFolder();

  for (const protocol of ['raft', 'paxos'])
    it(`refuses an edit of an imported file, and gives the same result with the old code: ${protocol}`, () => {
      const program = join(folder(), 'account.mjs');
      writeFileSync(program, PROGRAM);
      const run = (rate: number, task: string): unknown => {
        writeFileSync(join(folder(), 'rate.mjs'), `export const RATE = ${rate};`);
        const args = [program, import.meta.resolve('synod'), protocol, task];
        return JSON.parse(spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout);
      };
      const acknowledged = run(1, 'credit');
      expect(acknowledged).to.be.an('array').that.includes(100);
      // On a slow machine, the nodes may have saved the result before the kill.
      expect(run(0.1, 'read')).to.deep.oneOf(['SYNOD_REPLAY_DIFFERS', acknowledged]);
      expect(run(1, 'read')).to.deep.equal(acknowledged);
    });
});
