import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { nats } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';

const PROGRAM = nodeArguments(moduleBeside('./member-process', import.meta.url));

/**
 * The Node.js command. The warning is disabled because tests run nodes without certificates on isolated
 * networks.
 */
export const NODE = [process.execPath, '--disable-warning=SYNOD_INSECURE'];

/** The protocol, addresses and launch options of the node processes. */
export interface ProcessesOptions {
  readonly protocol: string;
  readonly members: Readonly<Record<number, string>>;
  readonly transport?: ReturnType<typeof nats> | undefined;
  /** Returns a prefix for a node's command line. */
  readonly prefixOf?: (node: number) => readonly string[];
  /** Returns additional options for a node's `joinCluster` call. */
  readonly optionsOf?: (node: number) => object;
  /** Called when a node's process exits unexpectedly. */
  readonly onEnded?: (node: number) => void;
}

/** A cluster with one process per node. */
export class Processes implements AsyncDisposable {
  members: Readonly<Record<number, string>>;
  readonly #options: ProcessesOptions;
  readonly #folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  readonly #running = new Map<number, ChildProcess>();
  /** The warnings that the nodes have emitted. */
  readonly warnings: string[] = [];

  constructor(options: ProcessesOptions) {
    this.#options = options;
    this.members = options.members;
  }

  static async start(
    protocol: string,
    count: number,
    options: Partial<ProcessesOptions> = {},
  ): Promise<Processes> {
    const addresses = await Promise.all(Array.from({ length: count }, freeAddress));
    const processes = new Processes({ ...options, protocol, members: { ...addresses } });
    await Promise.all(addresses.map((_, node) => processes.start(node)));
    return processes;
  }

  /** Starts a new node that waits to be added to the cluster. */
  async add(node: number): Promise<void> {
    this.members = { ...this.members, [node]: await freeAddress() };
    await this.start(node, true);
  }

  /** Starts a node, and resolves when it has joined. */
  async start(node: number, joins = false): Promise<void> {
    const child = this.launch(node, joins);
    const [output] = await Promise.race([once(child.stdout!, 'data'), once(child, 'exit')]);
    if (String(output) !== 'joined\n') throw new Error(`node ${node} exited: ${output}`);
  }

  /** Spawns a node's process without waiting for it to join. */
  launch(node: number, joins = false): ChildProcess {
    const { protocol, transport, prefixOf, optionsOf, onEnded } = this.#options;
    const members = transport === undefined ? this.members : Object.keys(this.members).map(Number);
    const dataDir = this.path(node);
    const more = { ...(joins && { joins }), ...optionsOf?.(node) };
    const options = { protocol, node, members, dataDir, transport, ...more };
    const program = [...NODE, ...PROGRAM, JSON.stringify(options)];
    const [file, ...args] = [...(prefixOf?.(node) ?? []), ...program];
    const child = spawn(file!, args, { stdio: ['pipe', 'pipe', 'inherit', 'pipe'] });
    child.stdio[3]!.on('data', (warning) => this.warnings.push(`node ${node}: ${warning}`));
    this.#running.set(node, child);
    child.once('exit', () => {
      if (this.#running.get(node) === child) onEnded?.(node);
    });
    return child;
  }

  isRunning(node: number): boolean {
    return this.#running.has(node);
  }

  signal(node: number, signal: NodeJS.Signals): void {
    this.#running.get(node)?.kill(signal);
  }

  /** Returns a path in the folder that holds each node's data folder under the node's number. */
  path(...names: readonly (string | number)[]): string {
    return join(this.#folder, ...names.map(String));
  }

  /** Returns the peers that a node tries to connect to. */
  peersOf(node: number): readonly string[] {
    const file = this.path(node, node, 'member.json');
    return Object.keys(JSON.parse(readFileSync(file, 'utf8')).addresses);
  }

  async end(node: number, signal: NodeJS.Signals): Promise<void> {
    const child = this.#running.get(node);
    this.#running.delete(node);
    if (child === undefined || child.exitCode !== null) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((node) => this.end(node, 'SIGKILL')));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
