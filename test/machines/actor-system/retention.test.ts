import { expect } from 'chai';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import type { ActorKey } from '../../../machines/actor-system/messages/operations.ts';
import { Reads } from '../../../machines/actor-system/shard/storage/reads.ts';
import { Retention, type RetentionOptions } from '../../../machines/actor-system/shard/timers/retention.ts';

describe('Retention', () => {
  it('keeps up if many actors end between two sweeps', () => {
    const perSweep = 5000;
    let sweep = (): void => {};
    let stored = 0;
    const options = {
      isDurable: false,
      clock: {
        timeMs: () => 0,
        alarm: (_atMs: number, run: () => void) => {
          sweep = run;
          return () => {};
        },
      },
      reads: new Reads(new MemoryJournal(), () => {}),
      directory: {
        find: () => ({ mailbox: [], summary: { status: 'done', state: '', enteredAt: 0 }, stops: 0 }),
      },
      intake: { accept: () => stored-- },
    };
    const retention = new Retention(options as unknown as RetentionOptions, 'done', 0);
    const key: ActorKey = ['job', 'a'];
    for (let round = 0; round < 10; round++) {
      for (let index = 0; index < perSweep; index++) retention.note(key, 0);
      stored += perSweep;
      sweep();
      expect(stored).to.be.at.most(perSweep);
    }
  });
});
