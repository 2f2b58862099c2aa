import { execFile } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { ROOT } from '../../files.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe('under the permission model of Node.js', () => {
  const folder = useTemporaryFolder();

  /** Runs a call in a process that may read only the package and the test's folder. Returns the error, or `ok`. */
  async function outcomeOf(call: string, ...flags: readonly string[]): Promise<string> {
    const program = join(folder(), 'program.mjs');
    writeFileSync(
      program,
      `import * as synod from '${new URL('dist/src/index.js', ROOT)}';
      console.log(await synod.${call}.then(() => 'ok', (error) => error.code + ': ' + error.message));
      process.exit();`,
    );
    const reads = [fileURLToPath(ROOT), folder()].map((path) => `--allow-fs-read=${path}`);
    const args = ['--permission', ...reads, ...flags, program];
    return (await promisify(execFile)(process.execPath, args)).stdout.trim();
  }

  const create = (storage: object): string =>
    `createCluster({ protocol: 'raft', nodes: 1, application: synod.kv, ...${JSON.stringify(storage)} })`;

  it('runs a cluster in memory', async () => {
    expect(await outcomeOf(create({ journal: 'memory' }), '--allow-worker')).to.equal('ok');
  });

  it('names the flag that threads need', async () => {
    expect(await outcomeOf(create({ journal: 'memory' }))).to.match(
      /^SYNOD_PERMISSION_MODEL: .*--allow-worker/,
    );
  });

  it('names the flag that a client needs', async () => {
    const connect = `connectCluster({ members: ['${await freeAddress()}'], timeoutMs: 1000 })`;
    expect(await outcomeOf(connect)).to.match(/^SYNOD_PERMISSION_MODEL: .*--allow-net/);
  });

  it('rejects a data folder before creating it, because no flag allows fsync', async () => {
    const dataDir = join(folder(), 'data');
    const outcome = await outcomeOf(create({ dataDir }), '--allow-worker', `--allow-fs-write=${folder()}`);
    expect(outcome).to.match(/^SYNOD_PERMISSION_MODEL: .*disables fsync/);
    expect(existsSync(dataDir)).to.equal(false);
  });
});
