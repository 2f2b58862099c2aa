import { DataCodec } from '../../data/codec/data-codec.ts';
import { CANCEL_DATA, isCancel } from '../../data/event-type.ts';
import { ownerOf } from '../../messages/addresses.ts';
import type { Lineage } from '../../messages/operations/cancel.ts';
import type { EventOperation } from '../../messages/operations/event.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Handler } from './handler.ts';

export const cancel: Handler<'cancel'> = {
  // A `call` has shut out the earlier releases, and would not repeat a rejected operation.
  needs: { actor: true, inbox: 'ifMissing', feature: ({ caller }) => (caller ? undefined : 'cancel') },
  isPostponable: false,

  /** No limit of the mailbox applies, because a backlog is a common reason to cancel. */
  accept(
    { machine, id, trace, caller: invocation, isAwaited, sparesCallee },
    actor,
    { caller },
    { intake, watchers, runner },
  ) {
    // A waiting invocation has been notified of a failure.
    const requester = isAwaited && actor?.state !== 'failed' ? invocation : undefined;
    const event: EventOperation = {
      kind: 'post',
      machine,
      id,
      trace,
      data: CANCEL_DATA,
      path: [],
      requester,
    };
    if (actor?.exists !== true) return invocation ? null : intake.reject(actor, event, 'noActor');
    const state = actor.stops === 0 ? actor.state : undefined;
    if (state === 'done') return sparesCallee ? 'ended' : null;
    if (invocation !== undefined && ownerOf(invocation) !== creatorOf(actor)) {
      watchers.rejectRequest(event, 'unhandled', undefined);
      return null;
    }
    const { incarnation = '', owner = '', wasCancelled = actor.isCancelQueued } = actor.record ?? {};
    // Both a caller and its shard may pass one cancellation on. Only the macrostep shows whether a statechart
    // has handled the first.
    if (invocation !== undefined && wasCancelled && state !== undefined) {
      if (requester !== undefined) return intake.enqueue(actor, { ...event, isRepeated: true }, undefined);
      // A queued one whose caller still waits may yet be rejected.
      if (!actor.mailbox.slice(0).some((entry) => entry.caller && isCancel(entry.operation))) return null;
    }
    if (sparesCallee && (owner !== '' || wasCancelled || actor.callees.length > 0)) {
      const data = new DataCodec().pack([incarnation, owner, wasCancelled] satisfies Lineage);
      return intake.reply(caller!, actor, { kind: 'response', data });
    }
    if (caller !== undefined && state === 'failed')
      return intake.reply(caller, actor, { kind: 'failed', error: actor.record!.error });
    // An actor that only lacks its queue can be loaded for a cancellation. Any other load rejects the caller.
    if (state === 'unreadable' && !actor.awaitsUpgrade) runner.change(actor, 'evict');
    // Only its macrostep shows whether a statechart handles the event, but that of a paused actor may never come.
    return caller === undefined || (state !== undefined && actor.isBlocked)
      ? intake.enqueue(actor, event, undefined)
      : intake.enqueue(actor, { ...event, kind: 'ask', isImpatient: true }, caller);
  },
};

/** Returns the owner of the actor that exists once the mailbox has been processed. */
function creatorOf({ mailbox, record }: ManagedActor): string | undefined {
  const start = mailbox.slice(0).findLast(({ operation }) => operation.kind === 'start')?.operation;
  return start?.kind === 'start' ? start.owner : record?.owner;
}
