import { type Effect, persistBehind } from '../../actors/core/effects.ts';
import { and, not } from '../../actors/xstate/library.ts';
import { isBlocked, type ReplicaArguments, type ReplicaContext } from './replica-context.ts';
import type { ReplicaSettings } from './settings.ts';
import { isSwitching } from './snapshots/replica-snapshots.ts';

/**
 * The statechart region that writes the store of a replica or participant in the background. Changes are
 * acknowledged first, and a log keeps them durable until they are written. Delaying the write means that only
 * the last change to each record is written.
 *
 * The region checks periodically whether a write is due. It then encodes the transaction in parts, so that
 * the actor can handle other events in between.
 */
export const writeBehind = {
  initial: 'clean',
  states: {
    clean: { always: { guard: 'isDirty', target: 'dirty' } },
    dirty: {
      entry: 'noteDirty',
      always: [
        // A snapshot has replaced the dirty state.
        { guard: not('isDirty'), target: 'clean' },
        { guard: and(['isVeryDirty', 'mayWrite']), target: 'writing', actions: 'beginWriting' },
      ],
      after: {
        quietMs: [
          { guard: and(['isDue', 'mayWrite']), target: 'writing', actions: 'beginWriting' },
          { target: 'dirty', reenter: true },
        ],
      },
    },
    writing: {
      entry: 'writePart',
      always: { guard: not('isWriting'), target: 'clean' },
      after: { 0: { target: 'writing', reenter: true } },
    },
  },
  on: { persisted: { guard: 'isBehindToken', actions: 'noteDurable' } },
} as const;

/** Returns the delay `quietMs`. While no write may start, a delay of 0 would check again in a busy loop. */
export function checkDelayMs(ms: number, mayWrite: boolean): number {
  return mayWrite ? ms : Math.max(1, ms);
}

/** The minimum time without applied commands after which a log counts as idle. */
const QUIET_MS = 20;
/**
 * The log must also be quiet for this fraction of `writeBehindMs`, so that a brief disk stall under load does
 * not trigger extra writes.
 */
const QUIET_PART = 1 / 40;
/** The number of bytes encoded per turn, about a millisecond of work. */
export const PART_BYTES = 384 * 1024;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

export const delays = {
  quietMs: ({ context }: OnlyContext) =>
    checkDelayMs(quietMs(context.settings), guards.mayWrite({ context })),
};

/**
 * Returns the idle time before a write. It scales with `writeBehindMs`, so a very long delay also postpones
 * writes when idle.
 */
function quietMs({ writeBehindMs }: ReplicaSettings): number {
  return Math.min(writeBehindMs, Math.max(QUIET_MS, writeBehindMs * QUIET_PART));
}

/** The token that identifies a write-behind transaction when it completes. */
export const BEHIND = 1;

/**
 * The write-behind actions of a log replica. All changes are written in one transaction, together with the
 * applied index.
 */
export const actions = {
  noteDirty({ context }: OnlyContext): void {
    const { unwritten, state } = context;
    context.unwritten = {
      applied: state.applied,
      checks: unwritten === undefined ? 0 : unwritten.checks + 1,
    };
  },

  beginWriting({ context }: OnlyContext): void {
    context.unwritten = undefined;
    context.state.beginTaking();
  },

  writePart({ context }: OnlyContext): Effect | undefined {
    const writes = context.state.packTaken(PART_BYTES);
    return writes === undefined ? undefined : persistBehind(BEHIND, writes);
  },

  /** Writes all changes immediately, without splitting the encoding into parts. */
  writeDirty({ context }: OnlyContext): Effect | undefined {
    context.unwritten = undefined;
    const writes = context.state.takeDirty();
    return writes === undefined ? undefined : persistBehind(BEHIND, writes);
  },

  noteDurable({ context }: OnlyContext): void {
    context.state.persisted();
  },
};

export const guards = {
  isBehindToken: ({ event }: ReplicaArguments) => 'token' in event && event.token === BEHIND,
  isDirty: ({ context }: OnlyContext) => context.state.isDirty,
  /** No write may start during the switch to a snapshot, which replaces the dirty state. */
  mayWrite: ({ context }: OnlyContext) => context.state.mayTake && !isSwitching(context),
  /** A write is due if nothing was applied since the last check, or if `writeBehindMs` has elapsed. */
  isDue: ({ context: { unwritten, state, settings } }: OnlyContext) =>
    state.applied === unwritten?.applied ||
    ((unwritten?.checks ?? 0) + 1) * quietMs(settings) >= settings.writeBehindMs,
  isWriting: ({ context }: OnlyContext) => context.state.isTaking,
  isVeryDirty: ({ context }: OnlyContext) =>
    context.state.dirtyBytes > context.settings.writeBehindBytes ||
    isLogFilling(context) ||
    isAwaitedByClose(context) ||
    isAwaitedByRollout(context) ||
    // A node that restarts must know that its data differs.
    context.state.agreement.isUnsaved ||
    // The start of the node waits for this write.
    context.state.hasUntakenReplay,
};

/**
 * Returns whether the store must be written early. The log retains every unwritten slot, and must not fill up
 * before the timer fires.
 */
function isLogFilling({ state, unwrittenMax }: ReplicaContext): boolean {
  return state.untakenSlots > unwrittenMax.slots || state.untakenBytes > unwrittenMax.bytes;
}

function isAwaitedByClose({ state, closing }: ReplicaContext): boolean {
  return closing !== undefined && state.applied - state.untakenSlots < closing.saveUpTo;
}

/** A blocked replica may stop soon, and it needs a snapshot that includes the switch to its version. */
function isAwaitedByRollout(context: ReplicaContext): boolean {
  const { applied, untakenSlots, code } = context.state;
  return applied - untakenSlots < code.switchedAt || isBlocked(context);
}
