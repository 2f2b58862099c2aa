import type { Quiet } from '../../core/idle-watch.ts';
import type { InspectionEvent } from '../../core/inspection/inspection.ts';
import type {
  DiskName,
  EndReason,
  IncarnationEvent,
  StateChange,
  TraceEvent,
} from '../../core/inspection/trace.ts';
import { Node } from '../../core/node.ts';
import type { NodeWorker, WorkerReference } from '../../core/worker.ts';
import type { Alarm, Cancel, Clock, KeepsDone, Random, TurnStep, World } from '../../core/world.ts';
import { type MemoryDisk, MemoryJournal } from '../../storage/memory-journal.ts';
import { Interruption } from './errors.ts';
import type { EventLoop } from './event-loop.ts';
import { derivedRandom, drawMicroseconds } from './seed.ts';
import type { DiskSettings, Pace } from './settings.ts';
import { simulatedAlarms } from './simulated-alarms.ts';
import { SimulatedWorker, type SimulatedWorkerHome } from './simulated-worker.ts';
import type { VirtualClock } from './virtual-clock.ts';

interface SimulatedNodeOptions {
  readonly name: string;
  /** The incarnation number, starting at 1. */
  readonly incarnation: number;
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly loop: EventLoop;
  /** The speed of the node's clock relative to `clock`. */
  readonly clockRate: number;
  /** The disks as the previous incarnation left them. */
  readonly disk: MemoryDisk;
  readonly storeDisk: MemoryDisk;
  /**
   * Undefined for in-memory journals: writes are durable immediately, and the host erases the disks when the
   * node stops.
   */
  readonly diskSettings: DiskSettings | undefined;
  readonly send: (to: string, frame: Uint8Array<ArrayBuffer>) => void;
  /** Returns whether the node's frames can reach another node. Undefined if idle time is not skipped. */
  readonly reaches: ((node: string) => boolean) | undefined;
  /** Returns the node's current speed. */
  readonly pace: () => Pace;
  readonly failed: (error: unknown) => void;
  /** Called when the node has crashed in mid-turn because of `interruptAt`. */
  readonly interrupted: () => void;
  readonly warn: (error: Error) => void;
  readonly inspector: () => ((event: InspectionEvent) => void) | undefined;
  readonly reportLifecycle: (event: IncarnationEvent, error?: unknown) => void;
  readonly onTurn: ((node: string) => void) | undefined;
  readonly keepsDone: KeepsDone | undefined;
  readonly checkLocal: World['checkLocal'];
  readonly loadWorker: SimulatedWorkerHome['loadWorker'];
  /** Returns the trace listener, or undefined while tracing is off. */
  readonly tracer: () => ((event: TraceEvent) => void) | undefined;
}

const BUSY: Quiet = { quietMs: 0, timerMsMax: 0 };

/** One incarnation of a simulated node, from start to crash, and the world that it runs in. */
export class SimulatedNode implements World {
  readonly name: string;
  readonly node: Node;
  readonly clock: Clock;
  readonly alarm: Alarm;
  readonly reaches: ((node: string) => boolean) | undefined;
  readonly random: Random;
  readonly journal: MemoryJournal;
  readonly store: MemoryJournal;
  readonly #options: SimulatedNodeOptions;
  readonly #diskRandom: Random;
  readonly #paceRandom: Random;
  readonly #workerRandom: Random;
  readonly #workers: SimulatedWorker[] = [];
  /** Workers load one at a time, so that real time does not affect their order. */
  #workersLoaded: Promise<unknown> = Promise.resolve();
  #interruption: { readonly step: TurnStep; left: number } | undefined;
  /** The end of the current pause in microseconds. */
  #pausedUntil = 0;
  /** The total length of the work that has been declared, in microseconds. */
  #worked = 0;
  /** When the work so far will be done, in microseconds. The node's clock is already there, and its events wait. */
  #workedUntil = 0;
  #running = false;
  #ended = false;

