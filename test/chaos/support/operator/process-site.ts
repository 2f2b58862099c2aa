import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import type { Cluster } from '../../../../src/cluster/cluster.ts';
import { connectCluster } from '../../../../src/cluster/connect-cluster.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { restoreBackup } from '../../../../src/durable/backends/restore-backup.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import type { Launch, Report, Site } from './site.ts';

const SYNOD = nodeArguments(moduleBeside('../../../../src/cli/main', import.meta.url));

/**
 * A site of loopback hosts that each run a `synod serve` process. Copies and backups are file system paths.
 */
export class ProcessSite implements Site<string, string>, AsyncDisposable {
  readonly protocol: ProtocolName;
  readonly reports: Report[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  readonly #running = new Map<string, ChildProcess>();
  #names = 0;

  constructor(protocol: ProtocolName) {
    this.protocol = protocol;
  }

  newHost(): Promise<string> {
    return freeAddress();
  }

  start(host: string, { node, list, joins = false }: Launch): void {
    const members = Object.entries(list).map(([name, address]) => `${name}=${address}`);
    const flags = [
      '--protocol',
      this.protocol,
      '--node',
      node,
      '--members',
      members.join(','),
      '--log',
      'json',
    ];
    const args = [...SYNOD, 'serve', ...flags, '--data', this.dataDirOf(host), ...(joins ? ['--join'] : [])];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#running.set(host, child);
    createInterface(child.stdout).on('line', (line) => this.reports.push({ host, ...JSON.parse(line) }));
    createInterface(child.stderr).on('line', (message) =>
      this.reports.push({ host, code: undefined, message }),
    );
    child.once('close', () => this.#running.delete(host));
  }

  async stop(host: string): Promise<void> {
    const child = this.#running.get(host);
    if (child === undefined) return;
    child.kill('SIGKILL');
    await once(child, 'close');
  }

  isRunning(host: string): boolean {
    return this.#running.has(host);
  }

  copy(host: string): string {
    const copy = join(this.#folder, `copy-${this.#names++}`);
    const child = this.#running.get(host);
    if (child?.kill('SIGSTOP') === true) while (!isStopped(child.pid!));
    cpSync(this.dataDirOf(host), copy, { recursive: true });
    child?.kill('SIGCONT');
    return copy;
  }

  putBack(host: string, copy: string | undefined): void {
    rmSync(this.dataDirOf(host), { recursive: true, force: true });
    if (copy !== undefined) cpSync(copy, this.dataDirOf(host), { recursive: true });
  }

  async backUp(cluster: Cluster): Promise<string> {
    const file = join(this.#folder, `backup-${this.#names++}`);
    await cluster.backUp(file);
    return file;
  }

  async restore(host: string, file: string, { node, list }: Launch): Promise<void> {
    this.putBack(host, undefined);
    await restoreBackup({ file, dataDir: this.dataDirOf(host), node: Number(node), members: list });
  }

  connect(
    members: readonly string[],
    timeoutMs: number,
    onWarning: (warning: Error) => void,
  ): Promise<Cluster> {
    return connectCluster({ members, timeoutMs, onWarning, onNodeEnded: () => {} });
  }

  now(): number {
    return performance.now();
  }

  pause(ms: number): Promise<void> {
    return sleep(ms);
  }

  dataDirOf(host: string): string {
    return join(this.#folder, host.replace(':', '-'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((host) => this.stop(host)));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/**
 * Returns whether all threads of a process have stopped. A thread finishes its system call first, and a copy
 * must not overlap with that call.
 */
function isStopped(pid: number): boolean {
  try {
    const states = readdirSync(`/proc/${pid}/task`).map((task) =>
      readFileSync(`/proc/${pid}/task/${task}/stat`, 'utf8'),
    );
    return states.every((state) => /\) [TZ] /.test(state));
  } catch {
    return true;
  }
}
