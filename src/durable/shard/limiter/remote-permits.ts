import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { Decline } from '../../messages/attempts/remote-attempts.ts';
import { labelOfSemaphore } from '../../messages/migrations/semaphore-names.ts';
import type { FifoClient } from './fifo-client.ts';
import { changeState, isSent, type Permit, type PermitRequest, processOf } from './permit-request.ts';

/** The permit of a remote attempt, as it is stored. */
export type HeldPermit = Pick<PermitRequest, 'semaphore' | 'limits' | 'sinceMs' | 'label' | 'process'> &
  Pick<Permit, 'grantedMs'>;

/** Controls the permit of a remote attempt. */
export interface RemotePermit {
  /** Records that the code has started, or may have. */
  noteStarted(): void;
  /** Records that the code will never start. */
  noteDeclined(reason: Decline): void;
  release(): void;
}

type Coordinators = Pick<FifoClient, 'acquire' | 'noteStarted'>;

/**
 * Holds the permits of remote attempts. An attempt is remote if it runs outside the shard's executors: it has kept running
 * in the old process after the shard has moved, or the shard has lent it to another process (see `Loans`).
 *
 * Such a permit is held until {@link RemotePermit.release}, whatever its actor claims. Only these permits are stored, each
 * with the record of its attempt, so no permit can leak in a crash.
 */
export class RemotePermits {
  readonly #fifo: Coordinators;
  readonly #release: (request: PermitRequest) => void;
  /** The requests by the unique name of their actor, oldest first. No set is empty. */
  readonly #byActor = new Map<string, Set<PermitRequest>>();

  /** @param release Returns the permit of a request to its coordinator. */
  constructor(fifo: Coordinators, release: (request: PermitRequest) => void) {
    this.#fifo = fifo;
    this.#release = release;
  }

  /** Takes over the stored permit of an attempt that an earlier run of the shard has started. */
  adopt(key: ActorKey, attemptId: string, { grantedMs, ...held }: HeldPermit): RemotePermit {
    const request: PermitRequest = {
      ...held,
      key,
      attemptId,
      label: held.label ?? labelOfSemaphore(held.semaphore),
      mayHaveRun: true,
      state: { kind: 'sent', permit: { grantedMs, hasRate: false } },
    };
    this.#fifo.acquire(request);
    return this.hold(request);
  }

  /** Holds the permit of a request that its coordinator already knows. */
  hold(request: PermitRequest): RemotePermit {
    const name = uniqueName(request.key);
    const requests = this.#byActor.get(name) ?? new Set();
    this.#byActor.set(name, requests.add(request));
    return {
      noteStarted: () => this.#fifo.noteStarted(request),
      noteDeclined: (reason) => {
        const { state } = request;
        if (state.kind === 'sent' || state.kind === 'declined')
          changeState(request, { kind: 'declined', permit: state.permit, reason });
      },
      release: () => {
        if (isSent(request)) this.#fifo.noteStarted(request);
        this.#release(request);
        requests.delete(request);
        if (requests.size === 0) this.#byActor.delete(name);
      },
    };
  }

  /** Returns whether an actor has a remote attempt that holds a permit. */
  has(name: string): boolean {
    return this.#byActor.has(name);
  }

  /** Returns the requests of an actor's remote attempts, oldest first. */
  requestsOf(name: string): PermitRequest[] {
    return [...(this.#byActor.get(name) ?? [])];
  }

  /** Returns the latest request of a remote attempt. An attempt that is lent repeatedly can have several. */
  latestOf(name: string, attemptId: string): PermitRequest | undefined {
    return this.requestsOf(name).findLast((request) => request.attemptId === attemptId);
  }

  *requests(): IterableIterator<PermitRequest> {
    for (const requests of this.#byActor.values()) yield* requests;
  }
}

export function heldPermitOf(request: PermitRequest): HeldPermit {
  const { semaphore, limits, sinceMs, label, state } = request;
  return {
    semaphore,
    limits,
    sinceMs,
    label,
    process: processOf(request),
    grantedMs: state.permit?.grantedMs,
  };
}
