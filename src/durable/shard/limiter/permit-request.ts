/*
 * The states of a request for a permit. It can be released in any of them.
 *
 *   waiting ──▶ granted ──────▶ sent ──▶ declined
 *                 ▲ │            ▲
 *                 │ ▼            │       only a loan is unloaded for, or declined
 *               unloading ───────┘
 */
import type { ActorKey } from '../../messages/addresses.ts';
import type { Decline } from '../../messages/attempts/remote-attempts.ts';
import type { Demand, Route } from '../../messages/limiter-messages.ts';
import type { JobLabel } from '../../messages/queues.ts';

/** What a coordinator says about a permit. */
export interface Grant {
  /** Whether a rate must learn when the attempt starts. */
  readonly hasRate: boolean;
  /** Set if the permit is for another process. */
  readonly borrower?: string | undefined;
}

export interface Permit extends Grant {
  /** When the permit has arrived. The stored permit of a remote attempt may lack it. */
  readonly grantedMs: number | undefined;
}

export type RequestState =
  | { readonly kind: 'waiting'; readonly permit?: undefined }
  /** The shard keeps the permit while the actor loads. */
  | { readonly kind: 'granted'; readonly permit: Permit }
  /** The shard unloads a job, because a loan begins only with a load. */
  | { readonly kind: 'unloading'; readonly permit: Permit }
  /** An executor has the permit, and may run the attempt. The request of an adopted attempt begins in this state. */
  | { readonly kind: 'sent'; readonly permit: Permit }
  /** The borrower is not going to run the attempt. */
  | { readonly kind: 'declined'; readonly permit: Permit; readonly reason: Decline }
  /** The request has given up its permit, or its place. A `successor` has taken over that place. */
  | {
      readonly kind: 'released';
      readonly permit: Permit | undefined;
      readonly successor: PermitRequest | undefined;
    };

export const WAITING: RequestState = { kind: 'waiting' };

const TRANSITIONS: Readonly<Record<RequestState['kind'], readonly RequestState['kind'][]>> = {
  waiting: ['granted', 'released'],
  granted: ['unloading', 'sent', 'released'],
  // A job that has mail cannot be unloaded yet.
  unloading: ['granted', 'sent', 'released'],
  sent: ['declined', 'released'],
  // A borrower may respond after its silence has counted as a refusal.
  declined: ['declined', 'released'],
  released: [],
};

/** The request of one attempt for a permit. It lasts until the permit is released. */
export interface PermitRequest extends Route {
  readonly key: ActorKey;
  /** Identifies the attempt within its actor. */
  readonly attemptId: string;
  readonly semaphore: string;
  readonly limits: Demand;
  /** The attempt's place in the queue, which survives a restart and a move. See `SavedPlace`. */
  readonly sinceMs: number;
  /** Set if the request keeps its place but gets no permit, because no executor can run its attempt now. */
  readonly isPlaceholder?: boolean;
  /** Whether an earlier activation may have run the attempt. */
  readonly mayHaveRun: boolean;
  /** Only {@link changeState} changes it. */
  readonly state: RequestState;
  /** A load corrects these two, which the journal may not have. For `mayBeJob`, see `Routes.routeOf`. */
  label: JobLabel;
  mayBeJob?: boolean | undefined;
}

export type OnGranted = (request: PermitRequest, grant: Grant) => void;

/** @throws Error if a request must not change in this way. */
export function changeState(request: { state: RequestState }, next: RequestState): void {
  const { kind } = request.state;
  if (!TRANSITIONS[kind].includes(next.kind))
    throw new Error(`a request for a permit cannot change from ${kind} to ${next.kind}`);
  request.state = next;
}

export function isWaiting({ state }: PermitRequest): boolean {
  return state.kind === 'waiting';
}

export function isUnloading({ state }: PermitRequest): boolean {
  return state.kind === 'unloading';
}

export function isSent({ state }: PermitRequest): boolean {
  return state.kind === 'sent';
}

/** Returns the permit of a request while the shard keeps it. */
export function keptPermitOf({ state }: PermitRequest): Permit | undefined {
  return state.kind === 'granted' || state.kind === 'unloading' ? state.permit : undefined;
}

/** Returns whether a request is still open, and no executor has received a permit for it. */
export function isUnsent(request: PermitRequest): boolean {
  return isWaiting(request) || keptPermitOf(request) !== undefined;
}

export function isDeclinedAs({ state }: PermitRequest, reason: Decline): boolean {
  return state.kind === 'declined' && state.reason === reason;
}

/** Returns the process in which a request's attempt runs, or would run without a loan. */
export function processOf({ state, process }: PermitRequest): string | undefined {
  return state.permit?.borrower ?? process;
}
