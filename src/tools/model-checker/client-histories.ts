import type { Envelope } from '../../../actors/core/address.ts';
import type { Call } from '../checks/linearizability/calls.ts';
import { hasOrder } from '../checks/linearizability/linearizability.ts';
import type { Action } from '../checks/linearizability/sequential-models.ts';
import { Violation } from '../simulation/violation.ts';
import type { Frames } from './frames.ts';
import { Interned } from './interned.ts';
import type { ModelOperation, Progress, UserProtocolModel } from './protocol-model.ts';
import type { Tracked } from './user-protocol/tracked.ts';

/** A request and its response, as the numbers of frames that hold only them. */
interface Exchange {
  /** The index of the operation. */
  readonly operation: number;
  readonly request: number;
  readonly response?: number;
}

export interface ClientHistory {
  readonly number: number;
  readonly operations: readonly Progress[];
  /** The messages of each operation that has started, if they are tracked. */
  readonly exchanges: readonly Exchange[];
  /** The logical time of the history, which is the number of invocations and completions so far. */
  readonly moments: number;
  /** Whether an operation was rejected and has not been retried yet. */
  readonly isRefused: boolean;
}

/** Interns the combined histories of all clients, so that equal histories are the same object. */
export class ClientHistories {
  readonly #operations: readonly ModelOperation[];
  readonly #all = new Interned<ClientHistory>();
  readonly #frames: Frames;
  /** Memoizes the histories after a frame, by the numbers of both. */
  readonly #received = new Map<string, ClientHistory>();
  /** The histories that have passed their check. */
  readonly #valid = new Set<ClientHistory>();
  readonly #tracked: Tracked;
  readonly first: ClientHistory;

