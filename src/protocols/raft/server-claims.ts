import { nodeOf } from '../../../actors/core/address.ts';
import type { Effect, Effects } from '../../../actors/core/effects.ts';
import type { VoteReply } from '../../../machines/raft/messages.ts';
import type { ReadConfirmed } from '../../../machines/replication/replica-messages.ts';
import {
  type Arguments,
  type Instrument,
  type OpenProgram,
  replaceAction,
  watchActions,
} from '../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../tools/simulation/watch/violation-recorder.ts';
import { forRaft } from '../shared/instruments.ts';
import { CommitIndexesAreJustified } from './invariants/commit-indexes-are-justified.ts';
import { ConfirmedReadsAreCurrent } from './invariants/confirmed-reads-are-current.ts';
import { LeasesAreRespected } from './invariants/leases-are-respected.ts';
import { MemberIdsAreUnique } from './invariants/member-ids-are-unique.ts';
import { RepliesAnswerRequests } from './invariants/replies-answer-requests.ts';
import type { LogHistory } from './log-history.ts';

/**
 * Checks each claim of a server at the moment that the server makes it. Most false claims harm a client only if several
 * other rare events follow.
 */
export class ServerClaims {
  readonly #runCheck: RunCheck;
  readonly #replies = new RepliesAnswerRequests();
  readonly #leases = new LeasesAreRespected();
  readonly #reads: ConfirmedReadsAreCurrent;
  readonly #ids: MemberIdsAreUnique;

  constructor(history: LogHistory, runCheck: RunCheck) {
    this.#runCheck = runCheck;
    this.#reads = new ConfirmedReadsAreCurrent(history);
    this.#ids = new MemberIdsAreUnique(history);
  }

  readonly instrument: Instrument = forRaft((program) => {
    const commits = new CommitIndexesAreJustified();
    this.#watchInputs(program, commits);
    for (const action of Object.keys(program.roles.server!.implementations.actions)) {
      replaceAction(program, 'server', action, (args, original) => {
        const effects = original(args);
        this.#runCheck(() => commits.acted(args.context, args.event.type));
        this.#runCheck(() => {
          this.#checkEffects(args, effects);
          this.#reads.acted(args.context);
        });
        return effects;
      });
    }
  });

  crashed(node: string): void {
    this.#leases.stoppedLeading(node);
  }

  #watchInputs(program: OpenProgram, commits: CommitIndexesAreJustified): void {
    const { node } = program;
    const watch = (action: string, check: (args: Arguments) => void): void =>
      watchActions(program, 'server', [action], (args) => this.#runCheck(() => check(args)));
    watch('answerHeartbeat', ({ event }) => this.#replies.heartbeatArrives(node, event.term, event.round));
    watch('handleAppendEntries', ({ event }) =>
      this.#replies.entriesArrive(node, event.term, event.previous.index + event.entries.length),
    );
    watch('handleHeartbeatReply', ({ context, event }) =>
      this.#replies.roundIsCounted(nodeOf(event.from), context.term, event.round),
    );
    watch('handleAppended', ({ context, event }) =>
      this.#replies.matchIsCounted(nodeOf(event.from), context.term, event.match),
    );
    watch('queueRead', ({ context, event }) => this.#reads.readArrives(context, event.from, event.ticket));
    watch('becomeMember', ({ context, event }) => this.#ids.takes(event.member, context.incarnationNonce));
    watch('writeRepairs', ({ context }) => this.#ids.starts(context));
    replaceAction(program, 'server', 'replaceMember', (args, original) => {
      const { readmissions } = args.context;
      const from = nodeOf(args.event.from);
      const before = readmissions.get(from)?.member;
      const effects = original(args);
      if (readmissions.get(from)?.member !== before)
        this.#runCheck(() => this.#ids.replaces(args.context, from));
      return effects;
    });
    watch('followLeader', ({ context }) => this.#leases.grants(context));
    // A leader counts itself in each round, so it grants its own lease too.
    watch('sendHeartbeats', ({ context }) => this.#leases.grants(context));
    watch('forgetLeader', ({ context }) => this.#leases.losesLeader(context));
    watch('startPreVote', ({ context }) => this.#leases.elects(context, 'campaigns'));
    watch('startElection', ({ context, event }) => {
      if (event.type === 'timeoutNow') this.#leases.succeeds(context);
      else this.#leases.elects(context, 'votes');
    });
    watch('becomeLeader', ({ context }) => {
      commits.becameLeader();
      this.#reads.becameLeader(context);
      this.#leases.becameLeader(context);
    });
    watch('stepDown', () => {
      commits.stoppedLeading();
      this.#leases.stoppedLeading(node);
    });
  }

  #checkEffects({ context, event }: Arguments, effects: Effects): void {
    if (effects === undefined) return;
    const list: readonly Effect[] = 'effect' in effects ? [effects] : effects;
    for (const effect of list) {
      if (effect.effect !== 'send') continue;
      const message = effect.message as ReadConfirmed | VoteReply;
      if (message.type === 'readConfirmed') this.#reads.confirms(context, effect.to, message);
      if (message.type === 'voteReply' && message.granted && !event.isTransfer)
        this.#leases.elects(context, 'votes');
    }
  }
}
