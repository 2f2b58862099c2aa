import { expect } from 'chai';
import { type ActorSystem, createActorSystem, restoreBackup } from 'synod';
import type { InboxPage, InboxRequest, InboxRow } from '../../../../src/durable/backends/fleet/database.ts';
import {
  encodeRequests,
  pageOf,
  parseRead,
} from '../../../../src/durable/backends/postgres/sql/inbox-pages.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { inboxWriter } from '../../../../src/durable/backends/postgres/sql/transactions.ts';
import type { ActorKey } from '../../../../src/durable/messages/addresses.ts';
import { Tables } from '../../../../src/protocols/durable/postgres/tables.ts';
import fc from '../../../fast-check.ts';
import { moduleBeside } from '../../../files.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from './deployment.ts';

const machines = moduleBeside('./backlog-machines', import.meta.url);
const REQUEST: InboxRequest = { shard: 0, countMax: 16, skipped: [], actors: [], needsPlace: false };

describe('a read of the inbox on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  /** Creates a schema with one shard, and one member. */
  async function open(url?: string) {
    const client = await server().connect(url);
    const s = server().newSchema();
    await client.query(`${schemaSql(s, 1)} INSERT INTO ${s}.members VALUES ('m', NULL, false, 'infinity')`);
    async function read(request: Partial<InboxRequest> | undefined): Promise<InboxPage> {
      const json = request && encodeRequests([{ ...REQUEST, ...request }], false);
      const { rows } = await client.query(`CALL ${s}.exchange('m', '{}', '{}', '{0}', NULL, NULL, $1)`, [
        json ?? 'knows times',
      ]);
      return pageOf(0, parseRead(rows[0].inbox_rows)!);
    }
    const insert = (count: number, machine: string, operation = `'x'`) =>
      client.query(`INSERT INTO ${s}.inbox (shard, operation, machine, actor)
        SELECT 0, ${operation}, ${machine}, n FROM generate_series(1, ${count}) n`);
    return Object.assign(client, { s, read, insert });
  }

  it('returns what the simulator returns', async () => {
    await using client = await open();
    const machine = fc.constantFrom('a', 'B', 'é');
    const key = fc.tuple(machine, fc.constantFrom('1', '2', '日'));
    const row = fc.record({ key, shard: fc.nat(1), isLabelled: fc.nat(30).map((number) => number < 30) });
    const request = fc.record({
      countMax: fc.integer({ min: 1, max: 4 }),
      skipped: fc.array(machine, { maxLength: 2 }),
      actors: fc.array(key),
    });
    const outline = ({ rows, unread, actors, lastId }: InboxPage) => ({
      ids: rows.map(({ id }) => id),
      unread: unread.toSorted((one, other) => one.id - other.id),
      actors,
      lastId,
    });
    await fc.assert(
      fc.property(fc.array(row, { maxLength: 40, size: 'max' }), request, async (rows, wanted) => {
        const tables = new Tables(2);
        tables.insert(
          rows.map(
            ({ key: [machine, actor], shard, isLabelled }, id): InboxRow => ({
              id,
              shard,
              placeMs: id,
              kind: 'packed',
              operation: Uint8Array.of(),
              ...(isLabelled && { machine, actor }),
            }),
          ),
        );
        await client.query(`DELETE FROM ${client.s}.inbox`);
        await client.query(
          `INSERT INTO ${client.s}.inbox (id, shard, place, operation, machine, actor) OVERRIDING SYSTEM VALUE
          SELECT id, shard, id * 1000, '', machine, actor FROM json_to_recordset($1) r (id int, shard int, machine text, actor text)`,
          [JSON.stringify(tables.inbox)],
        );
        expect(outline(await client.read(wanted))).to.deep.equal(
          outline(tables.readInbox({ ...REQUEST, ...wanted })),
        );
      }),
    );
  });

  it('does not scan a backlog, although its plan was made for an empty table', async () => {
    await using client = await open();
    await client.query(`VACUUM ANALYZE ${client.s}.inbox`);
    await client.read({});
    await client.insert(20_000, `'mail'`);
    await client.insert(1, `'cart'`);
    const countScanned = async (): Promise<number> => {
      await client.query('SELECT pg_stat_force_next_flush()');
      const { rows } = await client.query(
        `SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE schemaname = '${client.s}'`,
      );
      return Number(rows[0].sum);
    };
    const before = await countScanned();
    const { rows } = await client.read({ actors: [['mail', '19999']] });
    expect(rows.slice(-2).map(({ machine, actor }) => [machine, actor])).to.deep.equal([
      ['mail', '19999'],
      ['cart', '1'],
    ]);
    expect((await countScanned()) - before).to.be.within(rows.length, 100);
  });

  it('shares its bytes among the machines, and returns a row that exceeds them', async () => {
    await using client = await open();
    await client.insert(3, `'large'`, `convert_to(repeat('x', 2000000), 'UTF8')`);
    await client.insert(2, `'small'`);
    const { rows, unread } = await client.read({ actors: [['large', '1']] });
    expect(rows.map(({ id }) => id)).to.deep.equal([1, 4, 5]);
    expect(unread.map(({ machine }) => machine)).to.deep.equal(['large']);
  });

  it('returns the oldest rows without requests, and if the names of machines are too many or too long', async () => {
    for (const [machine, request] of [
      [`'mail'`, undefined],
      ['n', {}],
      [`repeat(md5('x'), 100)`, {}],
    ] as const) {
      await using client = await open();
      await client.insert(300, machine);
      await client.insert(1, `'cart'`);
      const { rows, unread } = await client.read(request);
      const count = request === undefined ? 256 : REQUEST.countMax;
      expect(rows.map(({ id }) => id)).to.deep.equal(Array.from({ length: count }, (_, index) => index + 1));
      expect(unread.map(({ machine, id }) => [machine, id])).to.deep.equal([[null, count + 1]]);
    }
  });

  it('promises nothing for an id that the database cannot encode', async () => {
    await server().query(`CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0`);
    await using client = await open(server().url.replace(/postgres$/, 'latin'));
    const actors = ['first', '日本', 'a\0b', 'plain'].map((id): ActorKey => ['mail', id]);
    await inTransaction(client, () =>
      inboxWriter(client.s)(
        client,
        actors.map(([machine, id]) => ({ kind: 'stop', machine, id })),
      ),
    );
    const page = await client.read({ countMax: 1, actors: actors.slice(1) });
    expect(page.rows.map(({ actor }) => actor)).to.deep.equal(['first', 'plain']);
    expect(page.actors).to.deep.equal([{ index: 2, id: null }]);
  });

  for (const [what, sqlOf] of Object.entries({
    'the server rounds floats': () => 'ALTER DATABASE postgres SET extra_float_digits = -3',
    // The places are then ahead of the clock, as after that was set back.
    'the clock was set back': (s: string) =>
      `SELECT setval('${s}.places', (extract(epoch FROM now()) + 3600)::bigint * 1000000)`,
  }))
    it(`keeps the order of starts if ${what}, also in a backup`, async () => {
      await using deployment = new Deployment(server());
      await (await deployment.open({ machines })).close();
      await server().query(sqlOf(deployment.schema));
      const worker = await deployment.open({ machines });
      const web = (await deployment.connect({ machines })) as unknown as ActorSystem;
      await web.queue('bookings').pause(PATIENT);
      const ids: string[] = [];
      const enqueue = async (count: number) => {
        for (const { id } of await web.enqueue('booking', Array(count).fill({}), PATIENT)) ids.push(id);
      };
      for (let round = 0; round < 5; round++) {
        await enqueue(40);
        for (let count = 0; count < 3; count++)
          ids.push((await web.start('booking', { id: `${ids.length}`, ...PATIENT })).id);
      }
      await worker.close();
      await enqueue(200);
      const [file, dataDir] = [newPath(), newPath()];
      await web.backUp(file, PATIENT);
      await restoreBackup({ file, dataDir, threads: 1 });
      await deployment.open({ machines });
      await using restored = (await createActorSystem<never>({
        machines,
        dataDir,
      })) as unknown as ActorSystem;
      for (const queue of [web, restored].map((system) => system.queue('bookings'))) {
        await until(async () => (await queue.describe(PATIENT)).waiting === ids.length);
        expect((await Array.fromAsync(queue.list({}, PATIENT))).map(({ id }) => id)).to.deep.equal(ids);
      }
      await server().query('ALTER DATABASE postgres RESET extra_float_digits');
    });

  it('gives a role that may only insert a place after all earlier ones', async () => {
    await using client = await open();
    const { s } = client;
    await client.query(`SELECT setval('${s}.places', 4e15::bigint);
      CREATE ROLE sender; GRANT USAGE ON SCHEMA ${s} TO sender;
      GRANT SELECT ON ${s}.settings TO sender; GRANT INSERT ON ${s}.inbox TO sender;
      SET ROLE sender; SELECT ${s}.start('cart', 'a'); RESET ROLE`);
    const { rows, placeMs } = await client.read({ needsPlace: true });
    expect([rows[0]!.placeMs, placeMs]).to.deep.equal([4e12 + 0.001, 4e12 + 0.002]);
    expect(rows[0]!.writtenMs).to.be.below(4e12);
  });
});
