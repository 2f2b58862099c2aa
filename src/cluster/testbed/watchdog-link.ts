import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Cancel } from '../../../actors/core/world.ts';
import type { NodeProcess, NodeProcessHandlers } from '../../../actors/hosts/processes/launcher.ts';
import type { NodeProcessTask } from '../../../actors/hosts/processes/process-messages.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import { type PackedError, unpackError } from '../../../actors/platform/thread-errors.ts';
import { type Deferred, deferred } from '../../../actors/platform/worker-threads.ts';
import { ClosedError } from '../../../actors/support/errors.ts';
import { shellQuoted } from '../../support/text.ts';
import { versionOfPackage } from '../../support/version.ts';
import { ControlChannel } from './control-channel.ts';
import {
  HostDiffersError,
  HostLostError,
  LoginDroppedError,
  LoginFailedError,
  NotInstalledError,
} from './errors.ts';
import { LOGGED_IN, mayBeShared, spawnWatchdog } from './login.ts';
import { type FromWatchdog, GREETING, type ToWatchdog, type WatchdogSetup } from './messages.ts';
import { endOf } from './process-end.ts';

const GREETING_MS_MAX = 30_000;
/** How much of a command's own output is kept to explain its failure. */
const KEPT = { lines: 40, characters: 300 };
const ERROR_LINE = /^(?:\w*Error\b|error:|synod:)/;
/** The exit status with which SSH reports its own failure, instead of the status of the remote command. */
const SSH_FAILED = 255;
/** How SSH reports a connection that the other side has dropped. */
const DROPPED =
  /_exchange_identification|banner exchange|connection (?:to \S+ )?(?:closed|reset)|broken pipe|master failed/i;