  constructor(options: SimulatedNodeOptions) {
    const { name, incarnation, seed, clock, clockRate, disk, storeDisk } = options;
    this.name = name;
    this.#options = options;
    this.reaches = options.reaches;
    this.random = derivedRandom(seed, 'node', name, incarnation);
    this.#diskRandom = derivedRandom(seed, 'disk', name, incarnation);
    this.#paceRandom = derivedRandom(seed, 'pace', name, incarnation);
    this.#workerRandom = derivedRandom(seed, 'workers', name, incarnation);
    this.alarm = simulatedAlarms(clock, (run) => this.#whileAlive(run, { event: 'timer', node: name }));
    this.clock = {
      now: () => (clock.runningMs + this.#aheadMs) * clockRate,
      soon: (run) =>
        clock.soon(() => {
          if (!this.#ended) run();
        }),
      after: (ms, run) =>
        clock.after(this.#aheadMs + ms / clockRate, this.#whileAlive(run, { event: 'timer', node: name })),
      busyMs: () => (this.#worked - Math.max(0, this.#workedUntil - clock.nowMicroseconds)) / 1000,
      noteWork: (units) => {
        const { workMs = 0 } = options.pace();
        if (workMs === 0) return;
        const work = Math.round(1000 * units * workMs);
        this.#worked += work;
        this.#workedUntil = Math.max(this.#workedUntil, clock.nowMicroseconds) + work;
        this.#pausedUntil = Math.max(this.#pausedUntil, this.#workedUntil);
      },
    };
    this.journal = new MemoryJournal({ disk, flush: (run) => this.#flush('journal', run) });
    this.store = new MemoryJournal({ disk: storeDisk, flush: (run) => this.#flush('store', run) });
    this.node = new Node(name, this);
  }

  get inspect(): ((event: InspectionEvent) => void) | undefined {
    return this.#options.inspector();
  }

  get checkLocal(): World['checkLocal'] {
    return this.#options.checkLocal;
  }

  get keepsDone(): KeepsDone | undefined {
    return this.#options.keepsDone;
  }

  get traceState(): ((change: StateChange) => void) | undefined {
    const trace = this.#options.tracer();
    return trace && ((change) => trace({ event: 'state', node: this.name, ...change }));
  }

  /** Runs the actors' first turn, and starts accepting frames. */
  run(): void {
    const { incarnation, reportLifecycle } = this.#options;
    this.#running = true;
    reportLifecycle({ event: 'start', node: this.name, life: incarnation });
    this.node.begin();
    this.#options.onTurn?.(this.name);
  }

  get isRunning(): boolean {
    return this.#running && !this.#ended;
  }

  get hasEnded(): boolean {
    return this.#ended;
  }

  /**
   * How long the node has been without work, in virtual milliseconds. Undefined if the node has no timers
   * that a pause would stop.
   */
  get quiet(): Quiet | undefined {
    const { clock, clockRate } = this.#options;
    if (!this.#running || clock.nowMicroseconds < this.#pausedUntil) return BUSY;
    const { quiet, hasTimers } = this.node;
    // Without declared keep-alives, any timer may be work.
    if (quiet === undefined) return hasTimers ? BUSY : undefined;
    return { quietMs: quiet.quietMs / clockRate, timerMsMax: quiet.timerMsMax / clockRate };
  }

  readonly afterRunning = (ms: number, run: () => void): Cancel => {
    const { clock, clockRate } = this.#options;
    return clock.afterRunning(ms / clockRate, this.#whileAlive(run, { event: 'timer', node: this.name }));
  };

  requestTurn(turn: () => void): void {
    const { onTurn } = this.#options;
    const { turnMsMax } = this.#options.pace();
    // Without a delay, the turn runs at the current instant, after the frames that are already scheduled for
    // that instant.
    const ms = turnMsMax === 0 ? 0 : this.#paceRandom.next() * turnMsMax;
    const run = () => {
      turn();
      onTurn?.(this.name);
    };
    this.#options.clock.after(ms, this.#whileAlive(run, { event: 'turn', node: this.name }));
  }

  /** Implements `ProgramContext.unpausedMs`. */
  readonly unpausedMs = (): number => (this.#options.clock.now() + this.#aheadMs) * this.#options.clockRate;

  /** Implements `StartWorker`. */
  async startWorker(reference: WorkerReference): Promise<NodeWorker> {
    const { clock, loop, pace } = this.#options;
    const worker = new SimulatedWorker(reference, {
      // As on threads, a worker's clock does not pause.
      clock: { ...this.clock, now: this.unpausedMs },
      timeMs: () => clock.epochMs + clock.now(),
      alarm: this.alarm,
      hop: (run) => {
        const { turnMsMax } = pace();
        clock.after(turnMsMax === 0 ? 0 : this.#workerRandom.next() * turnMsMax, this.#whileAlive(run));
      },
      whileAlive: (run) => this.#whileAlive(run),
      settle: () => loop.reachClients(),
      load: (work) => loop.load(work),
      loadWorker: this.#options.loadWorker,
      failed: (error) => this.failed(error),
    });
    const loaded = this.#workersLoaded.then(() => worker.start());
    this.#workersLoaded = loaded.catch(() => {});
    await loaded;
    this.#workers.push(worker);
    return worker;
  }

  /** Crashes the worker at `index` modulo the number of workers, if there are any. */
  crashWorker(index: number): void {
    this.#workers.at(index % this.#workers.length)?.crash();
  }

  /** Throws an {@link Interruption} if the node is set to crash at this step. */
  turnStep(step: TurnStep): void {
    const interruption = this.#interruption;
    if (interruption?.step !== step) return;
    interruption.left -= 1;
    if (interruption.left <= 0)
      throw new Interruption(`${this.name} was interrupted in the middle of a turn`);
  }

  /**
   * Crashes the node the `turns`-th time from now that a turn reaches `step`. An undefined step cancels the
   * crash.
   */
  interruptAt(step: TurnStep | undefined, turns: number): void {
    this.#interruption = step && { step, left: turns };
  }

  /** See `Node.noteArriving`. A paused node notices nothing. */
  noteArriving(from: string): void {
    if (this.#options.clock.nowMicroseconds >= this.#pausedUntil) this.node.noteArriving(from);
  }

  /** Pauses the node for `ms` milliseconds. */
  pause(ms: number): void {
    this.#pausedUntil = this.#options.clock.nowMicroseconds + Math.round(ms * 1000);
  }

  send(to: string, frame: Uint8Array<ArrayBuffer>): void {
    if (!this.#ended) this.#options.send(to, frame);
  }

  failed(error: unknown): void {
    if (this.#ended) return;
    if (error instanceof Interruption) this.#options.interrupted();
    else this.#options.failed(error);
  }

  warn(error: Error): void {
    this.#options.warn(error);
  }

  /**
   * Crashes the node with torn writes: some records of the transaction that each disk was about to write are
   * left on that disk, damaged. Returns the affected disks.
   */
  endTorn(): DiskName[] {
    const lands = () => this.#diskRandom.next() < 0.5;
    const torn: DiskName[] = [];
    for (const disk of ['journal', 'store'] as const) if (this[disk].tear(lands)) torn.push(disk);
    this.end('killed');
    return torn;
  }

  /**
   * Crashes the node immediately, and discards its unflushed transactions. Frames that it has sent stay in
   * flight.
   */
  end(reason: EndReason, error?: unknown): void {
    if (this.#ended) return;
    this.#ended = true;
    this.node.halt();
    const unflushed = this.journal.waiting + this.store.waiting;
    const kept = this.#crash(this.journal) + this.#crash(this.store);
    const { incarnation, reportLifecycle } = this.#options;
    const lost = unflushed - kept;
    reportLifecycle({ event: 'crash', node: this.name, life: incarnation, reason, lost, kept }, error);
  }

  get #aheadMs(): number {
    return Math.max(this.#workedUntil - this.#options.clock.nowMicroseconds, 0) / 1000;
  }

  /** Crashes a journal, and returns how many unacknowledged transactions survive. */
  #crash(journal: MemoryJournal): number {
    const { keptUnflushedProbability = 0 } = this.#options.diskSettings ?? {};
    let kept = 0;
    while (kept < journal.waiting && this.#diskRandom.next() < keptUnflushedProbability) kept += 1;
    journal.crash(kept);
    return kept;
  }

  #flush(disk: DiskName, run: () => void): void {
    const { clock, diskSettings } = this.#options;
    if (diskSettings === undefined) {
      // Complete the flush after the turn, so that early messages are sent first.
      this.clock.soon(run);
      return;
    }
    const { flushMsMin } = diskSettings;
    const { flushMsMax } = this.#options.pace();
    const transactions = this[disk].waiting;
    const sinceMs = clock.now();
    clock.at(
      clock.nowMicroseconds +
        drawMicroseconds(this.#diskRandom, flushMsMin, Math.max(flushMsMin, flushMsMax)),
      this.#whileAlive(run, { event: 'flush', node: this.name, disk, transactions, sinceMs }),
    );
  }

  #whileAlive(run: () => void, event?: TraceEvent): () => void {
    const happen = () => {
      if (this.#ended) return;
      const { clock, tracer } = this.#options;
      if (clock.nowMicroseconds < this.#pausedUntil) {
        clock.at(this.#pausedUntil, happen);
        return;
      }
      if (event !== undefined) tracer()?.(event);
      run();
    };
    return happen;
  }
}
