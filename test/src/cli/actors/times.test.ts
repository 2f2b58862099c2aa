import { expect } from 'chai';
import { timeIn } from '../../../../src/cli/actors/filter-arguments.ts';
import { Times } from '../../../../src/cli/actors/times.ts';
import { ageText } from '../../../../src/cli/actors/wording.ts';

/** Returns how a command in a time zone prints some times, followed by what it writes to standard error. */
function printed(timeZone: string, isTTY: boolean, ...timesMs: number[]): string[] {
  const { TZ } = process.env;
  process.env.TZ = timeZone;
  try {
    const notes: string[] = [];
    const times = new Times({
      stdout: { isTTY },
      stderr: { write: (text: string) => notes.push(text) },
    } as never);
    const lines = timesMs.map((timeMs) => times.clock(timeMs));
    times.noteZone();
    return [...lines, ...notes];
  } finally {
    if (TZ === undefined) delete process.env.TZ;
    else process.env.TZ = TZ;
  }
}

describe('times in synod actors', () => {
  it('accepts durations, dates with a zone, and the local times that tables show', () => {
    const now = 1_800_000_000_000;
    expect(['500ms', '1.5m', '1d12h'].map((text) => now - timeIn(text, now))).to.deep.equal([
      500, 90_000, 129_600_000,
    ]);
    expect(timeIn('2026-01-31T12:00Z', now)).to.equal(Date.UTC(2026, 0, 31, 12));
    expect(timeIn('2026-01-31', now)).to.equal(new Date(2026, 0, 31).getTime());
    expect(timeIn(new Times(process).clock(now), 0)).to.equal(now);
    for (const timeZone of ['UTC', 'America/St_Johns'])
      expect(timeIn(printed(timeZone, true, now)[0]!, 0)).to.equal(now);
  });

  it('shows the offset of each time at a terminal, and names the zone once beside a pipe', () => {
    const times = [Date.UTC(2030, 0, 1, 12), Date.UTC(2030, 6, 1, 12)];
    expect(printed('America/St_Johns', true, ...times)).to.deep.equal([
      '2030-01-01 08:30:00 -03:30',
      '2030-07-01 09:30:00 -02:30',
    ]);
    expect(printed('America/St_Johns', false, ...times)).to.deep.equal([
      '2030-01-01 08:30:00',
      '2030-07-01 09:30:00',
      'Times are in America/St_Johns.\n',
    ]);
    expect(printed('UTC', false)).to.deep.equal([]);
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
