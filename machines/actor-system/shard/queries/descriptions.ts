import type { ActorRecord } from '../../data/actor-record.ts';
import { eventTypeOf } from '../../data/event-type.ts';
import { summaryOfStored } from '../../data/stored-snapshot.ts';
import { detailsOf } from '../../messages/history.ts';
import type { PackedDescription } from '../../messages/inquiries.ts';
import type { Summary } from '../../messages/summary.ts';

export interface DescriptionParts extends Pick<PackedDescription, 'isStranded' | 'mailboxDepth'> {
  /** Undefined if the actor has not been indexed yet. */
  readonly summary: Summary | undefined;
  readonly nowMs: number;
}

export function describeRecord(
  record: ActorRecord,
  { nowMs, summary = summaryOfStored(record, nowMs), isStranded, mailboxDepth }: DescriptionParts,
): PackedDescription {
  const { snapshot, error, failedOperation: failed, restartMs } = record;
  return {
    summary,
    snapshot,
    error,
    failedStep: failed && [summary[2], eventTypeOf(failed), summary[1], detailsOf(failed, true) ?? {}],
    isStranded,
    restartAt: error === undefined && restartMs > nowMs ? restartMs : undefined,
    mailboxDepth,
  };
}
