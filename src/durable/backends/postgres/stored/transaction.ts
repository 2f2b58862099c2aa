import { PostgresError } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import { type Connection, SELECT_TIMEOUT_LIFT } from '../sql/connection.ts';
import { connectionFor } from '../sql/connections.ts';
import { quoted } from '../sql/schema.ts';

export interface TransactionLimits {
  /** Limits each statement. */
  readonly timeoutMs?: number;
  /** Makes the current and all later statements reject with its reason. */
  readonly signal?: AbortSignal | undefined;
}

/** One transaction on a connection of its own. Disposing of it before {@link commit} rolls it back. */
export class Transaction implements AsyncDisposable, Pick<Connection, 'query'> {
  /** The name of the schema as an SQL identifier. */
  readonly schema: string;
  readonly #connection: Connection;
  readonly #signal: AbortSignal | undefined;
  #hasEnded = false;

  /** @param mode The options of `BEGIN`, which is sent with the first statement. */
  constructor(settings: PostgresSettings, mode: string, limits: TransactionLimits) {
    this.schema = quoted(settings.schema);
    this.#signal = limits.signal;
    this.#connection = connectionFor(settings, 'maintenance', {
      ...(limits.timeoutMs !== undefined && { timeoutMs: limits.timeoutMs }),
      // `timeoutMs` takes the place of the server's limits, which a page of large records may exceed at every attempt.
      opened: async (opened) => {
        const { rows } = await opened.query(SELECT_TIMEOUT_LIFT);
        await opened.query(`BEGIN ${mode}; ${rows[0].commands}`);
      },
      ended: () => {
        this.#hasEnded = true;
      },
    });
  }

  /** @throws PostgresError if the statement fails, or the connection was lost before it. */
  query<Row>(text: string, values?: unknown[], extraMs?: number): Promise<Row[]> {
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal!.reason);
      signal?.addEventListener('abort', abort);
      this.#run<Row>(text, values, extraMs)
        .finally(() => signal?.removeEventListener('abort', abort))
        .then(resolve, reject);
    });
  }

  /** Applies the settings of a member: index scans only, a short wait for locks, and a durable commit. */
  async configure(): Promise<void> {
    await this.query(`SELECT ${this.schema}.configure(true)`);
  }

  /** Ignores the signal once the request is sent, because it can no longer be undone. */
  async commit(): Promise<void> {
    this.#signal?.throwIfAborted();
    await this.#run('COMMIT');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#connection.close();
  }

  async #run<Row>(text: string, values?: unknown[], extraMs?: number): Promise<Row[]> {
    // The connection would open again, and continue in another transaction.
    if (this.#hasEnded)
      throw new PostgresError(
        'SYNOD_POSTGRES_UNAVAILABLE',
        'the connection to PostgreSQL was lost during a transaction, so nothing was written. Try again. If this ' +
          "repeats, check the server's log and its idle_in_transaction_session_timeout",
      );
    return this.#connection.query(text, values, extraMs);
  }
}
