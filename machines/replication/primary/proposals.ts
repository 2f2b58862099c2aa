import type { Address } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { estimateBytes } from '../../../actors/encoding/plain-data.ts';
import { sizeMark } from '../../shared/limits.ts';
import { RetransmissionWindow } from '../../shared/retransmission-window.ts';
import type { Outcome, Request } from '../sessions/client-messages.ts';
import { encodeChunk, type NamedOperation, type OpenChunk, type SessionChunk } from '../sessions/command.ts';

/** The approximate size limit of a chunk. A larger operation is sent alone. */
const CHUNK_BYTES_MAX = 1024 * 1024;

/**
 * The approximate limit on bytes sent but not yet applied. If a replica's own limit is exceeded, it rejects
 * the chunk and everything is resent.
 */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;

interface Proposal {
  readonly operation: NamedOperation;
  readonly bytes: number;
  readonly applied: (result: unknown) => void;
}

/** A role's session with the replica on its own node. Operations are applied exactly once, in order. */
export class Proposals {
  readonly #replica: Address;
  readonly #open: OpenChunk;
  #session: number | undefined;
  readonly #window = new RetransmissionWindow<Proposal>();
  /** The oldest unanswered sequence number at the last {@link retry}. */
  #firstAtRetry = 0;
  /** The proposals that wait for the result of a barrier. */
  #held: Proposal[] | undefined;

  /** The nonce of `open` must be unique in the cluster. */
  constructor(replica: Address, open: OpenChunk) {
    this.#replica = replica;
    this.#open = open;
  }

  /** Whether the request to open the session, or any operation, is unanswered. */
  get isWaiting(): boolean {
    return this.#session === undefined || this.#window.size > 0;
  }

  add(operation: NamedOperation, applied: (result: unknown) => void): void {
    (this.#held ?? this.#window).push({ operation, bytes: estimateBytes(operation), applied });
  }

  /** Like {@link add}, but later operations are sent only once this one has been applied. */
  addBarrier(operation: NamedOperation, applied: (result: unknown) => void): void {
    const held: Proposal[] = [];
    this.add(operation, (result) => {
      if (this.#held === held) this.#held = undefined;
      for (const proposal of held) this.#window.push(proposal);
      applied(result);
    });
    this.#held = held;
  }

  /** Sends the unsent operations, up to the in-flight limit. */
  send(): Effect[] {
    const window = this.#window;
    let number = Math.max(window.nextToSend, window.first);
    if (this.#session === undefined || number === window.next) return [];
    const effects: Effect[] = [];
    let inFlightBytes = 0;
    for (let sent = window.first; sent < number; sent++) inFlightBytes += window.at(sent)!.bytes;
    while (number < window.next && inFlightBytes < IN_FLIGHT_BYTES_MAX) {
      const first = number;
      const operations: NamedOperation[] = [];
      let bytes = 0;
      do {
        operations.push(window.at(number)!.operation);
        bytes += window.at(number++)!.bytes;
      } while (number < window.next && bytes + window.at(number)!.bytes <= CHUNK_BYTES_MAX);
      inFlightBytes += bytes;
      window.nextToSend = number;
      const acknowledged = window.first - 1;
      effects.push(
        this.#request({ kind: 'operations', session: this.#session, first, acknowledged, operations }),
      );
    }
    return effects;
  }

  /** Resends all unanswered operations. If the session is not open yet, requests a session instead. */
  sendAgain(): Effect[] {
    this.#window.rewind();
    return this.#session === undefined ? [this.#request(this.#open)] : this.send();
  }

  /** Resends all unanswered operations if none was answered since the last call. */
  retry(): Effect[] {
    const isStuck = this.#window.first === this.#firstAtRetry;
    this.#firstAtRetry = this.#window.first;
    return isStuck ? this.sendAgain() : [];
  }

  /**
   * Handles an outcome from the replica. Returns the messages to send, or undefined if the cluster has
   * dropped the session.
   */
  receive(outcome: Outcome): Effect[] | undefined {
    if (outcome.kind === 'opened') {
      if (outcome.nonce === this.#open.nonce) this.#session ??= outcome.session;
      return this.send();
    }
    if (!('session' in outcome) || outcome.session !== this.#session) return [];
    if (outcome.kind === 'gap') return this.sendAgain();
    if (outcome.kind !== 'results') return undefined;
    // Results arrive in operation order, but may be duplicated.
    const { first, results } = outcome;
    if (first > this.#window.first) return [];
    results.forEach((result, index) => void this.#window.acknowledge(first + index)?.applied(result));
    return [];
  }

  /** Closes the session, so that the cluster can discard it. */
  close(): Effect[] {
    return this.#session === undefined ? [] : [this.#request({ kind: 'close', session: this.#session })];
  }

  #request(chunk: SessionChunk): Effect {
    const bytes = encodeChunk(chunk);
    const key = chunk.kind === 'open' ? chunk.nonce : chunk.session;
    return send<Request>(this.#replica, {
      type: 'request',
      chunk: bytes,
      key,
      ...sizeMark(bytes.byteLength),
    });
  }
}
