import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import pg from 'pg';
import { type ActorSystem, createActorSystem, restoreBackup } from 'synod';
import type { AnyStateMachine } from 'xstate';
import { readClusterFile } from '../../../../actors/storage/folder/cluster-file.ts';
import { ACTORS } from '../../../../src/durable/programs/replicated.ts';
import { FolderCopy } from '../../../../src/durable/stored/folder-copy.ts';
import { replicatedJournals } from '../../../../src/durable/stored/replicated-journals.ts';
import type { TestSystem } from '../../../../src/durable/testing/index.ts';
import { TestWorld } from '../../../../src/durable/testing/test-world.ts';
import { storedShardOn } from '../../../../src/protocols/durable/worlds/stored-shard.ts';
import { codeOf } from '../../../errors.ts';
import fc from '../../../fast-check.ts';
import { moduleBeside } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import * as machines from './marker-machines.ts';
import {
  ALL_PLANTINGS,
  countByAttribute,
  holds,
  MARKER_MACHINES,
  MARKER_OPTIONS,
  type MarkedSystem,
  markedActors,
  missingPlaces,
  type Planting,
  placesOf,
  plantMarkers,
  queryResults,
  recordsIn,
  recordsWith,
} from './markers.ts';
import { all } from './systems.ts';

type Machines = Record<string, AnyStateMachine>;

const [SECRET, BYSTANDER] = ['QZERASEDXJ', 'QZKEPTXJ'];
const KEPT: Planting[] = ['context', 'keys', 'absent', 'failed'];
const PLANTER = fileURLToPath(moduleBeside('./dying-planter', import.meta.url));
const anyOrder = fc.shuffledSubarray(ALL_PLANTINGS, { minLength: ALL_PLANTINGS.length });

const eraseAll = (system: MarkedSystem) =>
  Promise.all(markedActors(system, SECRET).map((actor) => actor.erase(PATIENT)));
const open = (options: object) =>
  createActorSystem<Machines>({ machines: MARKER_MACHINES, ...MARKER_OPTIONS, closeGraceMs: 0, ...options });

async function expectRevealed(system: MarkedSystem, isRevealed: boolean): Promise<void> {
  const results = await queryResults(system, SECRET);
  expect(results.includes(SECRET), results).to.equal(isRevealed);
  expect((await countByAttribute(system, SECRET)) > 0).to.equal(isRevealed);
}

function expectErased(records: readonly Buffer[]): void {
  expect(recordsWith(records, SECRET)).to.deep.equal([]);
  expect(missingPlaces(records, BYSTANDER, placesOf(KEPT))).to.deep.equal([]);
}

describe('the records of erased actors in virtual time', () => {
  const SYSTEMS = {
    durable: { threads: 3 },
    replicated: { replicate: { protocol: 'raft', nodes: 3 } },
    partitioned: { replicate: { protocol: 'paxos', nodes: 3, partitions: 6 } },
  };
  const scenario = fc.record({
    seed: fc.integer({ min: 1, max: 1000 }),
    // A full function needs a thousand events, so only the real systems have one.
    plantings: fc.shuffledSubarray(ALL_PLANTINGS.filter((planting) => planting !== 'full')),
    crashesAfter: fc.subarray(ALL_PLANTINGS, { maxLength: 3 }),
    idleMs: fc.constantFrom(1, 10_000),
    crashesAfterMs: fc.option(fc.nat(3)),
  });

  for (const [kind, settings] of Object.entries(SYSTEMS))
    it(`hold no marker in a ${kind} system, whenever it crashes`, () =>
      fc.assert(
        fc.property(scenario, async ({ seed, plantings, crashesAfter, idleMs, crashesAfterMs }) => {
          const world = new TestWorld({ machines, ...MARKER_OPTIONS, ...settings, seed, idleMs } as never);
          await using system = (await world.open()) as TestSystem<Machines>;
          const records = async () => {
            // Only a replica may store a change after its caller has the result.
            if (kind !== 'durable') await system.advance(2000);
            const { host } = world;
            return host.nodes.flatMap((node) =>
              recordsIn(storedShardOn(host, node, kind !== 'durable', 0)!.journal),
            );
          };
          await plantMarkers(system, BYSTANDER, KEPT);
          await plantMarkers(
            system,
            SECRET,
            plantings,
            (done) => crashesAfter.includes(done) && system.crash(),
          );
          expect(missingPlaces(await records(), SECRET, placesOf(plantings))).to.deep.equal([]);
          await expectRevealed(system, true);
          const erased = eraseAll(system);
          if (crashesAfterMs !== null) await system.advance(crashesAfterMs).then(() => system.crash());
          await erased;
          expectErased(await records());
          await expectRevealed(system, false);
        }),
        { numRuns: isLong ? 300 : 5, endOnFailure: true },
      ));
});

