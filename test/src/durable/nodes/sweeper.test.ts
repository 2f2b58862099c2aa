import { expect } from 'chai';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { IN_MEMORY } from '../../../../src/durable/shard/durability.ts';
import { Reads } from '../../../../src/durable/shard/storage/reads.ts';
import { Sweeper, type SweeperOptions } from '../../../../src/durable/shard/storage/sweeper.ts';

describe('Sweeper', () => {
  it('keeps up if many items expire between two sweeps', () => {
    const perSweep = 5000;
    let sweep = (): void => {};
    let stored = 0;
    const options = {
      durability: IN_MEMORY,
      clock: {
        timeMs: () => 0,
        alarm: (_atMs: number, run: () => void) => {
          sweep = run;
          return () => {};
        },
      },
      reads: new Reads(new MemoryJournal(), () => {}),
    };
    const swept = { keptMs: 0, stored: () => [], probe() {}, remove: () => stored-- };
    const sweeper = new Sweeper<{ sinceMs: number }>(options as unknown as SweeperOptions, swept);
    for (let round = 0; round < 10; round++) {
      for (let index = 0; index < perSweep; index++) sweeper.note({ sinceMs: 0 });
      stored += perSweep;
      sweep();
      expect(stored).to.be.at.most(perSweep);
    }
  });
});
