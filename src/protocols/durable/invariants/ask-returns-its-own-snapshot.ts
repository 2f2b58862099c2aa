import { describeCall } from '../recorder/evidence.ts';
import { isThrowing, noteOf } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/** `ask` resolves with the snapshot right after its own event, and rejects if that event made the machine throw. */
export const askReturnsItsOwnSnapshot: ActorInvariant = {
  name: 'ask returns its own snapshot',
  *violations(evidence) {
    for (const call of evidence.history.calls) {
      const { id, kind, event, snapshot, error } = call;
      if (kind !== 'ask' || event === undefined) continue;
      if (snapshot !== undefined && isThrowing(event))
        yield `${describeCall(call)} resolved, although its event throws`;
      // As in XState, an event that an actor sends to itself is processed before the call that caused it returns.
      const own = call.recipient === call.actor ? [id, noteOf(id)] : [id];
      const tail = snapshot?.context.log.slice(-own.length);
      if (tail !== undefined && tail.join() !== own.join())
        yield `${describeCall(call)} resolved with a snapshot whose log ends with [${tail}]`;
      if (evidence.hasThrown(id) && error?.code !== 'SYNOD_ACTOR_FAILED' && error?.code !== 'SYNOD_TIMEOUT')
        yield `${describeCall(call)} made the machine throw, but was rejected with ${error?.code}`;
    }
  },
};
