import type { NetworkSettings } from '../../hosts/simulated/settings.ts';
import type { Address } from '../address.ts';

/** The loss and delay on one direction of a link. */
export interface LinkQuality {
  /** The probability that a frame is lost, from 0 (never) to 1 (always). */
  readonly lossProbability: number;
  /** The extra delay of each frame in ms. Frames stay in order. */
  readonly delayMs: number;
}

/*
 * Trace records of nodes, on threads or simulated. Records are plain data and have the same shape in a trace
 * file.
 */

/**
 * Why a frame was dropped: random loss, a disconnected link, a receiver that is not running, or a full link.
 */
export type DropReason = 'lost' | 'cut' | 'down' | 'crowded';

/** A frame as it appears in a trace. */
export interface TracedFrame {
  /** Identifies the frame in its send, deliver and drop records. A duplicate has the same id. */
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  /** A checksum of the frame's bytes. Present only in a simulation. */
  readonly checksum?: number;
  /** The types of the frame's messages. */
  readonly messages: readonly string[];
}

/** What happened to a frame. */
export type FrameEvent =
  | { readonly event: 'send' }
  | { readonly event: 'deliver' }
  | { readonly event: 'drop'; readonly reason: DropReason }
  /** The network duplicated the frame. */
  | { readonly event: 'duplicate' }
  /** The frame is delayed, and later frames may overtake it. */
  | { readonly event: 'reorder' };

/**
 * Why a node stopped: it was killed, a `killAfter` countdown expired, it was interrupted in mid-turn, or it
 * threw.
 */
export type EndReason = 'killed' | 'countdown' | 'interrupted' | 'failed';

/** Identifies one of a node's two disks. */
export type DiskName = 'journal' | 'store';

/** A change of an actor's state value. */
export interface StateChange {
  readonly actor: Address;
  /** The type of the event that caused the change. */
  readonly on: string;
  /** The previous state value, or null if the actor has just started. */
  readonly before: unknown;
  /** The new state value, or null if the actor was removed. */
  readonly after: unknown;
}

/** The node and link events that both real and simulated hosts report. */
export type NodeEvent =
  | (FrameEvent & TracedFrame)
  /**
   * A node runs a turn. On threads the record is emitted at the end of the turn, and `sinceMs` is its start
   * time.
   */
  | { readonly event: 'turn'; readonly node: string; readonly sinceMs?: number }
  /** A flush that started at `sinceMs` has completed, and made this many `transactions` durable. */
  | {
      readonly event: 'flush';
      readonly node: string;
      readonly disk: DiskName;
      readonly transactions: number;
      readonly sinceMs: number;
    }
  | ({ readonly event: 'state'; readonly node: string } & StateChange)
  | { readonly event: 'start'; readonly node: string; readonly life: number }
  /**
   * A node crashed. `life` is its incarnation number. `lost` counts unflushed transactions, and `kept` counts
   * transactions that reached the disk before the node was notified. Both counts are unknown for a node on
   * threads.
   */
  | {
      readonly event: 'crash';
      readonly node: string;
      readonly life: number;
      readonly reason: EndReason;
      readonly lost?: number;
      readonly kept?: number;
    }
  /** A node was added, or removed if `present` is false. */
  | { readonly event: 'member'; readonly node: string; readonly present: boolean }
  | { readonly event: 'link'; readonly from: string; readonly to: string; readonly connected: boolean }
  /** One direction of a link now has extra loss or delay. Zero values restore its normal quality. */
  | ({ readonly event: 'degrade'; readonly from: string; readonly to: string } & LinkQuality);

/** Options that control the detail of a trace. */
export interface TraceOptions {
  /**
   * Reduces the trace for live viewing, on threads only. Omits turns and flushes, samples frames under load,
   * and delays records by up to 25 ms. The overhead is small under any load.
   */
  readonly sampled?: boolean;
}

/** A node's start, crash or membership event, with all the fields that a simulation provides. */
export type IncarnationEvent = Required<Extract<NodeEvent, { readonly event: 'start' | 'crash' | 'member' }>>;

/** Any trace event: the events of all hosts, followed by the events that only a simulation reports. */
export type TraceEvent =
  | NodeEvent
  /** A timer of a node or client fires. For a client, `node` is `clients`. */
  | { readonly event: 'timer'; readonly node: string }
  /** The node's turns now take up to `turnMsMax`, and its flushes up to `flushMsMax`. */
  | {
      readonly event: 'pace';
      readonly node: string;
      readonly turnMsMax: number;
      readonly flushMsMax: number;
    }
  /** The node is paused for `ms` milliseconds. */
  | { readonly event: 'pause'; readonly node: string; readonly ms: number }
  /**
   * A node's disk is damaged: a record is corrupt (`rot`), all data is lost (`lost`), or a transaction is
   * partly written (`torn`).
   */
  | {
      readonly event: 'damage';
      readonly node: string;
      readonly disk: DiskName;
      readonly how: 'rot' | 'lost' | 'torn';
    }
  /**
   * The next frame on a link, or the next one with a message of this type, is delayed by `delayMs`. If
   * `isCopy` is set, a duplicate is delayed instead.
   */
  | {
      readonly event: 'late';
      readonly from: string;
      readonly to: string;
      readonly type: string;
      readonly delayMs: number;
      readonly isCopy: boolean;
    }
  /** From now on, the frames between nodes with a message of these types are dropped: all, or those to one node. */
  | { readonly event: 'filter'; readonly types: readonly string[]; readonly receiver?: string }
  /** The network repeats the frame that was sent at `sentMs`. The copy then has its own `send` event. */
  | {
      readonly event: 'repeat';
      readonly from: string;
      readonly to: string;
      readonly types: readonly string[];
      readonly sentMs: number;
    }
  /** One direction of a link now carries at most `bytesPerMs`, or has no limit if that is 0. */
  | { readonly event: 'throttle'; readonly from: string; readonly to: string; readonly bytesPerMs: number }
  /** The network settings have changed. Settings that are not listed keep their values. */
  | { readonly event: 'network'; readonly changes: Partial<NetworkSettings> };

/**
 * An event with its time in ms: virtual time in a simulation, or the time since the host was created on
 * threads.
 */
export type At<Event> = { readonly atMs: number } & Event;

/** A timestamped trace event. In a simulation, the same seed produces byte-identical records as JSON. */
export type TraceRecord = At<TraceEvent>;
