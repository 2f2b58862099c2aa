import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { SCHEMA_VERSION, schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { ROOT } from '../../../files.ts';

const withoutComments = (sql: string): string => sql.replaceAll(/^ *--.*\n/gm, '');

describe('the PostgreSQL schema', () => {
  it('is that of its released version, because a change needs a new version and a migration', () => {
    const path = `test/src/actor-system/upgrades/released-data/postgres-${SCHEMA_VERSION}.sql`;
    const [released] = readFileSync(new URL(path, ROOT), 'utf8').split('\nDELETE FROM synod.shards;');
    expect(withoutComments(schemaSql('synod', 2))).to.equal(withoutComments(released!));
  });
});
