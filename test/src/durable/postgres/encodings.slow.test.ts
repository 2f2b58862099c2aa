import { expect } from 'chai';
import { connectActorSystem, createActorSystem, restoreBackup } from 'synod';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';
import { MACHINES, type Machines } from './deployment.ts';

/** For each encoding, a byte that the server cannot convert to UTF-8, and its escaped form. */
const BYTES = { SQL_ASCII: ['e9', '\\351'], WIN1252: ['81', '\\201'] } as const;

describe('an inbox row that PostgreSQL cannot convert to UTF-8', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  for (const [encoding, [hex, escaped]] of Object.entries(BYTES))
    it(`becomes a dead letter under ${encoding}, also in a backup, and blocks no other row`, async () => {
      const database = encoding.toLowerCase();
      await server().query(
        `CREATE DATABASE ${database} ENCODING '${encoding}' LOCALE 'C' TEMPLATE template0`,
      );
      const connectionString = server().url.replace(/postgres$/, database);
      const optionsOf = (schema: string) => ({
        machines: MACHINES,
        postgres: { connectionString, schema, ...STEADY_LEASE },
      });
      const bad = `convert_from('\\x${hex}', '${encoding}')`;
      await using application = await server().connect(connectionString);
      await application.query(`${schemaSql('synod', 2)}
        SELECT synod.start('ledger', 'é');
        SELECT synod.send('ledger', 'é', jsonb_build_object('type', 'add', 'value', ${bad}));
        INSERT INTO synod.inbox (shard, kind, machine, actor, json_text) VALUES
          (0, ${bad}, 'ledger', 'kind', '{}'), (0, 'send', ${bad}, 'machine', '{}'), (1, 'start', 'ledger', ${bad}, NULL);
        SELECT synod.send('ledger', 'é', '{"type": "add", "value": "é"}')`);
      const file = newPath();
      await using client = await connectActorSystem<Machines>(optionsOf('synod'));
      await client.backUp(file, PATIENT);
      await client.close();
      await restoreBackup({ file, postgres: optionsOf('restored').postgres });

      for (const schema of ['synod', 'restored']) {
        const letters = new Map<string, object>();
        const warnings: Error[] = [];
        await using system = await createActorSystem<Machines>({
          ...optionsOf(schema),
          onDeadLetter: ({ machine, id }, event) => void letters.set(`${machine}/${id}`, event),
          onWarning: (warning) => void warnings.push(warning),
        });
        const { context } = await system
          .get('ledger', 'é')
          .waitFor(({ context }) => context.entries.length > 0, PATIENT);
        expect(context.entries).to.deep.equal(['é']);
        await until(() => letters.size === 4);
        expect(letters).to.have.keys('ledger/é', 'ledger/kind', `${escaped}/machine`, `ledger/${escaped}`);
        expect(letters.get('ledger/é')).to.have.property('json', `{"type": "add", "value": "${escaped}"}`);
        expect(letters.get('ledger/é')).to.have.property('problem').that.includes('cannot convert to UTF-8');
        expect(warnings).to.deep.equal([]);
      }
    });
});
