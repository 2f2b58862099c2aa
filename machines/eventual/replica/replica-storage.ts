import { type Effect, persist, persistBehind, send } from '../../../actors/core/effects.ts';
import { PART_BYTES } from '../../replication/write-behind.ts';
import { type KnownMembers, routerOf } from '../messages.ts';
import { membersRecord } from './records.ts';
import { type Arguments, gatherLater, type OnlyContext, persistRedo, trimLog } from './replica-context.ts';

/** Each key that was written and removed again occupies the journal until the store is written. */
const DISCARDED_MAX = 65_536;

/** Actions that write changes to the store, and then delete the journal records of those changes. */
export const actions = {
  writeStartRecords({ context }: OnlyContext): Effect[] {
    const { startRecords, members, server } = context;
    trimLog(context);
    return [
      persist(...startRecords),
      // Deletes the records of an earlier origin before new records reuse their keys.
      ...persistRedo(context),
      send<KnownMembers>(routerOf(server), { type: 'knownMembers', members: [...members] }),
    ];
  },

  noteDirty({ context: { state } }: OnlyContext): void {
    state.pace.beginInterval(state.versions.records.changedBytes);
  },

  beginWriting({ context }: OnlyContext): void {
    context.state.beginTaking();
  },

  writePart({ context }: OnlyContext): Effect | undefined {
    const writes = context.state.packTaken(PART_BYTES);
    // The store also gets the members, in case the journal is lost.
    return writes && persistBehind(0, [...writes, membersRecord([...context.members])]);
  },

  noteDurable({ context, event }: Arguments): Effect[] {
    if (event.type !== 'persisted') return [];
    const deletions = context.state.persisted();
    return deletions.length === 0 ? [] : [persist(...deletions), ...gatherLater(context)];
  },
};

export const guards = {
  /** Every `persisted` event is for the store, because the replica makes no other background writes. */
  isBehindToken: ({ event }: Arguments) => event.type === 'persisted',
  isLearning: ({ context }: OnlyContext) => context.isLearning,
  hasLog: ({ context }: OnlyContext) => context.state.log.size > 0,
  isDirty: ({ context }: OnlyContext) => context.state.isDirty,
  mayWrite: ({ context }: OnlyContext) => context.state.mayTake,
  isDue: ({ context: { state, settings } }: OnlyContext) =>
    state.pace.isDue(state.versions.records.changedBytes, settings),
  isWriting: ({ context }: OnlyContext) => context.state.isTaking,
  isVeryDirty: ({ context: { state, settings } }: OnlyContext) => {
    const { dirtyBytes, discarded } = state.versions.records;
    return dirtyBytes > settings.writeBehindBytes || discarded > DISCARDED_MAX;
  },
};
