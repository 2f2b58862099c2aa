import { type Envelope, nodeOf } from '../../../../actors/core/address.ts';
import { RECIPIENTS } from '../../../../actors/core/effects.ts';
import { Violation } from '../violation.ts';

/** No protocol on a few nodes needs this many messages in flight. */
const PENDING_MAX = 20_000;
/** Nor do the roles of one node need this many to react to one input. */
const LOCAL_MAX = 100_000;
const INVARIANT = 'messages do not multiply';

/** Detects messages that multiply, and that would otherwise keep a run from ever ending. */
export class FloodCheck {
  /** The number of messages that roles have sent since the pending ones were last counted. */
  #sent = 0;

  /** Counts the messages of all roles, until the result is disposed. */
  watch(): Disposable {
    const listener = (): void => {
      this.#sent += 1;
    };
    RECIPIENTS.subscribe(listener);
    return { [Symbol.dispose]: () => void RECIPIENTS.unsubscribe(listener) };
  }

  /** @throws Violation if too many messages are on their way. */
  check(pending: () => readonly Envelope[]): void {
    if (this.#sent < PENDING_MAX) return;
    this.#sent = 0;
    const messages = pending();
    if (messages.length > PENDING_MAX) throw floodOf(messages);
  }
}

/**
 * Detects roles of one node that keep each other busy. Their turn would never end, so no other check would run.
 * @throws Violation
 */
export function checkLocalFlood(messages: readonly Envelope[]): void {
  if (messages.length <= LOCAL_MAX) return;
  throw new Violation(
    INVARIANT,
    `the roles of node ${nodeOf(messages[0]!.to)} have sent each other over ${LOCAL_MAX.toLocaleString('en-US')} messages in one turn, ` +
      `mostly "${commonestType(messages)}". Look for a role that responds to every such message with another`,
  );
}

/** Returns the violation of a state in which these messages are on their way. */
export function floodOf(messages: readonly Pick<Envelope, 'message'>[]): Violation {
  return new Violation(
    INVARIANT,
    `${messages.length.toLocaleString('en-US')} messages are on their way, mostly "${commonestType(messages)}". ` +
      'Look for a role that responds to every copy of a message with several more',
  );
}

function commonestType(messages: readonly Pick<Envelope, 'message'>[]): string {
  const counts = new Map<string, number>();
  for (const { message } of messages) counts.set(message.type, (counts.get(message.type) ?? 0) + 1);
  return [...counts].reduce((most, other) => (other[1] > most[1] ? other : most))[0];
}
