import type { Address } from '../../core/address.ts';
import type { StateChange } from '../../core/inspection/trace.ts';
import type { ActorState } from '../../core/inspection/views.ts';
import { Node } from '../../core/node.ts';
import type { Program, ProgramContext, ReadyToStop } from '../../core/program.ts';
import { quiesce } from '../../core/program.ts';
import type { NodeWorker, WorkerPool } from '../../core/worker.ts';
import type { Cancel, Clock, World } from '../../core/world.ts';
import type { Journal } from '../../storage/journal.ts';
import { WorkerInbox } from './worker-inbox.ts';

export interface HostedNodeOptions {
  /** The name of the hosted node, regardless of which node hosts it. */
  readonly name: string;
  /** The names of the hosted node and its peers, wherever they run. */
  readonly nodes: readonly string[];
  /** The name of the hosting node. */
  readonly on: string;
  /** Higher than the run of every earlier host of this node. */
  readonly run: number;
  readonly program: (context: ProgramContext) => Program;
  readonly services: Required<Pick<ProgramContext, 'clock' | 'random' | 'timeMs' | 'alarm'>> &
    Pick<ProgramContext, 'tracer' | 'processId'>;
  readonly workers: readonly NodeWorker[];
  readonly workerPool?: WorkerPool | undefined;
  /** Must be fenced: once a later run has begun, no transaction of this run becomes durable. */
  readonly journal: Journal;
  /** Passes on a frame for a peer or for clients. The frame may be lost. */
  readonly send: World['send'];
  readonly warn: World['warn'];
  /** Called if the program throws. The hosted node has then stopped processing messages. */
  readonly failed: World['failed'];
  /** Schedules a call to {@link HostedNode.takeTurn}. */
  readonly wake: () => void;
  /** Called within each turn, before the program receives its messages. */
  readonly turnBegan?: (() => void) | undefined;
}

/**
 * A virtual node that runs on the thread of another node, which can host any number of them. Its journal is stored
 * elsewhere, so it can resume on another host. As on any node, no message leaves it before the writes that the
 * message depends on are durable.
 */
export class HostedNode implements World {
  readonly clock: Clock;
  readonly random;
  readonly journal: Journal;
  readonly store: Journal;
  readonly send: World['send'];
  readonly warn: World['warn'];
  readonly failed: World['failed'];
  readonly inspect = undefined;
  readonly #options: HostedNodeOptions;
  readonly #program: Program;
  readonly #node: Node;
  readonly #inbox = new WorkerInbox(() => this.#isTurnDue);
  #turn: (() => void) | undefined;
  /** Unlike {@link hasTurn}, this stays set while the node postpones its turn because too many commits are pending. */
  #isTurnDue = false;
  #hasRun = false;
  #isStopped = false;
  readonly #timers = new Set<Cancel>();
  #quiesced: (() => void) | undefined;
  /** Called when the program has drained, or when it stops before that. */
  #drained: (() => void) | undefined;

