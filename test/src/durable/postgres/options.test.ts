import { inspect } from 'node:util';
import { expect } from 'chai';
import pg from 'pg';
import { connectActorSystem, createActorSystem } from 'synod';
import { createTestSystem } from 'synod/testing';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { postgresSettings, withVisibleKey } from '../../../../src/durable/backends/postgres/options.ts';
import { releaseOf } from '../../../../src/durable/backends/postgres/release.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';

const machines = moduleBeside('../machines', import.meta.url);
const SECRET = 'hunter2';
const connectionString = `postgres://app:${SECRET}@127.0.0.1:1/shop`;

describe('the postgres option', () => {
  const invalid: readonly (readonly [title: string, postgres: unknown, message: string])[] = [
    ['undefined', undefined, 'Is its environment variable set?'],
    ['an empty string', '', 'Is its environment variable set?'],
    ['an empty object', {}, 'postgres: expected a URL'],
    [
      'an undefined connection string',
      { connectionString: undefined },
      'postgres.connectionString: expected',
    ],
    ['keywords instead of a URL', `host=db password=${SECRET}`, 'postgres: expected a URL'],
    ['a password with a slash', `postgres://app:12/${SECRET}@db/shop`, 'encodeURIComponent'],
    ['a malformed URL', `postgres://app:${SECRET}@db:port/shop`, 'postgres: Invalid URL'],
    ['a pool', Object.assign(new (class Pool {})(), { password: SECRET }), 'a plain object'],
    ['a URL under another name', { url: connectionString }, 'did you mean connectionString?'],
    ['a misspelled schema', { connectionString, shema: 'shop' }, 'did you mean schema?'],
    ['a schema with a quote', { connectionString, schema: 'a"b' }, 'postgres.schema: expected'],
    ['no shards', { connectionString, shards: 0 }, 'postgres.shards: expected'],
    ['a function that cannot reach the thread', { connectionString, stream: () => SECRET }, 'plain data'],
  ];
  for (const [title, postgres, message] of invalid)
    it(`rejects ${title}, without showing the password`, async () => {
      for (const open of [createActorSystem, connectActorSystem] as ((
        options: never,
      ) => Promise<unknown>)[]) {
        const error = await rejectionOf(open({ machines, postgres } as never));
        expect(error.code).to.equal('SYNOD_BAD_OPTION');
        expect(inspect(error)).to.include(message).and.not.include(SECRET);
      }
    });

  for (const other of [{ dataDir: 'data' }, { replicate: { protocol: 'raft', nodes: 3 } }])
    it(`cannot be combined with ${Object.keys(other)}`, async () => {
      const error = await rejectionOf(
        createActorSystem({ machines, postgres: connectionString, ...other } as never),
      );
      expect(error.message).to.include('because `postgres` is set');
    });

  it('keeps the password and the private key that pg has hidden', () => {
    const { options } = new pg.Pool({ password: SECRET, ssl: { key: Buffer.from('key') } });
    const { client } = postgresSettings(options);
    const expected = { password: SECRET, ssl: { key: new Uint8Array(Buffer.from('key')) } };
    expect(structuredClone(client)).to.deep.include(expected);
    new pg.Client(client as pg.ClientConfig);
    expect(structuredClone(withVisibleKey(client))).to.deep.include(expected);
  });

  it('is required for calls in a transaction', async () => {
    await using system = await createTestSystem({ machines: { idle: createMachine({}) } });
    const transaction = { query: () => expect.fail('the transaction was used') };
    for (const call of [
      system.start('idle', { id: 'a', transaction }),
      system.get('idle', 'a').send({ type: 'go' }, { transaction }),
    ])
      expect((await rejectionOf(call)).code).to.equal('SYNOD_UNSUPPORTED');
  });
});

describe('the release of a machines module', () => {
  const code = { update: () => ({ count: 1 }), charge: async () => 1, delayMs: 1 };
  const idOf = ({ update, charge, delayMs } = code): string => {
    const order = setup({ actors: { charge: fromPromise(charge) } }).createMachine({
      initial: 'open',
      states: { open: { after: { [delayMs]: { actions: assign(update) } } } },
    });
    return releaseOf({ machines: { order }, provide: undefined }).id;
  };

  it('depends on the definitions and on the text of their functions only', () => {
    const changes = [{}, {}, { update: () => ({ count: 2 }) }, { charge: async () => 2 }, { delayMs: 2 }];
    const ids = changes.map((change) => idOf({ ...code, ...change }));
    expect(ids[0]).to.equal(ids[1]);
    expect(new Set(ids).size).to.equal(4);
  });
});
