import { expect } from 'chai';
import { WritePace } from '../../../machines/shared/write-pace.ts';

const SETTINGS = { writeBehindMs: 20, writeBehindMsMax: 8000, writeBehindBytes: 10_000_000 };

/**
 * Returns the time at which the store is written, given the cumulative changed bytes as a function of time.
 */
function writtenAtMs(changedBytes: (ms: number) => number, settings = SETTINGS): number {
  const pace = new WritePace();
  for (let ms = 0; ;) {
    pace.beginInterval(changedBytes(ms));
    ms += settings.writeBehindMs;
    if (pace.isDue(changedBytes(ms), settings)) return ms;
  }
}

describe('WritePace', () => {
  it('writes after writeBehindMs under light load', () => {
    expect(writtenAtMs((ms) => 100 * ms)).to.equal(20);
  });

  it('writes after writeBehindMsMax under heavy load', () => {
    expect(writtenAtMs((ms) => 1000 * ms)).to.equal(8000);
  });

  it('writes soon after a heavy load ends', () => {
    expect(writtenAtMs((ms) => 4000 * Math.min(ms, 1000))).to.equal(1200);
  });

  it('writes before the journal exceeds its size limit', () => {
    expect(writtenAtMs((ms) => 40_000 * ms)).to.equal(1020);
  });

  it('writes immediately if writeBehindMs is 0', () => {
    expect(writtenAtMs(() => 1_000_000, { ...SETTINGS, writeBehindMs: 0 })).to.equal(0);
  });
});
