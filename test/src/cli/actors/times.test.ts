import { expect } from 'chai';
import { timeIn } from '../../../../src/cli/actors/filter-arguments.ts';
import { ageText, clockText } from '../../../../src/cli/actors/wording.ts';

describe('times in synod actors', () => {
  it('accepts durations, dates with a zone, and the local times that tables show', () => {
    const now = 1_800_000_000_000;
    expect(['500ms', '1.5m', '1d12h'].map((text) => now - timeIn(text, now))).to.deep.equal([
      500, 90_000, 129_600_000,
    ]);
    expect(timeIn('2026-01-31T12:00Z', now)).to.equal(Date.UTC(2026, 0, 31, 12));
    expect(timeIn('2026-01-31', now)).to.equal(new Date(2026, 0, 31).getTime());
    expect(timeIn(clockText(now), 0)).to.equal(now);
  });

  it('rejects text that is neither a duration nor a date', () => {
    for (const text of ['', '2', '2x', '-2h', '2026-02-30', '2026-13-01', 'May 1'])
      expect(() => timeIn(text, 0), text).to.throw('enteredBefore: expected');
  });

  it('shows an age with its two largest units', () => {
    const ages = [999, 59_000, 61_000, 7_200_000, 90_061_000].map((ms) => ageText(0, ms));
    expect(ages).to.deep.equal(['0s', '59s', '1m1s', '2h', '1d1h']);
  });
});