describe('the records and backups of erased actors', () => {
  const newPath = temporaryPaths();

  interface Storage {
    readonly options: object;
    /** Reads all records while no system is open. */
    records(): Promise<Buffer[]>;
    /** Plants the markers that only this storage can have, and returns their places. */
    plantMore?(system: MarkedSystem): Promise<string[]>;
  }

  function folder(options: object): Storage {
    const dataDir = newPath();
    return {
      options: { dataDir, ...options },
      async records() {
        await using copy = await FolderCopy.open(dataDir, readClusterFile(dataDir)!, 'refuse', {});
        const journals =
          'replicate' in options
            ? [...replicatedJournals('raft', copy.nodes, [ACTORS]).values()]
            : copy.nodes.map(({ journal }) => journal);
        return journals.flatMap(recordsIn);
      },
    };
  }

  function itErasesAllMarkers(title: string, newStorage: () => Storage): void {
    const property = fc.property(anyOrder, async (plantings) => {
      const { options, records, plantMore } = newStorage();
      const job = JSON.stringify({ options, secret: SECRET, plantings });
      const planter = spawn(process.execPath, [...process.execArgv, PLANTER, job], { stdio: 'inherit' });
      expect(await once(planter, 'exit')).to.deep.equal([null, 'SIGKILL']);
      const places = [...placesOf(plantings), 'unacknowledgedReply'];
      expect(missingPlaces(await records(), SECRET, places)).to.deep.equal([]);

      const [before, after] = [newPath(), newPath()];
      {
        await using system = await open(options);
        await plantMarkers(system, BYSTANDER, KEPT);
        const more = (await plantMore?.(system)) ?? [];
        await system.backUp(before, PATIENT);
        expect(
          missingPlaces([readFileSync(before)], SECRET, [...placesOf(plantings), ...more]),
        ).to.deep.equal([]);
        await expectRevealed(system, true);
        await Promise.all([eraseAll(system), 'dataDir' in options && crash(system)]);
        await system.backUp(after, PATIENT);
        await expectRevealed(system, false);
      }
      expect([SECRET, BYSTANDER].map((secret) => holds(readFileSync(after), secret))).to.deep.equal([
        false,
        true,
      ]);
      expectErased(await records());
    });
    it(`hold no marker ${title}`, () =>
      fc.assert(property, { numRuns: isLong ? 20 : 1, endOnFailure: true }));
  }

  async function crash(system: ActorSystem<Machines>): Promise<void> {
    const group = (system as { cluster?: ActorSystem<Machines> }).cluster ?? system;
    await group.crash(0);
    await group.restart(0);
  }

  itErasesAllMarkers('in a data folder', () => folder({ threads: 2 }));
  itErasesAllMarkers('in a replicated system', () => folder({ replicate: { protocol: 'raft', nodes: 3 } }));

  describe('on PostgreSQL', () => {
    const server = usePostgres();

    itErasesAllMarkers('in any table', () => {
      const schema = server().newSchema();
      return {
        options: { postgres: { connectionString: server().url, schema, shards: 4, leaseMs: 3000 } },
        async records() {
          const { rows } = await server().query(`
            SELECT key || value AS bytes FROM ${schema}.records
            UNION ALL SELECT payload FROM ${schema}.parcels
            UNION ALL SELECT coalesce(operation, convert_to(inbox::text, 'UTF8')) FROM ${schema}.inbox`);
          return rows.map(({ bytes }) => bytes);
        },
        async plantMore(system) {
          const main = markedActors(system, SECRET)[0]!;
          const transaction = new pg.Client(server().url);
          await transaction.connect();
          await transaction.query('BEGIN');
          for (const text of ['first', machines.markerOf(SECRET, 'conflictLetter')])
            await main.send({ type: 'note', text }, { idempotencyKey: 'conflict', transaction });
          await transaction.query('COMMIT').finally(() => transaction.end());
          await until(
            async () => (await all(system.deadLetters({ reason: 'conflict' }, PATIENT))).length > 0,
          );
          return ['conflictLetter'];
        },
      };
    });
  });

  it('appear in no query of an in-memory system', async () => {
    await using system = await open({ threads: 2 });
    await plantMarkers(system, SECRET);
    await expectRevealed(system, true);
    await eraseAll(system);
    await expectRevealed(system, false);
  });

  it('keep the hashes that make redelivered calls harmless after a restore to another number of shards', async () => {
    const [file, dataDir] = [newPath(), newPath()];
    const ids = Array.from({ length: 12 }, (_, index) => `actor-${index}`);
    const start = (system: MarkedSystem, id: string) =>
      system.start('holder', { id, input: { secret: SECRET }, ...PATIENT });
    const keyed = (idempotencyKey: string) => ({ idempotencyKey, ...PATIENT });
    {
      await using system = await open({ dataDir: newPath(), threads: 2 });
      for (const id of ids) {
        const actor = await start(system, id);
        await actor.send({ type: 'remember' }, keyed('send'));
        await actor.request({ type: 'reply' }, keyed('request'));
        await actor.erase(PATIENT);
      }
      await system.backUp(file, PATIENT);
    }
    await restoreBackup({ file, dataDir, threads: 3 });
    await using system = await open({ dataDir });
    for (const id of ids) {
      const actor = await start(system, id);
      await actor.send({ type: 'remember' }, keyed('send'));
      expect(await codeOf(actor.request({ type: 'reply' }, keyed('request')))).to.equal('SYNOD_ACTOR_ENDED');
      expect((await actor.getSnapshot(PATIENT)).context.notes).to.deep.equal([]);
    }
  });
});
