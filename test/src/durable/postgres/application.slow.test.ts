import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem } from 'synod';
import { defaultApplicationOf } from '../../../../src/durable/backends/postgres/application-name.ts';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { openSchema } from '../../../../src/durable/backends/postgres/sql/open-schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';

const machines = moduleBeside('./payment-machines', import.meta.url);

describe('the application of a schema', () => {
  const server = usePostgres({ default_transaction_isolation: 'serializable' });
  const newTarget = () => ({ connectionString: server().url, schema: server().newSchema(), shards: 1 });

  it('is the first that runs actors on an existing schema, and excludes the workers of others', async () => {
    const postgres = newTarget();
    await openSchema(postgresSettings(postgres), true);
    await (await createActorSystem({ machines, postgres: { ...postgres, application: 'shop' } })).close();
    const { code, message } = await rejectionOf(createActorSystem({ machines, postgres }));
    expect(code).to.equal('SYNOD_POSTGRES_SCHEMA');
    expect(message).to.include("belongs to the application 'shop', but this process is 'synod'");
    await (await connectActorSystem({ machines, postgres })).close();
  });

  it('is one of those that open a new schema together', async () => {
    const settings = postgresSettings(newTarget());
    const names = ['shop', 'blog', 'shop', 'blog'];
    const results = await Promise.allSettled(
      names.map((application) => openSchema(settings, true, { application })),
    );
    const admitted = names.filter((_, index) => results[index]!.status === 'fulfilled');
    expect(admitted.join()).to.be.oneOf(['shop,shop', 'blog,blog']);
  });

  it('does not expire the actors of a machine that it does not export', async () => {
    const postgres = newTarget();
    {
      await using shop = await createActorSystem<typeof import('./payment-machines.ts')>({
        machines,
        postgres,
      });
      await (await shop.start('pay', { id: 'old', input: { name: 'ann' }, ...PATIENT })).output(PATIENT);
    }
    await using blog = await createActorSystem({
      machines: moduleBeside('./post-machines', import.meta.url),
      postgres,
      retention: { doneMs: 1 },
      onWarning() {},
    });
    await blog.start('post', { id: 'new', input: undefined, ...PATIENT });
    await until(async () => (await blog.count({ machine: 'post' })).total === 0);
    expect((await blog.count()).total).to.equal(1);
  });

  it("is not confused with pg's option `application_name`", () => {
    const { client } = postgresSettings({ ...newTarget(), application: 'shop', application_name: 'worker' });
    expect(client).to.deep.equal({ connectionString: server().url, application_name: 'worker' });
  });

  it('is named after the package of the machines, or else of the working directory', () => {
    using temporary = mkdtempDisposableSync(join(tmpdir(), 'synod-'));
    const folder = temporary.path;
    const url = pathToFileURL(join(folder, 'dist', 'machines.js')).href;
    mkdirSync(join(folder, 'dist'));
    writeFileSync(join(folder, 'dist', 'package.json'), '{ "type": "module" }');
    expect(defaultApplicationOf(url)).to.equal('synod');
    writeFileSync(join(folder, 'package.json'), '{ "name": "@shop/machines" }');
    expect(defaultApplicationOf(url)).to.equal('@shop/machines');
  });
});
