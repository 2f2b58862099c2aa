/* Normal operation (section 4.1): the primary orders the requests, and commits each once a majority has it. */
import { type Effect, send } from 'synod/runtime';
import { assertEvent } from 'xstate';
import { majorityOf, primaryOf, type Replica, type Step, toOthers } from './context.ts';
import type { Entry } from './messages.ts';

export const guards = {
  isCurrentView: ({ context, event }: Step): boolean => 'view' in event && event.view === context.view,
  /** The log serves as the paper's client table. */
  isNewRequest: (step: Step): boolean => indexOfRequest(step) < 0,
  isNextEntry: ({ context, event }: Step): boolean =>
    event.type === 'prepare' && event.view === context.view && event.opNumber === context.log.length + 1,
};

export const updates = {
  append: (step: Step): Partial<Replica> => ({ log: [...step.context.log, entryOf(step)] }),

  countAcknowledgement({ context: { acknowledged }, event }: Step): Partial<Replica> {
    assertEvent(event, 'prepareOk');
    return {
      acknowledged: {
        ...acknowledged,
        [event.from]: Math.max(acknowledged[event.from] ?? 0, event.opNumber),
      },
    };
  },

  commitAcknowledged: ({ context }: Step): Partial<Replica> => ({
    commitNumber: committedByMajority(context),
  }),

  learnCommitNumber({ context: { commitNumber, log }, event }: Step): Partial<Replica> {
    assertEvent(event, ['prepare', 'commit', 'startView', 'newState']);
    return { commitNumber: Math.max(commitNumber, Math.min(event.commitNumber, log.length)) };
  },
};

export const actions = {
  /** The paper's clients search for the primary themselves. Synod's keep asking one replica. */
  forwardRequest: (step: Step): Effect =>
    send(primaryOf(step.context), { type: 'request', entry: entryOf(step) }),

  sendPrepare({ context }: Step): Effect[] {
    const { view, log, commitNumber } = context;
    return toOthers(context, {
      type: 'prepare',
      view,
      entry: log.at(-1)!,
      opNumber: log.length,
      commitNumber,
    });
  },

  sendPrepareOk: ({ context }: Step): Effect =>
    send(primaryOf(context), { type: 'prepareOk', view: context.view, opNumber: context.log.length }),

  /** The op-number is an addition to the paper. It tells a backup that it has missed a `prepare`. */
  sendCommit({ context }: Step): Effect[] {
    const { view, log, commitNumber } = context;
    return toOthers(context, { type: 'commit', view, opNumber: log.length, commitNumber });
  },

  /** Must run before the commit number advances. */
  replyToAcknowledged({ context }: Step): Effect[] {
    const count = committedByMajority(context) - context.commitNumber;
    return Array.from({ length: count }, (_, offset) => replyTo(context, context.commitNumber + offset));
  },

  repeatReply(step: Step): Effect | undefined {
    const index = indexOfRequest(step);
    return index < step.context.commitNumber ? replyTo(step.context, index) : undefined;
  },
};

function entryOf({ event }: Step): Entry {
  if (event.type === 'read') return { client: event.from, operation: { type: 'read' } };
  if (event.type === 'write') return { client: event.from, operation: { type: 'write', value: event.value } };
  assertEvent(event, ['request', 'prepare']);
  return event.entry;
}

function indexOfRequest(step: Step): number {
  const { client } = entryOf(step);
  return step.context.log.findIndex((entry) => entry.client === client);
}

/** Returns the number of entries that a majority has, including the primary. */
function committedByMajority(context: Replica): number {
  const lengths = [context.log.length, ...Object.values(context.acknowledged)].sort((a, b) => b - a);
  return Math.max(context.commitNumber, lengths[majorityOf(context) - 1] ?? 0);
}

/** Responds with the value that the register has after the entry at this index. */
function replyTo({ log }: Replica, index: number): Effect {
  const { operation } = log.slice(0, index + 1).findLast((entry) => entry.operation.type === 'write') ?? {};
  return send(log[index]!.client, {
    type: 'reply',
    value: operation?.type === 'write' ? operation.value : null,
  });
}
