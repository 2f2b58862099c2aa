import type { NodeWorker, WorkerListener } from '../../core/worker.ts';

/** The approximate size of the frames that one turn of a program receives from its workers. */
export const TURN_BYTES_MAX = 1024 * 1024;

/**
 * Spreads the frames of a program's workers over its turns. Each turn becomes one transaction. Workers are faster
 * than a replicated log, whose replicas apply a transaction in one step, so without a limit that step could delay
 * heartbeats for long enough to cause an election.
 */
export class WorkerInbox {
  #queue: { readonly frame: Uint8Array; readonly listener: WorkerListener }[] = [];
  #bytesLeft = TURN_BYTES_MAX;
  readonly #hasTurn: () => boolean;

  /** @param hasTurn Returns whether the program is waiting for a turn. */
  constructor(hasTurn: () => boolean) {
    this.#hasTurn = hasTurn;
  }

  /** Returns a view of a worker whose frames pass through this inbox. */
  attach(worker: NodeWorker): NodeWorker {
    let current: WorkerListener | undefined;
    return {
      get charts() {
        return worker.charts;
      },
      channel: worker.channel,
      post: (frame) => worker.post(frame),
      listen: (listener) => {
        this.#queue = this.#queue.filter((queued) => queued.listener !== current);
        current = listener;
        worker.listen(listener && this.#queueFor(listener));
      },
    };
  }

  /** Delivers the frames for the next turn. Call this when the program has run a turn. */
  refill(): void {
    this.#bytesLeft = TURN_BYTES_MAX;
    this.#deliver();
  }

  #queueFor(listener: WorkerListener): WorkerListener {
    return {
      receive: (frame) => {
        this.#queue.push({ frame, listener });
        this.#deliver();
      },
      ended: (end) => {
        // The program must learn of the exit before it posts again, because a replacement would get those frames.
        while (this.#queue.length > 0) this.refill();
        listener.ended(end);
      },
    };
  }

  #deliver(): void {
    while (this.#bytesLeft > 0 && this.#queue.length > 0) {
      const { frame, listener } = this.#queue.shift()!;
      listener.receive(frame);
      // A frame that the program ignores must not count, because no turn would refill the inbox.
      if (this.#hasTurn()) this.#bytesLeft -= frame.byteLength;
    }
  }
}
