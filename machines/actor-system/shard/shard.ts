import { nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, warn } from '../../../actors/core/effects.ts';
import type { ActorState } from '../../../actors/core/inspection/views.ts';
import type { ProgramContext, ReadyToStop } from '../../../actors/core/program.ts';
import type { NodeWorker, WorkerEnd } from '../../../actors/core/worker.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import type { Journal, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { Queue } from '../../shared/queue.ts';
import type { Counted, ToShard } from '../messages/client-messages.ts';
import type { Report } from '../messages/executor-messages.ts';
import { type ActorKey, keyOf, type Operation } from '../messages/operations.ts';
import { placeActor } from '../messages/placement.ts';
import { Intake } from './delivery/intake.ts';
import { Outbox } from './delivery/outbox.ts';
import { RestoredOperations } from './delivery/restored-operations.ts';
import { Senders } from './delivery/senders.ts';
import { Balancer } from './executors/balancer.ts';
import { Drain } from './executors/drain.ts';
import { type ExecutorLink, Executors } from './executors/executors.ts';
import { Permits } from './executors/permits.ts';
import { ActorViews } from './lifecycle/actor-views.ts';
import { Deploys } from './lifecycle/deploys.ts';
import { InspectedEnds } from './lifecycle/inspected-ends.ts';
import { Runner } from './lifecycle/runner.ts';
import { ShardMetrics } from './lifecycle/shard-metrics.ts';
import { StrandedActors } from './lifecycle/stranded-actors.ts';
import { Supervisor } from './lifecycle/supervisor.ts';
import { BackupServer } from './queries/backup-server.ts';
import { InquiryServer } from './queries/inquiry-server.ts';
import { Notices } from './responses/notices.ts';
import { Replies } from './responses/replies.ts';
import { Streams } from './responses/streams.ts';
import type { ShardParts, ShardSettings } from './shard-parts.ts';
import { ActorIndex } from './state/actor-index.ts';
import { Directory } from './state/directory.ts';
import { Histories } from './state/histories.ts';
import { IndexRepair } from './state/index-repair.ts';
import { MailboxEntries } from './state/mailbox-entries.ts';
import type { ManagedActor } from './state/managed-actor.ts';
import { ActorRecords } from './storage/actor-records.ts';
import { MachineRecords } from './storage/machine-records.ts';
import { Transaction } from './storage/transaction.ts';
import { Eviction } from './timers/eviction.ts';
import { startRetention } from './timers/retention.ts';
import { WakeUps } from './timers/wake-ups.ts';

/**
 * How long a commit waits for the results of its operations, so that operations and results share one flush.
 */
const RESULTS_WAIT_MS = 2;

