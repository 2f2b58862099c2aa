import { nodeOf, type Received } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import type { ActorState } from '../../../actors/core/inspection/views.ts';
import type { ReadyToStop } from '../../../actors/core/program.ts';
import type { WorkerEnd } from '../../../actors/core/worker.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { AttemptsGivenUpError } from '../logic/errors.ts';
import { type ActorKey, keyOf } from '../messages/addresses.ts';
import type { Count, Counted, Submit, ToShard } from '../messages/client-messages.ts';
import { unpackReports } from '../messages/executor-frames.ts';
import type { Report, SentReport } from '../messages/executor-messages.ts';
import { OPERATION, type Operation } from '../messages/operations.ts';
import { placeActor } from '../messages/placement.ts';
import { assemble } from './assemble.ts';
import type { ShardOptions } from './assembly/setup.ts';
import type { InboxScope } from './backend.ts';
import { Admission } from './delivery/admission.ts';
import { rejectedOperation } from './delivery/stored-operations.ts';
import { Drain } from './executors/drain.ts';
import type { ExecutorLink } from './executors/executors.ts';
import type { EvictedActors } from './limiter/limiter.ts';
import type { ManagedActor } from './state/managed-actor.ts';
import type { StoredMail } from './state/stored-mail.ts';
import type { Reads } from './storage/reads.ts';

/**
 * How long a commit waits for the results of its operations, so that operations and results share one flush.
 */
const RESULTS_WAIT_MS = 2;
/** How long the snapshot of a function waits for the commit of the next result. */
const LAZY_MS = 20;
/** A mailbox entry stays tentative for between one and two times this long. Its executor is blocked or far behind then. */
const TENTATIVE_MS = 10;
/** Further messages are dropped while this many wait for records or for their turn. Their senders repeat them. */
const WAITING_MAX = 10_000;

/**
 * Manages the durable state of a group of actors: sessions, mailboxes, snapshots and subscriptions. A shard
 * never runs user code, including user codecs.
 *
 * ```
 *  clients ─▶ senders ─▶ intake ─▶ mailbox ─▶ runner ─ ─ ─▶ executor (another thread)
 *     ▲                               ▲                         │
 *     └── replies, streams, notices ◀─┴─────── reports ◀─ ─ ─ ─ ┘
 * ```
 * The changes of a turn are committed together, at its end or in a later turn that has their results. No message is sent
 * until its transaction is durable.
 */
export class Shard {
  readonly #options: ShardOptions;
  readonly #reads: Reads;
  readonly #parts: ReturnType<typeof assemble>;
  readonly #admission: Admission;
  /** The highest sequence number that was committed. */
  #committed: number;
  /** Set while a commit is waiting for executor results. */
  #cancelWait: Cancel | undefined;
  /** Set while lazy changes are waiting for a commit. */
  #cancelLazy: Cancel | undefined;
  #isConfirmationScheduled = false;
  /** Set once the host closes. */
  #drain: Drain | undefined;

