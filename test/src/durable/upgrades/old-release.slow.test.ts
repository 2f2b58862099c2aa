import { hostname } from 'node:os';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { WIRE_VERSION } from '../../../../actors/network/wire.ts';
import { readFolderFormat } from '../../../../actors/storage/folder/cluster-file.ts';
import { migrationSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { temporaryPaths } from '../harness.ts';
import {
  CURRENT,
  PREVIOUS,
  type Release,
  type ReleaseProcess,
  useProcesses,
  useRelease,
} from './releases.ts';

const OLD_RELEASE = 'SYNOD_OLD_RELEASE';
const MACHINES = fileURLToPath(moduleBeside('./release-machines', import.meta.url));

describe('a live process of release 0.5.0', () => {
  const previous = useRelease(PREVIOUS);
  const server = usePostgres();
  const spawn = useProcesses();
  const newPath = temporaryPaths();
  const newSchema = () => ({
    postgres: { connectionString: server().url, schema: server().newSchema(), shards: 1, leaseMs: 12_000 },
  });
  const dumpOf = async (schema: string) => [
    (await server().run('pg_dump', '--schema-only', '-n', schema, server().url)).replaceAll(/^\\.*/gm, ''),
    (await server().query(`SELECT * FROM ${schema}.settings, ${schema}.releases`)).rows,
  ];

  async function open(release: Release, options: object): Promise<ReleaseProcess> {
    const started = spawn(release);
    await started.call('open', { threads: 1, ...options });
    return started;
  }

  async function runReadingCommands(...source: string[]): Promise<void> {
    using workplace = new Workplace();
    for (const command of [['status'], ['backup', newPath()], ['actors', 'check', '--machines', MACHINES]]) {
      const { status, stderr } = await workplace.run([...command, ...source]);
      expect(status, stderr).to.equal(0);
    }
  }

  it('keeps this release from changing or joining its schema, and cannot return once it has stalled', async () => {
    const options = newSchema();
    const { schema } = options.postgres;
    const current = spawn(CURRENT);
    const oldClient = spawn(previous());
    const old = await open(previous(), options);
    await oldClient.call('connect', options);
    await old.call('start', 'ledger', 'a');
    const before = await dumpOf(schema);
    const names = `the client with the pid ${oldClient.pid} on ${hostname()} (0.5.0), the worker with the pid ${old.pid} on`;
    for (const method of ['open', 'connect'] as const) {
      const { code, message } = await rejectionOf(current.call(method, options));
      expect(code).to.equal(OLD_RELEASE);
      expect(message).to.include(names).and.to.include('Stop all workers and clients');
    }
    expect((await rejectionOf(server().query(migrationSql(schema)))).message).to.include(names);
    await runReadingCommands('--postgres', server().url, '--schema', schema);
    expect(await dumpOf(schema)).to.deep.equal(before);

    for (const stalled of [old, oldClient]) stalled.signal('SIGSTOP');
    const renewing = `SELECT FROM pg_stat_activity WHERE state = 'active' AND query ~ '^(/[*].*[*]/ )?CALL.*renew'`;
    await until(async () => (await server().query(renewing)).rowCount === 0);
    await current.call('open', options);
    for (const stalled of [old, oldClient]) stalled.signal('SIGCONT');
    await until(() => [old, oldClient].every(({ warnings }) => warnings.includes(OLD_RELEASE)));
    expect((await server().query(`SELECT pid FROM ${schema}.processes`)).rows).to.deep.equal([
      { pid: current.pid },
    ]);
    expect(await current.call('state', 'ledger', 'a')).to.equal('open');
  });

  it('cannot start after a client of this release, and gets no call from one that has left the version alone', async () => {
    const options = newSchema();
    const client = spawn(CURRENT);
    const old = await open(previous(), options);
    await old.call('close');
    await client.call('connect', options);
    expect((await rejectionOf(old.call('open', options))).message).to.include('has version 18');
    await server().query(`UPDATE ${options.postgres.schema}.settings SET version = 15`);
    await old.call('open', options);
    await until(() => client.warnings.includes(OLD_RELEASE));
    expect((await rejectionOf(client.call('tryStart', 'ledger', 'a'))).message).to.include(
      `the worker with the pid ${old.pid} on`,
    );
    expect(await old.call('inBulk', 'count', {})).to.include({ total: 0 });
  });

  it('cannot start on a schema, a folder or a backup of this release, whatever features they use', async () => {
    const schema = newSchema();
    const folder = { dataDir: newPath(), threads: 1 };
    const file = newPath();
    const current = spawn(CURRENT);
    const old = await open(previous(), folder);
    await old.call('start', 'ledger', 'a');
    await old.call('close');
    await runReadingCommands('--data', folder.dataDir);
    expect(readFolderFormat(folder.dataDir)).to.equal(15);
    await current.call('open', folder);
    await current.call('backUp', file);
    await current.call('close');
    expect((await rejectionOf(old.call('open', folder))).message).to.include('format is 18');
    expect(await codeOf(old.call('restore', { file, dataDir: newPath() }))).to.equal('SYNOD_BAD_BACKUP');
    await current.call('open', schema);
    for (const method of ['open', 'connect'] as const)
      expect((await rejectionOf(old.call(method, schema))).message).to.include('has version 18');
  });

  it('cannot open the folder or the backup of a cluster without actors once this release has opened it', async () => {
    const [dataDir, file] = [newPath(), newPath()];
    const old = spawn(previous());
    await old.call('openCluster', dataDir, file);
    await spawn(CURRENT).call('openCluster', dataDir, file);
    expect((await rejectionOf(old.call('openCluster', dataDir, file))).message).to.include('format is 18');
    expect((await rejectionOf(old.call('restore', { file, dataDir: newPath() }))).message).to.include(
      'format 18',
    );
  });

  it('is refused and named by a cluster, as a node or a client, whichever side connects', async () => {
    const members = { 0: await freeAddress(), 1: await freeAddress(), 2: await freeAddress() };
    const places = [0, 1, 2].map((node) => ({
      dataDir: newPath(),
      replicate: { protocol: 'raft', node, members },
    }));
    const founders = await Promise.all(places.map((place) => open(previous(), place)));
    const old = founders[2]!;
    await old.call('start', 'ledger', 'a');
    await Promise.all(founders.slice(0, 2).map((founder) => founder.kill()));
    const [first] = await Promise.all(places.slice(0, 2).map((place) => open(CURRENT, place)));
    const refusal = `runs Synod 0.5.0 or earlier, which cannot run beside a release with wire version ${WIRE_VERSION}. Stop all`;
    const hasWarned = ({ messages }: ReleaseProcess, peer: string) =>
      until(() => messages.some((message) => new RegExp(`${peer} ${refusal}`).test(message)));
    await hasWarned(first!, `^node 2 at ${members[2]}`);
    await hasWarned(first!, `^node 2 at (?!${members[2]})\\S+`);
    await hasWarned(old, 'was rejected: node 2');
    expect(first!.warnings).to.include(OLD_RELEASE);
    await first!.call('start', 'ledger', 'b');
    expect(await codeOf(old.call('tryStart', 'ledger', 'c'))).to.match(/SYNOD_(TIMEOUT|NO_QUORUM)/);

    const connect = (release: Release, node: 0 | 2) =>
      rejectionOf(spawn(release).call('connect', { members: [members[node]], timeoutMs: 2000 }));
    const [ofOld, ofCurrent] = await Promise.all([connect(previous(), 0), connect(CURRENT, 2)]);
    expect(ofOld.message).to.include(refusal);
    expect(ofCurrent.code).to.equal(OLD_RELEASE);
    expect(ofCurrent.message).to.include(`the node at ${members[2]} ${refusal}`);
    await hasWarned(first!, '^the client \\S+ at \\S+');

    await old.kill();
    const upgraded = await open(CURRENT, places[2]!);
    for (const id of ['a', 'b']) expect(await upgraded.call('state', 'ledger', id)).to.equal('open');
  });
});
