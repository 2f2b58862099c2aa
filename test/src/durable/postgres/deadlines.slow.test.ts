import { expect } from 'chai';
import pg from 'pg';
import { connectActorSystem, createActorSystem, restoreBackup } from 'synod';
import { INBOX } from '../../../../src/durable/backends/postgres/sql/read-inboxes.ts';
import { codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';

type Machines = typeof import('./deadline-machines.ts');

const machines = moduleBeside('./deadline-machines', import.meta.url);

describe('a deadline on PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  let schema = '';
  beforeEach(() => {
    schema = server().newSchema();
  });

  const optionsOf = (name = schema) => ({
    machines,
    postgres: { connectionString: server().url, schema: name, shards: 1, ...STEADY_LEASE },
  });
  const note = (machine: string, id: string, text: string): string =>
    `SELECT ${schema}.send('${machine}', '${id}', '{"type": "note", "text": "${text}"}');`;
  const fill = (count: number): string =>
    `SELECT ${schema}.send('ledger', 'filler', '{"type": "ignored"}') FROM generate_series(1, ${count});`;

  it('is not reached by a function that a committed transaction or SQL has cancelled', async () => {
    await using system = await createActorSystem<Machines>(optionsOf());
    const [kept, committed, bySql] = await Promise.all(
      ['kept', 'committed', 'sql'].map((id) => system.start('offer', { id, input: 600_000, ...PATIENT })),
    );
    const transaction = new pg.Client(server().url);
    await transaction.connect();
    try {
      for (const [actor, end] of [
        [kept, 'ROLLBACK'],
        [committed, 'COMMIT'],
      ] as const) {
        await transaction.query('BEGIN');
        await actor!.cancel({ transaction });
        await transaction.query(end);
      }
    } finally {
      await transaction.end();
    }
    await server().query(`SELECT ${schema}.send('offer', 'sql', '{"type": "synod.cancel"}')`);
    for (const actor of [committed, bySql])
      expect(await codeOf(actor!.output(PATIENT))).to.equal('SYNOD_CANCELLED');
    expect((await kept!.getSnapshot(PATIENT)).value).to.equal('answer');
  });

  /** Leaves actors with deadlines, and commits events before those. Starts over if the host was too slow for that. */
  async function commitInTime(delayMs: number): Promise<void> {
    await using system = await createActorSystem<Machines>(optionsOf());
    await system.start('ledger', { id: 'filler', ...PATIENT });
    await system.start('relay', { id: 'r', ...PATIENT });
    const dueMs = Date.now() + delayMs;
    await (await system.start('chart', { id: 'c', input: dueMs, ...PATIENT })).getSnapshot(PATIENT);
    for (const id of ['early', 'late'])
      await (await system.start('offer', { id, input: delayMs, ...PATIENT })).waitFor(
        ({ value }) => value === 'answer',
        PATIENT,
      );
    const latestMs = Date.now() + delayMs;
    await system.close();
    await server().query(fill(3 * INBOX.countMax) + note('chart', 'c', 'early') + note('offer', 'early', ''));
    if (Date.now() < dueMs) return until(() => Date.now() > latestMs + 100);
    schema = server().newSchema();
    return commitInTime(2 * delayMs);
  }

  it('keeps its order with the rows of a large inbox, after a restart and after a restore', async () => {
    await commitInTime(2000);
    await server().query(note('chart', 'c', 'late') + note('offer', 'late', ''));
    const [file, restored] = [newPath(), server().newSchema()];
    await using client = await connectActorSystem<Machines>(optionsOf());
    await client.backUp(file, PATIENT);
    await restoreBackup({ file, postgres: optionsOf(restored).postgres });
    for (const name of [schema, restored]) {
      await using system = await createActorSystem<Machines>(optionsOf(name));
      const chart = system.get('chart', 'c');
      await system.get('relay', 'r').ask({ type: 'note' }, PATIENT);
      await chart.send({ type: 'note', text: 'direct' }, PATIENT);
      const { log } = (await chart.waitFor(({ context }) => context.log.length === 5, PATIENT)).context;
      expect(log.slice(0, 3)).to.deep.equal(['early', 'deadline', 'late']);
      expect(await system.get('offer', 'early').output(PATIENT)).to.equal('accepted');
      expect(await system.get('offer', 'late').output(PATIENT)).to.equal('expired');
    }
  });

  it('waits neither for an open transaction, nor for an inbox that never becomes empty', async () => {
    await using system = await createActorSystem<Machines>(optionsOf());
    await system.start('ledger', { id: 'filler', ...PATIENT });
    await using transaction = await server().connect();
    await server().query(`
      CREATE FUNCTION ${schema}.refill() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM ${schema}.send('ledger', 'filler', '{"type": "ignored"}'); RETURN NULL; END $$;
      CREATE TRIGGER refill AFTER DELETE ON ${schema}.inbox FOR EACH ROW EXECUTE FUNCTION ${schema}.refill();
      ${fill(2 * INBOX.countMax)}`);
    await transaction.query(`BEGIN; ${note('chart', 'c', 'open')}`);
    const chart = await system.start('chart', { id: 'c', input: Date.now(), ...PATIENT });
    await chart.waitFor(({ context }) => context.log.includes('deadline'), PATIENT);
  });
});
