import { expect } from 'chai';
import {
  arbitrate,
  compareVersions,
  type DottedVersion,
  dependenciesOfRead,
  isCollectable,
  limitedContext,
  mergeSiblings,
  obsoletes,
} from '../../../../machines/eventual/versions/causality.ts';
import type { VectorClock } from '../../../../machines/eventual/versions/vector-clock.ts';
import { WriteSet } from '../../../../machines/eventual/versions/write-set.ts';

function put(
  origin: number,
  counter: number,
  order: VectorClock = [],
  limit: VectorClock = [],
): DottedVersion {
  return { origin, counter, isTombstone: false, context: { order, limit } };
}

function tombstone(origin: number, counter: number): DottedVersion {
  return { ...put(origin, counter), isTombstone: true };
}

function merge(siblings: readonly DottedVersion[], incoming: DottedVersion) {
  return mergeSiblings(siblings, incoming, (dots) => siblings.filter((sibling) => dots.includes(sibling)));
}

describe('the causality rules', () => {
  it('let a version obsolete itself, earlier writes of its origin, and the writes that its order covers', () => {
    const version = put(1, 5, [2, 3]);
    for (const dot of [put(1, 5), put(1, 4), put(2, 3)]) expect(obsoletes(version, dot)).to.equal(true);
    for (const dot of [put(1, 6), put(2, 4), put(3, 1)]) expect(obsoletes(version, dot)).to.equal(false);
  });

  it('keep only the siblings that are concurrent with an incoming version', () => {
    const [superseded, concurrent] = [put(1, 1), put(2, 1)];
    expect(merge([superseded, concurrent], put(3, 1, [1, 1]))).to.deep.equal([concurrent]);
  });

  it('discard an incoming version that is a duplicate or that a sibling supersedes', () => {
    const siblings = [put(1, 2, [2, 1])];
    for (const incoming of [put(1, 2, [2, 1]), put(1, 1), put(2, 1)])
      expect(merge(siblings, incoming)).to.equal(undefined);
  });

  it('make the sibling with the highest origin visible, regardless of counters', () => {
    expect(arbitrate([put(1, 9), put(3, 1), put(2, 5)])).to.deep.equal(put(3, 1));
  });

  it('let a write win over a concurrent write that one of its predecessors has beaten', () => {
    const [middle, high, low] = [put(2, 1), put(3, 1), put(1, 1, [3, 1])];
    expect(compareVersions(high, middle)).to.be.above(0);
    expect(arbitrate([middle, low])).to.equal(low);
  });

  it('make a put visible beside a concurrent tombstone of any server', () => {
    expect(arbitrate([tombstone(3, 1), put(2, 1), tombstone(1, 1)])).to.deep.equal(put(2, 1));
    expect(arbitrate([tombstone(3, 1), tombstone(1, 1)])).to.equal(undefined);
  });

  it('make a reader depend on the visible put and the tombstones, but not on hidden puts', () => {
    const [hidden, visible, deleted] = [put(1, 3), put(2, 1), tombstone(3, 1)];
    expect(dependenciesOfRead([hidden, visible, deleted], visible)).to.deep.equal([visible, deleted]);
  });

  it('limit a context to the held writes, the siblings, and the writes that those supersede', () => {
    const context = limitedContext(1, [2, 9, 3, 9, 4, 9], [2, 2], [put(3, 5, [4, 3])]);
    const version = { ...put(1, 8), context };
    expect(context.order).to.deep.equal([2, 9, 3, 9, 4, 9]);
    for (const dot of [put(1, 7), put(2, 2), put(3, 5), put(4, 3)])
      expect(obsoletes(version, dot)).to.equal(true);
    for (const dot of [put(2, 3), put(3, 6), put(4, 4)]) expect(obsoletes(version, dot)).to.equal(false);
  });

  it('collect a tombstone only if the server holds it and all writes that it supersedes', () => {
    const isCollectableWith = (...held: readonly (readonly number[])[]) =>
      isCollectable(tombstone(1, 2), [2, 3], new WriteSet(held));
    expect(isCollectableWith([1, 1, 2], [2, 1, 3])).to.equal(true);
    expect(isCollectableWith([1, 1, 2], [2, 1, 2])).to.equal(false);
    expect(isCollectableWith([1, 2, 2], [2, 1, 3])).to.equal(false);
  });
});
