/* Generates legacy-data/COMMIT/: `node write-killed-clusters.js COMMIT`. It builds the release, and kills each of its clusters. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { temporaryFolder } from '../../../src/support/temporary-folder.ts';
import { ROOT } from '../../files.ts';
import { packFolder } from '../../packed-folder.ts';
import { buildRelease } from '../durable/upgrades/releases.ts';
import { CLUSTERS } from './killed-clusters.ts';

const commit = process.argv[2]!;
const fixtures = fileURLToPath(new URL(`test/src/cluster/legacy-data/${commit}/`, ROOT));
await using temporary = await temporaryFolder();
const checkout = join(temporary.path, 'release');
buildRelease(commit, checkout, true);
mkdirSync(fixtures, { recursive: true });

const script = join(checkout, 'kill.js');
for (const name of Object.keys(CLUSTERS)) {
  const folder = join(temporary.path, name);
  const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
  writeFileSync(
    script,
    `import { CLUSTERS } from './dist/src/killed-clusters.js';
    await CLUSTERS['${name}'](...${JSON.stringify([join(folder, 'data'), members])});
    process.kill(process.pid, 'SIGKILL');`,
  );
  const { signal } = spawnSync(process.execPath, [script], { stdio: 'inherit', timeout: 60_000 });
  if (signal !== 'SIGKILL') throw new Error(`the cluster ${name} has failed`);
  packFolder(folder, join(fixtures, `${name}.br`), { members });
}
