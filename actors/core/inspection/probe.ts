/* Lets a tool read a node with its own code, on whichever thread the node runs. */
import type { JournalView } from '../../storage/journal.ts';
import type { Timer } from '../timers.ts';
import type { ActorState } from './views.ts';

/** Everything that a node has. Nothing is a copy, so read it between two turns, and change nothing. */
export interface NodeContents {
  readonly journal: JournalView;
  readonly store: JournalView;
  /** Undefined for a node that is down. */
  readonly running?: {
    readonly actors: readonly ActorState[];
    readonly timers: readonly Timer[];
    /** The time on the clock of the timers. */
    readonly nowMs: number;
  };
}

/** Names a module that exports `probe`, which turns the contents of a node and these options into plain data. */
export interface ProbeReference {
  readonly module: string;
  readonly options: unknown;
}

export type Probe = (contents: NodeContents, options: unknown) => unknown;
