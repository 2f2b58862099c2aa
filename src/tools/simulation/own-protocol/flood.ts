import type { Envelope } from '../../../../actors/core/address.ts';
import { RECIPIENTS } from '../../../../actors/core/effects.ts';
import { Violation } from '../violation.ts';

/** No protocol on a few nodes needs this many messages at once. */
const PENDING_MAX = 20_000;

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

/** Returns the violation of a state in which these messages are on their way. */
export function floodOf(messages: readonly Pick<Envelope, 'message'>[]): Violation {
  const counts = new Map<string, number>();
  for (const { message } of messages) counts.set(message.type, (counts.get(message.type) ?? 0) + 1);
  const [type] = [...counts].reduce((most, other) => (other[1] > most[1] ? other : most));
  return new Violation(
    'messages do not multiply',
    `${messages.length.toLocaleString('en-US')} messages are on their way, mostly "${type}". ` +
      'Look for a role that responds to every copy of a message with several more',
  );
}
