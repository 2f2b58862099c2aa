import type { LoadProgram, ProgramReference } from '../../../../actors/core/program.ts';
import { convertRows, withInputDigests } from '../fleet/exchange/inbox.ts';
import { EncryptedDatabase } from './encryption/encrypted-database.ts';
import { SchemaCipher } from './encryption/schema-cipher.ts';
import { type MemberProgramOptions, memberProgram, warnThrough } from './member/member-program.ts';
import type { PostgresSettings } from './options.ts';
import { convertThrough, type SchemaBridge } from './schema-bridge.ts';
import { passwordFrom } from './sql/password-bridge.ts';
import { SqlDatabase } from './sql/sql-database.ts';

export interface ThreadProgramOptions
  extends MemberProgramOptions,
    Pick<PostgresSettings, 'schema' | 'encryption' | 'actorTable' | 'client'> {
  /** Set if the password is a function, which stays on the thread of the application. */
  readonly passwordChannel: string | undefined;
  readonly schemaBridge: SchemaBridge | undefined;
  /** The names of the machines that are functions or jobs. */
  readonly functions: readonly string[];
}

/** Returns a reference to the program of a member on a real database. */
export function threadProgram(options: ThreadProgramOptions): ProgramReference {
  return { module: import.meta.url, options };
}

export const program: LoadProgram = (context, given) => {
  const { client, passwordChannel, schemaBridge, functions, ...options } = given as ThreadProgramOptions;
  const password = passwordChannel === undefined ? client.password : passwordFrom(passwordChannel);
  const sql = new SqlDatabase({ ...options, client: { ...client, password } }, warnThrough(context));
  const database = options.encryption
    ? new EncryptedDatabase(sql, new SchemaCipher(options.encryption))
    : sql;
  const convert = schemaBridge ? convertThrough(schemaBridge) : convertRows;
  return memberProgram(context, options, database, {
    convertRows: withInputDigests(convert, new Set(functions)),
  });
};
