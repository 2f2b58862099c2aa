import type { ActorKey } from './addresses.ts';
import { type Encoded, type Format, listOf, mapOf, PLAIN, tupleOf } from './format.ts';

// What executors, shards and clients exchange about the events that actors emit.

export interface PackedEmit {
  readonly data: Uint8Array;
  /** The ids that lead to the child that has emitted the event, joined by `/`. Null for the root. */
  readonly source: string | null;
  /** Identifies one execution of that source. Readers receive it as `run`. */
  readonly emitterId: string;
}

export const PACKED_EMIT: Format<PackedEmit> = tupleOf<PackedEmit>({
  data: PLAIN,
  source: PLAIN,
  emitterId: PLAIN,
});

export function bytesOfEmit({ data, source, emitterId }: PackedEmit): number {
  return data.byteLength + (source?.length ?? 0) + emitterId.length;
}

/** Consecutive events of one activation. */
export interface EmitBatch {
  /** The number of events that precede these, and that `eventsMax` has already displaced. */
  readonly dropped: number;
  readonly events: readonly PackedEmit[];
  /** Whether the shard must send a `receipt` task once the events are durable. */
  readonly wantsReceipt?: boolean;
}

/** How an activation reports its emitted events. */
export interface Recording {
  readonly eventsMax: number;
  /** The interval at which to report the events that are emitted between macrosteps. */
  readonly batchMs: number;
  /** Unique across all activations of all shards. Each `emitterId` starts with it. */
  readonly run: string;
}

export interface EventCursor {
  /** The last offset that the reader has. 0 precedes the actor's first event, and undefined the first kept one. */
  readonly after: number | undefined;
  /** From the reader's previous page. Undefined in its first read, which does not wait for events. */
  readonly writer: string | undefined;
}

/** Requests one {@link EventPage}, as soon as there is something to report. */
export interface EventRead extends EventCursor {
  readonly id: number;
  readonly actor: ActorKey;
}

export type EventPage =
  | {
      readonly kind: 'events';
      /** Their offsets end with `next.after`. */
      readonly events: readonly PackedEmit[];
      readonly next: EventCursor & { readonly after: number };
      /** Other than `active` only if no events follow. */
      readonly status: 'active' | 'done' | 'error';
      readonly error: Uint8Array | undefined;
    }
  /** `gone`: the events after the cursor are not kept. `disabled`: the shard keeps no events. */
  | { readonly kind: 'gone' | 'absent' | 'disabled' };

export const EVENT_READ: Format<EventRead> = tupleOf<EventRead>({
  id: PLAIN,
  actor: PLAIN,
  after: PLAIN,
  writer: PLAIN,
});

export const EVENT_PAGE: Format<EventPage> = mapOf<Extract<EventPage, { kind: 'events' }>>({
  events: listOf(PACKED_EMIT),
}) as Format<EventPage>;

export type ReadEvents = {
  readonly type: 'readEvents';
  readonly reads: readonly Encoded<EventRead>[];
  /** Sent periodically: the ids of all reads that the client is waiting for. The shard drops its other reads. */
  readonly awaited: readonly number[] | undefined;
};
export type EventsRead = {
  readonly type: 'eventsRead';
  readonly id: number;
  readonly page: Encoded<EventPage>;
};
/** Lists the awaited reads that the shard does not have, because a message was lost. */
export type ReadsLost = { readonly type: 'readsLost'; readonly ids: readonly number[] };
