import { pack } from '../../../actors/encoding/codec.ts';
import { type ActorKey, keyOf } from './addresses.ts';
import { type Format, PLAIN, variantsOf } from './format.ts';
import type { EndOperation, EventOperation } from './operations/event.ts';
import type { InputOperation } from './operations/input.ts';
import type { StartOperation } from './operations/start.ts';
import { operationFormat } from './operations.ts';

/**
 * The reason why an event was not processed.
 *
 * - `noActor`: the target actor or child does not exist.
 * - `ended`: the actor had reached a final state.
 * - `failed`: the actor had failed permanently, and either the sender received that error or the actor was deleted.
 * - `stopped`: the actor was stopped.
 * - `threw`: the event made the machine throw.
 * - `full`: the actor had no room for a `sendTo` from outside Synod, or a function had no room for a request. A full mailbox
 *   still accepts events from Synod's actors.
 * - `rejected`: the event was invalid, and no caller could receive the error, as with `sendTo` or SQL.
 * - `conflict`: its idempotency key belonged to a different event, or the id of a start to a function with a different input.
 */
export type DeadLetterReason = (typeof DEAD_LETTER_REASONS)[number];

export const DEAD_LETTER_REASONS = [
  'noActor',
  'ended',
  'failed',
  'stopped',
  'threw',
  'full',
  'rejected',
  'conflict',
] as const;

interface Stamped {
  /** The run of the shard that has added the notice. Only set if the database can go back in time. */
  readonly run?: number;
}

export interface DeadLetterNotice extends Stamped {
  readonly kind: 'deadLetter';
  readonly operation: EventOperation | EndOperation | InputOperation | StartOperation;
  readonly reason: DeadLetterReason;
  /** Older notices lack the time. */
  readonly atMs?: number;
}

interface FailureNotice extends Stamped {
  readonly kind: 'failed';
  readonly actor: ActorKey;
  readonly error: Uint8Array;
  readonly restarts: boolean;
}

/** A dead letter or an actor failure. Notices are reported to the application whether or not a caller is waiting. */
export type Notice = DeadLetterNotice | FailureNotice;

export const NOTICE: Format<Notice> = variantsOf<Notice>({
  deadLetter: { operation: operationFormat(), reason: PLAIN, atMs: PLAIN, run: PLAIN },
  failed: { actor: PLAIN, error: PLAIN, restarts: PLAIN, run: PLAIN },
});

/** Takes the place of an erased notice, because the numbers of a log have no gaps. */
export const ERASED_NOTICE: DeadLetterNotice = {
  kind: 'deadLetter',
  operation: { kind: 'post', machine: '', id: '', data: pack({ type: 'synod.erased' }), path: [] },
  reason: 'stopped',
};

export function isDeadLetter(notice: Notice): notice is DeadLetterNotice {
  return notice.kind === 'deadLetter' && !(notice.reason === 'stopped' && notice.operation.machine === '');
}

export function actorOfNotice(notice: Notice): ActorKey {
  return notice.kind === 'deadLetter' ? keyOf(notice.operation) : notice.actor;
}
