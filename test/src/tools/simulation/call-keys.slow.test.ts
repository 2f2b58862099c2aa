import type { CallKeys } from '../../../../src/durable/shard/delivery/call-keys.ts';
import type { KeyRecords } from '../../../../src/durable/shard/storage/key-records.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation, type SeedSearch } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable', restores: true },
  { mode: 'raft', restores: false, partitioned: false },
  { mode: 'postgres', restores: false },
];

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { keys: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] } });
const seek = (what: string, invariant: string, plant: SeedSearch['plant']) =>
  firstViolation({ suite: 'call-keys', what, invariant, plant }, run);

describe('the simulation of idempotency keys', () => {
  for (const seed of seeds(SYSTEMS.length, 300))
    it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: keys are not stored', async () => {
    const records = await prototypeOf<KeyRecords>('shard/storage/key-records', 'KeyRecords');
    const plant = () => patch(records, { collect() {} });
    await seek('keys that are not stored', 'A key takes effect once', plant);
  });

  it('finds the planted bug: a request with a different event gets the first reply', async () => {
    const keys = await prototypeOf<CallKeys>('shard/delivery/call-keys', 'CallKeys');
    const { check, take } = keys;
    const plant = () =>
      patch(keys, {
        check(this: CallKeys, operation, caller) {
          return check.call(this, { ...operation, digest: '' }, caller);
        },
        take(this: CallKeys, operation, caller) {
          return take.call(this, { ...operation, digest: '' }, caller);
        },
      });
    await seek('an ignored digest', 'A repeated call gets the first outcome', plant);
  });
});
