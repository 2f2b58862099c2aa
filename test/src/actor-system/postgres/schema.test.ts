import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { migrationSql, schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { ROOT } from '../../../files.ts';

const withoutComments = (sql: string): string => sql.replaceAll(/^ *--.*\n/gm, '').trim();

describe('the PostgreSQL schema', () => {
  it('is that of its released version after the migration, because a change needs a new version', () => {
    const path = 'test/src/actor-system/upgrades/released-data/postgres-1.sql';
    const [released] = readFileSync(new URL(path, ROOT), 'utf8').split('\nDELETE FROM synod.shards;');
    // The migration changes the number, and replaces the last routine.
    const [kept] = released!
      .replace('settings VALUES (1, ', 'settings VALUES (3, ')
      .split('CREATE PROCEDURE "synod".exchange');
    const [, added] = /END IF;\n\n(.*)END \$migration\$/s.exec(migrationSql('synod'))!;
    expect(withoutComments(schemaSql('synod', 2))).to.equal(withoutComments(kept! + added));
  });
});
