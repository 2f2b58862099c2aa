/* View changes (section 4.2): a majority leaves the old view, and the next primary adopts the best of their logs. */
import { type Effect, send } from 'synod/runtime';
import { assertEvent } from 'xstate';
import { majorityOf, noVotes, primaryOf, type Replica, type Step, toOthers } from './context.ts';
import type { Candidate } from './messages.ts';

export const guards = {
  isLaterView: ({ context, event }: Step): boolean => 'view' in event && event.view > context.view,
  hasMajorityOfCandidates: ({ context }: Step): boolean =>
    primaryOf(context) === context.self && Object.keys(context.candidates).length + 1 >= majorityOf(context),
};

export const updates = {
  enterNextView: ({ context }: Step): Partial<Replica> => ({ view: context.view + 1, ...noVotes() }),

  enterAnnouncedView({ event }: Step): Partial<Replica> {
    assertEvent(event, ['startViewChange', 'doViewChange']);
    return { view: event.view, ...noVotes() };
  },

  countAnnouncement: ({ context, event }: Step): Partial<Replica> => ({
    announcers: [...new Set([...context.announcers, event.from])].sort(),
  }),

  countCandidate({ context, event }: Step): Partial<Replica> {
    assertEvent(event, 'doViewChange');
    return { candidates: { ...context.candidates, [event.from]: event.candidate } };
  },

  /**
   * Adopts the log of the latest normal view, and among those the longest. It has every committed entry, because any two
   * majorities share a replica. A longer log from an earlier view may end with entries that a later view has replaced.
   */
  adoptBestLog({ context }: Step): Partial<Replica> {
    const [best] = candidatesOf(context).sort(
      (a, b) => b.lastNormalView - a.lastNormalView || b.log.length - a.log.length,
    );
    return { log: best!.log, lastNormalView: context.view };
  },

  adoptHighestCommitNumber({ context }: Step): Partial<Replica> {
    const highest = Math.max(...candidatesOf(context).map(({ commitNumber }) => commitNumber));
    return { commitNumber: Math.min(highest, context.log.length), ...noVotes() };
  },

  installView({ event }: Step): Partial<Replica> {
    assertEvent(event, 'startView');
    return { view: event.view, lastNormalView: event.view, log: event.log, ...noVotes() };
  },
};

export const actions = {
  sendStartViewChange: ({ context }: Step): Effect[] =>
    toOthers(context, { type: 'startViewChange', view: context.view }),

  /** Contributes the log once a majority has left the old view. The next primary counts its own without a message. */
  sendDoViewChange({ context }: Step): Effect | undefined {
    const { self, view, announcers, lastNormalView, log, commitNumber } = context;
    if (primaryOf(context) === self || announcers.length + 1 < majorityOf(context)) return undefined;
    return send(primaryOf(context), {
      type: 'doViewChange',
      view,
      candidate: { lastNormalView, log, commitNumber },
    });
  },

  sendStartView({ context }: Step): Effect[] {
    const { view, log, commitNumber } = context;
    return toOthers(context, { type: 'startView', view, log, commitNumber });
  },
};

/** Returns the contributions to a view change, beginning with the primary's own. */
export function candidatesOf(context: Replica): Candidate[] {
  return [context, ...Object.values(context.candidates)];
}
