import { expect } from 'chai';
import type { Configuration } from '../../../machines/raft/configuration.ts';
import {
  append,
  commitTo,
  compact,
  configurationAt,
  configurationIndex,
  configurationOf,
  type Entry,
  entriesFrom,
  type Log,
  lastIndex,
  lastPosition,
  logAfter,
  termAt,
  truncate,
} from '../../../machines/raft/log.ts';
import { conflictAt, NO_TERM, nextAfterConflict } from '../../../machines/raft/rules/log-matching.ts';
import { isUpToDate } from '../../../machines/raft/rules/voting.ts';
import { bytesOf } from '../../../machines/replication/sessions/batch.ts';
import fc from '../../fast-check.ts';
import { logOf } from './server-driver.ts';
import { at, changeTo, configuration, entry } from './values.ts';

const INITIAL_CONFIGURATION = configuration(['a', 'b', 'c']);

/** Reference model of a log: every entry including compacted ones, and the number of compacted entries. */
interface NaiveLog {
  readonly all: Entry[];
  gone: number;
}

type Step =
  | { readonly do: 'append'; readonly term: number; readonly voters: readonly string[] | undefined }
  | { readonly do: 'truncate' | 'compact'; readonly part: number };

const steps = fc.array(
  fc.oneof(
    fc.record({
      do: fc.constant('append' as const),
      term: fc.integer({ min: 1, max: 4 }),
      voters: fc.option(fc.subarray(['a', 'b', 'c', 'd'], { minLength: 1 }), { nil: undefined, freq: 3 }),
    }),
    fc.record({
      do: fc.constantFrom('truncate' as const, 'compact' as const),
      part: fc.double({ min: 0, max: 1, noNaN: true }),
    }),
  ),
  { maxLength: 40 },
);

function applyStep(log: Log, naive: NaiveLog, step: Step): void {
  if (step.do === 'append') {
    const { term, voters } = step;
    const next = voters === undefined ? entry(term, naive.all.length) : changeTo(term, voters);
    naive.all.push(next);
    expect(append(log, next)).to.equal(naive.all.length);
    return;
  }
  const kept = naive.gone + Math.round(step.part * (naive.all.length - naive.gone));
  if (step.do === 'truncate') {
    truncate(log, kept + 1);
    naive.all.splice(kept);
  } else {
    commitTo(log, kept);
    expect(compact(log, kept)).to.deep.equal(naive.all.slice(naive.gone, kept));
    naive.gone = kept;
  }
}

function configurationIn(naive: NaiveLog, index: number): Configuration {
  return (
    naive.all.slice(0, index).findLast((known) => known.configuration)?.configuration ?? INITIAL_CONFIGURATION
  );
}

function expectSame(log: Log, naive: NaiveLog): void {
  const { all, gone } = naive;
  const termOf = (index: number) => (index === 0 ? 0 : all[index - 1]?.term);
  expect(log.base).to.deep.equal(at(gone, termOf(gone)!));
  expect(log.entries).to.deep.equal(all.slice(gone));
  expect(log.bytes).to.equal(all.slice(gone).reduce((sum, { batch }) => sum + bytesOf(batch), 0));
  expect(lastPosition(log)).to.deep.equal(at(all.length, termOf(all.length)!));
  expect(configurationOf(log)).to.deep.equal(configurationIn(naive, all.length));
  for (let index = 0; index <= all.length + 1; index++) {
    expect(termAt(log, index)).to.equal(index < gone ? undefined : termOf(index));
    if (index >= gone) expect(configurationAt(log, index)).to.deep.equal(configurationIn(naive, index));
  }
}

/** Generates non-decreasing terms, as in any valid log. */
const terms = fc
  .array(fc.integer({ min: 0, max: 1 }), { maxLength: 12 })
  .map((rises) => rises.map((_, index) => rises.slice(0, index + 1).reduce((sum, rise) => sum + rise, 1)));

/**
 * Generates two logs that share a prefix and differ in every entry after it, as in figure 3.6 of the thesis.
 */
const diverged = fc
  .record({ shared: terms, ours: terms, theirs: terms, base: fc.nat(4) })
  .map(({ shared, ours, theirs, base }) => {
    const top = shared.at(-1) ?? 0;
    // A term has one leader, so each term after the shared prefix appears in only one of the logs.
    const odd = ours.map((term) => top + term * 2 + 1);
    const even = theirs.map((term) => top + term * 2);
    return { leader: [...shared, ...odd], follower: [...shared, ...even], shared, base };
  });

