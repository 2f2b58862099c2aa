import type { Address } from '../../../actors/core/address.ts';
import type { Random } from '../../../actors/core/world.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { NUMBERS_PER_INCARNATION, transactionId } from '../../shared/transaction-id.ts';
import type { Outcome } from '../client-messages.ts';
import type { LockOwner } from '../locks.ts';

/** Tracks a client's transactions that are in flight, and the outcomes that the client may request again. */
export interface Session {
  readonly id: number;
  /** The address from which the client last sent a message. */
  client: Address;
  /** The client has confirmed the outcome of every transaction with a lower number. */
  below: number;
  /** Outcomes by transaction number. The value is undefined while the transaction is in flight. */
  readonly outcomes: Map<number, Outcome | undefined>;
  /**
   * Set if another coordinator opened the session, so this coordinator may not know all of its transactions.
   */
  readonly isInherited?: true;
}

/** A transaction on the coordinator, with the keys that it locks. */
export interface RequestedTransaction extends LockOwner {
  readonly session: Session;
  readonly number: number;
  /** The transaction as the client encoded it. */
  bytes: Uint8Array;
  readonly shared: readonly string[];
  readonly exclusive: readonly string[];
  /**
   * Whether the transaction writes. Set only if another coordinator admitted it, because its keys are then
   * unknown.
   */
  readonly writes?: boolean;
}

/**
 * Draws the number after which an incarnation numbers its sessions. A journal that is restored from a copy
 * repeats an incarnation, while clients may still hold the sessions of the first one.
 */
export function drawSessionOffset(random: Random): number {
  return random.integer(0, NUMBERS_PER_INCARNATION - 1);
}

/** The sessions of one incarnation of the coordinator, in least-recently-used order. */
export class SessionTable {
  readonly #incarnation: number;
  readonly #sessionsMax: number;
  readonly #sessions = new Map<number, Session>();
  /** Distinguishes this table from those of all other incarnations, including repeated ones. */
  readonly name: number;
  #last: number;
  #hasEvicted = false;

  /** @param offset See {@link drawSessionOffset}. */
  constructor(incarnation: number, sessionsMax: number, offset = 0) {
    this.name = transactionId(incarnation, offset);
    this.#last = offset;
    this.#incarnation = incarnation;
    this.#sessionsMax = sessionsMax;
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#sessions, this.#last, this.#hasEvicted];
  }

  /** True once any session has been evicted. From then on, an unknown session may have existed earlier. */
  get hasEvicted(): boolean {
    return this.#hasEvicted;
  }

  open(client: Address): Session {
    this.#last = (this.#last + 1) % NUMBERS_PER_INCARNATION;
    const session: Session = {
      id: transactionId(this.#incarnation, this.#last),
      client,
      below: 1,
      outcomes: new Map(),
    };
    return this.#add(session);
  }

  /** Adds a session that another coordinator opened, unless it is already known, and returns it. */
  inherit(id: number, client: Address): Session {
    const known = this.#sessions.get(id);
    if (known !== undefined) return known;
    return this.#add({ id, client, below: 1, outcomes: new Map(), isInherited: true });
  }

  /**
   * Returns a session and marks it as most recently used. Returns undefined if the session belongs to another
   * incarnation or was evicted.
   */
  use(id: number, client: Address, below: number): Session | undefined {
    const session = this.#sessions.get(id);
    if (session === undefined) return undefined;
    this.#sessions.delete(id);
    this.#sessions.set(id, session);
    session.client = client;
    if (below > session.below) deleteBelow(session, below);
    return session;
  }

  #add(session: Session): Session {
    this.#makeRoom();
    this.#sessions.set(session.id, session);
    return session;
  }

  /**
   * Evicts sessions until there is room for one more. A session with an undecided transaction stays, because
   * the client of an evicted session is notified that its transactions will not commit any more.
   */
  #makeRoom(): void {
    for (const session of this.#sessions.values()) {
      if (this.#sessions.size < this.#sessionsMax) return;
      if (hasUndecided(session)) continue;
      this.#sessions.delete(session.id);
      this.#hasEvicted = true;
    }
  }
}

/** Returns whether a transaction of the session is in flight. */
export function hasUndecided({ outcomes }: Session): boolean {
  for (const outcome of outcomes.values()) if (outcome === undefined) return true;
  return false;
}

function deleteBelow(session: Session, below: number): void {
  const { outcomes } = session;
  if (below - session.below <= outcomes.size) {
    for (let number = session.below; number < below; number++) outcomes.delete(number);
  } else {
    for (const number of outcomes.keys()) if (number < below) outcomes.delete(number);
  }
  session.below = below;
}
