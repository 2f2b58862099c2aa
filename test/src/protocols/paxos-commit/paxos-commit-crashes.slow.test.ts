import { expect } from 'chai';
import type { ParticipantStatus } from '../../../../machines/two-phase-commit/client-messages.ts';
import { isLong } from '../../../long.ts';
import { PaxosCommitWorld } from '../../tools/simulation/support/paxos-commit/paxos-commit-world.ts';

/**
 * How long a crashed node stays down: until the others have made progress, until another node leads, or too
 * briefly to be detected.
 */
const CRASHES: readonly { readonly downMs: number | undefined; readonly everyNth: number }[] = [
  { downMs: undefined, everyNth: 1 },
  { downMs: 400, everyNth: 3 },
  { downMs: 2, everyNth: 2 },
];
/** The numbers of events to run between the first crash and the second. */
const SECOND_CRASHES = [0, 2, 7];
/** All open transactions must be decided within this time, whichever nodes have crashed. */
const DECIDED_MS = 2500;

/** The workloads that run while nodes crash. */
const SCENARIOS: Readonly<Record<string, (world: PaxosCommitWorld) => void>> = {
  'one transaction': (world) => {
    void world.attempt('a', { writes: writesOf(['x', 'y'], 'a1') });
  },
  'conflicting and independent transactions': (world) => {
    void world.attempt('a', { writes: writesOf(['x', 'y'], 'a1') });
    void world.attempt('b', { writes: writesOf(['y', 'z'], 'b1') });
    void world.attempt('b', {
      conditions: [['u', 'before']],
      writes: [
        ['u', null],
        ['v', 'b2'],
      ],
    });
    void world.attempt('c', { conditions: [['u', 'never']], writes: [['w', 'c1']] });
  },
  'a transaction with a no vote': (world) => {
    world.send('2', 'participant', { type: 'voteNo', id: 1 });
    void world.attempt('a', { writes: writesOf(['x', 'y'], 'a1') });
    void world.attempt('a', { writes: [['x', 'a2']] });
  },
  'a transaction with a late vote': (world) => {
    world.send('2', 'participant', { type: 'delayVote', id: 1, ms: 150 });
    void world.attempt('a', { writes: writesOf(['x', 'y'], 'a1') });
    void world.attempt('b', { writes: [['z', 'b1']] });
  },
};

/** The scenario that gets the densest crash points. The others are sampled more sparsely. */
const SINGLE_TRANSACTION = SCENARIOS['one transaction']!;

const ALL_KEYS = ['u', 'v', 'w', 'x', 'y', 'z'];

const SETTINGS = { voteTimeoutMs: 120, decisionTimeoutMs: 50 };

interface Cluster {
  readonly followers: number;
  readonly groupCommit: boolean;
}
type Scenario = (world: PaxosCommitWorld) => void;

function writesOf(keys: readonly string[], value: string): [string, string][] {
  return keys.map((key) => [key, value]);
}

async function worldAt({ followers, groupCommit }: Cluster, scenario: Scenario): Promise<PaxosCommitWorld> {
  const world = new PaxosCommitWorld({ followers, settings: { ...SETTINGS, groupCommit } });
  await world.start();
  await world.runWhile(world.attempt('a', { writes: writesOf(['u', 'x'], 'before') }), 1000);
  await world.runWhile(world.attempt('b', { writes: [['y', 'before']] }), 1000);
  await world.runWhile(world.attempt('c', { writes: [['z', 'before']] }), 1000);
  await world.settle();
  scenario(world);
  return world;
}

/** Restarts all nodes, then checks that they agree, every client has its outcome, and no key is locked. */
async function conclude(world: PaxosCommitWorld): Promise<void> {
  for (const node of world.nodes) await world.restart(node);
  await world.settle();
  // An extra transaction consumes any injected no vote or delay that is still pending.
  await world.runWhile(world.attempt('last', { writes: writesOf(ALL_KEYS, 'last but one') }), DECIDED_MS);
  const last = world.attempt('last', { writes: writesOf(ALL_KEYS, 'last') });
  const [, outcome] = await world.runWhile(last, DECIDED_MS);
  expect(outcome).to.equal('committed');
  await world.settle();
  world.checkState();
}

