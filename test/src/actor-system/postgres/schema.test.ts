import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { SCHEMA_VERSION, schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';

describe('the PostgreSQL schema', () => {
  it('is that of its version, because a change needs a new version and a migration', () => {
    const sql = schemaSql('synod', 2).replaceAll(/^ *--.*\n/gm, '');
    const hash = createHash('sha256').update(sql.replaceAll(/\s+/g, ' ')).digest('hex').slice(0, 16);
    expect({ version: SCHEMA_VERSION, hash }).to.deep.equal({ version: 4, hash: 'aa498d3267f1b589' });
  });
});
