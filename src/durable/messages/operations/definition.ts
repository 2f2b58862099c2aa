import type { TraceContext } from '../../../support/tracing/span-context.ts';
import { GAP, type Layout, PLAIN } from '../format.ts';
import { TRACE_CONTEXT } from '../trace-context.ts';

/** The fields of every operation. */
export interface Addressed {
  readonly machine: string;
  readonly id: string;
  /** The context of the span that caused the operation, if the operation is part of a trace. */
  readonly trace?: TraceContext | undefined;
}

/** The fields of an operation whose data is subject to the `schemas` of its machine. */
export interface Checkable extends Addressed {
  /** Set by a sender that lacks the machines module. The executor then applies the schemas, before the macrostep. */
  readonly isUnchecked?: true | undefined;
}

/**
 * What an operation does in its actor's mailbox.
 *
 * - `machine`: an executor delivers it to the machine.
 * - `barrier`: the shard processes it once all earlier entries are done, and later entries wait for it.
 * - `control`: a barrier that overtakes the entries of an actor that is paused, stranded or waiting for a restart.
 * - `observer`: the shard processes it in its turn, and replies with the snapshot. Later entries do not wait for it.
 * - `none`: it is never queued.
 */
export type Role = 'machine' | 'barrier' | 'control' | 'observer' | 'none';

declare const OPERATION: unique symbol;

/** What callers and shards both know about an operation. Its handler is in another file, which only shards load. */
export interface Definition<Op extends Addressed, OwnRole extends Role> {
  readonly layout: Layout<Omit<Op, 'kind'>>;
  /** If false, the operation needs no commit, and a client repeats it whenever its outcome is unknown. */
  readonly writes: boolean;
  readonly role: OwnRole;
  readonly [OPERATION]?: Op;
}

export const ADDRESSED = { machine: PLAIN, id: PLAIN } as const;
export const FOR_PATH = { ...ADDRESSED, data: PLAIN, path: PLAIN } as const;
// The trace has the same position in every stored operation.
export const TRACE_AFTER_6 = { unused6: GAP, trace: TRACE_CONTEXT } as const;
export const TRACE_AFTER_4 = { unused4: GAP, unused5: GAP, ...TRACE_AFTER_6 } as const;
/** The layout of an operation without fields of its own. */
export const BARE = { ...ADDRESSED, unused3: GAP, ...TRACE_AFTER_4 } as const;