/**
 * Checks that a running majority makes progress: every client gets a response, and no running node waits for
 * a decision.
 */
async function expectProgress(world: PaxosCommitWorld): Promise<void> {
  const answered = () => world.attempts.every(({ outcome }) => outcome !== undefined);
  await world.host.runUntil(answered, DECIDED_MS);
  await world.run(DECIDED_MS / 5);
  const reports = [...(await world.reports()).values()];
  const participants = reports.filter((report): report is ParticipantStatus => 'undecided' in report);
  for (const { undecided } of participants) expect(undecided).to.deep.equal([]);
  await world.runWhile(world.client('reader').read(ALL_KEYS), 1000);
  // An extra transaction consumes any injected no vote or delay that is still pending.
  await world.runWhile(world.attempt('next', { writes: [['x', 'next but one']] }), DECIDED_MS);
  const [, outcome] = await world.runWhile(world.attempt('next', { writes: [['x', 'next']] }), DECIDED_MS);
  const areAllVoters = world.followers.every((node) => world.host.running.includes(node));
  expect(outcome).to.equal(areAllVoters ? 'committed' : 'aborted');
}

/** Returns the number of events that a scenario takes without a crash. */
async function eventsOf(cluster: Cluster, scenario: Scenario): Promise<number> {
  await using world = await worldAt(cluster, scenario);
  let events = 0;
  let idleMs = Number.POSITIVE_INFINITY;
  while (world.host.clock.now() < idleMs && (await world.step())) {
    events += 1;
    if (world.attempts.every(({ outcome }) => outcome !== undefined)) {
      idleMs = Math.min(idleMs, world.host.clock.now() + 5);
    }
  }
  await conclude(world);
  return events;
}

for (const groupCommit of [true, false]) {
  // A single transaction behaves the same with and without group commit, so run it only once.
  const scenarios = Object.entries(SCENARIOS).filter(
    ([, scenario]) => groupCommit || scenario !== SINGLE_TRANSACTION,
  );
  describe(`Paxos Commit, group commit ${groupCommit ? 'on' : 'off'}`, () => {
    const three = { followers: 2, groupCommit };
    const five = { followers: 4, groupCommit };

    for (const [name, scenario] of scenarios) {
      it(`makes progress and stays consistent if any node crashes during ${name}`, async () => {
        const events = await eventsOf(three, scenario);
        for (const victim of ['0', '1', '2']) {
          for (const { downMs, everyNth } of CRASHES) {
            for (
              let event = 0;
              event <= events;
              event += everyNth * (scenario === SINGLE_TRANSACTION ? (isLong ? 1 : 6) : isLong ? 4 : 32)
            ) {
              await using world = await worldAt(three, scenario);
              try {
                for (let step = 0; step < event; step++) await world.step();
                await world.kill(victim);
                if (downMs === undefined) await expectProgress(world);
                else await world.run(downMs);
                await conclude(world);
              } catch (cause) {
                const down = downMs === undefined ? 'until the others made progress' : `for ${downMs} ms`;
                throw new Error(`node ${victim} crashed at event ${event}, ${down}: ${String(cause)}`, {
                  cause,
                });
              }
            }
          }
        }
      });
    }

    it('makes progress and stays consistent if two of five nodes crash and stay down', async () => {
      const scenario = SCENARIOS['conflicting and independent transactions']!;
      const events = await eventsOf(five, scenario);
      for (const [first, second] of [
        ['0', '1'],
        ['1', '0'],
        ['1', '2'],
      ] as const) {
        for (const later of SECOND_CRASHES) {
          for (let event = 0; event <= events; event += isLong ? 12 : groupCommit ? 48 : 96) {
            await using world = await worldAt(five, scenario);
            try {
              for (let step = 0; step < event; step++) await world.step();
              await world.kill(first);
              for (let step = 0; step < later; step++) await world.step();
              await world.kill(second);
              await expectProgress(world);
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
