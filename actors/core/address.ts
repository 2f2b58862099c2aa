import { anyText, checkOption, required } from '../support/options.ts';

/**
 * The address of an actor: `node/role`, or `node/role/key` if a role has many instances (such as one
 * commander per slot). Clients have addresses too; their node part names the client endpoint outside the
 * cluster.
 */
export type Address = `${string}/${string}`;

const REQUIRED_STRING = required(anyText);

/**
 * Builds an actor address. `node` and `role` must not contain a slash; `key` may.
 *
 * @example
 * ```ts
 * addressOf('n1', 'acceptor'); // 'n1/acceptor'
 * addressOf('n1', 'commander', '7'); // 'n1/commander/7'
 * ```
 */
export function addressOf(node: string, role: string, key?: string): Address {
  checkOption(REQUIRED_STRING, node, 'node');
  checkOption(REQUIRED_STRING, role, 'role');
  return key === undefined ? `${node}/${role}` : `${node}/${role}/${key}`;
}

/** Returns the node part of an address. */
export function nodeOf(address: Address): string {
  checkOption(REQUIRED_STRING, address, 'address');
  return address.slice(0, address.indexOf('/'));
}

/** Returns the role part of an address. */
export function roleOf(address: Address): string {
  checkOption(REQUIRED_STRING, address, 'address');
  const start = address.indexOf('/') + 1;
  const end = address.indexOf('/', start);
  return end < 0 ? address.slice(start) : address.slice(start, end);
}

/** A message between actors: plain data that msgpack can encode, discriminated by `type`. */
export interface Message {
  readonly type: string;
  /**
   * Marks a message of 1 MiB or more, which is sent in its own frame. Packing many such messages together
   * takes seconds. A node also extends its timeouts before it delivers such a message.
   */
  readonly isLarge?: true;
}

/** A message together with its sender and recipient. */
export interface Envelope {
  readonly to: Address;
  readonly from: Address;
  readonly message: Message;
  /** Set by the sending node on the first envelope of some frames. No role sees it. */
  readonly stamp?: Stamp;
}

/**
 * Lets two nodes measure their round trip: the sender's time and its flush time, then the time in the last stamp that it
 * has received from the recipient, and how long ago that arrived.
 */
export type Stamp = readonly [sentMs: number, flushMs: number, echoMs?: number, heldMs?: number];

/** A message as a role receives it: an XState event with the sender's address in `from`, which replaces any such field. */
export type Received<M extends Message> = M & { readonly from: Address };
