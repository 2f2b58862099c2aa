import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { COMMANDS } from '../../../src/cli/command-list.ts';
import { shellQuoted } from '../../../src/support/text.ts';
import { moduleBeside, ROOT } from '../../files.ts';
import { usePostgres } from '../../postgres-server.ts';
import { needs } from '../../requirements.ts';
import { until } from '../../until.ts';
import { STEADY_LEASE } from '../durable/harness.ts';
import { ended, Workplace } from './synod-process.ts';

const SYNOD = [process.execPath, fileURLToPath(new URL('dist/src/cli/main.js', ROOT))]
  .map(shellQuoted)
  .join(' ');

describe('the help of the command line', () => {
  const server = usePostgres();

  it('names each command that users start, on a screen of 80 by 24', async () => {
    using workplace = new Workplace();
    const lines = (await workplace.run(['--help'])).stdout.trimEnd().split('\n');
    expect(lines.length).to.be.below(24);
    expect(lines.slice(0, -1).filter((line) => line.length > 80)).to.deep.equal([]);
    const forFiles = ['replay', 'export', 'verify', 'generate'];
    expect(lines.slice(3, -2).map((line) => line.split(/ {2,}/)[1])).to.deep.equal(
      Object.keys(COMMANDS).filter((name) => name !== 'watchdog' && !forFiles.includes(name)),
    );
    expect(lines.at(-2)!.split(' ')).to.include.members(forFiles);
  });

  it('says where to begin, and where the manual is', async () => {
    using workplace = new Workplace();
    const { stdout } = await workplace.run(['--help']);
    expect(stdout).to.match(/^Begin with `synod start` .* `synod init FOLDER`/m);
    expect(stdout).to.include(fileURLToPath(new URL('README.md', ROOT)));
  });

  it('ends with an example that runs, for each command', async function () {
    needs(this, 'a POSIX shell', process.platform !== 'win32');
    using workplace = new Workplace();
    // A checkout cannot be a dependency, so the project of `synod init shop` names a tarball.
    mkdirSync(join(workplace.path, 'shop'));
    workplace.file(
      'shop/package.json',
      JSON.stringify({ type: 'module', dependencies: { synod: 'file:synod.tgz' } }),
    );
    const address = await freeAddress();
    await using _system = await createActorSystem({
      machines: moduleBeside('../durable/upgrades/large-actor-machines', import.meta.url),
      postgres: { connectionString: server().url, shards: 1, ...STEADY_LEASE },
    });
    const start = async (name: string, prefix = '') => {
      const [, example] = (await workplace.run([name, '--help'])).stdout.split('\nExample:\n');
      expect(example).to.include(`npx synod ${name} `);
      const script = example!
        .replaceAll('npx synod', SYNOD)
        .replace('127.0.0.1:7400', address)
        .replace('postgres://localhost/shop', shellQuoted(server().url));
      return spawn('sh', ['-ec', prefix + script], {
        cwd: workplace.path,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
    };
    const node = await start('serve', 'exec');
    const served = ended(node);
    let log = '';
    node.stdout.on('data', (text) => {
      log += text;
    });
    try {
      await until(() => log.includes('joined'));
      for (const name of Object.keys(COMMANDS).filter((other) => other !== 'serve')) {
        const { status, stdout, stderr } = await ended(await start(name));
        expect(status, `${name}: ${stdout}${stderr}`).to.equal(0);
      }
    } finally {
      node.kill();
      await served;
    }
  });

  it('escapes an argument that it quotes', async () => {
    using workplace = new Workplace();
    for (const command of [['\x1b[2J'], ['check', '--data', '\x1b[2J'], ['run', '\x1b[2J']])
      expect((await workplace.run(command)).stderr)
        .to.include('\\u001b[2J')
        .and.to.not.include('\x1b');
  });
});
