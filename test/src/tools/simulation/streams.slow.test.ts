import type { HeldEmits } from '../../../../machines/actor-system/executor/activation/held-emits.ts';
import type { EventLogs } from '../../../../machines/actor-system/shard/state/event-logs.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable' },
  { mode: 'raft', partitioned: false },
  { mode: 'postgres' },
  { mode: 'paxos', partitioned: true },
];
const SEEDS = isLong ? 300 : 3;

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { streams: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] },
  });
const seek = (what: string, invariant: string) => firstViolation({ suite: 'streams', what, invariant }, run);

describe('the simulation of event streams', () => {
  for (let seed = 1; seed <= SEEDS; seed++) it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: the result of a promise overtakes its last events', async () => {
    const held = await prototypeOf<HeldEmits>('executor/activation/held-emits', 'HeldEmits');
    const { hold } = held;
    let count = 0;
    using _planted = patch(held, {
      hold(this: HeldEmits, ...values) {
        if (++count % 2 === 0) hold.apply(this, values);
      },
    });
    await seek('an overtaking result', 'The last run before a result is its whole output');
  });

  it('finds the planted bug: a deleted actor keeps its events', async () => {
    using _planted = patch(await prototypeOf<EventLogs>('shard/state/event-logs', 'EventLogs'), {
      clear() {},
    });
    await seek('events that are kept', 'Removed actors leave nothing');
  });
});
