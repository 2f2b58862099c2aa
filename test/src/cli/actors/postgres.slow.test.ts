import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, type PostgresActorSystem } from 'synod';
import { openInspector } from 'synod/inspector';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../synod-process.ts';
import { jsonLines, MACHINES, type Machines, runActors } from './shop.ts';

describe('the command line on PostgreSQL', () => {
  let workplace: Workplace;
  let system: PostgresActorSystem<Machines> | undefined;
  // Registered first, so that the system closes before its server stops.
  after(async () => {
    await system?.close();
    workplace?.[Symbol.dispose]();
  });
  const server = usePostgres();
  const urlOf = (role: string) => server().url.replace('postgres@', `${role}@`);
  const source = (role = 'app') => ['--postgres', urlOf(role), '--schema', 'shop'];
  const options = () => ({
    machines: MACHINES,
    postgres: { connectionString: urlOf('app'), schema: 'shop', leaseMs: 60_000 },
    onActorFailed() {},
  });

  /** Creates a schema from the output of `synod postgres schema`, and grants the documented privileges. */
  async function createByHand(schema: string): Promise<void> {
    const { stdout } = await workplace.run(['postgres', 'schema', '--schema', schema, '--shards', '3']);
    await server().run('psql', '--no-psqlrc', server().url, '--command', stdout);
    // A deploy may always run the migration, which leaves a current schema unchanged.
    await server().query(
      (await workplace.run(['postgres', 'schema', '--schema', schema, '--migrate'])).stdout,
    );
    await server().query(`GRANT USAGE ON SCHEMA ${schema} TO app, reader;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema} TO app;
      GRANT SELECT ON ALL TABLES IN SCHEMA ${schema} TO reader`);
  }

  before(async () => {
    workplace = new Workplace();
    await server().query('CREATE ROLE app LOGIN; CREATE ROLE reader LOGIN');
    await createByHand('shop');
    system = await createActorSystem<Machines>(options());
    for (const id of ['a', 'b', 'c']) await system.start('note', { id, ...PATIENT });
    await system.start('order', { id: 'o', input: { id: 'o', coupon: 'x' }, ...PATIENT });
    await until(async () => (await system!.count()).byStatus.error === 1);
  });

  it('checks a live database with a role that can only read', async () => {
    const check = (module: URL) =>
      workplace.run(['actors', 'check', '--json', '--machines', fileURLToPath(module), ...source('reader')]);
    const same = await check(MACHINES);
    expect(JSON.parse(same.stdout)).to.include({ actors: 4, unchanged: 3, failed: 1 });
    const other = await check(moduleBeside('../../durable/backup/machines', import.meta.url));
    expect(JSON.parse(other.stdout)).to.include({ actors: 4, stranded: 3, failed: 1 });
    expect([same.status, other.status]).to.deep.equal([0, 1]);
  });

  it('backs up with a role that can only read, and restores to a schema of another owner', async () => {
    const file = join(workplace.path, 'backup');
    expect((await workplace.run(['backup', file, ...source('reader')])).stdout).to.include('schema shop');
    await createByHand('copy');
    const restored = await workplace.run(['restore', file, '--postgres', urlOf('app'), '--schema', 'copy']);
    expect(restored.stdout).to.match(/^the schema copy contains .* shards: 3\n$/);
    const postgres = { ...options().postgres, schema: 'copy' };
    await using copy = await createActorSystem<Machines>({ ...options(), postgres });
    expect((await copy.count({}, PATIENT)).total).to.equal(4);
    expect((await copy.count({ machine: 'note', attributes: { kind: 'note' } }, PATIENT)).total).to.equal(3);
  });

  it('warns that a backup is of a standby', async () => {
    await createByHand('doubts');
    const warningsOf = async (url: string) => {
      const file = join(workplace.path, 'doubts');
      const { status, stderr } = await workplace.run([
        'backup',
        file,
        '--postgres',
        url,
        '--schema',
        'doubts',
      ]);
      expect(status, stderr).to.equal(0);
      return stderr.match(/standby/g) ?? [];
    };
    expect(await warningsOf(urlOf('reader'))).to.deep.equal([]);
    await using standby = await server().startStandby();
    expect(await warningsOf(standby.url)).to.deep.equal(['standby']);
  });

  it('serves the HTTP API from a running and from a connected system', async () => {
    await using connected = await connectActorSystem<Machines>(options());
    for (const inspected of [system!, connected]) {
      await using inspector = await openInspector(inspected);
      const { stdout } = await runActors(['count', '--json', '--url', inspector.url]);
      expect(jsonLines(stdout)[0].total).to.equal(4);
    }
  });

  it('finds, explains and changes actors without their machines', async () => {
    const env = { SYNOD_POSTGRES_URL: urlOf('app') };
    const run = async (...args: string[]) => {
      const { status, stdout, stderr } = await runActors([...args, '--schema', 'shop'], { env });
      expect(status, stderr).to.equal(0);
      return stdout + stderr;
    };
    expect(await run('list', '--machine', 'nte')).to.include('have actors are: note, order');
    expect(await run('count', '--machine', 'note', '--attribute', 'kind=note')).to.include('3 actors');
    expect(await run('show', 'order', 'o')).to.include('unknown coupon x');
    expect(await run('retry', 'order', 'o', '--skip')).to.include('order');
    expect(await run('send', 'note', 'a', 'file')).to.include('now in state filed');
    expect(await run('pause', '--machine', 'note', '--yes')).to.include('3 paused');
    expect(await run('send', 'note', 'a', 'set')).to.include('waits until it is resumed');
    expect(await run('resume', '--all', '--yes')).to.include('3 resumed');
    expect(await run('history', 'note', 'a')).to.include('filed');
    await run('delete', '--machine', 'note', '--matches', 'open', '--yes');
    await server().query(`SELECT shop.send('note', 'b', '{"type":"late"}')`);
    await until(async () => (await run('dead-letters')).includes('late'));
    expect(await run('count', '--machine', 'note')).to.include('1 actor:');
  });

  it('explains a wrong source without showing the password', async () => {
    const url = urlOf('secured:hunter2');
    const both = { SYNOD_POSTGRES_URL: url, SYNOD_INSPECTOR_URL: 'http://127.0.0.1:1/token/' };
    for (const [args, env, status, message] of [
      [['--postgres', url], {}, 1, 'SYNOD_POSTGRES_AUTHENTICATION'],
      [['--postgres', urlOf('app')], {}, 1, 'the schema synod holds no actor system'],
      [['--postgres', ''], both, 2, '--postgres: expected a URL'],
      [[], { SYNOD_POSTGRES_URL: 'hunter2' }, 2, 'SYNOD_POSTGRES_URL: expected a URL'],
      [['--postgres', url, '--schema', 'Shop'], {}, 2, '--schema: expected'],
      [['--postgres', url, '--data', 'folder'], {}, 2, '--data and --postgres cannot'],
      [['--schema', 'shop'], {}, 2, '--schema can only be used with --postgres'],
      [[], both, 2, 'both set'],
      [[`--postgress=${url}`], {}, 2, 'unknown option'],
    ] as const) {
      const ended = await runActors(['count', ...args], { env });
      expect(ended.stderr).to.include(message).and.not.include('hunter2');
      expect(ended.status, message).to.equal(status);
    }
    for (const args of [[`--postgress=${url}`], ['--connect', url]])
      expect((await workplace.run(['backup', 'file', ...args])).stderr)
        .to.include('://***')
        .and.not.include('hunter2');
  });
});
