import { put, readTable, remove, TABLES } from '../../data/records.ts';
import { limitsOf } from '../../logic/retry/limits.ts';
import type { SemaphoreLimits } from '../../logic/retry/semaphore.ts';
import { unconverted } from '../../messages/format.ts';
import type { SteerOperation } from '../../messages/operations/steer.ts';
import {
  type QueueList,
  type QueueReport,
  queueOfSemaphore,
  type RankedQueues,
  type Steering,
  withOverrides,
} from '../../messages/queues.ts';
import type { ProtocolOptions } from './protocol.ts';
import type { Routes } from './routes.ts';

const UNCHANGED: Steering = { isPaused: false, overrides: {} };

export interface QueueRecordsOptions {
  readonly rank: () => number;
  /** Makes an executor describe its code, unless one has been asked already. */
  readonly requestCode: () => void;
}

/**
 * Knows the numbers of declared queues. Declarations are not stored: each shard sends the coordinators those of its own code,
 * so the latest code decides even if a coordinator runs an earlier one. What operators change is stored by the coordinator.
 */
export class QueueRecords {
  #changes = 0;
  readonly #routes: Routes;
  readonly #options: ProtocolOptions & QueueRecordsOptions;
  /** By shard. */
  readonly #declared = new Map<string, RankedQueues>();
  readonly #steering = new Map<string, Steering>();

  constructor(options: ProtocolOptions & QueueRecordsOptions, routes: Routes) {
    this.#routes = routes;
    this.#options = options;
    for (const [semaphore, steering] of readTable(options.journal, [TABLES.queue], unconverted<Steering>()))
      this.#steering.set(queueOfSemaphore(String(semaphore)), steering);
  }

  /** Increases whenever {@link limitsOf} may have changed. */
  get changes(): number {
    return this.#changes + this.#routes.borrowerChanges;
  }

  /** The queues of this shard's code. Undefined until an executor has described them. */
  get own(): RankedQueues | undefined {
    return this.#declared.get(this.#options.node);
  }

  /** The names that any known code declares, or that an operator has changed. */
  get names(): Set<string> {
    const declared = [...this.#declared.values()].flatMap(({ queues }) => queues.map(([name]) => name));
    return new Set([...declared, ...this.#steering.keys()]);
  }

  /** Returns whether {@link own} is known. If not, a turn follows once it is. */
  isReady(): boolean {
    if (this.own === undefined) this.#options.requestCode();
    return this.own !== undefined;
  }

  noteOwn(queues: QueueList): void {
    this.noteDeclared(this.#options.node, { rank: this.#options.rank(), queues });
  }

  noteDeclared(node: string, declared: RankedQueues): void {
    this.#declared.set(node, declared);
    this.#changes += 1;
  }

  /** Returns the declaration of the latest code that has a queue. Among equals, that of this shard counts. */
  declarationOf(name: string): QueueReport['declared'] {
    let latest: QueueReport['declared'];
    for (const { rank, queues } of [this.own!, ...this.#declared.values()]) {
      if (latest !== undefined && rank <= latest.rank) continue;
      const found = queues.find(([other]) => other === name);
      if (found !== undefined) latest = { rank, limits: found[1] };
    }
    return latest;
  }

  steeringOf(name: string): Steering {
    return this.#steering.get(name) ?? UNCHANGED;
  }

  /** Returns the limits in force. A queue that is paused or unknown has no permits. */
  limitsOf(name: string): SemaphoreLimits {
    const declared = this.own && this.declarationOf(name);
    const { isPaused, overrides } = this.steeringOf(name);
    const limits = withOverrides(declared?.limits ?? {}, overrides);
    const total = {
      ...limitsOf(limits.total),
      perProcessMax: limits.perProcess?.concurrencyMax,
      isPerProcessSet: overrides.perProcess !== undefined,
      borrowers: this.#routes.availableBorrowersOf(name),
    };
    return { ...limitsOf(limits), total, isPaused: isPaused || declared === undefined };
  }

  /** Applies an operation, and stores the result with the next commit. Returns false if the queue is unknown. */
  steer({ id, action, limits = {}, isDeclared }: SteerOperation): boolean {
    const name = queueOfSemaphore(id);
    if (!isDeclared && !this.names.has(name)) return false;
    const before = this.steeringOf(name);
    const isPaused = action === 'pause' || (before.isPaused && action !== 'resume');
    const overrides = action === 'reset' ? {} : withOverrides(before.overrides, limits);
    const key = [TABLES.queue, '', id];
    this.#changes += 1;
    if (isPaused || Object.keys(overrides).length > 0) {
      this.#steering.set(name, { isPaused, overrides });
      this.#options.persist(put(key, { isPaused, overrides }));
    } else {
      this.#steering.delete(name);
      this.#options.persist(remove(key));
    }
    return true;
  }
}
