import type { Host } from '../../actors/core/host.ts';
import { isSynodError, NotReachedError, type SynodError } from '../../actors/support/errors.ts';
import { NodeDownError, NoQuorumError, TimeoutError } from '../errors.ts';

/**
 * Errors that an operator must fix on the node's machine. Until then, the node may restart, but it fails again
 * at its next write.
 */
const STORAGE_CODES: ReadonlySet<string> = new Set([
  'SYNOD_DISK_FULL',
  'SYNOD_DISK_FAILED',
  'SYNOD_PROCESS_LIMIT',
  'SYNOD_STORAGE_FAILED',
]);

/**
 * A node that has run for this long after a storage error has recovered. Calls that may also wait for an actor
 * look back no further, because the actor is the likelier cause of their timeout.
 */
export const RECOVERY_MS = 1000;

/** The voters of a cluster whose calls need a majority. */
export interface Voters {
  /** Returns whether a majority is up and connected. */
  isConnected(): boolean;
  /** Returns whether a majority is up, not counting `nodes`. */
  isUpWithout(nodes: readonly string[]): boolean;
  readonly nonVoting: readonly string[];
}

/** The part of a host that knows why nodes do not respond. */
export interface WatchedHost
  extends Pick<Host, 'nodes' | 'clock' | 'replacement' | 'whyDown' | 'lacksQuorum'> {
  /** Returns why some nodes have not responded for `ms`, if the host knows better than {@link Outages}. */
  causeOf?(nodes: readonly string[], ms: number): SynodError | undefined;
}

interface Failure {
  readonly reason: SynodError;
  /** When the node restarted, or infinity while it is still down. */
  untilMs: number;
}

/** Tracks why nodes are down, so that a call that gets no response can name the cause. */
export class Outages {
  /** Set if calls need a majority. */
  voters: Voters | undefined;
  /** Each returns why the program of an application does not respond, if a call needs that program. */
  readonly programCauses: Set<(needed: readonly string[], ms: number) => SynodError | undefined> = new Set();
  readonly #host: WatchedHost;
  readonly #isUp: (node: string) => boolean;
  readonly #failures = new Map<string, Failure>();

  constructor(host: WatchedHost, isUp: (node: string) => boolean) {
    this.#host = host;
    this.#isUp = isUp;
  }

  /** Records that a node exited unexpectedly, failed to start or became unreachable. */
  noteEnded(node: string, error: Error | undefined): void {
    if (isSynodError(error)) this.#failures.set(node, { reason: error, untilMs: Number.POSITIVE_INFINITY });
  }

  noteStarted(node: string): void {
    const failure = this.#failures.get(node);
    if (failure === undefined) return;
    if (storageErrorIn(failure.reason) === undefined) this.#failures.delete(node);
    else failure.untilMs = Math.min(failure.untilMs, this.#host.clock.now());
  }

  /** Returns the nodes that were down with a storage error at any time in the last `ms` milliseconds. */
  withStorageErrors(ms: number): string[] {
    const sinceMs = this.#host.clock.now() - ms;
    return this.#host.nodes.filter((node) => {
      const failure = this.#failures.get(node);
      return failure !== undefined && failure.untilMs >= sinceMs && storageErrorIn(failure.reason);
    });
  }

  /**
   * Adds the known cause, if any, to the error of a call that got no response. The error keeps its class and
   * its code, which tell the caller whether the call may have taken effect.
   *
   * @param ms How long ago the call was made.
   * @param needed The nodes that the call needs, besides a majority of the {@link voters}.
   */
  explain(error: SynodError, ms: number, needed: readonly string[] = []): SynodError {
    const nodes = needed.filter((node) => this.#host.nodes.includes(node));
    // The other errors already say that a node is down.
    const down = error instanceof TimeoutError ? nodes.find((node) => !this.#isUp(node)) : undefined;
    const cause =
      this.#host.replacement ??
      this.#host.causeOf?.(nodes, ms) ??
      Array.from(this.programCauses, (causeOf) => causeOf(needed, ms)).find(Boolean) ??
      this.#failureOf(nodes, ms) ??
      (down === undefined ? this.#failureOfMajority(error, ms) : new NodeDownError(down));
    return cause === undefined ? error : addCause(error, cause);
  }

  /**
   * Like {@link explain}, but the error gets the code of a storage error in this process, or of the host's
   * `replacement`. The clients of clusters are documented to report these codes.
   */
  explainInCode(error: SynodError, ms: number, needed?: readonly string[]): SynodError {
    const { cause } = this.explain(error, ms, needed);
    const { code } = this.#host.replacement ?? storageErrorIn(cause, 'SYNOD_NOT_REACHED') ?? error;
    return Object.assign(error, { code });
  }

  /** Returns why one of the nodes does not respond. Storage errors come first, because they need an operator. */
  #failureOf(nodes: readonly string[], ms: number): SynodError | undefined {
    const failed = this.withStorageErrors(ms).find((node) => nodes.includes(node));
    if (failed !== undefined) return this.#failures.get(failed)?.reason;
    for (const node of nodes.filter((node) => !this.#isUp(node))) {
      const why = this.#host.whyDown?.(node);
      if (why !== undefined) return new NotReachedError(`node ${node}`, undefined, new Error(why));
      const failure = this.#failures.get(node);
      if (failure?.untilMs === Number.POSITIVE_INFINITY) return failure.reason;
    }
    return undefined;
  }

  #failureOfMajority(error: SynodError, ms: number): SynodError | undefined {
    const { voters } = this;
    if (voters === undefined) return undefined;
    const isLost = !voters.isConnected() || this.#host.lacksQuorum === true;
    if (!isLost && voters.isUpWithout(this.withStorageErrors(ms))) return undefined;
    const failure = this.#failureOf(this.#host.nodes, ms);
    if (!isLost || error instanceof NoQuorumError) return failure;
    const lost = new NoQuorumError(undefined, ms, voters.nonVoting);
    return failure === undefined ? lost : addCause(lost, failure);
  }
}

/** Matches the end of a {@link TimeoutError}'s advice, which does not help if the cause is known. */
const WAIT_LONGER =
  /(\. Check that the machine calls `reply`)?(, or|\.) increase timeoutMs( to wait longer)?$/i;

/** Adds the reason why a call got no response to the message and the `cause` of its error. */
function addCause(error: SynodError, cause: SynodError): SynodError {
  const message = `${error.message.replace(WAIT_LONGER, '')}. Cause: ${cause.message}`;
  const stack = error.stack?.replace(error.message, () => message);
  Object.defineProperty(error, 'cause', { value: cause, writable: true, configurable: true });
  return Object.assign(error, { message, stack });
}

/** Returns the storage error among `error` and its causes. The search ends at an error with the code `last`. */
function storageErrorIn(error: unknown, last?: string): SynodError | undefined {
  if (!isSynodError(error) || error.code === last) return undefined;
  return STORAGE_CODES.has(error.code) ? error : storageErrorIn(error.cause, last);
}
