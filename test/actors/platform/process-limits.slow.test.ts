import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { COMPILED, moduleBeside, nodeArguments } from '../../files.ts';
import { needs } from '../../requirements.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe('process resource limits', () => {
  const folder = useTemporaryFolder();

  async function run(limit: string, fixture: string, ...args: readonly string[]): Promise<string> {
    const script = nodeArguments(moduleBeside(`../hosts/threads/fixtures/${fixture}`, import.meta.url));
    const command = ['-c', `ulimit ${limit}; exec "$0" "$@"`, process.execPath, ...script, folder(), ...args];
    return (await promisify(execFile)('sh', command)).stdout;
  }

  for (const left of ['10', '75']) {
    it(`fails to start nodes with SYNOD_PROCESS_LIMIT when only ${left} file descriptors remain`, async function () {
      needs(this, 'a POSIX system', process.platform !== 'win32');
      expect(await run('-n 400', 'start-within-limits', 'files', left)).to.equal('SYNOD_PROCESS_LIMIT\n');
    });
  }

  // The TypeScript source loader alone reserves 20 GiB of address space.
  const canLimitAddressSpace = process.platform === 'linux' && COMPILED;

  for (const left of ['100', '2300']) {
    it(`fails to start nodes with SYNOD_PROCESS_LIMIT when only ${left} MiB of address space remain`, async function () {
      needs(this, 'Linux and compiled tests', canLimitAddressSpace);
      const outcome = await run('-v 8000000', 'start-within-limits', 'address-space', left);
      expect(outcome).to.equal('SYNOD_PROCESS_LIMIT\n');
    });
  }

  it('fails with SYNOD_PROCESS_LIMIT and keeps the data when a journal outgrows the address space', async function () {
    needs(this, 'Linux and compiled tests', canLimitAddressSpace);
    expect(await run('-v 8000000', 'grow-within-limits')).to.equal('SYNOD_PROCESS_LIMIT\nfalse\n');
  });
});
