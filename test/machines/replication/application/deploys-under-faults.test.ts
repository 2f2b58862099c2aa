import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { ReplayCheck } from '../../../../machines/replication/versions/replay-check.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { accountOf, Releases } from './releases.ts';

const RELEASES = ['1', '2 1', '2 1', '2', '1 2', '3 2', '3 2 1'];
/** Can apply every operation, whatever was in force. */
const COMPLETE = '3 2 1';
const STEPS = 12;
const NETWORK = { lossProbability: 0.02, duplicateProbability: 0.02, reorderProbability: 0.05 };

/** How often the runs have reached the situations that matter. */
interface Reached {
  switches: number;
  refusals: number;
  /** The calls that another client has repeated with their key, under another version than that of their result. */
  repetitions: number;
}

/**
 * Deploys and rolls back at random moments, with kills, closes and cut links, while clients write. Many of these deploys
 * are mistakes, at which nodes may refuse to run. Returns the acknowledged results that a node has changed or lost,
 * or the error of a node that withholds its results because they differ from those of the others.
 */
async function changedResults(
  protocol: ProtocolName,
  seed: number,
  reached = nothingReached(),
): Promise<string[]> {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[random.integer(0, items.length - 1)]!;
  const settings = { writeBehindMs: pick([20, 4000, 600_000]) };
  await using releases = await Releases.start(protocol, '1', { seed, network: NETWORK, settings });
  const { cluster, world, drive } = releases;
  const client = await releases.client();
  const acknowledged = new Map<string, number>();
  const calls: Promise<unknown>[] = [];
  const failures: string[] = [];
  const write = async (count: number): Promise<void> => {
    for (let call = 0; call < count; call++) {
      const id = `call ${calls.length}`;
      const idempotencyKey = calls.length % 2 === 0 ? id : undefined;
      const result = client.execute(accountOf('1'), ['credit', id], { timeoutMs: 600_000, idempotencyKey });
      calls.push(
        result.then(
          (balance) => acknowledged.set(id, balance),
          ({ message }) => failures.push(message),
        ),
      );
      await releases.wait(random.integer(0, 60));
    }
  };
  for (let step = 0; step < STEPS; step++) {
    const release = pick(RELEASES);
    const groups = pick([[[0], [1], [2]], [[2], [0], [1]], [[0, 1, 2]], [[pick(cluster.nodes)]]]);
    if (random.next() < 0.2) world.linkOneWay(pick(['0', '1']), '2', false);
    for (const nodes of groups) {
      await write(random.integer(0, 3));
      await (random.next() < 0.5 ? releases.close(nodes) : releases.kill(nodes));
      await releases.start(release, nodes);
      await releases.wait(pick([0, 30, 150, 400]));
    }
    world.mendLinks();
  }
  await releases.kill();
  await releases.start(COMPLETE);
  await drive(Promise.all(calls));
  if (failures.length > 0) return failures;
  expect(releases.stops.filter(({ code }) => code !== 'SYNOD_VERSION_MISSING')).to.deep.equal([]);
  reached.refusals += releases.stops.length;
  // A version credits its own number.
  const results = [...acknowledged.values()].sort((a, b) => a - b);
  const versions = results.map((balance, index) => balance - (results[index - 1] ?? 0));
  reached.switches += versions.filter((version, index) => version !== (versions[index - 1] ?? 1)).length;
  let replicas: Record<string, number>[];
  try {
    const other = await drive(cluster.client());
    for (let call = 0; call < calls.length; call += 2) {
      const id = `call ${call}`;
      const repeated = await drive(other.execute(accountOf('1'), ['credit', id], { idempotencyKey: id }));
      if (repeated !== acknowledged.get(id))
        return [`seed ${seed}: the repetition of ${id} returned ${repeated}`];
      if (versions[call] !== 3) reached.repetitions += 1;
    }
    replicas = await releases.data();
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'SYNOD_REPLICAS_DIFFER') throw error;
    return [`seed ${seed}: ${error.message}`];
  }
  return replicas.flatMap((data, node) =>
    [...acknowledged]
      .filter(([id, result]) => data[id] !== result)
      .map(([id, result]) => `seed ${seed}: ${id} returned ${result}, but node ${node} has ${data[id]}`),
  );
}

function nothingReached(): Reached {
  return { switches: 0, refusals: 0, repetitions: 0 };
}

for (const protocol of PROTOCOL_NAMES)
  describe(`deploys and rollbacks of a ${protocol} cluster under faults`, () => {
    it('never change an acknowledged result', async () => {
      const reached = nothingReached();
      for (const seed of seeds(5, 300))
        expect(await changedResults(protocol, seed, reached)).to.deep.equal([]);
      if (!hasTypicalSeeds) return;
      for (const [situation, count] of Object.entries(reached)) expect(count, situation).to.be.above(0);
    });

    it('change acknowledged results when a replica applies operations whose version it lacks', async () => {
      const { blockerOf } = ReplicatedState.prototype;
      const { takeWrites } = ReplayCheck.prototype;
      ReplicatedState.prototype.blockerOf = () => undefined;
      // The checksums would catch most of the changes.
      ReplayCheck.prototype.takeWrites = () => [];
      try {
        let changed: string[] = [];
        for (let seed = 1; seed <= 20 && changed.length === 0; seed++)
          changed = await changedResults(protocol, seed);
        expect(changed).to.not.have.length(0);
      } finally {
        ReplicatedState.prototype.blockerOf = blockerOf;
        ReplayCheck.prototype.takeWrites = takeWrites;
      }
    });
  });
