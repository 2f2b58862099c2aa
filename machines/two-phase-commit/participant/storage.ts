import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist, persistBehind, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { PART_BYTES } from '../../replication/write-behind.ts';
import type { JournalPage, Noted, ParticipantStatus } from '../client-messages.ts';
import { journalPage } from '../journal-page.ts';
import type { EndReq, Stored } from '../messages.ts';
import { recoverGroups, removeEnded } from './groups.ts';
import type { Arguments, OnlyContext, ParticipantContext } from './participant-context.ts';

/** The persistence token of write-behind flushes. */
const BEHIND = 1;

/** Maximum number of store flushes in progress. */
const FLUSHING_MAX = 64;

/** The participant's actions that maintain its store and journal and report its status. */
export const actions = {
  /**
   * Recovers the groups in the journal. A node that is not a member clears its journal instead: its earlier
   * votes no longer count, because the coordinator removes it from all groups.
   */
  recover({ context }: OnlyContext): Effect[] {
    const { membership, journal } = context.state;
    return membership.state === 'member' ? recoverGroups(context) : [persist(...journal.clear())];
  },

  noteDirty({
    context: {
      state: { store },
    },
  }: OnlyContext): void {
    store.pace.beginInterval(store.changedBytes);
  },

  beginWriting,

  writePart: ({ context }: OnlyContext) => writeTaken(context, PART_BYTES),

  /** Finishes the flush that is being encoded, then flushes all remaining changes in a single step. */
  writeDirty({ context }: OnlyContext): Effect[] {
    const rest = writeTaken(context);
    beginWriting({ context });
    return [...rest, ...writeTaken(context)];
  },

  noteDurable({ context }: OnlyContext): Effect[] {
    const { state } = context;
    state.store.persisted();
    state.journal.noteStored();
    for (const id of context.flushing.shift() ?? []) {
      const kept = context.kept.get(id);
      if (kept !== undefined) kept.isDurable = true;
    }
    removeEnded(context);
    if (state.membership.state === 'member') return [];
    return [send<Stored>(addressOf(state.node, 'newcomer'), { type: 'stored' })];
  },

  tidy({ context: { state } }: OnlyContext): Effect {
    return persist(...state.journal.takeLazy());
  },

  askEnd({ context: { state } }: OnlyContext): Effect {
    return send<EndReq>(addressOf(state.coordinator, 'coordinator'), { type: 'END-REQ' });
  },

  noteFault({ context, event }: Arguments): Effect {
    assertEvent(event, ['voteNo', 'delayVote']);
    const { faults } = context.state;
    if (event.type === 'voteNo') faults.votesNo = true;
    else faults.delayMs = event.ms;
    return send<Noted>(event.from, { type: 'noted', id: event.id });
  },

  report({ context, event }: Arguments): Effect {
    assertEvent(event, 'status');
    const { state, groups, reads, written } = context;
    const { journal, store, node } = state;
    return send<ParticipantStatus>(event.from, {
      type: 'participantStatus',
      id: event.id,
      isMember: state.membership.state === 'member',
      undecided: Array.from(groups.values(), ({ id, count, vote, rounds, participants }) => ({
        group: id,
        transactions: count,
        state: vote === undefined ? 'init' : 'ready',
        rounds,
        others: participants.filter((other) => other !== node),
      })),
      records: journal.size,
      // A group that only deleted missing keys does not change the store, but its records still wait for a flush.
      isDurable: store.isOnDisk && written.length === 0,
      reads: reads.size,
      mark: state.mark,
      isTidy: !journal.hasLazy,
    });
  },

  showJournal({ context, event }: Arguments): Effect {
    assertEvent(event, 'journal');
    const { journal, settings } = context.state;
    return send<JournalPage>(event.from, journalPage(journal, event, settings.pageBytesMax));
  },
};

export const guards = {
  isBehindToken: ({ event }: Arguments) => event.type === 'persisted' && event.token === BEHIND,
  isDirty: ({ context }: OnlyContext) => isDirty(context),
  mayWrite: ({ context }: OnlyContext) => isDirty(context) && context.state.store.flushing < FLUSHING_MAX,
  isDue: ({
    context: {
      state: { store, settings },
    },
  }: OnlyContext) => store.pace.isDue(store.changedBytes, settings),
  isWriting: ({ context }: OnlyContext) => context.state.store.isTaking,
  isVeryDirty: ({ context: { state } }: OnlyContext) =>
    state.store.dirtyBytes > state.settings.writeBehindBytes,
  isUntidy: ({ context }: OnlyContext) => context.state.journal.hasLazy,
  keepsDecisions: ({ context }: OnlyContext) => context.kept.size > 0,
};

/**
 * Returns whether a group, or the joining actor on a joining node, has changes that are waiting for a flush.
 */
function isDirty({ written, state }: ParticipantContext): boolean {
  return written.length > 0 || state.store.dirtyBytes > 0;
}

function beginWriting({ context }: OnlyContext): void {
  context.state.store.beginTaking();
  context.flushing.push(context.written);
  context.written = [];
}

function writeTaken({ state }: ParticipantContext, bytesMax?: number): Effect[] {
  const writes = state.store.packTaken(bytesMax);
  return writes === undefined ? [] : [persistBehind(BEHIND, writes)];
}
