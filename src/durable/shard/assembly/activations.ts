import { Queue } from '../../../../machines/shared/queue.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { MachineOperation, Operation } from '../../messages/operations.ts';
import { Activations } from '../activations/activations.ts';
import { LoanOffers } from '../activations/loan-offers.ts';
import { recordingsOf } from '../activations/recordings.ts';
import { RemoteAttempts } from '../activations/remote-attempts.ts';
import { StartRecords } from '../activations/start-records.ts';
import { Monitor } from '../lifecycle/monitor.ts';
import { Mailboxes } from '../mailboxes/mailboxes.ts';
import { Watchers } from '../mailboxes/watchers.ts';
import { Probation } from '../probation/probation.ts';
import { Suspects } from '../probation/suspects.ts';
import { InterruptionTotals } from '../storage/interruption-totals.ts';
import type { WithExecution } from './execution.ts';
import type { Setup } from './setup.ts';

export type WithActivations = ReturnType<typeof assembleActivations>;

/** Creates the mailboxes, and the parts that load actors and keep track of their attempts. */
export function assembleActivations({ options, listener, later }: Setup, parts: WithExecution) {
  const { node, backend, settings, tracer } = options;
  const { mailboxMax, inspection } = settings;
  const { lending } = backend;
  const { pace, clock, transaction, durability, machines, replies, streams, reads, journal } = parts;
  const { nonce, arrivals, countShardsHere, entries, eventsMax, logs, directory, executors } = parts;
  const { rankOf, limiter } = parts;
  /** Operations that actors have sent. The shard routes them before it commits. */
  const outgoing = new Queue<Operation>();
  const monitor = new Monitor({ node, tracer, inspection });
  const watchers = new Watchers(directory, replies, outgoing);
  const mailboxes = new Mailboxes({ entries, replies, transaction, durability, reads, outgoing });
  const recordingFor = recordingsOf(settings, eventsMax, nonce);
  const suspects = backend.probation && new Suspects(journal, transaction);
  const probation: Probation | undefined =
    backend.probation &&
    new Probation({
      suspects: suspects!,
      locks: backend.probation.locks,
      entries,
      limiter,
      transaction,
      clock,
      advance: (actor) => later.supervisor.advance(actor),
      wake: (key) => later.wakeUps.noteInterrupted(key),
      poison(actor, entry) {
        later.supervisor.poison(actor, entry?.operation as MachineOperation | undefined, 'killed');
        later.runner.advance(actor);
      },
    });
  const interruptions = new InterruptionTotals(journal, transaction, monitor.totals);
  const starts = new StartRecords({
    directory,
    executors,
    totals: interruptions,
    reads,
    transaction,
    clock,
  });
  const remote: RemoteAttempts | undefined =
    backend.handover &&
    new RemoteAttempts({
      starts,
      offers: lending && new LoanOffers({ lending, machines, recordingFor, transaction }),
      handover: backend.handover,
      directory,
      mailboxes,
      logs: eventsMax === undefined ? undefined : logs,
      limiter,
      executors,
      totals: monitor.totals,
      reads,
      transaction,
      clock,
      advance: (actor) => later.runner.advance(actor),
      sent: listener.sent,
      isServing: listener.isServing,
    });
  const summaryOf = (machine: string): MachineSummary | undefined => later.deploys.deployed?.get(machine);
  const activations = new Activations({
    mailboxes,
    summaryOf,
    starts,
    arrivals,
    rankOf,
    pace,
    remote,
    executors,
    limiter,
    replies,
    streams,
    probation,
    clock,
    recordingFor,
    mailboxMax,
    countShardsHere,
  });
  const { loads } = activations;
  return {
    ...parts,
    outgoing,
    monitor,
    watchers,
    mailboxes,
    suspects,
    probation,
    interruptions,
    starts,
    remote,
    summaryOf,
    activations,
    loads,
  };
}
