import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import type { Writes } from '../../data/records.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { PermitDemand, PermitGrant } from '../../messages/client-messages.ts';
import { type Claim, NO_ENTRY } from '../../messages/executor-messages.ts';
import type { QuotaNotes } from '../../messages/quota-messages.ts';
import type { Executors } from '../executors/executors.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { CountingClient } from './counting-client.ts';
import { FifoClient } from './fifo-client.ts';
import type { PermitRequest, ProtocolOptions } from './protocol.ts';
import { RateRecords } from './rate-records.ts';

/** A lane is stored with each waiting actor, so its name must not grow with the number of the actor's claims. */
const LANE_SEMAPHORES_MAX = 4;

/** An actor that has claims. Unlike its `ManagedActor`, this entry stays in memory when it is evicted. */
interface Claimant {
  readonly requests: readonly PermitRequest[];
  /** The due time of the actor's next timer. */
  readonly timerMs: number | undefined;
  cancelAlarm?: Cancel;
}

interface LimiterOptions extends Omit<ProtocolOptions, 'persist'> {
  readonly executors: Executors;
}

/**
 * Enforces `concurrencyMax` and `rate` of `withRetry`. Each logic and key has one semaphore for the whole system,
 * and an attempt runs only while it holds one of its permits. Messages and records call a semaphore a pool or a quota.
 *
 * Executors report the attempts that need a permit as claims. This class turns each claim into a request to the
 * semaphore's coordinator, which is the shard that its name hashes to, and passes the permit to the executor. One of
 * two protocols carries the request:
 *
 * - Logic with a `key`, a `rate` or a `limitName` uses `FifoClient`. It sends each request over `FifoChannels` to
 *   `FifoCoordinator`, which serves the waiters in order. `RateRecords` stores the sliding window of each rate.
 * - Other logic uses `CountingClient`. It sends only the number of its waiters to `CountingCoordinator`, which
 *   serves the shards round-robin. Earlier releases use this protocol for such logic, and the protocols share no
 *   permits, so changing it would allow twice the limit during a rolling deploy.
 *
 * Permits are not stored, so none can leak in a crash or a failover. Instead, an actor with claims is stored as
 * overdue since it began to wait. The next run of the shard therefore loads these actors in their original
 * order, and they report their claims again. Each run has a higher epoch, which invalidates the messages of earlier
 * runs. A protocol stores its epoch on first use, so a system without limits stores nothing.
 */
export class Limiter {
  readonly #options: LimiterOptions;
  readonly #counting: CountingClient;
  readonly #fifo: FifoClient;
  readonly #rates: RateRecords;
  readonly #writes: JournalWrite[] = [];
  readonly #claimants = new Map<string, Claimant>();

  constructor(options: LimiterOptions) {
    this.#options = options;
    const persist = (write: JournalWrite): void => {
      this.#writes.push(write);
      options.transaction.require();
    };
    const shared: ProtocolOptions = { ...options, persist };
    this.#rates = new RateRecords(shared);
    this.#counting = new CountingClient(shared);
    this.#fifo = new FifoClient(shared, this.#rates);
  }

  receive(node: string, message: PermitDemand | PermitGrant | QuotaNotes): void {
    if (message.type === 'quotaNotes') this.#fifo.receive(node, message);
    else this.#counting.receive(node, message);
  }