describe("a server's log (thesis, section 3.5)", () => {
  it('matches a reference model under any sequence of appends, truncations and compactions', async () => {
    await fc.assert(
      fc.property(steps, (given) => {
        const log = logAfter(at(0, 0), INITIAL_CONFIGURATION);
        const naive: NaiveLog = { all: [], gone: 0 };
        for (const step of given) {
          applyStep(log, naive, step);
          expectSame(log, naive);
        }
      }),
    );
  });

  it('applies a configuration when it is appended and reverts it when it is truncated (section 4.1)', () => {
    const log = logOf([1]);
    append(log, changeTo(1, ['a', 'b', 'c', 'd']));
    append(log, entry(1, 1));
    expect([configurationOf(log).voters.length, configurationIndex(log)]).to.deep.equal([4, 2]);
    truncate(log, 3);
    expect(configurationIndex(log)).to.equal(2);
    truncate(log, 2);
    expect([configurationOf(log).voters.length, configurationIndex(log)]).to.deep.equal([3, 0]);
  });

  it('throws when asked to compact up to an index outside the log', () => {
    expect(() => compact(logOf([1, 1]), 3)).to.throw('entry 3: the entry is not in the log');
    expect(() => compact(logOf([1, 1], at(5, 1)), 4)).to.throw('entry 4: the entry is not in the log');
  });

  it('keeps its commit index between its base and its last index', () => {
    const log = logOf([1, 1, 1], at(5, 1));
    expect(log.commitIndex).to.equal(5);
    commitTo(log, 7);
    commitTo(log, 6);
    expect(() => commitTo(log, 9)).to.throw('cannot commit entry 9: the log ends at 8');
    expect(() => truncate(log, 7)).to.throw('entry 7: it is already committed');
    expect(() => compact(log, 8)).to.throw('entry 8: it is not committed');
    expect([log.base.index, log.commitIndex, lastIndex(log)]).to.deep.equal([5, 7, 8]);
  });

  it('compares logs by last term, then by length, in the up-to-date check (section 3.6.1)', async () => {
    await fc.assert(
      fc.property(terms, terms, (some, others) => {
        const [a, b] = [lastPosition(logOf(some)), lastPosition(logOf(others))];
        const isNewer = a.term !== b.term ? a.term > b.term : a.index >= b.index;
        expect(isUpToDate(a, b)).to.equal(isNewer);
        expect(isUpToDate(a, b) || isUpToDate(b, a)).to.equal(true);
      }),
    );
  });

  it('returns entries up to a byte limit, but always at least one', () => {
    const log = logAfter(at(10, 1), INITIAL_CONFIGURATION);
    for (let byte = 1; byte <= 5; byte++) append(log, entry(2, byte));
    const one = bytesOf(entry(2, 1).batch);
    const bytes = (given: readonly Entry[]) => given.map(({ batch }) => batch[0]![0]);
    expect(bytes(entriesFrom(log, 12, 15, one * 2))).to.deep.equal([2, 3]);
    expect(bytes(entriesFrom(log, 12, 12, one * 2))).to.deep.equal([2]);
    expect(bytes(entriesFrom(log, 11, 15, 1))).to.deep.equal([1]);
    expect(entriesFrom(log, 16, 15, one)).to.deep.equal([]);
  });
});

describe('the consistency check (thesis, section 3.5)', () => {
  it('passes if the previous entry has the same term or precedes the base', () => {
    const log = logOf([2, 3, 3], at(4, 2));
    for (const previous of [at(4, 2), at(5, 2), at(7, 3), at(3, 1), at(0, 0)]) {
      expect(conflictAt(log, previous)).to.equal(undefined);
    }
  });

  it('reports the end of a log that is too short', () => {
    expect(conflictAt(logOf([1, 1]), at(5, 1))).to.deep.equal(at(3, NO_TERM));
  });

  it('reports the first index of the conflicting term, but no index at or before the base', () => {
    expect(conflictAt(logOf([1, 2, 2, 2, 3]), at(4, 4))).to.deep.equal(at(2, 2));
    expect(conflictAt(logOf([2, 2], at(4, 2)), at(6, 4))).to.deep.equal(at(5, 2));
  });

  it('converges on a matching index in about one step per term', async () => {
    await fc.assert(
      fc.property(diverged, ({ leader, follower, shared, base }) => {
        const ours = logOf(leader);
        const theirs = logOf(follower);
        // The follower may have compacted part of the shared prefix.
        commitTo(theirs, shared.length);
        compact(theirs, Math.min(base, shared.length));
        let next = lastIndex(ours) + 1;
        let steps = 0;
        for (;;) {
          const conflict = conflictAt(theirs, at(next - 1, termAt(ours, next - 1)!));
          if (conflict === undefined) break;
          const further = Math.min(nextAfterConflict(ours, conflict), next - 1);
          expect(further).to.be.below(next);
          next = further;
          steps += 1;
        }
        expect(next - 1, 'the logs match at this index').to.be.at.most(shared.length);
        expect(steps).to.be.at.most(new Set([...leader, ...follower]).size + 1);
      }),
    );
  });
});

describe('nextIndex after a conflict (thesis, section 3.5)', () => {
  it("follows the leader's last entry of the conflicting term", () => {
    const log = logOf([1, 1, 3, 3, 5]);
    expect(nextAfterConflict(log, { index: 2, term: 3 })).to.equal(5);
  });

  it("is the follower's first index of the conflicting term if the leader has no entry of that term", () => {
    const log = logOf([1, 1, 3, 3, 5]);
    expect(nextAfterConflict(log, { index: 3, term: 2 })).to.equal(3);
    expect(nextAfterConflict(log, { index: 4, term: 4 })).to.equal(4);
  });

  it("follows the end of a follower's log that is too short", () => {
    expect(nextAfterConflict(logOf([1, 1]), { index: 1, term: NO_TERM })).to.equal(1);
  });

  it('follows the base if the base has the conflicting term, which avoids a snapshot', () => {
    const log = logOf([5, 5], { index: 100, term: 3 });
    expect(nextAfterConflict(log, { index: 50, term: 3 })).to.equal(101);
  });
});
