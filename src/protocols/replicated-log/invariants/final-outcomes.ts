import { isDeepStrictEqual } from 'node:util';
import type { Outcome } from '../../../../machines/replication/sessions/client-messages.ts';
import { DISCARDED } from '../../../../machines/replication/sessions/session-table.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * Every response to a client about a session stays true: the number is its own, each operation has one result, and a
 * session that has ended applies nothing more. Only the first of these survives a restore from a copy.
 */
export class FinalOutcomes {
  /** The nonce of the request that opened each session. */
  readonly #nonces = new Map<number, string>();
  /** The results, by session and number of the operation. */
  readonly #results = new Map<string, unknown>();
  /** For each session that was reported as ended, the highest slot that a replica had applied by then. */
  readonly #ends = new Map<number, number>();
  #highestSlot = 0;

  /** Called when an outcome reaches a client. */
  noteOutcome(outcome: Outcome): void {
    switch (outcome.kind) {
      case 'opened':
        this.#opened(outcome.session, outcome.nonce);
        break;
      case 'results':
        for (const [index, result] of outcome.results.entries())
          this.#answered(`operation ${outcome.first + index} of session ${outcome.session}`, result);
        break;
      case 'closed':
      case 'expired':
        if (!this.#ends.has(outcome.session)) this.#ends.set(outcome.session, this.#highestSlot);
        break;
    }
  }

  /** Called when a replica has applied a slot. */
  applied(slot: number, outcomes: readonly Outcome[]): void {
    this.#highestSlot = Math.max(this.#highestSlot, slot);
    for (const outcome of outcomes) {
      if (outcome.kind !== 'results' || slot <= (this.#ends.get(outcome.session) ?? slot)) continue;
      throw new Violation(
        'outcomes are final',
        `slot ${slot} has applied operations of session ${outcome.session}, which was reported as ended`,
      );
    }
  }

  /** Called when all disks have been restored from a copy. */
  goBack(): void {
    this.#results.clear();
    this.#ends.clear();
    this.#highestSlot = 0;
  }

  #opened(session: number, nonce: string): void {
    const first = this.#nonces.get(session) ?? nonce;
    if (first !== nonce)
      throw new Violation(
        'session ids are unique',
        `session ${session} was opened for ${first} and for ${nonce}`,
      );
    this.#nonces.set(session, nonce);
  }

  #answered(operation: string, result: unknown): void {
    if (isDeepStrictEqual(result, DISCARDED)) return;
    if (!this.#results.has(operation)) this.#results.set(operation, result);
    const first = this.#results.get(operation);
    if (isDeepStrictEqual(first, result)) return;
    throw new Violation(
      'outcomes are final',
      `${operation} had the result ${JSON.stringify(first)}, and then ${JSON.stringify(result)}`,
    );
  }
}
