import { createHash } from 'node:crypto';
import { expect } from 'chai';
import {
  SCHEMA_REVISION,
  SCHEMA_VERSION,
  schemaSql,
} from '../../../../src/durable/backends/postgres/sql/schema.ts';

describe('the PostgreSQL schema', () => {
  it('is that of its version and revision, because existing schemas get a change only with a new one', () => {
    const sql = schemaSql('synod', 2).replaceAll(/^ *--.*\n/gm, '');
    const hash = createHash('sha256').update(sql.replaceAll(/\s+/g, ' ')).digest('hex').slice(0, 16);
    expect({ version: SCHEMA_VERSION, revision: SCHEMA_REVISION, hash }).to.deep.equal({
      version: 18,
      revision: 6,
      hash: '3a0a1bab53483c2f',
    });
  });
});
