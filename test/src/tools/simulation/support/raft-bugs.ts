import { nodeOf } from '../../../../../actors/core/address.ts';
import { type Effect, type Effects, send } from '../../../../../actors/core/effects.ts';
import { commitUpTo } from '../../../../../machines/raft/delivery-and-compaction.ts';
import {
  configurationOf,
  type Entry,
  lastIndex,
  logAfter,
  termAt,
} from '../../../../../machines/raft/log.ts';
import { quorumValue } from '../../../../../machines/raft/rules/quorum.ts';
import type { ServerContext } from '../../../../../machines/raft/server-context.ts';
import type { ReadConfirmed } from '../../../../../machines/replication/replica-messages.ts';
import type { OpenRaft } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { early } from './early.ts';

/** Bugs to plant in Raft, to prove that the simulator finds them. */
export const RAFT_BUGS: Readonly<Record<string, Instrument<OpenRaft>>> = {
  'a server forgets its term when it restarts': ({ inputs }) => {
    const { records } = inputs.server;
    const term = Math.max(0, records.term - 1);
    inputs.server = { ...inputs.server, records: { ...records, term, votedFor: undefined } };
  },

  'a server forgets entries when it restarts': ({ inputs }) => {
    const { records } = inputs.server;
    const { base } = records.log;
    const log = logAfter(base, records.log.configurations[0]!.configuration);
    inputs.server = { ...inputs.server, records: { ...records, log } };
  },

  'a server votes for a candidate with an outdated log': (program) => {
    replaceGuard(program, 'server', 'isUpToDate', () => true);
  },

  'a server votes twice in a term': (program) => {
    replaceGuard(program, 'server', 'hasVoteLeft', ({ context, event }) => event.term === context.term);
  },

  'a candidate counts votes of earlier terms': (program) => {
    replaceGuard(
      program,
      'server',
      'isVoteForThisTerm',
      ({ event }) => event.type === 'voteReply' && event.granted,
    );
    replaceAction(program, 'server', 'startElection', ({ context, event }, original) => {
      const votes = [...context.votes];
      const effects = original({ context, event });
      for (const vote of votes) context.votes.add(vote);
      return effects;
    });
  },

  'a leader commits entries of earlier terms by counting replicas': (program) => {
    replaceAction(program, 'server', 'handleAppended', ({ context, event }, original) => [
      ...listOf(original({ context, event })),
      ...commitByCounting(context),
    ]);
  },

  'a follower acknowledges entries before they are on disk': (program) => {
    replaceAction(program, 'server', 'handleAppendEntries', (args, original) =>
      early(original(args), 'appended'),
    );
  },

  'a vote is sent before the flush': (program) => {
    replaceAction(program, 'server', 'grantVote', (args, original) => early(original(args)));
  },

  'a leader replies before its own flush': (program) => {
    replaceAction(program, 'replica', 'applyCommitted', (args, original) => early(original(args), 'reply'));
    replaceAction(program, 'server', 'handleAppended', (args, original) => early(original(args), 'commit'));
  },

  'a leader of five nodes counts a follower twice': (program) => {
    replaceAction(program, 'server', 'handleAppended', ({ context, event }, original) => [
      ...listOf(original({ context, event })),
      ...(termAt(context.log, event.match) === context.term && event.match > context.log.commitIndex
        ? commitUpTo(context, event.match)
        : []),
    ]);
  },

  'a leader serves reads without a round of heartbeats': (program) => {
    replaceAction(program, 'server', 'queueRead', ({ context: { log, termStartIndex }, event }) =>
      log.commitIndex < termStartIndex
        ? undefined
        : send<ReadConfirmed>(event.from, {
            type: 'readConfirmed',
            ticket: event.ticket,
            index: log.commitIndex,
          }),
    );
    // Otherwise an isolated leader steps down before its successor has written enough to expose a stale read.
    replaceGuard(program, 'server', 'isQuorumActive', () => true);
  },

  'a leader serves reads before committing an entry of its term': (program) => {
    replaceAction(program, 'server', 'queueRead', (args, original) => {
      const { context } = args;
      if (context.log.commitIndex >= context.termStartIndex) return original(args);
      const { ticket, from } = args.event;
      return send<ReadConfirmed>(from, { type: 'readConfirmed', ticket, index: context.log.commitIndex });
    });
  },

  'a leader does not resend the commit index to a restarted follower': (program) => {
    replaceAction(program, 'server', 'handleHeartbeatReply', ({ context, event }, original) => {
      const { leaderCommit } = (context as ServerContext).progress.get(nodeOf(event.from)) ?? {
        leaderCommit: 0,
      };
      return original({
        context,
        event: { ...event, leaderCommit: Math.max(leaderCommit, event.leaderCommit) },
      });
    });
  },

  'the lease of a leader outlasts the election timeout': ({ inputs }) => {
    const { settings } = inputs.server;
    inputs.server = { ...inputs.server, settings: { ...settings, leaseMs: settings.quorumTimeoutMs } };
  },

  'a follower keeps entries that conflict with the leader': (program) => {
    replaceAction(program, 'server', 'handleAppendEntries', ({ context, event }, original) => {
      const { log } = context as ServerContext;
      const entries = (event.entries as Entry[]).map(
        (entry, offset) => log.entries[event.previous.index + offset - log.base.index] ?? entry,
      );
      return original({ context, event: { ...event, entries } });
    });
  },

  'a follower appends entries without checking the previous term': (program) => {
    replaceAction(program, 'server', 'handleAppendEntries', ({ context, event }, original) => {
      const { log } = context as ServerContext;
      const { index } = event.previous;
      const term = log.entries[index - log.base.index - 1]?.term ?? event.previous.term;
      return original({ context, event: { ...event, previous: { index, term } } });
    });
  },

  'a follower commits past the last entry that matches the leader': (program) => {
    replaceAction(program, 'server', 'handleCommit', ({ context, event }, original) => {
      context.matched = lastIndex(context.log);
      return original({ context, event });
    });
  },

  'a snapshot carries the term of an earlier entry': ({ inputs }) => {
    const { state } = inputs.replica;
    const apply = state.apply.bind(state);
    let first: unknown;
    state.apply = (index, batch, anchor) => {
      first ??= anchor;
      return apply(index, batch, first);
    };
  },

  'a log is compacted before its entries are applied on disk': (program) => {
    replaceAction(program, 'server', 'compactLog', ({ context, event }, original) =>
      original({ context, event: { ...event, index: context.deliveredIndex } }),
    );
  },
};

function listOf(effects: Effects): readonly Effect[] {
  if (effects === undefined) return [];
  return 'effect' in effects ? [effects] : effects;
}

function commitByCounting(context: ServerContext): Effect[] {
  const { log, node, progress } = context;
  const agreed = quorumValue(configurationOf(log), (other) =>
    other === node ? lastIndex(log) : (progress.get(other)?.matchIndex ?? 0),
  );
  return agreed > log.commitIndex ? commitUpTo(context, agreed) : [];
}
