import type { WorkerEnd } from '../../../../actors/core/worker.ts';

// Messages between a node that leases out a worker and the leader whose program uses that worker. Any of them
// may be lost, duplicated or reordered.

/** The interval at which a node renews its leases, and at which both sides check for lost messages. */
export const RENEW_MS = 250;

export type WorkerOffered = {
  readonly type: 'workerOffered';
  /** Distinguishes this offer from earlier offers of the same worker. */
  readonly nonce: string;
  /** The position of the worker among those of its node. */
  readonly index: number;
  /** The version of the frames that the worker understands. */
  readonly version: number;
  /** How long the node waits for the end of the lease when it closes. */
  readonly graceMs: number;
};

export type WorkerLeased = {
  readonly type: 'workerLeased';
  readonly nonce: string;
  /** Identifies the lease. Every later lease has a higher epoch, under any leader. */
  readonly epoch: number;
  readonly leaseMs: number;
};

/** What the two sides of a lease exchange, reliably and in order. */
export type StreamItem =
  /** A frame, or its last part. */
  | readonly [kind: 'frame', bytes: Uint8Array]
  | readonly [kind: 'part', bytes: Uint8Array]
  /** The worker has stopped. Its node drops all frames until the matching `resumed`. */
  | readonly [kind: 'ended', end: WorkerEnd]
  | readonly [kind: 'resumed']
  /** The node is about to close. With `drainMs`, it sends this again when its grace period begins. */
  | readonly [kind: 'leaving', drainMs?: number | undefined];

interface LeaseHeader {
  readonly epoch: number;
  /** The number of items that the sender has received. */
  readonly received: number;
  /** When the worker's node last renewed the lease, by its own clock. The leader echoes this time. */
  readonly renewedMs: number;
}

export interface LeaseHeartbeat extends LeaseHeader {
  readonly type: 'leaseHeartbeat';
  /** Whether an item has arrived out of order. */
  readonly hasGap: boolean;
}

export interface LeaseData extends LeaseHeader {
  readonly type: 'leaseData';
  readonly first: number;
  readonly items: readonly StreamItem[];
}

/** The sender has ended the lease, or does not know it. */
export type LeaseEnded = { readonly type: 'leaseEnded'; readonly epoch: number };

export type LeaseMessage = LeaseHeartbeat | LeaseData | LeaseEnded;