  constructor(options: HostedNodeOptions) {
    const { name, nodes, run, program, services, workers, workerPool, journal } = options;
    const { clock, random, timeMs, alarm } = services;
    const whileRunning =
      <Values extends unknown[]>(callback: (...values: Values) => void) =>
      (...values: Values) => {
        if (!this.#isStopped) callback(...values);
      };
    // Track timers so that `stop` can cancel them: a timer due in months would keep the stopped program in
    // memory.
    const trackTimer = (start: (due: () => void) => Cancel, callback: () => void): Cancel => {
      if (this.#isStopped) return () => {};
      const cancel = () => {
        if (this.#timers.delete(cancel)) cancelTimer();
      };
      const cancelTimer = start(() => {
        if (this.#timers.delete(cancel)) callback();
      });
      this.#timers.add(cancel);
      return cancel;
    };
    this.#options = options;
    this.random = random;
    this.clock = {
      now: () => clock.now(),
      soon: (callback) => clock.soon(whileRunning(callback)),
      after: (ms, callback) => trackTimer((due) => clock.after(ms, due), callback),
      noteWork: clock.noteWork,
    };
    this.journal = journal;
    this.store = journal;
    this.send = whileRunning(options.send);
    this.warn = options.warn;
    this.failed = whileRunning(options.failed);
    this.#node = new Node(name, this);
    this.#program = program({
      node: name,
      nodes,
      memory: 'kept',
      journal,
      store: journal,
      random,
      clock: this.clock,
      timeMs,
      alarm: (atMs, callback, earliestMs) => trackTimer((due) => alarm(atMs, due, earliestMs), callback),
      run,
      workers: workers.map((worker) => this.#inbox.attach(worker)),
      workerPool,
      inject: (role, message) => this.#node.inject(role, message),
      tracer: () => this.#tracer,
      processId: this.#options.services.processId,
    });
    this.#node.load(this.#program);
    this.#node.begin();
  }

  /** The program's broadcast address, which stands for all of its clients. */
  get everyone(): Address | undefined {
    return this.#program.everyone;
  }

  /** Delivers a frame from a peer, or from the node part of a client's address. */
  receive(frame: Uint8Array, from: string): void {
    this.#node.receive(frame, from);
  }

  /** See {@link Program.backlog}. */
  get backlog(): number {
    return this.#program.backlog?.() ?? 0;
  }

  get hasTurn(): boolean {
    return this.#turn !== undefined;
  }

  /** Runs the requested turn, if any. */
  takeTurn(): void {
    const turn = this.#turn;
    this.#turn = undefined;
    this.#hasRun = false;
    turn?.();
    if (this.#hasRun) this.#inbox.refill();
  }

  turnStep(step: string): void {
    if (step === 'taken') this.#options.turnBegan?.();
    if (step !== 'ran') return;
    this.#hasRun = true;
    this.#isTurnDue = this.hasTurn;
  }

  /** Yields the program's actors, with addresses on the hosting node. */
  *actors(): IterableIterator<ActorState> {
    for (const actor of this.#program.hosted?.actors() ?? [])
      yield {
        address: this.#hostAddressOf(actor.address),
        get snapshot() {
          return actor.snapshot;
        },
      };
  }

  /** The callback for actor state changes, if tracing is on. It reports addresses on the hosting node. */
  get #tracer(): ((change: StateChange) => void) | undefined {
    const trace = this.#options.services.tracer?.();
    return trace && ((change) => trace({ ...change, actor: this.#hostAddressOf(change.actor) }));
  }

  #hostAddressOf(address: Address): Address {
    const { on, name } = this.#options;
    return `${on}${address.slice(name.length)}` as Address;
  }

  /** See `Program.drain`. Also calls `done` when the node stops. */
  quiesce(done: () => void): void {
    this.#quiesced = done;
    quiesce(this.#program, done);
  }

  /** Lets the program finish its work before the host closes. Calls `done` once, at the latest when the node stops. */
  drain(done: () => void, ready: ReadyToStop): void {
    this.#drained = done;
    if (this.#program.drain === undefined) this.#endDrain();
    else this.#program.drain.begin(() => this.#endDrain(), ready);
  }

  #endDrain(): void {
    const done = this.#drained;
    this.#drained = undefined;
    done?.();
  }

  /**
   * Stops the program and cancels its timers. If a turn is in progress, as at the end of a drain, the program still runs to
   * the end of that turn. It then commits and sends nothing, but the host must ignore its loads and its tasks for workers.
   */
  stop(): void {
    const trace = this.#options.services.tracer?.();
    if (trace !== undefined)
      for (const { address, snapshot } of this.actors())
        trace({ actor: address, on: 'xstate.stop', before: snapshot?.value ?? null, after: null });
    this.#isStopped = true;
    this.#node.halt();
    this.#program.stop?.();
    for (const cancel of this.#timers) cancel();
    this.#quiesced?.();
    this.#endDrain();
  }

  requestTurn(turn: () => void): void {
    this.#turn = turn;
    this.#isTurnDue = true;
    this.#options.wake();
  }
}
