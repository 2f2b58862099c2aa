import { Answers } from '../queries/answers.ts';
import { AwaitedActors } from '../queries/awaited-actors.ts';
import { Backlog } from '../queries/backlog.ts';
import { BackupServer } from '../queries/backup-server.ts';
import { EventPages } from '../queries/event-pages.ts';
import { EventServer } from '../queries/event-server.ts';
import { InquiryServer } from '../queries/inquiry-server.ts';
import { Lists } from '../queries/lists.ts';
import { MemoryLists } from '../queries/memory-lists.ts';
import { Meter } from '../queries/meter.ts';
import { PendingStarts } from '../queries/pending-starts.ts';
import { UnstartedActors } from '../queries/unstarted-actors.ts';
import type { WithDelivery } from './delivery.ts';
import type { Setup } from './setup.ts';

export type WithQueries = ReturnType<typeof assembleQueries>;

/** Creates the parts that serve inquiries, reads of emitted events, and backups. */
export function assembleQueries({ options }: Setup, parts: WithDelivery) {
  const { nodes, backend, settings, run, timeMs } = options;
  const { isDurable, fitsKey, snapshot } = backend;
  const { clock, transaction, durability, records, notices, reads, journal, nonce, arrivals } = parts;
  const { entries, index, repair, eventsMax, logs, directory, executors, limiter, monitor } = parts;
  const { probation, interruptions, starts, summaryOf, activations, runner, stranded, reindex } = parts;
  const { deploys, balancer, intake, senders, outbox, history } = parts;
  const lists = new Lists({
    directory,
    index,
    records,
    deploys,
    reindex,
    journal,
    memory: isDurable ? undefined : new MemoryLists(directory),
    fitsKey,
  });
  const unstarted = new UnstartedActors({ entries, journal, index });
  const answers = new Answers({
    starts,
    unstarted,
    directory,
    index,
    lists,
    notices,
    machines: parts.machines,
    limiter,
    records: isDurable ? records : undefined,
    journal,
    history,
    timeMs,
    fitsKey,
  });
  const meter = new Meter({
    schedules: parts.schedules,
    stranded,
    deploys,
    directory,
    entries,
    monitor,
    notices,
    limiter,
    balancer,
    probation,
    run,
    timeMs,
  });
  const pendingStarts: PendingStarts = new PendingStarts({
    inbox: backend.inbox,
    outbox,
    transit: settings.transit,
    directory,
    runner,
    summaryOf,
  });
  const inquiries = new InquiryServer({
    interruptions,
    awaited: new AwaitedActors({ directory, activations, executors, limiter }),
    limiter,
    inbox: backend.inbox,
    fitsKey,
    activations,
    answers,
    meter,
    directory,
    intake,
    unstarted,
    backlog: new Backlog({ inbox: backend.inbox, outbox, entries, directory, runner, arrivals, clock }),
    runner,
    repair,
    transaction,
    clock,
    durability,
    reads,
  });
  const pages = new EventPages({ directory, records, journal, eventsMax, fitsKey });
  const events = new EventServer({ pages, reads, transaction, clock, inbox: backend.inbox });
  logs.onChange = (name) => events.noteChange(name);
  const backups = new BackupServer({ nodes, snapshot, senders, transaction, clock, nonce });
  return { ...parts, pendingStarts, inquiries, events, backups };
}
