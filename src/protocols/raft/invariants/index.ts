import { nodeOfMember } from '../../../../machines/raft/configuration.ts';
import { configurationOf, termAt } from '../../../../machines/raft/log.ts';
import { toAnchor } from '../../../../machines/raft/records.ts';
import { senderOf } from '../../../../machines/raft/server-context.ts';
import { watchActions } from '../../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../../tools/simulation/watch/violation-recorder.ts';
import type { LogInvariants } from '../../replicated-log/log-protocol.ts';
import { StateDisks } from '../../replicated-log/state-disks.ts';
import { forRaft } from '../../shared/instruments.ts';
import { LogHistory } from '../log-history.ts';
import { ServerClaims } from '../server-claims.ts';
import { ServerDisks } from '../server-disks.ts';
import { CommittedEntriesAreRetained } from './committed-entries-are-retained.ts';
import { ElectionSafety } from './election-safety.ts';
import { checkLatestConfiguration } from './latest-configuration-applies.ts';
import { LeaderCompleteness } from './leader-completeness.ts';
import { OneAttemptPerTransfer } from './one-attempt-per-transfer.ts';
import { watchChanges } from './one-change-at-a-time.ts';
import { checkRemoved } from './removed-servers-do-not-disturb.ts';
import { RepliesAreDurable } from './replies-are-durable.ts';
import { StateMachineSafety } from './state-machine-safety.ts';
import { TermsAreMonotonic } from './terms-are-monotonic.ts';

/** The actions in which a server uses its configuration or changes its log. */
const CONFIGURED = [
  'startPreVote',
  'startElection',
  'countVote',
  'becomeLeader',
  'handleAppendEntries',
  'appendFetched',
  'handleAppended',
  'reconfigure',
  'compactLog',
  'continueFromSnapshot',
];

export function raftInvariants(
  nodes: readonly string[],
  runCheck: RunCheck,
  isRemoved: (node: string) => boolean,
): LogInvariants {
  const history = new LogHistory(nodes);
  watchChanges(history);
  const elections = new ElectionSafety();
  const leaders = new LeaderCompleteness(history);
  const stateMachines = new StateMachineSafety(history);
  const answers = new RepliesAreDurable(history);
  const entries = new CommittedEntriesAreRetained(history);
  const transfers = new OneAttemptPerTransfer();
  const claims = new ServerClaims(history, runCheck);
  const instrument = forRaft((program) => {
    const { node } = program;
    const watch = (actions: readonly string[], check: Parameters<typeof watchActions>[3]) =>
      watchActions(program, 'server', actions, (args) => runCheck(() => check(args)));
    watch(['becomeLeader'], ({ context: { term, log } }) => leaders.becameLeader(node, term, log));
    // An instrument that is added later runs earlier.
    watch(['becomeLeader'], ({ context: { term, log } }) =>
      elections.becameLeader(node, term, configurationOf(log)),
    );
    watch(CONFIGURED, ({ context }) => checkLatestConfiguration(node, context.log, history));
    watch(['countVote'], ({ context, event }) => {
      if (event.type === 'voteReply') answers.voteArrives(senderOf(event), context.member, event.term);
    });
    watch(['handleAppended'], ({ context, event }) => {
      const term = termAt(context.log, event.match);
      if (term === undefined) return;
      answers.acknowledgementArrives(senderOf(event), event.term, { index: event.match, term });
    });
    watch(['clearLeader'], ({ event }) => {
      if (event.type === 'preVoteReply' && !event.isMember)
        answers.removalArrives(senderOf(event), event.commit);
    });
    watch(['beginTransfer'], ({ event }) => transfers.begins(node, event.request));
    watch(['startElection'], ({ context }) => {
      if (isRemoved(node)) checkRemoved(context);
    });
  });
  return {
    disks: [new ServerDisks([new TermsAreMonotonic(), history, entries, answers]), new StateDisks([entries])],
    instruments: [instrument, claims.instrument],
    get decided() {
      return history.commits;
    },
    get voters() {
      return history.configuration.voters.map(nodeOfMember);
    },
    apply: (node, index, batch, anchor) => {
      const { term, configuration } = toAnchor(anchor);
      stateMachines.apply(node, { index, term }, batch, configuration);
    },
    crashed: (node) => {
      stateMachines.crashed(node);
      claims.crashed(node);
    },
  };
}
