import type { ProgramContext } from '../../../actors/core/program.ts';
import type { NodeWorker } from '../../../actors/core/worker.ts';
import { Arrivals } from '../../shared/arrivals.ts';
import { Queue } from '../../shared/queue.ts';
import type { Writes } from '../data/records.ts';
import { keyOf } from '../messages/addresses.ts';
import type { MachineSummary, SentReport } from '../messages/executor-messages.ts';
import type { MachineOperation, Operation } from '../messages/operations.ts';
import { placeActor } from '../messages/placement.ts';
import { Activations } from './activations/activations.ts';
import { LoanOffers } from './activations/loan-offers.ts';
import { recordingsOf } from './activations/recordings.ts';
import { RemoteAttempts } from './activations/remote-attempts.ts';
import { StartRecords } from './activations/start-records.ts';
import type { ShardBackend } from './backend.ts';
import { ShardClock } from './clock.ts';
import { CallKeys } from './delivery/call-keys.ts';
import { HeldInputs } from './delivery/held-inputs.ts';
import { Intake } from './delivery/intake.ts';
import { Outbox } from './delivery/outbox.ts';
import { Senders } from './delivery/senders.ts';
import { isRejected, restoredOperationsIn, StoredOperations } from './delivery/stored-operations.ts';
import { Deploys } from './deploys/deploys.ts';
import { Reindex } from './deploys/reindex.ts';
import { type Durability, durable, IN_MEMORY } from './durability.ts';
import { Balancer } from './executors/balancer.ts';
import { type Defer, type ExecutorLink, Executors, type ExecutorsListener } from './executors/executors.ts';
import { ranking } from './executors/ranks.ts';
import { Erasures } from './lifecycle/erasures.ts';
import { Monitor } from './lifecycle/monitor.ts';
import { PlainJobs } from './lifecycle/plain-jobs.ts';
import { Runner } from './lifecycle/runner.ts';
import { Limiter } from './limiter/limiter.ts';
import { Mailboxes } from './mailboxes/mailboxes.ts';
import { Watchers } from './mailboxes/watchers.ts';
import { HANDLERS } from './operations/handlers.ts';
import { paceOf } from './pace.ts';
import { Probation } from './probation/probation.ts';
import { Suspects } from './probation/suspects.ts';
import { Answers } from './queries/answers.ts';
import { AwaitedActors } from './queries/awaited-actors.ts';
import { Backlog } from './queries/backlog.ts';
import { BackupServer } from './queries/backup-server.ts';
import { ClosingAttempts } from './queries/closing-attempts.ts';
import { EventPages } from './queries/event-pages.ts';
import { EventServer } from './queries/event-server.ts';
import { InquiryServer } from './queries/inquiry-server.ts';
import { Lists } from './queries/lists.ts';
import { MemoryLists } from './queries/memory-lists.ts';
import { Meter } from './queries/meter.ts';
import { PendingStarts } from './queries/pending-starts.ts';
import { UnstartedActors } from './queries/unstarted-actors.ts';
import { Reports } from './reports.ts';
import { Notices } from './responses/notices.ts';
import { Replies } from './responses/replies.ts';
import { Streams } from './responses/streams.ts';
import type { ShardSettings } from './settings.ts';
import { ActorIndex } from './state/actor-index.ts';
import { ActorRows } from './state/actor-rows.ts';
import { Background } from './state/background.ts';
import { Directory } from './state/directory.ts';
import { EventLogs } from './state/event-logs.ts';
import { Histories } from './state/histories.ts';
import { IndexRepair } from './state/legacy/index-repair.ts';
import { MailboxEntries } from './state/mailbox-entries.ts';
import type { StoredMail } from './state/stored-mail.ts';
import { ActorRecords } from './storage/actor-records.ts';
import { InterruptionTotals } from './storage/interruption-totals.ts';
import { KeyRecords, keysInMemory } from './storage/key-records.ts';
import { MachineRecords } from './storage/machine-records.ts';
import type { Reads, ShardJournal } from './storage/reads.ts';
import { Transaction } from './storage/transaction.ts';
import { ExecutorCrashes } from './supervision/executor-crashes.ts';
import { StrandedActors } from './supervision/stranded-actors.ts';
import { Supervisor } from './supervision/supervisor.ts';
import { Eviction } from './timers/eviction.ts';
import { KEPT_MS_MIN, Retention } from './timers/retention.ts';
import { WakeUps } from './timers/wake-ups.ts';

