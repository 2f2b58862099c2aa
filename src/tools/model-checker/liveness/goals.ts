import { Violation, violationIn } from '../../simulation/violation.ts';
import type { ClientHistories } from '../client-histories.ts';
import type { Settle } from '../protocol-model.ts';
import type { WorldState } from '../world-state.ts';
import { hasFaults, isQuiet, requestsOf } from '../world-state.ts';
import { answerableRequestsOf } from './fair-run.ts';

/** What a fair run must achieve. */
export interface Goal {
  /** The name in notes. */
  readonly name: string;
  /** Returns true if the rest of the run is irrelevant, or a violation if the goal can no longer be met. */
  isReached?(state: WorldState): boolean | Violation;
  /** Returns the violation that it would be to return to this state forever, if any. */
  failureIn(state: WorldState): Violation | undefined;
}

/** Every request to a running node has a response. */
export function allAnswered(clients: ClientHistories): Goal {
  return {
    name: 'deadlockFree',
    // A response lets its session continue, and the next operation may be what another client waits for.
    isReached: (state) => requestsOf(state).length === 0 || clients.next(state.clients) !== undefined,
    failureIn(state) {
      const names = answerableRequestsOf(state).map(
        ({ operation, to }) => `${clients.operationAt(operation).name} at node ${to}`,
      );
      if (names.length === 0) return undefined;
      return new Violation(
        'deadlock',
        `without any fault, no response will ever come to ${names.join(' and ')}`,
      );
    },
  };
}

/** All nodes of a built-in protocol settle in a state that is consistent with the responses that clients received. */
export function allSettled(settle: Settle, clients: ClientHistories): Goal {
  const settledIn = ({ nodes }: WorldState) => violationIn(() => settle(nodes.map(({ view }) => view)));
  return {
    name: 'eventual quiescence',
    isReached(state) {
      if (!isQuiet(state)) return false;
      const settled = settledIn(state);
      if (settled instanceof Violation) return settled;
      if (typeof settled === 'string') return false;
      if (clients.explains(state.clients, settled)) return true;
      const found = 'value' in settled ? JSON.stringify(settled.value) : 'nothing';
      return new Violation(
        'reported outcomes are correct',
        `the settled nodes hold ${found}, which contradicts the responses that clients received`,
      );
    },
    failureIn(state) {
      const settled = settledIn(state);
      const reason = typeof settled === 'string' ? settled : 'messages never stop';
      return new Violation('eventual quiescence', `all faults have stopped, but ${reason}`);
    },
  };
}

/** Returns whether a client waits, although no fault has occurred and no further operation can start. */
export function mayDeadlock(state: WorldState, clients: ClientHistories): boolean {
  return !hasFaults(state) && clients.next(state.clients) === undefined && requestsOf(state).length > 0;
}
