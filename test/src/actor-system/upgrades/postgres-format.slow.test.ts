import { expect } from 'chai';
import { FEATURES, OPEN_LEVEL } from '../../../../machines/actor-system/messages/features.ts';
import { schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { SqlDatabase } from '../../../../src/actor-system/backends/postgres/sql/sql-database.ts';
import { usePostgres } from '../../../postgres-server.ts';

describe('a commit to PostgreSQL with data that the previous release would misread', () => {
  const server = usePostgres();

  it('raises the version, unless it is fenced or a process of that release has joined since the last view', async () => {
    const schema = server().newSchema();
    await server().query(`${schemaSql(schema, 1)} UPDATE ${schema}.shards SET token = 'mine'`);
    const client = { connectionString: server().url };
    const database = new SqlDatabase({ schema, shards: 1, leaseMs: 60_000, client });
    using _closing = { [Symbol.dispose]: () => database.close() };
    const commit = async (token: string) => {
      const records = new Map([['key', Uint8Array.of(1)]]);
      const request = {
        shard: 0,
        token,
        sequence: 0,
        abandoned: 0,
        records,
        delivered: [],
        format: FEATURES.patched,
      };
      const fenced = await new Promise((resolve) => database.commit([request], resolve));
      const { rows } = await server().query(
        `SELECT version, (SELECT count(*)::integer FROM ${schema}.records) AS records FROM ${schema}.settings`,
      );
      return { fenced, ...rows[0] };
    };
    const rejected = { fenced: [0], version: 4, records: 0 };
    expect(await commit('outdated')).to.deep.equal(rejected);
    await server().query(`
      INSERT INTO ${schema}.members VALUES ('old', 'code.${OPEN_LEVEL}', false, 'infinity'), ('client', NULL, false, 'infinity')`);
    expect(await commit('mine')).to.deep.equal(rejected);
    await server().query(`UPDATE ${schema}.members SET expires_at = now() WHERE id = 'old'`);
    expect(await commit('mine')).to.deep.equal({ fenced: [], version: FEATURES.patched, records: 1 });
  });
});
