import { type Address, addressOf } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import type { RefusedMessage } from '../../../actors/core/node.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { NO_VERSION } from '../../shared/transaction-id.ts';
import type { Page, Read, Unavailable, Values } from '../client-messages.ts';
import { keysOfAll } from '../locks.ts';
import type { EndReq, Fetched, Refusals, VoteRead } from '../messages.ts';
import { unpackGroup } from '../transaction-bytes.ts';
import type { Arguments, ParticipantContext, Query } from './participant-context.ts';
import { grant } from './participant-state.ts';
import type { VersionedStore } from './versioned-store.ts';

/** Approximate overhead of one entry in a page, in bytes. */
const ENTRY_BYTES = 32;

/**
 * The participant's actions that read committed data. A participant votes on every group, and holds its locks
 * until it has applied the decision. An unlocked key therefore has the value of the latest transaction
 * committed on any node, and each response is a consistent snapshot.
 */
export const actions = {
  read({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'read');
    const { from: asker, id, keys } = event;
    return respondOrWait(context, { kind: 'read', asker, id, keys });
  },

  validate({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'VOTE-REQ');
    const contents = unpackGroup(event.transactions);
    return respondOrWait(context, { kind: 'validation', asker: event.from, id: event.group, contents });
  },

  /** Responds to a query that has been granted its locks, and releases the locks immediately. */
  answerGranted({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'granted');
    const waiting = context.reads.get(event.ticket);
    if (waiting === undefined) return [];
    context.reads.delete(event.ticket);
    const { holder, query } = waiting;
    const { store, locks } = context.state;
    return [responseTo(query, store), ...grant(locks.release(holder))];
  },

  answerUnavailable({ event }: Arguments): Effect {
    assertEvent(event, 'read');
    return send<Unavailable>(event.from, { type: 'unavailable', id: event.id });
  },

  /**
   * Sends a page of the store to a joining node, provided that all groups before its attempt have ended on
   * this node.
   */
  sendRecords({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'fetch');
    const { attempt, start, from: asker } = event;
    const { store, settings, mark, coordinator } = context.state;
    // The message that carries the mark may have been lost, so request it. The joining node will retry.
    if (mark < attempt) return [send<EndReq>(addressOf(coordinator, 'coordinator'), { type: 'END-REQ' })];
    // The actors of ended groups may still be running in this turn.
    for (const id of context.groups.keys()) if (id < attempt) return [];
    const entries: Fetched['entries'][number][] = [];
    let bytes = 0;
    let next: string | null = null;
    for (const [key, [version, value]] of store.entries(start)) {
      if (bytes > settings.pageBytesMax) {
        next = key;
        break;
      }
      entries.push([key, version, value]);
      bytes += ENTRY_BYTES + key.length + value.length;
    }
    return [send<Fetched>(asker, { type: 'fetched', attempt, start, entries, next })];
  },

  showPage({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'scan');
    const { from: asker, id, start } = event;
    const { store, settings } = context.state;
    const entries: Page['entries'][number][] = [];
    let bytes = 0;
    for (const [key, [, value]] of store.entries(start)) {
      if (bytes > settings.pageBytesMax) return [send<Page>(asker, { type: 'page', id, entries, next: key })];
      entries.push([key, value]);
      bytes += ENTRY_BYTES + key.length + value.length;
    }
    return [send<Page>(asker, { type: 'page', id, entries, next: null })];
  },
};

function respondOrWait(context: ParticipantContext, query: Query): Effect[] {
  const { locks, store, settings } = context.state;
  const keys = keysIn(query);
  if (locks.areReadable(keys)) return [responseTo(query, store)];
  const { asker, id } = query;
  for (const waiting of context.reads.values()) {
    // Ignore a duplicate of a query that is already waiting.
    if (waiting.query.asker === asker && waiting.query.id === id) return [];
  }
  if (context.reads.size >= settings.readsMax) return [send<RefusedMessage>(asker, { type: 'refused' })];
  context.lastTicket += 1;
  const ticket = context.lastTicket;
  const holder = { shared: keys, exclusive: [], missing: 0, address: context.self, ticket };
  locks.request(holder);
  context.reads.set(ticket, { holder, query });
  return [];
}

function keysIn(query: Query): Set<string> {
  return query.kind === 'read' ? new Set(query.keys) : keysOfAll(query.contents).shared;
}

function responseTo(query: Query, store: VersionedStore): Effect {
  return query.kind === 'read' ? valuesFor(query, store) : voteOn(query, store);
}

function valuesFor(
  { asker, id, keys }: { readonly asker: Address } & Pick<Read, 'id' | 'keys'>,
  store: VersionedStore,
): Effect {
  const values = keys.map((key): Values['values'][number] => store.get(key) ?? [NO_VERSION, null]);
  return send<Values>(asker, { type: 'values', id, values });
}

function voteOn(
  { asker, id, contents }: Extract<Query, { kind: 'validation' }>,
  store: VersionedStore,
): Effect {
  const refused: Refusals[number][] = [];
  contents.forEach((transaction, index) => {
    const reason = store.refusalOf(transaction);
    if (reason !== undefined) refused.push([index, reason]);
  });
  return send<VoteRead>(asker, { type: 'VOTE-READ', group: id, refused });
}
