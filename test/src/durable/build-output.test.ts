import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { rejectionOf } from '../../errors.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

describe("a system that a framework's plugin has transformed", () => {
  const folder = useTemporaryFolder();

  it('rejects a data folder that the next build of Next.js would delete', async () => {
    const standalone = join(folder(), '.next', 'standalone');
    mkdirSync(standalone, { recursive: true });
    writeFileSync(join(folder(), '.next', 'BUILD_ID'), 'a build');
    const bundle = {
      code: '',
      opener: import.meta.filename,
      revision: '',
      evaluation: {},
      isDevelopment: false,
    };
    const machines = Object.assign(new URL('./machines.ts', import.meta.url), { bundle });
    const { code, message } = await rejectionOf(
      createActorSystem({ machines, dataDir: join(standalone, 'data') }),
    );
    expect(`${code} ${message}`).to.match(
      /^SYNOD_BAD_OPTION dataDir: .* which the next build of Next.js deletes/,
    );
    expect(readdirSync(standalone)).to.deep.equal([]);
  });
});
