import type { MessagePort } from 'node:worker_threads';
import type { InspectionEvent } from '../../../core/inspection/inspection.ts';
import type { ProbeReference } from '../../../core/inspection/probe.ts';
import type { At, NodeEvent } from '../../../core/inspection/trace.ts';
import type { NodeQuery, NodeResponses } from '../../../core/inspection/views.ts';
import type { Cancel } from '../../../core/world.ts';
import type { ClusterView } from '../../../network/identity/member-record.ts';
import { realClock } from '../../../platform/real-time.ts';
import { packError, startErrorOf, unpackError } from '../../../platform/thread-errors.ts';
import { deferred } from '../../../platform/worker-threads.ts';
import type { Memory } from '../../../storage/memory.ts';
import { isOutOfMemory, isSynodError, NodeDiedError, StartFailedError } from '../../../support/errors.ts';
import { createLink, Link } from '../links/link.ts';
import type { PeerLink } from '../links/link-table.ts';
import { isPausedInDebugger } from '../workers/debugger-probe.ts';
import type { HostMessage, NodeMessage, NodeThreadTask } from './node-messages.ts';
import type { NodeThread } from './node-threads.ts';

/** Callbacks for the output of an incarnation. */
export interface NodeIncarnationHandlers {
  frame(frame: Uint8Array): void;
  warn(error: Error): void;
  /** @throws a disk error. */
  raiseFormat(format: number): void;
  /** Called when the node becomes idle or busy. */
  idle(isIdle: boolean): void;
  inspection(event: InspectionEvent): void;
  traced(records: readonly At<NodeEvent>[]): void;
}

/** How an incarnation stopped. */
export interface NodeOutcome {
  /** Whether the node's actors ever ran. */
  readonly wasRunning: boolean;
  /** Whether the host stopped the node deliberately, before any failure. */
  readonly wasKilled: boolean;
  /** The failure, if any. Undefined after {@link Host.killAfter}. */
  readonly error: Error | undefined;
}

/** The host's handle to one incarnation of a node, from the start of its thread until the thread exits. */
export class NodeIncarnation {
  readonly name: string;
  /** The data status that the incarnation started with. */
  readonly memory: Memory;
  /** Resolves when the program has loaded, or rejects if the node stops first. */
  readonly loaded: Promise<void>;
  /** Resolves when the actors have run their first turn, or rejects if the node stops first. */
  readonly running: Promise<void>;
  /** Resolves when the thread has exited and all its messages have been handled. */
  readonly ended: Promise<void>;

  readonly #thread: NodeThread;
  readonly #handlers: NodeIncarnationHandlers;
  readonly #host: Link<HostMessage, NodeMessage>;
  readonly #abort = new AbortController();
  readonly #loaded = deferred();
  readonly #running = deferred();
  readonly #closed = deferred();
  readonly #quiesced = deferred();
  readonly #drained = deferred();
  readonly #pending = new Map<number, (response: unknown) => void>();
  #cluster: ClusterView | undefined;
  #requests = 0;
  #wasRunning = false;
  #wasKilled = false;
  #isOver = false;
  #hasEnded = false;
  #hasLoaded = false;
  #startingWorkers = 0;
  #graceMs: number | undefined;
  #draining: Promise<void> | undefined;
  #stopLimit: Cancel = () => {};
  #reason: { readonly error: Error | undefined } | undefined;

