import type { Cancel } from '../../../../../actors/core/world.ts';

/** The lifecycle state of an actor, with the data that exists only in that state. `actorLifecycle` has the transitions. */
export type Phase = BarePhase | ActivePhase | BackingOffPhase | DonePhase | UnreadablePhase;

/** The states that have no data of their own. The error of a failed actor is in its record. */
interface BarePhase {
  readonly state: 'absent' | 'evicted' | 'failed' | 'paused' | 'stopping';
}

/** An executor is loading or running the actor. A running actor keeps the data of its load. */
export interface ActivePhase {
  readonly state: 'loading' | 'running';
  /** When the shard requested the load. */
  readonly loadMs: number;
  /** Whether a cancellation was already queued when the load began. */
  readonly isLoadedForCancel: boolean;
  /** Whether the executor has reported that it is trying new code on the actor. */
  isAdapting: boolean;
  /** Whether the stored snapshot lacks values that the executor has, such as functions or class instances. */
  hasLosses: boolean;
}

interface BackingOffPhase {
  readonly state: 'backingOff';
  /** Undefined until the entry action of the state has scheduled the restart. */
  readonly cancelRestart: Cancel | undefined;
}

interface DonePhase {
  readonly state: 'done';
  readonly output: Uint8Array;
  /** See `State.isCancelled`. */
  readonly isCancelled: boolean;
}

interface UnreadablePhase {
  readonly state: 'unreadable';
  readonly error: Uint8Array;
}

/** All actors share these objects, so an actor in one of these states needs no memory for its phase. */
export const SHARED_PHASES: Readonly<Record<BarePhase['state'] | 'backingOff', Phase>> = {
  absent: { state: 'absent' },
  evicted: { state: 'evicted' },
  failed: { state: 'failed' },
  paused: { state: 'paused' },
  stopping: { state: 'stopping' },
  backingOff: { state: 'backingOff', cancelRestart: undefined },
};

export function isActivePhase(phase: Phase): phase is ActivePhase {
  return phase.state === 'loading' || phase.state === 'running';
}
