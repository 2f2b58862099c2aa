/**
 * Certificates and a private key in PEM format. Both sides of a connection present a certificate signed by
 * the same authority.
 */
export interface Credentials {
  /** The authority that has signed the certificates of all nodes and clients. */
  readonly ca: string;
  /** This process's certificate, in PEM format. */
  readonly cert: string;
  /** The private key of `cert`, in PEM format. */
  readonly key: string;
}

/** A host name or IP address, and a port. */
export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** Parses `host:port`, with an IPv6 address in brackets. Returns undefined for any other string. */
export function parseAddress(address: string): HostAndPort | undefined {
  const [, inBrackets, plain, digits] =
    /^(?:\[([0-9a-f:.%]+)\]|([^\s:[\]/]+)):(\d{1,5})$/i.exec(address) ?? [];
  const host = inBrackets ?? plain;
  const port = Number(digits);
  return host === undefined || port > 65_535 ? undefined : { host, port };
}
