import type { HeldEmits } from '../../../../src/durable/executor/activation/held-emits.ts';
import type { EventLogs } from '../../../../src/durable/shard/state/event-logs.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation, type SeedSearch } from './support/seek-seeds.ts';

const SYSTEMS = [
  { mode: 'durable' },
  { mode: 'raft', partitioned: false },
  { mode: 'postgres' },
  { mode: 'paxos', partitioned: true },
];

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { streams: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] },
  });
const seek = (what: string, invariant: string, plant: SeedSearch['plant']) =>
  firstViolation({ suite: 'streams', what, invariant, plant }, run);

describe('the simulation of event streams', () => {
  for (const seed of seeds(3, 300)) it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: the result of a promise overtakes its last events', async () => {
    const held = await prototypeOf<HeldEmits>('executor/activation/held-emits', 'HeldEmits');
    const { hold } = held;
    let count = 0;
    const plant = () =>
      patch(held, {
        hold(this: HeldEmits, ...values) {
          if (++count % 2 === 0) hold.apply(this, values);
        },
      });
    await seek('an overtaking result', 'The last run before a result is its whole output', plant);
  });

  it('finds the planted bug: a deleted actor keeps its events', async () => {
    const plant = async () =>
      patch(await prototypeOf<EventLogs>('shard/state/event-logs', 'EventLogs'), {
        clear() {},
      });
    await seek('events that are kept', 'Removed actors leave nothing', plant);
  });
});
