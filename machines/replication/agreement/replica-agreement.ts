import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, send, warn } from '../../../actors/core/effects.ts';
import { answerWaiting } from '../replica-clients.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { OfferAgain } from '../replica-messages.ts';
import type { Round } from './outage-timers.ts';

/** Judges the replica's data by the reports of its peers. A protocol calls this in every round of a periodic timer. */
export function judgeData(
  context: ReplicaContext,
  round: Omit<Round, 'node' | 'leader' | 'applied'>,
): Effect[] {
  const { node, leader, state, sendingTo } = context;
  const { agreement } = state;
  const servedAll = agreement.servesAll;
  const applied = state.installing === undefined && !state.isReplaying ? state.applied : undefined;
  const warnings = agreement.judge({ node, leader, applied, ...round }).map(warn);
  if (servedAll && agreement.servesAll) return warnings;
  // A sender stops if its receiver needs a later slot than the snapshot has.
  const stop: OfferAgain = { type: 'offerAgain', applied: Number.MAX_SAFE_INTEGER };
  const senders =
    agreement.whyNoSource(node) === undefined ? [] : [...sendingTo].filter(([, isForced]) => !isForced);
  return [
    ...warnings,
    ...senders.map(([key]) => send(addressOf(node, 'snapshotSender', key), stop)),
    ...answerWaiting(context),
  ];
}
