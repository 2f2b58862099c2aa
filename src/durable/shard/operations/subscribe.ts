import { revisionOf } from '../../data/actor-record.ts';
import type { Change } from '../../messages/client-messages.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Handler } from './handler.ts';

export const subscribe: Handler<'subscribe'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  accept(operation, actor, { openStream }, { streams, mailboxes, directory }) {
    const stream = openStream?.();
    const subscription = stream && streams.subscribe(stream, operation);
    if (subscription === undefined) return null;
    if (actor === undefined) streams.activate(subscription, { kind: 'absent' });
    else if (directory.hasOtherInput(actor.key, operation.inputDigest))
      streams.activate(subscription, { kind: 'conflict' });
    else if (skipsMailbox(actor)) streams.activate(subscription, firstChangeOf(actor));
    else mailboxes.append(actor, operation).subscription = subscription;
    return null;
  },

  process(_, actor, { streams }, { subscription }) {
    if (subscription === undefined) return;
    const { skipsActive } = subscription;
    const { state } = actor;
    if (skipsActive && state === 'done') streams.finish(subscription, firstChangeOf(actor));
    else streams.activate(subscription, firstChangeOf(actor), skipsActive && state === 'running');
  },
};

export const unsubscribe: Handler<'unsubscribe'> = {
  needs: { actor: false, inbox: 'never' },
  isPostponable: false,

  accept({ subscription }, _, { caller }, { streams }) {
    streams.unsubscribe(caller!.session, subscription);
    return null;
  },
};

function firstChangeOf({ record, error }: ManagedActor): Change {
  if (error !== undefined) return { kind: 'failed', error };
  if (record?.snapshot === undefined) return { kind: 'absent' };
  return { kind: 'current', revision: revisionOf(record), snapshot: record.snapshot.bytes };
}

/** Returns whether a subscription begins immediately, because the actor is not going to process its mailbox. */
function skipsMailbox(actor: ManagedActor): boolean {
  if (actor.state === 'unreadable' && actor.mailbox.stops === 0) return true;
  return actor.staysPaused && actor.hasSnapshot;
}
