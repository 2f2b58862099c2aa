import { Backlog } from '../../../../src/durable/client/backlog.ts';
import { SendWindow } from '../../../../src/durable/messages/send-window.ts';
import { Admission } from '../../../../src/durable/shard/delivery/admission.ts';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { isLong } from '../../../long.ts';
import { patch } from './support/actor-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const CLEAN_SEEDS_MIN = isLong ? 500 : 4;
const MODES = ['postgres', 'raft', 'durable', 'paxos'] as const;

const BUGS = [
  {
    what: 'a client sends its whole backlog, and a shard handles it in one turn',
    invariant: 'Work costs no lease or leadership',
    plant() {
      const patches = [
        patch(SendWindow.prototype, { countAt: () => 8192 }),
        patch(Admission.prototype, { admits: () => true }),
      ];
      return { [Symbol.dispose]: () => patches.forEach((one) => void one[Symbol.dispose]()) };
    },
  },
  {
    what: 'a client sends every call that has timed out',
    invariant: 'Overload does not stop a system',
    plant: () => patch(Backlog.prototype, { noteGivenUp() {} }),
  },
  {
    what: 'a client drops every call that has timed out',
    invariant: 'A call is dropped only with those that wait behind it',
    plant() {
      const { shed } = Backlog.prototype;
      return patch(Backlog.prototype, {
        shed(this: Backlog, nowMs) {
          const dropped = shed.call(this, nowMs);
          for (const call of this.takeAll()) if (!call.hasReply) this.push(call);
          return dropped;
        },
      });
    },
  },
];

const run = (seed: number) =>
  experiment({ protocol: actors, seed, settings: { overload: true, mode: MODES[seed % MODES.length]! } });

describe('the simulation of overload', () => {
  for (const bug of BUGS)
    it(`finds the planted bug: ${bug.what}`, () => firstViolation({ suite: 'overload', ...bug }, run));

  it('violates no invariant in bursts, floods and outages', () =>
    reachSituations(
      { suite: 'overload', seedsMin: CLEAN_SEEDS_MIN, situations: ['burst', 'flood', 'outage', 'rejected'] },
      async (seed) => (await run(seed)).counts,
    ));
});
