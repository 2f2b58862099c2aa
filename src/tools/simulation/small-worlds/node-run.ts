import type { StateChange } from '../../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../../actors/core/inspection/views.ts';
import { Node, type NodeState } from '../../../../actors/core/node.ts';
import type { Clock, Random, World } from '../../../../actors/core/world.ts';
import type { Journal, JournalKey } from '../../../../actors/storage/journal.ts';
import { MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { type DiskListener, watchDisk } from '../watch/disk-watch.ts';
import { type DiskImage, roundedMs } from './identity.ts';
import type { LoadNode, OwnProtocol } from './small-protocol.ts';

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

export interface NodeRunOptions {
  readonly name: string;
  readonly nodes: readonly string[];
  /** The disks to start from, or undefined for the node's first start. */
  readonly image: DiskImage | undefined;
  readonly watchers: readonly DiskListener[];
  readonly own: Pick<OwnProtocol, 'run' | 'needsTime'> | undefined;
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

/**
 * Runs a single node, using the same class as on threads, in a world that advances only on request. The
 * search delivers a frame or advances the clock, and the node then runs until it is idle and all its flushes
 * are complete.
 */
export class NodeRun implements World {
  readonly random: Random;
  readonly clock: Clock;
  readonly journal: Journal;
  readonly store: Journal;
  readonly inspect = undefined;
  readonly traceState: World['traceState'];
  /** The changes of state values that the caller has not removed yet. */
  readonly changes: StateChange[] = [];
  readonly name: string;
  readonly #own: NodeRunOptions['own'];
  readonly #nodes: readonly string[];
  readonly #node: Node;
  readonly #starts: number;
  readonly #disks = { journal: new MemoryDisk(), store: new MemoryDisk() };
  readonly #turns: (() => void)[] = [];
  readonly #flushes: (() => void)[] = [];
  #nowMs: number;
  #wakeUp: { readonly atMs: number; readonly run: () => void } | undefined;
  #sent: SentFrame[] = [];
  #written: WrittenRecord[] = [];
  #failure: unknown;
  /** The number of frames sent before the first flush completed. */
  #early: number | undefined;

  constructor({ name, nodes, image, watchers, own, isTraced, shiftMs }: NodeRunOptions) {
    this.#own = own;
    this.#nowMs = (image?.nowMs ?? 0) + shiftMs;
    this.traceState = isTraced ? (change) => this.changes.push(change) : undefined;
    this.name = name;
    this.#nodes = nodes;
    this.#starts = (image?.starts ?? 0) + 1;
    this.random = constantRandom(nodes.indexOf(name), nodes.length, this.#starts);
    if (image !== undefined) {
      for (const disk of ['journal', 'store'] as const) {
        for (const record of image[disk].from('')) this.#disks[disk].records.put(record);
      }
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
  async start(load: LoadNode): Promise<void> {
    const { journal, store, random, clock } = this;
    const memory = this.#starts === 1 ? 'new' : 'kept';
    const inject = this.#node.inject.bind(this.#node);
    this.#node.load(
      await load({
        node: this.name,
        nodes: this.#nodes,
        memory,
        journal,
        store,
        random,
        clock,
        timeMs: clock.now,
        inject,
      }),
    );
    this.#turns.push(() => this.#node.begin());
    this.#settle();
  }

  /** Delivers a frame and runs the node until it is idle. */
  receive(frame: Uint8Array, from: string): void {
    // Copy the frame, because decoded messages are views into it and other runs receive the same frame.
    this.#node.receive(frame.slice(), from);
    this.#settle();
  }

  /**
   * Advances the node's clock until a timer causes a send, a write or a state change. Returns false if no
   * timer does.
   */
  passTime(): boolean {
    const before = this.#activity();
    for (let timers = 0; timers < IDLE_TIMERS_MAX && this.#wakeUp !== undefined; timers++) {
      const { atMs, run } = this.#wakeUp;
      this.#wakeUp = undefined;
      this.#nowMs = atMs;
      run();
      this.#settle();
      if (this.#activity() !== before) return true;
    }
    return false;
  }

  /** Advances the node's clock by `ms`. Returns whether a timer had an effect. */
  passMs(ms: number): boolean {
    const before = this.#activity();
    this.#nowMs += ms;
    const due = this.#wakeUp;
    if (due !== undefined && roundedMs(due.atMs - this.#nowMs) <= 0) {
      this.#wakeUp = undefined;
      this.#nowMs = Math.max(this.#nowMs, due.atMs);
      due.run();
      this.#settle();
    }
    return this.#activity() !== before;
  }

  /** The time until the node's next timer. */
  get nextTimerMs(): number {
    const { timers } = this.#node.state;
    return timers.reduce((next, { dueMs }) => Math.min(next, dueMs), Number.POSITIVE_INFINITY) - this.#nowMs;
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

  /** The content that the disks would have if the node crashed now. */
  get image(): DiskImage {
    const { journal, store } = this.#disks;
    const nowMs = this.#own?.needsTime ? this.#nowMs : 0;
    return { journal: journal.records.copy(), store: store.records.copy(), starts: this.#starts, nowMs };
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

  #journalOn(disk: MemoryDisk): Journal {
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
    const wakeUp = { atMs: this.#nowMs + ms, run };
    this.#wakeUp = wakeUp;
    return () => {
      if (this.#wakeUp === wakeUp) this.#wakeUp = undefined;
    };
  }

  /**
   * Runs the node until it is idle. Turns run before flushes, so frames that need not wait for a flush are
   * sent first.
   */
  #settle(): void {
    for (let runs = 0; runs < RUNS_MAX; runs++) {
      const next = this.#turns.shift() ?? this.#flushes.shift();
      if (next === undefined) return;
      if (this.#own === undefined) next();
      else this.#own.run(next);
    }
    this.failed(new Error('the node never becomes idle, although it receives no input'));
  }

  #activity(): string {
    const { actors, timers } = this.#node.state;
    // A user's timer may change only a context, for example to count ticks.
    if (this.#own !== undefined) return timers.map(({ sequence }) => sequence).join();
    const values = actors.map(({ snapshot }) => snapshot.value);
    return `${this.#sent.length} ${this.journal.flushes} ${JSON.stringify(values)}`;
  }
}

/**
 * Returns a random source that yields constants, so that states do not differ by how many numbers were drawn.
 * Each node has different constants, so that their timeouts differ. Integers from a large range serve as
 * names, so they also differ for each start of a node.
 */
function constantRandom(node: number, nodes: number, starts: number): Random {
  return {
    next: () => node / nodes,
    integer: (min, max) => Math.min(max, min + starts * nodes + node),
  };
}
