import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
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
