import type { InspectedActor, InspectionEvent } from '../../../actors/core/inspection/inspection.ts';
import { BroadcastReceiver, broadcast } from '../../../actors/platform/broadcast.ts';
import type { ActorKey } from './addresses.ts';

// Executors and shards send inspection events straight to the thread that created the system. The events need no
// journal, and shared memory shows a sender how far that thread lags, even while an observer blocks it.

/** Connects the threads of one actor system to its observers. It can be passed between threads. */
export interface InspectionChannel {
  readonly name: string;
  /** Shared memory with the {@link CELLS}. */
  readonly cells: Int32Array;
}

export const CELLS = {
  /** 1 while there is an observer. */
  isOn: 0,
  /** The estimated size of the batches that were sent and not yet delivered. */
  pendingBytes: 1,
  /** The number of events that were dropped and not yet reported. */
  dropped: 2,
} as const;

/** The events of one macrostep. */
export interface InspectionBatch {
  readonly events: readonly InspectionEvent[];
  readonly bytes: number;
  /** The charts of child machines as JSON, by session id. */
  readonly charts?: ReadonlyMap<string, string>;
}

const PENDING_BYTES_MAX = 32 * 1024 * 1024;
/** The estimated size of an event without its data. */
const EVENT_BYTES = 256;

/** Returns the name of the channel on which executors learn that an observer has attached. */
export function attachmentsOf({ name }: InspectionChannel): string {
  return `${name}.attached`;
}

/** Identifies an actor. Its session lasts across evictions and restarts, until the actor is stopped. */
export function inspectedActorOf([machine, id]: ActorKey, incarnation: string): InspectedActor {
  const sessionId = `${machine}/${id}@${incarnation}` as const;
  return { sessionId, id, src: machine, node: '', isHosted: true };
}

/** Sends inspection events, and drops them while the observers lag too far behind. */
export class InspectionSender {
  readonly #channel: InspectionChannel;

  constructor(channel: InspectionChannel) {
    this.#channel = channel;
  }

  get isOn(): boolean {
    return Atomics.load(this.#channel.cells, CELLS.isOn) === 1;
  }

  /** Calls the listener whenever an observer attaches, until the returned function is called. */
  onAttached(listener: () => void): () => void {
    const receiver = new BroadcastReceiver(attachmentsOf(this.#channel), listener);
    return () => receiver.close();
  }

  /** Calls `build` and sends its result, unless the `count` events have to be dropped. Never throws. */
  send(count: number, build: () => InspectionBatch): void {
    const { name, cells } = this.#channel;
    let bytes = 0;
    try {
      if (Atomics.load(cells, CELLS.pendingBytes) < PENDING_BYTES_MAX) {
        const batch = build();
        bytes = Math.min(batch.bytes + batch.events.length * EVENT_BYTES, PENDING_BYTES_MAX);
        Atomics.add(cells, CELLS.pendingBytes, bytes);
        broadcast(name, { ...batch, bytes });
        return;
      }
    } catch {
      // Inspection must not fail an actor.
      Atomics.sub(cells, CELLS.pendingBytes, bytes);
    }
    Atomics.add(cells, CELLS.dropped, count);
  }
}