export interface ShardOptions
  extends Pick<ProgramContext, 'node' | 'nodes' | 'clock' | 'random' | 'tracer' | 'workerPool'>,
    Required<Pick<ProgramContext, 'timeMs' | 'alarm'>> {
  readonly journal: JournalView & Pick<Partial<Journal>, 'snapshot'>;
  readonly settings: ShardSettings;
  readonly workers: readonly NodeWorker[];
  /** Identifies the leadership under which the shard runs. 0 if the shard is not replicated. */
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
 *     └── replies, streams, notices ◀─┴──── supervisor ◀─ ─ ─ ─ ┘
 * ```
 * All changes in a turn form one transaction, and no message is sent until that transaction is durable.
 */
export class Shard {
  readonly #options: ShardOptions;
  readonly #parts: ShardParts;
  readonly #runner: Runner;
  readonly #intake: Intake;
  readonly #senders: Senders;
  readonly #supervisor: Supervisor;
  readonly #outbox: Outbox;
  readonly #wakeUps: WakeUps;
  readonly #eviction: Eviction;
  readonly #repair: IndexRepair;
  readonly #inquiries: InquiryServer;
  readonly #views: ActorViews;
  readonly #machines: MachineRecords;
  readonly #stranded: StrandedActors;
  readonly #deploys: Deploys;
  /** Undefined unless the executors of all members share the actors. */
  readonly #balancer: Balancer | undefined;
  readonly #backups: BackupServer;
  readonly #restored: RestoredOperations;
  /** Timer and executor callbacks that are waiting for the next turn. */
  #deferred: (() => void)[] = [];
  #warnings: Effect[] = [];
  /** The highest sequence number that was committed. */
  #committed: number;
  /** Set while a commit is waiting for executor results. */
  #cancelWait: Cancel | undefined;
  /** Set once the host closes. */
  #drain: Drain | undefined;

  /** Recovers the shard's state from the journal. */
  constructor(options: ShardOptions) {
    const { node, nodes, journal, settings, workers, run, clock, random, timeMs, alarm, tracer } = options;
    const { isDurable, partitions = workers.length } = settings;
    const isReplicated = run > 0;
    this.#options = options;
    const transaction = new Transaction();
    const records = new ActorRecords(journal);
    const replies = new Replies(journal, transaction, clock, timeMs);
    const nonce = [timeMs(), random.integer(0, 2 ** 31 - 1)]
      .map((part) => Math.floor(part).toString(36))
      .join('');
    const entries = new MailboxEntries(journal, (caller) => replies.expect(caller), {
      nonce,
      startMs: timeMs(),
    });
    this.#committed = entries.last;
    const listener = {
      reported: (reports: readonly Report[], link: ExecutorLink) => this.#handleReports(reports, link),
      ended: (end: WorkerEnd, link: ExecutorLink) => this.#handleEnd(end, link),
    };
    const durable = isDurable ? entries.last : Number.POSITIVE_INFINITY;
    const queueWarning = (warning: Error) => void this.#warnings.push(warn(warning));
    // An in-memory shard derives its starting number from the clock, so that its numbers increase across
    // restarts.
    const origin = isDurable ? 0 : Math.floor(timeMs() * 1000) + 1;
    const executors = new Executors({ run, durable, partitions }, listener, (callback) =>
      this.#defer(callback),
    );
    const timers: Pick<ShardParts, 'clock' | 'alarm' | 'timeMs'> = {
      clock: { now: () => clock.now(), after: (ms, run) => this.#inTurn((due) => clock.after(ms, due), run) },
      alarm: (atMs, run) => this.#inTurn((due) => alarm(atMs, due), run),
      timeMs,
    };
    const index = new ActorIndex(journal, transaction, timeMs);
    const repair = new IndexRepair({ journal, records, index, transaction, run, timeMs });
    this.#repair = repair;
    const metrics = new ShardMetrics();
    const parts: ShardParts = {
      settings,
      transaction,
      entries,
      replies,
      directory: new Directory(isDurable ? records : undefined, repair, transaction, entries),
      index,
      metrics,
      histories: new Histories(settings, timeMs),
      executors,
      permits: new Permits({ node, nodes, run: origin, journal, transaction, executors, ...timers }),
      streams: new Streams(transaction, clock),
      notices: new Notices(journal, transaction, origin, queueWarning, timeMs),
      inspectedEnds: new InspectedEnds(settings.inspection),
      outgoing: new Queue<Operation>(),
      ...timers,
      warn: queueWarning,
    };
    this.#parts = parts;
    const runner = new Runner(parts);
    this.#runner = runner;
    this.#intake = new Intake(parts, runner, { isReplicated, nonce });
    this.#senders = new Senders(parts, this.#intake, { nodes, journal, random });
    this.#views = new ActorViews(node, tracer ?? (() => undefined));
    const thread = nodes.length > 1 ? node : undefined;
    const stranded = new StrandedActors(parts, records, nonce, thread);
    this.#stranded = stranded;
    this.#machines = new MachineRecords(journal, transaction);
    this.#deploys = new Deploys({ ...parts, runner, records, machines: this.#machines, stranded, thread });
    this.#balancer = this.#connectExecutors();
    this.#supervisor = new Supervisor(parts, runner, this.#views, stranded);
    const others = nodes.filter((other) => other !== node);
    this.#outbox = new Outbox({ nodes: others, run: origin, journal, transaction, clock: parts.clock });
    this.#wakeUps = new WakeUps(parts, runner, records);
    this.#eviction = new Eviction(parts, runner, records, this.#wakeUps);
    this.#inquiries = new InquiryServer({
      ...parts,
      journal,
      records,
      runner,
      repair,
      isReplicated,
      balancer: this.#balancer,
    });
    startRetention({ ...parts, journal, runner, intake: this.#intake });
    const snapshot = isDurable && !isReplicated ? journal.snapshot?.bind(journal) : undefined;
    this.#backups = new BackupServer({ ...parts, nodes, snapshot, senders: this.#senders, nonce });
    this.#restored = new RestoredOperations(journal, transaction, (operation) =>
      this.#intake.accept(operation),
    );
  }

  /** Whether the shard accepts and starts new work. */
  get isServing(): boolean {
    return this.#drain?.isSettling ?? true;
  }

  handle(message: Received<ToShard>): void {
    const { transaction, directory, notices } = this.#parts;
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
        this.#parts.permits.pools.receive(nodeOf(message.from), message);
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
        const counts = { inMemory: directory.size, deadLetters: notices.deadLetters };
        const executors = this.#balancer?.status;
        transaction.send<Counted>(message.from, { type: 'counted', id: message.id, ...counts, executors });
        return;
      }
      default:
        message satisfies never;
    }
  }

  runDeferred(): void {
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const callback of deferred) callback();
  }

  noteDurable(): void {
    this.#parts.transaction.noteDurable();
  }

  /**
   * Sends new tasks to the executors, and commits the turn's changes unless the commit can wait for their
   * results.
   */
  endTurn(): Effect[] {
    const { transaction, executors, settings, clock } = this.#parts;
    const { isServing } = this;
    if (isServing) {
      this.#balancer?.advance();
      this.#wakeUps.wake();
      this.#deploys.advance();
      this.#repair.advance(this.#isInMemory);
    }
    this.#runner.resume();
    this.#route();
    this.#inquiries.advance();
    if (isServing) this.#parts.permits.grant(this.#load);
    if (isServing) this.#eviction.check();
    const hasSentTasks = executors.send();
    const mayWait = settings.isDurable && transaction.urgency === 'required' && isServing;
    const { resultsWaitMs = RESULTS_WAIT_MS } = settings;
    if (mayWait && hasSentTasks) this.#cancelWait ??= clock.after(resultsWaitMs, () => transaction.hurry());
    const effects = mayWait && this.#cancelWait !== undefined ? [] : this.#commit();
    return this.#warnings.length === 0 ? effects : [...effects, ...this.#warnings.splice(0)];
  }

  /**
   * Lets the executors finish their tasks and promises, and stop their actors. Calls `done` when their last
   * results are durable.
   */
  drain(done: () => void, ready: ReadyToStop | undefined): void {
    const { executors, settings, transaction } = this.#parts;
    this.#backups.close();
    this.#drain = new Drain(this.#parts, executors.links, {
      graceMs: settings.closeGraceMs,
      hasCallers: this.#options.run > 0,
      ready: ready && ((stop) => ready(() => this.#defer(stop))),
      done: () => transaction.afterDurable(done),
    });
  }

  /** Stops the actors on this node because another node is taking over. */
  stop(): void {
    this.#backups.close();
    this.#parts.executors.close();
  }

  actors(): Iterable<ActorState> {
    return this.#views.of(this.#parts.directory.all);
  }

  readonly #load = (key: ActorKey): ManagedActor => {
    const actor = this.#parts.directory.find(key)!;
    this.#runner.advance(actor);
    return actor;
  };

  readonly #isInMemory = (key: ActorKey): boolean => this.#parts.directory.inMemory(key) !== undefined;

  /** Gives each of the node's executors a partition, or returns a balancer for the executors of all members. */
  #connectExecutors(): Balancer | undefined {
    const { workers, workerPool: pool, journal, run } = this.#options;
    const { executors } = this.#parts;
    if (pool !== undefined)
      return new Balancer({
        ...this.#parts,
        pool,
        journal,
        defer: (callback) => this.#defer(callback),
        introduce: (link) => this.#deploys.introduce(link),
        interrupt: (partitions) => this.#wakeLater(this.#supervisor.interrupt(partitions)),
        left: (link) => this.#drain?.noteDrained(link),
        isServing: () => this.isServing,
      });
    for (const [number, worker] of workers.entries()) {
      const link = executors.connect(worker, run);
      executors.route(number, link);
      this.#deploys.introduce(link);
    }
    return undefined;
  }

  #route(): void {
    const { outgoing } = this.#parts;
    const { node, nodes } = this.#options;
    for (let operation = outgoing.shift(); operation !== undefined; operation = outgoing.shift()) {
      const destination = placeActor(keyOf(operation), nodes);
      if (destination === node) this.#intake.accept(operation);
      else this.#outbox.push(destination, operation);
    }
  }

  #commit(): Effect[] {
    const { transaction, entries, executors, directory, replies, streams, notices, settings } = this.#parts;
    this.#cancelWait?.();
    this.#cancelWait = undefined;
    for (const sender of [replies, streams, notices, this.#outbox]) sender.send();
    if (settings.isDurable && transaction.urgency === 'optional') return transaction.commit([]);
    const writes: JournalWrite[] = [];
    for (const part of [
      this.#senders,
      entries,
      directory,
      this.#parts.index,
      this.#parts.histories,
      this.#repair,
      replies,
      notices,
      this.#outbox,
      this.#parts.permits.pools,
      this.#machines,
      this.#stranded,
      this.#restored,
      this.#balancer,
    ])
      part?.collect(settings.isDurable ? writes : undefined);
    const { last } = entries;
    if (settings.isDurable && last > this.#committed)
      transaction.afterDurable(() => executors.noteDurable(last));
    this.#committed = last;
    return transaction.commit(writes);
  }

  #handleReports(reports: readonly Report[], link: ExecutorLink): void {
    for (const report of reports) {
      if (report[0] === 'drained') this.#noteDrained(link);
      else if (report[0] === 'settled') this.#noteSettled(link);
      else if (report[0] === 'released') this.#balancer!.noteReleased(report[1]);
      else if (report[0] === 'machines') {
        // Only the leader's own machines count as deployed.
        if (this.#balancer?.noteMachines(link, report[1]) ?? true) this.#deploys.noteMachines(report[1]);
      } else if (report[0] === 'earlierVersion') this.#machines.noteEarlier(report[1], report[2]);
      else this.#supervisor.handle(report, link);
    }
  }

  #handleEnd(end: WorkerEnd, link: ExecutorLink): void {
    if (!this.isServing) {
      this.#noteDrained(link);
      return;
    }
    if (this.#balancer === undefined) this.#deploys.introduce(link);
    else this.#balancer.noteEnded(link);
    this.#wakeLater(this.#supervisor.executorEnded(end, link));
    this.#noteSettled(link);
  }

  #wakeLater(actors: readonly ManagedActor[]): void {
    for (const actor of actors) this.#wakeUps.noteInterrupted(actor);
  }

  #noteSettled(link: ExecutorLink): void {
    this.#balancer?.noteSettled(link);
    this.#drain?.noteSettled(link);
  }

  #noteDrained(link: ExecutorLink): void {
    this.#balancer?.noteDrained(link);
    this.#drain?.noteDrained(link);
  }

  #defer(callback: () => void): void {
    if (this.#deferred.push(callback) === 1) this.#options.wake();
  }

  /** Starts a timer whose callback runs in a turn, unless it is cancelled before that turn. */
  #inTurn(start: (due: () => void) => Cancel, run: () => void): Cancel {
    let isCancelled = false;
    const cancel = start(() =>
      this.#defer(() => {
        if (!isCancelled) run();
      }),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}
