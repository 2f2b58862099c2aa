import { Deploys } from '../deploys/deploys.ts';
import { Reindex } from '../deploys/reindex.ts';
import { Balancer } from '../executors/balancer.ts';
import { Erasures } from '../lifecycle/erasures.ts';
import { PlainJobs } from '../lifecycle/plain-jobs.ts';
import { Runner } from '../lifecycle/runner.ts';
import { HANDLERS } from '../operations/handlers.ts';
import { Reports } from '../reports.ts';
import { Background } from '../state/background.ts';
import { ExecutorCrashes } from '../supervision/executor-crashes.ts';
import { ScheduleWatch } from '../supervision/schedule-watch.ts';
import { StrandedActors } from '../supervision/stranded-actors.ts';
import { Supervisor } from '../supervision/supervisor.ts';
import type { WithActivations } from './activations.ts';
import type { Setup } from './setup.ts';

export type WithLifecycle = ReturnType<typeof assembleLifecycle>;

/** Creates the parts that take actors from their start to their end, and through failures and deploys. */
export function assembleLifecycle({ options, listener, later }: Setup, parts: WithActivations) {
  const { node, settings, workerPool: pool, timeMs } = options;
  const { supervision, mailboxMax } = settings;
  const { pace, clock, transaction, durability, records, machines, replies, streams, notices } = parts;
  const { reads, journal, nonce, place, rows, index, directory, defer, executors, limiter } = parts;
  const { monitor, watchers, mailboxes, suspects, probation, remote, summaryOf, activations } = parts;
  const { loads } = parts;
  const background = new Background({ pace, directory, records, reads, transaction, clock });
  const erasures: Erasures = new Erasures({
    journal,
    background,
    rows,
    transaction,
    clock,
    markSent: () => later.outbox.mark(node),
    eraseKeys: (isErased) => later.keys.erase(isErased, background),
    eraseResponses(isErased) {
      replies.erase(isErased);
      notices.erase(isErased);
    },
    advance: (actor) => runner.advance(actor),
  });
  const runner: Runner = new Runner({
    limiter,
    plainJobs: new PlainJobs({ summaryOf, loads, streams, timeMs }),
    applyStart: (actor, state) => reports.applyStart(actor, state),
    handlers: HANDLERS,
    directory,
    mailboxes,
    activations,
    watchers,
    streams,
    notices,
    erasures,
    monitor,
    clock,
    durability,
    mailboxMax,
  });
  const stranded = new StrandedActors({ transaction, clock, nonce, place });
  const schedules = new ScheduleWatch({ directory, background, watchers, clock });
  index.onRemoved = (key) => {
    schedules.noteChanged(key, undefined);
    stranded.noteRemoved(key);
    settings.transit?.noteRemoved(key);
    suspects?.set(key, undefined);
  };
  const reindex = new Reindex({
    background,
    directory,
    executors,
    probation,
    machines,
    records,
    rows,
    reads,
  });
  const supervisor = new Supervisor({
    supervision,
    directory,
    runner,
    watchers,
    stranded,
    streams,
    notices,
    monitor,
    timeMs,
  });
  const reports = new Reports({
    schedules,
    stranded,
    remote,
    directory,
    activations,
    runner,
    reindex,
    supervisor,
    watchers,
    limiter,
    streams,
    monitor,
    transaction,
    durability,
    timeMs,
  });
  const crashes = new ExecutorCrashes({
    directory,
    executors,
    activations,
    runner,
    supervisor,
    transaction,
    clock,
  });
  const deploys: Deploys = new Deploys({
    executors,
    directory,
    loads,
    runner,
    records,
    machines,
    stranded,
    reindex,
    schedules,
    background,
    transaction,
    place,
    durability,
  });
  // With a pool, a balancer shares the actors among the executors of all members. Otherwise each has one partition.
  const balancer =
    pool &&
    new Balancer({
      executors,
      transaction,
      clock,
      pool,
      journal,
      defer,
      introduce: (link) => deploys.introduce(link),
      interrupt(lost) {
        for (const { key, claimsNote } of crashes.interrupt(lost))
          later.wakeUps.noteInterrupted(key, claimsNote);
        reindex.interrupt();
      },
      died: (lost) => probation?.noteDeath((key) => lost.has(executors.partitionOf(key))),
      left: listener.left,
      isServing: listener.isServing,
    });
  return {
    ...parts,
    erasures,
    runner,
    stranded,
    reindex,
    supervisor,
    reports,
    crashes,
    deploys,
    schedules,
    balancer,
  };
}
