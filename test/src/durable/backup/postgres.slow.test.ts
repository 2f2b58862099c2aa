import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  type ActorSystem,
  connectActorSystem,
  createActorSystem,
  createCluster,
  kv,
  openKeyValueStore,
  type PostgresOptions,
  restoreBackup,
} from 'synod';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { Snapshot } from '../../../../src/durable/backends/postgres/stored/snapshot.ts';
import { PAGE } from '../../../../src/durable/data/backup-pages.ts';
import { readValue, TABLES } from '../../../../src/durable/data/records.ts';
import { PROGRESS } from '../../../../src/durable/shard/state/index-records.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, temporaryPaths } from '../harness.ts';
import { all } from '../operating/systems.ts';
import { PLAYERS } from './machines.ts';

type Machines = typeof import('./machines.ts');
type AnySystem = Pick<ActorSystem<Machines>, 'get' | 'list' | 'count' | 'deadLetters'>;

const CLIENT = {
  machines: moduleBeside('./machines', import.meta.url),
  onActorFailed: () => {},
  onDeadLetter: () => {},
};
const COMMON = { ...CLIENT, closeGraceMs: 0 };

/** Returns everything that a move must preserve. */
async function factsOf(system: AnySystem): Promise<object> {
  return {
    actors: (await all(system.list({}, PATIENT))).sort((a, b) => a.id.localeCompare(b.id)),
    counts: await system.count({}, PATIENT),
    history: await all(system.get('order', 'bug').history(PATIENT)),
    timers: (await system.get('order', 'sleep').describe(PATIENT)).timers,
    deadLetters: await all(system.deadLetters({}, PATIENT)),
  };
}

