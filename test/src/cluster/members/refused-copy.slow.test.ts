import { cpSync, rmSync } from 'node:fs';
import { expect } from 'chai';
import { joinCluster, kv, type TransactionCluster } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { rejectionOf } from '../../../errors.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../../durable/harness.ts';

describe('a node whose old copy was refused, and that no peer can repair', () => {
  const newPath = temporaryPaths();

  for (const [protocol, remedy] of [
    ['2pc', 'start this one last'],
    ['raft', 'including this one again'],
  ] as const)
    it(`starts once the operator has followed the remedy: ${protocol}`, async () => {
      const members = { 0: await freeAddress(), 1: await freeAddress() };
      const folders = [newPath(), newPath()];
      const copies = [newPath(), newPath()];
      const warnings: string[] = [];
      const onWarning = ({ message }: Error) => void warnings.push(message);
      const options = { protocol, members, onWarning, ...(protocol === 'raft' && { application: kv }) };
      const start = (node: number) => joinCluster({ ...options, node, dataDir: folders[node]! } as never);
      const restore = (node: number): void => {
        rmSync(folders[node]!, { recursive: true });
        cpSync(copies[node]!, folders[node]!, { recursive: true });
      };
      for (const member of await Promise.all([start(0), start(1)])) await member.close();
      for (const node of [0, 1]) cpSync(folders[node]!, copies[node]!, { recursive: true });
      const [witness, replaced] = await Promise.all([start(0), start(1)]);
      // A member is ready once its client reaches all nodes, but the witness must have received a message from the other node.
      if (protocol === '2pc')
        await (await (witness as unknown as TransactionCluster).client()).put('key', 'value', PATIENT);
      await replaced.close();
      restore(1);
      const { message } = await rejectionOf(start(1));
      await witness.close();
      expect(message).to.include(remedy);

      restore(0);
      if (protocol === 'raft') restore(1);
      warnings.length = 0;
      const first = start(0);
      await until(() => warnings.some((warning) => warning.includes('of the members, and is missing')));
      for (const member of await Promise.all([first, start(1)])) await member.close();
    });
});
