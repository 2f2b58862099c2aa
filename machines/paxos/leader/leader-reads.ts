import { type Address, addressOf } from '../../../actors/core/address.ts';
import { type Effect, send, sendEarly } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type { ReadConfirmed } from '../../replication/replica-messages.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import type { ReadCheck } from '../messages.ts';
import type { Arguments, LeaderContext, OnlyContext } from './leader-context.ts';

/**
 * Read rounds per ballot. Each ballot has its own range of round numbers, so that a late reply never counts
 * in another ballot.
 */
export const READ_ROUNDS_MAX = 2 ** 32;
/**
 * The ranges repeat after this many ballot rounds, because larger round numbers would not be safe integers.
 */
export const BALLOTS_APART = 2 ** 21;
/** One in this many read rounds contacts all acceptors, to find out which are currently the fastest. */
const FULL_ROUND_INTERVAL = 32;

// Linearizable reads that use no slot (PMMC, section 4.5).

export const guards = {
  /**
   * Reads wait until the last inherited slot is decided. If this leader failed before that, its successor might not
   * find the slot, and a reader with that index would wait for the next write.
   */
  readsWait: ({ context }: OnlyContext) =>
    context.readsWaiting.size > 0 && context.readSlot >= context.inheritedSlot,
  majorityConfirms: ({ context }: OnlyContext) => context.readAcks.size >= majorityOf(context.nodes.length),
};

export const actions = {
  queueRead({ context, event }: Arguments): void {
    assertEvent(event, 'confirmRead');
    const { from: replica, ticket } = event;
    // Without a majority, no read is confirmed and the queue fills up. Clients retry the reads that are
    // dropped here.
    if (context.readsWaiting.size < context.settings.queriesMax)
      context.readsWaiting.set(`${replica} ${ticket}`, { replica, ticket });
  },

  startReadRound({ context }: OnlyContext): void {
    context.readRound += 1;
    context.readAcks = new Set();
    context.readsAsked = context.readsWaiting;
    context.readsWaiting = new Map();
  },

  /** Contacts only the fastest majority, which is sufficient and cheaper than contacting all acceptors. */
  askQuickest({ context }: OnlyContext): Effect[] {
    const { quickest, readRound } = context;
    const isForAll = quickest.size === 0 || readRound % FULL_ROUND_INTERVAL === 0;
    return sendReadCheck(context, isForAll ? acceptorsOf(context) : quickest);
  },

  askAll: ({ context }: OnlyContext): Effect[] => sendReadCheck(context, acceptorsOf(context)),

  countReadAck({ context, event }: Arguments): void {
    assertEvent(event, 'readAck');
    if (event.round === context.readRound) context.readAcks.add(event.from);
  },

  /**
   * Confirms the reads of the current round. A majority still followed this ballot after the reads arrived,
   * so `readSlot` covers every earlier write.
   */
  confirmReads({ context }: OnlyContext): Effect[] {
    const { readsAsked, readSlot: index } = context;
    context.readsAsked = new Map();
    context.quickest = context.readAcks;
    context.hasProgressed = true;
    return Array.from(readsAsked.values(), ({ replica, ticket }) =>
      send<ReadConfirmed>(replica, { type: 'readConfirmed', ticket, index }),
    );
  },
};

function acceptorsOf({ nodes }: LeaderContext): Address[] {
  return nodes.map((node) => addressOf(node, 'acceptor'));
}

/**
 * Sends the read check without waiting for the flush, because it depends on no persistent state. One round
 * serves all waiting reads.
 */
function sendReadCheck(
  { ballot, readRound, readAcks }: LeaderContext,
  acceptors: Iterable<Address>,
): Effect[] {
  const message: ReadCheck = { type: 'readCheck', ballot, round: readRound };
  return Array.from(acceptors)
    .filter((acceptor) => !readAcks.has(acceptor))
    .map((acceptor) => sendEarly(acceptor, message));
}
