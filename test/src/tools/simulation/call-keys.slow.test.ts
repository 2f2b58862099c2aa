import type { CallKeys } from '../../../../machines/actor-system/shard/delivery/call-keys.ts';
import type { KeyRecords } from '../../../../machines/actor-system/shard/storage/key-records.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable', restores: true },
  { mode: 'raft', restores: false, partitioned: false },
  { mode: 'postgres', restores: false },
];
const SEEDS = isLong ? 300 : SYSTEMS.length;

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { keys: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] } });
const seek = (what: string, invariant: string) =>
  firstViolation({ suite: 'call-keys', what, invariant }, run);

describe('the simulation of idempotency keys', () => {
  for (let seed = 1; seed <= SEEDS; seed++) it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: keys are not stored', async () => {
    const records = await prototypeOf<KeyRecords>('shard/storage/key-records', 'KeyRecords');
    using _planted = patch(records, { collect() {} });
    await seek('keys that are not stored', 'A key takes effect once');
  });

  it('finds the planted bug: a request with a different event gets the first reply', async () => {
    const keys = await prototypeOf<CallKeys>('shard/delivery/call-keys', 'CallKeys');
    const { check, take } = keys;
    using _planted = patch(keys, {
      check(this: CallKeys, operation, caller) {
        return check.call(this, { ...operation, digest: '' }, caller);
      },
      take(this: CallKeys, operation, caller) {
        return take.call(this, { ...operation, digest: '' }, caller);
      },
    });
    await seek('an ignored digest', 'A repeated call gets the first outcome');
  });
});
