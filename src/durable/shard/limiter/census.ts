import type { Cancel } from '../../../../actors/core/world.ts';
import { countUpTo } from '../../../../actors/support/binary-search.ts';
import { limitOfProcess } from '../../logic/retry/next-start.ts';
import { idOf, machineOf } from '../../messages/addresses.ts';
import type { JobsInquiry } from '../../messages/inquiries.ts';
import { Totals } from '../../messages/measurements.ts';
import type { QueueWorker } from '../../messages/queues.ts';
import {
  compareJobs,
  type JobCursor,
  type ListedJob,
  type QueueReport,
  semaphoreOfQueue,
} from '../../messages/queues.ts';
import { type PermitRequest, processOf } from './permit-request.ts';
import { coordinatorOf, type ProtocolOptions } from './protocol.ts';
import type { QueueRecords } from './queue-records.ts';
import type { Routes } from './routes.ts';

/** A listing that reads no further page for this long has to sort the jobs again. */
const LISTING_MS = 10_000;
/** A `limitName` can come from data. Further ones share a label, which bounds the number of series. */
const INLINE_LABELS_MAX = 100;

interface CensusOptions extends Pick<ProtocolOptions, 'node' | 'nodes' | 'clock'> {
  readonly queues: QueueRecords;
  requests(): Iterable<PermitRequest>;
  readonly routes: Routes;
  permitsOf(queue: string, process?: string): number;
}

interface Listing {
  readonly jobs: readonly (JobCursor & { readonly request: PermitRequest })[];
  cancelExpiry?: Cancel;
}

/** Counts, lists and times the attempts of a shard's actors that wait for a permit or hold one. */
export class Census {
  readonly totals: Totals = new Totals();
  readonly #options: CensusOptions;
  readonly #inlineLabels = new Set<string>();
  /** The sorted jobs of each queue that is being listed. Sorting them for each page would take quadratic time. */
  readonly #listings = new Map<string, Listing>();

  constructor(options: CensusOptions) {
    this.#options = options;
  }

  get waitingCount(): number {
    let count = 0;
    for (const { state } of this.#options.requests()) if (state.kind === 'waiting') count += 1;
    return count;
  }

  /** Records how long an attempt has waited or run. */
  observe(
    histogram: 'queueWait' | 'queueRun',
    { label: { name }, limits }: PermitRequest,
    sinceMs: number,
  ): void {
    const labels = this.#inlineLabels;
    const isInline = limits.queue === undefined;
    if (isInline && labels.size < INLINE_LABELS_MAX) labels.add(name);
    const label = isInline && !labels.has(name) ? '(other)' : name;
    this.totals.observe(histogram, label, Math.max(0, this.#options.clock.timeMs() - sinceMs));
  }

  reports(): QueueReport[] {
    const { queues, node, nodes, requests, permitsOf } = this.#options;
    const reports = new Map<string, QueueReport>();
    for (const name of queues.names) {
      const isHere = coordinatorOf(semaphoreOfQueue(name), nodes) === node;
      const coordinated = isHere && {
        steering: queues.steeringOf(name),
        permits: permitsOf(name),
        workers: this.#workersOf(name),
      };
      reports.set(name, {
        name,
        waiting: 0,
        running: 0,
        declared: queues.declarationOf(name),
        ...coordinated,
      });
    }
    const obstacleTo = this.#options.routes.findObstacles();
    for (const request of requests()) {
      const { label, state, sinceMs, limits } = request;
      if (state.kind === 'released') continue;
      const report = reports.get(label.name) ?? { name: label.name, waiting: 0, running: 0 };
      reports.set(label.name, report);
      if (limits.queue === undefined) report.inline ??= limits;
      report[state.kind === 'waiting' ? 'waiting' : 'running'] += 1;
      if (state.kind !== 'waiting') continue;
      report.oldestMs = Math.min(report.oldestMs ?? sinceMs, sinceMs);
      const obstacle = obstacleTo(request);
      if (obstacle === undefined) continue;
      report.obstacle = obstacle;
      report.blocked = (report.blocked ?? 0) + 1;
    }
    return [...reports.values()];
  }

  jobs({ name, phase, from, countMax }: JobsInquiry): ListedJob[] {
    const title = `${phase} ${name}`;
    const earlier = this.#listings.get(title);
    earlier?.cancelExpiry?.();
    this.#listings.delete(title);
    const listing = (from && earlier) ?? this.#sort(name, phase);
    const { jobs } = listing;
    const page: ListedJob[] = [];
    for (let index = indexAfter(jobs, from); index < jobs.length && page.length < countMax; index++) {
      const { request: sorted, ...cursor } = jobs[index]!;
      const request = latestOf(sorted);
      const { label, state } = request;
      const grantedMs = state.permit?.grantedMs;
      if (!isInPhase(request, phase)) continue;
      page.push({ ...cursor, step: label.step, key: label.key, grantedMs, process: processOf(request) });
    }
    if (page.length < countMax) return page;
    listing.cancelExpiry = this.#options.clock.after(LISTING_MS, () => this.#listings.delete(title));
    this.#listings.set(title, listing);
    return page;
  }

  #workersOf(queue: string): QueueWorker[] {
    const { queues, routes, permitsOf } = this.#options;
    const rules = queues.limitsOf(queue).total!;
    return routes.processesOf(queue).map((route) => {
      const concurrencyMax = limitOfProcess(route, rules);
      return {
        process: route.process || 'local',
        ...(Number.isFinite(concurrencyMax) && { concurrencyMax }),
        running: permitsOf(queue, route.process),
      };
    });
  }

  #sort(name: string, phase: JobsInquiry['phase']): Listing {
    const jobs = [];
    for (const request of this.#options.requests()) {
      const { label, limits, sinceMs, key, attemptId } = request;
      if (label.name === name && isInPhase(request, phase))
        jobs.push({
          priority: limits.priority ?? 0,
          sinceMs,
          machine: machineOf(key),
          id: idOf(key),
          ticket: attemptId,
          request,
        });
    }
    return { jobs: jobs.sort(compareJobs) };
  }
}

function latestOf(request: PermitRequest): PermitRequest {
  const { state } = request;
  return state.kind === 'released' && state.successor !== undefined ? latestOf(state.successor) : request;
}

function isInPhase({ state }: PermitRequest, phase: JobsInquiry['phase']): boolean {
  return state.kind !== 'released' && phase !== (state.kind === 'waiting' ? 'running' : 'waiting');
}

function indexAfter(jobs: readonly JobCursor[], cursor: JobCursor | undefined): number {
  return cursor === undefined ? 0 : countUpTo(jobs, (job) => compareJobs(job, cursor) <= 0);
}
