import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, chownSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { type CodedError, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { startPgBouncer, usePostgres } from '../../../postgres-server.ts';
import { needs } from '../../../requirements.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths, untilBalanced } from '../harness.ts';
import { Deployment, idsByShard, SHARDS, type System } from './deployment.ts';

type Patients = typeof import('../deaths/machines.ts');

const healthOf = async ({ metricsAddress }: System) =>
  (await fetch(`http://${metricsAddress}/health`)).status;

/** Adds one to a counter in each shard, and returns the new counts. */
function addToAll(system: System): Promise<number[]> {
  return Promise.all(
    idsByShard('counter').map(async (id) => {
      const counter = await system.start('counter', { id, ...PATIENT });
      return (await counter.ask({ type: 'add' }, PATIENT)).context.count;
    }),
  );
}

const each = (count: number) => Array(SHARDS).fill(count);

describe('a fleet on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  /** Creates the schema and a role with the documented grants, and returns the options for that role. */
  async function withRole(deployment: Deployment, settings = '') {
    const { schema: role } = deployment;
    await (await deployment.open()).close();
    await server().query(`
      CREATE ROLE ${role} LOGIN;
      GRANT USAGE ON SCHEMA ${role} TO ${role};
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${role} TO ${role};
      ${settings && `ALTER ROLE ${role} SET ${settings}`}`);
    const connectionString = server().url.replace('//postgres', `//${role}`);
    return { postgres: { ...deployment.postgres, connectionString } };
  }

  const backendsOf = async ({ schema }: Deployment): Promise<number[]> =>
    (await server().query(`SELECT pid FROM pg_stat_activity WHERE usename = '${schema}'`)).rows.map(
      ({ pid }) => pid,
    );

  it('moves the shards of a process that cannot commit, and returns them when it can', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 2000 });
    const { schema } = deployment;
    const sick = await deployment.open({ ...(await withRole(deployment)), listenMetrics: 0 });
    const healthy = await deployment.open();
    await untilBalanced(healthy, 2);
    await server().query(`REVOKE INSERT ON ${schema}.records FROM ${schema}`);
    expect(await addToAll(healthy)).to.deep.equal(each(1));
    await until(async () => (await healthy.status()).processes.some(({ state }) => state === 'failing'));
    expect(await healthOf(sick)).to.equal(503);
    expect(await addToAll(sick)).to.deep.equal(each(2));
    await server().query(`GRANT INSERT ON ${schema}.records TO ${schema}`);
    await untilBalanced(healthy, 2);
    await until(async () => (await healthOf(sick)) === 200);
    expect(await addToAll(healthy)).to.deep.equal(each(3));
  });

  it('keeps the other shards working while the rows of one are locked', async () => {
    await using deployment = new Deployment(server());
    const system = await deployment.open();
    await addToAll(system);
    await using operator = await server().connect();
    await operator.query(`BEGIN; SELECT FROM ${deployment.schema}.records WHERE shard = 0 FOR UPDATE`);
    const [locked, ...others] = idsByShard('counter').map((id) =>
      system.get('counter', id).ask({ type: 'add' }, PATIENT),
    );
    await Promise.all(others);
    await operator.query('ROLLBACK');
    expect((await locked!).context.count).to.equal(2);
  });

  it("gives a caller in another process the database's error", async () => {
    await using deployment = new Deployment(server());
    const { schema } = deployment;
    await deployment.open(await withRole(deployment));
    const caller = await deployment.connect();
    const counter = await caller.start('counter', { id: 'a', ...PATIENT });
    await server().query(`REVOKE INSERT ON ${schema}.records FROM ${schema}`);
    let error: CodedError;
    await until(async () => {
      error = await rejectionOf(counter.ask({ type: 'add' }, { timeoutMs: 300 }));
      return error.cause !== undefined;
    });
    expect(error!.code).to.equal('SYNOD_TIMEOUT');
    expect(error!.cause).to.include({ code: 'SYNOD_POSTGRES_PRIVILEGE' });
    await server().query(`GRANT INSERT ON ${schema}.records TO ${schema}`);
  });

  it('fails an actor whose snapshot kills the processes that reindex it', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 1000, shards: 1 });
    const machines = moduleBeside('../deaths/machines', import.meta.url);
    const file = newPath();
    {
      await using system = (await deployment.open({ machines })) as unknown as ActorSystem<Patients>;
      await (await system.start('patient', { id: 'a', ...PATIENT })).send({ type: 'layMine', file }, PATIENT);
    }
    const indexed = moduleBeside('../deaths/indexed-machines', import.meta.url);
    const observer = await deployment.connect({ machines: indexed });
    let failures = 0;
    for (let starts = 1; failures === 0; starts++) {
      expect(starts).to.be.at.most(10);
      const replica = await deployment.spawn({ machines: indexed }).catch(() => undefined);
      await until(async () => {
        const counted = await observer.count({ status: 'error' }, { timeoutMs: 500 }).catch(() => undefined);
        failures = counted?.total ?? 0;
        return failures > 0 || replica === undefined || replica.hasExited;
      });
    }
  });

  it('releases the shards that a hanging commit has locked', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 2000 });
    const { schema } = deployment;
    await deployment.open(await withRole(deployment));
    const healthy = await deployment.open();
    await untilBalanced(healthy, 2);
    await server().query(`
      CREATE FUNCTION ${schema}.hang() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN IF current_user = '${schema}' THEN PERFORM pg_sleep(600); END IF; RETURN NEW; END $$;
      CREATE TRIGGER hang BEFORE INSERT ON ${schema}.records FOR EACH ROW EXECUTE FUNCTION ${schema}.hang()`);
    const starts = idsByShard('counter').map((id) => healthy.start('counter', { id, timeoutMs: 120_000 }));
    await Promise.all(starts);
    expect(await addToAll(healthy)).to.deep.equal(each(1));
  });

  it('keeps its connections through an idle time and an SQL error', async () => {
    await using deployment = new Deployment(server());
    const { schema } = deployment;
    const options = await withRole(deployment, `idle_session_timeout = '1s'`);
    const system = await deployment.open(options);
    await addToAll(system);
    // The connection that has checked the schema may not have ended yet.
    await until(async () => (await backendsOf(deployment)).length === 3);
    const backends = await backendsOf(deployment);
    await using idle = await server().connect(options.postgres.connectionString);
    await new Promise((resolve) => idle.once('error', resolve));
    await server().query(`REVOKE INSERT ON ${schema}.records FROM ${schema}`);
    const adding = addToAll(system);
    await until(() => deployment.warningCodes.includes('SYNOD_POSTGRES_PRIVILEGE'));
    await server().query(`GRANT INSERT ON ${schema}.records TO ${schema}`);
    expect(await adding).to.deep.equal(each(2));
    expect(await backendsOf(deployment)).to.include.members(backends);
  });

  describe('under a statement timeout', () => {
    /** Makes the database store 1 MB per second. */
    const slowDown = ({ schema }: Deployment) =>
      server().query(`
        CREATE FUNCTION ${schema}.slowly() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN IF length(NEW.value) > 10000 THEN PERFORM pg_sleep(length(NEW.value) / 1e6); END IF; RETURN NEW; END $$;
        CREATE TRIGGER slowly BEFORE INSERT ON ${schema}.records FOR EACH ROW EXECUTE FUNCTION ${schema}.slowly()`);

    const store = async (system: System, id: string, bytes: number) => {
      const ledger = await system.start('ledger', { id, ...PATIENT });
      await ledger.send({ type: 'add', value: randomBytes(bytes) }, PATIENT);
      return (await ledger.getSnapshot(PATIENT)).context.entries.length;
    };

    it('stores a burst in smaller commits, even behind a pooler', async function () {
      await using bouncer = await startPgBouncer(this, server());
      await using deployment = new Deployment(server(), { connectionString: bouncer.url, shards: 24 });
      const { schema } = deployment;
      const system = await deployment.open();
      // A timeout on the role of the pooler would apply to all tests.
      await server().query(`
        CREATE FUNCTION ${schema}.cancel() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN IF (SELECT sum(length(value)) FROM added) > 200000 THEN RAISE query_canceled; END IF; RETURN NULL; END $$;
        CREATE TRIGGER cancel AFTER INSERT ON ${schema}.records REFERENCING NEW TABLE AS added
        FOR EACH STATEMENT EXECUTE FUNCTION ${schema}.cancel()`);
      const ids = Array.from({ length: 24 }, (_, id) => String(id));
      await Promise.all(ids.map((id) => system.start('ledger', { id, ...PATIENT })));
      expect(await Promise.all(ids.map((id) => store(system, id, 20_000)))).to.deep.equal(ids.map(() => 1));
    });

    it('stores an event that cannot fit into it', async () => {
      await using deployment = new Deployment(server());
      const system = await deployment.open(await withRole(deployment, `statement_timeout = '500ms'`));
      await slowDown(deployment);
      expect(await store(system, 'a', 600_000)).to.equal(1);
    });
  });

  it('loses nothing on a full disk, names it, and resumes when space is freed', async function () {
    const folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    const mount = (options: string) =>
      spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', folder]).status === 0;
    try {
      needs(this, 'the privilege to mount a file system', mount('size=1m'));
      const { rows } = await server().query(`SELECT current_setting('data_directory') AS path`);
      const { uid, gid } = statSync(rows[0]!.path);
      chownSync(folder, uid, gid);
      chmodSync(folder, 0o700);
      await using deployment = new Deployment(server(), { leaseMs: 2000 });
      const { schema } = deployment;
      const systems = await Promise.all([deployment.open(), deployment.open()]);
      await untilBalanced(systems[0], 2);
      await server().query(`CREATE TABLESPACE small LOCATION '${folder}'`);
      await server().query(`ALTER TABLE ${schema}.records SET TABLESPACE small`);
      const count = 8;
      const filling = Promise.all(
        idsByShard('ledger').map(async (id, index) => {
          const ledger = await systems[index % 2]!.start('ledger', { id, ...PATIENT });
          for (let number = 0; number < count; number++)
            await ledger.send({ type: 'add', value: [number, randomBytes(50_000)] }, PATIENT);
          return (await ledger.getSnapshot(PATIENT)).context.entries.map((entry) => (entry as unknown[])[0]);
        }),
      );
      await until(async () => (await systems[0].status()).processes.some(({ state }) => state === 'failing'));
      expect(deployment.warningCodes).to.include('SYNOD_POSTGRES_DISK_FULL');
      mount('remount,size=64m');
      expect(await filling).to.deep.equal(each([...Array(count).keys()]));
      await deployment[Symbol.asyncDispose]();
      await server().query(`DROP SCHEMA ${schema} CASCADE`);
      await server().query('DROP TABLESPACE small');
    } finally {
      spawnSync('umount', ['--lazy', folder]);
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it("follows the database's clock in a process whose own is wrong", async () => {
    await using deployment = new Deployment(server());
    const preload = moduleBeside('./clock-ahead', import.meta.url);
    const skewed = await deployment.spawn({}, ['--import', preload.href]);
    const caller = await deployment.connect();
    const counter = await caller.start('counter', { id: 'a', ...PATIENT });
    await counter.ask({ type: 'add' }, PATIENT);
    const { enteredAt } = await counter.describe(PATIENT);
    expect(Math.abs(Number(enteredAt) - Date.now())).to.be.below(600_000);
    await until(() => skewed.warnings.includes('SYNOD_POSTGRES_CLOCK'));
  });

  it('delivers the rows that a direct INSERT has given an impossible shard or id', async () => {
    await using deployment = new Deployment(server());
    const counter = await (await deployment.open()).start('counter', { id: 'a', ...PATIENT });
    const row = `'send', 'counter', 'a', '{"type": "add"}'`;
    await server().query(`
      INSERT INTO ${deployment.schema}.inbox (shard, id, kind, machine, actor, json_text) OVERRIDING SYSTEM VALUE
      VALUES (-1, 1001, ${row}), (${SHARDS}, 1001, ${row}), (0, 9007199254740993, ${row})`);
    await counter.waitFor(({ context }) => context.count === 3, PATIENT);
  });
});
