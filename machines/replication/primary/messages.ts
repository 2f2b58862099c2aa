import type { Envelope } from '../../../actors/core/address.ts';

// Messages between the clients of a leader-only program and the role that runs it. Each start of the program,
// on any node, is a new run. Messages sent to a previous run are lost.

/** The name of the node that runs the program, regardless of which member hosts it. */
export const HOSTED = 'hosted';

/** A frame for the program. */
export type ToProgram = {
  readonly type: 'toProgram';
  /**
   * The latest run known to the sender, or 0. If it is not the current run, the frame is dropped. The reply
   * then names the current run, or is a {@link RunLost}.
   */
  readonly run: number;
  /** An empty frame asks for the current run. */
  readonly frame: Uint8Array;
  /**
   * Whether the frame is read-only. Such a frame is delivered only after the node has confirmed its
   * leadership.
   */
  readonly isRead: boolean;
};

/** Messages from the program to a client. With no envelopes, it only announces the current run. */
export type FromProgram = {
  readonly type: 'fromProgram';
  readonly run: number;
  readonly envelopes: readonly Envelope[];
};

/** The cluster has not reached the run that a client has named, because its disks were restored from a copy or a backup. */
export type RunLost = { readonly type: 'runLost'; readonly run: number };

/**
 * The program is not running on this node. If it starts here later, the node notifies the clients that have
 * asked.
 */
export type RunsElsewhere = {
  readonly type: 'runsElsewhere';
  /** The error message of a leader that does not run the program, because the replicas differ. */
  readonly whyDiffers?: string;
};

/** Asks whether a node has the program's role. A node without the application does not respond. */
export type ProgramPing = { readonly type: 'programPing' };
export type ProgramPong = { readonly type: 'programPong' };