export interface ShardOptions
  extends Pick<
      ProgramContext,
      'node' | 'nodes' | 'clock' | 'random' | 'tracer' | 'workerPool' | 'raiseFormat'
    >,
    Required<Pick<ProgramContext, 'timeMs' | 'alarm'>> {
  readonly journal: ShardJournal;
  readonly backend: ShardBackend;
  readonly settings: ShardSettings;
  readonly workers: readonly NodeWorker[];
  /** Increases whenever the shard starts on executors that may have served an earlier run of it. Otherwise 0. */
  readonly run: number;
  /** Requests a turn that calls `Shard.runDeferred`. */
  readonly wake: () => void;
}

/** How the parts call back into their shard. */
interface ShardListener extends ExecutorsListener {
  /** Called when the lease of an executor has ended. */
  readonly left: (link: ExecutorLink) => void;
  readonly sent: (report: SentReport) => void;
  readonly isServing: () => boolean;
}

/**
 * Creates the parts of a shard in the order of their folders, and gives each its collaborators. The parts recover their
 * state from the journal, so `canRecover` must list every record that they read here.
 */
export function assemble(options: ShardOptions, reads: Reads, mail: StoredMail, listener: ShardListener) {
  const { journal } = reads;
  const { node, nodes, backend, settings, workers, workerPool: pool, run, random, timeMs, tracer } = options;
  const { partitions = workers.length, supervision, mailboxMax, history, inspection } = settings;
  const { isDurable, fitsKey, snapshot, arrivals = new Arrivals(timeMs) } = backend;
  const { nonce, origin, place } = identityOf(options);
  const { lending, countShardsHere = () => nodes.length } = backend;
  const pace = paceOf(countShardsHere);
  const clock = new ShardClock(options);

  // storage/
  const transaction = new Transaction();
  const durability = isDurable ? durable(transaction) : IN_MEMORY;
  const records = new ActorRecords(journal);
  const machines = new MachineRecords(journal, transaction);
  const keyRecords = isDurable ? new KeyRecords({ journal, records, transaction, clock }) : keysInMemory();

  // responses/
  const replies = new Replies(journal, transaction, clock, nodes.length);
  const streams = new Streams(transaction, clock);
  const notices = new Notices(journal, transaction, origin, timeMs, backend.startMs);

  // state/
  const { entries, rows, index, repair, histories, eventsMax, logs, directory } = assembleState(options, {
    reads,
    mail,
    records,
    machines,
    replies,
    transaction,
    durability,
    clock,
    arrivals,
    nonce,
  });

  // executors/
  /** All events of executors share one queue, so that none overtakes a report that waits for records. */
  const defer: Defer = (run, pending = []) => {
    const probe = (): void => {
      for (const report of pending) {
        if (report.kind === 'arrived') directory.probe(keyOf(report.operation));
        if (report.kind !== 'emitted') continue;
        const actor = activations.actorOf(report.activation);
        if (actor !== undefined) logs.probe(actor.key, actor);
      }
    };
    clock.defer(() => reads.when(executors, probe, run));
  };
  const executors: Executors = new Executors(
    {
      run,
      channel: workers[0]?.channel,
      durable: isDurable ? entries.last : Number.POSITIVE_INFINITY,
      partitions,
    },
    listener,
    defer,
  );

  // limiter/
  const rankOf = ranking(streams, replies, clock);
  const limiter: Limiter = new Limiter({
    untilFlushed: (starts) => pendingStarts.untilFlushed(starts),
    arrivals,
    lending,
    perProcess: settings.perProcess,
    rank: () => backend.process?.rank() ?? 0,
    requestCode: () => deploys.request(),
    rankOf,
    pace,
    node,
    nodes,
    origin,
    journal,
    reads,
    records,
    transaction,
    executors,
    clock,
  });

  // probation/, mailboxes/, activations/, lifecycle/, supervision/ and deploys/
  /** Operations that actors have sent. The shard routes them before it commits. */
  const outgoing = new Queue<Operation>();
  const monitor = new Monitor({ node, tracer, inspection });
  const watchers = new Watchers(directory, replies, outgoing);
  const mailboxes = new Mailboxes({ entries, replies, transaction, durability, reads, outgoing });
  const recordingFor = recordingsOf(settings, nonce);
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
      advance: (actor) => supervisor.advance(actor),
      wake: (key) => wakeUps.noteInterrupted(key),
      poison(actor, entry) {
        supervisor.poison(actor, entry?.operation as MachineOperation | undefined, 'killed');
        runner.advance(actor);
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
      advance: (actor) => runner.advance(actor),
      sent: listener.sent,
      isServing: listener.isServing,
    });
  const summaryOf = (machine: string): MachineSummary | undefined => deploys.deployed?.get(machine);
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
  const background = new Background({ pace, directory, records, reads, transaction, clock });
  const erasures: Erasures = new Erasures({
    journal,
    background,
    rows,
    transaction,
    clock,
    markSent: () => outbox.mark(node),
    eraseKeys: (isErased) => keys.erase(isErased, background),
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
  index.onRemoved = (key) => {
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
        for (const { key, lane } of crashes.interrupt(lost)) wakeUps.noteInterrupted(key, lane);
        reindex.interrupt();
      },
      died: (lost) => probation?.noteDeath((key) => lost.has(executors.partitionOf(key))),
      left: listener.left,
      isServing: listener.isServing,
    });
  if (pool === undefined) connectWorkers(options, executors, deploys);

  // delivery/
  const keys = new CallKeys({
    keyRecords,
    directory,
    replies,
    notices,
    outgoing,
    reads,
    clock,
    durability,
    keysMs: settings.retention.keysMs,
  });
  const held = new HeldInputs(backend.inbox);
  const retention = new Retention(
    {
      directory,
      index,
      runner,
      kept: watchers.kept,
      reads,
      clock,
      durability,
      keptMsMin: settings.keptMsMin ?? KEPT_MS_MIN,
      stop: ([machine, id]) => void intake.accept({ kind: 'stop', machine, id }),
    },
    settings.retention,
  );
  const intake: Intake = new Intake({
    retention,
    limiter,
    handlers: HANDLERS,
    keys,
    directory,
    records,
    inbox: backend.inbox,
    held,
    mailboxes,
    activations,
    runner,
    watchers,
    executors,
    replies,
    streams,
    clock,
    mailboxMax,
    durability,
    fitsKey,
    nonce,
  });
  const senders = new Senders({
    intake,
    entries,
    replies,
    streams,
    notices,
    transaction,
    nodes,
    reads,
    random,
  });
  const outbox = new Outbox({ nodes, origin, journal, transaction, clock });

  // timers/
  const wakeUps = new WakeUps({
    directory,
    runner,
    loads,
    held,
    executors,
    limiter,
    records,
    clock,
    inMemoryMax: isDurable ? settings.inMemoryMax : Number.POSITIVE_INFINITY,
    reads,
  });
  for (const key of remote?.actors ?? []) wakeUps.noteInterrupted(key);
  const eviction = isDurable
    ? new Eviction({ directory, loads, runner, limiter, wakeUps, records, transaction, clock, settings })
    : undefined;

  // queries/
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
    limiter,
    records: isDurable ? records : undefined,
    journal,
    history,
    timeMs,
    fitsKey,
  });
  const meter = new Meter({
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
    wakeUps,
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

  const stored = new StoredOperations(transaction, (found) => {
    const { operation } = found;
    if (isRejected(operation)) notices.deadLetter(operation, 'rejected');
    else if (placeActor(keyOf(operation), nodes) === node) intake.acceptStored(found);
    // A direct INSERT can name any shard.
    else outgoing.push(operation);
  });
  stored.accept(restoredOperationsIn(journal));
  backend.inbox?.listen((operations, deleted) => {
    const accept = (): void => {
      stored.accept(operations);
      if (operations.length === 0) deleted();
      else transaction.afterDurable(deleted);
    };
    const probe = (): void => intake.probe(operations.map(({ operation }) => operation));
    // A shard that drains waits for the outcomes of promises, which may be held behind a timer.
    clock.defer(() => reads.when(stored, probe, accept, () => listener.isServing() || held.count > 0));
  });
  /** The parts that have records in the journal. Replies follow the directory, to whose snapshots they refer. */
  const stores: readonly ({ collect(writes: Writes): void } | undefined)[] = [
    senders,
    entries,
    directory,
    index,
    rows,
    histories,
    logs,
    erasures,
    repair,
    replies,
    notices,
    outbox,
    limiter,
    remote,
    starts,
    interruptions,
    machines,
    stranded,
    suspects,
    keyRecords,
    stored,
    balancer,
  ];
  return {
    clock,
    arrivals,
    transaction,
    entries,
    mailboxes,
    directory,
    replies,
    streams,
    notices,
    executors,
    limiter,
    remote,
    closingAttempts: new ClosingAttempts({ executors, remote, clock }),
    monitor,
    watchers,
    probation,
    activations,
    runner,
    reports,
    crashes,
    deploys,
    reindex,
    erasures,
    intake,
    senders,
    outbox,
    wakeUps,
    repair,
    inquiries,
    events,
    machines,
    backups,
    eviction,
    balancer,
    stores,
    outgoing,
  };
}

/** Returns what distinguishes this run of a shard from its other runs, and how warnings name the shard. */
function identityOf({ node, nodes, backend, random, timeMs }: ShardOptions) {
  const nonce = [timeMs(), random.integer(0, 2 ** 31 - 1)]
    .map((part) => Math.floor(part).toString(36))
    .join('');
  // An in-memory shard derives its starting number from the clock, so that its numbers increase across
  // restarts.
  const origin = backend.isDurable ? 0 : Math.floor(timeMs() * 1000) + 1;
  const place = nodes.length > 1 ? `${backend.noun ?? 'thread'} ${node}` : undefined;
  return { nonce, origin, place };
}

interface StateCollaborators {
  readonly reads: Reads;
  readonly mail: StoredMail;
  readonly records: ActorRecords;
  readonly machines: MachineRecords;
  readonly replies: Replies;
  readonly transaction: Transaction;
  readonly durability: Durability;
  readonly clock: ShardClock;
  readonly arrivals: Arrivals;
  readonly nonce: string;
}

/** Creates the parts in `state/`: the directory of actors, and the tables that it keeps up to date. */
function assembleState({ backend, settings, run, timeMs }: ShardOptions, collaborators: StateCollaborators) {
  const { reads, mail, records, machines, replies, transaction, durability, clock, arrivals, nonce } =
    collaborators;
  const { isDurable, mayHaveUnindexedRuns } = backend;
  const { journal } = reads;
  const entries = new MailboxEntries(journal, mail, {
    nonce,
    arrivals,
    startMs: backend.startMs ?? timeMs(),
  });
  for (const caller of mail.callers.splice(0)) replies.expect(caller);
  const rows: ActorRows = new ActorRows(backend.actorTable, transaction, {
    inMemory: (key) => directory.inMemory(key),
    hasAttributesFunction: (machine) => machines.attributesOf(machine)?.signature !== undefined,
  });
  if (backend.actorTable !== undefined) backend.actorTable.onChange = () => clock.requestTurn();
  const index = new ActorIndex(journal, transaction, timeMs, rows);
  const repair = new IndexRepair({
    reads,
    records,
    index,
    transaction,
    run,
    mayHaveUnindexedRuns,
    timeMs,
  });
  const histories = new Histories({ history: settings.history, durability }, timeMs);
  const eventsMax = settings.emitted === false ? undefined : settings.emitted.eventsMax;
  const logs = new EventLogs({ journal, transaction, clock, eventsMax, durability, nonce });
  const directory = new Directory({
    logs,
    records: isDurable ? records : undefined,
    entries,
    index,
    repair,
    histories,
    transaction,
    reads,
    replies,
  });
  return { entries, rows, index, repair, histories, eventsMax, logs, directory };
}

/** Gives each of the shard's own executors one partition. */
function connectWorkers(
  { workers, run, backend }: ShardOptions,
  executors: Executors,
  deploys: Deploys,
): void {
  for (const [number, worker] of workers.entries()) {
    const link = executors.connect(worker, run, backend.process?.id ?? '');
    executors.route(number, link);
    deploys.introduce(link);
  }
}
