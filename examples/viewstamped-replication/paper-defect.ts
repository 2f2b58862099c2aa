// The state transfer as section 5.2 of the paper describes it, which can lose a committed entry.
import { defineProtocol } from 'synod/simulation';
import { assertEvent, assign } from 'xstate';
import { noVotes, type Replica, type Step } from './context.ts';
import { protocol as correct } from './protocol.ts';
import { programOf, replica } from './replica.ts';

/** A replica that learns of a view whose start it has missed cuts its log, and enters that view at once. */
function noteMissedView({ context, event }: Step): Partial<Replica> {
  assertEvent(event, ['prepare', 'commit']);
  return {
    log: context.log.slice(0, context.commitNumber),
    view: event.view,
    lastNormalView: event.view,
    ...noVotes(),
  };
}

export const program = programOf(replica.provide({ actions: { noteMissedView: assign(noteMissedView) } }));

export const protocol = defineProtocol({ ...correct.definition, program: new URL(import.meta.url) });
