/*
 * Generates released-data/postgres-N.sql for the current schema version: `node write-released-schema.js FILE`. The
 * schema holds the actors of durable.br, and operations that no shard has read from the inbox.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connectActorSystem, restoreBackup } from 'synod';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { inTransaction, PostgresServer } from '../../../postgres-server.ts';

const SHARDS = 2;

const folder = mkdtempSync(join(tmpdir(), 'synod-released-'));
const [dataDir, file] = [join(folder, 'data'), join(folder, 'backup')];
unpackFolder(new URL('test/src/durable/upgrades/released-data/durable.br', ROOT), dataDir);
execFileSync(fileURLToPath(new URL('dist/src/cli/main.js', ROOT)), ['backup', file, '--data', dataDir]);

await using server = await PostgresServer.start();
const postgres = { connectionString: server.url, shards: SHARDS };
await restoreBackup({ file, postgres });
rmSync(folder, { recursive: true });
{
  const machines = moduleBeside('./released-data-machines', import.meta.url);
  await using system = await connectActorSystem({ machines, postgres });
  await using transaction = await server.connect();
  await inTransaction(transaction, () => system.start('recorder', { id: 'inbox', transaction }));
  await transaction.query(`SELECT synod.send('recorder', 'inbox', '{"type": "record", "text": "json"}')`);
}
const dump = await server.run('pg_dump', '--data-only', '--inserts', server.url);
const rows = dump.match(/^(INSERT INTO synod\.(records|inbox|shards) |SELECT pg_catalog\.setval).*$/gm)!;
writeFileSync(
  process.argv[2]!,
  `${schemaSql('synod', SHARDS)}\nDELETE FROM synod.shards;\n${rows.join('\n')}\n`,
);
