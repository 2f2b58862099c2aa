import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { SIMULATED_PROTOCOL_NAMES } from '../../../../src/tools/simulation/protocols/index.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { traceOf } from './support/trace-of.ts';

const SEED = 5;

describe('determinism of the simulator', () => {
  for (const protocol of SIMULATED_PROTOCOL_NAMES) {
    it(`produces identical ${protocol} traces for one seed, in this process and in another`, async () => {
      const first = await traceOf(protocol, SEED);
      const second = await traceOf(protocol, SEED);
      const at = first.findIndex((line, index) => line !== second[index]);
      if (at >= 0) expect(second[at], `line ${at}`).to.equal(first[at]);
      expect(second).to.have.length(first.length);

      const script = nodeArguments(moduleBeside('./support/print-trace-digest', import.meta.url));
      const run = promisify(execFile);
      const { stdout } = await run(process.execPath, [...script, protocol, String(SEED)]);
      expect(stdout).to.equal(createHash('sha256').update(first.join('\n')).digest('hex'));
    });
  }

  for (const protocol of SIMULATED_PROTOCOL_NAMES) {
    it(`produces different ${protocol} traces for different seeds`, async () => {
      const [three, four] = [await traceOf(protocol, 3), await traceOf(protocol, 4)];
      expect(three.join('\n') === four.join('\n')).to.equal(false);
    });
  }
});
