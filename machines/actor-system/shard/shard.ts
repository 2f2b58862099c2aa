import { nodeOf, type Received } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import type { ActorState } from '../../../actors/core/inspection/views.ts';
import type { ProgramContext, ReadyToStop } from '../../../actors/core/program.ts';
import type { NodeWorker, WorkerEnd } from '../../../actors/core/worker.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { Queue } from '../../shared/queue.ts';
import type { Writes } from '../data/records.ts';
import type { Counted, ToShard } from '../messages/client-messages.ts';
import type { Report } from '../messages/executor-messages.ts';
import { type ActorKey, keyOf, OPERATION, type Operation } from '../messages/operations.ts';
import { placeActor } from '../messages/placement.ts';
import type { ShardBackend } from './backend.ts';
import { ShardClock } from './clock.ts';
import { Intake } from './delivery/intake.ts';
import { Outbox } from './delivery/outbox.ts';
import { RestoredOperations } from './delivery/restored-operations.ts';
import { Senders } from './delivery/senders.ts';
import { Balancer } from './executors/balancer.ts';
import { Drain } from './executors/drain.ts';
import { type Defer, type ExecutorLink, Executors } from './executors/executors.ts';
import { Permits } from './executors/permits.ts';
import { Activations } from './lifecycle/activations.ts';
import { Deploys } from './lifecycle/deploys.ts';
import { ExecutorCrashes } from './lifecycle/executor-crashes.ts';
import { Mailboxes } from './lifecycle/mailboxes.ts';
import { Monitor } from './lifecycle/monitor.ts';
import { Reports } from './lifecycle/reports.ts';
import { Runner } from './lifecycle/runner.ts';
import { StrandedActors } from './lifecycle/stranded-actors.ts';
import { Supervisor } from './lifecycle/supervisor.ts';
import { Watchers } from './lifecycle/watchers.ts';
import { Answers } from './queries/answers.ts';
import { BackupServer } from './queries/backup-server.ts';
import { InquiryServer } from './queries/inquiry-server.ts';
import { Lists } from './queries/lists.ts';
import { Meter } from './queries/meter.ts';
import { Notices } from './responses/notices.ts';
import { Replies } from './responses/replies.ts';
import { Streams } from './responses/streams.ts';
import type { ShardSettings } from './settings.ts';
import { ActorIndex } from './state/actor-index.ts';
import { Directory } from './state/directory.ts';
import { Histories } from './state/histories.ts';
import { IndexRepair } from './state/index-repair.ts';
import { MailboxEntries } from './state/mailbox-entries.ts';
import type { ManagedActor } from './state/managed-actor.ts';
import { ActorRecords } from './storage/actor-records.ts';
import { MachineRecords } from './storage/machine-records.ts';
import type { Reads, ShardJournal } from './storage/reads.ts';
import { Transaction } from './storage/transaction.ts';
import { Eviction } from './timers/eviction.ts';
import { startRetention } from './timers/retention.ts';
import { WakeUps } from './timers/wake-ups.ts';

/**
 * How long a commit waits for the results of its operations, so that operations and results share one flush.
 */
const RESULTS_WAIT_MS = 2;
/** Further messages are dropped while this many wait for records. Their senders repeat them. */
const WAITING_MAX = 10_000;

export interface ShardOptions
  extends Pick<ProgramContext, 'node' | 'nodes' | 'clock' | 'random' | 'tracer' | 'workerPool'>,
    Required<Pick<ProgramContext, 'timeMs' | 'alarm'>> {
  readonly journal: ShardJournal;
  readonly backend: ShardBackend;
  readonly settings: ShardSettings;
  readonly workers: readonly NodeWorker[];
  /** Increases whenever the shard starts on executors that may have served an earlier run of it. Otherwise 0. */
  readonly run: number;
  /** Requests a turn that calls {@link Shard.runDeferred}. */
  readonly wake: () => void;
}

/**
 * Manages the durable state of a group of actors: sessions, mailboxes, snapshots and subscriptions. A shard
 * never runs user code, including user codecs.
 *
 * ```
 *  clients ─▶ senders ─▶ intake ─▶ mailbox ─▶ runner ─ ─ ─▶ executor (another thread)
 *     ▲                               ▲                         │
 *     └── replies, streams, notices ◀─┴─────── results ◀─ ─ ─ ─ ┘
 * ```
 * All changes in a turn form one transaction, and no message is sent until that transaction is durable.
 */
