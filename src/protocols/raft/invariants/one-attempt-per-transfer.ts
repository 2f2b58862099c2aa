import type { RequestId } from '../../../../machines/raft/messages.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A leader attempts each requested leadership transfer only once, even if the request is duplicated, because
 * commands are blocked during the attempt.
 */
export class OneAttemptPerTransfer {
  readonly #tried = new Set<string>();

  begins(leader: string, { term, number }: RequestId): void {
    const request = `${number} of term ${term}`;
    if (this.#tried.has(request))
      throw new Violation(
        'one attempt per transfer',
        `${leader} repeated the leadership transfer for request ${request}`,
      );
    this.#tried.add(request);
  }
}
