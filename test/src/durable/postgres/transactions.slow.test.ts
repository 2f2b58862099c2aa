import { deepStrictEqual } from 'node:assert';
import { expect } from 'chai';
import pg from 'pg';
import { createActorSystem, type SqlTransaction } from 'synod';
import type { Exchanged } from '../../../../src/durable/backends/fleet/database.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { SqlDatabase } from '../../../../src/durable/backends/postgres/sql/sql-database.ts';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import fc from '../../../fast-check.ts';
import { moduleBeside } from '../../../files.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { untilBalanced } from '../harness.ts';
import { Deployment, idsByShard, MACHINES, type Machines, SHARDS, type System } from './deployment.ts';

const numbers = (length: number) => Array.from({ length }, (_, number) => number);

describe("operations in the application's transactions", () => {
  const deadLetters: string[] = [];
  let deployment: Deployment;
  let system: System;
  let schema = '';

  after(() => deployment?.[Symbol.asyncDispose]());
  // Synod's own statements must work under any default.
  const server = usePostgres({ default_transaction_isolation: 'serializable', bytea_output: 'escape' });
  before(async () => {
    deployment = new Deployment(server());
    ({ schema } = deployment);
    await Promise.all([1, 2].map(() => deployment.open({ onDeadLetter() {} })));
    system = await deployment.connect({
      onDeadLetter: ({ machine, id }, { type }, reason) =>
        deadLetters.push(`${machine}/${id} ${type}: ${reason}`),
    });
    await untilBalanced(system, 2);
  });
  afterEach('check for warnings', () => expect(deployment.warnings).to.deep.equal([]));

  async function begin(url?: string) {
    const client = await server().connect(url);
    await client.query('BEGIN');
    return client;
  }

  /** Waits until every committed operation has been delivered. */
  const delivered = () =>
    until(async () => (await server().query(`SELECT FROM ${schema}.inbox`)).rowCount === 0);

  async function entriesOf(id: string): Promise<unknown[]> {
    await delivered();
    return (await system.get('ledger', id).getSnapshot(PATIENT)).context.entries;
  }

  const ways = {
    'the `transaction` option': {
      start: (transaction: SqlTransaction, id: string) => system.start('ledger', { id, transaction }),
      add: (transaction: SqlTransaction, id: string, value: unknown) =>
        system.get('ledger', id).send({ type: 'add', value }, { transaction }),
    },
    'the SQL functions': {
      start: (transaction: SqlTransaction, id: string) =>
        transaction.query(`SELECT ${schema}.start('ledger', $1)`, [id]),
      add: (transaction: SqlTransaction, id: string, value: unknown) =>
        transaction.query(`SELECT ${schema}.send('ledger', $1, $2)`, [id, { type: 'add', value }]),
    },
  };

  it('cause a warning if their actor is missing, and no callback receives dead letters', async () => {
    await using own = new Deployment(server());
    const worker = await own.open();
    await using transaction = await server().connect();
    await inTransaction(transaction, () =>
      worker.get('ledger', 'missing').send({ type: 'add', value: 1 }, { transaction }),
    );
    await until(() => own.warnings.some(({ code }) => code === 'SYNOD_DEAD_LETTER'));
  });

  it("precede the same system's later events for their actor", async () => {
    await using transaction = await server().connect();
    for (const id of idsByShard('ledger', 'mixed')) {
      const ledger = await system.start('ledger', { id, ...PATIENT });
      for (const value of [0, 3, 6]) {
        await transaction.query('BEGIN');
        await ledger.send({ type: 'add', value: value + 1 }, { transaction });
        // A call before the commit neither waits for it, nor ends the need to wait.
        await ledger.send({ type: 'add', value }, PATIENT);
        await transaction.query('COMMIT');
        await ledger.ask({ type: 'add', value: value + 2 }, PATIENT);
      }
      expect(await entriesOf(id)).to.deep.equal(numbers(9));
    }
  });

  for (const [way, { start, add }] of Object.entries(ways))
    describe(`through ${way}`, () => {
      const started = async (name: string) =>
        (await system.start('ledger', { id: `${name} ${way}`, ...PATIENT })).id;

      it('take effect at the commit, once and in order for each actor', async () => {
        const ids = idsByShard('ledger', `${way} é😀`);
        await using transaction = await begin();
        for (const id of ids) await start(transaction, id);
        for (const value of numbers(20)) for (const id of ids) await add(transaction, id, value);
        expect(await codeOf(system.get('ledger', ids[0]!).getSnapshot(PATIENT))).to.equal(
          'SYNOD_NO_SUCH_ACTOR',
        );
        await transaction.query('COMMIT');
        for (const id of ids) expect(await entriesOf(id)).to.deep.equal(numbers(20));
      });

      it('make a started actor visible to every call right after the commit', async () => {
        const calls = {
          ask: (id: string) => system.get('ledger', id).ask({ type: 'add', value: 1 }, PATIENT),
          read: (id: string) => system.get('ledger', id).getSnapshot(PATIENT),
          wait: (id: string) => system.get('ledger', id).waitFor(() => true, PATIENT),
        };
        await using client = await server().connect();
        for (const [name, call] of Object.entries(calls))
          for (const id of idsByShard('ledger', `${name} ${way}`)) {
            expect(await codeOf(call(id))).to.equal('SYNOD_NO_SUCH_ACTOR');
            await inTransaction(client, () => start(client, id));
            expect((await call(id)).status).to.equal('active');
          }
        deadLetters.length = 0;
      });

      it('precede a later start or deletion of their actor', async () => {
        await using client = await server().connect();
        for (const id of idsByShard('ledger', `lifecycle ${way}`)) {
          await inTransaction(client, () => start(client, id));
          await inTransaction(client, () => add(client, id, 'first'));
          const ledger = await system.start('ledger', { id, ...PATIENT });
          expect((await ledger.getSnapshot(PATIENT)).context.entries).to.deep.equal(['first']);
          await inTransaction(client, () => add(client, id, 'last'));
          await ledger.delete(PATIENT);
          await system.start('ledger', { id, ...PATIENT });
          expect(await entriesOf(id)).to.deep.equal([]);
        }
      });

      it('have no effect after a rollback of the transaction or to a savepoint', async () => {
        const id = await started('rollback');
        await using transaction = await begin();
        await start(transaction, `never ${way}`);
        await add(transaction, id, 'rolled back');
        await transaction.query('ROLLBACK; BEGIN');
        await add(transaction, id, 'before');
        await transaction.query('SAVEPOINT attempt');
        await add(transaction, id, 'undone');
        await transaction.query('ROLLBACK TO attempt');
        await add(transaction, id, 'after');
        await transaction.query('COMMIT');
        expect(await entriesOf(id)).to.deep.equal(['before', 'after']);
        expect((await system.count({ idPrefix: 'never' }, PATIENT)).total).to.equal(0);
      });

      it('wait for no open transaction, and are not skipped if their transaction commits late', async () => {
        const id = await started('late');
        await using early = await begin();
        await using late = await begin();
        await start(early, id);
        await add(early, id, 'written first');
        await start(late, id);
        await add(late, id, 'written second');
        await late.query('COMMIT');
        expect(await entriesOf(id)).to.deep.equal(['written second']);
        await system.get('ledger', id).ask({ type: 'add', value: 'asked' }, PATIENT);
        await early.query('COMMIT');
        expect(await entriesOf(id)).to.deep.equal(['written second', 'asked', 'written first']);
      });

      it('become dead letters if the actor is missing or has finished', async () => {
        const [missing, finished] = [`missing ${way}`, await started('finished')];
        await system.get('ledger', finished).ask({ type: 'finish' }, PATIENT);
        await using client = await server().connect();
        for (const id of [missing, finished]) await inTransaction(client, () => add(client, id, 1));
        const expected = [`ledger/${missing} add: noActor`, `ledger/${finished} add: ended`];
        await until(() => deadLetters.length >= expected.length);
        expect(deadLetters.splice(0)).to.have.members(expected);
      });

      it('need only the usage of the schema, INSERT on the inbox and SELECT on the settings', async () => {
        const [id, role] = [await started('granted'), server().newSchema()];
        await server().query(`CREATE ROLE ${role} LOGIN; GRANT USAGE ON SCHEMA ${schema} TO ${role}`);
        await using client = await server().connect(server().url.replace('//postgres', `//${role}`));
        expect(
          (await rejectionOf(inTransaction(client, () => add(client, id, 'denied')))).message,
        ).to.include('permission denied');
        await server().query(
          `GRANT INSERT ON ${schema}.inbox TO ${role}; GRANT SELECT ON ${schema}.settings TO ${role}`,
        );
        await inTransaction(client, () => add(client, id, 'granted'));
        expect(await entriesOf(id)).to.deep.equal(['granted']);
      });
    });

  it('keep the order of a transaction that exceeds one read of the inbox, in rows and in bytes', async () => {
    const [many, large] = await Promise.all(
      ['many', 'large'].map((id) => system.start('ledger', { id, ...PATIENT })),
    );
    await server().query(`
      SELECT ${schema}.send('ledger', 'many', jsonb_build_object('type', 'add', 'value', n)) FROM generate_series(0, 599) n;
      SELECT ${schema}.send('ledger', 'large', jsonb_build_object('type', 'add', 'value', n, 'padding', repeat('x', 1500000)))
      FROM generate_series(0, 2) n`);
    expect(await entriesOf(many!.id)).to.deep.equal(numbers(600));
    expect(await entriesOf(large!.id)).to.deep.equal(numbers(3));
  });

  for (const method of ['delete', 'erase'] as const)
    it(`${method} an actor after its earlier events at the commit, and not at a rollback`, async () => {
      const ledger = await system.start('ledger', { id: method, ...PATIENT });
      await ledger.send({ type: 'add', value: 1 }, { idempotencyKey: 'first', ...PATIENT });
      await using transaction = await begin();
      await ledger[method]({ transaction });
      await transaction.query('ROLLBACK; BEGIN');
      expect(await entriesOf(method)).to.deep.equal([1]);
      await ledger.send({ type: 'add', value: 2 }, { transaction });
      await ledger[method]({ transaction });
      await system.get('ledger', 'never started')[method]({ transaction });
      await system.start('ledger', { id: method, transaction });
      await ledger.send({ type: 'add', value: 3 }, { transaction });
      await transaction.query('COMMIT');
      expect(await entriesOf(method)).to.deep.equal([3]);
      // Only an erased key has lost the digest of its event.
      const repeated = ledger.send({ type: 'add', value: 4 }, { idempotencyKey: 'first', ...PATIENT });
      if (method === 'erase') await repeated;
      else expect(await codeOf(repeated)).to.equal('SYNOD_IDEMPOTENCY_CONFLICT');
      expect(await entriesOf(method)).to.deep.equal([3]);
    });

  for (const method of ['delete', 'erase'] as const)
    it(`${method} an actor before a later start of its id`, async () => {
      const id = `${method} and start`;
      const ledger = await system.start('ledger', { id, ...PATIENT });
      await using transaction = await server().connect();
      // A periodic read of the inbox may come first by chance.
      for (const value of numbers(5)) {
        await inTransaction(transaction, () => ledger[method]({ transaction }));
        await system.start('ledger', { id, ...PATIENT });
        await ledger.ask({ type: 'add', value }, PATIENT);
        expect(await entriesOf(id)).to.deep.equal([value]);
      }
    });

  it('make the last actor of a transaction visible, even if it exceeds one read of the inbox', async () => {
    await server().query(
      `SELECT ${schema}.start('ledger', 'bulk ' || n) FROM generate_series(1, ${300 * SHARDS}) n`,
    );
    expect((await system.get('ledger', `bulk ${300 * SHARDS}`).getSnapshot(PATIENT)).status).to.equal(
      'active',
    );
  });

  it('share their idempotency keys with direct calls, and become dead letters in a conflict', async () => {
    const ledger = await system.start('ledger', { id: 'keyed', ...PATIENT });
    const eventOf = (name: string) => ({ type: 'add', value: { name, at: 1 } }) as const;
    await using transaction = await begin();
    const sql = (key: string | null, name: string) =>
      transaction.query(`SELECT ${schema}.send('ledger', 'keyed', $1, $2)`, [eventOf(name), key]);
    const option = (key: string, name: string) =>
      ledger.send(eventOf(name), { idempotencyKey: key, transaction });
    const direct = (key: string, name: string) =>
      ledger.send(eventOf(name), { idempotencyKey: key, ...PATIENT });
    await sql('é', 'rolled back');
    await transaction.query('ROLLBACK');
    await direct('direct', 'direct');
    await transaction.query('BEGIN');
    for (const send of [sql, option]) {
      for (const name of ['direct', 'é']) await send(name, name);
      await send('é', 'different');
    }
    await option('option', 'option');
    await sql(null, 'no key');
    await transaction.query('COMMIT');
    await delivered();
    for (const name of ['é', 'option']) await direct(name, name);
    expect(await entriesOf('keyed')).to.deep.equal(
      ['direct', 'é', 'option', 'no key'].map((name) => eventOf(name).value),
    );
    await until(() => deadLetters.length >= 2);
    expect(deadLetters.splice(0)).to.deep.equal(Array(2).fill('ledger/keyed add: conflict'));
  });

  it('keep all data types with the `transaction` option', async () => {
    const { Money } = (await import(
      moduleBeside('../acceptance-machines', import.meta.url).href
    )) as typeof import('../acceptance-machines.ts');
    const values = {
      bytes: Buffer.from('00ff', 'hex'),
      map: new Map([[new Date(-1), new Set([1n << 70n])]]),
      numbers: [-0, Number.NaN],
      text: 'null \0, cut \ud83d',
      money: new Money(250),
    };
    const id = 'null \0';
    await using transaction = await begin();
    const vault = await system.start('vault', { id, transaction });
    await vault.send({ type: 'put', values }, { transaction });
    await transaction.query('COMMIT');
    await delivered();
    deepStrictEqual((await vault.getSnapshot(PATIENT)).context.values, values);
  });

  it('pass the input of a start, and ignore it if the actor exists', async () => {
    await using transaction = await begin();
    await system.start('counter', { id: 'option', input: { from: 1 }, transaction });
    await transaction.query(
      `SELECT ${schema}.start('counter', id, '{"from": 2}') FROM unnest('{option,sql}'::text[]) id`,
    );
    await transaction.query('COMMIT');
    await delivered();
    const snapshots = await Promise.all(
      ['option', 'sql'].map((id) => system.get('counter', id).getSnapshot(PATIENT)),
    );
    expect(snapshots.map(({ context }) => context.count)).to.deep.equal([1, 2]);
  });

  it('report the start of an unknown machine as a dead letter, and deliver the operations after it', async () => {
    await server().query(`
      SELECT ${schema}.start('legder', 'a'), ${schema}.send('legder', 'a', '{"type": "add"}'), ${schema}.start('ledger', 'a')`);
    expect(await entriesOf('a')).to.deep.equal([]);
    await until(() => deadLetters.length >= 2);
    expect(deadLetters.splice(0)).to.deep.equal(['legder/a synod.start: noActor', 'legder/a add: noActor']);
  });

  it('survive JSON and names that are awkward for JavaScript or for a key', async () => {
    const { id } = await system.start('ledger', { id: 'awkward', ...PATIENT });
    const deep = `${'['.repeat(9000)}${']'.repeat(9000)}`;
    await using transaction = await begin();
    const send = (machine: string, to: string, event: string) =>
      transaction.query(`SELECT ${schema}.send($1, $2, $3)`, [machine, to, event]);
    await send('ledger', id, `{"type": "unknown", "value": ${deep}}`);
    await send('ledger', id, '{"type": "add", "value": {"__proto__": 1e300}}');
    await send('\x01'.repeat(1024), '\x01'.repeat(512), '{"type": "add"}');
    await transaction.query(`SELECT ${schema}.start('ledger', 'deep', $1)`, [deep]);
    await send('ledger', id, '{"type": "add", "value": "last"}');
    await transaction.query('COMMIT');
    deepStrictEqual(await entriesOf(id), [JSON.parse('{"__proto__": 1e300}'), 'last']);
    await until(() => deadLetters.length > 0);
    expect(deadLetters.splice(0)).to.deep.equal([
      `${'\x01'.repeat(1024)}/${'\x01'.repeat(512)} add: noActor`,
    ]);
  });

  it('become dead letters if their rows are invalid, and are delivered from the inbox of another shard', async () => {
    const { id } = await system.start('ledger', { id: 'rows', ...PATIENT });
    const own = `${schema}.shard_of('ledger', 'rows')`;
    await server().query(`
      SELECT ${schema}.send('ledger', 'rows', '{"type": "add", "value": 9007199254740993}');
      INSERT INTO ${schema}.inbox (shard, operation) VALUES (${own}, '\\xc1');
      INSERT INTO ${schema}.inbox (shard) VALUES (${own});
      INSERT INTO ${schema}.inbox (shard, kind, machine, actor, json_text)
      VALUES ((${own} + 1) % ${SHARDS}, 'send', 'ledger', 'rows', '{"type": "add", "value": "moved"}')`);
    await system.get('ledger', id).waitFor(({ context }) => context.entries.length > 0, PATIENT);
    expect(await entriesOf(id)).to.deep.equal(['moved']);
    await until(() => deadLetters.length >= 3);
    expect(deadLetters.splice(0)).to.deep.equal([
      'ledger/rows add: rejected',
      '/ synod.rejected: rejected',
      '/ synod.rejected: rejected',
    ]);
  });

  it('reject a pool, a wrapper of one, and a client without an open transaction', async () => {
    const ledger = await system.start('ledger', { id: 'pools', ...PATIENT });
    // With one connection, consecutive queries of the pool share a session.
    const pool = new pg.Pool({ connectionString: server().url, max: 1 });
    await using _ended = { [Symbol.asyncDispose]: () => pool.end() };
    await using client = await server().connect();
    const wrap = (target: SqlTransaction): SqlTransaction => ({
      query: async (text, values) => void (await target.query(text, values)),
    });
    const add = (value: string, transaction: SqlTransaction, idempotencyKey?: string) =>
      ledger.send({ type: 'add', value }, { transaction, idempotencyKey });
    async function expectRejected(transaction: SqlTransaction, problem: string): Promise<void> {
      for (const call of [
        () => system.start('ledger', { id: 'from a pool', transaction }),
        () => add('rejected', transaction),
        () => add('rejected', transaction, 'key'),
      ]) {
        const { code, message } = await rejectionOf(call());
        expect(code).to.equal('SYNOD_BAD_OPTION');
        expect(message).to.include(problem);
      }
    }
    await expectRejected(pool, 'transaction: received a pool');
    for (const transaction of [client, wrap(client), wrap(pool)])
      await expectRejected(transaction, 'has no open transaction');
    await Promise.all([client.query('BEGIN'), add('behind a BEGIN', client)]);
    await client.query('COMMIT; BEGIN');
    await Promise.all([add('not awaited', wrap(client)), client.query('ROLLBACK; BEGIN')]);
    await add('committed', wrap(client), 'key');
    await client.query('COMMIT');
    await expectRejected(client, 'has no open transaction');
    expect(await entriesOf('pools')).to.deep.equal(['behind a BEGIN', 'committed']);
    expect((await system.count({ idPrefix: 'from a pool' }, PATIENT)).total).to.equal(0);
  });

  it('need one statement in the open transaction of a `pg` client', async () => {
    await using client = await begin();
    let statements = 0;
    const transaction = {
      getTransactionStatus: () => client.getTransactionStatus(),
      query(text: string, values: unknown[]) {
        statements += 1;
        return client.query(text, values);
      },
    };
    await system.start('ledger', { id: 'one statement', transaction });
    expect(statements).to.equal(1);
  });

  for (const [name, call] of [
    ['machine', `send(NULL, 'a', '{"type": "add"}')`],
    ['machine', `start('', 'a')`],
    ['id', `start('ledger', NULL)`],
    ['id', `send('ledger', repeat('é', 257), '{"type": "add"}')`],
    ['event', `send('ledger', 'a', NULL)`],
    ['event', `send('ledger', 'a', '["type"]')`],
    ['event', `send('ledger', 'a', '{"type": 1}')`],
    ['event', `send('ledger', 'a', NULL, 'key')`],
    ['idempotency_key', `send('ledger', 'a', '{"type": "add"}', '')`],
  ] as const)
    it(`reject ${call}, and name the argument`, async () => {
      const { code, message } = await rejectionOf(server().query(`SELECT ${schema}.${call}`));
      expect([code, message.split(':')[0]]).to.deep.equal(['22023', name]);
    });

  it('reject JSON that would not fit into a record', async () => {
    const call = `SELECT ${schema}.start('ledger', 'a', to_jsonb(repeat('x', 5000000)))`;
    expect((await rejectionOf(server().query(call))).message).to.include('SYNOD_RECORD_TOO_LARGE');
  });

  it('reject a `transaction` that is no client, or in a system without PostgreSQL', async () => {
    await using inMemory = await createActorSystem<Machines>({ machines: MACHINES, threads: 1 });
    await using client = await server().connect();
    for (const [target, transaction, expected] of [
      [system, {} as SqlTransaction, 'SYNOD_BAD_OPTION'],
      [inMemory, client, 'SYNOD_UNSUPPORTED'],
    ] as const)
      for (const call of [
        () => target.start('ledger', { id: 'rejected', transaction }),
        () => target.get('ledger', 'rejected').send({ type: 'finish' }, { transaction }),
      ]) {
        const { code, message } = await rejectionOf(call());
        expect(code).to.equal(expected);
        expect(message).to.include('transaction');
      }
  });

  it("pass on the database's error if the transaction has already failed", async () => {
    await using transaction = await begin();
    await rejectionOf(transaction.query('SELECT 1 / 0'));
    expect(await codeOf(system.start('ledger', { id: 'aborted', transaction }))).to.equal('25P02');
  });

  it('place actors in the same shards in SQL as in JavaScript', async () => {
    // The code points of each length in UTF-8, without the null character and the surrogates.
    const ranges = [
      [1, 0x7f],
      [0x80, 0x7ff],
      [0x800, 0xd7ff],
      [0xe000, 0xffff],
      [0x10000, 0x10ffff],
    ] as const;
    const point = fc.oneof(...ranges.map(([min, max]) => fc.integer({ min, max })));
    const text = fc.array(point, { minLength: 1 }).map((points) => String.fromCodePoint(...points));
    const keys = fc.array(fc.tuple(text, text), { minLength: 1 });
    await using client = await server().connect();
    const property = fc.property(keys, async (drawn) => {
      const { rows } = await client.query(
        `SELECT ${schema}.shard_of(machine, id) FROM unnest($1::text[], $2::text[]) key (machine, id)`,
        [0, 1].map((part) => drawn.map((key) => key[part])),
      );
      expect(rows.map((row) => row.shard_of)).to.deep.equal(drawn.map((key) => placeAmong(key, SHARDS)));
    });
    await fc.assert(property, { numRuns: 30 });
  });

  it('are delivered once each while their owners crash', async () => {
    await using other = new Deployment(server());
    await (await other.open()).close();
    const ids = idsByShard('counter');
    await server().query(`SELECT ${other.schema}.start('counter', id) FROM unnest($1::text[]) id`, [ids]);
    const owner = await other.open({ onNodeEnded() {} });
    const add = `SELECT ${other.schema}.send('counter', id, '{"type": "add"}') FROM unnest($1::text[]) id, generate_series(1, 300)`;
    const count = async () => (await server().query(`SELECT FROM ${other.schema}.inbox`)).rowCount!;
    for (let round = 0; round < 2; round++) {
      await server().query(add, [ids]);
      await until(async () => (await count()) < 300 * SHARDS, { isPrompt: true });
      await owner.crash(0);
      await owner.restart(0);
    }
    await until(async () => (await count()) === 0);
    for (const id of ids)
      expect((await owner.get('counter', id).getSnapshot(PATIENT)).context.count).to.equal(600);
  });

  it('are withheld from a process whose lease has been removed, because its machines would look unknown', async () => {
    const own = server().newSchema();
    await server().query(schemaSql(own, 1));
    await server().query(`SELECT ${own}.start('ledger', 'early')`);
    const database = new SqlDatabase({
      schema: own,
      shards: 1,
      leaseMs: 60_000,
      client: { connectionString: server().url },
    });
    using _closing = { [Symbol.dispose]: () => database.close() };
    const kinds = async (): Promise<string[]> => {
      const request = {
        member: 'late',
        parcels: new Map(),
        inboxes: [{ shard: 0, countMax: 16, skipped: [], actors: [], needsPlace: false }],
      };
      const result = await new Promise((resolve) => database.exchange(request, resolve));
      return (result as Exchanged).inboxes.flatMap(({ rows }) => rows.map(({ kind }) => kind));
    };
    expect(await kinds()).to.deep.equal([]);

    const lease = { isJoining: true, isLeaving: false, leaseMs: 60_000, surrendered: [], claims: [] };
    const release = { id: 'first.18', machines: ['ledger'] };
    await new Promise((resolve) => database.renew({ member: 'late', release, ...lease }, resolve));
    expect(await kinds()).to.deep.equal(['start']);
  });

  it('are not committed by a shard if a crash has undone their transaction', async () => {
    const own = server().newSchema();
    await server().query(`${schemaSql(own, 1)} UPDATE ${own}.shards SET token = 'mine'`);
    const database = new SqlDatabase({
      schema: own,
      shards: 1,
      leaseMs: 60_000,
      client: { connectionString: server().url },
    });
    using _closing = { [Symbol.dispose]: () => database.close() };
    const commit = { shard: 0, token: 'mine', sequence: 0, abandoned: 0, records: new Map(), delivered: [1] };
    const fenced = () => new Promise((resolve) => database.commit([commit], resolve));
    expect(await fenced()).to.deep.equal([0]);

    await server().query(`SELECT ${own}.start('ledger', 'a')`);
    expect(await fenced()).to.deep.equal([]);
    expect(await fenced(), 'the repeated commit').to.deep.equal([]);
  });

  it('are deleted without a scan of the inbox, even if it was empty when it was analyzed', async () => {
    const own = server().newSchema();
    await server().query(`${schemaSql(own, 1)} UPDATE ${own}.shards SET token = 'mine'`);
    await server().query(`SELECT ${own}.start('ledger', 'a'); DELETE FROM ${own}.inbox`);
    await server().query(`VACUUM ANALYZE ${own}.inbox`);
    await server().query(`SELECT ${own}.start('ledger', 'a') FROM generate_series(1, 1000)`);
    const database = new SqlDatabase({
      schema: own,
      shards: 1,
      leaseMs: 60_000,
      client: { connectionString: server().url },
    });
    const commit = {
      shard: 0,
      token: 'mine',
      sequence: 0,
      abandoned: 0,
      records: new Map(),
      delivered: [998, 999],
    };
    expect(await new Promise((resolve) => database.commit([commit], resolve))).to.deep.equal([]);
    // The server publishes the statistics of a connection at the latest when it ends.
    database.close();
    await using client = await server().connect();
    const statistics = `SELECT n_tup_del, idx_tup_fetch FROM pg_stat_user_tables WHERE relid = '${own}.inbox'::regclass`;
    await until(async () => (await client.query(statistics)).rows[0].n_tup_del === '3');
    expect(Number((await client.query(statistics)).rows[0].idx_tup_fetch)).to.be.below(10);
  });
});