export class Shard {
  readonly #options: ShardOptions;
  readonly #clock: ShardClock;
  readonly #reads: Reads;
  readonly #transaction: Transaction;
  readonly #entries: MailboxEntries;
  readonly #directory: Directory;
  readonly #replies: Replies;
  readonly #streams: Streams;
  readonly #notices: Notices;
  readonly #executors: Executors;
  readonly #permits: Permits;
  readonly #monitor: Monitor;
  readonly #watchers: Watchers;
  readonly #activations: Activations;
  readonly #runner: Runner;
  readonly #results: Reports;
  readonly #crashes: ExecutorCrashes;
  readonly #stranded: StrandedActors;
  readonly #deploys: Deploys;
  readonly #intake: Intake;
  readonly #senders: Senders;
  readonly #outbox: Outbox;
  readonly #wakeUps: WakeUps;
  readonly #repair: IndexRepair;
  readonly #inquiries: InquiryServer;
  readonly #machines: MachineRecords;
  readonly #backups: BackupServer;
  /** Undefined for an in-memory shard. */
  readonly #eviction: Eviction | undefined;
  /** Undefined unless the executors of all members share the actors. */
  readonly #balancer: Balancer | undefined;
  /** The parts that have records in the journal. */
  readonly #stores: readonly ({ collect(writes: Writes): void } | undefined)[];
  /** Operations that actors have sent. The shard routes them before it commits. */
  readonly #outgoing = new Queue<Operation>();
  /** The highest sequence number that was committed. */
  #committed: number;
  /** Set while a commit is waiting for executor results. */
  #cancelWait: Cancel | undefined;
  /** Set once the host closes. */
  #drain: Drain | undefined;

