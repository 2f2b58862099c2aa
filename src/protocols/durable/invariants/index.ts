import { aFaultStaysWithItsActor } from './a-fault-stays-with-its-actor.ts';
import { actionsRunAtLeastOnce } from './actions-run-at-least-once.ts';
import { askReturnsItsOwnSnapshot } from './ask-returns-its-own-snapshot.ts';
import { callsKeepTheirOrder } from './calls-keep-their-order.ts';
import { dataComesBack } from './data-comes-back.ts';
import { delaysEndWhenDue } from './delays-end-when-due.ts';
import { eventsAreProcessedExactlyOnce } from './events-are-processed-exactly-once.ts';
import { idempotencyKeys } from './idempotency-keys.ts';
import type { ActorInvariant } from './invariant.ts';
import { snapshotsMatchXState } from './snapshots-match-xstate.ts';
import { subscribersSeeEverySnapshot } from './subscribers-see-every-snapshot.ts';

/**
 * The guarantees of actor systems. A single bug often violates several of them; only the first violation is
 * reported.
 */
export const ACTOR_INVARIANTS: readonly ActorInvariant[] = [
  askReturnsItsOwnSnapshot,
  eventsAreProcessedExactlyOnce,
  callsKeepTheirOrder,
  actionsRunAtLeastOnce,
  aFaultStaysWithItsActor,
  snapshotsMatchXState,
  dataComesBack,
  delaysEndWhenDue,
  idempotencyKeys,
  subscribersSeeEverySnapshot,
];
