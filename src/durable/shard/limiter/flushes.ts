import type { Cancel } from '../../../../actors/core/world.ts';
import type { FifoNote } from '../../messages/limiter-messages.ts';
import type { Flushing, ProtocolOptions } from './protocol.ts';

/** After this time, a shard reports how far it has come, so that the first jobs of a backlog do not wait for the last. */
const PROGRESS_MS = 250;

interface Flush {
  readonly from: string;
  readonly number: number;
  readonly work: Flushing;
  readonly cancelTimer: Cancel;
  isOverdue: boolean;
}

/** Responds to the `flush` notes that a shard receives from the `StartBarrier` of each queue. */
export class Flushes {
  readonly #options: ProtocolOptions;
  readonly #send: (to: string, note: FifoNote) => void;
  readonly #byQueue = new Map<string, Flush>();

  constructor(options: ProtocolOptions, send: (to: string, note: FifoNote) => void) {
    this.#options = options;
    this.#send = send;
  }

  add(from: string, note: Extract<FifoNote, { readonly kind: 'flush' }>): void {
    const { clock, untilFlushed } = this.#options;
    const cancelTimer = clock.after(PROGRESS_MS, () => {
      flush.isOverdue = true;
    });
    const flush: Flush = {
      from,
      number: note.number,
      work: untilFlushed(note),
      cancelTimer,
      isOverdue: false,
    };
    this.#delete(note.queue);
    this.#byQueue.set(note.queue, flush);
  }

  /** Forgets the notes of a shard's earlier run. */
  noteNewRun(node: string): void {
    for (const [queue, { from }] of this.#byQueue) if (from === node) this.#delete(queue);
  }

  /** Sends the responses that are due. Returns whether there was any. */
  advance(): boolean {
    const { size } = this.#byQueue;
    for (const [queue, { from, number, work, isOverdue }] of this.#byQueue) {
      const { done, value } = work.next();
      if (done) this.#send(from, { kind: 'flushed', queue, number });
      else if (isOverdue && value !== undefined)
        this.#send(from, { kind: 'flushed', queue, number, pendingMs: value });
      else continue;
      this.#delete(queue);
    }
    return this.#byQueue.size < size;
  }

  #delete(queue: string): void {
    this.#byQueue.get(queue)?.cancelTimer();
    this.#byQueue.delete(queue);
  }
}
