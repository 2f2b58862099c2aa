import type { Envelope } from '../../../../actors/core/address.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import type { StateChange } from '../../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../../actors/core/inspection/views.ts';
import { Node, type NodeState } from '../../../../actors/core/node.ts';
import type { Timer } from '../../../../actors/core/timers.ts';
import type { Clock, Random, World } from '../../../../actors/core/world.ts';
import type { JournalKey } from '../../../../actors/storage/journal.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { checkLocalFlood } from '../../simulation/user-protocol/flood.ts';
import { type DiskListener, watchDisk } from '../../simulation/watch/disk-watch.ts';
import type { Frames } from '../frames.ts';
import type { LoadNode, UserProtocolModel } from '../protocol-model.ts';
import { Draws } from './draws.ts';
import { type DiskImage, roundedMs } from './identity.ts';
import type { NodeEvent, TaskKind, Unflushed } from './node-events.ts';

/** A frame that a node has sent. */
export interface SentFrame {
  readonly to: string;
  readonly frame: Uint8Array<ArrayBuffer>;
}

/** A record that has reached the journal. */
export interface WrittenRecord {
  readonly key: JournalKey;
  readonly value: Uint8Array;
}

/** Whether a node has nothing to do, has crashed, or has paused before a task. */
export type Phase = 'idle' | 'down' | TaskKind;

export interface NodeRunOptions {
  readonly name: string;
  readonly nodes: readonly string[];
  /** The disks to start from. */
  readonly image: DiskImage;
  readonly frames: Frames;
  readonly watchers: readonly DiskListener[];
  readonly user: Pick<UserProtocolModel, 'run' | 'needsTime' | 'keepsDone'> | undefined;
  /** Whether to record the changes of state values. */
  readonly isTraced: boolean;
  /** Sets the clock ahead from the start. */
  readonly shiftMs: number;
}

/**
 * After this many consecutive timers without an effect, the node is considered to have nothing to wait for.
 */
const IDLE_TIMERS_MAX = 40;

/** The maximum number of turns and flushes that one event may cause. */
const RUNS_MAX = 1000;

/** How long before its next timer a late node runs. */
const MARGIN_MS = 0.1;

/**
 * Runs a single node, using the same class as on threads, in a world that advances only on request. The
 * search delivers a frame or advances the clock, and the node then runs until it is idle and all its flushes
 * are complete, unless the event makes it pause or crash earlier.
 */
export class NodeRun implements World {
  readonly random: Random;
  readonly clock: Clock;
  /** Any timer may fire at any time here, and measured times would make all states differ. */
  readonly hasFixedTimeouts = true;
  readonly journal: MemoryJournal;
  readonly store: MemoryJournal;
  readonly inspect = undefined;
  readonly traceState: World['traceState'];
  readonly keepsDone: World['keepsDone'];
  readonly checkLocal = checkLocalFlood;
  coverage: World['coverage'];
  /** The changes of state values that the caller has not removed yet. */
  readonly changes: StateChange[] = [];
  readonly name: string;
  readonly draws: Draws;
  /** The tasks that the last event has run. */
  tasks: TaskKind[] = [];
  /** The transactions that were waiting when the node crashed. */
  unflushed: Unflushed | undefined;
  phase: Phase = 'idle';
  #event: NodeEvent = { kind: 'resume' };
  /** The timers before the last event. */
  #timers: readonly Timer[] = [];
  readonly #frames: Frames;
  readonly #user: NodeRunOptions['user'];
  readonly #nodes: readonly string[];
  readonly #node: Node;
  readonly #starts: number;
  readonly #disks = { journal: new MemoryDisk(), store: new MemoryDisk() };
  readonly #turns: (() => void)[] = [];
  readonly #flushes: (() => void)[] = [];
  #nowMs: number;
  #wakeUp: (() => void) | undefined;
  #sent: SentFrame[] = [];
  #written: WrittenRecord[] = [];
  #failure: unknown;
  /** The number of frames sent before the first flush completed. */
  #early: number | undefined;

