import { expect } from 'chai';
import { connectActorSystem, createActorSystem } from 'synod';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE } from '../harness.ts';

type Machines = typeof import('./payment-machines.ts');
const machines = moduleBeside('./payment-machines', import.meta.url);

describe('an id that is reused with another input in the inbox', () => {
  const server = usePostgres();

  it('becomes a dead letter, and its reference has no output', async () => {
    const postgres = { connectionString: server().url, shards: 1, ...STEADY_LEASE };
    await (await createActorSystem({ machines, postgres })).close();
    const letters: string[] = [];
    await using client = await connectActorSystem<Machines>({ machines, postgres, onDeadLetter() {} });
    await using transaction = await server().connect();
    const ways = {
      enqueue: async (id: string, name: string) =>
        (await client.enqueue('pay', [{ id, input: { name } }]))[0]!,
      transaction: (id: string, name: string) => client.start('pay', { id, input: { name }, transaction }),
      async sql(id: string, name: string) {
        await transaction.query("SELECT synod.start('pay', $1, $2)", [id, { name }]);
        return undefined;
      },
    };
    const references = [];
    await transaction.query('BEGIN');
    for (const [id, start] of Object.entries(ways))
      references.push([await start(id, 'ann'), await start(id, 'ann'), await start(id, 'ben')]);
    await ways.sql('enqueue', 'ann');
    await transaction.query('COMMIT');

    await using worker = await createActorSystem<Machines>({ machines, postgres, onDeadLetter() {} });
    await until(async () => (await server().query('SELECT FROM synod.inbox')).rowCount === 0);
    for (const [, again, ben] of references.slice(0, 2)) {
      expect(await again!.output(PATIENT)).to.equal('paid ann');
      expect((await rejectionOf(ben!.output(PATIENT))).code).to.equal('SYNOD_IDEMPOTENCY_CONFLICT');
    }
    for await (const { id, event, reason } of worker.deadLetters({}, PATIENT))
      letters.push(`${id} ${reason} ${JSON.stringify(event)}`);
    expect(letters).to.have.members(
      Object.keys(ways).map((id) => `${id} conflict {"type":"synod.start","input":{"name":"ben"}}`),
    );

    await transaction.query('BEGIN');
    await client.get('pay', 'sql').delete({ transaction });
    const replaced = await ways.transaction('sql', 'ben');
    await transaction.query('COMMIT');
    expect(await replaced.output(PATIENT)).to.equal('paid ben');
  });
});
