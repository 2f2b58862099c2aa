import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { readFolderFormat } from '../../../../actors/storage/folder/cluster-file.ts';
import { ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { temporaryPaths } from '../harness.ts';
import { CURRENT, ReleaseProcess } from './releases.ts';
import { optionsFor, RELEASES } from './unfinished-work.ts';

/** By default, the idempotency keys in the stored data would expire a week after it was generated. */
const RETENTION = { keysMs: 100 * 365 * 86_400_000 };

describe('the data of a release whose processes were all killed', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  let worker: ReleaseProcess;
  before(() => {
    worker = new ReleaseProcess(CURRENT);
  });
  afterEach(() => worker.call('close'));
  after(() => worker?.kill());

  async function loadSchema(file: string): Promise<void> {
    await using connection = await server().connect();
    await connection.query(`DROP SCHEMA IF EXISTS synod CASCADE; ${readFileSync(file, 'utf8')}
      UPDATE synod.members SET expires_at = now()`);
  }

  const schemaVersion = async () =>
    (await server().query('SELECT version FROM synod.settings')).rows[0].version;

  for (const { commit, work, storages } of RELEASES)
    for (const storage of storages)
      it(`opens whole, and gets format 18: ${commit}, ${storage}`, async () => {
        const folder = newPath();
        const dataDir = join(folder, storage);
        const keys = join(folder, `${storage}.keys`);
        unpackFolder(new URL(`test/src/durable/upgrades/killed-data/${commit}.br`, ROOT), folder);
        if (storage === 'postgres') await loadSchema(join(folder, 'postgres.sql'));
        await worker.call('setVariable', 'KEYS', keys);
        await worker.call('open', { ...optionsFor(storage, dataDir, server().url), retention: RETENTION });
        for (const { finish } of work) await finish(worker, keys);
        expect(worker.warnings).to.not.include('SYNOD_ACTOR_UNREADABLE');
        expect(storage === 'postgres' ? await schemaVersion() : readFolderFormat(dataDir)).to.equal(18);
      });

  for (const { commit, work, backups = [] } of RELEASES)
    for (const storage of backups)
      it(`is restored whole from a backup: ${commit}, ${storage}`, async () => {
        const folder = newPath();
        const place = { dataDir: newPath(), threads: 1 };
        const keys = join(folder, `${storage}.keys`);
        unpackFolder(new URL(`test/src/durable/upgrades/killed-data/${commit}.br`, ROOT), folder);
        await worker.call('setVariable', 'KEYS', keys);
        await worker.call('restore', { file: join(folder, `${storage}.backup`), ...place });
        await worker.call('open', { ...place, retention: RETENTION });
        for (const { finish } of work) await finish(worker, keys);
      });
});
