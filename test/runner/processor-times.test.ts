import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { compiledOf, filesUnder, ROOT } from '../files.ts';

/** Returns the command that measures a test file, and saves its row. */
function commandFor(file: string): string {
  return file.endsWith('.slow.test.ts')
    ? `SYNOD_SAVE_TIMES=1 npm run test:slow -- ${file}`
    : `npm run pretest && SYNOD_SAVE_TIMES=1 npm run mocha -- ${compiledOf(file)}`;
}

describe('test/processor-times.tsv', () => {
  const [, ...rows] = readFileSync(new URL('test/processor-times.tsv', ROOT), 'utf8').trim().split('\n');
  const measured = rows.map((row) => row.split('\t')[1]!);
  const tests = filesUnder('test').filter((file) => file.endsWith('.test.ts'));

  it('has a row for every test file', () => {
    const commands = tests.filter((file) => !measured.includes(file)).map(commandFor);
    if (commands.length > 0) expect.fail(`To add the missing rows, run:\n${commands.join('\n')}`);
  });

  it('has a test file for every row', () => {
    const outdated = measured.filter((file) => !tests.includes(file));
    if (outdated.length > 0) expect.fail(`Rename or delete the rows of these files:\n${outdated.join('\n')}`);
  });
});
