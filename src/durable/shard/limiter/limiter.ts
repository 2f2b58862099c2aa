import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { TopicWarnings } from '../../../../machines/shared/topic-warnings.ts';
import { ALWAYS_DUE, type DuePosition } from '../../data/actor-record.ts';
import { bucketOf, isBucket } from '../../data/queues/queue-buckets.ts';
import type { Writes } from '../../data/records.ts';
import { LimitReplacedError } from '../../logic/errors.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import { type Claim, childOfAttempt, NO_ENTRY } from '../../messages/executor-messages.ts';
import type { PackedDescription } from '../../messages/inquiries.ts';
import type { Demand, FifoNotes } from '../../messages/limiter-messages.ts';
import type { QueueList, RankedQueues } from '../../messages/queues.ts';
import type { RankOf } from '../executors/ranks.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { Census } from './census.ts';
import { FifoClient } from './fifo-client.ts';
import { type LentPermit, Loans } from './loans.ts';
import {
  changeState,
  isSent,
  isUnloading,
  isUnsent,
  isWaiting,
  keptPermitOf,
  type OnGranted,
  type PermitRequest,
  processOf,
  WAITING,
} from './permit-request.ts';
import type { ProtocolOptions } from './protocol.ts';
import { QueueRecords, type QueueRecordsOptions } from './queue-records.ts';
import { RateRecords } from './rate-records.ts';
import { type HeldPermit, heldPermitOf, type RemotePermit, RemotePermits } from './remote-permits.ts';
import type { RoutesOptions } from './routes.ts';
import { isSameRoute, Routes } from './routes.ts';
import {
  claimsNoteOf,
  type StoredRequest,
  type StoredWaiter,
  StoredWaiters,
  termsOf,
} from './stored-waiters.ts';

/** A `limitName` can come from data, so a shard names only this many replaced limits. */
const REPLACED_NAMES_MAX = 20;

/** An actor that has claims. Unlike its `ManagedActor`, this entry stays in memory when it is evicted. */
interface Claimant {
  requests: readonly PermitRequest[];
  /** The due time of the actor's next timer. */
  readonly timerMs: number | undefined;
  /** Set if the requests are from a `StoredWaiter`, until the actor has been loaded. */
  readonly isStored?: boolean | undefined;
  /** For a job that has never been loaded, the declarations of the code that has queued it. */
  queuedUnder?: RankedQueues | undefined;
  cancelAlarm?: Cancel;
}

/** What a new request takes over from a claim, from the journal or from its predecessor. */
type Requested = StoredRequest & Pick<PermitRequest, 'mayBeJob' | 'unfit'>;

/** How the limiter reaches the actors that are not loaded. */
export interface EvictedActors {
  /** Loads an actor if it is evicted, and returns it unless it has to wait for its records or for room. */
  load(key: ActorKey): ManagedActor | undefined;
  /** Unloads an actor and loads it again, if it is loaded and has no mail. */
  reload(key: ActorKey): void;
  /** Loads an actor when there is room. */
  wake(key: ActorKey, loadGroup?: string): void;
  /** Returns whether an actor is evicted or loading, and so has yet to report its claims. */
  isUnloaded(key: ActorKey): boolean;
}

interface LimiterOptions
  extends Omit<ProtocolOptions, 'persist' | 'warnings'>,
    QueueRecordsOptions,
    RoutesOptions {
  readonly rankOf: RankOf;
}

/**
 * Enforces limits, whether they are declared as queues or inline. Each key of a limit has one semaphore for the whole
 * system, and an attempt runs only while it holds a permit of that semaphore.
 *
 * A claim is an executor's report that an attempt needs a permit. This class turns each claim into a request, which
 * {@link FifoClient} sends to the shard that coordinates the semaphore, and passes the permit to the executor.
 * {@link Loans} and {@link RemotePermits} handle the attempts that run outside the shard's executors.
 */
