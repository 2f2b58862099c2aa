import { channel } from 'node:diagnostics_channel';
import { types } from 'node:util';
import type { JournalWrite } from '../storage/journal.ts';
import { BadOptionError } from '../support/errors.ts';
import { describeValue } from '../support/wording.ts';
import type { Address, Message } from './address.ts';

/**
 * A side effect, described as data. A role's named actions are functions of `{ context, event }` that return
 * effects, and the node executes them in the phases of its turn. Under plain XState the same actions do
 * nothing, so a role can be loaded, visualized and stepped without a node.
 */
export type Effect =
  | {
      readonly effect: 'send';
      readonly to: Address;
      readonly message: Message;
      readonly when: Departure;
      /** Set if a previous owner of a fenced journal may send the message too. See `Journal.isFenced`. */
      readonly isUnfenced?: boolean;
    }
  | { readonly effect: 'persist'; readonly writes: readonly JournalWrite[] }
  | { readonly effect: 'awaitDurable'; readonly token: number }
  | { readonly effect: 'persistBehind'; readonly writes: readonly JournalWrite[]; readonly token: number }
  | { readonly effect: 'spawn'; readonly role: string; readonly key: string; readonly input: unknown }
  | { readonly effect: 'stop'; readonly role: string; readonly key: string }
  | { readonly effect: 'warn'; readonly error: Error };

/**
 * When a message leaves the node.
 * - `durable`: after all writes of its turn are on disk.
 * - `lazy`: after the writes are on disk, batched with the next frame to the same node.
 * - `early`: as soon as the turn's actors have run.
 */
export type Departure = 'durable' | 'lazy' | 'early';

/** The return type of a named action: one effect, several, or none. */
export type Effects = Effect | readonly Effect[] | undefined;

/** Returns an effect that sends a message once the turn is durable. */
export function send<M extends Message>(to: Address, message: M): Effect {
  return sendEffect(to, message, 'durable');
}

/** Like {@link send}, but the message waits for the next frame to its node, or for `lingerMs`. */
export function sendLazily<M extends Message>(to: Address, message: M): Effect {
  return sendEffect(to, message, 'lazy');
}

/** Sends without waiting for the disk. Explain at the call site why the message implies nothing about durable state. */
export function sendEarly<M extends Message>(to: Address, message: M): Effect {
  return sendEffect(to, message, 'early');
}

/** Publishes each message while the sender's code is on the stack, so that a simulation can locate a wrong address. */
export const RECIPIENTS = channel('synod:recipient');
/** Publishes each write likewise, because a simulated journal accepts more than one on disk. */
export const WRITES = channel('synod:write');

export function sendEffect(to: Address, message: Message, when: 'durable' | 'lazy' | 'early'): Effect {
  if (RECIPIENTS.hasSubscribers) RECIPIENTS.publish({ to, message });
  return { effect: 'send', to, message, when };
}

/**
 * Returns an effect that writes records to the node's journal, in one transaction with all other writes of
 * the turn.
 * @throws BadOptionError if a value is neither bytes nor undefined.
 */
export function persist(...writes: readonly JournalWrite[]): Effect {
  checkValues(writes);
  return { effect: 'persist', writes };
}

/**
 * Returns an effect that delivers a {@link PersistedEvent} with this token to the actor once all its writes
 * so far are on disk.
 */
export function awaitDurable(token: number): Effect {
  return { effect: 'awaitDurable', token };
}

/**
 * Returns an effect that writes records to the node's store in the background, in a separate transaction that
 * delays no messages. The actor receives a {@link PersistedEvent} with the same token once the records are on
 * disk. Store transactions reach the disk in order.
 * @throws BadOptionError if a value is neither bytes nor undefined.
 */
export function persistBehind(token: number, writes: readonly JournalWrite[]): Effect {
  checkValues(writes);
  return { effect: 'persistBehind', writes, token };
}

/** A journal would acknowledge any other value without storing it. */
function checkValues(writes: readonly JournalWrite[]): void {
  if (!Array.isArray(writes)) throw new BadOptionError('writes', writes, 'an array of { key, value }');
  for (const write of writes as readonly JournalWrite[]) {
    if (typeof write !== 'object' || write === null)
      throw new BadOptionError('write', write, '{ key, value }');
    if (WRITES.hasSubscribers) WRITES.publish(write);
    if (!('key' in write) || write.value === undefined || types.isUint8Array(write.value)) continue;
    throw new BadOptionError(
      `value of the key [${[write.key].flat().map(describeValue)}]`,
      write.value,
      'a Uint8Array (use encode(value) from synod/runtime), or undefined to delete the record',
    );
  }
}

/**
 * Returns an effect that starts a child actor at `node/role/key`. When the child reaches a final state, it is
 * removed and its parent receives a {@link DoneEvent}.
 */
export function spawn(role: string, key: string, input: unknown): Effect {
  return { effect: 'spawn', role, key, input };
}

/** Returns an effect that stops a child actor. The parent receives no {@link DoneEvent}. */
export function stop(role: string, key: string): Effect {
  return { effect: 'stop', role, key };
}

/** Returns an effect that logs a recoverable problem through the host's `warn` handler. */
export function warn(error: Error): Effect {
  return { effect: 'warn', error };
}

/** The event that a parent receives when its child reaches a final state. */
export interface DoneEvent<Output = unknown> {
  readonly type: 'done';
  readonly from: Address;
  readonly output: Output;
}

/**
 * The event that an actor receives when the records of a {@link persistBehind}, or all writes before an
 * {@link awaitDurable}, are on disk.
 */
export interface PersistedEvent {
  readonly type: 'persisted';
  readonly token: number;
}
