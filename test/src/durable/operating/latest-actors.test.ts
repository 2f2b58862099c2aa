import { expect } from 'chai';
import type { TimeCursor } from '../../../../src/durable/messages/inquiries.ts';
import {
  latestActors,
  latestFirst,
  type TimeReader,
} from '../../../../src/durable/operating/latest-actors.ts';
import fc from '../../../fast-check.ts';
import { all } from './systems.ts';

/** @param bursts The start, the number of actors and their distance. */
function shardOf(bursts: readonly (readonly number[])[], number: number) {
  const actors = bursts
    .flatMap(([start, length, gap]) => Array.from({ length: length! }, (_, index) => start! + index * gap!))
    .map(
      (enteredAt, index) =>
        ({ machine: 'm', id: `${number}.${index}`, status: 'done', state: '', enteredAt }) as const,
    )
    .sort((a, b) => latestFirst(b, a));
  const read: TimeReader = async (from, before, countMax) => {
    const start = { enteredAt: (from as TimeCursor).enteredAt, id: (from as TimeCursor).indexedId };
    const found = actors.filter((actor) => actor.enteredAt < before && latestFirst(actor, start) <= 0);
    const next = found[countMax];
    shard.reads += 1;
    return {
      actors: found.slice(0, countMax),
      next: next && { kind: 'time', enteredAt: next.enteredAt, indexedId: next.id },
    };
  };
  const shard = { actors, read, reads: 0 };
  return shard;
}

describe('latestActors', () => {
  it('yields every actor once and in order, with ties, uneven shards and clocks that are ahead', async () => {
    const burst = fc.tuple(
      fc.constantFrom(0, 1e12, 1e12 + 100, 4e12),
      fc.nat(400),
      fc.constantFrom(0, 1, 1e6),
    );
    const systems = fc.array(fc.array(burst, { maxLength: 2 }), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(systems, fc.constantFrom(1e12 + 150, Number.MAX_SAFE_INTEGER), async (bursts, before) => {
        const shards = bursts.map(shardOf);
        const expected = shards.flatMap(({ actors }) => actors).filter(({ enteredAt }) => enteredAt < before);
        const found = await all(
          latestActors(
            shards.map(({ read }) => read),
            before,
            100,
          ),
        );
        expect(found).to.deep.equal(expected.sort(latestFirst));
      }),
      { numRuns: 60 },
    );
  });

  it('reads the other shards once for the first page', async () => {
    const shards = [0, 1].map((number) => shardOf([[1e12, 20_000, 10]], number));
    await latestActors(
      shards.map(({ read }) => read),
      Number.MAX_SAFE_INTEGER,
      50,
    ).next();
    expect(shards[0]!.reads).to.be.below(40);
    expect(shards[1]!.reads).to.equal(1);
  });
});
