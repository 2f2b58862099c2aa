/*
 * A database whose encoding is not UTF-8 can hold text that the server refuses to send: any bytes under SQL_ASCII, and
 * characters that Unicode lacks under others. One such row of the inbox would fail every read that includes it.
 */

const TEXT_COLUMNS = ['kind', 'machine', 'actor', 'json_text'] as const;
/** The setting that lists the columns that were found, as `shard id column`, until the end of the transaction. */
const FOUND = 'synod.undecodable';

/** The SQLSTATEs `character_not_in_repertoire` and `untranslatable_character`. */
export const ENCODING_ERRORS: readonly unknown[] = ['22021', '22P05'];

/** Returns a statement that finds the undecodable columns among the rows of a query. It writes nothing. */
export function findUndecodable(rows: string): string {
  return `DO $$ DECLARE field record; names text[] := '{}'; BEGIN
    IF getdatabaseencoding() <> 'UTF8' THEN
      FOR field IN SELECT concat_ws(' ', shard, id, name) AS name, value FROM (${rows}) i,
        LATERAL (VALUES ${TEXT_COLUMNS.map((name) => `('${name}', ${name})`)}) c (name, value) WHERE value IS NOT NULL
      LOOP
        BEGIN
          PERFORM convert_to(field.value, 'UTF8');
        EXCEPTION WHEN ${ENCODING_ERRORS.map((code) => `SQLSTATE '${code}'`).join(' OR ')} THEN
          names := names || field.name;
        END;
      END LOOP;
    END IF;
    PERFORM set_config('${FOUND}', names::text, true);
  END $$`;
}

function wasFound(...columns: readonly string[]): string {
  const names = columns.map((column) => `concat_ws(' ', shard, id, '${column}')`);
  return `(${names.map((name) => `${name} IN (SELECT unnest(current_setting('${FOUND}')::text[]))`).join(' OR ')})`;
}

/** Whether {@link findUndecodable} has found a column of a row. */
export const IS_UNDECODABLE: string = wasFound(...TEXT_COLUMNS);

/** Returns the expression for a column after {@link findUndecodable}. A column that was found has octal escapes. */
export function decodable(column: Exclude<(typeof TEXT_COLUMNS)[number], 'kind'>): string {
  return `CASE WHEN ${wasFound(column)} THEN encode(convert_to(${column}, getdatabaseencoding()), 'escape') ELSE ${column} END`;
}
