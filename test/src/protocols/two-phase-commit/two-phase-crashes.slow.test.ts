import { expect } from 'chai';
import { PRESUMPTIONS, type TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { isLong } from '../../../long.ts';
import { TwoPhaseWorld } from '../../tools/simulation/support/two-phase/two-phase-world.ts';

/** The numbers of events to run between the first crash and the second. */
const SECOND_CRASHES = [0, 2, 6];
/** The number of events between crash points. Each node and crash point gets a separate run. */
const CRASH_STEP = isLong ? 1 : 9;
/** The number of events between crash points for the first of two crashes. */
const PAIR_STEP = isLong ? 1 : 36;

const VICTIMS = ['0', '1', '2'];
const PAIRS = VICTIMS.flatMap((first) =>
  VICTIMS.filter((other) => other !== first).map((second) => [first, second] as const),
);

/** The workloads that run while nodes crash. */
const SCENARIOS: Readonly<Record<string, (world: TwoPhaseWorld) => void>> = {
  'one transaction': (world) => {
    void world.attempt('a', {
      writes: [
        ['x', 'a1'],
        ['y', 'a1'],
      ],
    });
  },
  'conflicting and independent transactions': (world) => {
    void world.attempt('a', {
      writes: [
        ['x', 'a1'],
        ['y', 'a1'],
      ],
    });
    void world.attempt('b', {
      writes: [
        ['y', 'b1'],
        ['z', 'b1'],
      ],
    });
    void world.attempt('b', {
      conditions: [['u', 'before c']],
      writes: [
        ['u', null],
        ['v', 'b2'],
      ],
    });
    void world.attempt('c', { conditions: [['u', 'never']], writes: [['w', 'c1']] });
  },
  'a transaction with a no vote': (world) => {
    world.send('2', 'participant', { type: 'voteNo', id: 1 });
    void world.attempt('a', {
      writes: [
        ['x', 'a1'],
        ['y', 'a1'],
      ],
    });
    void world.attempt('a', { writes: [['x', 'a2']] });
  },
};

/** Without faults, all transactions end and the journals empty within this time. */
const CALM_MS = 50;

const ALL_KEYS = ['u', 'v', 'w', 'x', 'y', 'z'];

const SETTINGS: Partial<TwoPhaseCommitSettings> = { voteTimeoutMs: 120, decisionTimeoutMs: 50 };

async function worldAt(
  settings: Partial<TwoPhaseCommitSettings>,
  scenario: (world: TwoPhaseWorld) => void,
): Promise<TwoPhaseWorld> {
  const world = new TwoPhaseWorld({ settings });
  await world.start();
  const before = ['a', 'b', 'c'].map((name) =>
    world.attempt(name, { writes: ['u', 'x', 'y', 'z'].map((key) => [key, `before ${name}`]) }),
  );
  await world.runWhile(Promise.all(before), 1000);
  await world.run(CALM_MS);
  scenario(world);
  return world;
}

/** Restarts all nodes, then checks that they agree, every client has its outcome, and no key is locked. */
async function conclude(world: TwoPhaseWorld): Promise<void> {
  for (const node of world.nodes) await world.restart(node);
  await world.settle();
  // This transaction locks every key but changes nothing. It may consume a leftover injected no vote.
  const all: Partial<Transaction> = {
    conditions: [['never', 'so']],
    writes: ALL_KEYS.map((key) => [key, 'all']),
  };
  const first = await world.runWhile(world.attempt('last', all), 1000);
  const [, outcome, reason] =
    first[2] === 'vote' ? await world.runWhile(world.attempt('last', all), 1000) : first;
  expect([outcome, reason]).to.deep.equal(['aborted', 'condition']);
  await world.run(CALM_MS);
  world.checkState();
}

/** Returns the number of events that a scenario takes without a crash. */
async function eventsOf(
  settings: Partial<TwoPhaseCommitSettings>,
  scenario: (world: TwoPhaseWorld) => void,
): Promise<number> {
  await using world = await worldAt(settings, scenario);
  let events = 0;
  const idle = world.host.clock.now() + CALM_MS;
  while (world.host.clock.now() < idle && (await world.step())) events += 1;
  await conclude(world);
  return events;
}

/** Downtimes. The long one lets participants in doubt ask all other nodes, and the short one does not. */
const LONG_MS = 400;
const SHORT_MS = 2;

const CRASHES = [
  { scenario: 'one transaction', groupCommit: true, downMs: LONG_MS },
  { scenario: 'one transaction', groupCommit: true, downMs: SHORT_MS },
  { scenario: 'conflicting and independent transactions', groupCommit: true, downMs: LONG_MS },
  { scenario: 'conflicting and independent transactions', groupCommit: false, downMs: SHORT_MS },
  { scenario: 'a transaction with a no vote', groupCommit: true, downMs: LONG_MS },
];

for (const presume of PRESUMPTIONS) {
  describe(`two-phase commit with presume: '${presume}'`, () => {
    for (const { scenario: name, groupCommit, downMs } of CRASHES) {
      const grouped = groupCommit ? '' : ' without group commit';
      it(`stays consistent if any node crashes for ${downMs} ms during ${name}${grouped}`, async () => {
        const settings = { ...SETTINGS, presume, groupCommit };
        const scenario = SCENARIOS[name]!;
        const events = await eventsOf(settings, scenario);
        for (const [index, victim] of VICTIMS.entries()) {
          for (let event = index % CRASH_STEP; event <= events; event += CRASH_STEP) {
            await using world = await worldAt(settings, scenario);
            try {
              for (let step = 0; step < event; step++) await world.step();
              await world.kill(victim);
              await world.run(downMs);
              await conclude(world);
            } catch (cause) {
              throw new Error(`node ${victim} crashed at event ${event}: ${String(cause)}`, { cause });
            }
          }
        }
      });
    }

    it('stays consistent if two nodes crash in quick succession', async () => {
      const settings = { ...SETTINGS, presume };
      const scenario = SCENARIOS['conflicting and independent transactions']!;
      const events = await eventsOf(settings, scenario);
      for (const [index, [first, second]] of PAIRS.entries()) {
        for (const later of SECOND_CRASHES) {
          for (let event = index % PAIR_STEP; event <= events; event += PAIR_STEP) {
            await using world = await worldAt(settings, scenario);
            try {
              for (let step = 0; step < event; step++) await world.step();
              await world.kill(first);
              for (let step = 0; step < later; step++) await world.step();
              await world.kill(second);
              await world.run(150);
              // The first node restarts before the second.
              await world.restart(first);
              await world.run(150);
              await conclude(world);
            } catch (cause) {
              throw new Error(
                `crashed node ${first} at event ${event}, node ${second} at +${later}: ${String(cause)}`,
                {
                  cause,
                },
              );
            }
          }
        }
      }
    });
  });
}
