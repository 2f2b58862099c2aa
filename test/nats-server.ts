import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '../actors/hosts/processes/free-address.ts';
import { isInstalled, needs } from './requirements.ts';

const [PROGRAM] = ['nats-server', '/usr/sbin/nats-server'].filter((program) => isInstalled(program));

/** Declares that a suite needs `nats-server`. See {@link needs}. */
export function needsNatsServer(suite: Mocha.Suite): void {
  suite.beforeAll(function () {
    needs(this, 'nats-server', PROGRAM !== undefined);
  });
}

/** A NATS server for one test, listening on a free port. */
export class NatsServer implements AsyncDisposable {
  readonly address: string;
  readonly #folder: string;
  #process: ChildProcess | undefined;

  private constructor(address: string, folder: string) {
    this.address = address;
    this.#folder = folder;
  }

  /** Starts a server. `config` is appended to its configuration file. */
  static async start(config = ''): Promise<NatsServer> {
    const address = await freeAddress();
    const folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    writeFileSync(join(folder, 'nats.conf'), `listen: "${address}"\n${config}\n`);
    const server = new NatsServer(address, folder);
    await server.start();
    return server;
  }

  /** Starts the server process, and resolves once it accepts connections. */
  async start(): Promise<void> {
    const child = spawn(PROGRAM!, ['-c', join(this.#folder, 'nats.conf')], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = child;
    let log = '';
    await new Promise<void>((ready, failed) => {
      child.stderr!.on('data', (piece) => {
        log += piece;
        if (log.includes('Server is ready')) ready();
      });
      child.once('exit', () => failed(new Error(`nats-server exited: ${log}`)));
    });
  }

  /** Replaces the configuration of the running server. */
  reload(config: string): void {
    writeFileSync(join(this.#folder, 'nats.conf'), `listen: "${this.address}"\n${config}\n`);
    this.#process!.kill('SIGHUP');
  }

  /** Suspends the process, so that it stops reading while its connections stay open. */
  stall(): void {
    this.#process!.kill('SIGSTOP');
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child === undefined) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
