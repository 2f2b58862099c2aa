import type { ActorKey } from '../../messages/addresses.ts';
import type { Census } from './census.ts';
import {
  changeState,
  isDeclinedAs,
  isUnloading,
  keptPermitOf,
  type PermitRequest,
  processOf,
} from './permit-request.ts';
import { type HeldPermit, heldPermitOf, type RemotePermit, type RemotePermits } from './remote-permits.ts';

/** The permit of a job that is lent. */
export interface LentPermit extends RemotePermit, Pick<PermitRequest, 'attemptId' | 'mayHaveRun'> {
  readonly hasRate: boolean;
  readonly held: HeldPermit;
}

/**
 * Turns the permits that are granted for other processes into loans. In a loan, another process, the borrower, runs one
 * attempt of a job, while the job's actor stays in this shard.
 *
 * A loan begins only with a load of the job, so that no report of an earlier activation can contradict it. A job that is
 * already loaded when it gets such a permit is therefore loaded again. Once the loan has begun, {@link RemotePermits}
 * holds its permit.
 */
export class Loans {
  readonly #remote: RemotePermits;
  readonly #census: Pick<Census, 'observe'>;
  /** The requests of loaded jobs that have a permit for a borrower. */
  readonly #toReload = new Set<PermitRequest>();
  /** The requests of loans, until the load with which each has begun is complete. */
  readonly #loading = new WeakSet<PermitRequest>();

  constructor(remote: RemotePermits, census: Pick<Census, 'observe'>) {
    this.#remote = remote;
    this.#census = census;
  }

  /** Notes that a loaded job has a permit for a borrower, so {@link reloadJobs} must load it again. */
  scheduleReload(request: PermitRequest): void {
    this.#toReload.add(request);
  }

  /**
   * Reloads the scheduled jobs. A job that cannot be unloaded yet stays scheduled.
   * @param actors If `reload` loads the job, it calls {@link begin} before it returns.
   */
  reloadJobs(actors: { reload(key: ActorKey): void }): void {
    for (const request of this.#toReload) {
      if (request.state.kind === 'granted') {
        const { permit } = request.state;
        changeState(request, { kind: 'unloading', permit });
        actors.reload(request.key);
        if (isUnloading(request)) changeState(request, { kind: 'granted', permit });
      }
      if (request.state.kind !== 'granted') this.#toReload.delete(request);
    }
  }

  /**
   * Begins the loan of a job that is about to be loaded, if the permit of its request is for a borrower.
   * @param needsLoad Whether only a load can show that the attempt may start. The loan then begins with the reload.
   */
  begin(request: PermitRequest, needsLoad: boolean): LentPermit | undefined {
    const permit = keptPermitOf(request);
    if (permit?.borrower === undefined) return undefined;
    if (needsLoad && !isUnloading(request)) return undefined;
    this.#census.observe('queueWait', request, request.sinceMs);
    changeState(request, { kind: 'sent', permit });
    this.#loading.add(request);
    const { attemptId, mayHaveRun } = request;
    return {
      ...this.#remote.hold(request),
      held: heldPermitOf(request),
      attemptId,
      hasRate: permit.hasRate,
      mayHaveRun,
    };
  }

  /** Notes that an actor has reported its state. If that completes the load with which a loan began, returns the loan's request. */
  completeLoad(name: string): PermitRequest | undefined {
    if (!this.#remote.has(name)) return undefined;
    return this.#remote.requestsOf(name).find((request) => this.#loading.delete(request));
  }

  /** Returns the processes that should not get an attempt again, because they have declined its loan as unfit. */
  unfitFor(name: string, attemptId: string): PermitRequest['unfit'] {
    const lent = this.#remote.latestOf(name, attemptId);
    if (lent === undefined) return undefined;
    return isDeclinedAs(lent, 'unfit') ? [...(lent.unfit ?? []), processOf(lent)!] : lent.unfit;
  }
}
