import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { beginSuite, runPair, scenariosOf } from '../../../../src/tools/scenario/folder.ts';
import { moduleBeside, nodeArguments, ROOT } from '../../../files.ts';
import { type Ended, ended, Workplace } from '../../cli/synod-process.ts';

/** Prints the limit of the young generation of each thread, which tells the kinds of threads apart. */
const REPORTER = `process.on('worker', (thread) => console.error('young', thread.resourceLimits.maxYoungGenerationSizeMb))`;
const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(REPORTER)}` };
const DISK_THREAD = /^young 3$/gm;
const NODE_THREAD_WITH_USUAL_HEAP = /^young 24$/gm;

const RUNNERS: Readonly<Record<string, (place: Workplace) => Promise<Ended>>> = {
  'synod run': (place) => place.run(['run', place.path], '', env),
  Mocha(place) {
    const suite = nodeArguments(moduleBeside('../own-code/stub-suite', import.meta.url));
    const mocha = fileURLToPath(new URL('node_modules/mocha/bin/mocha.js', ROOT));
    const args = [...suite.slice(0, -1), mocha, '--no-config', suite.at(-1)!];
    return ended(spawn(process.execPath, args, { env: { ...process.env, ...env, FOLDER: place.path } }));
  },
};

describe('the threads of a folder of scripts', () => {
  for (const [runner, run] of Object.entries(RUNNERS))
    it(`are two disk threads, and a new one for each start of a node, in ${runner}`, async () => {
      using place = new Workplace();
      for (const name of ['a', 'b']) {
        place.file(`${name}.test`, 'start 1 1\nget 0 k\nset 0 k v\ncrash 0\nrestart 0\nget 0 k\n');
        place.file(`${name}.sol`, 'k:ERR_KEY\nk:v\n');
      }
      const { status, stdout, stderr } = await run(place);
      expect(status, stdout).to.equal(0);
      expect(stderr.match(DISK_THREAD)).to.have.length(2);
      expect(stderr.match(NODE_THREAD_WITH_USUAL_HEAP)).to.have.length(4);
    });
});

describe('the compiled code of a suite', () => {
  /** Returns a module whose application reports its version, its number of calls, and its thread's cache. */
  const probeOf = (version: number, report: string): string => `
    import { readdirSync, writeFileSync } from 'node:fs';
    import { getCompileCacheDir } from 'node:module';
    let calls = 0;
    export const probe = {
      name: 'probe',
      module: import.meta.url,
      query() {},
      apply() {
        writeFileSync(${JSON.stringify(report)}, getCompileCacheDir());
        return [${version}, ++calls, readdirSync(getCompileCacheDir()).length > 10];
      },
    };`;

  // A thread prefers the cache that this variable names, and CI sets it.
  const { NODE_COMPILE_CACHE } = process.env;
  before(() => Reflect.deleteProperty(process.env, 'NODE_COMPILE_CACHE'));
  after(() => Object.assign(process.env, NODE_COMPILE_CACHE && { NODE_COMPILE_CACHE }));

  it('is cached until the suite ends, and hides neither a change of a module nor its fresh state', async () => {
    using place = new Workplace();
    const report = place.file('cache.txt', '');
    place.file('a.test', '# application: ./probe.mjs\nstart 1 1\nexecute 0 1\n');
    {
      await using _ = await beginSuite();
      for (const version of [1, 1, 2]) {
        place.file('probe.mjs', probeOf(version, report));
        place.file('a.sol', `[${version},1,true]\n`);
        expect(await runPair(scenariosOf(place.path)[0]!)).to.equal(undefined);
      }
    }
    expect(existsSync(dirname(readFileSync(report, 'utf8')))).to.equal(false);
  });

  it('is not needed if there is no temporary folder', async () => {
    using place = new Workplace();
    place.file('a.test', 'start 1 1\nget 0 k\n');
    place.file('a.sol', 'k:ERR_KEY\n');
    const { status } = await place.run(['run', '--journal', 'memory', place.path], '', {
      TMPDIR: place.file('file', ''),
    });
    expect(status).to.equal(0);
  });
});