  constructor(operations: readonly ModelOperation[], frames: Frames, tracked: Tracked) {
    this.#tracked = tracked;
    this.#frames = frames;
    this.#operations = operations;
    this.first = this.#intern(
      operations.map(() => ({ kind: 'ahead' })),
      0,
      [],
    );
  }

  /** Returns the history with the given number. */
  at(number: number): ClientHistory {
    return this.#all.at(number);
  }

  operationAt(index: number): ModelOperation {
    return this.#operations[index]!;
  }

  /**
   * Returns the index of the first operation that was rejected or may start. Returns undefined if all are in flight, complete,
   * or wait for an operation of their session.
   */
  next({ operations }: ClientHistory): number | undefined {
    const next = operations.findIndex(
      ({ kind }, index) =>
        kind === 'refused' || (kind === 'ahead' && !this.#isSessionBusy(operations, index)),
    );
    return next === -1 ? undefined : next;
  }

  #isSessionBusy(operations: readonly Progress[], index: number): boolean {
    const { session } = this.#operations[index]!;
    if (session === undefined) return false;
    return operations.some(
      ({ kind }, other) => kind === 'asked' && this.#operations[other]!.session === session,
    );
  }

  ask({ operations, moments, exchanges }: ClientHistory, operation: number, request: number): ClientHistory {
    const before = operations[operation]!;
    if ('invoked' in before)
      return this.#intern(operations.with(operation, { ...before, kind: 'asked' }), moments, exchanges);
    return this.#intern(
      operations.with(operation, { kind: 'asked', invoked: moments }),
      moments + 1,
      this.#tracked.responses ? [...exchanges, { operation, request }] : exchanges,
    );
  }

  /** Returns the history after these frames have reached the clients, except for those of the operations in `heldUp`. */
  receive(history: ClientHistory, frames: readonly number[], heldUp: readonly number[] = []): ClientHistory {
    if (frames.length === 0) return history;
    const key = `${history.number} ${frames} ${heldUp}`;
    const after =
      this.#received.get(key) ??
      frames
        .flatMap((frame) => this.#frames.envelopesOf(frame))
        .reduce((before, response) => this.#receive(before, response, heldUp), history);
    this.#received.set(key, after);
    return after;
  }

  #receive(history: ClientHistory, response: Envelope, heldUp: readonly number[]): ClientHistory {
    for (const [index, operation] of this.#operations.entries()) {
      const before = history.operations[index]!;
      if (!('invoked' in before) || before.kind === 'answered' || before.kind === 'unknown') continue;
      const action = operation.outcomeOf(response);
      if (action === undefined) continue;
      if (heldUp.includes(index)) {
        if (!this.#tracked.messages) continue;
        const frame = this.#frames.numberOfMessage(response.to, response.from, response.message);
        const slow = [...new Set(before.slow).add(frame)];
        return this.#intern(
          history.operations.with(index, { ...before, slow }),
          history.moments,
          history.exchanges,
        );
      }
      const { invoked } = before;
      const exchanges = this.#withResponse(history.exchanges, index, response);
      if (action === 'again' || action === 'unknown') {
        const kind = action === 'again' ? 'refused' : action;
        return this.#intern(history.operations.with(index, { kind, invoked }), history.moments, exchanges);
      }
      if (action === 'nothing')
        return this.#intern(history.operations.with(index, { kind: 'failed' }), history.moments, exchanges);
      const after: Progress = { kind: 'answered', invoked, completed: history.moments, action };
      return this.#intern(history.operations.with(index, after), history.moments + 1, exchanges);
    }
    return history;
  }

  #withResponse(
    exchanges: readonly Exchange[],
    index: number,
    { to, from, message }: Envelope,
  ): readonly Exchange[] {
    if (!this.#tracked.responses) return exchanges;
    const response = this.#frames.numberOfMessage(to, from, message);
    return exchanges.map((exchange) => (exchange.operation === index ? { ...exchange, response } : exchange));
  }

  /** Checks a history against the model of a user's protocol, or otherwise for linearizability. */
  violationIn(history: ClientHistory, user: UserProtocolModel | undefined): Violation | undefined {
    if (this.#valid.has(history)) return undefined;
    const { operations } = history;
    const violation = user === undefined ? this.#orderViolationIn(operations) : user.violationIn(operations);
    if (violation === undefined) this.#valid.add(history);
    return violation;
  }

  #orderViolationIn(operations: readonly Progress[]): Violation | undefined {
    const keys = new Set(this.#operations.map(({ key }) => key));
    if (keys.values().every((key) => hasOrder(this.#callsOn(operations, key)))) return undefined;
    return new Violation(
      'linearizable',
      'no order of the operations explains the responses that clients received',
    );
  }

  /** Returns whether the history is still linearizable if the action `last` follows all other operations. */
  explains({ operations, moments }: ClientHistory, last: Action): boolean {
    const calls = [...this.#callsOn(operations), { action: last, invoked: moments, completed: moments + 1 }];
    return hasOrder(calls);
  }

  #intern(operations: readonly Progress[], moments: number, exchanges: readonly Exchange[]): ClientHistory {
    const create = (number: number): ClientHistory => {
      const isRefused = operations.some(({ kind }) => kind === 'refused');
      return { number, operations, exchanges, moments, isRefused };
    };
    return this.at(this.#all.numberOf(JSON.stringify([operations, exchanges]), create));
  }

  /** Returns the calls to one register that may have had an effect. */
  #callsOn(operations: readonly Progress[], key?: string): Call[] {
    return operations.flatMap((progress, index): Call[] => {
      const operation = this.#operations[index]!;
      if (!('invoked' in progress) || operation.key !== key) return [];
      const isAnswered = progress.kind === 'answered';
      const action = isAnswered ? progress.action : operation.unanswered;
      if (action === undefined || action.kind === 'success') return [];
      const completed = isAnswered ? progress.completed : Number.POSITIVE_INFINITY;
      return [{ action, invoked: progress.invoked, completed }];
    });
  }
}

/** Returns the frames of the responses that have been sent, and that waiting clients have yet to receive. */
export function slowResponsesIn({ operations }: ClientHistory): number[] {
  return operations.flatMap((progress) => (progress.kind === 'asked' ? (progress.slow ?? []) : []));
}
