/* Needed by the data of format 4. */

/** The incarnation of the actors and mailbox entries that were converted from format 4, which has none. */
export const FORMAT_4_INCARNATION = '';

/** The tables that `convertFormat4` reads. */
export const FORMAT_4_TABLES: readonly string[] = ['inputs', 'client', 'sent', 'outbox'];
