import { createRequire } from 'node:module';
import type { Client, ClientConfig } from 'pg';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../../../actors/support/errors.ts';
import { PostgresError } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import { explain } from './explain.ts';

/** Loading through a constant hides the optional package from bundlers. */
const DRIVER = 'pg';
const CONNECT_MS = 5000;
const CLOSE_MS = 1000;
/** A statement that has timed out may just be slow, so each further attempt gets twice the time, up to this factor. */
const PATIENCE_MAX = 64;

export interface ConnectionOptions {
  /** How long to wait for the result of a statement. A connection that is cut silently reports nothing. */
  readonly timeoutMs: number;
  /** Runs on each new connection, before its first statement. */
  readonly opened?: (client: Client) => Promise<void>;
  /** Called when the connection has ended, even between statements. */
  readonly ended?: () => void;
}

function loadDriver(): typeof import('pg') {
  try {
    return createRequire(import.meta.url)(DRIVER);
  } catch (cause) {
    throw new PostgresError(
      'SYNOD_POSTGRES_DRIVER',
      'the `postgres` option needs the package pg, which cannot be loaded. Run `npm install pg`',
      { cause },
    );
  }
}

/** Runs one statement at a time. It connects on demand, and after any error, because the server may have changed. */
export class Connection implements AsyncDisposable {
  readonly #config: PostgresSettings['client'];
  readonly #options: ConnectionOptions;
  #client: Client | undefined;
  #patience = 1;
  #isClosed = false;
  /** Set if the server has stopped waiting for its synchronous standbys, which it reports as a success. */
  #unreplicated: Error | undefined;

  constructor(config: PostgresSettings['client'], options: ConnectionOptions) {
    this.#config = config;
    this.#options = options;
  }

  /**
   * Runs a statement, or several in one transaction if there are no values.
   * @param extraMs Extends the timeout.
   * @throws PostgresError if it fails or times out. It may still take effect.
   */
  async query<Row>(text: string, values?: unknown[], extraMs = 0): Promise<Row[]> {
    const isNew = this.#client === undefined;
    const client = this.#client ?? this.#createClient();
    this.#client = client;
    let cancel = (): void => {};
    try {
      if (this.#isClosed) throw new Error('the connection is closed');
      if (isNew) await client.connect();
      const timeoutMs = this.#patience * (this.#options.timeoutMs + extraMs);
      cancel = realClock.after(timeoutMs, () => {
        this.#patience = Math.min(2 * this.#patience, PATIENCE_MAX);
        client.connection.stream.destroy(new Error(`no response within ${Math.round(timeoutMs)} ms`));
      });
      if (isNew) await this.#options.opened?.(client);
      this.#unreplicated = undefined;
      const { rows } = await client.query(text, values);
      if (this.#unreplicated !== undefined) throw this.#unreplicated;
      this.#patience = 1;
      return rows;
    } catch (error) {
      this.#drop(client);
      throw explain(error, `PostgreSQL at ${client.host}:${client.port}`, client.password);
    } finally {
      cancel();
    }
  }

  async close(): Promise<void> {
    const client = this.#client;
    this.#isClosed = true;
    if (client === undefined) return;
    const cancel = realClock.after(CLOSE_MS, () => this.#drop(client));
    await client.end();
    cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #createClient(): Client {
    const { Client } = loadDriver();
    const defaults = { connectionTimeoutMillis: CONNECT_MS, fallback_application_name: 'synod' };
    let client: Client;
    try {
      client = new Client({ ...defaults, ...this.#config, binary: false } as ClientConfig);
    } catch (error) {
      throw new BadOptionError('postgres', undefined, '', `postgres: ${(error as Error).message}`);
    }
    // `pg` ignores the option if there is a connection string, even one without a password.
    if (this.#config.password) Object.assign(client, { password: client.password || this.#config.password });
    // Without a listener, the error of an idle connection would end the thread.
    client.on('error', () => this.#drop(client));
    client.on('notice', ({ routine, message }) => {
      if (routine === 'SyncRepWaitForLSN') this.#unreplicated = new Error(message);
    });
    return client;
  }

  #drop(client: Client): void {
    client.connection.stream.destroy();
    if (this.#client !== client) return;
    this.#client = undefined;
    this.#options.ended?.();
  }
}
