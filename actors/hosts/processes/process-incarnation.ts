import { unpackError } from '../../platform/thread-errors.ts';
import { type Deferred, deferred } from '../../platform/worker-threads.ts';
import { NodeDiedError } from '../../support/errors.ts';
import type { Launcher, NodeProcess } from './launcher.ts';
import type { FromNodeProcess, NodeCalls, NodeProcessTask } from './process-messages.ts';

/** The host's handle to one incarnation of a node in a process of its own. */
export class ProcessIncarnation {
  readonly name: string;
  /** Resolves when the program has loaded, or rejects if the process exits first. */
  readonly loaded: Promise<void>;
  /** Resolves when the process has exited. */
  readonly ended: Promise<void>;
  readonly #process: NodeProcess;
  readonly #loaded = deferred();
  readonly #calls = new Map<number, Deferred<unknown>>();
  readonly #warn: (error: Error) => void;
  #requests = 0;
  #wasKilled = false;
  #isOver = false;
  #isLost = false;
  /** Why the node has stopped. */
  #reason: { readonly error: Error | undefined } | undefined;

  constructor(launcher: Launcher, task: NodeProcessTask, warn: (error: Error) => void) {
    const ended = deferred();
    this.name = task.node;
    this.loaded = this.#loaded.promise;
    this.ended = ended.promise;
    this.#warn = warn;
    const end = (error: Error): void => {
      this.#reason ??= { error };
      this.#isOver = true;
      this.#failCalls();
      ended.resolve();
    };
    this.#process = launcher.launch(task, {
      receive: (message) => this.#receive(message),
      exited: (how) => end(new NodeDiedError(this.name, `its process ${how}`)),
      lost: (error) => {
        this.#isLost = true;
        end(error);
      },
    });
  }

  /** Whether the node's machine is out of reach, so that its process may still be running. */
  get isLost(): boolean {
    return this.#isLost;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Whether the host killed the process, and the error that stopped it. The error is undefined after
   * {@link Host.killAfter}.
   */
  get outcome(): { readonly wasKilled: boolean; readonly error: Error | undefined } {
    return { wasKilled: this.#wasKilled, error: this.#reason?.error };
  }

  go(): void {
    this.#process.send({ type: 'go' });
  }

  /**
   * Calls a method of the host in the node's process. Rejects with the method's error, or with NodeDiedError
   * if the process exits first.
   */
  call<Method extends keyof NodeCalls>(
    method: Method,
    ...args: Parameters<NodeCalls[Method]>
  ): Promise<Awaited<ReturnType<NodeCalls[Method]>>> {
    const request = ++this.#requests;
    const done = deferred<unknown>();
    this.#calls.set(request, done);
    if (this.#isOver) this.#failCalls();
    else this.#process.send({ type: 'call', request, method, args });
    return done.promise as Promise<Awaited<ReturnType<NodeCalls[Method]>>>;
  }

  /** Kills the process with SIGKILL, and resolves when it has exited. */
  kill(): Promise<void> {
    this.#wasKilled = true;
    this.#process.kill();
    return this.ended;
  }

  #receive(message: FromNodeProcess): void {
    switch (message.type) {
      case 'loaded':
        this.#loaded.resolve();
        return;
      case 'done':
        this.#calls.get(message.request)?.resolve(message.result);
        this.#calls.delete(message.request);
        return;
      case 'failed':
        this.#calls.get(message.request)?.reject(unpackError(message.error));
        this.#calls.delete(message.request);
        return;
      case 'warning':
        this.#warn(unpackError(message.error));
        return;
      case 'ended':
        this.#reason = { error: message.error && unpackError(message.error) };
        return;
      default:
        message satisfies never;
    }
  }

  #failCalls(): void {
    const reason = this.outcome.error ?? new NodeDiedError(this.name, 'it was killed');
    this.#loaded.reject(reason);
    for (const call of this.#calls.values()) call.reject(reason);
    this.#calls.clear();
  }
}