  constructor({ name, nodes, image, frames, watchers, user, isTraced, shiftMs }: NodeRunOptions) {
    this.#user = user;
    this.keepsDone = user?.keepsDone;
    this.#frames = frames;
    this.#nowMs = image.nowMs + shiftMs;
    this.traceState = isTraced ? (change) => this.changes.push(change) : undefined;
    this.name = name;
    this.#nodes = nodes;
    this.#starts = image.starts + 1;
    this.draws = new Draws(nodes.indexOf(name), nodes.length, this.#starts, user !== undefined);
    this.random = this.draws.random;
    for (const disk of ['journal', 'store'] as const) {
      for (const record of image[disk].from('')) this.#disks[disk].records.put(record);
    }
    this.#watch(watchers);
    this.journal = this.#journalOn(this.#disks.journal);
    this.store = this.#journalOn(this.#disks.store);
    this.clock = {
      now: () => this.#nowMs,
      soon: (run) => void this.#turns.push(run),
      after: (ms, run) => this.#after(ms, run),
    };
    // With `lingerMs: 0`, sending a frame needs no timer.
    this.#node = new Node(name, this, { lingerMs: 0 });
  }

  /** Loads the program and runs the actors' first turn. */
  async start(load: LoadNode, event: NodeEvent): Promise<void> {
    this.#begin(event);
    const { journal, store, random, clock } = this;
    const memory = this.#starts === 1 ? 'new' : 'kept';
    const inject = this.#node.inject.bind(this.#node);
    const program = await load({
      node: this.name,
      nodes: this.#nodes,
      memory,
      journal,
      store,
      random,
      clock,
      timeMs: clock.now,
      inject,
    });
    this.#runWatched(() => this.#node.load(program));
    this.#turns.push(() => this.#node.begin());
    this.#settle();
  }

  /** Applies any event after the start. Returns false if only time has passed, without an effect. */
  apply(event: NodeEvent): boolean {
    this.#begin(event);
    if (event.kind === 'time') return this.#passTime();
    if (event.kind === 'pass') return this.#passMs(event.ms);
    // Copy the frame, because decoded messages are views into it and other runs receive the same frame.
    if (event.kind === 'frame') this.#node.receive(this.#frames.bytesOf(event.frame).slice(), event.from);
    this.#settle();
    return true;
  }

  #begin(event: NodeEvent): void {
    const { crashesAt } = event;
    this.#event = event;
    this.#timers = this.state.timers;
    this.tasks = [];
    this.draws.beginEvent(event);
    if (crashesAt && 'type' in crashesAt)
      this.#node.killAfter(crashesAt.sends, [crashesAt.type], () => this.#crash());
  }

