import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { Span } from '../../../../actors/encoding/span.ts';
import { RecordMemory } from '../../../../actors/storage/cache/record-memory.ts';
import { RecordStore } from '../../../../actors/storage/cache/record-store.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';

describe('record cache', () => {
  it('distinguishes records whose keys have the same hash', () => {
    const memory = new RecordMemory();
    const keys = Array.from({ length: 50 }, (_, number) => new Span(Buffer.from(String(number))));
    for (const [number, key] of keys.entries()) {
      expect(memory.find(key, -1)).to.equal(false);
      memory.add(key, -1, number);
    }
    expect(keys.map((key) => memory.find(key, -1) && memory.payloadBytes)).to.deep.equal([...keys.keys()]);
  });

  for (const cacheBytesMax of [1, 20_000, 400_000]) {
    it(`writes records as of the start of a transaction while a ${cacheBytesMax}-byte cache moves and evicts them`, () => {
      const random = seededRandom(cacheBytesMax);
      const journal = new MemoryJournal();
      const store = new RecordStore(journal, ['records'], cacheBytesMax);
      const model = new Map<string, string>();
      const work = (steps: number) => {
        for (let step = 0; step < steps; step++) {
          const [read, key] = [`k${random.integer(0, 1500)}`, `k${random.integer(0, 1500)}`];
          const found = store.find(read);
          expect(found?.bytes.toString('utf8', found.start, found.end)).to.equal(model.get(read));
          const text = String(random.next()).repeat(random.integer(0, random.next() < 0.005 ? 5000 : 8));
          const { bytes, start } = store.resize(key, text.length);
          bytes.write(text, start, text.length);
          if (text === '') model.delete(key);
          else model.set(key, text);
        }
      };
      for (let transaction = 1; transaction <= 20; transaction++) {
        work(300);
        const expected = Object.fromEntries(model);
        store.beginTaking(transaction);
        let part = store.packTaken(1);
        for (; !part.isDone; part = store.packTaken(5000)) work(20);
        work(100);
        journal.commit([part.write!], () => store.persisted(transaction));
        const stored = Array.from(journal.range(['records']), ([key, value]) => [
          key[1],
          Buffer.from(value).toString(),
        ]);
        expect(Object.fromEntries(stored)).to.deep.equal(expected);
      }
    });
  }

  for (const cacheBytesMax of [1, 20_000, 40_000_000]) {
    it(`reads, scans and writes the same records while a ${cacheBytesMax}-byte cache discards short-lived ones`, () => {
      const random = seededRandom(cacheBytesMax);
      const journal = new MemoryJournal();
      const store = new RecordStore(journal, ['records'], cacheBytesMax);
      const model = new Map<string, string>();
      const textOf = (bytes: Buffer, start: number, end: number) => bytes.toString('utf8', start, end);
      let discarded = 0;
      const work = (steps: number) => {
        for (let step = 0; step < steps; step++) {
          const key = `k${random.integer(0, 40) + (random.next() < 0.5 ? 0 : 40 * Math.floor(discarded / 10))}`;
          if (model.has(key) && random.next() < 0.7) {
            const before = store.discarded;
            store.delete(key);
            model.delete(key);
            discarded += store.discarded - before;
            continue;
          }
          const text = String(random.next()).repeat(random.integer(1, 800));
          const { bytes, start } = store.resize(key, text.length, !model.has(key));
          bytes.write(text, start, text.length);
          model.set(key, text);
        }
        if (random.next() < 0.3) expect(new Map(store.scan('', '', textOf))).to.deep.equal(model);
      };
      for (let transaction = 1; transaction <= 8; transaction++) {
        work(300);
        const expected = new Map(model);
        store.beginTaking(transaction);
        let part = store.packTaken(1);
        for (; !part.isDone; part = store.packTaken(200_000)) work(20);
        work(100);
        journal.commit([part.write!], () => store.persisted(transaction));
        const stored = Array.from(
          journal.range(['records']),
          ([key, value]) => [key[1], Buffer.from(value).toString()] as const,
        );
        expect(new Map(stored)).to.deep.equal(expected);
      }
      expect(discarded).to.be.above(200);
    });
  }

  it('writes nothing for keys that were added and deleted between two transactions, and frees their memory', () => {
    const store = new RecordStore(new MemoryJournal(), ['records']);
    const slabs = new Set<WeakKey>();
    for (let number = 0; number < 20_000; number++) {
      slabs.add(store.resize(`k${number}`, 1000, true).bytes);
      store.delete(`k${number}`);
    }
    expect(slabs.size, 'the slabs of 64 KiB that were used for 20 MB').to.be.below(60);
    store.beginTaking(1);
    expect(store.packTaken(Number.POSITIVE_INFINITY)).to.deep.equal({ bytes: 0, isDone: true });
  });
});
