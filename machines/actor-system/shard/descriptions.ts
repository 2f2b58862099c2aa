import { eventTypeOf } from '../event-type.ts';
import { detailsOf } from '../history.ts';
import type { PackedDescription } from '../inquiries.ts';
import { type Summary, summaryOfStored } from '../summary.ts';
import type { ActorRecord } from './records.ts';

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
