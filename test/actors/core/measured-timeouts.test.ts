import { expect } from 'chai';
import { ATTEMPT, RESPONSE, SILENCE, STALLED_MS, Timeouts, WORK } from '../../../actors/core/timeouts.ts';
import type { Timer } from '../../../actors/core/timers.ts';

const SETTING_MS = 90;

/** Returns the limits of node a, whose peers are b and c. */
function measuring() {
  let nowMs = 0;
  const timeouts = new Timeouts({
    clock: { now: () => nowMs },
    peers: () => ['a', 'b', 'c'],
    delays: { role: { attemptMs: ATTEMPT } },
  });
  return {
    timeouts,
    pass(ms: number) {
      nowMs += ms;
    },
    /** Receives a stamp from a peer whose clock is far ahead. */
    hear(peer: string, roundTripMs: number, flushMs = 0) {
      const heldMs = 7;
      timeouts.times.noteStamp(peer, [1e6 + nowMs, flushMs, nowMs - roundTripMs - heldMs, heldMs]);
    },
  };
}

describe('a measured time limit', () => {
  it('is never shorter than its setting', () => {
    const { timeouts, pass, hear } = measuring();
    pass(1000);
    hear('b', 1);
    expect(timeouts.limitMs(WORK, SETTING_MS)).to.equal(SETTING_MS);
  });

  it('allows twice the response time of the leader, a majority or all peers', () => {
    const { timeouts, pass, hear } = measuring();
    pass(1000);
    hear('b', 100, 20);
    hear('c', 400);
    timeouts.follow('c');
    const limitsMs = [RESPONSE, SILENCE, WORK].map((limit) => timeouts.limitMs(limit, SETTING_MS));
    expect(limitsMs).to.deep.equal([240, 800, 800]);
  });

  it('includes a flush that has not ended, up to 30 s', () => {
    const { timeouts, pass } = measuring();
    timeouts.times.beginFlush();
    pass(300);
    expect(timeouts.limitMs(RESPONSE, SETTING_MS)).to.equal(600);
    pass(1e6);
    expect(timeouts.limitMs(RESPONSE, SETTING_MS)).to.equal(30_000);
  });

  it('doubles after each failed attempt up to 1 s, and is reset by a leader', () => {
    const { timeouts } = measuring();
    const event = { type: 'xstate.after.attemptMs.role.candidate' };
    const timer = { dueMs: SETTING_MS, delayMs: SETTING_MS, event } as Timer;
    const limitsMs = Array.from({ length: 6 }, () => {
      const dueMs = timeouts.dueMsOf(timer);
      timeouts.noteFired(timer);
      return Math.round(dueMs);
    });
    expect(limitsMs).to.deep.equal([90, 180, 360, 720, 1000, 1000]);
    timeouts.follow('b');
    expect(timeouts.dueMsOf(timer)).to.equal(SETTING_MS);
  });

  it('lasts while a frame is crossing a link, and expires when the transfer stalls', () => {
    const { timeouts, pass } = measuring();
    pass(5000);
    timeouts.noteTransfer('b', 'from');
    expect(timeouts.hasExpired(WORK, SETTING_MS, 0)).to.equal(false);
    pass(STALLED_MS);
    expect(timeouts.hasExpired(WORK, SETTING_MS, 0)).to.equal(true);
  });

  it('does not wait for the frames that follow a later round trip', () => {
    const { timeouts, pass, hear } = measuring();
    pass(5000);
    hear('b', 10);
    timeouts.noteTransfer('b', 'from');
    expect(timeouts.hasExpired(WORK, SETTING_MS, 0)).to.equal(true);
  });
});
