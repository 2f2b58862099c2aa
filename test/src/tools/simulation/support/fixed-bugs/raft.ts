import { type Effect, send, sendEarly } from '../../../../../../actors/core/effects.ts';
import { lastIndex } from '../../../../../../machines/raft/log.ts';
import type { HeartbeatReply } from '../../../../../../machines/raft/messages.ts';
import { memberField } from '../../../../../../machines/raft/server-context.ts';
import { forRaft } from '../../../../../../src/protocols/shared/instruments.ts';
import {
  type OpenProgram,
  replaceAction,
  replaceGuard,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { type FixedBug, only } from './fixed-bug.ts';

/** Lets a server install a snapshot although it holds the entries, so that it can become the leader meanwhile. */
function installNeedlessSnapshots(program: OpenProgram): void {
  replaceAction(program, 'server', 'answerFetch', ({ context, event }, original) =>
    original({ context, event: { ...event, last: event.previous } }),
  );
  replaceGuard(program, 'replica', 'makesSnapshotNeedless', () => false);
}

export const FIXED_RAFT_BUGS: readonly FixedBug[] = [
  {
    what: 'a leader hands out a member id that is not committed',
    protocol: 'raft',
    instrument: forRaft((program) =>
      replaceAction(program, 'server', 'replaceMember', (args, original) => {
        const { log } = args.context;
        const { commitIndex } = log;
        log.commitIndex = lastIndex(log);
        const effects = original(args);
        log.commitIndex = commitIndex;
        return effects;
      }),
    ),
  },
  {
    what: 'a late heartbeat is answered with the new term and the old round',
    protocol: 'raft',
    instrument: forRaft((program) =>
      replaceAction(program, 'server', 'refuseOlderTerm', ({ context, event }, original) => {
        const refusal = original({ context, event });
        if (event.type !== 'heartbeat') return refusal;
        const { term, log, leaderCommit } = context;
        const reply: HeartbeatReply = {
          type: 'heartbeatReply',
          term,
          round: event.round,
          commit: log.commitIndex,
          leaderCommit,
          ...memberField(context),
        };
        return [refusal ?? [], send(event.from, reply)].flat();
      }),
    ),
  },
  {
    what: 'a server campaigns during the lease that it has granted',
    protocol: 'raft',
    instrument: forRaft((program) =>
      replaceGuard(program, 'server', 'mayBeCandidate', ({ context, event }, original) =>
        original({ context: { ...context, leaderContactMs: Number.NEGATIVE_INFINITY }, event }),
      ),
    ),
  },
  {
    what: 'a leader takes the index of a snapshot as its commit index',
    protocol: 'raft',
    instrument: forRaft((program) => {
      installNeedlessSnapshots(program);
      replaceGuard(
        program,
        'server',
        'replacesLog',
        (args, original) => args.context.leader !== program.node && original(args),
      );
    }),
  },
  {
    what: "a follower takes a peer's commit index for that of its leader",
    protocol: 'raft',
    tuning: { nodes: 3, faults: only({ cut: 2, loss: 0.2 }), settings: { snapshotIdleMs: 30 } },
    instrument: forRaft((program) =>
      replaceAction(program, 'server', 'appendFetched', (args, original) => {
        const { context, event } = args;
        if (event.previous.index <= context.log.commitIndex)
          context.leaderCommit = Math.max(context.leaderCommit, event.commit);
        return original(args);
      }),
    ),
  },
  {
    what: 'a leader reports a removal that is not on its disk',
    protocol: 'raft',
    tuning: { nodes: 2, faults: only({ members: 1, 'slow-disk': 200, cut: 1 }) },
    instrument: forRaft((program) => {
      for (const answer of ['grantPreVote', 'denyPreVote'])
        replaceAction(program, 'server', answer, (args, original) => {
          const { to, message } = original(args) as Extract<Effect, { effect: 'send' }>;
          return sendEarly(to, message);
        });
    }),
  },
];
