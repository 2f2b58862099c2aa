import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { put, readValue, TABLES } from '../../../../src/durable/data/records.ts';
import {
  afterDeath,
  beginRun,
  readSuspects,
  type Suspect,
  suspectWrite,
  UNSUSPECTED,
} from '../../../../src/durable/shard/probation/records.ts';
import {
  DEATHS_MAX,
  REPEATS_MAX,
  STEADY_MS,
  TICK_MS,
  timingOf,
} from '../../../../src/durable/shard/probation/timing.ts';

const LAST = REPEATS_MAX - 1;

describe('the timing of trials', () => {
  const timing = (evidence: Partial<Suspect>, uncleanEnds = 4, rivals = 1) =>
    timingOf({ ...UNSUSPECTED, ...evidence }, uncleanEnds, rivals);

  it('does not delay code that was merely running at one death', () => {
    expect(timing({ repeats: 1, codeAgeMs: 30_000 }, 20, 100)).to.include({ holdMs: 0, gapMs: undefined });
  });

  it('moves the start of suspected code by more than the tolerance after each repeat', () => {
    for (let repeats = 2; repeats <= LAST; repeats++) {
      const { holdMs, toleranceMs } = timing({ repeats, codeAgeMs: 5000 });
      const before = timing({ repeats: repeats - 1, codeAgeMs: 5000 });
      expect(Math.abs(holdMs - before.holdMs)).to.be.above(2 * toleranceMs);
    }
  });

  it('lets an actor run alone in its last trial, however many suspects wait', () => {
    const { gapMs, toleranceMs } = timing({ repeats: LAST, codeAgeMs: 5000 }, 4, 1000);
    expect(gapMs).to.be.above(5000 + toleranceMs);
  });

  it('holds an event back for longer than it has run, but not its failure', () => {
    expect(timing({ deaths: 1, stepAgeMs: 3000 }).holdMs).to.be.above(2 * 3000);
    expect(timing({ deaths: DEATHS_MAX, stepAgeMs: 3000 }).holdMs).to.equal(0);
  });

  it('is finite for any numbers of ends and rivals', () => {
    for (const count of [0, 1, 1e6])
      for (let repeats = 2; repeats <= LAST; repeats++) {
        const { holdMs, gapMs } = timing({ repeats, codeAgeMs: STEADY_MS }, count, count);
        expect(holdMs).to.be.within(TICK_MS, STEADY_MS);
        expect(gapMs).to.be.finite;
      }
  });
});

describe('the evidence against running code', () => {
  /** Returns the number of deaths after which the actor fails, if it does. */
  function deathsUntilFailure(lifetimeMs: (holdMs: number) => number, deathsMax: number): number | undefined {
    let suspect = UNSUSPECTED;
    for (let uncleanEnds = 2; uncleanEnds < deathsMax; uncleanEnds++) {
      const { holdMs } = timingOf(suspect, uncleanEnds);
      const endMs = lifetimeMs(holdMs);
      const runs = { isOpen: true, uncleanEnds, aliveMs: endMs - (endMs % TICK_MS) };
      if (endMs > holdMs) suspect = afterDeath({ ...suspect, runningMs: holdMs }, runs)!;
      if (suspect.repeats === REPEATS_MAX) return uncleanEnds + 1;
    }
    return undefined;
  }

  it('convicts in at most 2 of 4,000 schedules of 20 kills from outside', () => {
    const random = seededRandom(1);
    for (const gapMs of [() => 200 + 59_800 * random.next(), () => 200 * 300 ** random.next()]) {
      const results = Array.from({ length: 4000 }, () => deathsUntilFailure(gapMs, 20));
      expect(results.filter((deaths) => deaths !== undefined).length).to.be.at.most(2);
    }
  });

  for (const [minMs, maxMs, deathsMax] of [
    [1000, 3000, 40],
    [16_000, 24_000, 50],
    [1000, 60_000, 150],
  ] as const)
    it(`convicts code that kills at any time between ${minMs} and ${maxMs} ms after its start`, () => {
      const random = seededRandom(1);
      const lifetimeMs = (holdMs: number) => holdMs + minMs + (maxMs - minMs) * random.next();
      for (let run = 0; run < 100; run++) expect(deathsUntilFailure(lifetimeMs, deathsMax)).to.be.a('number');
    });
});

describe('the records of a probation, in the format of release 0275c026', () => {
  const bytesOf = (write: JournalWrite | undefined) => (write as { value: Uint8Array }).value;
  const journalOf = (runs: unknown[], suspect: unknown[]) =>
    ({
      get: () => bytesOf(put([TABLES.runs], runs)),
      range: () => [[[TABLES.suspect, 'job', '1'], bytesOf(put([], suspect))]],
    }) as unknown as JournalView;

  it('are read, and continued in a form that it can read', () => {
    const journal = journalOf([true, 4, 8000, 2000, 'old'], [7, false, 3, 1, 7]);
    expect(readSuspects(journal)[0]![1]).to.deep.equal({ ...UNSUSPECTED, marked: 7, deaths: 1, blamed: 7 });
    const [runs, suspect] = beginRun(journal, true, 'new').map(
      (write) => readValue<unknown[]>(bytesOf(write))!,
    );
    expect(runs).to.deep.equal([true, 5, 1000, 1000, 'new']);
    expect(suspect!.slice(0, 5)).to.deep.equal([undefined, false, 0, 2, 7]);
  });

  it('show no evidence against running code', () => {
    const write = suspectWrite(['job', '1'], { ...UNSUSPECTED, runningMs: 5, repeats: LAST });
    expect(readValue<unknown[]>(bytesOf(write))!.slice(0, 5)).to.deep.equal([
      undefined,
      false,
      0,
      0,
      undefined,
    ]);
  });
});
