import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem, type PostgresActorSystem, type PostgresOptions, restoreBackup } from 'synod';
import { versionOfPackage } from '../../../../src/support/version.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { STEADY_LEASE, untilBalanced } from '../harness.ts';
import { Deployment, SHARDS } from './deployment.ts';

type Machines = typeof import('./table-machines.ts');
type System = PostgresActorSystem<Machines>;

const machines = moduleBeside('./table-machines', import.meta.url);

describe('the table of actors', () => {
  const server = usePostgres();
  let schema = '';
  let warnings: string[] = [];
  beforeEach(() => {
    warnings = [];
    schema = server().newSchema();
  });

  const open = (postgres: PostgresOptions = { actorTable: true }, module = machines): Promise<System> =>
    createActorSystem<Machines>({
      machines: module,
      postgres: { connectionString: server().url, schema, shards: 3, ...STEADY_LEASE, ...postgres },
      onActorFailed() {},
      onWarning: ({ message }) => void warnings.push(message),
    });
  const sql = async (text: string) => (await server().query(text.replaceAll('synod.', `${schema}.`))).rows;
  const rows = (columns = 'id, status, value, attributes') =>
    sql(`SELECT ${columns} FROM synod.actors ORDER BY id`);
  const untilComplete = () =>
    until(async () => (await sql('SELECT is_complete FROM synod.actor_table'))[0]!.is_complete);
  async function start(system: System, id: string, input: Record<string, unknown> = {}) {
    const account = await system.start('account', { id, input, ...PATIENT });
    await account.getSnapshot(PATIENT);
    return account;
  }

  it('has the state of each transition when its call resolves, and changes a row only if one of its values does', async () => {
    await using system = await open();
    const data = { customer: 'c-1', total: 4.5, tags: ['a', null, true], none: undefined };
    const [account, failing] = [await start(system, 'a', data), await start(system, 'b')];
    const attributes = { customer: 'c-1', total: 4.5, tags: ['a', true] };
    expect((await rows())[0]).to.deep.equal({ id: 'a', status: 'active', value: 'open', attributes });
    const versions = await rows('xmin::text');
    await account.ask({ type: 'set', data }, PATIENT);
    await account.pause(PATIENT);
    await account.resume(PATIENT);
    await account.getSnapshot(PATIENT);
    expect(await rows('xmin::text')).to.deep.equal(versions);
    await account.ask({ type: 'pay' }, PATIENT);
    expect((await rows())[0]).to.deep.equal({ id: 'a', status: 'active', value: 'paid', attributes });
    const { enteredAt } = await account.describe(PATIENT);
    expect((await rows('entered_at'))[0]!.entered_at.getTime()).to.equal(enteredAt);
    await account.ask({ type: 'set', data: { customer: 'c-2' } }, PATIENT);
    await account.ask({ type: 'finish' }, PATIENT);
    await rejectionOf(failing.ask({ type: 'throw' }, PATIENT));
    expect(await rows()).to.deep.equal([
      { id: 'a', status: 'done', value: 'closed', attributes: { customer: 'c-2' } },
      { id: 'b', status: 'error', value: 'open', attributes: {} },
    ]);
    await failing.erase(PATIENT);
    await Promise.all([account.delete(PATIENT), start(system, 'a')]);
    expect(await rows()).to.deep.equal([{ id: 'a', status: 'active', value: 'open', attributes: {} }]);
  });

  it('fails no commit for any value, even if an index of the application rejects it', async () => {
    await using system = await open();
    await sql(`CREATE INDEX ON synod.actors ((attributes ->> 'customer'));
      CREATE INDEX ON synod.actors (((attributes ->> 'total')::numeric))`);
    await Promise.all([
      start(system, 'a', { 'n\0': 'x\0\ud800', text: '\\u0000 😀', large: Number.POSITIVE_INFINITY }),
      start(system, 'b', { customer: randomBytes(9000).toString('hex') }),
      start(system, 'c', { total: 'many' }),
      start(system, 'd', { total: 1 }),
    ]);
    expect(await rows('id, value, attributes::text')).to.deep.equal([
      {
        id: 'a',
        value: 'open',
        attributes: '{"n\ufffd": "x\ufffd\ufffd", "text": "\\\\u0000 😀", "large": null}',
      },
      { id: 'b', value: 'open', attributes: 'null' },
      { id: 'c', value: 'open', attributes: 'null' },
      { id: 'd', value: 'open', attributes: '{"total": 1}' },
    ]);
    await system.get('account', 'c').ask({ type: 'set', data: { total: 2 } }, PATIENT);
    expect((await rows())[2]!.attributes).to.deep.equal({ total: 2 });
  });

  it('warns of a row that an index rejects, and writes it whole at its next change', async () => {
    await using system = await open();
    await untilComplete();
    await sql('CREATE INDEX by_id ON synod.actors ((id::bigint))');
    const account = await start(system, 'abc', { customer: 'c-1' });
    await until(() =>
      warnings.some((text) => /account 'abc'.*invalid input syntax for type bigint/.test(text)),
    );
    expect(await rows()).to.deep.equal([]);
    await sql('DROP INDEX synod.by_id');
    await account.ask({ type: 'pay' }, PATIENT);
    expect(await rows()).to.deep.equal([
      { id: 'abc', status: 'active', value: 'paid', attributes: { customer: 'c-1' } },
    ]);
  });

  it('never changes the row of another actor for an id that it cannot store', async () => {
    await using system = await open();
    await start(system, 'c\ufffd', { own: true });
    await (await start(system, 'c\0')).erase(PATIENT);
    expect(await rows('id, attributes')).to.deep.equal([{ id: 'c\ufffd', attributes: { own: true } }]);
    await until(() => warnings.some((text) => text.includes("account 'c\0'")));
  });

  it('fails no commit in a database whose encoding lacks a character', async () => {
    await server().query(`CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0`);
    const connectionString = server().url.replace(/postgres$/, 'latin');
    await using system = await open({ actorTable: true, connectionString });
    await Promise.all([
      start(system, 'é', { name: 'é' }),
      start(system, 'b', { name: '😀' }),
      start(system, '😀'),
    ]);
    await using client = await server().connect(connectionString);
    expect(
      (await client.query(`SELECT id, attributes FROM ${schema}.actors ORDER BY id`)).rows,
    ).to.deep.equal([
      { id: 'b', attributes: null },
      { id: 'é', attributes: { name: 'é' } },
    ]);
  });

  it('is filled and maintained by all processes, until the command turns it off', async () => {
    using workplace = new Workplace();
    await using first = await open({ leaseMs: 6000 });
    const ids = Array.from({ length: 900 }, (_, number) => String(1000 + number));
    await Promise.all(ids.map((id) => start(first, id, { id })));
    await first.get('account', '1000').pause(PATIENT);
    await rejectionOf(first.get('account', '1001').ask({ type: 'throw' }, PATIENT));
    const expected = ids.map((id) => ({
      id,
      status: id === '1001' ? 'error' : 'active',
      value: 'open',
      attributes: { id },
    }));
    expect(await rows()).to.deep.equal([]);
    await (await open()).close();
    await untilComplete();
    expect(await rows()).to.deep.equal(expected);

    await sql('CREATE INDEX by_status ON synod.actors (status)');
    const result = await workplace.run([
      'postgres',
      'disable-actor-table',
      '--postgres',
      server().url,
      '--schema',
      schema,
    ]);
    expect(result.stdout).to.equal(
      `The table ${schema}.actors is empty, until a process starts with actorTable: true.\n`,
    );
    await first.get('account', expected.pop()!.id).erase(PATIENT);
    await first.get('account', '1002').ask({ type: 'pay' }, PATIENT);
    expected[2]!.value = 'paid';
    expect(await rows()).to.deep.equal([]);
    expect(await sql('SELECT is_complete FROM synod.actor_table')).to.deep.equal([{ is_complete: false }]);

    await using _second = await open();
    await untilComplete();
    expect(await rows()).to.deep.equal(expected);
    expect(await sql(`SELECT FROM pg_indexes WHERE indexname = 'by_status'`)).to.have.length(1);
  });

  it('is turned off with a warning while a process has the option', async () => {
    using workplace = new Workplace();
    await using _system = await open();
    await until(async () => (await sql('SELECT FROM synod.processes')).length > 0);
    const { stdout } = await workplace.run([
      'postgres',
      'disable-actor-table',
      '--postgres',
      server().url,
      '--schema',
      schema,
    ]);
    expect(stdout).to.contain(`Warning: the process ${process.pid} on ${hostname()} has actorTable: true`);
  });

  for (const isOn of [false, true])
    it(`gets the restored actors if ${isOn ? 'the empty schema' : 'the restore'} has the option`, async () => {
      using workplace = new Workplace();
      const file = join(workplace.path, 'backup');
      {
        await using system = await open({});
        await start(system, 'a');
        await system.backUp(file);
      }
      schema = server().newSchema();
      if (isOn) {
        await using _system = await open();
        await untilComplete();
      }
      // A start stores records of its own.
      if (isOn) await sql('DELETE FROM synod.records');
      await restoreBackup({
        file,
        postgres: { connectionString: server().url, schema, shards: 3, actorTable: !isOn },
      });
      await using _system = await open({});
      await untilComplete();
      expect(await rows('id')).to.deep.equal([{ id: 'a' }]);
    });

  it('follows a new attributes function, and has a row for an actor whose machine is missing', async () => {
    {
      await using system = await open();
      await start(system, 'a', { customer: 'c-1' });
      await (await system.start('note', { id: 'n', ...PATIENT })).getSnapshot(PATIENT);
    }
    const next = moduleBeside('./next-table-machines', import.meta.url);
    {
      await using _system = await open({}, next);
      await until(async () => (await rows())[0]!.attributes.owner === 'c-1');
    }
    await sql(`UPDATE synod.actor_table SET epoch = NULL, filled_shards = '{}', is_complete = false`);
    await using _system = await open({ actorTable: true }, next);
    await untilComplete();
    expect(await rows('id, value, attributes')).to.deep.equal([
      { id: 'a', value: 'open', attributes: { owner: 'c-1' } },
      { id: 'n', value: { left: 'on', right: 'off' }, attributes: {} },
    ]);
  });
});

