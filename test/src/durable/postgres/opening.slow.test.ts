import { execFile } from 'node:child_process';
import { inspect, promisify } from 'node:util';
import { expect } from 'chai';
import pg from 'pg';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { Connection } from '../../../../src/durable/backends/postgres/sql/connection.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT, PROGRAM_MS_MAX } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { untilBalanced } from '../harness.ts';
import { TestSdk } from '../monitoring/sdk.ts';
import { Deployment, idsByShard, MACHINES, SHARDS } from './deployment.ts';

const PASSWORD = 'correct-horse';
const EXITING = nodeArguments(moduleBeside('./exiting', import.meta.url));

describe('opening a system on PostgreSQL', () => {
  const server = usePostgres();
  const urlOf = (user: string) => server().url.replace('//postgres', `//${user}`);
  const connections = async () =>
    (await server().query(`SELECT FROM pg_stat_activity WHERE application_name = 'synod'`)).rowCount;
  const terminateConnections = () =>
    server().query(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'synod'`);

  before(() =>
    server().query(`CREATE ROLE plain LOGIN; CREATE ROLE secured LOGIN SUPERUSER PASSWORD '${PASSWORD}'`),
  );
  afterEach('check that no connection is left', () => until(async () => (await connections()) === 0));

  async function expectRejection(opening: Promise<unknown>, code: string, text: string): Promise<void> {
    const error = await rejectionOf(opening);
    expect(error.code, error.message).to.equal(code);
    expect(error.message).to.include(text);
    expect(inspect(error, { depth: null, showHidden: true })).not.to.include(PASSWORD);
  }

  it('creates the tables once when ten systems start together, with a role that owns only the schema', async () => {
    await using deployment = new Deployment(server(), { connectionString: urlOf('plain'), shards: 20 });
    await server().query(`CREATE SCHEMA ${deployment.schema} AUTHORIZATION plain`);
    // The threads of one process wait for each other while they read their modules.
    const open = () => deployment.open({ loadingMsMax: PATIENT.timeoutMs });
    const opened = await Promise.allSettled(Array.from({ length: 10 }, open));
    const systems = opened.map((result) =>
      result.status === 'fulfilled' ? result.value : expect.fail(result.reason),
    );
    await untilBalanced(systems[0]!, 10);
    await Promise.all(
      systems.map(async (system) =>
        (await system.start('counter', { id: 'a', ...PATIENT })).send({ type: 'add' }, PATIENT),
      ),
    );
    expect((await systems[0]!.get('counter', 'a').getSnapshot(PATIENT)).context.count).to.equal(10);
  });

  it('keeps the number of shards of the schema, and rejects another number or a newer version', async () => {
    await using deployment = new Deployment(server());
    const withShards = (shards?: number) => ({ postgres: { ...deployment.postgres, shards } });
    await expectRejection(deployment.connect(), 'SYNOD_POSTGRES_SCHEMA', 'createActorSystem');
    await (await deployment.open()).close();
    expect((await (await deployment.connect(withShards())).status()).shards).to.equal(SHARDS);
    await expectRejection(deployment.open(withShards(SHARDS + 1)), 'SYNOD_BAD_OPTION', 'postgres.shards');
    await server().query(`UPDATE ${deployment.schema}.settings SET version = version + 1`);
    await expectRejection(deployment.open(), 'SYNOD_POSTGRES_SCHEMA', 'Upgrade Synod');
  });

  it("ignores the application's type parsers", async () => {
    const { BOOL, BYTEA, INT4 } = pg.types.builtins;
    const defaults = new Map([BOOL, BYTEA, INT4].map((id) => [id, pg.types.getTypeParser(id)]));
    using _restoring = {
      [Symbol.dispose]() {
        for (const [id, parser] of defaults) pg.types.setTypeParser(id, parser);
      },
    };
    for (const id of defaults.keys()) pg.types.setTypeParser(id, String);
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    for (const format of ['hex', 'escape']) {
      const client = { connectionString: server().url, options: `-c bytea_output=${format}` };
      await using connection = new Connection(client, { timeoutMs: 60_000 });
      const rows = await connection.query('SELECT true AS flag, $1::bytea AS bytes, 7 AS count', [bytes]);
      expect(rows).to.deep.equal([{ flag: true, bytes, count: 7 }]);
    }
  });

  it('explains that its tables have been truncated', async () => {
    await using deployment = new Deployment(server());
    await (await deployment.open()).close();
    for (const table of ['shards', 'settings']) {
      await server().query(`TRUNCATE ${deployment.schema}.${table}`);
      await expectRejection(deployment.open(), 'SYNOD_POSTGRES_SCHEMA', 'TRUNCATE');
    }
  });

  for (const table of ['settings', 'records'])
    it(`rejects a schema in which the application has a table named ${table}`, async () => {
      await using deployment = new Deployment(server());
      await server().query(`CREATE SCHEMA ${deployment.schema} CREATE TABLE ${table} (name text)`);
      await expectRejection(deployment.open(), 'SYNOD_POSTGRES_SCHEMA', 'a schema of its own');
    });

  it('explains a privilege that is missing for the creation of the schema, or for its tables', async () => {
    await using deployment = new Deployment(server());
    const { schema } = deployment;
    const open = () =>
      deployment.open({ postgres: { ...deployment.postgres, connectionString: urlOf('plain') } });
    await expectRejection(open(), 'SYNOD_POSTGRES_PRIVILEGE', 'CREATE SCHEMA');
    await (await deployment.open()).close();
    await server().query(
      `GRANT USAGE ON SCHEMA ${schema} TO plain; GRANT SELECT ON ALL TABLES IN SCHEMA ${schema} TO plain`,
    );
    await expectRejection(open(), 'SYNOD_POSTGRES_PRIVILEGE', 'permission denied for table');
    await server().query(`GRANT INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema} TO plain`);
    const counter = await (await open()).start('counter', { id: 'a', ...PATIENT });
    expect((await counter.ask({ type: 'add' }, PATIENT)).context.count).to.equal(1);
  });

  it('explains a wrong or missing password, a missing database and a server that is down', async () => {
    const [secured, down] = [urlOf(`secured:${PASSWORD}`), await freeAddress()];
    for (const [connectionString, code, text] of [
      [urlOf(`secured:${PASSWORD}-not`), 'SYNOD_POSTGRES_AUTHENTICATION', 'Check the user and the password'],
      [urlOf('secured'), 'SYNOD_POSTGRES_AUTHENTICATION', 'Check the user and the password'],
      [`${secured}_not`, 'SYNOD_POSTGRES_UNAVAILABLE', 'Create the database'],
      [`postgres://secured:${PASSWORD}@${down}/postgres`, 'SYNOD_POSTGRES_UNAVAILABLE', down],
      [`postgres://secured:${PASSWORD}@[/postgres`, 'SYNOD_BAD_OPTION', 'postgres'],
    ] as const) {
      await using deployment = new Deployment(server(), { connectionString });
      await expectRejection(deployment.open(), code, text);
    }
  });

  it('prefers the password in a URL to the option, and the option to PGPASSWORD', async () => {
    const { PGPASSWORD } = process.env;
    using _restoring = {
      [Symbol.dispose]() {
        if (PGPASSWORD === undefined) delete process.env.PGPASSWORD;
        else process.env.PGPASSWORD = PGPASSWORD;
      },
    };
    const address = { host: '127.0.0.1', port: server().port, user: 'secured', database: 'postgres' };
    for (const [variable, client] of [
      ['wrong', { connectionString: urlOf('secured'), password: PASSWORD }],
      ['wrong', { connectionString: urlOf('secured:'), password: () => PASSWORD }],
      ['wrong', { ...address, password: PASSWORD }],
      ['wrong', { ...address, password: async () => PASSWORD }],
      [PASSWORD, { connectionString: urlOf('secured') }],
      [PASSWORD, { connectionString: urlOf(`secured:${PASSWORD}`), password: 'wrong' }],
      ['wrong', { connectionString: `${urlOf('secured')}?password=${PASSWORD}`, password: 'wrong' }],
    ] as const) {
      process.env.PGPASSWORD = variable;
      await using connection = new Connection(client, { timeoutMs: 60_000 });
      await connection.query('SELECT');
    }
  });

  it('explains that a standby is read-only', async () => {
    await using standby = await server().startStandby();
    await using deployment = new Deployment(standby);
    await expectRejection(deployment.open(), 'SYNOD_POSTGRES_READ_ONLY', 'Connect to the primary');
  });

  it('calls a password function for each new connection, and shows the password nowhere', async () => {
    using sdk = new TestSdk();
    let password = PASSWORD;
    const connectionString = urlOf('secured');
    await using deployment = new Deployment(server(), { connectionString, password: async () => password });
    const system = await deployment.open({ listenMetrics: 0 });
    const shown: unknown[] = [];
    system.trace((record) => shown.push(record));
    const counter = await sdk.inSpan('call', () => system.start('counter', { id: 'a', ...PATIENT }));
    await server().query(`ALTER ROLE secured PASSWORD '${PASSWORD}-rotated'`);
    try {
      await terminateConnections();
      const asking = counter.ask({ type: 'add' }, PATIENT);
      await until(() => deployment.warningCodes.includes('SYNOD_POSTGRES_AUTHENTICATION'));
      for (const path of ['metrics', 'health'])
        shown.push(await (await fetch(`http://${system.metricsAddress}/${path}`)).text());
      shown.push(await system.status(), await rejectionOf(counter.getSnapshot({ timeoutMs: 1 })));
      password = `${PASSWORD}-rotated`;
      expect((await asking).context.count).to.equal(1);
    } finally {
      await server().query(`ALTER ROLE secured PASSWORD '${PASSWORD}'`);
    }
    shown.push(deployment.warnings, sdk.spans, await system.actors(), system);
    const text = inspect(shown, { depth: null, maxArrayLength: null, maxStringLength: null });
    expect(text).to.include('password authentication failed').and.not.include(PASSWORD);
  });

  it('shows the password of a connection string in no trace and no view of its actors', async () => {
    await using deployment = new Deployment(server(), { connectionString: urlOf(`secured:${PASSWORD}`) });
    const system = await deployment.open({ onNodeEnded() {} });
    const shown: unknown[] = [];
    system.trace((record) => shown.push(record));
    await system.crash(0);
    await system.restart(0);
    await system.start('counter', { id: 'a', ...PATIENT });
    await until(() => shown.length > 0);
    shown.push(await system.actors(), await system.charts(), await system.status(), system);
    expect(inspect(shown, { depth: null, maxArrayLength: null, maxStringLength: null })).not.to.include(
      PASSWORD,
    );
  });

  it('uses three connections however many shards it owns, and few statements while it is idle', async () => {
    await using deployment = new Deployment(server(), { shards: 64, leaseMs: 6000 });
    const { schema } = deployment;
    const system = await deployment.open();
    for (const id of idsByShard('timer'))
      await system.start('timer', { id, input: { delayMs: 3_600_000 }, ...PATIENT });
    // A start resolves before its actor has run.
    await Promise.all(idsByShard('timer').map((id) => system.get('timer', id).getSnapshot(PATIENT)));
    await until(async () => (await connections()) === 3);
    // Each of the routines that write calls this function once.
    await server().query(`
      CREATE SEQUENCE ${schema}.statements;
      ALTER FUNCTION ${schema}.configure RENAME TO original;
      CREATE FUNCTION ${schema}.configure(boolean) RETURNS void LANGUAGE sql AS
        $$ SELECT nextval('${schema}.statements'); SELECT ${schema}.original($1) $$`);
    const count = async () =>
      Number(
        (await server().query(`SELECT last_value FROM ${schema}.statements, pg_sleep(0.2)`)).rows[0]!
          .last_value,
      );
    // The first statements can still be commits of those calls.
    await until(async () => (await count()) >= 15);
    const startMs = performance.now();
    const before = await count();
    await until(async () => (await count()) >= before + 15);
    // A busy host only lowers the rate.
    const perSecond = ((await count()) - before) / ((performance.now() - startMs) / 1000);
    expect(perSecond).to.be.below(6);
  });

  for (const [title, options, expected] of [
    ['after a call with `ref: false`, and frees its shards', { ref: false }, 'count 1'],
    ['after its machines have failed to load', { machines: `${MACHINES}.missing` }, 'SYNOD_MODULE_FAILED'],
    ['after it has failed to listen for metrics', { listenMetrics: 'taken' }, 'SYNOD_ADDRESS'],
  ] as const)
    it(`lets the process exit ${title}`, async () => {
      await using deployment = new Deployment(server());
      await (await deployment.open()).close();
      const all = {
        machines: MACHINES,
        postgres: deployment.postgres,
        ...options,
        ...('listenMetrics' in options && { listenMetrics: server().port }),
      };
      const { stdout } = await promisify(execFile)(process.execPath, [...EXITING, JSON.stringify(all)], {
        timeout: PROGRAM_MS_MAX,
      });
      expect(stdout).to.include(expected);
      expect(await deployment.owners()).to.deep.equal(Array(SHARDS).fill(null));
    });
});
