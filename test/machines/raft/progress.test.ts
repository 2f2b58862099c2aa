import { expect } from 'chai';
import {
  acknowledgeUpTo,
  firstUnacknowledged,
  noteSent,
  type Progress,
  probeFrom,
  unknownProgress,
} from '../../../machines/raft/progress.ts';
import fc from '../../fast-check.ts';

/** Returns the progress after sending consecutive messages of three entries and 30 bytes each. */
function pipelined(messages: number): Progress {
  const progress = unknownProgress(0, 0);
  acknowledgeUpTo(progress, 0);
  for (let message = 1; message <= messages; message++) noteSent(progress, message * 3, 30, 1);
  return progress;
}

describe("the leader's progress record for a follower (thesis, sections 3.5 and 10.2.2)", () => {
  it("starts by probing at the end of the leader's log", () => {
    expect(unknownProgress(7, 0)).to.deep.include({ nextIndex: 8, matchIndex: 0, probing: true });
  });

  it('tracks messages in flight until they are acknowledged', () => {
    const progress = pipelined(3);
    expect([progress.nextIndex, progress.inFlight.length, progress.inFlightBytes]).to.deep.equal([10, 3, 90]);
    acknowledgeUpTo(progress, 6);
    expect([progress.matchIndex, progress.inFlight.length, progress.inFlightBytes]).to.deep.equal([6, 1, 30]);
    expect(progress.nextIndex).to.equal(10);
  });

  it('treats an acknowledgement as covering all earlier messages', () => {
    const progress = pipelined(3);
    acknowledgeUpTo(progress, 9);
    expect([progress.inFlight.length, progress.inFlightBytes]).to.deep.equal([0, 0]);
  });

  it('does not move backwards on a late acknowledgement', () => {
    const progress = pipelined(3);
    acknowledgeUpTo(progress, 9);
    acknowledgeUpTo(progress, 3);
    expect([progress.matchIndex, progress.nextIndex]).to.deep.equal([9, 10]);
  });

  it('forgets the messages in flight when it probes, and never probes below the match index', () => {
    const progress = pipelined(3);
    acknowledgeUpTo(progress, 3);
    expect(firstUnacknowledged(progress)).to.equal(4);
    probeFrom(progress, 2);
    expect([progress.nextIndex, progress.probing, progress.inFlightBytes]).to.deep.equal([4, true, 0]);
    expect(firstUnacknowledged(progress), 'with nothing in flight').to.equal(4);
  });

  it('keeps nextIndex above matchIndex and its byte count exact under any sequence of replies', async () => {
    const step = fc.oneof(
      fc.record({ do: fc.constant('send' as const), count: fc.integer({ min: 0, max: 4 }) }),
      fc.record({ do: fc.constant('match' as const), part: fc.double({ min: 0, max: 1, noNaN: true }) }),
      fc.record({ do: fc.constant('probe' as const), part: fc.double({ min: 0, max: 1, noNaN: true }) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (given) => {
        const progress = unknownProgress(0, 0);
        let furthest = 0;
        for (const one of given) {
          if (one.do === 'send') {
            const last = progress.nextIndex + one.count - 1;
            noteSent(progress, last, one.count, 1);
            furthest = Math.max(furthest, last);
          } else if (one.do === 'match') acknowledgeUpTo(progress, Math.round(one.part * furthest));
          else probeFrom(progress, Math.round(one.part * progress.nextIndex));
          expect(progress.nextIndex).to.be.above(progress.matchIndex);
          const bytes = progress.inFlight.reduce((sum, message) => sum + message.bytes, 0);
          expect(progress.inFlightBytes).to.equal(bytes);
          for (const { last } of progress.inFlight) expect(last).to.be.below(progress.nextIndex);
        }
      }),
    );
  });
});
