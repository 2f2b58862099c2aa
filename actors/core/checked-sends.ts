// The effects that send the messages of users' roles. The built-in protocols use the unchecked ones in effects.ts,
// because their message types exclude collections, and a check would read each message twice.

import { checkNoCollections } from '../encoding/collections.ts';
import type { Address, Message } from './address.ts';
import { type Effect, sendEffect } from './effects.ts';

/**
 * Returns an effect that sends a message. The message leaves the node only after all writes of the current
 * turn are on disk. The message is not copied, so do not change it afterwards.
 *
 * A message above 64 MiB stops the sending node, or is dropped with `SYNOD_BAD_FRAME` if it is for a client. If a message
 * has the reserved type `done`, `persisted`, `*` or `xstate.*`, the receiver drops its whole frame with the same warning.
 *
 * @throws BadOptionError if the message contains a `Set` or a `Map`.
 *
 * @example
 * ```ts
 * // The reply is sent only after the write is durable.
 * const acknowledge = ({ event }: { event: { from: Address } }) => [
 *   persist({ key: ['saved'], value: Uint8Array.of(1) }),
 *   send(event.from, { type: 'saved' }),
 * ];
 * ```
 */
export function send<M extends Message>(to: Address, message: M): Effect {
  checkNoCollections('message', message);
  return sendEffect(to, message, 'durable');
}

/**
 * Returns an effect that sends a non-urgent message. Once the turn is durable, the message joins the next
 * frame to the same node, or is sent alone after `lingerMs`. This saves the receiving node a turn. A message
 * to a local actor is delivered in the next turn, after the current turn has issued its writes and sends.
 * @throws BadOptionError if the message contains a `Set` or a `Map`.
 */
export function sendLazily<M extends Message>(to: Address, message: M): Effect {
  checkNoCollections('message', message);
  return sendEffect(to, message, 'lazy');
}

/**
 * Returns an effect that sends a message as soon as the turn's actors have run, without waiting for the disk.
 * Use it only for messages that imply nothing about durable state, and explain why at the call site. Never
 * use it for a promise, a vote, a decision or a commit index.
 * @throws BadOptionError if the message contains a `Set` or a `Map`.
 */
export function sendEarly<M extends Message>(to: Address, message: M): Effect {
  checkNoCollections('message', message);
  return sendEffect(to, message, 'early');
}
