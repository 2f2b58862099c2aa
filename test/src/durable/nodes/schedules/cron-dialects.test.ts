import { expect } from 'chai';
import { BadOptionError } from 'synod';
import { cron } from 'synod/actor';
import { parseCron } from '../../../../../src/durable/logic/cron.ts';
import { misreadingOf } from '../../../../../src/durable/logic/schedules/cron-dialects.ts';

/** A Tuesday. */
const START_MS = Date.UTC(2030, 0, 1);

function firstTwo(expression: string, timeZone = 'UTC'): string {
  const nextMs = parseCron(expression, timeZone);
  const firstMs = nextMs(START_MS);
  return [firstMs, nextMs(firstMs)].map((ms) => new Date(ms).toISOString().slice(5, 16)).join(' ');
}

describe('the expressions of other schedulers', () => {
  for (const [expression, expected, timeZone = 'UTC'] of [
    ['0 0 12 * * ?', '01-01T12:00 01-02T12:00'],
    ['0 0 12 ? * MON-FRI', '01-01T12:00 01-02T12:00'],
    ['0 0 L * *', '01-31T00:00 02-28T00:00'],
    ['0 0 * * 7', '01-06T00:00 01-13T00:00'],
    ['0 0 * * 0', '01-06T00:00 01-13T00:00'],
    ['0 0 3 * FRI', '01-03T00:00 01-04T00:00'],
    ['0 0 13 * +FRI', '09-13T00:00 12-13T00:00'],
    ['0 0 * * MON#2', '01-14T00:00 02-11T00:00'],
    ['@weekly', '01-06T00:00 01-13T00:00'],
    ['0 12 * * *', '01-01T17:00 01-02T17:00', 'EST'],
  ] as const)
    it(`include '${expression}' in ${timeZone}, which means the same here`, () => {
      expect([firstTwo(expression, timeZone), misreadingOf(expression, timeZone)]).to.deep.equal([
        expected,
        undefined,
      ]);
    });

  // The last column has the occurrences that the author has meant.
  for (const [expression, advice, meant] of [
    ['0 12 * * ? *', '0 12 * * *', '01-01T12:00 01-02T12:00'],
    ['0 8 ? * 2 *', '0 8 * * MON', '01-07T08:00 01-14T08:00'],
    ['0 0 */1 * MON', '0 0 * * MON', '01-07T00:00 01-14T00:00'],
    ['0 0 15 * */1', '0 0 15 * *', '01-15T00:00 02-15T00:00'],
    ['0 0 */2 * MON', '0 0 */2 * +MON', '01-07T00:00 01-21T00:00'],
    ['0 0 8 ? * 2-3', '0 0 8 ? * MON-TUE', '01-01T08:00 01-07T08:00'],
    ['0 0 8 * * */2', '0 0 8 * * MON-SUN/2', '01-02T08:00 01-04T08:00'],
    ['0 0 8 ? * 1-7/2', '0 0 8 ? * SUN-SAT/2', '01-01T08:00 01-03T08:00'],
    ['0 0 8 1-7 * MON', '0 0 8 1-7 * +MON', '01-07T08:00 02-04T08:00'],
  ] as const)
    it(`include '${expression}', which would be misread, and which a delay rejects`, () => {
      const misreading = misreadingOf(expression, 'UTC')!;
      expect(misreading.option).to.equal('cron');
      expect(() => cron(expression)).to.throw(BadOptionError, misreading.explanation);
      expect(misreading.explanation).to.include(`Write '${advice}'`);
      expect([firstTwo(advice), misreadingOf(advice, 'UTC')]).to.deep.equal([meant, undefined]);
      expect(firstTwo(expression)).not.to.equal(meant);
    });

  for (const [expression, advice] of [
    ['cron(0 12 * * ? *)', "Write '0 12 * * *'"],
    ['0 18 ? * MON-FRI *', "Write '0 18 * * MON-FRI'"],
    ['0 15 10 ? * 6L 2031', "For every year, write '0 15 10 * * FRIL'"],
    ['CRON_TZ=Asia/Tokyo 0 9 * * *', "Write '0 9 * * *', with the timeZone 'Asia/Tokyo'"],
    ['0 2 * * * /usr/bin/backup --all', "Write '0 2 * * *'"],
    ['0 22-2 * * *', "Write '0 22-23,0-2 * * *'"],
    ['0 2 * * * # nightly', "Write '0 2 * * *'"],
    ['0 0 12 ? * 6-2', "Write '0 0 12 * * FRI-SAT,SUN-MON'"],
    ['0 0 12 ? * L', "Write '0 0 12 * * SAT'"],
    ['0 0 12 * * 1/2', "Write '0 0 12 * * 1-7/2'"],
    ['0 0/5 12 1/1 * ?', "Write '0 */5 12 * * ?'"],
    ['0 0 1/2 * 1', "Write '0 0 1-31/2 * 1'"],
    ['@every 5m', "Write '*/5 * * * *'"],
    ['rate(2 hours)', "Write '0 */2 * * *'"],
    ['0 9, 17 * * *', 'a space ends a field'],
    ['0 9, 17 * * *', "Write '0 9,17 * * *'"],
    ['0 9 - 17 * * MON , FRI', "Write '0 9-17 * * MON,FRI'"],
    ['* * * *', 'this one has 4'],
    [`${'1,'.repeat(500)}1 * * * *`, 'at most 1000 characters'],
  ] as const)
    it(`include '${expression.slice(0, 40)}', whose error says what to do`, () => {
      expect(() => cron(expression)).to.throw(BadOptionError, advice);
    });

  it('include abbreviations of zones, for which the explanation names the zone that Intl selects', () => {
    const letters = [...'ABCDEFGHIJKLMNOPQRSTUVWXYZ'];
    const names = letters.flatMap((first) => letters.map((second) => `${first}${second}T`));
    const found = names.filter((name) => misreadingOf('0 12 * * *', name.toLowerCase()) !== undefined);
    expect(found).to.include.members(['BST', 'AST', 'IST']);
    for (const name of found) {
      const [, selected] = /selects (\S+)\./.exec(misreadingOf('0 12 * * *', name)!.explanation)!;
      expect(() => cron('0 12 * * *', { timeZone: name })).to.throw(BadOptionError, `timeZone: '${name}'`);
      expect(firstTwo('0 12 1 1,7 *', name), name).to.equal(firstTwo('0 12 1 1,7 *', selected));
    }
  });
});