describe('the view of processes', () => {
  const server = usePostgres();

  it('shows each process with a lease, and none that has closed', async () => {
    await using deployment = new Deployment(server());
    const system = await deployment.open();
    const replica = await deployment.spawn();
    await deployment.connect();
    await untilBalanced(system, 2);
    const select = `SELECT *, lease_expires_at > now() AS has_lease FROM ${deployment.schema}.processes ORDER BY id`;
    const { rows } = await server().query(select);
    const { processes, version } = await system.status();
    expect([version, ...rows.map((row) => row.version)]).to.deep.equal(Array(4).fill(versionOfPackage()));
    expect(
      rows.map(({ id, release, shards }) => [id, release ?? undefined, shards.length]),
    ).to.have.deep.members(processes.map(({ id, release, shards }) => [id, release, shards]));
    expect(rows.flatMap(({ shards }) => shards).sort()).to.deep.equal([...Array(SHARDS).keys()]);
    expect(rows.filter(({ pid }) => pid === process.pid)).to.have.length(2);
    expect(rows.every(({ host, pid, has_lease }) => host === hostname() && pid > 0 && has_lease)).to.equal(
      true,
    );
    await replica.close();
    expect((await server().query(select)).rows.map(({ pid }) => pid)).to.deep.equal([
      process.pid,
      process.pid,
    ]);
    expect((await server().query(`SELECT FROM ${deployment.schema}.member_details`)).rowCount).to.equal(2);
  });
});
