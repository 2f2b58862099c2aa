import { expect } from 'chai';
import { SharedTime, sharedTimeMemory } from '../../../../actors/hosts/hosted/shared-time.ts';
import { DatabaseClock } from '../../../../src/durable/backends/fleet/leases/database-clock.ts';

describe('DatabaseClock', () => {
  it('corrects a small skew that a slow first reading has hidden, and then rests', () => {
    let nowMs = 0;
    const clock = { now: () => nowMs } as never;
    const time = new SharedTime({ clock, timeMs: () => nowMs + 30 } as never, sharedTimeMemory());
    const database = new DatabaseClock(time, clock, () => {});
    for (let tookMs = 80; database.isDue && nowMs < 1000; tookMs = 2) {
      nowMs += tookMs;
      database.note(nowMs - 1, nowMs - tookMs);
    }
    expect(time.referenceMs).to.be.closeTo(nowMs, 2);
    expect(database.isDue).to.equal(false);
  });
});
