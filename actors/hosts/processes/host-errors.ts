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
  /** Describes the side that connects. */
  readonly from: string;
  readonly to: string;
  readonly reason: string;
}

/** @param tlsError The last warning about a certificate, which is then the likelier cause than a firewall. */
export function unreachedError(
  { from, to, reason }: MissingConnection,
  { host, address }: NodePlace,
  tlsError: Error | undefined,
): HostPortError {
  const problem = `${from} cannot connect to node ${to} on ${host}`;
  if (tlsError !== undefined) return new HostPortError(`${problem}: ${tlsError.message}`, tlsError);
  return new HostPortError(
    `${problem} (${reason}). Let the master and all hosts reach ${address} through the firewall, or choose an open port by writing the host as host:port`,
  );
}

/** Adds the name of its machine to the error of a node that cannot start. */
export function startErrorAt({ host }: NodePlace, error: Error): Error {
  if (host === undefined || !isSynodError(error) || error.code === 'SYNOD_HOST_LOST') return error;
  const message = `on ${host}: ${error.message}`;
  if (error.code !== 'SYNOD_ADDRESS')
    return new SynodError(error.code as `SYNOD_${string}`, message, { cause: error });
  return new HostPortError(`${message}. For another port, write the host as host:port`, error);
}
