import type { ManagedActor } from '../state/managed-actor.ts';

/** Work that runs the code of an actor. */
export interface Work {
  start(): void;
  /** Returns false once the work has finished or become obsolete. */
  isPending(): boolean;
  /** Called instead of `start` if the work keeps killing the process. */
  giveUp(): void;
}

/** Work that starts only after a durable marker. */
export interface Trial extends Work {
  readonly actor: ManagedActor;
  /** The last mailbox entry to process, or `NO_ENTRY` for other work. */
  readonly sequence: number;
  isStarted?: boolean;
}

/** A shard asks for a lock at this interval. */
export const POLL_MS = 20;
