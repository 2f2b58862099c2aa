/*
 * Without certificates, both ends of a connection prove that they know the same secret, and neither sends it:
 *
 *   dialer    hello, with a nonce
 *   listener  challenge, with another nonce
 *   dialer    proof, with the IP address and port that it has reached
 *   listener  proof, and then its response to the hello
 *
 * A proof is an HMAC of all of these, and of the role of its sender. The nonces prevent a replay, and the role a
 * reflection. The address prevents a relay: another user can occupy the port of a stopped node, and could otherwise
 * pass the proofs to and from a running one, and then take over the connection. The dialer proves first, so that
 * merely connecting to a node yields nothing against which to test guesses.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { freshId } from '../platform/real-time.ts';
import { SynodError } from '../support/errors.ts';
import { type Hello, packHandshake, unpackObject } from './handshake.ts';
import { type HostAndPort, parseAddress } from './tls/credentials.ts';

const SAME_MODE = 'Set insecure (--insecure) on all nodes and clients, or on none';

/** Why two processes do not accept each other. Both sides report the same text. */
const FAULTS = {
  differs:
    'the two processes have different secrets. Without certificates, a cluster admits only the user who runs it. Run both ' +
    'as one user with one home folder, or set the environment variable SYNOD_SECRET to the same value for both',
  forwarded:
    'the connection was forwarded from an address that the node does not announce. Connect to the node directly, list the ' +
    "forwarder as the node's address in its members, or use certificates",
  insecureDialer: `the connecting process is insecure, but the node requires its owner's secret. ${SAME_MODE}`,
  insecureListener: `the node is insecure, but the connecting process requires its owner's secret. ${SAME_MODE}`,
  unproven:
    'the other process did not prove that it knows the secret. Check that no other program has taken the port of the node',
} as const;

export type SecretFault = keyof typeof FAULTS;

export function describeFault(fault: SecretFault): string {
  return FAULTS[fault];
}

/** This process and a node cannot prove to each other that they have the same secret. The connection is retried. */
export class SecretMismatchError extends SynodError {
  /** @param peer Its name and address. */
  constructor(peer: string, fault: SecretFault) {
    super(
      'SYNOD_SECRET_MISMATCH',
      `cannot connect to ${peer}: ${FAULTS[fault]} (docs/protocols/hosts.md#on-one-host)`,
    );
  }
}

interface Failed {
  readonly kind: 'failed';
  readonly fault: SecretFault;
}

/** What a side does after it has received a frame of the exchange. */
type DialerStep =
  { readonly kind: 'continue'; readonly reply: Uint8Array } | { readonly kind: 'proven' } | Failed;
type ListenerStep = { readonly kind: 'proven'; readonly reply: Uint8Array } | Failed;

const UNPROVEN: Failed = { kind: 'failed', fault: 'unproven' };

/** Everything that the proofs of one connection cover. */
interface Transcript {
  readonly hello: Uint8Array;
  readonly challenge: string;
  readonly reached: string;
}

/** The exchange of one connection, on the side that opens it. */
export class DialerProof {
  /** The first frame to send. */
  readonly hello: Uint8Array;
  readonly #secret: string;
  readonly #reached: string;
  #transcript: Transcript | undefined;

  /** @param reached The remote IP address and port of the socket. */
  constructor(secret: string, hello: Hello, reached: string) {
    this.#secret = secret;
    this.#reached = reached;
    this.hello = packHandshake({ ...hello, nonce: freshId() });
  }

  receive(frame: Uint8Array): DialerStep {
    const { synod, nonce, proof, fault } = fieldsOf(frame);
    // The sender is not authenticated, so nothing else in its refusal is used.
    if (synod === 'refusal' && isFault(fault)) return { kind: 'failed', fault };
    if (this.#transcript !== undefined) {
      const isProven =
        synod === 'proof' && isEqual(proof, proofOf(this.#secret, 'listener', this.#transcript));
      return isProven ? { kind: 'proven' } : UNPROVEN;
    }
    if (synod !== 'challenge' || typeof nonce !== 'string') return UNPROVEN;
    const reached = this.#reached;
    this.#transcript = { hello: this.hello, challenge: nonce, reached };
    const own = proofOf(this.#secret, 'dialer', this.#transcript);
    return { kind: 'continue', reply: packHandshake({ synod: 'proof', proof: own, reached }) };
  }
}

/** The addresses at which a dialer may have reached a listener. */
export interface OwnAddresses {
  /** The local IP address and port of the socket. */
  readonly local: string;
  /** The node's address in its member list, which may be that of a forwarder. */
  readonly announced: string;
}

/** The exchange of one connection, on the side that accepts it. */
export class ListenerProof {
  readonly #secret: string;
  readonly #hello: Uint8Array;
  readonly #own: OwnAddresses;
  readonly #nonce = freshId();

  constructor(secret: string, hello: Uint8Array, own: OwnAddresses) {
    this.#secret = secret;
    this.#hello = hello;
    this.#own = own;
  }

  /** The frame that responds to the hello. */
  get challenge(): Uint8Array {
    return packHandshake({ synod: 'challenge', nonce: this.#nonce });
  }

  receive(frame: Uint8Array): ListenerStep {
    const { synod, proof, reached } = fieldsOf(frame);
    if (synod !== 'proof' || typeof reached !== 'string') return UNPROVEN;
    const transcript = { hello: this.#hello, challenge: this.#nonce, reached };
    if (!isEqual(proof, proofOf(this.#secret, 'dialer', transcript)))
      return { kind: 'failed', fault: 'differs' };
    if (!isOwnAddress(reached, this.#own)) return { kind: 'failed', fault: 'forwarded' };
    const own = proofOf(this.#secret, 'listener', transcript);
    return { kind: 'proven', reply: packHandshake({ synod: 'proof', proof: own }) };
  }
}

function isOwnAddress(reached: string, { local, announced }: OwnAddresses): boolean {
  if (reached === local || reached === announced) return true;
  const { host, port }: Partial<HostAndPort> = parseAddress(announced) ?? {};
  // `localhost` has two IP addresses. If the node has that port on one of them, anybody can listen on the other.
  if (host !== 'localhost' || port === parseAddress(local)?.port) return false;
  return reached === `127.0.0.1:${port}` || reached === `[::1]:${port}`;
}

function proofOf(
  secret: string,
  role: 'dialer' | 'listener',
  { hello, challenge, reached }: Transcript,
): string {
  return createHmac('sha256', secret)
    .update(JSON.stringify(['synod', role, challenge, reached]))
    .update(hello)
    .digest('hex');
}

function isEqual(received: unknown, expected: string): boolean {
  if (typeof received !== 'string' || Buffer.byteLength(received) !== expected.length) return false;
  return timingSafeEqual(Buffer.from(received), Buffer.from(expected));
}

function isFault(value: unknown): value is SecretFault {
  return typeof value === 'string' && Object.hasOwn(FAULTS, value);
}

function fieldsOf(frame: Uint8Array): Readonly<Record<string, unknown>> {
  return (unpackObject(frame) ?? {}) as Record<string, unknown>;
}