  constructor(options: ShardOptions, reads: Reads, mail: StoredMail) {
    this.#options = options;
    this.#reads = reads;
    this.#parts = assemble(options, reads, mail, {
      reported: (reports, link) => {
        for (const report of reports) this.#handleReport(report, link);
        options.clock.noteWork?.(reports.length);
        this.#admission.noteReported(link);
      },
      ended: (end, link) => this.#handleEnd(end, link),
      left: (link) => this.#drain?.noteDrained(link),
      sent: (report) => this.#handleSent(report),
      isServing: () => this.isServing,
    });
    this.#admission = new Admission({ ...this.#parts, shards: options.nodes.length });
    // Not the last entry, because the operations that a restore has left in transit have already added some.
    this.#committed = this.#parts.executors.durable;
    const { clock, outgoing } = this.#parts;
    options.settings.transit?.connect((operation) => clock.defer(() => outgoing.push(operation)));
  }

  /** Whether the shard accepts and starts new work. */
  get isServing(): boolean {
    return this.#drain?.isSettling ?? true;
  }

  /** The number of messages and mailbox entries that are waiting. */
  get backlog(): number {
    return this.#reads.waitingCount + this.#parts.entries.size;
  }

  /** Handles the messages of each sender in order, once they are admitted and the records of their actors are present. */
  handle(message: Received<ToShard>): void {
    // A heartbeat must not wait behind a backlog.
    if (message.type === 'attemptStatus') this.#handleMessage(message);
    else if (this.#reads.waitingCount < WAITING_MAX)
      for (const part of this.#admission.partsOf(message)) this.#queue(part);
  }

  #queue(message: Received<ToShard>): void {
    const { intake } = this.#parts;
    const hasOperations = message.type === 'submit' || message.type === 'forward';
    let decoded: readonly Operation[] | undefined;
    const operations = (): readonly Operation[] =>
      (decoded ??= hasOperations ? message.operations.map(OPERATION.decode) : []);
    const { inbox, leavesToSuccessor } = this.#options.backend;
    const isInboxRead = inbox?.mark();
    const followed = message.type === 'submit' ? followedScopesOf(message, operations) : [];
    // Each check requests its part of the read.
    const areRead = (scopes: readonly InboxScope[]): boolean =>
      !scopes.map((scope) => isInboxRead!(scope)).includes(false);
    // This requests the read now, so that it overlaps with the load of the records.
    if (isInboxRead) areRead([...followed, ...intake.alwaysAwaitedBy(operations())]);
    const mayRun = (): boolean => {
      if (!this.isServing) return true;
      if (operations().some(({ machine }) => leavesToSuccessor?.(machine))) return false;
      return areRead([...followed, ...intake.awaitedBy(operations())]);
    };
    this.#reads.when(
      message.from,
      () => intake.probe(operations()),
      () => {
        if (hasOperations) this.#options.clock.noteWork?.(message.operations.length);
        // The shard may have begun to drain while the message was waiting.
        if (!hasOperations || this.isServing) this.#handleMessage(message);
      },
      isInboxRead && mayRun,
      () => this.#admission.admits(message, operations),
    );
  }

  runDeferred(): void {
    this.#parts.clock.runDeferred();
  }

  noteDurable(): void {
    this.#parts.transaction.noteDurable();
  }

  /**
   * Sends new tasks to the executors, and commits the turn's changes unless the commit can wait for their
   * results.
   */
  endTurn(): Effect[] {
    const {
      clock,
      transaction,
      executors,
      limiter,
      activations,
      deploys,
      wakeUps,
      repair,
      inquiries,
      eviction,
      balancer,
    } = this.#parts;
    this.#admission.endTurn(() => this.#reads.resume());
    const { isServing } = this;
    const { backend, settings } = this.#options;
    if (isServing) {
      balancer?.advance();
      wakeUps.wake();
      deploys.advance();
      this.#parts.schedules.advance();
      this.#parts.erasures.advance();
      repair.advance(this.#isInMemory);
    }
    activations.advanceThrottled(this.#advance);
    this.#parts.probation?.advance(isServing);
    this.#route();
    this.#parts.intake.endTurn();
    if (isServing) backend.inbox?.advance();
    inquiries.advance();
    this.#parts.events.advance();
    if (isServing) limiter.grant(this.#evicted);
    if (isServing) eviction?.check();
    this.#reads.load();
    const hasSentTasks = executors.send();
    this.#limitTentative();
    const mayWait = backend.isDurable && transaction.urgency === 'required' && isServing;
    const { resultsWaitMs = RESULTS_WAIT_MS } = settings;
    if (mayWait && hasSentTasks) this.#cancelWait ??= clock.after(resultsWaitMs, () => transaction.hurry());
    const effects = mayWait && this.#cancelWait !== undefined ? [] : this.#commit();
    this.#reads.endTurn();
    return effects.concat(transaction.takeWarnings());
  }

  /** Starts no further attempt, and calls `done` once the running promises have finished. The shard keeps serving. */
  quiesce(done: () => void): void {
    const { clock, executors, directory, streams, activations } = this.#parts;
    if (executors.closing !== undefined) return;
    executors.closing = 'quiescing';
    const graceMs = Number.POSITIVE_INFINITY;
    this.#drain = new Drain(executors.links, {
      executors,
      clock,
      graceMs,
      hasCallers: true,
      ready: () => done(),
    });
    for (const actor of directory.all) if (streams.isOutputAwaited(actor.name)) activations.exempt(actor);
  }

  /**
   * Lets the executors finish their tasks and promises, and stop their actors. Calls `done` when their last
   * results are durable.
   */
  drain(done: () => void, ready: ReadyToStop | undefined): void {
    const { clock, transaction, executors, backups, probation } = this.#parts;
    const { hasSuccessor, handover } = this.#options.backend;
    backups.close();
    executors.closing = 'draining';
    if (handover !== undefined) handover.onChange = () => clock.defer(() => this.#drain!.updateLimit());
    this.#drain = new Drain(executors.links, {
      executors,
      clock,
      graceMs: this.#options.settings.closeGraceMs,
      hasCallers: hasSuccessor,
      handover,
      ready: ready && ((stop) => ready(() => clock.defer(stop))),
      gaveUp: (link) => {
        this.#giveUp(link, 'stopped');
        // The executor may stay blocked until the host ends it, which must not look like a crash.
        probation?.close();
      },
      done() {
        probation?.close();
        transaction.afterDurable(done);
      },
    });
  }

  /** Stops the actors on this node because another node is taking over. */
  stop(): void {
    this.#parts.backups.close();
    this.#parts.executors.close();
  }

  actors(): Iterable<ActorState> {
    return this.#parts.monitor.statesOf(this.#parts.directory.all);
  }

  readonly #load = (key: ActorKey): ManagedActor | undefined => {
    const { directory, activations, runner, wakeUps } = this.#parts;
    if ((activations.loads.isFull && !this.#isInMemory(key)) || !directory.canFind(key)) {
      wakeUps.noteInterrupted(key);
      return undefined;
    }
    const actor = directory.find(key)!;
    runner.advance(actor);
    return actor;
  };

  readonly #advance = (actor: ManagedActor): void => this.#parts.runner.advance(actor);

  readonly #isInMemory = (key: ActorKey): boolean => this.#parts.directory.inMemory(key) !== undefined;

  readonly #evicted: EvictedActors = {
    load: this.#load,
    reload: (key) => {
      const { directory, runner } = this.#parts;
      const actor = directory.inMemory(key);
      if (actor?.state !== 'running' || actor.isPaused || actor.mailbox.length + actor.mailbox.heldInputs > 0)
        return;
      runner.change(actor, 'evict');
      runner.advance(actor);
    },
    wake: (key, loadGroup) => this.#parts.wakeUps.noteInterrupted(key, loadGroup),
    isUnloaded: (key) => {
      const { state = 'evicted' } = this.#parts.directory.inMemory(key) ?? {};
      return state === 'evicted' || state === 'loading';
    },
  };

  #handleMessage(message: Received<ToShard>): void {
    const { limiter, senders, outbox, inquiries, backups } = this.#parts;
    switch (message.type) {
      case 'submit':
        senders.submit(message);
        return;
      case 'openSession':
        senders.open(message);
        return;
      case 'closeSession':
        senders.close(message);
        return;
      case 'poll':
        senders.poll(message);
        return;
      case 'forward':
        senders.forward(message);
        return;
      case 'forwarded':
        outbox.acknowledge(nodeOf(message.from), message);
        return;
      case 'fifoNotes':
        limiter.receive(nodeOf(message.from), message);
        return;
      case 'attemptStatus':
        this.#parts.remote?.receive(message);
        return;
      case 'inquire':
        inquiries.inquire(message);
        return;
      case 'readInbox':
        this.#options.backend.inbox?.mark()(() => true);
        return;
      case 'readEvents':
        this.#parts.events.handle(message);
        return;
      case 'backupRequest':
        backups.handle(message);
        return;
      case 'count':
        this.#count(message);
        return;
      default:
        message satisfies never;
    }
  }

  #count({ from, id, withAttempts }: Received<Count>): void {
    const { transaction, directory, notices, balancer, executors, closingAttempts } = this.#parts;
    const counts = {
      inMemory: directory.size,
      deadLetters: notices.deadLetters,
      executors: balancer?.status,
    };
    const respond = (closing?: Pick<Counted, 'attempts' | 'isClosing'>): void =>
      transaction.send<Counted>(from, { type: 'counted', id, ...counts, ...closing });
    if (withAttempts)
      closingAttempts.list((attempts) => respond({ attempts, isClosing: executors.closing !== undefined }));
    else respond();
  }

  #route(): void {
    const { intake, outbox, outgoing } = this.#parts;
    const { node, nodes, settings } = this.#options;
    while (outgoing.length > 0) {
      const operation = outgoing.shift()!;
      if (settings.transit?.holds(operation)) continue;
      const destination = placeActor(keyOf(operation), nodes);
      // An operation that must wait for records or for a timer is stored in the outbox, because the macrostep
      // that sent it commits now.
      const isDirect =
        destination === node &&
        this.#reads.isReady(() => intake.probe([operation])) &&
        outbox.isEmptyFor(node) &&
        !intake.mustFollowInbox(operation);
      if (isDirect) intake.accept(operation);
      else outbox.push(destination, operation);
    }
  }

  /** Ensures that no entry stays tentative for long, or while something waits for all changes so far. */
  #limitTentative(): void {
    const { entries, mailboxes, transaction, clock } = this.#parts;
    if (transaction.isAwaited || !this.isServing) mailboxes.confirm();
    const { last } = entries;
    if (entries.confirmed === last || this.#isConfirmationScheduled) return;
    this.#isConfirmationScheduled = true;
    clock.after(this.#options.settings.resultsWaitMs ?? TENTATIVE_MS, () => {
      this.#isConfirmationScheduled = false;
      mailboxes.confirm(last);
    });
  }

  #limitLazy(): void {
    const { transaction, clock } = this.#parts;
    if (!this.isServing || this.#options.settings.resultsWaitMs === 0) transaction.hurry();
    else this.#cancelLazy ??= clock.after(LAZY_MS, () => transaction.hurry());
  }

  #commit(): Effect[] {
    const { transaction, entries, senders, replies, streams, notices, executors, outbox, stores } =
      this.#parts;
    const { backend } = this.#options;
    this.#cancelWait?.();
    this.#cancelWait = undefined;
    for (const sender of [senders, replies, streams, notices, outbox, this.#parts.remote]) sender?.send();
    if (transaction.urgency === 'lazy') this.#limitLazy();
    if (backend.isDurable && transaction.isDeferrable) return transaction.takeMessages();
    this.#cancelLazy?.();
    this.#cancelLazy = undefined;
    streams.sendQuiet();
    const writes: JournalWrite[] = [];
    for (const store of stores) store?.collect(backend.isDurable ? writes : undefined);
    const { confirmed } = entries;
    if (backend.isDurable && confirmed > this.#committed)
      transaction.afterDurable(() => {
        entries.noteDurable(confirmed);
        executors.noteDurable(confirmed);
      });
    this.#committed = confirmed;
    return transaction.commit(writes);
  }

  #handleReport(report: Report, link: ExecutorLink): void {
    const { transaction, executors, monitor, reports, deploys, intake, mailboxes, machines, balancer } =
      this.#parts;
    switch (report.kind) {
      case 'sent':
      case 'unsent':
        this.#handleSent(report);
        return;
      case 'sentMany':
        for (const sent of unpackReports(report.frame).reports) this.#handleReport(sent, link);
        return;
      case 'holderStatus':
        return;
      case 'arrived':
        intake.acceptInput(report.operation, report.activation, report.incarnation);
        return;
      case 'waiting':
        link.awaited = report.sequence;
        if (report.sequence > executors.durable) mailboxes.hurry();
        return;
      case 'warning':
        transaction.warn(new SynodError(report.code, report.message));
        return;
      case 'totals':
        for (const total of report.totals) monitor.totals.add(total);
        return;
      case 'machines': {
        const { queues = [] } = report;
        if (balancer !== undefined) executors.noteLimits(link, report.perProcess);
        // Only the leader's own machines count as deployed.
        if (balancer?.noteMachines(link, report.machines, queues) === false) return;
        deploys.noteMachines(report.machines, queues);
        this.#parts.limiter.declare(queues);
        return;
      }
      case 'attributeNames':
        machines.noteNames(report.machine, report.names);
        return;
      case 'earlierVersion':
        machines.noteEarlier(report.machine, report.version);
        return;
      case 'released':
        balancer!.noteReleased(report.partitions);
        return;
      case 'attempts':
        this.#parts.closingAttempts.noteListed(link, report.attempts);
        return;
      case 'settled':
        this.#noteSettled(link);
        return;
      case 'drained':
        this.#noteDrained(link);
        return;
      default:
        reports.handle(report);
    }
  }

  #handleSent({ kind, operation, reason = 'rejected' }: SentReport): void {
    const { mailboxes, watchers, notices, arrivals } = this.#parts;
    const { node, nodes } = this.#options;
    if (kind === 'sent') {
      // The operation may follow an input that the same code has produced.
      mailboxes.confirm();
      watchers.send(operation.kind === 'start' ? { ...operation, acceptedMs: arrivals.nextMs() } : operation);
    } else if (operation.kind !== 'post' || placeActor(keyOf(operation), nodes) === node) {
      notices.deadLetter(operation, reason);
    } else {
      // The receiver's shard must keep the dead letter, because an erasure searches no other shard.
      watchers.send(rejectedOperation(operation.machine, operation.id, operation.data));
    }
  }

  #handleEnd(end: WorkerEnd, link: ExecutorLink): void {
    const { crashes, wakeUps, balancer, deploys } = this.#parts;
    if (!this.isServing) {
      this.#giveUp(link, 'started');
      this.#noteDrained(link);
      return;
    }
    if (balancer === undefined) deploys.introduce(link);
    else balancer.noteEnded(link);
    for (const { key, claimsNote } of crashes.executorEnded(end, link))
      wakeUps.noteInterrupted(key, claimsNote);
    this.#parts.reindex.interrupt(end);
    this.#noteSettled(link);
  }

  /** Handles the running attempts of an executor that is blocked or has ended, and so cannot report them. */
  #giveUp(link: ExecutorLink, state: 'started' | 'stopped'): void {
    const { activations, transaction } = this.#parts;
    const count = activations.starts.giveUp(link, state);
    if (count > 0) transaction.warn(new AttemptsGivenUpError(count));
  }

  #noteSettled(link: ExecutorLink): void {
    this.#parts.balancer?.noteSettled(link);
    this.#drain?.noteSettled(link);
  }

  #noteDrained(link: ExecutorLink): void {
    this.#parts.balancer?.noteDrained(link);
    this.#drain?.noteDrained(link);
  }
}

/** Returns what the calls of a client must not overtake, because the client has written it in transactions. */
function followedScopesOf({ inboxMachines }: Submit, operations: () => readonly Operation[]): InboxScope[] {
  if (inboxMachines === undefined) return [];
  return [(machine) => inboxMachines.includes(machine), ...operations().map(keyOf)];
}