  /** Starts the incarnation on a thread. The thread exits when the incarnation stops. */
  constructor(thread: NodeThread, task: Omit<NodeThreadTask, 'host'>, handlers: NodeIncarnationHandlers) {
    this.name = task.name;
    this.memory = task.memory;
    this.#handlers = handlers;
    this.#thread = thread;
    this.loaded = this.#loaded.promise;
    this.running = this.#running.promise;
    const [ours, theirs] = createLink();
    this.#host = new Link(ours, {
      frame: (frame) => handlers.frame(frame),
      message: (message) => this.#receive(message),
      closed: () => this.#closed.resolve(),
    });
    this.#host.unref();
    const ports = [
      theirs.port,
      ...(task.disks === undefined ? [] : [task.disks.journalDisk, task.disks.storeDisk]),
    ];
    this.ended = this.#run(thread, { ...task, host: theirs }, ports);
    void this.ended.then(() => {
      this.#hasEnded = true;
      for (const request of this.#pending.keys()) this.#respond(request);
    });
  }

  /** Whether the actors are running. */
  get isRunning(): boolean {
    return this.#wasRunning && !this.#abort.signal.aborted && !this.#isOver;
  }

  /** The cluster that admitted the node. Undefined if all nodes run in one process. */
  get cluster(): ClusterView | undefined {
    return this.#cluster;
  }

  get outcome(): NodeOutcome {
    return { wasRunning: this.#wasRunning, wasKilled: this.#wasKilled, error: this.#reason?.error };
  }

  post(message: HostMessage, transfer: readonly MessagePort[] = []): void {
    this.#host.post(message, transfer);
  }

  /** The id of the last frame sent to the node. */
  get lastSent(): string {
    return this.#host.lastSent;
  }

  get nextSent(): string {
    return this.#host.nextSent;
  }

  /** The id of the last frame received from the node. */
  get lastReceived(): string {
    return this.#host.lastReceived;
  }

  /** Sends a frame to the node. Returns false if the thread's queue is full. */
  send(frame: Uint8Array<ArrayBuffer>): boolean {
    return this.#host.send(frame);
  }

  /** Updates one of the node's links. Resolves when the node has applied the change or has stopped. */
  async setLink(link: PeerLink): Promise<void> {
    await this.#request((request) => ({ type: 'link', link, request }));
  }

  /** Sends an inspection query to the node. Resolves with undefined if the node has stopped. */
  async ask<About extends keyof NodeResponses>(
    query: NodeQuery<About>,
  ): Promise<NodeResponses[About] | undefined> {
    return (await this.#ask(query)) as NodeResponses[About] | undefined;
  }

  probe(probe: ProbeReference): Promise<unknown> {
    return this.#ask(probe);
  }

  #ask(query: NodeQuery | ProbeReference): Promise<unknown> {
    return this.#request((request) => ({ type: 'ask', request, query }));
  }

  /** Does not race with {@link ended}, because that would retain every response until the node ends. */
  #request(messageOf: (request: number) => HostMessage): Promise<unknown> {
    if (this.#hasEnded) return Promise.resolve();
    const request = ++this.#requests;
    this.#host.post(messageOf(request));
    return new Promise((resolve) => this.#pending.set(request, resolve));
  }

  #respond(request: number, response?: unknown): void {
    this.#pending.get(request)?.(response);
    this.#pending.delete(request);
  }

  /** Whether the node runs a program that must be drained before the host closes. */
  get needsDrain(): boolean {
    return this.isRunning && this.#graceMs !== undefined;
  }

  /**
   * Resolves when the program has drained, its grace period has passed, or the node has stopped. The node
   * keeps running.
   */
  drain(): Promise<void> {
    this.#draining ??= this.#drain();
    return this.#draining;
  }

  /** Resolves when the program has finished its running work, or the node has stopped. Call it at most once. */
  async quiesce(): Promise<void> {
    this.post({ type: 'quiesce' });
    await Promise.race([this.#quiesced.promise, this.ended]);
  }

  async #drain(): Promise<void> {
    this.post({ type: 'drain' });
    // The timer runs on this thread, because the node's thread may be blocked.
    const cancel = realClock.after(this.#graceMs ?? 0, () => this.#drained.resolve());
    await Promise.race([this.#drained.promise, this.ended]);
    cancel();
  }

  /** Terminates the thread at an arbitrary instruction outside LMDB. Resolves when it has exited. */
  end(): Promise<void> {
    if (this.#reason === undefined) {
      this.#wasKilled = true;
      this.#reason = { error: undefined };
    }
    this.#abort.abort();
    return this.ended;
  }

  /** Terminates the thread because of an error. */
  fail(cause: Error): void {
    this.#reason ??= { error: this.#failureOf(cause) };
    this.#abort.abort();
  }

  async #run(thread: NodeThread, task: NodeThreadTask, ports: readonly MessagePort[]): Promise<void> {
    let cause: unknown;
    try {
      await thread.run(task, ports, this.#abort.signal);
    } catch (error) {
      cause = error;
    }
    this.#isOver = true;
    // Resume time, so that the other nodes notice the exit.
    this.#handlers.idle(false);
    this.#stopLimit();
    // Transferred ports close with the thread. These calls cover a task that no thread ever accepted.
    for (const port of ports) port.close();
    await this.#closed.promise;
    await thread.close();
    this.#reason ??= { error: this.#failureOf(cause) };
    const reason = this.#reason.error ?? new NodeDiedError(this.name, 'it was killed during startup');
    this.#loaded.reject(reason);
    this.#running.reject(reason);
  }

  /** Converts the cause of the thread's exit to the error that the host reports. */
  #failureOf(cause: unknown): Error {
    // An error loses its class when it crosses threads, so rebuild it.
    if (isSynodError(cause)) return unpackError(packError(cause));
    if (this.#hasLoaded || isOutOfMemory(cause)) return new NodeDiedError(this.name, cause);
    return startErrorOf(this.name, cause);
  }

  #limitLoading(): void {
    const overdue = (cause: Error): void => {
      this.#reason ??= { error: new StartFailedError(this.name, cause) };
      this.#abort.abort();
    };
    this.#stopLimit = this.#thread.limitLoading(overdue, { isWaiting: () => this.#startingWorkers > 0 });
  }

  #raiseFormat(format: number, flag: Int32Array): void {
    try {
      this.#handlers.raiseFormat(format);
      Atomics.store(flag, 0, 1);
      Atomics.notify(flag, 0);
    } catch (error) {
      this.#receive({ type: 'failed', error: packError(error) });
    }
  }

  #receive(message: NodeMessage): void {
    switch (message.type) {
      case 'opened':
        if (!message.awaitsAdmission) this.#limitLoading();
        return;
      case 'admitted':
        this.#cluster = message.cluster;
        this.#limitLoading();
        return;
      case 'startingWorkers':
        this.#startingWorkers = message.count;
        return;
      case 'probeDebugger': {
        const { threadId } = message;
        void isPausedInDebugger(threadId).then((isPaused) =>
          this.post({ type: 'probed', threadId, isPaused }),
        );
        return;
      }
      case 'raiseFormat':
        this.#raiseFormat(message.format, message.flag);
        return;
      case 'quiesced':
        this.#quiesced.resolve();
        return;
      case 'drained':
        this.#drained.resolve();
        return;
      case 'loaded':
        this.#graceMs = message.graceMs;
        this.#hasLoaded = true;
        this.#stopLimit();
        this.#loaded.resolve();
        return;
      case 'running':
        this.#wasRunning = true;
        this.#running.resolve();
        return;
      case 'linked':
        this.#respond(message.request);
        return;
      case 'answer':
        this.#respond(message.request, message.answer);
        return;
      case 'idle':
        this.#handlers.idle(message.isIdle);
        return;
      case 'warning':
        this.#handlers.warn(unpackError(message.error));
        return;
      case 'inspection':
        this.#handlers.inspection(message.event);
        return;
      case 'traced':
        this.#handlers.traced(message.records);
        return;
      case 'failed':
        this.fail(unpackError(message.error));
        return;
      case 'counted':
        this.#reason ??= { error: undefined };
        return;
      default:
        message satisfies never;
    }
  }
}
