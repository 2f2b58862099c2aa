/** A node's activity counters since it started. */
export interface NodeTally {
  /** The number of messages sent to other nodes. */
  readonly messages: number;
  /** The number of frames that carried these messages. */
  readonly frames: number;
  /**
   * The number of journal flushes. Background writes to the store are not counted, because nothing waits for
   * them.
   */
  readonly flushes: number;
  /** The size of the values committed to the journal, without the overhead of the storage. */
  readonly bytes: number;
}

/** A node's traffic with clients and with nodes in other processes, since it started. */
export interface NodeTraffic {
  /** The number of messages sent to clients. */
  readonly answers: number;
  /** The number of currently connected nodes in other processes. */
  readonly peers: number;
  /** For each known node in another process that is not connected, the reason. */
  readonly unreached?: Readonly<Record<string, string>> | undefined;
  /** The number of frames dropped because the queue for their receiver was full. */
  readonly framesLost: number;
}

/** Adds up the counters of several nodes. */
export function sumOfTallies(tallies: readonly NodeTally[]): NodeTally {
  const sum = { messages: 0, frames: 0, flushes: 0, bytes: 0 };
  for (const { messages, frames, flushes, bytes } of tallies) {
    sum.messages += messages;
    sum.frames += frames;
    sum.flushes += flushes;
    sum.bytes += bytes;
  }
  return sum;
}
