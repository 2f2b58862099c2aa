import type { Envelope } from '../../../actors/core/address.ts';

// Messages between the clients of a leader-only program and the role that runs it. Each start of the program,
// on any node, is a new run. Messages sent to a previous run are lost.

/** The name of the node that runs the program, regardless of which member hosts it. */
export const HOSTED = 'hosted';

/** A frame for the program. */
export type ToProgram = {
  readonly type: 'toProgram';
  /**
   * The latest run known to the sender, or 0. If it is not the current run, the frame is dropped and the
   * reply names the current run.
   */
  readonly run: number;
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

/**
 * The program is not running on this node. If it starts here later, the node notifies the clients that have
 * asked.
 */
export type RunsElsewhere = { readonly type: 'runsElsewhere' };

/** Sent by the leader or a client to the role that runs the program on a member. Releases up to data format 7 ignore it. */
export type VersionRequest = { readonly type: 'versionRequest' };

/** The latest version of the program's journal that a member reads. */
export type VersionReport = { readonly type: 'versionReport'; readonly version: number };
