import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { freeAddress } from '../actors/hosts/processes/free-address.ts';
import { isInstalled, needs } from './requirements.ts';

/** Debian keeps the server's programs off the PATH, in a folder for each major version. */
const DEBIAN = '/usr/lib/postgresql';
const INSTALLED = (existsSync(DEBIAN) ? readdirSync(DEBIAN) : [])
  .sort((a, b) => Number(b) - Number(a))
  .map((version) => join(DEBIAN, version, 'bin'));
const { SYNOD_POSTGRES_BIN: CHOSEN } = process.env;
const BIN = (CHOSEN ? [CHOSEN] : [...INSTALLED, '']).find((folder) => isInstalled(join(folder, 'initdb')));
const PGBOUNCER = ['pgbouncer', '/usr/sbin/pgbouncer'].find((program) => isInstalled(program));

const idOfNobody = (flag: string) => Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }));
/** Neither PostgreSQL nor PgBouncer runs as root. */
const USER = process.getuid?.() === 0 ? { uid: idOfNobody('-u'), gid: idOfNobody('-g') } : undefined;

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  if (USER) chownSync(folder, USER.uid, USER.gid);
  return folder;
}

const freePort = async () => Number((await freeAddress()).split(':')[1]);

/** Starts a server process, and resolves once its log matches `ready`. */
async function launch(program: string, args: string[], ready: RegExp): Promise<ChildProcess> {
  const child = spawn(program, args, { ...USER, cwd: tmpdir(), stdio: ['ignore', 'ignore', 'pipe'] });
  const quit = () => child.kill('SIGQUIT');
  process.once('exit', quit);
  child.once('exit', () => process.off('exit', quit));
  let log = '';
  await new Promise<void>((resolve, reject) => {
    child.stderr.on('data', function read(piece) {
      log += piece;
      if (!ready.test(log)) return;
      child.stderr.off('data', read).resume();
      resolve();
    });
    child.once('close', () => reject(new Error(`${program} exited: ${log}`)));
  });
  return child;
}

async function end(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill(signal);
  await exited;
}

/**
 * A PostgreSQL server in a temporary folder, listening on a free port. The superuser `postgres` needs no
 * password, and neither does any other role except `secured`.
 */
export class PostgresServer implements AsyncDisposable {
  readonly #folder = newFolder();
  readonly #data = join(this.#folder, 'data');
  #port = 0;
  #process: ChildProcess | undefined;
  #schemas = 0;

  /** Runs `initdb` once for all child processes, whose servers copy its files. Does nothing without PostgreSQL. */
  static async shareTemplate(): Promise<AsyncDisposable | undefined> {
    if (BIN === undefined) return undefined;
    const template = new PostgresServer();
    await template.#createFiles();
    process.env.SYNOD_POSTGRES_TEMPLATE = template.#data;
    return template;
  }

