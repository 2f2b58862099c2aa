import { DataCodec } from '../../data/codec/data-codec.ts';
import { CANCEL_DATA, isCancel } from '../../data/event-type.ts';
import { type Caller, ownerOf } from '../../messages/addresses.ts';
import type { Result } from '../../messages/client-messages.ts';
import type { Lineage } from '../../messages/operations/cancel.ts';
import type { EventOperation } from '../../messages/operations/event.ts';
import type { IntakeParts } from '../delivery/intake.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { prepareForCancel } from './event.ts';
import type { Handler } from './handler.ts';

export const cancel: Handler<'cancel'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  /** No limit of the mailbox applies, because a backlog is a common reason to cancel. */
  accept({ machine, id, trace, caller: invocation, isAwaited, sparesCallee }, actor, { caller }, parts) {
    const { intake, watchers } = parts;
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
    const state = stateOf(actor);
    if (state === 'done') return sparesCallee ? 'ended' : null;
    if (invocation !== undefined && ownerOf(invocation) !== creatorOf(actor)) {
      watchers.rejectRequest(event, 'unhandled', undefined);
      return null;
    }
    // Both a caller and its shard may pass one cancellation on. Only the macrostep shows whether a statechart
    // has handled the first.
    const isRepeated = invocation !== undefined && state !== undefined && wasCancelled(actor);
    if (isRepeated) {
      if (requester !== undefined) return intake.enqueue(actor, { ...event, isRepeated: true }, undefined);
      // A queued cancellation whose caller still waits may yet be rejected.
      if (!hasAwaitedCancel(actor)) return null;
    }
    const lineage = sparesCallee ? lineageOf(actor) : undefined;
    if (lineage !== undefined)
      return intake.reply(caller!, actor, { kind: 'response', data: new DataCodec().pack(lineage) });
    return deliver(event, actor, caller, parts);
  },
};

/** Queues the event of a cancellation, unless its caller must learn that the actor has failed. */
function deliver(
  event: EventOperation,
  actor: ManagedActor,
  caller: Caller | undefined,
  parts: IntakeParts,
): Result {
  const { intake } = parts;
  const state = stateOf(actor);
  if (caller !== undefined && state === 'failed')
    return intake.reply(caller, actor, { kind: 'failed', error: actor.record!.error });
  prepareForCancel(event, actor, parts);
  // Only its macrostep shows whether a statechart handles the event, but that of a paused actor may never come.
  return caller === undefined || (state !== undefined && actor.isBlocked)
    ? intake.enqueue(actor, event, undefined)
    : intake.enqueue(actor, { ...event, kind: 'ask', isImpatient: true }, caller);
}

/** Returns undefined if a `stop` is queued, because the cancellation is then for the next actor with this id. */
function stateOf({ mailbox, state }: ManagedActor): ManagedActor['state'] | undefined {
  return mailbox.stops === 0 ? state : undefined;
}

function wasCancelled(actor: ManagedActor): boolean {
  return actor.record?.wasCancelled ?? actor.isCancelQueued;
}

function hasAwaitedCancel({ mailbox }: ManagedActor): boolean {
  return mailbox.slice(0).some(({ caller, operation }) => caller && isCancel(operation));
}

/** Returns undefined for an actor that has no owner, no callees and no earlier cancellation. */
function lineageOf(actor: ManagedActor): Lineage | undefined {
  const { incarnation = '', owner = '' } = actor.record ?? {};
  const isCancelled = wasCancelled(actor);
  const isUnrelated = owner === '' && actor.callees.length === 0;
  return isUnrelated && !isCancelled ? undefined : [incarnation, owner, isCancelled];
}

/** Returns the owner of the actor that exists once the mailbox has been processed. */
function creatorOf({ mailbox, record }: ManagedActor): string | undefined {
  const start = mailbox.slice(0).findLast(({ operation }) => operation.kind === 'start')?.operation;
  return start?.kind === 'start' ? start.owner : record?.owner;
}