export class Limiter {
  readonly queues: QueueRecords;
  readonly census: Census;
  readonly #options: LimiterOptions;
  readonly #fifo: FifoClient;
  readonly #rates: RateRecords;
  readonly #routes: Routes;
  readonly #stored: StoredWaiters;
  readonly #remote: RemotePermits;
  readonly #loans: Loans;
  readonly #writes: JournalWrite[] = [];
  readonly #claimants = new Map<string, Claimant>();
  readonly #warnings: TopicWarnings;
  readonly #replacedNames = new Set<string>();
  #routeChanges = 0;
  #needsStoredWaiters = false;
  /** The declarations against which the waiters have been checked. */
  #checked: RankedQueues | undefined;

  constructor(options: LimiterOptions) {
    this.#options = options;
    const persist = (write: JournalWrite): void => {
      this.#writes.push(write);
      options.transaction.require();
    };
    this.#warnings =
      options.lending?.peers.warnings ?? new TopicWarnings((warning) => options.transaction.warn(warning));
    const shared = { ...options, persist, warnings: this.#warnings };
    this.#routes = new Routes(options);
    this.queues = new QueueRecords(shared, this.#routes);
    this.#rates = new RateRecords(shared, this.queues);
    this.#fifo = new FifoClient(shared, this.#rates, this.queues, this.#routes);
    this.census = new Census({
      ...options,
      queues: this.queues,
      requests: () => this.#requests(),
      routes: this.#routes,
      permitsOf: (queue, process) => this.#fifo.permitsOf(queue, process),
    });
    this.#stored = new StoredWaiters(shared);
    this.#remote = new RemotePermits(this.#fifo, (request) => this.#release(request));
    this.#loans = new Loans(this.#remote, this.census);
    if (options.origin !== 0) this.#fifo.noteUnlisted([]);
    if (options.lending !== undefined)
      options.lending.onChange = () => this.#fifo.isInUse && options.clock.requestTurn();
  }

  receive(node: string, message: FifoNotes): void {
    this.#fifo.receive(node, message);
  }

  /** Notes the queues that an executor of this shard has described. */
  declare(queues: QueueList): void {
    this.#needsStoredWaiters ||= queues.length > 0;
    this.queues.noteOwn(queues);
    this.#fifo.announceQueues();
  }

  /** Returns whether the {@link census} is complete. If not, a turn follows in which to ask again. */
  isCounted(): boolean {
    const { hasAllWaiters } = this.#fifo;
    this.#needsStoredWaiters = true;
    return this.queues.isReady() && hasAllWaiters;
  }

  collect(writes: Writes): void {
    for (const write of this.#writes.splice(0)) writes?.push(write);
    this.#rates.collect(writes);
  }

  /** Returns whether an actor is waiting for a permit or holds one. */
  hasClaims(key: ActorKey): boolean {
    return this.#claimants.has(uniqueName(key));
  }

  /** Notes that the last {@link update} of an actor was for a job that waits without being loaded. */
  noteQueuedJob({ name }: ManagedActor): void {
    this.#claimants.get(name)!.queuedUnder = this.queues.own;
  }

  /** Returns whether loading a job would change nothing: the current code has queued it, and it has no permit yet. */
  isQueuedJob({ name }: ManagedActor): boolean {
    const claimant = this.#claimants.get(name);
    if (claimant?.queuedUnder === undefined) return false;
    return claimant.queuedUnder === this.queues.own && claimant.requests.every(isWaiting);
  }

  /**
   * Sends the permit for which an actor is being loaded right behind that load, which saves a round trip. Mail goes first,
   * because it may cancel the attempt. Only the load shows whether an inline limit still applies, and a rate would count an unused permit.
   */
  sendWithLoad(actor: ManagedActor, idleUntil: number): void {
    if (actor.mailbox.length > 0 || actor.mailbox.parked !== undefined) return;
    this.#followRoutes();
    for (const request of this.#claimants.get(actor.name)?.requests ?? []) {
      const { queue } = request.limits;
      if (queue !== undefined && !request.state.permit?.hasRate)
        this.#send(actor, request, { queue, idleUntil });
    }
  }

  /** The number of actors that are waiting for a permit or hold one. */
  get claimantCount(): number {
    return this.#claimants.size;
  }

  /** Returns the ids of an actor's attempts that are waiting for a permit, and of those that have had one. */
  attemptsOf(key: ActorKey): Pick<PackedDescription, 'waiting' | 'running'> {
    const name = uniqueName(key);
    const requests = [...(this.#claimants.get(name)?.requests ?? []), ...this.#remote.requestsOf(name)];
    if (requests.length === 0) return {};
    return {
      waiting: requests.filter(isWaiting).map(({ attemptId }) => attemptId),
      running: requests
        .filter((request) => !isWaiting(request))
        .map((request) => [request.attemptId, request.state.permit?.grantedMs, processOf(request)]),
    };
  }

  /** Returns the ids of an actor's attempts that are known never to have started. */
  unstartedAttemptsOf(key: ActorKey): string[] | undefined {
    const requests = this.#claimants.get(uniqueName(key))?.requests;
    return requests
      ?.filter((request) => isUnsent(request) && !request.mayHaveRun)
      .map(({ attemptId }) => attemptId);
  }

  /** Starts the scan for stored waiters, unless it has run. */
  requireStoredWaiters(): void {
    this.#needsStoredWaiters = true;
  }

  /** Returns whether the scan for stored waiters is still going to reach an overdue actor. If not, the caller must load it. */
  takesStoredWaiter(due: DuePosition): boolean {
    this.#needsStoredWaiters = true;
    return !this.#fifo.hasAllWaiters && !this.#stored.hasPassed(due);
  }

  isHeldBy({ name }: ManagedActor): boolean {
    return this.#remote.has(name) || this.#claimants.get(name)?.requests.every(isWaiting) === false;
  }

  permitOf({ name }: ManagedActor, attemptId: string): HeldPermit | undefined {
    const request = this.#claimants.get(name)?.requests.find((other) => other.attemptId === attemptId);
    return request && heldPermitOf(request);
  }

  /** Takes over the permit of a remote attempt, which an earlier run has started. Call it before the first {@link grant}. */
  adopt(key: ActorKey, attemptId: string, held: HeldPermit): RemotePermit {
    return this.#remote.adopt(key, attemptId, held);
  }

  /** Lends the attempt of a job that is about to be loaded, if its permit is for another process. See {@link Loans.begin}. */
  lend({ name }: ManagedActor, needsLoad: boolean): LentPermit | undefined {
    this.#followRoutes();
    // A job has no other request.
    const [request] = this.#claimants.get(name)?.requests ?? [];
    if (request === undefined) return undefined;
    const lent = this.#loans.begin(request, needsLoad);
    if (lent !== undefined) this.#claimants.delete(name);
    return lent;
  }

  /**
   * Makes a request for each new claim of an actor, and releases each request that the actor no longer claims. No message
   * cancels a request: each reported state lists all claims, so a claim disappears when its step finishes or is cancelled.
   * @returns The due time to store. An actor with claims is stored as overdue since it began to wait, and a job under the
   * bucket of its queue, so that the next run of the shard finds it and makes its requests again.
   */
  update(
    actor: ManagedActor,
    claims: readonly Claim[] | undefined,
    dueMs: number | undefined,
  ): number | undefined {
    this.#followRoutes();
    this.#stored.noteLoaded(actor.name);
    const { requests: earlier = [], isStored = false } = this.#claimants.get(actor.name) ?? {};
    const added = new Map(claims?.map((claim) => [claim.attemptId, claim]));
    const requests = this.#retain(actor, (request) => {
      const claim = added.get(request.attemptId);
      if (claim !== undefined && claim.semaphore !== request.semaphore) this.#noteReplaced(request);
      if (claim === undefined || claim.demand.queue !== request.limits.queue) return false;
      // The machine is a job now, but this run keeps `previous` code, which no borrower would accept.
      if (request.job !== undefined && !claim.isJob && !isSent(request)) return false;
      request.mayBeJob = claim.isJob === true;
      if (isStored) {
        request.label = claim.label;
        // A deploy may have changed the limits since the request was stored.
        if (termsOf([request]) !== termsOf([requestedBy(claim)])) return false;
      }
      added.delete(request.attemptId);
      return true;
    });
    const loan = this.#loans.completeLoad(actor.name);
    if (loan !== undefined && dueMs === ALWAYS_DUE) {
      // The loan may not be stored yet. If it never is, the next run must find the job in its place.
      actor.claimsNote = claimsNoteOf({ requests: [loan], timerMs: undefined });
      return this.#overdueMsOf(actor, undefined);
    }
    if (claims === undefined) {
      actor.claimsNote = undefined;
      return dueMs;
    }
    for (const claim of added.values()) {
      // If the snapshot lacks the exact place, only the stored waiter has it.
      const stored = isStored ? earlier.find(({ attemptId }) => attemptId === claim.attemptId) : undefined;
      const { sinceMs } = stored ?? claim;
      const unfit = this.#loans.unfitFor(actor.name, claim.attemptId);
      const requested = { ...requestedBy(claim), sinceMs, mayBeJob: claim.isJob === true, unfit };
      requests.push(this.#acquire(actor.key, requested, claim.mayHaveRun === true));
    }
    this.#claimants.set(actor.name, { requests, timerMs: dueMs });
    actor.claimsNote = claimsNoteOf({ requests, timerMs: dueMs });
    for (const request of requests) this.#send(actor, request);
    // A job has no other request.
    const queue = requests[0]?.mayBeJob ? requests[0].limits.queue : undefined;
    return queue !== undefined && dueMs === undefined ? bucketOf(queue) : this.#overdueMsOf(actor, dueMs);
  }

  #noteReplaced({ limits, label: { name } }: PermitRequest): void {
    if (limits.queue !== undefined || this.#replacedNames.size >= REPLACED_NAMES_MAX) return;
    this.#replacedNames.add(name);
    this.#warnings.warnOnce(`replaced limit ${name}`, () => new LimitReplacedError(name));
  }

  #overdueMsOf(actor: ManagedActor, dueMs: number | undefined): number {
    const nowMs = Math.max(ALWAYS_DUE + 1, Math.floor(this.#options.clock.timeMs()));
    const overdueMs = Math.min(dueMs ?? nowMs, actor.dueMs || nowMs, nowMs);
    // A time so early in 1970 would look like the bucket of some queue.
    return isBucket(overdueMs) ? ALWAYS_DUE + 1 : overdueMs;
  }

  noteStarted({ name }: ManagedActor, attemptId: string): void {
    const request = this.#claimants.get(name)?.requests.find((other) => other.attemptId === attemptId);
    if (request?.state.kind === 'sent') this.#fifo.noteStarted(request);
  }

  /** Releases the permit of an attempt once its result is stored. An actor with many claims reports them only now and then. */
  noteResult({ name }: ManagedActor, child: number): void {
    const { requests = [] } = this.#claimants.get(name) ?? {};
    if (requests.length < 2) return;
    const request = requests.find(
      ({ state, attemptId }) => state.kind === 'sent' && childOfAttempt(attemptId) === child,
    );
    if (request !== undefined) this.#options.transaction.afterDurable(() => this.#release(request));
  }

  /** Releases the permits that an actor cannot use in the lifecycle state that it has entered. */
  noteState(actor: ManagedActor): void {
    const { state } = actor;
    if (state === 'loading' || state === 'running' || state === 'stopping') return;
    if (state !== 'evicted') this.#stored.noteLoaded(actor.name);
    // An actor that is evicted, or has lost its executor, keeps its places.
    const kept = this.#retain(actor, (request) => {
      // The executor may have exited before it could report the start.
      if (isSent(request)) this.#fifo.noteStarted(request);
      return state === 'evicted' && request.state.kind !== 'released';
    });
    if (!kept.every((request) => isWaiting(request) || isUnloading(request)))
      this.#claimants.get(actor.name)!.requests = kept.map((request) => this.#requeue(request));
  }

  /**
   * Takes over the wake-up of an evicted actor that is waiting for a permit, because its stored due time hides
   * that of its next timer. Returns false if the actor is not waiting.
   */
  park({ key, name }: Pick<ManagedActor, 'key' | 'name'>, wake: (key: ActorKey) => void): boolean {
    const claimant = this.#claimants.get(name);
    if (claimant?.timerMs !== undefined) {
      claimant.cancelAlarm?.();
      claimant.cancelAlarm = this.#options.clock.alarm(claimant.timerMs, () => wake(key));
    }
    return claimant !== undefined;
  }

  /** Grants the free permits. A new run first queues the stored waiters of a queue, so that no later attempt overtakes them. */
  grant(actors: EvictedActors): void {
    const fifo = this.#fifo;
    this.#followRoutes();
    if (!fifo.hasAllWaiters && (fifo.isInUse || this.#needsStoredWaiters)) {
      fifo.noteUnlisted(this.#stored.scan((key, waiter) => this.#restore(key, waiter, actors), actors.wake));
      // An inquiry may be waiting for the census.
      if (fifo.hasAllWaiters) this.#options.clock.requestTurn();
    }
    const granted: OnGranted = (request, { hasRate, borrower }) => {
      const permit = { hasRate, borrower, grantedMs: this.#options.clock.timeMs() };
      changeState(request, { kind: 'granted', permit });
      const actor = actors.load(request.key);
      if (actor?.state === 'running') this.#send(actor, request);
    };
    fifo.advance(granted);
    if (fifo.hasAllWaiters) this.#checkStored(actors);
    this.#loans.reloadJobs(actors);
  }

  *#requests(): IterableIterator<PermitRequest> {
    for (const { requests } of this.#claimants.values()) yield* requests;
    yield* this.#remote.requests();
  }

  /** Loads the waiters whose inline limits may have changed, and those of removed queues, which their code may still name. */
  #checkStored(actors: EvictedActors): void {
    const { own } = this.queues;
    const { toLoad } = this.#stored;
    if (own !== this.#checked) {
      const names = new Set(own!.queues.map(([name]) => name));
      for (const { key, limits } of this.#requests())
        if (limits.queue !== undefined && !names.has(limits.queue)) toLoad.push([key, limits.queue]);
    }
    this.#checked = own;
    this.#stored.beginChecks();
    if (toLoad.length === 0) return;
    for (const [key, loadGroup] of toLoad.splice(0)) if (this.hasClaims(key)) actors.wake(key, loadGroup);
    this.#options.clock.requestTurn();
  }

  /** Replaces the unsent requests whose route has changed, as when their actors have moved or are about to. */
  #followRoutes(): void {
    const { changes } = this.#routes;
    if (this.#routeChanges === changes) return;
    this.#routeChanges = changes;
    const follow = (request: PermitRequest): PermitRequest => {
      if (!isUnsent(request)) return request;
      const route = this.#routes.routeOf(request.key, request.limits.queue, request.mayBeJob !== false);
      return isSameRoute(request, route) ? request : this.#requeue(request);
    };
    for (const claimant of this.#claimants.values()) claimant.requests = claimant.requests.map(follow);
  }

  /** Replaces a request with a waiting one. The new request is made first, so that the coordinator never sees the place empty. */
  #requeue(request: PermitRequest): PermitRequest {
    const { key, mayHaveRun } = request;
    const waiting = this.#acquire(key, request, mayHaveRun || isSent(request));
    this.#release(request, waiting);
    return waiting;
  }

  /** Queues a waiter of an earlier run at its stored places. If its requests are not stored, loads the actor instead. */
  #restore(key: ActorKey, waiter: StoredWaiter | undefined, actors: EvictedActors): void {
    const name = uniqueName(key);
    if (!actors.isUnloaded(key) || this.hasClaims(key)) return;
    if (waiter === undefined) {
      this.#stored.awaitLoad(key);
      actors.wake(key);
      return;
    }
    const unheld = waiter.requests.filter(
      ({ attemptId }) => this.#remote.latestOf(name, attemptId) === undefined,
    );
    // An actor with a remote attempt is loaded anyway.
    if (unheld.length === 0) return;
    // The earlier run may have granted a permit without storing that, so each attempt may have run, even after a clean move.
    const requests = unheld.map((request) => this.#acquire(key, request, true));
    this.#claimants.set(name, { requests, timerMs: waiter.timerMs, isStored: true });
    this.park({ key, name }, actors.wake);
    this.#stored.check(key, requests);
  }

  #acquire(key: ActorKey, requested: Requested, mayHaveRun: boolean): PermitRequest {
    const { attemptId, semaphore, limits, sinceMs, label, mayBeJob = true, unfit } = requested;
    const {
      process,
      processMax,
      job,
      isPlaceholder = false,
    } = this.#routes.routeOf(key, limits.queue, mayBeJob);
    const request: PermitRequest = {
      key,
      attemptId,
      semaphore,
      limits,
      sinceMs,
      label,
      process,
      processMax,
      job,
      unfit,
      mayBeJob,
      isPlaceholder,
      mayHaveRun,
      state: WAITING,
    };
    this.#fifo.acquire(request);
    return request;
  }

  /** Passes on the permit that the shard keeps for a request, if any. */
  #send(actor: ManagedActor, request: PermitRequest, withLoad?: { queue: string; idleUntil: number }): void {
    const { key } = actor;
    const { activation } = actor.execution;
    const permit = keptPermitOf(request);
    if (permit === undefined) return;
    if (permit.borrower !== undefined) {
      this.#loans.scheduleReload(request);
      return;
    }
    changeState(request, { kind: 'sent', permit });
    this.census.observe('queueWait', request, request.sinceMs);
    this.#options.executors.assign(key, {
      kind: 'permit',
      activation: activation!,
      sequence: NO_ENTRY,
      attemptId: request.attemptId,
      hasRate: permit.hasRate,
      rank: this.#options.rankOf(actor),
      ...withLoad,
    });
  }

  /** Releases the requests of an actor that `keeps` rejects, and returns the others. */
  #retain({ key, name }: ManagedActor, keeps: (request: PermitRequest) => boolean): PermitRequest[] {
    const claimant = this.#claimants.get(name);
    if (claimant === undefined) return [];
    claimant.cancelAlarm?.();
    const requests: PermitRequest[] = [];
    for (const request of claimant.requests) {
      if (keeps(request)) requests.push(request);
      else this.#release(request);
    }
    if (claimant.isStored && requests.length < claimant.requests.length)
      this.#stored.noteChanged(key, claimant.requests);
    if (requests.length === 0) this.#claimants.delete(name);
    else this.#claimants.set(name, { ...claimant, requests });
    return requests;
  }

  #release(request: PermitRequest, successor?: PermitRequest): void {
    const { kind, permit } = request.state;
    if (kind === 'released') return;
    if (kind === 'sent' && permit.grantedMs !== undefined)
      this.census.observe('queueRun', request, permit.grantedMs);
    this.#fifo.release(request);
    changeState(request, { kind: 'released', permit, successor });
  }
}

function requestedBy({ attemptId, semaphore, concurrencyMax, demand, sinceMs, label }: Claim): StoredRequest {
  const limits: Demand = { concurrencyMax, ...demand };
  return { attemptId, semaphore, limits, sinceMs, label };
}