describe('backups of an actor system on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  const newTarget = (shards?: number) => ({
    connectionString: server().url,
    schema: server().newSchema(),
    shards,
    leaseMs: 60_000,
  });
  const open = (postgres: PostgresOptions) => createActorSystem<Machines>({ ...COMMON, postgres });
  const hasRows = async (query: string) => (await server().query(query)).rowCount! > 0;
  /** Creates a schema with two shards whose statements wait for a lock as long as a test holds it. */
  const createPatientSchema = (schema: string) =>
    server().query(`${schemaSql(schema, 2)};
      CREATE OR REPLACE FUNCTION ${schema}.configure(is_durable boolean) RETURNS void LANGUAGE sql AS ''`);

  it('do not replace the backup of another schema', async () => {
    const file = newPath();
    await using first = await open(newTarget(1));
    await using second = await open(newTarget(1));
    for (const _ of ['first', 'again']) await first.backUp(file, PATIENT);
    expect((await rejectionOf(second.backUp(file, PATIENT))).message).to.include(
      'a backup of another system',
    );
  });

  it('preserves all actors from a folder to PostgreSQL, to a cluster, to PostgreSQL and to a folder', async () => {
    const [keys, file, replicated, last] = [newPath(), newPath(), newPath(), newPath()];
    let facts: object;
    {
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: newPath(), threads: 2 });
      const bank = await system.start('bank', { id: 'b', ...PATIENT });
      for (const id of ['sleep', 'pay', 'delegate', 'ask', 'follow', 'bug'] as const)
        await (await system.start('order', { id, input: keys, ...PATIENT })).send({ type: id }, PATIENT);
      await rejectionOf(system.get('order', 'absent').send({ type: 'tick' }, PATIENT));
      await until(async () => (await bank.getSnapshot()).value === 'asked' && linesOf(keys).length === 1);
      await until(async () => (await system.count()).byStatus.error === 1);
      facts = await factsOf(system);
      await system.backUp(file, PATIENT);
    }
    const viaPostgres = async (shards: number | undefined) => {
      const postgres = newTarget(shards);
      const parts: number[] = [];
      const restored = await restoreBackup({ file, postgres, onProgress: (part) => parts.push(part) });
      expect(restored.shards).to.equal(shards ?? 32);
      expect(parts.at(-1)).to.be.above(0.5);
      await using system = await open(postgres);
      expect(await factsOf(system)).to.deep.equal(facts);
      await system.backUp(file, PATIENT);
    };
    await viaPostgres(3);
    await restoreBackup({ file, dataDir: replicated, nodes: 1 });
    {
      const replicate = { protocol: 'raft', nodes: 1 } as const;
      await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: replicated, replicate });
      expect(await factsOf(system)).to.deep.equal(facts);
      await system.backUp(file, PATIENT);
    }
    await viaPostgres(undefined);

    const { threads } = await restoreBackup({ file, dataDir: newPath() });
    expect(threads).to.equal(Math.max(1, availableParallelism() - 1));
    await restoreBackup({ file, dataDir: last, threads: 1 });
    const runs = linesOf(keys).length;
    await using system = await createActorSystem<Machines>({ ...COMMON, dataDir: last });
    expect(await factsOf(system)).to.deep.equal(facts);
    writeFileSync(`${keys}.fixed`, '');
    await system.get('order', 'bug').retry(PATIENT);
    await system.get('order', 'delegate').send({ type: 'finish' }, PATIENT);
    await system.get('bank', 'b').send({ type: 'open' }, PATIENT);
    await until(async () => (await system.count({ machine: 'order' })).byStatus.done === 4);
    await until(() => linesOf(keys).length > runs);
    expect(new Set(linesOf(keys)).size).to.equal(1);
  });

  it('neither loses nor duplicates an event that is between shards during a backup', async () => {
    const [file, source, target] = [newPath(), newTarget(4), newTarget()];
    const [tokens, hops] = [10, 60];
    const ids = Array.from({ length: PLAYERS }, (_, number) => `p${number}`);
    {
      await using system = await open(source);
      await using connected = await connectActorSystem<Machines>({ ...CLIENT, postgres: source });
      for (const [input, id] of ids.entries()) await system.start('player', { id, input, ...PATIENT });
      const first = system.get('player', 'p0');
      await Promise.all(
        Array.from({ length: tokens }, (_, token) => first.send({ type: 'token', token, hops }, PATIENT)),
      );
      await connected.backUp(file, PATIENT);
    }
    expect((await restoreBackup({ file, postgres: target })).shards).to.equal(4);
    await using snapshot = await Snapshot.open(postgresSettings(target), {});
    const [, progress] = (await all(snapshot.records(0)))
      .flat()
      .find(([[table]]) => table === TABLES.indexed)!;
    expect(readValue(progress, PROGRESS)!.position, 'a repair of the index').to.equal(undefined);

    await using system = await open(target);
    const seen = async () =>
      (await Promise.all(ids.map((id) => system.get('player', id).getSnapshot(PATIENT)))).flatMap(
        ({ context }) => context.seen,
      );
    await until(async () => new Set(await seen()).size === tokens * hops);
    expect(await seen()).to.have.length(tokens * hops);
  });

  it('includes the committed operations of transactions in order, also after an earlier restore', async () => {
    const [file, first, second, third] = [newPath(), newTarget(2), newTarget(), newTarget(3)];
    const token = (number: number) => ({ type: 'token', token: number, hops: 1 }) as const;
    const sendSql = (schema: string, number: number) =>
      `SELECT ${schema}.send('player', 'p', '${JSON.stringify(token(number))}')`;
    await (await open(first)).close();
    {
      await using system = await connectActorSystem<Machines>({ ...CLIENT, postgres: first });
      await using transaction = await server().connect();
      await transaction.query(
        `SELECT ${first.schema}.start('player', 'p', '0'), ${first.schema}.start('typo', 't')`,
      );
      await inTransaction(transaction, () => system.get('player', 'p').send(token(1), { transaction }));
      await transaction.query(`BEGIN; ${sendSql(first.schema, 99)}`);
      await system.backUp(file, PATIENT);
    }
    await restoreBackup({ file, postgres: second });
    await server().query(sendSql(second.schema, 2));
    {
      await using system = await connectActorSystem<Machines>({ ...CLIENT, postgres: second });
      await system.backUp(file, PATIENT);
    }
    await restoreBackup({ file, postgres: third });
    await using system = await open(third);
    expect((await system.get('player', 'p').getSnapshot(PATIENT)).context.seen).to.deep.equal(['1/1', '2/1']);
    expect((await all(system.deadLetters({}, PATIENT))).map(({ machine }) => machine)).to.deep.equal([
      'typo',
    ]);
  });

  it('reads one snapshot in bounded pages, and never continues on another connection', async () => {
    const target = { ...newTarget(), application_name: 'snapshot' };
    const insert = (from: number, to: number, bytes: number) =>
      server().query(`INSERT INTO ${target.schema}.records
        SELECT 0, int8send(n + (1::bigint << 56)), repeat('x', ${bytes})::bytea FROM generate_series(${from}, ${to}) n`);
    await server().query(schemaSql(target.schema, 1));
    await insert(1, 3, PAGE.bytesMax);
    await insert(4, 4 + PAGE.countMax, 1);
    await using snapshot = await Snapshot.open(postgresSettings(target), {});
    await insert(9000, 9000, 1);
    const pages = await all(snapshot.records(0));
    expect(pages.map(({ length }) => length)).to.deep.equal([1, 1, 1, PAGE.countMax, 1]);

    const activity = `FROM pg_stat_activity WHERE application_name = 'snapshot'`;
    await server().query(`SELECT pg_terminate_backend(pid) ${activity}`);
    await until(async () => !(await hasRows(`SELECT ${activity}`)));
    for (const _ of ['the statement that may notice the loss', 'the next one'])
      expect(await codeOf(all(snapshot.records(0)))).to.equal('SYNOD_POSTGRES_UNAVAILABLE');
  });

  it("outlasts the server's limits on statements and on transactions", async () => {
    const schema = server().newSchema();
    await createPatientSchema(schema);
    await server().query(`CREATE ROLE ${schema} LOGIN SUPERUSER`);
    // The second limit exists from PostgreSQL 17 on.
    const known = `SELECT name FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')`;
    for (const { name } of (await server().query(known)).rows)
      await server().query(`ALTER ROLE ${schema} SET ${name} = '1s'`);
    const connectionString = server().url.replace('//postgres', `//${schema}`);
    await using system = await connectActorSystem({ ...CLIENT, postgres: { connectionString, schema } });
    await using holder = await server().connect();
    await holder.query(`BEGIN; LOCK ${schema}.records`);
    const backup = system.backUp(newPath(), PATIENT);
    const waiting = `SELECT FROM pg_stat_activity WHERE usename = '${schema}' AND wait_event_type = 'Lock'
      AND clock_timestamp() - query_start > interval '2s'`;
    await Promise.race([backup, until(async () => (await server().query(waiting)).rowCount! > 0)]);
    await holder.query('COMMIT');
    await backup;
  });

  it('leaves no file if a waiting backup is aborted, times out, or its system closes', async () => {
    const [folder, postgres] = [newPath(), newTarget()];
    const file = join(folder, 'backup');
    mkdirSync(folder);
    await createPatientSchema(postgres.schema);
    await using system = await connectActorSystem<Machines>({ ...CLIENT, postgres });
    await using blocker = await server().connect();
    await blocker.query(`BEGIN; LOCK ${postgres.schema}.records`);
    const hasDraft = () => readdirSync(folder).length > 0;

    expect(await codeOf(system.backUp(folder))).to.equal('SYNOD_BAD_OPTION');
    expect((await rejectionOf(system.backUp(file, { timeoutMs: 20 }))).message).to.include('within 20 ms');
    const controller = new AbortController();
    const aborted = codeOf(system.backUp(file, { ...PATIENT, signal: controller.signal }));
    await until(hasDraft);
    controller.abort();
    expect(await aborted).to.equal('SYNOD_GIVEN_UP');
    expect(hasDraft()).to.equal(false);
    const closed = codeOf(system.backUp(file, { timeoutMs: Number.POSITIVE_INFINITY }));
    await until(hasDraft);
    await system.close();
    expect(await closed).to.equal('SYNOD_CLOSED');
    await until(() => !hasDraft());
  });

  describe('a restore', () => {
    let file: string;
    let source: PostgresOptions;

    before(async () => {
      [file, source] = [newPath(), newTarget(4)];
      await using system = await open(source);
      for (const id of 'abcdefgh') await system.start('bank', { id, ...PATIENT });
      await system.backUp(file, PATIENT);
    });

    it('leaves nothing behind if it is aborted, or the backup has another application', async () => {
      const [postgres, other] = [newTarget(), newPath()];
      const controller = new AbortController();
      const onProgress = (part: number): void => void (part > 0.6 && controller.abort());
      const aborted = restoreBackup({ file, postgres, signal: controller.signal, onProgress });
      expect(await codeOf(aborted)).to.equal('SYNOD_GIVEN_UP');
      {
        await using cluster = await createCluster({
          protocol: 'raft',
          nodes: 1,
          application: kv,
          journal: 'memory',
        });
        await openKeyValueStore(await cluster.client()).put('colour', 'blue');
        await cluster.backUp(other);
      }
      expect((await rejectionOf(restoreBackup({ file: other, postgres }))).message).to.match(/^file: .*"kv"/);
      expect(await hasRows(`SELECT FROM pg_namespace WHERE nspname = '${postgres.schema}'`)).to.equal(false);
    });

    it('rejects a schema with data, another number of shards, and an unset URL', async () => {
      const [queued, foreign] = [newTarget(), newTarget()];
      await server().query(`${schemaSql(queued.schema, 2)}; SELECT ${queued.schema}.start('bank', 'x')`);
      await server().query(`CREATE SCHEMA ${foreign.schema} CREATE TABLE records ()`);
      for (const [postgres, message] of [
        [source, 'a new or empty schema that no process uses. Name another one with --schema'],
        [queued, 'a new or empty schema'],
        [foreign, 'a new or empty schema'],
        [{ ...queued, shards: 3 }, 'postgres.shards: expected 2'],
        [undefined, 'Is its environment variable set?'],
      ] as const)
        expect((await rejectionOf(restoreBackup({ file, postgres }))).message).to.include(message);
    });

    it('keeps a process from starting on an existing schema until it has committed', async () => {
      const postgres = newTarget();
      const waitsFor = (table: string) =>
        hasRows(
          `SELECT FROM pg_locks WHERE NOT granted AND relation = '${postgres.schema}.${table}'::regclass`,
        );
      await createPatientSchema(postgres.schema);
      await using blocker = await server().connect();
      await blocker.query(`BEGIN; LOCK ${postgres.schema}.records IN SHARE MODE`);
      const restoring = restoreBackup({ file, postgres });
      await until(() => waitsFor('records'));
      const opening = open(postgres);
      await until(() => waitsFor('keys'));
      await blocker.query('ROLLBACK');
      await using system = await opening;
      expect((await restoring).shards).to.equal(2);
      expect((await system.count({}, PATIENT)).total).to.equal(8);
    });
  });
});
