import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { moduleBeside, nodeArguments, ROOT } from './files.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const EXPECTED_OUTPUT: Record<string, readonly string[]> = {
  'eventual.ts': ['server 1 has not received the write yet', 'colour is blue', 'server 7 has colour = blue'],
  'three-instances.ts': [
    'The instances use EUR, EUR, EUR',
    'One instance bills, and is now killed',
    'Another instance has taken over',
  ],
  'key-value.ts': [
    'colour is blue',
    'blue to green: true',
    'blue to red: false',
    'colour = green',
    'size = large',
    'up: 3 of 3',
  ],
  'own-application.ts': ['totals: 1 3 6', 'rejected: BELOW_ZERO', 'visits: 6'],
  'simulation.ts': ['colour is blue'],
  'transactions.ts': [
    'transfer: committed',
    'anna has 6, ben has 4',
    'late transaction: SYNOD_ABORTED, reason: conflict',
    'without node 2: SYNOD_ABORTED',
    'with node 2: committed',
  ],
};

const folder = new URL('examples/', ROOT);

/** The examples import the built package by name, as a user's program does. */
describe('the examples', () => {
  it('each have an expected output in this test', () => {
    const programs = readdirSync(folder).filter((name) => name.endsWith('.ts'));
    expect(programs.sort()).to.deep.equal(Object.keys(EXPECTED_OUTPUT).sort());
  });

  for (const [name, lines] of Object.entries(EXPECTED_OUTPUT)) {
    it(`${name} prints the expected output and exits`, async () => {
      const program = nodeArguments(moduleBeside(`../examples/${name.replace('.ts', '')}`, import.meta.url));
      const { stdout, stderr } = await promisify(execFile)(process.execPath, program, {
        cwd: ROOT,
        timeout: PROGRAM_MS_MAX,
      });
      expect(stdout.trimEnd().split('\n')).to.deep.equal(lines);
      expect(stderr).to.equal('');
    });
  }
});
