import type { InstanceGate } from '../../../../src/durable/executor/instance/instance-gate.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation } from './support/seek-seeds.ts';

const SYSTEMS = [{ mode: 'durable' }, { mode: 'raft', partitioned: false }, { mode: 'postgres' }];

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { schedules: true, ...SYSTEMS[(seed - 1) % SYSTEMS.length] },
  });

describe('the simulation of schedules', () => {
  for (const seed of seeds(SYSTEMS.length, 300))
    it(`violates no invariant with seed ${seed}`, () => run(seed));

  it('finds the planted bug: an occurrence shortly before the entry of a state counts', async () => {
    const gate = await prototypeOf<InstanceGate>('executor/instance/instance-gate', 'InstanceGate');
    const { untilOccurrence } = gate;
    const plant = () =>
      patch(gate, {
        untilOccurrence(this: InstanceGate, nextMs) {
          return untilOccurrence.call(this, (afterMs) => nextMs(afterMs - 500));
        },
      });
    const invariant = 'A schedule fires once per occurrence';
    await firstViolation({ suite: 'schedules', what: 'an early occurrence', invariant, plant }, run);
  });
});
