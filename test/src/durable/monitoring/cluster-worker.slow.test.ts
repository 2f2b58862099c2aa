import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { moduleBeside, nodeArguments } from '../../../files.ts';

describe('actor systems in the workers of node:cluster', () => {
  it('get their own free ports for the metrics and the inspector', async () => {
    const script = nodeArguments(moduleBeside('./cluster-worker', import.meta.url));
    const addresses: string[] = JSON.parse((await promisify(execFile)(process.execPath, script)).stdout);
    expect(new Set(addresses).size, addresses.join()).to.equal(4);
  });
});
