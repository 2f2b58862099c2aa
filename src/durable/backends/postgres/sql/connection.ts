import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import type { Client, ClientConfig } from 'pg';
import type { Cancel } from '../../../../../actors/core/world.ts';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../../../actors/support/errors.ts';
import { PostgresError, STATEMENT_TIMEOUT } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import { AbandonedStatements } from './abandoned-statements.ts';
import { explain, isOrdinary, isRejection } from './explain.ts';
import { TYPES } from './parsers.ts';

/** Loading through a constant hides the optional package from bundlers. */
const DRIVER = 'pg';
const CONNECT_MS = 5000;
const CLOSE_MS = 1000;
/** A firewall or a failover may have cut a connection without a notice if it has been idle for this long. */
const IDLE_MS = 100;
/** A statement that has timed out may just be slow, so each further attempt gets twice the time, up to this factor. */
const PATIENCE_MAX = 64;
/** A statement that the server has cancelled this often cannot be made smaller, and runs without the server's timeouts. */
const CANCELLATIONS_MAX = 2;
/**
 * Keeps an idle session, and ends the statement of a connection that was given up, so that it releases its locks. The
 * settings exist from PostgreSQL 14 on, and a server on Windows rejects the second.
 */
const SESSION_SETTINGS = [
  ['idle_session_timeout', '0'],
  ['client_connection_check_interval', '1s'],
];
/** A password follows the user, or is a parameter. */
const URL_WITH_PASSWORD = /^\w+:\/\/[^/?#:]*:[^/?#]+@|[?&]password=[^&#]/;
const SET_IF_KNOWN = 'SELECT set_config(name, $2, false) FROM pg_settings WHERE name = $1';
/** The settings that limit the time of a statement. The second exists from PostgreSQL 17 on. */
const TIMEOUTS = "FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')";
/**
 * Selects, as `commands`, the SQL that lifts those limits for a transaction. Running that takes no snapshot, unlike a
 * call of `set_config`.
 */
export const SELECT_TIMEOUT_LIFT = `SELECT string_agg('SET LOCAL ' || name || ' = 0', '; ') AS commands ${TIMEOUTS}`;

/** A message of the server that is not an error. */
export type Notice = Partial<Record<'code' | 'message' | 'detail', string | undefined>>;

export interface ConnectionOptions {
  /** How long a statement may transfer nothing. A connection that is cut silently reports no error. */
  readonly timeoutMs: number;
  /**
   * Whether to hold on to the connection, because a server at `max_connections` would not admit another. It then
   * outlasts idle times and ordinary errors. No statement may leave a transaction open.
   */
  readonly isLasting?: boolean;
  /** Runs on each new connection, before its first statement. `isDirect` is set for a lasting one without a pooler. */
  readonly opened?: (client: Client, isDirect: boolean) => Promise<void>;
  /** Called when the connection has ended, even between statements. */
  readonly ended?: () => void;
  readonly noticed?: (notice: Notice) => void;
}

const WITHOUT_EFFECT = new WeakSet<object>();

/** Returns whether the statement that has failed with an error was never sent, or was rolled back. */
export function hadNoEffect(error: unknown): boolean {
  return WITHOUT_EFFECT.has(Object(error));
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

/** Destroys the socket of a client once it has received nothing for a whole period. */
function endIfSilent(client: Client, periodMs: number, ending: () => void): Cancel {
  const socket = client.connection.stream as Socket;
  let cancel: Cancel;
  const watch = (bytesRead: number): void => {
    cancel = realClock.after(periodMs, () => {
      if (socket.bytesRead > bytesRead) return watch(socket.bytesRead);
      ending();
      socket.destroy(new Error(`no response within ${Math.round(periodMs)} ms`));
    });
  };
  watch(socket.bytesRead);
  return () => cancel();
}

/** Runs one statement at a time. It connects on demand, and again after an error, because the server may have changed. */
export class Connection implements AsyncDisposable {
  readonly #config: PostgresSettings['client'];
  readonly #options: ConnectionOptions;
  /** Only for a lasting connection, because no other is opened again and again. */
  readonly #abandoned: AbandonedStatements | undefined;
  #client: Client | undefined;
  /** The factor for each statement whose last attempt has timed out. */
  readonly #patience = new Map<string, number>();
  /** How often the server has cancelled each statement since one of that size has succeeded, and the last `extraMs`. */
  readonly #cancellations = new Map<string, { readonly count: number; readonly extraMs: number }>();
  /** Undefined behind a pooler, which would pass the settings of the session on to other clients. */
  #session: { hasStatementTimeout: boolean } | undefined;
  #usedMs = 0;
  #isRunning = false;
  #isClosed = false;
  /** Set if the server has stopped waiting for its synchronous standbys, which it reports as a success. */
  #unreplicated: Error | undefined;

  constructor(config: PostgresSettings['client'], options: ConnectionOptions) {
    this.#config = config;
    this.#options = options;
    this.#abandoned = options.isLasting ? new AbandonedStatements() : undefined;
  }

  /**
   * Runs a statement, or several in one transaction if there are no values. Returns the rows of the last one.
   * @param extraMs Extends the timeout, in proportion to the size of the values.
   * @throws PostgresError if it fails or times out. It may still take effect, unless {@link hadNoEffect}.
   */
  async query<Row>(text: string, values?: unknown[], extraMs = 0): Promise<Row[]> {
    const isNew = this.#client === undefined;
    const client = this.#client ?? this.#createClient();
    let cancel = (): void => {};
    let endTurn: Cancel | undefined;
    const { count = 0, extraMs: cancelledMs = 0 } = this.#cancellations.get(text) ?? {};
    const isAsLarge = extraMs >= cancelledMs / 2;
    try {
      this.#abandoned?.checkRecent();
      if (isNew && this.#abandoned?.mayRun) endTurn = await this.#abandoned.awaitTurn(client, CONNECT_MS);
      this.#client = client;
      if (this.#isClosed) throw new Error('the connection is closed');
      if (isNew) await client.connect();
      const patience = this.#patience.get(text) ?? 1;
      cancel = endIfSilent(client, patience * (this.#options.timeoutMs + extraMs), () =>
        this.#patience.set(text, Math.min(2 * patience, PATIENCE_MAX)),
      );
      if (isNew) await this.#prepare(client, endTurn);
      await this.#applyStatementTimeout(client, count < CANCELLATIONS_MAX || !isAsLarge);
      this.#isRunning = true;
      this.#unreplicated = undefined;
      const { rows } = [await client.query(this.#abandoned?.marked(text) ?? text, values)].flat().at(-1)!;
      if (this.#unreplicated !== undefined) throw this.#unreplicated;
      this.#patience.delete(text);
      if (isAsLarge) this.#cancellations.delete(text);
      return rows;
    } catch (error) {
      if (this.#isRunning && !isRejection(error)) this.#abandoned?.noteAbandoned();
      if (!(this.#isRunning && this.#options.isLasting && isOrdinary(error))) this.#drop(client);
      const explained = explain(error, `PostgreSQL at ${client.host}:${client.port}`, client.password);
      if (explained.code === STATEMENT_TIMEOUT) this.#cancellations.set(text, { count: count + 1, extraMs });
      if (!this.#isRunning || isRejection(error)) WITHOUT_EFFECT.add(explained);
      throw explained;
    } finally {
      this.#isRunning = false;
      this.#usedMs = realClock.now();
      cancel();
      endTurn?.();
    }
  }

  /**
   * Connects, or tests a connection that has been idle and replaces it if necessary. A statement that goes into a dead
   * connection has an unknown result.
   * @throws PostgresError if the server cannot be reached.
   */
  async probe(): Promise<void> {
    // A failure drops the connection.
    if (this.#client !== undefined && realClock.now() - this.#usedMs > IDLE_MS)
      await this.query('SELECT').catch(() => {});
    if (this.#client === undefined) await this.query('SELECT');
  }

  /** Ends the connection if a statement is running, which then fails. */
  abort(): void {
    if (this.#isRunning)
      this.#client?.connection.stream.destroy(new Error('no response, so the request was given up'));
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

  async #prepare(client: Client, endTurn: Cancel | undefined): Promise<void> {
    const { isLasting = false, opened } = this.#options;
    await this.#abandoned?.check(client);
    endTurn?.();
    // A pooler reports a process id of its own.
    const { processID } = client as Client & { readonly processID: number };
    const isDirect =
      isLasting && (await client.query('SELECT pg_backend_pid() AS pid')).rows[0].pid === processID;
    this.#session = isDirect ? { hasStatementTimeout: true } : undefined;
    for (const setting of isDirect ? SESSION_SETTINGS : [])
      await client.query(SET_IF_KNOWN, setting).catch((error: unknown) => {
        if (!isOrdinary(error)) throw error;
      });
    await opened?.(client, isDirect);
  }

  async #applyStatementTimeout(client: Client, applies: boolean): Promise<void> {
    const session = this.#session;
    if (session === undefined || session.hasStatementTimeout === applies) return;
    await client.query(`SELECT set_config(name, ${applies ? 'reset_val' : "'0'"}, false) ${TIMEOUTS}`);
    session.hasStatementTimeout = applies;
  }

  #createClient(): Client {
    const { Client } = loadDriver();
    const defaults = { connectionTimeoutMillis: CONNECT_MS, fallback_application_name: 'synod' };
    let client: Client;
    try {
      client = new Client({ ...defaults, ...this.#config, binary: false, types: TYPES } as ClientConfig);
    } catch (error) {
      throw new BadOptionError('postgres', undefined, '', `postgres: ${(error as Error).message}`);
    }
    // `pg` ignores the option if there is a connection string, and falls back to PGPASSWORD if that has no password.
    const { password, connectionString = '' } = this.#config;
    if (password && !URL_WITH_PASSWORD.test(String(connectionString))) Object.assign(client, { password });
    // Without a listener, the error of an idle connection would end the thread.
    client.on('error', () => this.#drop(client));
    client.on('notice', (notice) => {
      if (notice.routine === 'SyncRepWaitForLSN') this.#unreplicated = new Error(notice.message);
      this.#options.noticed?.(notice);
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
