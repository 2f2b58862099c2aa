import { eventOfOperation } from '../../data/event-type.ts';
import { type AttemptEnded, isLastResult } from '../../logic/retry/attempt.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import { isOutcome } from '../../messages/child-events.ts';
import type { Load, StoredResult } from '../../messages/executor-messages.ts';
import { partiesOf } from '../../messages/operations/input.ts';
import { isInput } from '../../messages/operations.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

// What a load must know about the inputs that earlier activations have left in the mailbox.

export function sendersIn({ mailbox }: ManagedActor): Load['senders'] {
  const senders = mailbox
    .slice(0)
    .flatMap(({ operation }) => (isInput(operation) && partiesOf(operation).sender) || []);
  return senders.length === 0 ? undefined : senders;
}

export function settledIn({ mailbox }: ManagedActor): Load['settled'] {
  const settled = mailbox.slice(0).flatMap(settledBy);
  return settled.length === 0 ? undefined : settled;
}

function settledBy({ operation }: Entry): StoredResult[] {
  if (operation.kind !== 'outcome' || operation.data === undefined) return [];
  const event = eventOfOperation(operation);
  const { sender, receiver } = operation.parties;
  if (event?.type === ATTEMPT_ENDED)
    return [{ child: receiver!, attempt: (event as AttemptEnded).attempt, isLast: isLastResult(event) }];
  return event !== undefined && isOutcome(event) && sender !== undefined
    ? [{ child: sender, isLast: true }]
    : [];
}