  /** Advances the node's clock until a timer causes a send, a write or a state change. */
  #passTime(): boolean {
    for (let timers = 0; timers < IDLE_TIMERS_MAX; timers++) {
      // The timers that are due already wait for the turn of a paused node.
      const dueMs = firstDueMs(this.state.timers.filter((timer) => timer.dueMs > this.#nowMs));
      if (dueMs === Number.POSITIVE_INFINITY) return false;
      if (this.#wakeUpAt(dueMs)) return true;
    }
    return false;
  }

  #passMs(ms: number): boolean {
    this.#nowMs += ms;
    return roundedMs(this.nextTimerMs) <= 0 && this.#wakeUpAt(firstDueMs(this.state.timers));
  }

  /**
   * Returns whether the timers had an effect. The node may have asked to wake up earlier, for a timer that it has
   * cancelled since. Ignoring that gives equal states the same tasks.
   */
  #wakeUpAt(dueMs: number): boolean {
    const [before, wasIdle, wakeUp] = [this.#activity(), this.phase === 'idle', this.#wakeUp];
    this.#wakeUp = undefined;
    this.#nowMs = Math.max(this.#nowMs, dueMs);
    wakeUp?.();
    this.#settle();
    return !wasIdle || this.phase !== 'idle' || this.#activity() !== before;
  }

  /** The number of tasks that a paused node could run next. */
  get pending(): number {
    return this.#turns.length + this.#flushes.length;
  }

  /** If the last event has started a timer beside older ones, how much later it could have occurred. Otherwise 0. */
  get slackMs(): number {
    const { timers } = this.state;
    const older = timers.filter((timer) => this.#timers.includes(timer));
    const ms = roundedMs(firstDueMs(older) - this.#nowMs - MARGIN_MS);
    return older.length < timers.length && Number.isFinite(ms) ? ms : 0;
  }

  /** Whether the last event has started a timer that is still running. */
  get hasNewTimer(): boolean {
    return this.state.timers.some((timer) => !this.#timers.includes(timer));
  }

  /** The time until the node's next timer. */
  get nextTimerMs(): number {
    return firstDueMs(this.state.timers) - this.#nowMs;
  }

  /**
   * Attaches new watchers and replays the existing records to them. Errors in that replay are ignored, since
   * those records were already checked.
   */
  #watch(watchers: readonly DiskListener[]): void {
    const { journal } = this.#disks;
    let isLive = false;
    const recorder: DiskListener = {
      put: (_disk, key, value) => {
        if (isLive) this.#written.push({ key, value });
      },
    };
    watchDisk(this.name, journal, [recorder, ...watchers], (check) => {
      try {
        check();
      } catch (error) {
        if (isLive) this.failed(error);
      }
    });
    for (const { key, value } of journal.records.copy().from('')) journal.write({ key, value });
    isLive = true;
  }

  /**
   * Returns and clears the frames sent since the last call. `early` counts those sent before the first flush,
   * if there was a flush.
   */
  takeSent(): { readonly sent: readonly SentFrame[]; readonly early: number | undefined } {
    const taken = { sent: this.#sent, early: this.#early };
    this.#sent = [];
    this.#early = undefined;
    return taken;
  }

  /** Returns and clears the records that have reached the journal since the last call. */
  takeWritten(): readonly WrittenRecord[] {
    const written = this.#written;
    this.#written = [];
    return written;
  }

  /** The error that made the node fail, if any. */
  get failure(): unknown {
    return this.#failure;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get state(): NodeState {
    return this.#node.state;
  }

  get waitingMessages(): Envelope[] {
    return this.#node.waitingMessages;
  }

  /** The content that the disks would have if the node crashed now. */
  get image(): DiskImage {
    const { journal, store } = this.#disks;
    const nowMs = this.#user?.needsTime ? this.#nowMs : 0;
    return { journal: journal.records.copy(), store: store.records.copy(), starts: this.#starts, nowMs };
  }

  get contents(): NodeContents {
    return this.#node.contents;
  }

  actors(selection: ActorSelection): readonly ActorView[] {
    return this.#node.actors(selection);
  }

  requestTurn(turn: () => void): void {
    this.#turns.push(turn);
  }

  send(to: string, frame: Uint8Array<ArrayBuffer>): void {
    this.#sent.push({ to, frame });
  }

  failed(error: unknown): void {
    this.#failure ??= error;
  }

  warn(): void {}

  #journalOn(disk: MemoryDisk): MemoryJournal {
    const flush = (run: () => void) => {
      this.#early ??= this.#sent.length;
      run();
    };
    return new MemoryJournal({ disk, flush: (run) => void this.#flushes.push(() => flush(run)) });
  }

  #after(ms: number, run: () => void): () => void {
    if (ms <= 0) {
      this.#turns.push(run);
      return () => {};
    }
    // A node requests only one wake-up at a time, for its next timer.
    this.#wakeUp = run;
    return () => {
      if (this.#wakeUp === run) this.#wakeUp = undefined;
    };
  }

  /**
   * Runs the node until it is idle. Turns run before flushes, so frames that need not wait for a flush are
   * sent first.
   */
  #settle(): void {
    this.#nowMs += this.#event.lateMs ?? 0;
    this.#runWatched(() => this.#runTasks());
  }

  #runTasks(): void {
    const { pausesAt, crashesAt } = this.#event;
    for (let runs = 0; runs < RUNS_MAX; runs++) {
      if (this.phase === 'down') return;
      this.phase = this.#nextPhase();
      if (this.phase === 'idle' || this.tasks.length === pausesAt) return;
      if (crashesAt && 'task' in crashesAt && crashesAt.task === this.tasks.length) this.#crash();
      else this.#runTask(this.phase);
    }
    this.failed(new Error('the node never becomes idle, although it receives no input'));
  }

  #nextPhase(): TaskKind | 'idle' {
    if (this.#turns.length === 0) return this.#flushes.length === 0 ? 'idle' : 'flush';
    return this.tasks.length === 0 && this.#event.kind !== 'resume' ? 'input' : 'turn';
  }

  #runTask(kind: TaskKind): void {
    const index = this.#event.kind === 'resume' && this.tasks.length === 0 ? (this.#event.first ?? 0) : 0;
    const { length } = this.#turns;
    const [task] = index < length ? this.#turns.splice(index, 1) : this.#flushes.splice(index - length, 1);
    this.tasks.push(kind);
    this.draws.beginTurn();
    task!();
  }

  #runWatched(code: () => void): void {
    if (this.#user === undefined) code();
    else this.#user.run(code);
  }

  #crash(): void {
    const [journal, store] = this.#event.crashesAt!.kept ?? [];
    this.unflushed = [this.journal.waiting, this.store.waiting];
    this.phase = 'down';
    this.#early ??= this.#sent.length;
    this.journal.crash(journal);
    this.store.crash(store);
  }

  #activity(): string {
    const { actors, timers } = this.#node.state;
    // A user's timer may change only a context, for example to count ticks.
    if (this.#user !== undefined) return timers.map(({ sequence }) => sequence).join();
    const values = actors.map(({ snapshot }) => snapshot.value);
    return `${this.#sent.length} ${this.journal.flushes} ${JSON.stringify(values)}`;
  }
}

function firstDueMs(timers: readonly Timer[]): number {
  return timers.reduce((first, { dueMs }) => Math.min(first, dueMs), Number.POSITIVE_INFINITY);
}
