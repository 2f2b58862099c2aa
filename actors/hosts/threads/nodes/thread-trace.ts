import type {
  At,
  DiskName,
  DropReason,
  NodeEvent,
  StateChange,
  TracedFrame,
} from '../../../core/inspection/trace.ts';
import type { Clock } from '../../../core/world.ts';
import { messageTypesOf } from '../../../encoding/codec.ts';
import { monotonicMs } from '../../../platform/real-time.ts';
import { ForwardingJournal } from '../../../storage/forwarding-journal.ts';
import type { Journal, JournalWrite } from '../../../storage/journal.ts';
import { TraceSampler } from './trace-sampler.ts';

/** Records the trace events of one thread, using a clock that all threads of the process share. */
export class ThreadTrace {
  readonly #name: string;
  readonly #fromMs: number;
  readonly #emit: (record: At<NodeEvent>) => void;
  /** Undefined if everything is traced. */
  #sampler: TraceSampler | undefined;
  /** The ids of received frames that await delivery. */
  readonly #arrived = new WeakMap<Uint8Array, string>();
  #stranded = 0;

  /** @param fromMs The start of the trace, from {@link monotonicMs}. */
  constructor(name: string, fromMs: number, emit: (record: At<NodeEvent>) => void) {
    this.#name = name;
    this.#fromMs = fromMs;
    this.#emit = emit;
  }

  /** Whether the trace is sampled for live viewing. See `TraceOptions.sampled`. */
  set isSampled(isSampled: boolean) {
    if (isSampled) this.#sampler ??= new TraceSampler();
    else this.#sampler = undefined;
  }

  get isSampled(): boolean {
    return this.#sampler !== undefined;
  }

  /** Returns the time since the start of the trace in ms, rounded to microseconds. */
  now(): number {
    return Math.round((monotonicMs() - this.#fromMs) * 1000) / 1000;
  }

  add(event: NodeEvent, atMs = this.now()): void {
    this.#emit({ atMs, ...event });
  }

  changed(change: StateChange): void {
    if (this.#sampler?.choosesState(change, this.now()) === false) return;
    this.add({ event: 'state', node: this.#name, ...change });
  }

  /**
   * Describes a frame that is about to be sent, or returns undefined if the frame is not sampled. `id` is the
   * id that its link will assign.
   */
  sending(to: string, frame: Uint8Array, id: string | undefined): Omit<TracedFrame, 'id'> | undefined {
    return this.#chooses(id ?? `${to}.0`) ? this.describe(to, frame) : undefined;
  }

  /**
   * Records a sent frame. The caller must describe the frame before sending it, because sending transfers its
   * buffer.
   */
  sent(id: string, frame: Omit<TracedFrame, 'id'>, atMs: number): void {
    this.add({ event: 'send', id, ...frame }, atMs);
  }

  /** Records a frame that was dropped before it entered a link. */
  stranded(frame: Omit<TracedFrame, 'id'>, reason: DropReason): void {
    this.#stranded += 1;
    const id = `${this.#name}.${this.#stranded}`;
    this.add({ event: 'send', id, ...frame });
    this.add({ event: 'drop', reason, id, ...frame });
  }

  /** Remembers the id of a received frame until the frame is delivered or dropped. */
  arrived(id: string, frame: Uint8Array): void {
    if (this.#chooses(id)) this.#arrived.set(frame, id);
  }

  delivered(from: string, frame: Uint8Array): void {
    if (this.#isLeftOut(frame)) return;
    this.add({ event: 'deliver', ...this.#taken(from, frame) });
  }

  /** Records a frame that was received but then dropped. */
  lost(from: string, frame: Uint8Array, reason: DropReason): void {
    if (this.#isLeftOut(frame)) return;
    this.add({ event: 'drop', reason, ...this.#taken(from, frame) });
  }

  describe(to: string, frame: Uint8Array, from = this.#name): Omit<TracedFrame, 'id'> {
    return { from, to, bytes: frame.byteLength, messages: messageTypesOf(frame) };
  }

  #chooses(id: string): boolean {
    if (this.#sampler === undefined) return true;
    const end = id.lastIndexOf('.');
    return this.#sampler.choosesFrame(id.slice(0, end), Number(id.slice(end + 1)), this.now());
  }

  #isLeftOut(frame: Uint8Array): boolean {
    return this.#sampler !== undefined && !this.#arrived.has(frame);
  }

  #taken(from: string, frame: Uint8Array): TracedFrame {
    return { id: this.#arrived.get(frame) ?? '', ...this.describe(this.#name, frame, from) };
  }
}

/**
 * The delay of sampled records. They are batched, because a message to the main thread costs more than the
 * records do.
 */
const LATE_MS = 25;

/** Batches a thread's trace records, to avoid one message per record. */
export class TraceBatch {
  /** Whether records may be delayed by {@link LATE_MS}. */
  isLate = false;
  readonly #clock: Clock;
  readonly #send: (records: readonly At<NodeEvent>[]) => void;
  #records: At<NodeEvent>[] = [];

  constructor(clock: Clock, send: (records: readonly At<NodeEvent>[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  add(record: At<NodeEvent>): void {
    if (this.#records.length === 0) {
      if (this.isLate) this.#clock.after(LATE_MS, () => this.handOver());
      else this.#clock.soon(() => this.handOver());
    }
    this.#records.push(record);
  }

  handOver(): void {
    if (this.#records.length === 0) return;
    this.#send(this.#records);
    this.#records = [];
  }
}

/** A journal wrapper that, while tracing is on, emits a `flush` record when each transaction is durable. */
export class TracedJournal extends ForwardingJournal {
  readonly #node: string;
  readonly #disk: DiskName;
  readonly #trace: () => ThreadTrace | undefined;

  constructor(journal: Journal, node: string, disk: DiskName, trace: () => ThreadTrace | undefined) {
    super(journal);
    this.#node = node;
    this.#disk = disk;
    this.#trace = trace;
  }

  commit(writes: readonly JournalWrite[], durable: () => void): void {
    const trace = this.#trace();
    if (trace === undefined) {
      this.inner.commit(writes, durable);
      return;
    }
    const sinceMs = trace.now();
    this.inner.commit(writes, () => {
      trace.add({ event: 'flush', node: this.#node, disk: this.#disk, transactions: 1, sinceMs });
      durable();
    });
  }
}
