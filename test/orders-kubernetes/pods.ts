import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';
import { freeAddress } from '../../actors/hosts/processes/free-address.ts';
import { blocksOf } from '../doc-pages.ts';
import { ENGINE_FLAGS } from '../engine-flags.ts';
import { moduleBeside, ROOT } from '../files.ts';
import { WAIT_MS_MAX } from '../timeouts.ts';
import { container, EXAMPLE, exampleFile, podNames, variables } from './deployment.ts';

type ProbeName = 'startupProbe' | 'livenessProbe' | 'readinessProbe';

/** A process of the example's server, with its own loopback address. */
export class Pod {
  readonly url: string;
  readonly exited: Promise<unknown[]>;
  readonly #process: ChildProcess;
  /** The standard error output so far. */
  log = '';

  constructor(url: string, process: ChildProcess) {
    this.url = url;
    this.#process = process;
    this.exited = once(process, 'exit');
    process.stderr!.on('data', (text) => {
      this.log += text;
    });
  }

  /** Returns the status of a probe of the manifest, or undefined if the pod does not accept connections. */
  async probe(name: ProbeName): Promise<number | undefined> {
    const request = fetch(this.url + container[name].httpGet.path, { headers: { Connection: 'close' } });
    const response = await request.catch(() => undefined);
    await response?.body?.cancel();
    return response?.status;
  }

  untilProbe(name: ProbeName, status: number | undefined): Promise<void> {
    return this.until(`${name} is ${status}`, async () => (await this.probe(name)) === status);
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + WAIT_MS_MAX;
    while (!(await condition())) {
      if (performance.now() > deadlineMs) throw new Error(`timed out waiting until ${what}\n${this.log}`);
      await sleep(200);
    }
  }

  /** Sends a signal, and resolves with the exit code and the signal that ended the process. */
  stop(signal: NodeJS.Signals): Promise<unknown[]> {
    this.#process.kill(signal);
    return this.exited;
  }
}

/** Puts the example into a folder as `.mjs` files, with this checkout as its `synod`. */
export function installExample(folder: string): void {
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(fileURLToPath(ROOT), join(folder, 'node_modules/synod'));
  symlinkSync(fileURLToPath(new URL('node_modules/xstate', ROOT)), join(folder, 'node_modules/xstate'));
  // The image's Node.js strips types itself. Older versions need a loader, which is slow on each thread.
  for (const name of readdirSync(EXAMPLE).filter((file) => file.endsWith('.ts'))) {
    const { code } = transformSync(exampleFile(name).replaceAll(".ts'", ".mjs'"), { loader: 'ts' });
    writeFileSync(join(folder, name.replace(/ts$/, 'mjs')), code);
  }
}

/** Runs the example as its StatefulSet does: with the manifest's variables, stable names and new addresses. */
export class Pods implements AsyncDisposable {
  readonly #folder: string;
  readonly #variables: Readonly<Record<string, string>>;
  readonly #memberPort: string;
  readonly #started: Pod[] = [];

  private constructor(folder: string, memberPort: string, own: Readonly<Record<string, string>>) {
    this.#folder = folder;
    this.#memberPort = memberPort;
    this.#variables = own;
  }

  static async create(folder: string, own: Readonly<Record<string, string>>): Promise<Pods> {
    installExample(folder);
    mkdirSync(join(folder, 'dns'));
    const certify = blocksOf('examples/orders/README.md').find(({ text }) => text.includes('openssl'))!;
    execFileSync('sh', ['-ec', certify.text], { cwd: folder, stdio: 'pipe' });
    const [memberPort, PORT] = (await Promise.all([freeAddress(), freeAddress()])).map(portOf);
    return new Pods(folder, memberPort!, { PORT: PORT!, ...own });
  }

  /** Starts a pod at a new address. Its name keeps its previous address, if any, until {@link publish}. */
  start(ordinal: number): Pod {
    const host = `127.0.0.${this.#started.length + 2}`;
    const env = {
      ...variables,
      ...this.#variables,
      MEMBER: String(ordinal),
      MEMBERS: variables.MEMBERS!.replaceAll(portOf(variables.LISTEN!), this.#memberPort),
      LISTEN: `${host}:${this.#memberPort}`,
      HOST: host,
      DATA: this.#volumeOf(ordinal),
      TLS: join(this.#folder, 'tls'),
      SYNOD_SECRET: process.env.SYNOD_SECRET,
      DNS_RECORDS: join(this.#folder, 'dns'),
    };
    const resolver = moduleBeside('./resolve-from-folder', import.meta.url);
    const child = spawn(process.execPath, [...ENGINE_FLAGS, '--import', resolver.href, 'server.mjs'], {
      cwd: this.#folder,
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const pod = new Pod(`http://${host}:${this.#variables.PORT}`, child);
    this.#started.push(pod);
    return pod;
  }

  /** Makes the name of an ordinal resolve to a pod. */
  publish(ordinal: number, pod: Pod): void {
    const record = join(this.#folder, 'dns', podNames[ordinal]!);
    writeFileSync(`${record}.new`, new URL(pod.url).hostname);
    renameSync(`${record}.new`, record);
  }

  deleteVolume(ordinal: number): void {
    rmSync(this.#volumeOf(ordinal), { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map((pod) => pod.stop('SIGKILL')));
  }

  #volumeOf(ordinal: number): string {
    return join(this.#folder, `data-${ordinal}`);
  }
}

function portOf(address: string): string {
  return address.split(':')[1]!;
}
