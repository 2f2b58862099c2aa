import type { Effect } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { admitNext, answerWaiting, applyNext, report } from '../../replication/replica-clients.ts';
import * as writing from '../../replication/write-behind.ts';
import type { Pvalue } from '../ballot.ts';
import type { Accepted } from '../messages.ts';
import { rangeRecord } from './decided-range.ts';
import {
  noteDecided,
  noteDecisions,
  noteAccepted as notePvalue,
  prune,
  skipTo,
  unload,
} from './decisions.ts';
import type { Arguments, OnlyContext, PaxosReplicaContext } from './replica-context.ts';
import { isStoreRestored } from './replica-readiness.ts';
import { retainApplied } from './snapshot-receivers.ts';

/** Actions with which a replica learns decisions and applies them in slot order. */
export const actions = {
  noteAccepted({ context, event }: Arguments): void {
    assertEvent(event, 'accepted');
    const { log, state } = context;
    if (event.isUnstored && event.slot > state.applied)
      log.unprovenSlot = Math.max(log.unprovenSlot, event.slot);
    notePvalue(log, pvalueOf(event), state.applied);
  },

  learn({ context, event }: Arguments): void {
    assertEvent(event, 'decision');
    noteDecided(context.log, event.ballot, event.slot, event.batch, context.state.applied);
  },

  learnMany({ context, event }: Arguments): void {
    assertEvent(event, 'decisions');
    noteDecisions(context.log, event, context.state.applied);
  },

  applyDecided,

  writePart: (args: OnlyContext) => withRange(args, writing.actions.writePart(args)),
  writeDirty: (args: OnlyContext) => withRange(args, writing.actions.writeDirty(args)),

  unloadDecided({ context, event }: Arguments): void {
    assertEvent(event, 'unloading');
    unload(context.log, event);
  },

  noteInstalled({ context }: OnlyContext): void {
    skipTo(context.log, context.state.applied);
  },

  report({ context, event }: Arguments): Effect {
    assertEvent(event, 'status');
    return report(context, event, context.log.highest <= context.state.applied, !isStoreRestored(context));
  },

  reportCatchingUp({ context, event }: Arguments): Effect {
    assertEvent(event, 'status');
    return report(context, event, context.log.highest <= context.state.applied, true);
  },
};

/**
 * Returns whether unsaved slots must be saved now, because the replica could not recall their decisions after a kill. It would
 * then join the others before it has checked its replay.
 */
export function isAwaitedByReplayCheck({ log, state }: PaxosReplicaContext): boolean {
  return state.applied - state.untakenSlots < log.unprovenSlot && state.replayCheck.isNeeded;
}

function applyDecided({ context }: OnlyContext): Effect[] {
  const { log, state } = context;
  const effects: Effect[] = [];
  for (let batch = log.decided.get(state.applied + 1); batch !== undefined && admitNext(context, batch);) {
    effects.push(...applyNext(context, batch));
    if (context.receivers.size > 0) effects.push(...retainApplied(context, batch));
    batch = log.decided.get(state.applied + 1);
  }
  prune(log, state.applied, context.settings.decisionBytesMax);
  effects.push(...answerWaiting(context));
  return effects;
}

/**
 * Adds the decided range to a store transaction, so that the store records the ballots in which its slots
 * were decided.
 */
function withRange({ context: { log, state } }: OnlyContext, effect: Effect | undefined): Effect | undefined {
  if (effect?.effect !== 'persistBehind') return effect;
  return { ...effect, writes: [rangeRecord(log.range, state.applied), ...effect.writes] };
}

function pvalueOf({ ballot, slot, batch }: Accepted): Pvalue {
  return { ballot, slot, batch };
}