  /** Recovers the shard's state from the journal. `canRecover` must list every record that this reads. */
  constructor(options: ShardOptions, reads: Reads) {
    const { journal } = reads;
    const { node, nodes, backend, settings, workers, run, random, timeMs, tracer } = options;
    const { partitions = workers.length, supervision, mailboxMax, history, inspection } = settings;
    const { isDurable, mayHaveUnindexedRuns, fitsKey, snapshot } = backend;
    const nonce = [timeMs(), random.integer(0, 2 ** 31 - 1)]
      .map((part) => Math.floor(part).toString(36))
      .join('');
    // An in-memory shard derives its starting number from the clock, so that its numbers increase across
    // restarts.
    const origin = isDurable ? 0 : Math.floor(timeMs() * 1000) + 1;
    const thread = nodes.length > 1 ? node : undefined;
    const clock = new ShardClock(options);
    this.#options = options;
    this.#clock = clock;
    this.#reads = reads;

    // storage/
    const transaction = new Transaction();
    const records = new ActorRecords(journal);
    const machines = new MachineRecords(journal, transaction);
    this.#transaction = transaction;
    this.#machines = machines;

    // responses/
    const replies = new Replies(journal, transaction, clock);
    const streams = new Streams(transaction, clock);
    const notices = new Notices(journal, transaction, origin, timeMs);
    this.#replies = replies;
    this.#streams = streams;
    this.#notices = notices;

    // state/
    const entries = new MailboxEntries(journal, (caller) => replies.expect(caller), {
      nonce,
      startMs: timeMs(),
    });
    const index = new ActorIndex(journal, transaction, timeMs);
    const repair = new IndexRepair({
      reads,
      records,
      index,
      transaction,
      run,
      mayHaveUnindexedRuns,
      timeMs,
    });
    const histories = new Histories({ history, isDurable }, timeMs);
    const directory = new Directory({
      records: isDurable ? records : undefined,
      entries,
      index,
      repair,
      histories,
      transaction,
      reads,
    });
    this.#entries = entries;
    this.#committed = entries.last;
    this.#repair = repair;
    this.#directory = directory;

    // executors/
    const executors = new Executors(
      {
        run,
        channel: workers[0]?.channel,
        durable: isDurable ? entries.last : Number.POSITIVE_INFINITY,
        partitions,
      },
      {
        reported: (reports, link) => {
          for (const report of reports) this.#handleReport(report, link);
        },
        ended: (end, link) => this.#handleEnd(end, link),
      },
      this.#deferExecutorEvent,
    );
    const permits = new Permits({ node, nodes, origin, journal, transaction, executors, clock });
    this.#executors = executors;
    this.#permits = permits;

    // lifecycle/
    const monitor = new Monitor({ node, tracer, inspection });
    const watchers = new Watchers(directory, this.#outgoing);
    const mailboxes = new Mailboxes({ entries, replies, transaction, isDurable, reads });
    const activations = new Activations({ executors, permits, replies, streams, clock });
    const { loads } = activations;
    const runner = new Runner({
      directory,
      mailboxes,
      activations,
      watchers,
      streams,
      notices,
      monitor,
      clock,
      isDurable,
    });
    const stranded = new StrandedActors({ records, transaction, clock, nonce, thread });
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
    this.#stranded = stranded;
    this.#monitor = monitor;
    this.#watchers = watchers;
    this.#activations = activations;
    this.#runner = runner;
    this.#results = new Reports({
      directory,
      activations,
      runner,
      supervisor,
      watchers,
      permits,
      streams,
      monitor,
      transaction,
      timeMs,
    });
    this.#crashes = new ExecutorCrashes({
      directory,
      executors,
      activations,
      runner,
      supervisor,
      transaction,
      clock,
    });
    this.#deploys = new Deploys({
      directory,
      loads,
      runner,
      records,
      machines,
      stranded,
      transaction,
      clock,
      thread,
      reads,
    });
    const balancer = this.#connectExecutors();
    this.#balancer = balancer;

    // delivery/
    const intake = new Intake({
      directory,
      mailboxes,
      activations,
      runner,
      watchers,
      executors,
      replies,
      streams,
      timeMs,
      mailboxMax,
      isDurable,
      fitsKey,
      nonce,
    });
    const senders = new Senders({ intake, replies, streams, notices, transaction, nodes, reads, random });
    this.#intake = intake;
    this.#senders = senders;
    this.#outbox = new Outbox({ nodes, run: origin, journal, transaction, clock });

    // timers/
    const wakeUps = new WakeUps({
      directory,
      runner,
      loads,
      executors,
      permits,
      records,
      clock,
      isDurable,
      reads,
    });
    this.#wakeUps = wakeUps;
    this.#eviction = isDurable
      ? new Eviction({ directory, runner, permits, wakeUps, records, transaction, clock, settings })
      : undefined;
    startRetention(
      { directory, index, runner, intake, reads, transaction, clock, isDurable },
      settings.retention,
    );

    // queries/
    const lists = new Lists({ directory, index, journal, isDurable, fitsKey });
    const answers = new Answers({
      directory,
      index,
      lists,
      notices,
      records,
      journal,
      history,
      timeMs,
      isDurable,
      fitsKey,
    });
    const meter = new Meter({ directory, entries, monitor, notices, balancer, run, timeMs });
    this.#inquiries = new InquiryServer({
      answers,
      meter,
      directory,
      entries,
      runner,
      repair,
      transaction,
      clock,
      isDurable,
      reads,
    });
    this.#backups = new BackupServer({ nodes, snapshot, senders, transaction, clock, nonce });

    const restored = new RestoredOperations(journal, transaction, (operation) => intake.accept(operation));
    this.#stores = [
      senders,
      entries,
      directory,
      index,
      histories,
      repair,
      replies,
      notices,
      this.#outbox,
      permits.pools,
      machines,
      stranded,
      restored,
      balancer,
    ];
  }

  /** Whether the shard accepts and starts new work. */
  get isServing(): boolean {
    return this.#drain?.isSettling ?? true;
  }

  /** Handles the messages of each sender in order, once the records of their actors are present. */
  handle(message: Received<ToShard>): void {
    if (this.#reads.waitingCount >= WAITING_MAX) return;
    const operations =
      message.type === 'submit' || message.type === 'forward' ? message.operations : undefined;
    this.#reads.when(
      message.from,
      () => this.#intake.probe(operations?.map(OPERATION.decode) ?? []),
      () => {
        // The shard may have begun to drain while the message was waiting.
        if (operations === undefined || this.isServing) this.#handleMessage(message);
      },
    );
  }

  runDeferred(): void {
    this.#clock.runDeferred();
  }

  noteDurable(): void {
    this.#transaction.noteDurable();
  }

  /**
   * Sends new tasks to the executors, and commits the turn's changes unless the commit can wait for their
   * results.
   */
  endTurn(): Effect[] {
    this.#reads.resume();
    const { isServing } = this;
    const { backend, settings } = this.#options;
    if (isServing) {
      this.#balancer?.advance();
      this.#wakeUps.wake();
      this.#deploys.advance();
      this.#repair.advance(this.#isInMemory);
    }
    this.#activations.resume(this.#advance);
    this.#route();
    this.#inquiries.advance();
    if (isServing) this.#permits.grant(this.#load);
    if (isServing) this.#eviction?.check();
    this.#reads.load();
    const hasSentTasks = this.#executors.send();
    const mayWait = backend.isDurable && this.#transaction.urgency === 'required' && isServing;
    const { resultsWaitMs = RESULTS_WAIT_MS } = settings;
    if (mayWait && hasSentTasks)
      this.#cancelWait ??= this.#clock.after(resultsWaitMs, () => this.#transaction.hurry());
    const effects = mayWait && this.#cancelWait !== undefined ? [] : this.#commit();
    return effects.concat(this.#transaction.takeWarnings());
  }

  /**
   * Lets the executors finish their tasks and promises, and stop their actors. Calls `done` when their last
   * results are durable.
   */
  drain(done: () => void, ready: ReadyToStop | undefined): void {
    this.#backups.close();
    this.#drain = new Drain(this.#executors.links, {
      executors: this.#executors,
      clock: this.#clock,
      graceMs: this.#options.settings.closeGraceMs,
      hasCallers: this.#options.backend.hasSuccessor,
      ready: ready && ((stop) => ready(() => this.#clock.defer(stop))),
      done: () => this.#transaction.afterDurable(done),
    });
  }

  /** Stops the actors on this node because another node is taking over. */
  stop(): void {
    this.#backups.close();
    this.#executors.close();
  }

  actors(): Iterable<ActorState> {
    return this.#monitor.statesOf(this.#directory.all);
  }

  readonly #load = (key: ActorKey): ManagedActor | undefined => {
    if (!this.#directory.canFind(key)) {
      this.#wakeUps.noteInterrupted(key);
      return undefined;
    }
    const actor = this.#directory.find(key)!;
    this.#runner.advance(actor);
    return actor;
  };

  /** All events of executors share one queue, so that none overtakes a report that waits for records. */
  readonly #deferExecutorEvent: Defer = (run, reports = []) => {
    const probe = (): void => {
      for (const report of reports) {
        if (report.kind === 'arrived') this.#directory.probe(keyOf(report.operation));
        const actor = report.kind === 'unreadable' ? this.#activations.actorOf(report.activation) : undefined;
        if (actor !== undefined) this.#stranded.probe(actor);
      }
    };
    this.#clock.defer(() => this.#reads.when(this.#executors, probe, run));
  };

  readonly #advance = (actor: ManagedActor): void => this.#runner.advance(actor);

  readonly #isInMemory = (key: ActorKey): boolean => this.#directory.inMemory(key) !== undefined;

  #handleMessage(message: Received<ToShard>): void {
    switch (message.type) {
      case 'submit':
        this.#senders.submit(message);
        return;
      case 'openSession':
        this.#senders.open(message);
        return;
      case 'closeSession':
        this.#senders.close(message);
        return;
      case 'poll':
        this.#senders.poll(message);
        return;
      case 'forward':
        this.#senders.forward(message);
        return;
      case 'forwarded':
        this.#outbox.acknowledge(nodeOf(message.from), message);
        return;
      case 'permitDemand':
      case 'permitGrant':
        this.#permits.pools.receive(nodeOf(message.from), message);
        return;
      case 'list':
        this.#inquiries.listKeys(message);
        return;
      case 'inquire':
        this.#inquiries.inquire(message);
        return;
      case 'backupRequest':
        this.#backups.handle(message);
        return;
      case 'count': {
        const counts = { inMemory: this.#directory.size, deadLetters: this.#notices.deadLetters };
        const executors = this.#balancer?.status;
        this.#transaction.send<Counted>(message.from, {
          type: 'counted',
          id: message.id,
          ...counts,
          executors,
        });
        return;
      }
      default:
        message satisfies never;
    }
  }

  /** Gives each of the node's executors a partition, or returns a balancer for the executors of all members. */
  #connectExecutors(): Balancer | undefined {
    const { workers, workerPool: pool, run } = this.#options;
    if (pool !== undefined)
      return new Balancer({
        executors: this.#executors,
        transaction: this.#transaction,
        clock: this.#clock,
        pool,
        journal: this.#reads.journal,
        defer: this.#deferExecutorEvent,
        introduce: (link) => this.#introduce(link),
        interrupt: (partitions) => this.#wakeLater(this.#crashes.interrupt(partitions)),
        left: (link) => this.#drain?.noteDrained(link),
        isServing: () => this.isServing,
      });
    for (const [number, worker] of workers.entries()) {
      const link = this.#executors.connect(worker, run);
      this.#executors.route(number, link);
      this.#introduce(link);
    }
    return undefined;
  }

  /** An in-memory shard has no earlier code to compare with. */
  #introduce(link: ExecutorLink): void {
    if (this.#options.backend.isDurable) this.#deploys.introduce(link);
  }

  #route(): void {
    const { node, nodes } = this.#options;
    while (this.#outgoing.length > 0) {
      const operation = this.#outgoing.shift()!;
      const destination = placeActor(keyOf(operation), nodes);
      // An operation that must wait for records is stored in the outbox, because the step that sent it commits now.
      const isDirect =
        destination === node &&
        this.#reads.isReady(() => this.#intake.probe([operation])) &&
        this.#outbox.isEmptyFor(node);
      if (isDirect) this.#intake.accept(operation);
      else this.#outbox.push(destination, operation);
    }
  }

  #commit(): Effect[] {
    const { backend } = this.#options;
    this.#cancelWait?.();
    this.#cancelWait = undefined;
    for (const sender of [this.#replies, this.#streams, this.#notices, this.#outbox]) sender.send();
    if (backend.isDurable && this.#transaction.urgency === 'optional') return this.#transaction.commit([]);
    const writes: JournalWrite[] = [];
    for (const store of this.#stores) store?.collect(backend.isDurable ? writes : undefined);
    const { last } = this.#entries;
    if (backend.isDurable && last > this.#committed)
      this.#transaction.afterDurable(() => this.#executors.noteDurable(last));
    this.#committed = last;
    return this.#transaction.commit(writes);
  }

  #handleReport(report: Report, link: ExecutorLink): void {
    switch (report.kind) {
      case 'sent':
        this.#watchers.send(report.operation);
        return;
      case 'unsent':
        this.#notices.deadLetter(report.operation, 'rejected');
        return;
      case 'arrived':
        this.#intake.acceptInput(report.operation, report.activation, report.incarnation);
        return;
      case 'waiting':
        link.awaited = report.sequence;
        if (report.sequence > this.#executors.durable) this.#transaction.hurry();
        return;
      case 'warning':
        this.#transaction.warn(new SynodError(report.code, report.message));
        return;
      case 'totals':
        for (const total of report.totals) this.#monitor.totals.add(total);
        return;
      case 'machines':
        // Only the leader's own machines count as deployed.
        if (this.#balancer?.noteMachines(link, report.machines) ?? true)
          this.#deploys.noteMachines(report.machines);
        return;
      case 'earlierVersion':
        this.#machines.noteEarlier(report.machine, report.version);
        return;
      case 'released':
        this.#balancer!.noteReleased(report.partitions);
        return;
      case 'settled':
        this.#noteSettled(link);
        return;
      case 'drained':
        this.#noteDrained(link);
        return;
      default:
        this.#results.handle(report);
    }
  }

  #handleEnd(end: WorkerEnd, link: ExecutorLink): void {
    if (!this.isServing) {
      this.#noteDrained(link);
      return;
    }
    if (this.#balancer === undefined) this.#introduce(link);
    else this.#balancer.noteEnded(link);
    this.#wakeLater(this.#crashes.executorEnded(end, link));
    this.#noteSettled(link);
  }

  #wakeLater(actors: readonly ManagedActor[]): void {
    for (const actor of actors) this.#wakeUps.noteInterrupted(actor.key);
  }

  #noteSettled(link: ExecutorLink): void {
    this.#balancer?.noteSettled(link);
    this.#drain?.noteSettled(link);
  }

  #noteDrained(link: ExecutorLink): void {
    this.#balancer?.noteDrained(link);
    this.#drain?.noteDrained(link);
  }
}
