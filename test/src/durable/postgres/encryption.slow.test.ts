import { existsSync, readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { expect } from 'chai';
import { createActorSystem, type EncryptionOptions, restoreBackup } from 'synod';
import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import { reencryptSchema } from '../../../../src/durable/backends/postgres/encryption/reencrypt.ts';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { inboxWriter } from '../../../../src/durable/backends/postgres/sql/transactions.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { ended, Workplace } from '../../cli/synod-process.ts';
import { temporaryPaths, untilBalanced } from '../harness.ts';
import { Deployment, idsByShard, MACHINES, type Machines, type System } from './deployment.ts';

const [k1, k2] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string];
const FIRST = { keys: { k1 }, current: 'k1' };
const SECOND = { keys: { k1, k2 }, current: 'k2' };
const SECRET = 'Quirina Zwackelmann';

describe('encryption on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  let deployment: Deployment;
  beforeEach(() => {
    deployment = new Deployment(server());
  });
  afterEach(() => deployment[Symbol.asyncDispose]());

  const using = (encryption: EncryptionOptions | undefined) => ({
    postgres: { ...deployment.postgres, encryption },
  });
  const sql = async (text: string, values?: unknown[]) =>
    (await server().query(text.replaceAll('synod.', `${deployment.schema}.`), values)).rows;
  const dump = async () =>
    (await server().run('pg_dump', '--schema', deployment.schema, server().url)).replaceAll(
      /^\\.*restrict.*$/gm,
      '',
    );
  const hasSecret = async () => (await dump()).includes(Buffer.from(SECRET).toString('hex'));
  const entriesOf = async (system: Pick<System, 'get'>, id: string) =>
    (await system.get('ledger', id).getSnapshot(PATIENT)).context.entries;
  const keyOf = (id: string) => Buffer.from(encodeKey(['actor', 'ledger', id]), 'latin1');

  async function add(system: System, id: string, value: unknown = SECRET): Promise<void> {
    await (await system.start('ledger', { id, ...PATIENT })).ask({ type: 'add', value }, PATIENT);
  }

  async function synod(encryption: unknown, ...words: string[]) {
    using workplace = new Workplace();
    const source = words.includes('--data')
      ? []
      : ['--postgres', server().url, '--schema', deployment.schema];
    const text = typeof encryption === 'string' ? encryption : JSON.stringify(encryption);
    return await workplace.run([...words, ...source], '', { SYNOD_ENCRYPTION: text });
  }

  it('is turned on and rotated in two rolling deploys each, under load, and loses nothing', async () => {
    const ids = idsByShard('ledger');
    const systems = [await deployment.open(), await deployment.open()];
    await Promise.all([...ids, 'idle'].map((id) => add(systems[0]!, id)));
    let count = 0;
    /** Sends to every shard while `work` runs, directly and in transactions. */
    async function underLoad<Result>(system: System, work: Promise<Result>): Promise<Result> {
      let isDone = false;
      const done = work.finally(() => (isDone = true));
      done.catch(() => {});
      await using transaction = await server().connect();
      for (; !isDone; count += 2) {
        await Promise.all(ids.map((id) => add(system, id, count)));
        for (const id of ids)
          await inTransaction(transaction, () =>
            system.get('ledger', id).send({ type: 'add', value: count + 1 }, { transaction }),
          );
      }
      return await done;
    }
    async function deploy(encryption: EncryptionOptions): Promise<void> {
      for (const index of [0, 1]) {
        const replaced = systems[index]!.close().then(() => deployment.open(using(encryption)));
        systems[index] = await underLoad(systems[1 - index]!, replaced);
      }
    }
    const reencrypt = (encryption: EncryptionOptions) =>
      underLoad(systems[0]!, synod(encryption, 'postgres', 'reencrypt'));

    await deploy({ keys: { k1 } });
    expect((await reencrypt(FIRST)).stderr).to.contain(`"k1" is not current in the process ${process.pid}`);
    await deploy(FIRST);
    expect(await hasSecret()).to.equal(true);
    expect((await reencrypt(FIRST)).stdout).to.match(
      /^All data in the schema \w+ is encrypted with the key k1 /,
    );
    expect(await hasSecret()).to.equal(false);
    await deploy({ keys: { k1, k2 }, current: 'k1' });
    await deploy(SECOND);
    expect(await codeOf(deployment.connect(using({ keys: { k2 }, current: 'k2' })))).to.equal(
      'SYNOD_ENCRYPTION_KEY',
    );
    expect((await reencrypt(SECOND)).stdout).to.contain('The key k1 is no longer needed');
    await deploy({ keys: { k2 }, current: 'k2' });

    await until(async () => (await sql('SELECT FROM synod.inbox')).length === 0);
    for (const id of ids)
      expect((await entriesOf(systems[0]!, id)).slice(1).sort((a, b) => Number(a) - Number(b))).to.deep.equal(
        [...Array(count).keys()],
      );
    expect(await entriesOf(systems[0]!, 'idle')).to.deep.equal([SECRET]);
    expect(deployment.warningCodes).to.deep.equal([]);
  });

  it('stops a start with a missing or wrong key, names it without showing it, and changes nothing', async () => {
    const system = await deployment.open(using(FIRST));
    await add(system, 'a');
    await system.close();
    const before = await dump();
    const cases = [
      [undefined, '"k1", which is missing. Add it to `encryption.keys`, or to SYNOD_ENCRYPTION'],
      [{ keys: { k2 }, current: 'k2' }, '"k1", which is missing'],
      [{ keys: { k1: k2 }, current: 'k1' }, 'the key "k1" differs'],
      [{ keys: { k1 } }, 'Set `encryption.current`'],
    ] as const;
    for (const [encryption, text] of cases) {
      const postgres = { ...using(encryption).postgres, actorTable: true };
      for (const error of [
        await rejectionOf(deployment.open({ postgres })),
        await rejectionOf(deployment.connect({ postgres })),
      ]) {
        expect(error)
          .to.include({ code: 'SYNOD_ENCRYPTION_KEY' })
          .and.have.property('message')
          .that.contains(text);
        expect(inspect(error, { showHidden: true, depth: 9 }))
          .not.to.contain(k1)
          .and.not.to.contain(k2);
      }
    }
    expect(await dump()).to.equal(before);
    const { stderr } = await synod(`{"keys":{"k1":${k1}}}`, 'actors', 'list');
    expect(stderr).to.contain('$SYNOD_ENCRYPTION: expected JSON').and.not.to.contain(k1.slice(0, 8));
  });

  it('rejects a current key that a running client lacks, or has with other bytes', async () => {
    await deployment.open(using({ keys: { k1 } }));
    for (const encryption of [undefined, { keys: { k1: k2 } }]) {
      await using _client = await deployment.connect(using(encryption));
      const { message } = await rejectionOf(deployment.open(using(FIRST)));
      expect(message).to.contain(`"k1" cannot be current yet, because the process ${process.pid}`);
    }
    expect(await sql('SELECT FROM synod.keys')).to.deep.equal([]);
  });

  for (const [what, encryption, text] of [
    ['with a retired key', FIRST, 'the key "k1" has been retired'],
    ['in plain text', undefined, 'accepts only encrypted data'],
  ] as const)
    it(`rejects what a process that has lost its lease writes in a transaction ${what}`, async () => {
      const system = await deployment.open(using(encryption));
      await add(system, 'a');
      // The process cannot renew its lease, and does not notice that it has ended.
      await using stall = await server().connect();
      await stall.query(`ALTER PROCEDURE ${deployment.schema}.renew RENAME TO stalled`);
      await until(() => deployment.warningCodes.includes('SYNOD_POSTGRES_SCHEMA'));
      await sql('DELETE FROM synod.members');
      expect((await synod(SECOND, 'postgres', 'reencrypt')).status).to.equal(0);
      expect(await sql('SELECT FROM synod.shards WHERE token IS NOT NULL')).to.deep.equal([]);
      const [actor, options] = [system.get('ledger', 'a'), { transaction: stall }];
      for (const write of [() => actor.send({ type: 'add', value: 1 }, options), () => actor.erase(options)])
        expect(await rejectionOf(inTransaction(stall, write)))
          .to.include({ code: 'SYNOD_ENCRYPTION_KEY' })
          .and.have.property('message')
          .that.contains(text);
      expect(await sql('SELECT FROM synod.inbox')).to.deep.equal([]);
      await stall.query(`ALTER PROCEDURE ${deployment.schema}.stalled RENAME TO renew`);
      const outdated = using({ ...SECOND, current: encryption?.current });
      expect((await rejectionOf(deployment.open(outdated))).message).to.contain(text);
    });

  it('names the actor in the dead letter of a plain operation from an earlier release', async () => {
    const system = await deployment.open({ ...using(FIRST), onDeadLetter() {} });
    await using transaction = await server().connect();
    await inTransaction(transaction, () =>
      inboxWriter(deployment.schema)(transaction, [{ kind: 'stop', machine: 'ledger', id: 'a' }]),
    );
    await until(async () => (await sql('SELECT FROM synod.inbox')).length === 0);
    const letters: string[] = [];
    for await (const { machine, id } of system.deadLetters()) letters.push(`${machine}/${id}`);
    expect(letters).to.deep.equal(['ledger/a']);
  });

  it('lets no client turn it on', async () => {
    await (await deployment.open()).close();
    const { message } = await rejectionOf(deployment.connect(using(FIRST)));
    expect(message).to.contain('the key "k1" is not in use yet');
    expect(await sql('SELECT FROM synod.keys')).to.deep.equal([]);
  });

  it('lets a client write with an active key until a process that runs actors has added its current key', async () => {
    await (await deployment.open(using(FIRST))).close();
    const client = await deployment.connect(using(SECOND));
    await using transaction = await server().connect();
    await inTransaction(transaction, () => client.start('ledger', { id: 'a', transaction }));
    const first = await deployment.open(using(FIRST));
    await until(async () => (await sql('SELECT FROM synod.inbox')).length === 0);
    expect(await entriesOf(client, 'a')).to.deep.equal([]);
    await first.close();
    await deployment.open(using(SECOND));
    await add(client, 'a', 1);
    expect((await synod(SECOND, 'postgres', 'reencrypt')).status).to.equal(0);
    await inTransaction(transaction, () =>
      client.get('ledger', 'a').send({ type: 'add', value: 2 }, { transaction }),
    );
    await client.get('ledger', 'a').waitFor(({ context }) => context.entries.includes(2), PATIENT);
  });

  const DAMAGES: Record<string, (plain: Buffer, other: Buffer, own: Buffer) => Buffer> = {
    altered: (_plain, _other, own) => own.fill(own.at(-20)! ^ 1, own.length - 20, own.length - 19),
    'swapped with another': (_plain, other) => other,
    'replaced by a plain one': (plain) => plain,
  };
  it('warns and fails /health while a damaged record keeps stopping a shard', async () => {
    const [id] = idsByShard('ledger') as [string];
    const first = await deployment.open(using(FIRST));
    await add(first, id);
    await first.close();
    const flipBit = () =>
      sql('UPDATE synod.records SET value = set_byte(value, 40, get_byte(value, 40) # 1) WHERE key = $1', [
        keyOf(id),
      ]);
    await flipBit();
    const system = await deployment.open({ ...using(FIRST), listenMetrics: 0 });
    const health = async () => (await fetch(`http://${system.metricsAddress}/health`)).text();
    const entries = entriesOf(system, id);
    await until(async () => (await health()).includes('shard 0 keeps failing to start'));
    await until(() => deployment.warningCodes.includes('SYNOD_SHARD_DOWN'));
    await flipBit();
    expect(await entries).to.deep.equal([SECRET]);
    await until(async () => JSON.parse(await health()).health);
  });

  for (const [damage, replace] of Object.entries(DAMAGES))
    it(`detects a record that was ${damage}, keeps it, and serves the other shards`, async () => {
      const [id, other] = idsByShard('ledger') as [string, string];
      const stored = async (of: string) =>
        (await sql('SELECT value FROM synod.records WHERE key = $1', [keyOf(of)]))[0]!.value;
      const plainSystem = await deployment.open();
      await Promise.all([add(plainSystem, id), add(plainSystem, other)]);
      await plainSystem.close();
      const plain = await stored(id);
      expect((await synod(FIRST, 'postgres', 'reencrypt')).status).to.equal(0);
      const damaged = replace(plain, await stored(other), await stored(id));
      await sql('UPDATE synod.records SET value = $2 WHERE key = $1', [keyOf(id), damaged]);
      const system = await deployment.open(using(FIRST));
      void entriesOf(system, id).catch(() => {});
      await until(() => deployment.warningCodes.includes('SYNOD_SHARD_FAILED'));
      expect(deployment.warnings[0]!.message).to.contain(`the record ["actor","ledger","${id}"] of shard 0`);
      const { message } = await rejectionOf(system.get('ledger', id).getSnapshot({ timeoutMs: 3000 }));
      expect(message).to.contain(`the record ["actor","ledger","${id}"]`);
      expect(await entriesOf(system, other)).to.deep.equal([SECRET]);
      expect(await codeOf(system.backUp(newPath(), PATIENT))).to.equal('SYNOD_DECRYPTION_FAILED');
      await system.close();
      expect((await synod({ keys: { k1, k2 }, current: 'k2' }, 'postgres', 'reencrypt')).status).not.to.equal(
        0,
      );
      expect(await stored(id)).to.deep.equal(damaged);
    });

  it('accepts rows from the SQL functions, and turns a plain or altered operation into a dead letter', async () => {
    const problems: unknown[] = [];
    const onDeadLetter = (_: unknown, event: object) => void problems.push(Object(event).problem);
    const system = await deployment.open({ ...using(FIRST), onDeadLetter });
    await untilBalanced(system, 1);
    await system.start('ledger', { id: 'a', ...PATIENT });
    await using transaction = await server().connect();
    await transaction.query('BEGIN');
    await system.get('ledger', 'a').send({ type: 'add', value: 'altered' }, { transaction });
    await transaction.query(
      `UPDATE synod.inbox SET operation = operation || '\\x00'::bytea;
      INSERT INTO synod.inbox (shard, operation) SELECT shard, '\\x90' FROM synod.inbox;
      SELECT synod.send('ledger', 'a', '{"type": "add", "value": "${SECRET}"}'); COMMIT`.replaceAll(
        'synod.',
        `${deployment.schema}.`,
      ),
    );
    await system.get('ledger', 'a').waitFor(({ context }) => context.entries.length > 0, PATIENT);
    await until(() => problems.length === 2);
    expect(problems.join()).to.match(/the row cannot be decrypted.*the row is not encrypted/);
    expect(await entriesOf(system, 'a')).to.deep.equal([SECRET]);
    expect(await dump()).not.to.contain(SECRET);
    expect(await hasSecret()).to.equal(false);
  });

  it('re-encrypts the operations of a transaction that is still open when the command starts', async () => {
    const system = await deployment.open(using(FIRST));
    await add(system, 'a', 1);
    await using transaction = await server().connect();
    await transaction.query('BEGIN');
    await system.get('ledger', 'a').send({ type: 'add', value: 2 }, { transaction });
    await system.close();
    const command = synod({ keys: { k1, k2 }, current: 'k2' }, 'postgres', 'reencrypt');
    await until(
      async () =>
        (await sql(`SELECT FROM pg_stat_activity WHERE query LIKE 'SELECT virtualtransaction%'`)).length > 0,
    );
    await transaction.query('COMMIT');
    expect((await command).status).to.equal(0);
    const next = await deployment.open(using({ keys: { k2 }, current: 'k2' }));
    await next.get('ledger', 'a').waitFor(({ context }) => context.entries.includes(2), PATIENT);
  });

  it('waits for a transaction whose snapshot is older than the retirement of a key', async () => {
    await (await deployment.open(using(FIRST))).close();
    await using transaction = await server().connect();
    await transaction.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
    const { pid } = (await transaction.query('SELECT pg_backend_pid() AS pid')).rows[0];
    using workplace = new Workplace();
    const words = ['postgres', 'reencrypt', '--postgres', server().url, '--schema', deployment.schema];
    const child = workplace.start(words, '', { SYNOD_ENCRYPTION: JSON.stringify(SECOND) });
    const command = ended(child);
    let stderr = '';
    child.stderr!.on('data', (text) => (stderr += text));
    const waiting = new RegExp(`waiting for open transactions .*backend pid .*${pid}`);
    await until(() => waiting.test(stderr) || child.stderr!.readableEnded);
    expect(stderr).to.match(waiting);
    expect(await sql(`SELECT FROM synod.keys WHERE state = 'retiring'`)).to.have.length(1);
    await transaction.query('COMMIT');
    expect((await command).status).to.equal(0);
  });

  it("re-encrypts although a write takes longer than the role's statement_timeout", async () => {
    const system = await deployment.open();
    await add(system, 'a');
    await system.close();
    await sql(`CREATE FUNCTION synod.slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1.2); RETURN NEW; END';
      CREATE TRIGGER slow BEFORE UPDATE ON synod.records FOR EACH ROW
      WHEN (NEW.key = '\\x${keyOf('a').toString('hex')}') EXECUTE FUNCTION synod.slow()`);
    const settings = postgresSettings({ ...using(FIRST).postgres, options: '-c statement_timeout=1s' });
    await reencryptSchema(settings, () => {});
    expect(await hasSecret()).to.equal(false);
  });

  it('keeps a backup encrypted, and restores it only with its key, to a schema or a folder', async () => {
    const [file, dataDir] = [newPath(), newPath()];
    await add(await deployment.open(using(FIRST)), 'a');
    expect((await synod('', 'backup', file)).stderr).to.contain('"k1", which is missing');
    expect((await synod({ keys: { k1 } }, 'backup', file)).status).to.equal(0);
    expect(readFileSync(file, 'latin1'))
      .to.match(/^synod backup 18/)
      .and.not.to.contain(SECRET);
    await deployment[Symbol.asyncDispose]();
    deployment = new Deployment(server());
    for (const [encryption, text] of [
      [undefined, 'needs the key "k1"'],
      [{ keys: { k1: k2 } }, 'the key "k1" is wrong'],
    ] as const) {
      expect((await rejectionOf(restoreBackup({ file, ...using(encryption) }))).message).to.contain(text);
      expect((await rejectionOf(restoreBackup({ file, dataDir, encryption }))).message).to.contain(text);
    }
    expect(existsSync(dataDir)).to.equal(false);
    await restoreBackup({ file, ...using({ keys: { k1, k2 }, current: 'k2' }) });
    expect(await hasSecret()).to.equal(false);
    expect(await entriesOf(await deployment.open(using({ keys: { k2 }, current: 'k2' })), 'a')).to.deep.equal(
      [SECRET],
    );
    expect((await synod(FIRST, 'restore', file, '--data', dataDir, '--threads', '1')).status).to.equal(0);
    await using local = await createActorSystem<Machines>({ machines: MACHINES, dataDir });
    expect(await entriesOf(local, 'a')).to.deep.equal([SECRET]);
  });
});
