import { SynodError } from '../../../../actors/support/errors.ts';
import { type Borrower, mayBorrow } from '../../logic/retry/next-start.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import type { Route } from '../../messages/limiter-messages.ts';
import type { Obstacle } from '../../messages/queues.ts';
import type { ProcessLimits } from '../../settings.ts';
import type { Lending } from '../backend.ts';
import type { Executors } from '../executors/executors.ts';
import type { PermitRequest } from './permit-request.ts';
import type { ProtocolOptions } from './protocol.ts';

/** A process that has declined a loan gets no other for this long, so that the job can go elsewhere. */
const UNAVAILABLE_MS = 1000;

class ZeroIgnoredError extends SynodError {
  constructor(queue: string, machine: string) {
    super(
      'SYNOD_ZERO_LIMIT_IGNORED',
      `this process runs the attempts of '${machine}' in the queue '${queue}' one at a time, although its option perProcess says 0, because ` +
        'they must stay with their actor. To run them on other workers, export the work with `fromJob`, and start it with `call` (docs/actors/workers.md)',
    );
  }
}

export interface RoutesOptions extends Pick<ProtocolOptions, 'clock'> {
  readonly executors: Executors;
  readonly lending: Lending | undefined;
  readonly perProcess: ProcessLimits;
}

export type RequestRoute = Pick<PermitRequest, 'process' | 'processMax' | 'job' | 'isPlaceholder'>;

/** Knows the processes in which attempts may run, and the limits that these have chosen. */
export class Routes {
  readonly #options: RoutesOptions;
  readonly #unavailable = new Set<string>();
  #unavailableChanges = 0;

  constructor(options: RoutesOptions) {
    this.#options = options;
  }

  /** Increases whenever {@link routeOf} may have changed. */
  get changes(): number {
    const { executors, lending } = this.#options;
    return executors.routeChanges + (lending?.peers.changes ?? 0);
  }

  /** Increases whenever {@link availableBorrowersOf} may have changed. */
  get borrowerChanges(): number {
    return this.#unavailableChanges + (this.#options.lending?.peers.changes ?? 0);
  }

  /**
   * Returns where an attempt would run, and whether its request is a placeholder. An executor that prepares for a move
   * starts no attempt, so the permits should go to other processes.
   * @param mayBeJob False if a load has shown that the attempt is no job's, whatever its machine is now.
   */
  routeOf(key: ActorKey, queue: string | undefined, mayBeJob: boolean): RequestRoute {
    const { executors, lending, perProcess } = this.#options;
    const isPlaceholder = executors.isHeld(key);
    if (queue === undefined) return { process: undefined, isPlaceholder };
    const { link } = executors.partitionOf(key);
    if (link === undefined) return { process: undefined, isPlaceholder: true };
    const processMax = (link.perProcess ?? perProcess)[queue]?.concurrencyMax;
    const route = { process: link.process, processMax, isPlaceholder };
    if (lending === undefined) return route;
    const { peers } = lending;
    if (peers.ownJobs === undefined) return { ...route, isPlaceholder: true };
    const machine = machineOf(key);
    const isJob = mayBeJob && peers.ownJobs.get(machine) === queue;
    if (isJob) return { ...route, job: machine };
    if (processMax !== 0) return route;
    // If a deploy has given a job another queue, the permit only makes it move there.
    if (!(mayBeJob && peers.ownJobs.has(machine)))
      peers.warnings.warnOnce(`zero ${queue} ${machine}`, () => new ZeroIgnoredError(queue, machine));
    return { ...route, processMax: 1 };
  }

  /** Returns the processes that run actors. Without peers, it returns none unless one has chosen a limit for the queue. */
  processesOf(queue: string): Route[] {
    const { executors, lending, perProcess } = this.#options;
    if (lending !== undefined)
      return lending.peers.all.map(({ process, profile }) => ({
        process,
        processMax: profile?.perProcess[queue]?.concurrencyMax,
      }));
    const limits = new Map(
      Array.from(executors.links, (link) => [link.process, link.perProcess ?? perProcess]),
    );
    const all = Array.from(limits, ([process, own]) => ({ process, processMax: own[queue]?.concurrencyMax }));
    return all.some(({ processMax }) => processMax !== undefined) ? all : [];
  }

  availableBorrowersOf(queue: string): Borrower[] {
    return this.#borrowersOf(queue).filter(({ process }) => !this.#unavailable.has(process));
  }

  noteUnavailable(process: string): void {
    if (this.#unavailable.has(process)) return;
    this.#unavailable.add(process);
    this.#unavailableChanges += 1;
    this.#options.clock.after(UNAVAILABLE_MS, () => {
      this.#unavailable.delete(process);
      this.#unavailableChanges += 1;
    });
  }

  /** Returns a function that says why a waiting request cannot start in any process. It is valid for one turn. */
  findObstacles(): (request: PermitRequest) => Obstacle | undefined {
    const byQueue = new Map<string, Borrower[]>();
    return (request) => {
      if (request.processMax !== 0) return undefined;
      const queue = request.limits.queue!;
      const borrowers = byQueue.get(queue) ?? this.#borrowersOf(queue);
      byQueue.set(queue, borrowers);
      return borrowers.some((borrower) => mayBorrow(borrower, request)) ? undefined : 'noWorker';
    };
  }

  #borrowersOf(queue: string): Borrower[] {
    const { lending } = this.#options;
    if (lending === undefined) return [];
    return lending.peers.all.flatMap(({ process, rank, isStaying, profile }) => {
      if (!isStaying || profile === undefined) return [];
      const jobs = profile.jobs.filter(([, other]) => other === queue).map(([machine]) => machine);
      return { process, rank, jobs, processMax: profile.perProcess[queue]?.concurrencyMax };
    });
  }
}

export function isSameRoute(a: RequestRoute, b: RequestRoute): boolean {
  if (a.isPlaceholder !== b.isPlaceholder || a.job !== b.job) return false;
  return a.process === b.process && a.processMax === b.processMax;
}
