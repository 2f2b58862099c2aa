import { join } from 'node:path';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, restoreBackup } from 'synod';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { backUpSchema } from '../../../../src/durable/backends/postgres/stored/back-up.ts';
import { temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { STEADY_LEASE } from '../harness.ts';
import { all } from '../operating/systems.ts';

type Machines = typeof import('./machines.ts');
const machines = moduleBeside('./machines', import.meta.url);
const QUIET = { onActorFailed() {}, onDeadLetter() {} };

describe('schemas on PostgreSQL', () => {
  const server = usePostgres();

  function newSchema() {
    const schema = server().newSchema();
    const options = {
      machines,
      postgres: { connectionString: server().url, schema, shards: 2, ...STEADY_LEASE },
    };
    const run = (...calls: string[]) =>
      server().query(calls.map((call) => `SELECT ${schema}.${call};`).join(''));
    const delivered = () =>
      until(async () => (await server().query(`SELECT FROM ${schema}.inbox`)).rowCount === 0);
    return { options, run, delivered };
  }
  const start = (input: object) => `start('order', 'o', '${JSON.stringify(input)}')`;
  const send = (event: object, key = 'NULL') => `send('order', 'o', '${JSON.stringify(event)}', ${key})`;

  it('parse rows from SQL once and in order, and make dead letters that consume no key or id', async () => {
    const { options, run, delivered } = newSchema();
    await using system = await createActorSystem<Machines>(options);
    // More than one page of the inbox.
    const cards = Array.from({ length: 300 }, (_, number) => String(number));
    const stamp = send({ type: 'stamp', at: 5 }, "'k'");
    await run(
      start({ item: 1 }),
      start({ item: ' book ' }),
      send({ type: 'pay', card: 1 }, "'k'"),
      send({ type: 'unlisted' }),
      send({ type: 'slow' }),
      stamp,
      stamp,
      ...cards.map((card) => send({ type: 'pay', card })),
    );
    await delivered();
    const actor = system.get('order', 'o');
    await actor.send({ type: 'stamp', at: 5 }, { idempotencyKey: 'k' });
    const { input, events } = (await actor.getSnapshot(PATIENT)).context;
    expect(input).to.deep.equal({ item: 'book' });
    expect(events[0]).to.deep.include({ at: new Date(5) });
    expect(events.slice(1)).to.deep.equal(cards.map((card) => ({ type: 'pay', card: `#${card}` })));
    const letters = await all(system.deadLetters());
    expect(letters.map(({ event, reason }) => `${event.type} ${reason}`)).to.deep.equal(
      ['synod.start', 'pay', 'unlisted', 'slow'].map((type) => `${type} rejected`),
    );
    expect(letters[1]!.event.problem).to.include('event.card');
  });

  it('reject a call in a transaction of a connected process, and parse a good one once', async () => {
    const { options, delivered } = newSchema();
    await using _owner = await createActorSystem<Machines>(options);
    await using system = await connectActorSystem<Machines>(options);
    const transaction = await server().connect();
    await transaction.query('BEGIN');
    expect(await codeOf(system.start('order', { id: 'o', input: {}, transaction }))).to.equal(
      'SYNOD_INVALID_DATA',
    );
    const actor = await system.start('order', { id: 'o', input: { item: 'book' }, transaction });
    expect(await codeOf(actor.send({ type: 'pay' }, { transaction }))).to.equal('SYNOD_INVALID_DATA');
    await actor.send({ type: 'pay', card: '1' }, { transaction });
    await transaction.query('COMMIT');
    await delivered();
    expect((await actor.getSnapshot(PATIENT)).context.events).to.deep.equal([{ type: 'pay', card: '#1' }]);
  });

  it('check the rows that a backup finds in the inbox', async () => {
    const { options, run } = newSchema();
    await (await createActorSystem<Machines>(options)).close();
    await run(start({ item: 'book' }), send({ type: 'pay' }), send({ type: 'pay', card: '1' }));
    await using folder = await temporaryFolder();
    const [file, dataDir] = [join(folder.path, 'backup'), join(folder.path, 'data')];
    await using system = await connectActorSystem<Machines>(options);
    await system.backUp(file);
    await restoreBackup({ file, dataDir });
    await using restored = await createActorSystem<Machines>({ machines, dataDir });
    const { context } = await restored.get('order', 'o').getSnapshot(PATIENT);
    expect(context.events).to.deep.equal([{ type: 'pay', card: '#1' }]);
  });

  it('check the rows of a backup that was made without them, after the restore', async () => {
    const { options, run } = newSchema();
    await (await createActorSystem<Machines>(options)).close();
    await run(
      start({ item: ' book ' }),
      send({ type: 'pay' }),
      send({ type: 'pay', card: 1 }, "'bad'"),
      send({ type: 'pay', card: '1' }),
      send({ type: 'pay', card: '2' }, "'good'"),
      `start('order', 'bad', '{"item": 1}')`,
    );
    await using folder = await temporaryFolder();
    const [file, dataDir] = [join(folder.path, 'backup'), join(folder.path, 'data')];
    await backUpSchema(postgresSettings(options.postgres), file, {});
    await restoreBackup({ file, dataDir });
    await using restored = await createActorSystem<Machines>({ machines, dataDir, ...QUIET });
    expect((await restored.get('order', 'o').getSnapshot(PATIENT)).context).to.deep.equal({
      input: { item: 'book' },
      events: ['#1', '#2'].map((card) => ({ type: 'pay', card })),
    });
    const letters = await all(restored.deadLetters());
    expect(letters.map(({ reason }) => reason)).to.deep.equal(['rejected', 'rejected']);
    expect((await restored.get('order', 'bad').describe(PATIENT)).error).to.include({
      code: 'SYNOD_INVALID_DATA',
    });
  });

  it('check the events that the command line sends', async () => {
    const { options } = newSchema();
    await using system = await createActorSystem<Machines>({ ...options, ...QUIET });
    const actor = await system.start('order', { id: 'o', input: { item: 'book' }, ...PATIENT });
    using workplace = new Workplace();
    const synod = (...words: string[]) =>
      workplace.run([...words, '--postgres', server().url, '--schema', options.postgres.schema]);
    const sendEvent = (card: unknown, ...flags: string[]) =>
      synod('actors', 'send', 'order', 'o', JSON.stringify({ type: 'pay', card }), ...flags);
    for (const flags of [[], ['--idempotency-key', 'k']]) {
      const { status, stderr } = await sendEvent(1, ...flags);
      expect(status).to.not.equal(0);
      expect(stderr).to.include('the schemas reject event.card').and.not.include('has failed');
    }
    await sendEvent('1');
    expect((await actor.getSnapshot(PATIENT)).context.events).to.deep.equal([{ type: 'pay', card: '#1' }]);
  });
});
