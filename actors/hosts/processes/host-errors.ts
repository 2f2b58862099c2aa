import { isSynodError, SynodError } from '../../support/errors.ts';
import type { NodePlace } from './launcher.ts';

/** A node on another machine cannot use its port, or cannot be reached there. */
export class HostPortError extends SynodError {
  constructor(message: string, cause?: Error) {
    super('SYNOD_HOST_PORT', message, { cause });
  }
}

/** A connection to a node that is still missing. */
export interface MissingConnection {
  /** The node that connects, or undefined for the master. */
  readonly from: string | undefined;
  readonly to: string;
  readonly reason: string;
}

/** @param tlsError The last warning of either side about a certificate, which is then the likelier cause than a firewall. */
export function unreachedError(
  { from, to, reason }: MissingConnection,
  places: ReadonlyMap<string, NodePlace>,
  tlsError: SynodError | undefined,
): SynodError {
  const { host, address } = places.get(to)!;
  const dialer = from === undefined ? 'the master' : `node ${from} on ${places.get(from)?.host}`;
  const problem = `${dialer} cannot connect to node ${to} on ${host}`;
  if (tlsError !== undefined) return withPrefix(problem, tlsError);
  return new HostPortError(
    `${problem} (${reason}). Let the master and all hosts reach ${address} through the firewall, or choose an open port by writing the host as host:port`,
  );
}

/** Adds the name of its machine to the error of a node that cannot start. */
export function startErrorAt({ host }: NodePlace, error: Error): Error {
  if (host === undefined || !isSynodError(error) || error.code === 'SYNOD_HOST_LOST') return error;
  if (error.code !== 'SYNOD_ADDRESS') return withPrefix(`on ${host}`, error);
  return new HostPortError(
    `on ${host}: ${error.message}. For another port, write the host as host:port`,
    error,
  );
}

/** Adds the name of its machine to the warning of a node, which may speak of "this process". */
export function warningAt({ host }: NodePlace, warning: Error): Error {
  return host !== undefined && isSynodError(warning) ? withPrefix(`on ${host}`, warning) : warning;
}

function withPrefix(prefix: string, cause: SynodError): SynodError {
  return new SynodError(cause.code as `SYNOD_${string}`, `${prefix}: ${cause.message}`, { cause });
}