/** Failures that another attempt would only repeat. Through a gateway, SSH also reports a dropped connection after them. */
const REJECTED =
  /permission denied \(|authentication failures|host key verification failed|open failed|could not resolve|connection refused/i;

type State =
  { readonly name: 'loggingIn' | 'starting' | 'running' } | { readonly name: 'ended'; readonly error: Error };

/** The master's connection to the watchdog of one machine. */
export class WatchdogLink implements AsyncDisposable {
  readonly #host: string;
  readonly #login: readonly string[] | undefined;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #channel: ControlChannel<FromWatchdog, ToWatchdog>;
  /** Resolves when the command has exited, or has been left to the user's other logins. */
  readonly #released = deferred();
  readonly #cancelLimit: Cancel;
  readonly #greeted = deferred();
  readonly #requests: Deferred<void>[] = [];
  readonly #processes = new Map<number, NodeProcessHandlers>();
  #state: State;
  #lastLines: readonly string[] = [];
  #lastId = 0;

  /** @param login The command that runs a program on the host, or undefined for this machine. */
  constructor(host: string, login?: readonly string[]) {
    this.#host = host;
    this.#login = login;
    this.#state = { name: login === undefined ? 'starting' : 'loggingIn' };
    this.#child = spawnWatchdog(login);
    this.#channel = new ControlChannel('master', this.#child.stdout, this.#child.stdin, {
      receive: (message) => this.#receive(message),
      text: (line) => this.#read(line),
      broken: (problem) => this.#end(new HostLostError(host, problem)),
    });
    createInterface({ input: this.#child.stderr }).on('line', (line) => this.#keep(line));
    void endOf(this.#child).then((how) => {
      this.#end(this.#errorOfExit(this.#lastWords ?? `its command ${how}`));
      this.#released.resolve();
    });
    this.#cancelLimit = realClock.after(GREETING_MS_MAX, () => this.#end(this.#errorOfSilence()));
  }

  get isRunning(): boolean {
    return this.#state.name === 'running';
  }

  /** Resolves when the watchdog is ready to start nodes. */
  async setUp(setup: WatchdogSetup): Promise<void> {
    await this.#greeted.promise;
    await this.#request({ type: 'setUp', setup });
  }

  launch(task: NodeProcessTask, handlers: NodeProcessHandlers): NodeProcess {
    const id = ++this.#lastId;
    const state = this.#state;
    this.#channel.send({ type: 'launch', id, task });
    if (state.name === 'ended') realClock.soon(() => handlers.lost(state.error));
    else this.#processes.set(id, handlers);
    return {
      send: (message) => this.#channel.send({ type: 'relay', id, message }),
      kill: () => this.#channel.send({ type: 'kill', id }),
    };
  }

  async remove(node: string): Promise<void> {
    if (this.isRunning) await this.#request({ type: 'remove', node });
  }

  /** Resolves when the watchdog has stopped its nodes and removed its folder, or is lost. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.isRunning) this.#channel.send({ type: 'close' });
    else this.#end(new ClosedError('starting nodes'));
    await this.#released.promise;
  }

  async #request(message: ToWatchdog): Promise<void> {
    if (this.#state.name === 'ended') throw this.#state.error;
    const response = deferred();
    this.#requests.push(response);
    this.#channel.send(message);
    await response.promise;
  }

  #receive(message: FromWatchdog): void {
    switch (message.type) {
      case 'done':
        if (message.error === undefined) this.#requests.shift()?.resolve();
        else this.#requests.shift()?.reject(this.#withHost(message.error));
        return;
      case 'relay':
        this.#processes.get(message.id)?.receive(message.message);
        return;
      case 'exited':
        this.#processes.get(message.id)?.exited(message.how);
        this.#processes.delete(message.id);
        return;
      case 'output':
        process[message.stream].write(message.bytes);
        return;
      case 'closed':
        // A shared command exits only after the user's last login.
        if (this.#mayBeShared) this.#end(new ClosedError('running nodes'));
        return;
      default:
        message satisfies never;
    }
  }

  #withHost(error: PackedError): Error {
    return unpackError({ ...error, message: `on ${this.#host}: ${error.message}`, stack: undefined });
  }

  #read(line: string): void {
    if (line === LOGGED_IN && this.#state.name === 'loggingIn') this.#noteLogin();
    else if (line.startsWith(GREETING) && !this.isRunning) this.#noteGreeting(line.slice(GREETING.length));
    else this.#keep(line);
  }

  #noteLogin(): void {
    this.#state = { name: 'starting' };
    this.#lastLines = [];
  }

  #noteGreeting(version: string): void {
    if (version !== versionOfPackage()) {
      this.#end(
        new HostDiffersError(`${this.#host} has Synod ${version}, but the master has ${versionOfPackage()}`),
      );
      return;
    }
    this.#state = { name: 'running' };
    this.#lastLines = [];
    this.#cancelLimit();
    this.#channel.keepAlive(realClock);
    this.#greeted.resolve();
  }

  #keep(line: string): void {
    if (line.trim() !== '')
      this.#lastLines = [...this.#lastLines, line.trim().slice(0, KEPT.characters)].slice(-KEPT.lines);
  }

  /** The line that most likely says why the command has ended. Node.js prints a stack after it. */
  get #lastWords(): string | undefined {
    // Before the login, such a line would be part of a banner.
    const errors =
      this.#state.name === 'loggingIn' ? [] : this.#lastLines.filter((text) => ERROR_LINE.test(text));
    const line = errors.at(-1) ?? this.#lastLines.at(-1);
    return line?.replace(/^synod: |\.$/g, '');
  }

  get #mayBeShared(): boolean {
    return this.#login !== undefined && this.#state.name !== 'loggingIn' && mayBeShared(this.#login);
  }

  get #command(): string {
    return this.#login!.map(shellQuoted).join(' ');
  }

  /** Whether the login command has failed, and not the program that it has started on the host. */
  get #hasLoginFailed(): boolean {
    if (this.#login === undefined) return false;
    if (this.#state.name === 'loggingIn') return true;
    const { exitCode, signalCode } = this.#child;
    return exitCode === SSH_FAILED || signalCode !== null || DROPPED.test(this.#lastLines.at(-1) ?? '');
  }

  #errorOfLogin(reason: string): Error {
    const rejection = this.#lastLines.findLast((line) => REJECTED.test(line))?.replace(/\.$/, '');
    const isDropped = rejection === undefined && this.#lastLines.some((line) => DROPPED.test(line));
    if (isDropped) return new LoginDroppedError(this.#host, reason, this.#command);
    return new LoginFailedError(this.#host, rejection ?? reason, this.#command);
  }

  #errorOfSilence(): Error {
    const limit = `within ${GREETING_MS_MAX / 1000} s`;
    if (this.#state.name !== 'loggingIn') return new HostLostError(this.#host, `has not started ${limit}`);
    return new LoginFailedError(this.#host, `there was no response ${limit}`, this.#command);
  }

  #errorOfExit(reason: string): Error {
    const host = this.#host;
    if (this.isRunning) return new HostLostError(host, `has ended (${reason})`);
    if (this.#hasLoginFailed) return this.#errorOfLogin(reason);
    if (reason.includes("unknown command 'watchdog'"))
      return new HostDiffersError(
        `${host} has an older version of Synod than the master, without a watchdog`,
      );
    return new NotInstalledError(host, reason);
  }

  #end(error: Error): void {
    if (this.#state.name === 'ended') return;
    const isSpared = this.#mayBeShared;
    this.#state = { name: 'ended', error };
    this.#cancelLimit();
    this.#channel.close();
    // A watchdog that still runs cleans up at the end of its input.
    for (const stream of this.#child.stdio) stream?.destroy();
    if (isSpared) {
      this.#child.unref();
      this.#released.resolve();
    } else this.#child.kill('SIGKILL');
    for (const request of [this.#greeted, ...this.#requests.splice(0)]) request.reject(error);
    for (const handlers of this.#processes.values()) handlers.lost(error);
    this.#processes.clear();
  }
}
