import { type Address, nodeOf, roleOf } from '../../../../actors/core/address.ts';
import { RECIPIENTS } from '../../../../actors/core/effects.ts';
import { isClients } from '../../../../actors/core/host.ts';
import { isReserved } from '../../../../actors/encoding/codec.ts';
import { BadProtocolError, located, userLocationOf } from './mistakes.ts';

interface Recipient {
  readonly address: Address;
  readonly location: string | undefined;
  /** Whether a client sent the message, and therefore waits for a response. */
  readonly isRequest: boolean;
}

/** User code may pass anything, which the node rejects later. */
interface Sent {
  readonly to: unknown;
  readonly message?: { readonly type?: unknown };
}

/** The key of a spawned actor, which may legitimately have stopped. */
const KEY = /(?<=^[^/]*\/[^/]*\/).*/s;

/** Records the addresses that a protocol sends to, in order to find those at which no actor can exist. */
export class Recipients {
  readonly #nodes: readonly string[];
  readonly #roles = new Set<string>();
  readonly #started = new Set<string>();
  readonly #recipients = new Map<string, Recipient>();
  #reserved: string | undefined;

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  /** Declares the roles of a node, and the addresses of the actors that it starts with. */
  declare(roles: readonly string[], started: readonly string[]): void {
    for (const role of roles) this.#roles.add(role);
    for (const address of started) this.#started.add(address);
  }

  /** Records the recipients of all roles, until the result is disposed. */
  watch(): Disposable {
    const listener = (sent: unknown): void => this.note(sent as Sent, false);
    RECIPIENTS.subscribe(listener);
    return { [Symbol.dispose]: () => void RECIPIENTS.unsubscribe(listener) };
  }

  note({ to: address, message }: Sent, isRequest: boolean): void {
    const type = message?.type;
    if (typeof type === 'string' && isReserved(type))
      this.#reserved ??= located(
        userLocationOf(new Error()),
        `the message type "${type}" is reserved, so no other node or client accepts it. Rename it`,
      );
    if (typeof address !== 'string' || isClients(nodeOf(address as Address))) return;
    const key = `${isRequest} ${address.replace(KEY, '')}`;
    if (this.#recipients.has(key)) return;
    this.#recipients.set(key, {
      address: address as Address,
      location: userLocationOf(new Error()),
      isRequest,
    });
  }

  /** Describes what {@link check} would reject, for a run that has passed all the same. */
  get notes(): string[] {
    try {
      this.check();
      return [];
    } catch (error) {
      return [(error as BadProtocolError).message];
    }
  }

  /** @throws BadProtocolError if a message had a reserved type. */
  checkTypes(cause?: unknown): void {
    if (this.#reserved !== undefined) throw new BadProtocolError(this.#reserved, { cause });
  }

  /**
   * Checks the recorded addresses. A role may broadcast to a role that only some nodes start, so such an address
   * is only described in the result.
   * @throws BadProtocolError if no actor can ever have an address, or a message has a reserved type.
   */
  check(cause?: unknown): string | undefined {
    this.checkTypes(cause);
    let doubt: string | undefined;
    for (const { address, location, isRequest } of this.#recipients.values()) {
      if (this.#started.has(address)) continue;
      const isKnown = this.#nodes.includes(nodeOf(address)) && this.#roles.has(roleOf(address));
      if (isKnown && KEY.test(address)) continue;
      const problem = located(location, `a message is sent to "${address}", but no actor has that address`);
      if (!isKnown || isRequest)
        throw new BadProtocolError(`${problem}. The nodes start ${[...this.#started].join(', ')}`, { cause });
      doubt ??= problem;
    }
    return doubt;
  }
}
