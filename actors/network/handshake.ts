import { isClients } from '../core/host.ts';
import { pack, unpack } from '../encoding/codec.ts';
import type { Addresses } from './identity/member-record.ts';
import { isNonEmptyString, isStanding, isStringRecord, type Standing } from './identity/standing.ts';
import { UNSTATED_VERSION, WIRE_VERSION } from './wire.ts';

/** The maximum size of a handshake frame, which bounds the memory that an unidentified peer can consume. */
export const HANDSHAKE_BYTES_MAX = 64 * 1024;
/** A connection is closed if it takes longer to open, or if its handshake then takes longer. */
export const HANDSHAKE_MS_MAX = 5000;

/** A wildcard for {@link Hello.to} that is never a node's name. */
export const ANY_NODE = '*';

export type { Addresses };

/** The first frame that the connecting side sends. */
export interface Hello {
  readonly synod: 'hello';
  readonly cluster: string;
  /** Sent only by nodes. Clients learn the protocol from the first node that responds. */
  readonly protocol?: string;
  /** The sender: a node, or the clients of a process. */
  readonly from: string;
  /** The intended node, or {@link ANY_NODE} to accept whichever node is at the address. */
  readonly to: string;
  /** The id of the sending node. */
  readonly folder?: string;
  /** The address of the sending node. */
  readonly address?: string;
  /** Undefined for clients. */
  readonly standing?: Standing;
  /** Sent by a process that has a secret. The listener then responds with a {@link Challenge}. */
  readonly nonce?: string;
}

/** Asks the sender of a {@link Hello} for a {@link Proof}. See secret-proof.ts. */
export interface Challenge {
  readonly synod: 'challenge';
  readonly nonce: string;
}

/** Shows that the sender knows the secret. */
export interface Proof {
  readonly synod: 'proof';
  readonly proof: string;
  /** The IP address and port to which the sender has connected. Undefined for the listener. */
  readonly reached?: string;
}

/** The response to an accepted {@link Hello}. */
export interface Welcome {
  readonly synod: 'welcome';
  readonly protocol: string;
  readonly node: string;
  readonly folder: string;
  /** The addresses of the nodes that the sender knows. */
  readonly addresses: Addresses;
  /** Nodes that were removed from the cluster and must not be dialed. */
  readonly removed?: readonly string[];
  readonly standing: Standing;
}

/**
 * The response to a rejected {@link Hello}, or the last frame that a failing node sends to its clients. The
 * connection is closed after it.
 */
export interface Refusal {
  readonly synod: 'refusal';
  readonly reason: string;
  /** The code of the error that stopped the node. */
  readonly code?: string | undefined;
  /**
   * Whether one side is still starting. That is not an error, so no warning is emitted and the next attempt
   * follows soon.
   */
  readonly isTemporary?: boolean;
  /** The `SecretFault`, if the proof of the secret has failed. */
  readonly fault?: string;
  readonly standing?: Standing;
}

/** Precedes a node's frames whenever its number of flushed journal transactions has changed. */
export interface Progress {
  readonly synod: 'progress';
  readonly writes: number;
}

/**
 * The wire version that each message of the handshake states. Every release must find it in these fields, and the sender
 * of a hello in `from`, or it could not name a peer of another release.
 */
const STATED_VERSIONS = {
  hello: { versions: { min: WIRE_VERSION, max: WIRE_VERSION } },
  welcome: { version: WIRE_VERSION },
  refusal: { version: WIRE_VERSION },
  challenge: {},
  proof: {},
  progress: {},
};

type ReceivedHello = Partial<Hello> & { readonly versions?: { readonly max?: unknown } };

export function packHandshake(
  message: Hello | Challenge | Proof | Welcome | Refusal | Progress,
): Uint8Array<ArrayBuffer> {
  return pack({ ...message, ...STATED_VERSIONS[message.synod] });
}

/** Returns the sender and the wire version of a hello from another release. Returns undefined for any other frame. */
export function unpackOtherHello(
  frame: Uint8Array,
): { readonly from: string; readonly version: number } | undefined {
  const { synod, from, versions } = (unpackObject(frame) ?? {}) as ReceivedHello;
  const version = versions?.max;
  if (synod !== 'hello' || !isNonEmptyString(from) || !isOtherVersion(version)) return undefined;
  return { from: from!, version };
}

/** Returns the wire version of a response from another release. Returns undefined for any other frame. */
export function unpackOtherAnswer(frame: Uint8Array): number | undefined {
  const { synod, version = UNSTATED_VERSION } = (unpackObject(frame) ?? {}) as Record<string, unknown>;
  return (synod === 'welcome' || synod === 'refusal') && isOtherVersion(version) ? version : undefined;
}

function isOtherVersion(version: unknown): version is number {
  return Number.isSafeInteger(version) && version !== WIRE_VERSION;
}

/**
 * Returns whether a frame is a control message of the connection. Data frames are msgpack arrays,
 * recognizable by their first byte.
 */
export function isForConnection(frame: Uint8Array): boolean {
  const first = frame[0]!;
  const isArray = (first & 0xf0) === 0x90 || first === 0xdc || first === 0xdd;
  return !isArray;
}

/** Decodes a {@link Hello}. Returns undefined for any other frame. */
export function unpackHello(frame: Uint8Array): Hello | undefined {
  const hello = unpackObject(frame) as ReceivedHello | undefined;
  if (hello?.synod !== 'hello') return undefined;
  const { versions, cluster, protocol, from, to, folder, address, standing } = hello;
  if (versions?.max !== WIRE_VERSION || ![cluster, from, to].every(isNonEmptyString)) return undefined;
  const describesNode = [protocol, folder, address].every(isNonEmptyString) && standing !== undefined;
  return (isClients(from!) || describesNode) && hasValidStanding(hello) ? (hello as Hello) : undefined;
}

/** Decodes the response to a {@link Hello}. Returns undefined for any other frame. */
export function unpackAnswer(frame: Uint8Array): Welcome | Refusal | undefined {
  const answer = unpackObject(frame) as Partial<Welcome> & Partial<Refusal>;
  if (!hasValidStanding(answer)) return undefined;
  if ((answer as Refusal)?.synod === 'refusal')
    return isNonEmptyString(answer.reason) ? (answer as Refusal) : undefined;
  if (answer?.synod !== 'welcome') return undefined;
  const { protocol, node, folder, addresses, removed = [], standing } = answer;
  const isValid =
    standing !== undefined &&
    [protocol, node, folder].every(isNonEmptyString) &&
    isStringRecord(addresses) &&
    Array.isArray(removed) &&
    removed.every(isNonEmptyString);
  return isValid ? (answer as Welcome) : undefined;
}

/** Decodes a {@link Progress} message. Returns undefined for any other frame. */
export function unpackProgress(frame: Uint8Array): Progress | undefined {
  const progress = isForConnection(frame)
    ? (unpackObject(frame) as Partial<Progress> | undefined)
    : undefined;
  return progress?.synod === 'progress' && Number.isSafeInteger(progress.writes)
    ? (progress as Progress)
    : undefined;
}

function hasValidStanding(message: { readonly standing?: unknown } | undefined): boolean {
  return message?.standing === undefined || isStanding(message.standing);
}

/** Decodes a frame without validating it. Returns undefined unless it holds an object. */
export function unpackObject(frame: Uint8Array): object | undefined {
  try {
    const value = unpack(frame);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
