import type { ActorRows } from '../../../../src/durable/shard/state/actor-rows.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { seeds } from '../../../seeds.ts';
import { patch } from './support/actor-bugs.ts';
import { prototypeOf } from './support/growth-bugs.ts';
import { firstViolation } from './support/seek-seeds.ts';

/** The first has attributes, which change with each release. */
const WORKLOADS = [
  { search: true },
  { operator: true, retention: true },
  { restores: true },
  { pauses: true },
];
const suite = 'actor-table';
const invariant = 'The table of actors agrees with the actors';

const run = (seed: number) =>
  experiment({
    protocol: actors,
    seed,
    settings: { mode: 'postgres', actorTable: true, ...WORKLOADS[(seed - 1) % WORKLOADS.length] },
  });

describe('the simulation of the table of actors', () => {
  for (const seed of seeds(WORKLOADS.length, 300))
    it(`violates no invariant with seed ${seed}`, () => run(seed));

  const BUGS: Record<string, (note: ActorRows['note']) => ActorRows['note']> = {
    'a deleted actor keeps its row': (note) =>
      function (this: ActorRows, key, summary, attributes) {
        if (summary !== undefined) note.call(this, key, summary, attributes);
      },
    'a change of attributes is lost': (note) =>
      function (this: ActorRows, key, summary) {
        note.call(this, key, summary);
      },
  };
  for (const [what, spoil] of Object.entries(BUGS))
    it(`finds the planted bug: ${what}`, async () => {
      const rows = await prototypeOf<ActorRows>('shard/state/actor-rows', 'ActorRows');
      const plant = () => patch(rows, { note: spoil(rows.note) });
      await firstViolation({ suite, what, invariant, plant }, run);
    });
});