  collect(writes: Writes): void {
    for (const write of this.#writes.splice(0)) writes?.push(write);
    this.#rates.collect(writes);
  }

  /** Returns whether an actor is waiting for a permit or holds one. */
  hasClaims(key: ActorKey): boolean {
    return this.#claimants.has(uniqueName(key));
  }

  /** The number of attempts that are waiting for a permit. */
  get waitingCount(): number {
    let count = 0;
    for (const { requests } of this.#claimants.values()) count += requests.filter(isWaiting).length;
    return count;
  }

  /** Returns the tickets of an actor's attempts that are waiting for a permit, or undefined if it has no claims. */
  waitingTicketsOf(key: ActorKey): string[] | undefined {
    const claimant = this.#claimants.get(uniqueName(key));
    return claimant?.requests.filter(isWaiting).map(({ ticket }) => ticket);
  }

  isHeldBy({ name }: ManagedActor): boolean {
    return this.#claimants.get(name)?.requests.every(isWaiting) === false;
  }

  /** Replaces an actor's claims with those that its executor reported. Returns the due time to store. */
  update(
    actor: ManagedActor,
    claims: readonly Claim[] | undefined,
    dueMs: number | undefined,
  ): number | undefined {
    actor.lane = dueMs === ALWAYS_DUE ? undefined : claims && laneOf(claims);
    if (claims === undefined) {
      this.#retain(actor, () => false);
      return dueMs;
    }
    const added = new Map(claims.map((claim) => [claim.ticket, claim]));
    const requests = this.#retain(actor, ({ ticket }) => added.delete(ticket));
    for (const claim of added.values()) requests.push(this.#acquire(actor, claim));
    this.#claimants.set(actor.name, { requests, timerMs: dueMs });
    for (const request of requests) if (request.state === 'granted') this.#send(actor, request);
    const nowMs = Math.max(ALWAYS_DUE + 1, Math.floor(this.#options.clock.timeMs()));
    return Math.min(dueMs ?? nowMs, actor.record!.dueMs || nowMs, nowMs);
  }

  noteStarted({ name }: ManagedActor, ticket: string): void {
    const request = this.#claimants.get(name)?.requests.find((other) => other.ticket === ticket);
    request?.client.noteStarted?.(request);
  }

  /** Releases the permits that an actor cannot use in the lifecycle state that it has entered. */
  noteState(actor: ManagedActor): void {
    const { state } = actor;
    if (state === 'loading' || state === 'running' || state === 'stopping') return;
    // An actor that is evicted, or has lost its executor, keeps its position in the queue.
    this.#retain(actor, (request) => {
      // The executor may have exited before it could report the start.
      if (request.state === 'sent') request.client.noteStarted?.(request);
      return state === 'evicted' && isWaiting(request);
    });
  }

  /**
   * Takes over the wake-up of an evicted actor that is waiting for a permit, because its stored due time hides
   * that of its next timer. Returns false if the actor is not waiting.
   */
  park({ key, name }: ManagedActor, wake: (key: ActorKey) => void): boolean {
    const claimant = this.#claimants.get(name);
    if (claimant?.timerMs !== undefined) {
      claimant.cancelAlarm?.();
      claimant.cancelAlarm = this.#options.clock.alarm(claimant.timerMs, () => wake(key));
    }
    return claimant !== undefined;
  }

  /**
   * Grants the free permits. `load` loads the actor with this key if it is evicted, and returns it unless its
   * records must be read first.
   */
  grant(load: (key: ActorKey) => ManagedActor | undefined): void {
    const granted = (request: PermitRequest): void => {
      request.state = 'granted';
      const actor = load(request.key);
      if (actor?.state === 'running') this.#send(actor, request);
    };
    this.#counting.advance(granted);
    this.#fifo.advance(granted);
  }

  #acquire({ key }: ManagedActor, { ticket, pool: semaphore, limit, quota }: Claim): PermitRequest {
    const client = quota === undefined ? this.#counting : this.#fifo;
    const limits = { concurrencyMax: limit, rate: quota?.rate };
    const request: PermitRequest = { key, ticket, semaphore, limits, client, state: 'waiting' };
    client.acquire(request);
    return request;
  }

  #send({ key, activation }: ManagedActor, request: PermitRequest): void {
    request.state = 'sent';
    this.#options.executors.assign(key, {
      kind: 'permit',
      activation: activation!,
      sequence: NO_ENTRY,
      ticket: request.ticket,
    });
  }

  /** Releases the requests of an actor that `keeps` rejects, and returns the others. */
  #retain({ name }: ManagedActor, keeps: (request: PermitRequest) => boolean): PermitRequest[] {
    const claimant = this.#claimants.get(name);
    if (claimant === undefined) return [];
    claimant.cancelAlarm?.();
    const requests: PermitRequest[] = [];
    for (const request of claimant.requests) {
      if (keeps(request)) requests.push(request);
      else request.client.release(request);
    }
    if (requests.length === 0) this.#claimants.delete(name);
    else this.#claimants.set(name, { requests, timerMs: claimant.timerMs });
    return requests;
  }
}

function isWaiting({ state }: PermitRequest): boolean {
  return state === 'waiting';
}

/** Names the lane of a waiting actor. A restarted shard loads from all lanes in turn, so no key starves another. */
function laneOf(claims: readonly Claim[]): string | undefined {
  const semaphores = new Set(claims.flatMap(({ pool, quota }) => (quota === undefined ? [] : pool)));
  return [...semaphores].slice(0, LANE_SEMAPHORES_MAX).join() || undefined;
}
