import type { EndOperation, EventOperation, InputOperation } from './operations.ts';

/**
 * The reason why an event was not processed.
 *
 * - `noActor`: the target actor or child does not exist.
 * - `ended`: the actor had reached a final state.
 * - `failed`: the actor had failed permanently.
 * - `stopped`: the actor was stopped.
 * - `threw`: the event made the machine throw.
 * - `full`: the actor's mailbox was full.
 * - `rejected`: the event could not be sent.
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
] as const;

export type DeadLetterNotice = readonly [
  kind: 'deadLetter',
  operation: EventOperation | EndOperation | InputOperation,
  reason: DeadLetterReason,
  /** Earlier releases did not store the time. */
  atMs?: number,
];
