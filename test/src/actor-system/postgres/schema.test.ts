import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { ROOT } from '../../../files.ts';

const withoutComments = (sql: string): string => sql.replaceAll(/^ *--.*\n/gm, '');

describe('the PostgreSQL schema', () => {
  it('is that of its released version, because a change needs a new version and a migration', () => {
    const path = 'test/src/actor-system/upgrades/released-data/postgres-1.sql';
    const [released] = readFileSync(new URL(path, ROOT), 'utf8').split('\nDELETE FROM synod.shards;');
    // Version 2 has changed only the number.
    const migrated = released!.replace('settings VALUES (1, ', 'settings VALUES (2, ');
    expect(withoutComments(schemaSql('synod', 2))).to.equal(withoutComments(migrated));
  });
});
