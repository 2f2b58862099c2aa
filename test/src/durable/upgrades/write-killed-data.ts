/*
 * Generates killed-data/COMMIT.br: `node write-killed-data.js COMMIT...`. It builds each release, and kills it with
 * unfinished work on each kind of storage.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { ROOT } from '../../../files.ts';
import { packFolder } from '../../../packed-folder.ts';
import { PostgresServer } from '../../../postgres-server.ts';
import { buildRelease, ReleaseProcess } from './releases.ts';
import { optionsFor, RELEASES } from './unfinished-work.ts';

await using server = await PostgresServer.start();
for (const { commit, work, storages, backups } of RELEASES.filter(({ commit }) =>
  process.argv.includes(commit),
)) {
  await using temporary = await temporaryFolder();
  const release = buildRelease(commit, join(temporary.path, 'release'), false);
  const folder = join(temporary.path, 'data');
  mkdirSync(folder);
  for (const storage of storages) {
    // Stack traces would put local paths into the fixture.
    const worker = new ReleaseProcess(['--stack-trace-limit=0', ...release], {
      KEYS: join(folder, `${storage}.keys`),
      BROKEN: '1',
    });
    await worker.call('open', optionsFor(storage, join(folder, storage), server.url));
    for (const { begin } of work) await begin(worker);
    if (backups?.includes(storage)) await worker.call('backUp', join(folder, `${storage}.backup`));
    await worker.kill();
  }
  if (storages.includes('postgres')) {
    // The fixture must not name the host that has written it.
    await server.query(
      `DO $$ BEGIN UPDATE synod.member_details SET host = 'host'; EXCEPTION WHEN undefined_table THEN END $$`,
    );
    const dump = await server.run('pg_dump', '--inserts', '--no-owner', server.url);
    writeFileSync(join(folder, 'postgres.sql'), dump.replaceAll(/^\\.*\n/gm, ''));
    await server.query('DROP SCHEMA synod CASCADE');
  }
  packFolder(folder, fileURLToPath(new URL(`test/src/durable/upgrades/killed-data/${commit}.br`, ROOT)));
}