  /** Creates and starts a server. `settings` are added to its configuration file. */
  static async start(settings: Record<string, string> = {}): Promise<PostgresServer> {
    const server = new PostgresServer();
    await server.#createFiles();
    writeFileSync(
      join(server.#data, 'pg_hba.conf'),
      'host all secured 127.0.0.1/32 scram-sha-256\nhost all,replication all 127.0.0.1/32 trust\nlocal all all trust\n',
    );
    // The tests crash the server but never the host, so what the server has written survives without fsync.
    const all = { listen_addresses: '127.0.0.1', unix_socket_directories: '', fsync: 'off', ...settings };
    const lines = Object.entries(all).map(([name, value]) => `${name} = '${value}'\n`);
    appendFileSync(join(server.#data, 'postgresql.conf'), lines.join(''));
    await server.start();
    return server;
  }

  get port(): number {
    return this.#port;
  }

  /** The superuser's connection string. */
  get url(): string {
    return `postgres://postgres@127.0.0.1:${this.#port}/postgres`;
  }

  /** A connection string that works in other network namespaces too. It needs `unix_socket_directories: '.'`. */
  get socketUrl(): string {
    return `postgres://postgres@${encodeURIComponent(this.#data)}:${this.#port}/postgres`;
  }

  /** Returns an unused schema name. The schema is not created. */
  newSchema(): string {
    return `test_${++this.#schemas}`;
  }

  /** Opens a connection, which `await using` closes. */
  async connect(url = this.url): Promise<pg.Client & AsyncDisposable> {
    const client = new pg.Client(url);
    // A query reports a lost connection too.
    client.on('error', () => {});
    await client.connect();
    return Object.assign(client, { [Symbol.asyncDispose]: () => client.end() });
  }

  /** Runs a query as the superuser, on a connection of its own. */
  async query<Row extends pg.QueryResultRow = pg.QueryResultRow>(
    text: string,
    values?: unknown[],
  ): Promise<pg.QueryResult<Row>> {
    await using client = await this.connect();
    return await client.query<Row>(text, values);
  }

  /** Runs one of PostgreSQL's programs, such as `pg_dump`, and returns its output. */
  async run(program: string, ...args: string[]): Promise<string> {
    const options = { ...USER, cwd: this.#folder, maxBuffer: 2 ** 28 };
    return (await promisify(execFile)(join(BIN!, program), args, options)).stdout;
  }

  /** Starts the server process, on the same port each time, and resolves once it accepts connections. */
  async start(): Promise<void> {
    this.#port ||= await freePort();
    const args = ['-D', this.#data, '-p', String(this.#port)];
    this.#process = await launch(join(BIN!, 'postgres'), args, /ready to accept (read.only )?connections/);
  }

  /** Stops the server. An immediate stop is a crash: it loses whatever the server has only in memory. */
  stop(mode: 'fast' | 'immediate' = 'fast'): Promise<void> {
    return end(this.#process, mode === 'fast' ? 'SIGINT' : 'SIGQUIT');
  }

  /** Starts a standby of this server. Commits wait for it after {@link waitForStandby}. */
  async startStandby(): Promise<PostgresServer> {
    const standby = new PostgresServer();
    const flags = ['--write-recovery-conf', '--checkpoint=fast', '--no-sync'];
    await standby.run('pg_basebackup', '-d', this.url, '-D', standby.#data, ...flags);
    await standby.start();
    return standby;
  }

  /** Makes commits wait for a standby, and resolves once one is synchronous. */
  async waitForStandby(): Promise<void> {
    await using client = await this.connect();
    await client.query(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
    await client.query('SELECT pg_reload_conf()');
    const synchronous = `SELECT FROM pg_stat_replication WHERE sync_state = 'sync'`;
    while ((await client.query(synchronous)).rowCount === 0) await client.query('SELECT pg_sleep(0.02)');
  }

  /** Promotes this standby, and resolves once it accepts writes. */
  async promote(): Promise<void> {
    // The snapshot of `SELECT pg_promote()` can block the replay that it waits for, until the query is cancelled.
    await this.run('pg_ctl', 'promote', '--wait', '-D', this.#data);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('immediate');
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #createFiles(): Promise<void> {
    const template = process.env.SYNOD_POSTGRES_TEMPLATE;
    // Unlike `fs.cp`, this keeps the owner, which the server checks.
    if (template) await promisify(execFile)('cp', ['-Rp', template, this.#data]);
    else
      await this.run('initdb', '-D', this.#data, '-U', 'postgres', '-E', 'UTF8', '--no-locale', '--no-sync');
  }
}

/**
 * Starts a server before a suite, and removes it afterwards. Call it inside `describe`. Returns a getter for
 * the server. See {@link needs} for hosts without PostgreSQL.
 */
export function usePostgres(settings: Record<string, string> = {}): () => PostgresServer {
  let server: PostgresServer | undefined;
  before(async function () {
    needs(this, 'PostgreSQL', BIN !== undefined);
    server = await PostgresServer.start(settings);
  });
  after(() => server?.[Symbol.asyncDispose]());
  return () => server!;
}

/** Runs `work` in a transaction of the client, which commits unless a statement has failed. */
export async function inTransaction<Result>(
  client: pg.Client,
  work: () => PromiseLike<Result>,
): Promise<Result> {
  await client.query('BEGIN');
  try {
    return await work();
  } finally {
    await client.query('COMMIT');
  }
}

/** Starts PgBouncer in transaction mode in front of a server. Skips the test if it is not installed. */
export async function startPgBouncer(
  test: Mocha.Context,
  server: PostgresServer,
): Promise<{ readonly url: string } & AsyncDisposable> {
  needs(test, 'PgBouncer', PGBOUNCER !== undefined);
  const folder = newFolder();
  const port = await freePort();
  const config = [
    '[databases]',
    `postgres = host=127.0.0.1 port=${server.port} user=postgres`,
    '[pgbouncer]',
    'listen_addr = 127.0.0.1',
    `listen_port = ${port}`,
    'unix_socket_dir =',
    'auth_type = any',
    'pool_mode = transaction',
    // Clients then change their server connection as often as possible.
    'server_round_robin = 1',
    'server_login_retry = 1',
  ];
  writeFileSync(join(folder, 'pgbouncer.ini'), config.join('\n'));
  const child = await launch(PGBOUNCER, [join(folder, 'pgbouncer.ini')], /process up/);
  return {
    url: `postgres://postgres@127.0.0.1:${port}/postgres`,
    async [Symbol.asyncDispose]() {
      await end(child, 'SIGKILL');
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
