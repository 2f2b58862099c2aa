import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { until } from '../../../until.ts';

const INSTANCE = join(import.meta.dirname, `instance${extname(import.meta.filename)}`);

describe('a task of a service in three processes', () => {
  for (const protocol of ['raft', 'paxos'])
    for (const [signal, leaseMs] of [
      ['SIGKILL', 3000],
      // The test would time out if the successor had to wait for this lease.
      ['SIGTERM', 3_600_000],
    ] as const)
      it(`moves to another instance after ${signal}, with a higher token: ${protocol}`, async () => {
        using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-test-'));
        const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
        const starts: { node: number; token: number }[] = [];
        let competing = 0;
        const instances = [0, 1, 2].map((node) => {
          const options = { protocol, node, members, leaseMs, dataDir: join(folder.path, `${node}`) };
          const child = fork(INSTANCE, [JSON.stringify(options)]);
          child.on('message', ({ type, token }: { type: string; token: number }) => {
            if (type === 'started') starts.push({ node, token });
            else competing += 1;
          });
          return { child, exit: once(child, 'exit') };
        });
        try {
          await until(() => competing === 3 && starts.length > 0);
          const first = starts.at(-1)!;
          instances[first.node]!.child.kill(signal);
          const [status] = await instances[first.node]!.exit;
          await until(() => starts.at(-1)!.node !== first.node);
          expect(starts.at(-1)!.token).to.be.above(first.token);
          if (signal === 'SIGTERM') expect(status).to.equal(0);
        } finally {
          for (const { child } of instances) child.kill('SIGKILL');
          await Promise.all(instances.map(({ exit }) => exit));
        }
      });
});
