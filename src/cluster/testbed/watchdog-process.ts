import { type ChildProcess, fork } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { memberThreadOptions } from '../../../actors/hosts/members/member-threads.ts';
import type {
  FromNodeProcess,
  NodeProcessTask,
  ToNodeProcess,
} from '../../../actors/hosts/processes/process-messages.ts';
import type { TransportSettings } from '../../../actors/network/transports/open-transport.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { packError } from '../../../actors/platform/thread-errors.ts';
import { deferred, threadFile } from '../../../actors/platform/worker-threads.ts';
import { makeFolder } from '../../../actors/storage/folder/files.ts';
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.ts';
import { versionOfPackage } from '../../support/version.ts';
import { transportOf } from '../network/network-options.ts';
import { listenAddressFor } from './addresses.ts';
import { ControlChannel } from './control-channel.ts';
import { assertSameFiles } from './file-digests.ts';
import { type FromWatchdog, GREETING, type ToWatchdog, type WatchdogSetup } from './messages.ts';
import { endOf } from './process-end.ts';

interface NodeSettings extends WatchdogSetup {
  readonly dataDir: string;
  readonly transport: TransportSettings;
}

/**
 * The core of `synod watchdog`: runs the nodes of one machine for a master. It makes no decisions. The statechart that
 * restarts a failed node runs in the master.
 */
export class WatchdogProcess {
  readonly #channel: ControlChannel<ToWatchdog, FromWatchdog>;
  readonly #stopping = deferred<string | undefined>();
  readonly #nodes = new Map<number, { readonly child: ChildProcess; readonly ended: Promise<void> }>();
  /** The outputs of nodes that wait until the master has read the earlier ones. */
  readonly #paused = new Set<Readable>();
  #requests: Promise<unknown> = Promise.resolve();
  #settings: NodeSettings | undefined;
  #folder: TemporaryFolder | undefined;
  #isStopping = false;

  constructor(input: Readable, output: Writable) {
    this.#channel = new ControlChannel('watchdog', input, output, {
      receive: (message) => this.#receive(message),
      text: () => {},
      broken: (problem) => this.stop(`the master ${problem}`),
    });
    input.on('end', () => this.stop());
    output.on('drain', () => {
      for (const stream of this.#paused) stream.resume();
      this.#paused.clear();
    });
    output.write(`\n${GREETING}${versionOfPackage()}\n`);
  }

  /** Serves the master until it is gone, and then cleans up. Resolves with the argument of {@link stop}. */
  async run(): Promise<string | undefined> {
    this.#channel.keepAlive(realClock);
    const problem = await this.#stopping.promise;
    for (const { child } of this.#nodes.values()) child.kill('SIGKILL');
    await Promise.all([this.#requests, ...Array.from(this.#nodes.values(), ({ ended }) => ended)]);
    await this.#folder?.[Symbol.asyncDispose]();
    if (problem === undefined) this.#channel.send({ type: 'closed' });
    this.#channel.close();
    return problem;
  }

  /** @param problem Why the watchdog stops although its master has not closed. */
  stop(problem?: string): void {
    this.#isStopping = true;
    this.#stopping.resolve(problem);
  }

  #receive(message: ToWatchdog): void {
    if (this.#isStopping) return;
    switch (message.type) {
      case 'setUp':
        this.#respond(() => this.#setUp(message.setup));
        return;
      case 'launch':
        this.#launch(message.id, message.task);
        return;
      case 'relay':
        this.#relay(message.id, message.message);
        return;
      case 'kill':
        this.#nodes.get(message.id)?.child.kill('SIGKILL');
        return;
      case 'remove':
        this.#respond(() =>
          rm(join(this.#settings!.dataDir, message.node), { recursive: true, force: true }),
        );
        return;
      case 'close':
        this.stop();
        return;
      default:
        message satisfies never;
    }
  }

  #respond(work: () => Promise<void>): void {
    this.#requests = this.#requests.then(work).then(
      () => this.#channel.send({ type: 'done' }),
      (error: unknown) => this.#channel.send({ type: 'done', error: packError(error) }),
    );
  }

  async #setUp(setup: WatchdogSetup): Promise<void> {
    const { files, tlsFolder, secret, dataDir, disk } = setup;
    assertSameFiles(files);
    const network = tlsFolder === undefined ? { insecure: secret === undefined } : { tls: tlsFolder };
    const transport = transportOf(network, [], '', () => secret!);
    if (disk !== undefined) makeFolder(disk);
    if (dataDir === undefined) this.#folder = await temporaryFolder(disk);
    this.#settings = { ...setup, transport, dataDir: dataDir ?? this.#folder!.path };
  }

  #launch(id: number, { node, network, ...program }: NodeProcessTask): void {
    const settings = this.#settings!;
    const { execArgv, nodeOptions = process.env.NODE_OPTIONS, dataDir, transport } = settings;
    const child = fork(threadFile('../../../actors/hosts/processes/node-process', import.meta.url), {
      execArgv: [...execArgv],
      env: { ...process.env, NODE_OPTIONS: nodeOptions },
      serialization: 'advanced',
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    child.on('message', (message: FromNodeProcess) => this.#channel.send({ type: 'relay', id, message }));
    for (const stream of ['stdout', 'stderr'] as const)
      child[stream]?.on('data', (bytes: Buffer) => {
        if (!this.#channel.send({ type: 'output', stream, bytes })) this.#paused.add(child[stream]!.pause());
      });
    const ended = endOf(child).then((how) => {
      this.#nodes.delete(id);
      // The master would try to restart the node. It learns the real cause from the end of this process.
      if (!this.#isStopping) this.#channel.send({ type: 'exited', id, how });
    });
    this.#nodes.set(id, { child, ended });
    const listen = listenAddressFor(network.addresses[node]!, settings.tlsFolder !== undefined);
    const options = { ...program, dataDir: join(dataDir, node), network: { ...network, listen, transport } };
    this.#relay(id, { type: 'task', task: memberThreadOptions(node, options) });
  }

  #relay(id: number, message: ToNodeProcess): void {
    const child = this.#nodes.get(id)?.child;
    // A failure needs no handling, because the end of the process is reported.
    if (child?.connected) child.send(message, () => {});
  }
}
