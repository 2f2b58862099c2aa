import { addressOf } from '../../../../actors/core/address.ts';
import { PriorityQueue } from '../../../shared/priority-queue.ts';
import { Queue } from '../../../shared/queue.ts';
import { put, readValue, TABLES } from '../../data/records.ts';
import { type PermitDemand, type PermitGrant, SHARD } from '../../messages/client-messages.ts';
import { CountingCoordinator } from './counting-coordinator.ts';
import type { OnGranted, PermitClient, PermitRequest } from './permit-request.ts';
import type { ProtocolOptions } from './protocol.ts';
import { coordinatorOf, RESEND_MS, throttle } from './protocol.ts';

/** This shard's part of one semaphore. */
interface SemaphoreShare {
  readonly name: string;
  limit: number;
  readonly waiters: PriorityQueue<PermitRequest>;
  held: number;
  /** The latest known epoch of the coordinator. */
  homeEpoch: number;
  /** The total number of permits received from the coordinator in `homeEpoch`. */
  received: number;
}

/**
 * Queues this shard's waiters, and reports only their number to the coordinator. Messages carry totals instead of
 * changes, so they may be lost, duplicated or reordered.
 */
export class CountingClient implements PermitClient {
  readonly #options: ProtocolOptions;
  readonly #semaphores = new Map<string, SemaphoreShare>();
  readonly #coordinators = new Map<string, CountingCoordinator>();
  /** The semaphores whose demand must be reported. */
  readonly #changed = new Set<SemaphoreShare>();
  readonly #inbox = new Queue<{ readonly from: string; readonly message: PermitDemand | PermitGrant }>();
  readonly #epoch: number;
  readonly #scheduleResend: () => void;
  #mustStoreEpoch: boolean;
  #lastDemand = 0;

  constructor(options: ProtocolOptions) {
    const { nodes, origin, journal, clock } = options;
    this.#options = options;
    // A single shard has no peer that could remember an earlier epoch.
    this.#mustStoreEpoch = origin === 0 && nodes.length > 1;
    const previous = this.#mustStoreEpoch ? readValue<number>(journal.get([TABLES.permitEpoch])) : origin;
    this.#epoch = (previous ?? 0) + 1;
    this.#scheduleResend = throttle(clock, RESEND_MS, () => this.#resend());
  }

  acquire(request: PermitRequest): void {
    // This protocol has no order among shards, and so no placeholders.
    if (request.isPlaceholder) return;
    const semaphore = this.#semaphoreNamed(request.semaphore);
    semaphore.limit = request.limits.concurrencyMax;
    semaphore.waiters.add(request, 0, request.sinceMs);
    this.#changed.add(semaphore);
  }

  release(request: PermitRequest): void {
    if (request.isPlaceholder) return;
    const semaphore = this.#semaphoreNamed(request.semaphore);
    if (!semaphore.waiters.delete(request)) semaphore.held -= 1;
    this.#changed.add(semaphore);
  }

  receive(from: string, message: PermitDemand | PermitGrant): void {
    this.#inbox.push({ from, message });
  }

  advance(granted: OnGranted): void {
    if (this.#inbox.length === 0 && this.#changed.size === 0) return;
    if (this.#mustStoreEpoch) this.#options.persist(put([TABLES.permitEpoch], this.#epoch));
    this.#mustStoreEpoch = false;
    do {
      while (this.#inbox.length > 0) {
        const { from, message } = this.#inbox.shift()!;
        if (message.type === 'permitGrant') this.#accept(message, granted);
        else this.#coordinatorNamed(message.pool).receive(from, message);
      }
      for (const semaphore of this.#changed) this.#report(semaphore);
      this.#changed.clear();
    } while (this.#inbox.length > 0);
    if (this.#options.nodes.length > 1) this.#scheduleResend();
  }

  #accept(grant: PermitGrant, granted: OnGranted): void {
    const { epoch, homeEpoch } = grant;
    const semaphore = this.#semaphoreNamed(grant.pool);
    if (homeEpoch < semaphore.homeEpoch) return;
    if (homeEpoch > semaphore.homeEpoch) Object.assign(semaphore, { homeEpoch, received: 0 });
    this.#changed.add(semaphore);
    if (epoch !== this.#epoch) return;
    while (semaphore.waiters.size > 0 && semaphore.received < grant.granted) {
      const request = semaphore.waiters.first!;
      semaphore.waiters.delete(request);
      semaphore.received += 1;
      semaphore.held += 1;
      granted(request, { hasRate: false });
    }
    // Permits that no waiter needs any more count as received but not held, which returns them.
    semaphore.received = Math.max(semaphore.received, grant.granted);
  }

  #report({ name, limit, waiters, held, homeEpoch, received }: SemaphoreShare): void {
    const counts = { limit, waiting: waiters.size, held, received };
    const version = { epoch: this.#epoch, homeEpoch, number: ++this.#lastDemand };
    const demand: PermitDemand = { type: 'permitDemand', pool: name, ...version, ...counts };
    this.#send(coordinatorOf(name, this.#options.nodes), demand);
  }

  #send(to: string, message: PermitDemand | PermitGrant): void {
    const { node, transaction } = this.#options;
    if (to === node) this.receive(node, message);
    else transaction.send(addressOf(to, SHARD), message);
  }

  #resend(): void {
    for (const semaphore of this.#semaphores.values())
      if (semaphore.waiters.size > 0) this.#changed.add(semaphore);
    const unsettled = [...this.#coordinators.values()].filter(({ isUnsettled }) => isUnsettled);
    for (const coordinator of unsettled) coordinator.poll();
    if (unsettled.length > 0) this.#scheduleResend();
  }

  #semaphoreNamed(name: string): SemaphoreShare {
    if (!this.#semaphores.has(name))
      this.#semaphores.set(name, {
        name,
        limit: 0,
        waiters: new PriorityQueue(),
        held: 0,
        homeEpoch: 0,
        received: 0,
      });
    return this.#semaphores.get(name)!;
  }

  #coordinatorNamed(name: string): CountingCoordinator {
    const send = (to: string, grant: PermitGrant): void => this.#send(to, grant);
    if (!this.#coordinators.has(name))
      this.#coordinators.set(name, new CountingCoordinator(name, this.#epoch, this.#options.nodes, send));
    return this.#coordinators.get(name)!;
  }
}
