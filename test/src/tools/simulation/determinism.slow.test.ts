import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { SIMULATED_PROTOCOL_NAMES } from '../../../../src/tools/built-in-protocols.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { patch } from './support/actor-bugs.ts';
import { traceOf } from './support/trace-of.ts';

const SEED = 5;

describe('determinism of the simulator', () => {
  for (const protocol of SIMULATED_PROTOCOL_NAMES) {
    let trace: Promise<string[]> | undefined;
    const firstTrace = () => (trace ??= traceOf(protocol, SEED));
    after(() => {
      trace = undefined;
    });

    it(`produces identical ${protocol} traces for one seed, in this process and in another`, async () => {
      const first = await firstTrace();
      // As under Mocha, whose stacks reach the caller of the simulation.
      using _ = patch(Error, { stackTraceLimit: Number.POSITIVE_INFINITY });
      const second = await traceOf(protocol, SEED);
      const at = first.findIndex((line, index) => line !== second[index]);
      if (at >= 0) expect(second[at], `line ${at}`).to.equal(first[at]);
      expect(second).to.have.length(first.length);

      const script = nodeArguments(moduleBeside('./support/print-trace-digest', import.meta.url));
      const run = promisify(execFile);
      const { stdout } = await run(process.execPath, [...script, protocol, String(SEED)]);
      expect(stdout).to.equal(createHash('sha256').update(first.join('\n')).digest('hex'));
    });

    it(`produces different ${protocol} traces for different seeds`, async () => {
      const [first, other] = [await firstTrace(), await traceOf(protocol, SEED - 1)];
      expect(first.join('\n') === other.join('\n')).to.equal(false);
    });
  }
});
