/* State transfer (section 5.2): a replica that has fallen behind fetches the entries that it lacks. */
import { type Effect, send } from 'synod/runtime';
import { assertEvent } from 'xstate';
import { noVotes, type Replica, type Step } from './context.ts';

export const guards = {
  /** Whether the message belongs to a view whose start this replica has missed, and which it has not left behind. */
  hasMissedView: ({ context, event }: Step): boolean => 'view' in event && hasMissed(context, event.view),
  hasMissedEntries: ({ context, event }: Step): boolean =>
    'opNumber' in event && event.view === context.view && event.opNumber > context.log.length,
  isNewerState({ context, event }: Step): boolean {
    assertEvent(event, 'newState');
    const isLonger = event.view === context.view && event.after + event.entries.length > context.log.length;
    return hasMissed(context, event.view) || isLonger;
  },
};

export const updates = {
  /**
   * Changes nothing, which differs from the paper. There, the replica now cuts its log to the commit number, and so
   * forgets entries that it has acknowledged. See paper-defect.ts.
   */
  noteMissedView: (): Partial<Replica> => ({}),

  /** Replaces the uncommitted entries and changes the view in one step. */
  installState({ context, event }: Step): Partial<Replica> {
    assertEvent(event, 'newState');
    const log = [...context.log.slice(0, event.after), ...event.entries];
    return { view: event.view, lastNormalView: event.view, log, ...noVotes() };
  },
};

export const actions = {
  /** Only the committed entries are certain to be the same in a later view. */
  sendGetState({ context, event }: Step): Effect {
    assertEvent(event, ['prepare', 'commit']);
    const after = context.lastNormalView === event.view ? context.log.length : context.commitNumber;
    return send(event.from, { type: 'getState', view: event.view, after });
  },

  sendNewState({ context: { view, log, commitNumber }, event }: Step): Effect {
    assertEvent(event, 'getState');
    return send(event.from, {
      type: 'newState',
      view,
      after: event.after,
      entries: log.slice(event.after),
      commitNumber,
    });
  },
};

function hasMissed(context: Replica, view: number): boolean {
  return view >= context.view && view > context.lastNormalView;
}
