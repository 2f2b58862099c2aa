import type { Cancel } from '../../../../actors/core/world.ts';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import type { Writes } from '../../data/records.ts';
import type { ToShard } from '../../messages/client-messages.ts';
import type { Claim } from '../../messages/executor-messages.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import { type ActorKey, uniqueName } from '../../messages/operations.ts';
import type { Executors } from '../executors/executors.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { PermitPools, type PermitPoolsOptions } from './permit-pools.ts';
import { Quotas, type QuotasOptions } from './quotas.ts';

/** Bounds the length of a lane's name. */
const LANE_POOLS_MAX = 4;

interface Request {
  readonly claimant: Claimant;
  readonly ticket: string;
  readonly pool: string;
  readonly isQuota: boolean;
  /** `granted`: the permit is reserved while the actor loads. `sent`: the executor may run the attempt. */
  state: 'waiting' | 'granted' | 'sent';
}

/** An actor that has claims. Unlike its `ManagedActor`, this entry stays in memory when it is evicted. */
interface Claimant {
  readonly key: ActorKey;
  requests: readonly Request[];
  /** The due time of the actor's next timer. */
  timerMs: number | undefined;
  cancelAlarm: Cancel | undefined;
}

export interface LimiterOptions extends PermitPoolsOptions, QuotasOptions {
  readonly executors: Executors;
}

/**
 * Enforces the limits of `withRetry` for the actors of a shard. Logic with a key or a rate gets its permits from
 * {@link Quotas}. Other logic gets them from {@link PermitPools}, whose messages earlier releases understand too.
 *
 * Permits are not stored, so none can leak in a crash or a failover. Instead, an actor with claims is stored as
 * overdue since it began to wait. The next run of the shard therefore loads these actors in their original
 * order, and they report their claims again.
 */
export class Limiter {
  readonly pools: PermitPools<Request>;
  readonly quotas: Quotas<Request>;
  readonly #options: LimiterOptions;
  readonly #claimants = new Map<string, Claimant>();

  constructor(options: LimiterOptions) {
    this.#options = options;
    this.pools = new PermitPools(options);
    this.quotas = new Quotas(options);
  }

  receive(
    node: string,
    message: Extract<ToShard, { type: 'permitDemand' | 'permitGrant' | 'quotaNotes' }>,
  ): void {
    if (message.type === 'quotaNotes') this.quotas.receive(node, message);
    else this.pools.receive(node, message);
  }

  collect(writes: Writes): void {
    this.pools.collect(writes);
    this.quotas.collect(writes);
  }

  /** Returns whether an actor is waiting for a permit or holds one. */
  hasClaims(key: ActorKey): boolean {
    return this.#claimants.size > 0 && this.#claimants.has(uniqueName(key));
  }

  /** The number of attempts that are waiting for a permit. */
  get waitingCount(): number {
    let count = 0;
    for (const claimant of this.#claimants.values()) count += waitingIn(claimant).length;
    return count;
  }

  /** Returns the tickets of the attempts of an actor that are waiting for a permit, or undefined if it has no claims. */
  waitingTicketsOf(key: ActorKey): string[] | undefined {
    const claimant = this.#claimants.get(uniqueName(key));
    return claimant && waitingIn(claimant).map(({ ticket }) => ticket);
  }

  isHeldBy({ name }: ManagedActor): boolean {
    return this.#claimants.get(name)?.requests.some(({ state }) => state !== 'waiting') === true;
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
    this.#retain(actor, ({ ticket }) => added.delete(ticket));
    const { key, name, record } = actor;
    const claimant = this.#claimants.get(name) ?? { key, requests: [], timerMs: 0, cancelAlarm: undefined };
    this.#claimants.set(name, claimant);
    claimant.timerMs = dueMs;
    const requests = Array.from(added.values(), ({ ticket, pool, limit, quota }) => {
      const request: Request = { claimant, ticket, pool, isQuota: quota !== undefined, state: 'waiting' };
      if (quota === undefined) this.pools.request(pool, limit, request);
      else this.quotas.request(pool, { concurrencyMax: limit, rate: quota.rate }, request);
      return request;
    });
    claimant.requests = claimant.requests.concat(requests);
    for (const request of claimant.requests) if (request.state === 'granted') this.#send(actor, request);
    const nowMs = Math.max(1, Math.floor(this.#options.clock.timeMs()));
    return Math.min(dueMs ?? nowMs, record!.dueMs || nowMs, nowMs);
  }

  noteStarted({ name }: ManagedActor, ticket: string): void {
    const request = this.#claimants.get(name)?.requests.find((other) => other.ticket === ticket);
    if (request?.isQuota) this.quotas.noteStarted(request);
  }

  /** Releases the permits that an actor cannot use in the lifecycle state that it has entered. */
  noteState(actor: ManagedActor): void {
    const { state } = actor;
    if (state === 'loading' || state === 'running' || state === 'stopping') return;
    // An actor that is evicted, or has lost its executor, keeps its position in the queue.
    this.#retain(actor, (request) => {
      // The executor may have ended before it could report the start.
      if (request.isQuota && request.state === 'sent') this.quotas.noteStarted(request);
      return state === 'evicted' && request.state === 'waiting';
    });
  }

  /**
   * Takes over the wake-up of an evicted actor that is waiting for a permit, because its stored due time hides
   * that of its next timer. Returns false if the actor is not waiting.
   */
  park({ name }: ManagedActor, wake: (key: ActorKey) => void): boolean {
    const claimant = this.#claimants.get(name);
    if (claimant?.timerMs !== undefined) {
      claimant.cancelAlarm?.();
      claimant.cancelAlarm = this.#options.clock.alarm(claimant.timerMs, () => wake(claimant.key));
    }
    return claimant !== undefined;
  }

  /**
   * Hands out the free permits. `load` loads the actor with this key if it is evicted, and returns it unless its
   * records must be read first.
   */
  grant(load: (key: ActorKey) => ManagedActor | undefined): void {
    const granted = (request: Request): void => {
      request.state = 'granted';
      const actor = load(request.claimant.key);
      if (actor?.state === 'running') this.#send(actor, request);
    };
    this.pools.settle(granted);
    this.quotas.settle(granted);
  }

  #send({ key, activation }: ManagedActor, request: Request): void {
    request.state = 'sent';
    this.#options.executors.assign(key, {
      kind: 'permit',
      activation: activation!,
      sequence: NO_ENTRY,
      ticket: request.ticket,
    });
  }

  #retain({ name }: ManagedActor, keeps: (request: Request) => boolean): void {
    const claimant = this.#claimants.size === 0 ? undefined : this.#claimants.get(name);
    if (claimant === undefined) return;
    claimant.cancelAlarm?.();
    claimant.cancelAlarm = undefined;
    claimant.requests = claimant.requests.filter((request) => {
      if (keeps(request)) return true;
      if (request.isQuota) this.quotas.release(request);
      else this.pools.release(request.pool, request);
      return false;
    });
    if (claimant.requests.length === 0) this.#claimants.delete(name);
  }
}

function waitingIn({ requests }: Claimant): Request[] {
  return requests.filter(({ state }) => state === 'waiting');
}

function laneOf(claims: readonly Claim[]): string | undefined {
  const pools = new Set(claims.flatMap(({ pool, quota }) => (quota === undefined ? [] : pool)));
  return [...pools].slice(0, LANE_POOLS_MAX).join() || undefined;
}
