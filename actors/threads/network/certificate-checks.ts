import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { Credentials } from './credentials.ts';
import { CertificateError } from './tls-errors.ts';

const BEGIN = /-----BEGIN /g;
const END = /-----END [A-Z0-9 ]+-----/g;
const CERTIFICATE = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]*-----END \1-----/g;

/**
 * Checks that certificates and key are complete and belong together. `createSecureContext` alone does not: it ignores an empty or
 * truncated `ca`, and a key of another algorithm than the certificate's.
 * @param folder Where the files are, for messages.
 * @throws CertificateError.
 */
export function checkCredentials(credentials: Partial<Credentials>, folder: string | undefined): void {
  const load = <Loaded>(name: keyof Credentials, parse: (pem: string) => Loaded): Loaded | undefined => {
    const pem = credentials[name];
    try {
      return pem === undefined ? undefined : parse(pem);
    } catch (error) {
      throw unreadable(name, folder, (error as Error).message);
    }
  };
  load('ca', certificatesIn);
  const chain = load('cert', certificatesIn);
  const key = load('key', createPrivateKey);
  if (chain === undefined && key === undefined) return;
  if (chain === undefined) throw unreadable('cert', folder, 'there is a key, but no certificate');
  if (key === undefined) throw unreadable('key', folder, 'there is a certificate, but no key');
  if (!chain[0]!.checkPrivateKey(key)) throw new CertificateError('keyMismatch', ownCertificate(folder));
  // OpenSSL has rules of its own, such as a minimum key size.
  load('cert', () => createSecureContext(credentials));
}

/** Returns the error for one of the three files, or options, that cannot be loaded. */
export function unreadable(
  name: keyof Credentials,
  folder: string | undefined,
  reason: string,
): CertificateError {
  const what = { ca: 'the CA certificate', cert: 'the certificate', key: "the certificate's key" }[name];
  return new CertificateError('unreadable', `${what} ${sourceOf(name, folder)}`, reason);
}

/** Returns an error if the local certificate, or one that is sent along with it, is not valid at the given time. */
export function validityErrorOf(
  { cert }: Partial<Credentials>,
  folder: string | undefined,
  nowMs: number,
): CertificateError | undefined {
  for (const { validFrom, validTo } of cert === undefined ? [] : certificatesIn(cert)) {
    if (nowMs > Date.parse(validTo))
      return new CertificateError('expired', ownCertificate(folder), `valid until ${validTo}`);
    if (nowMs < Date.parse(validFrom))
      return new CertificateError('notYetValid', ownCertificate(folder), `valid from ${validFrom}`);
  }
  return undefined;
}

/** When certificates expire, in milliseconds since 1970. */
export interface Expiry {
  /** The earliest time in the local certificate's chain. */
  readonly cert?: number;
  /** The time of the authority that has issued that chain; if `ca` does not contain it, the latest time in `ca`. */
  readonly ca?: number;
}

/** Returns the expiry times of credentials that {@link checkCredentials} has accepted. */
export function expiryOf({ ca, cert }: Partial<Credentials>): Expiry {
  const chain = cert === undefined ? [] : certificatesIn(cert);
  const authorities = ca === undefined ? [] : certificatesIn(ca);
  // During a rotation `ca` has two authorities, and the one that is no longer used may expire.
  const issuers = authorities.filter(({ publicKey }) => chain.some((issued) => issued.verify(publicKey)));
  const timesOf = (certificates: readonly X509Certificate[]): number[] =>
    certificates.map(({ validTo }) => Date.parse(validTo));
  return {
    ...(cert !== undefined && { cert: Math.min(...timesOf(chain)) }),
    ...(ca !== undefined && { ca: Math.max(...timesOf(issuers.length > 0 ? issuers : authorities)) }),
  };
}

function certificatesIn(pem: string): X509Certificate[] {
  if (pem.match(BEGIN)?.length !== pem.match(END)?.length) throw new Error('it is truncated');
  const blocks = pem.match(CERTIFICATE);
  if (blocks === null) throw new Error('it contains no certificate in PEM format');
  return blocks.map((block) => new X509Certificate(block));
}

function ownCertificate(folder: string | undefined): string {
  return `the certificate ${sourceOf('cert', folder)}`;
}

function sourceOf(name: keyof Credentials, folder: string | undefined): string {
  return folder === undefined ? `in tls.${name}` : `${name}.pem in ${folder}`;
}
