import { type Arguments, replaceAction } from '../../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../../tools/simulation/watch/violation-recorder.ts';
import type { LogInvariants } from '../../replicated-log/log-protocol.ts';
import { forPaxos } from '../../shared/instruments.ts';
import { AcceptorDisks } from '../acceptor-disks.ts';
import type { Quorums } from '../quorums.ts';
import { BallotsAreUsedOnce } from './ballots-are-used-once.ts';
import { checkCatchUp } from './decisions-are-applied.ts';
import { DecisionsHaveVotes } from './decisions-have-votes.ts';
import { checkRefusal } from './full-acceptors-fill-gaps.ts';
import { OneBatchPerSlot } from './one-batch-per-slot.ts';
import { PromisesAreComplete } from './promises-are-complete.ts';
import { PromisesAreMonotonic } from './promises-are-monotonic.ts';
import { ReadsAreConfirmed } from './reads-are-confirmed.ts';
import { ReadyStoresAreRestored } from './ready-stores-are-restored.ts';

/** Connects the invariants of Multi-Paxos to the disks, and to the actions in which the roles make their claims. */
export function paxosInvariants({ phase1, phase2 }: Quorums, runCheck: RunCheck): LogInvariants {
  const agreement = new OneBatchPerSlot(phase2);
  const ballots = new BallotsAreUsedOnce();
  const promises = new PromisesAreComplete(phase1);
  const votes = new DecisionsHaveVotes(phase2);
  const reads = new ReadsAreConfirmed(phase2);
  const stores = new ReadyStoresAreRestored();

  const claims = forPaxos((program) => {
    if (program.inputs.acceptor.hasLostJournal) ballots.lostJournal(program.node);
    const after = (role: string, action: string, check: (args: Arguments) => void): void =>
      replaceAction(program, role, action, (args, original) => {
        const effects = original(args);
        runCheck(() => check(args));
        return effects;
      });
    after('leader', 'startScout', ({ context }) => {
      promises.started(context.ballot);
      ballots.started(context.ballot);
    });
    after('acceptor', 'answerP1a', ({ context }) => promises.answered(context));
    after('leader', 'adopt', ({ event }) => promises.adopted(event.output));
    after('acceptor', 'answerP2a', ({ context, event }) => votes.answered(context, event.slot));
    after('acceptor', 'askForRoom', ({ context, event }) => checkRefusal(context, event.slot));
    after('commander', 'notifyReplicas', ({ context }) => {
      reads.decided(context.pvalue.slot);
      votes.decided(context.pvalue);
    });
    after('leader', 'startReadRound', () => reads.began(program.node, agreement.lastCompleted));
    after('acceptor', 'answerReadCheck', ({ context, event }) => reads.answered(context, event));
    after('leader', 'confirmReads', ({ context }) => reads.confirmed(context, agreement.lastChosen));
    after('replica', 'askProgress', ({ context }) => checkCatchUp(context));
    after('replica', 'reportProgress', ({ context }) => stores.reported(context));
    after('replica', 'noteDecidedAtStart', ({ context }) => stores.check(context));
  });

  return {
    disks: [new AcceptorDisks([new PromisesAreMonotonic(), ballots, agreement])],
    instruments: [claims],
    get decided() {
      return agreement.slots;
    },
    voters: undefined,
    apply: (node, index, batch) => agreement.apply(node, index, batch),
    crashed: (node) => agreement.crashed(node),
  };
}
