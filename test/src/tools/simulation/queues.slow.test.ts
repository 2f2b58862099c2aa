import type { Semaphore } from '../../../../src/durable/logic/retry/semaphore.ts';
import type { QueueRecords } from '../../../../src/durable/shard/limiter/queue-records.ts';
import type { StoredWaiters } from '../../../../src/durable/shard/limiter/stored-waiters.ts';
import type { PendingStarts } from '../../../../src/durable/shard/queries/pending-starts.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation } from './support/seek-seeds.ts';

const SYSTEMS = [{ mode: 'durable' }, { mode: 'raft', partitioned: false }, { mode: 'postgres' }];

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { queues: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] } });

describe('the simulation of queues', () => {
  for (const seed of seeds(2 * SYSTEMS.length, 300))
    it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: a queue ignores the time of arrival', async () => {
    const semaphore = await prototypeOf<Semaphore<{ sinceMs: number }>>('logic/retry/semaphore', 'Semaphore');
    const { enqueue } = semaphore;
    const plant = () =>
      patch(semaphore, {
        enqueue(this: Semaphore<{ sinceMs: number }>, ticket) {
          enqueue.call(this, Object.assign(ticket, { sinceMs: -ticket.sinceMs }));
        },
      });
    const invariant = 'Jobs start by priority, and each key keeps its order';
    await firstViolation({ suite: 'queues', what: 'a reversed queue', invariant, plant }, run);
  });

  for (const [what, invariant, changes, total] of [
    ['an ignored pause', 'A paused queue starts no job', { isPaused: false }, {}],
    ['unlimited processes', 'Limits hold for each process', {}, { perProcessMax: undefined }],
  ] as const)
    it(`finds the planted bug: ${what}`, async () => {
      const records = await prototypeOf<QueueRecords>('shard/limiter/queue-records', 'QueueRecords');
      const { limitsOf } = records;
      const plant = () =>
        patch(records, {
          limitsOf(this: QueueRecords, name) {
            const limits = limitsOf.call(this, name);
            return { ...limits, ...changes, total: { ...limits.total!, ...total } };
          },
        });
      await firstViolation({ suite: 'queues', what, invariant, plant }, run);
    });

  for (const place of ['transit', 'mailboxes'])
    it(`finds the planted bug: a serial queue overlooks the starts in ${place}`, async () => {
      const pending = await prototypeOf<PendingStarts>('shard/queries/pending-starts', 'PendingStarts');
      const { untilFlushed } = pending;
      const plant = () =>
        patch(pending, {
          *untilFlushed(this: PendingStarts, starts) {
            if (starts.place !== place) yield* untilFlushed.call(this, starts);
          },
        });
      const invariant = 'A limit of 1 runs jobs in the order of their calls';
      await firstViolation({ suite: 'queues', what: `overlooked starts in ${place}`, invariant, plant }, run);
    });

  it('finds the planted bug: a restarted shard overlooks its waiters', async () => {
    const waiters = await prototypeOf<StoredWaiters>('shard/limiter/stored-waiters', 'StoredWaiters');
    const { scan } = waiters;
    const plant = () =>
      patch(waiters, {
        scan(this: StoredWaiters, _found, wake) {
          return scan.call(this, () => {}, wake);
        },
      });
    await firstViolation(
      { suite: 'queues', what: 'overlooked waiters', invariant: 'Queued jobs run', plant },
      run,
    );
  });
});
