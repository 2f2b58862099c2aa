import { expect } from 'chai';
import { seededRandom } from '../../actors/core/world.ts';
import { LocalMember } from '../../actors/network/identity/local-member.ts';
import { MarkedJournal } from '../../actors/network/identity/marked-journal.ts';
import type { ProtocolName } from '../../src/cluster/protocols.ts';
import { seeds } from '../seeds.ts';
import { patch } from '../src/tools/simulation/support/actor-bugs.ts';
import { firstViolation } from '../src/tools/simulation/support/seek-seeds.ts';
import { Operator } from './support/operator/operator.ts';
import { SimulatedSite } from './support/operator/simulated-site.ts';
import type { Launch } from './support/operator/site.ts';

const ROUNDS = 3;

async function simulate(protocol: ProtocolName, seed: number): Promise<string[]> {
  const site = new SimulatedSite(protocol, seed);
  const operator = new Operator(site, seededRandom(seed));
  await site.run(() => operator.run(ROUNDS));
  return operator.log.lines;
}

type Plant = readonly [prototype: object, replacements: object];

const { decide } = LocalMember.prototype;
const { start } = SimulatedSite.prototype;

/** Bugs to plant, each with the invariant that it violates. */
const BUGS: readonly (readonly [string, string, Plant])[] = [
  [
    'a node takes the membership from its configured list',
    'a loss is named',
    [
      SimulatedSite.prototype,
      {
        start(this: SimulatedSite, host: string, launch: Launch) {
          const folder = this.copy(host);
          const listed = Object.keys(launch.list);
          const record = folder.record && { ...folder.record, founders: listed, members: listed, listed };
          this.putBack(host, { ...folder, record });
          start.call(this, host, launch);
        },
      },
    ],
  ],
  [
    'nodes do not remember the progress of their peers',
    'a loss is named',
    [MarkedJournal.prototype, { markOf: () => undefined }],
  ],
  [
    'empty nodes bootstrap a cluster although a member has data',
    'no acknowledged write is lost',
    [
      LocalMember.prototype,
      {
        decide(this: LocalMember, ...args: Parameters<LocalMember['decide']>) {
          const verdict = decide.apply(this, args);
          const isEmpty = !this.standingFor('').hasData;
          return isEmpty && verdict.kind === 'wait' && verdict.status === 'waiting'
            ? { kind: 'start' }
            : verdict;
        },
      },
    ],
  ],
  [
    'the cluster id does not depend on the backup',
    'nodes of different backups refuse each other',
    [SimulatedSite.prototype, { digestOf: () => '' }],
  ],
];

describe('an operator who makes random mistakes', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`never loses a ${protocol} write without an error that names the cause, in the simulator`, async () => {
      for (const seed of seeds(4, 500)) await simulate(protocol, seed);
    });
  }

  it('produces the same simulated run for the same seed', async () => {
    expect(await simulate('raft', 1)).to.deep.equal(await simulate('raft', 1));
  });

  for (const [what, invariant, replaced] of BUGS) {
    it(`exposes the planted bug: ${what}`, async () => {
      const plant = () => patch(...replaced);
      await firstViolation({ suite: 'operator', what, invariant, plant }, (seed) => simulate('raft', seed));
    });
  }
});
