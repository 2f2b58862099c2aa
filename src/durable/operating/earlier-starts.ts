import type { Clock } from '../../../actors/core/world.ts';
import { TimeoutError } from '../../errors.ts';
import type { CallLimits } from '../client/call-limits.ts';
import type { BacklogInquiry, BacklogReport, InquiryResult } from '../messages/inquiries.ts';
import { needsState, type SummaryFilter } from '../messages/summary.ts';

/** How long a shard waits for its backlog before it reports the progress. */
const WAIT_MS_MAX = 250;

const ADVICE = {
  transit:
    'nothing was changed, because their starts have not reached the workers. Check `status()`, or increase timeoutMs',
  mailboxes:
    'nothing was changed, because the filter needs their states, and none of them has started in that time. Filter only by `machine` and `idPrefix`, or increase timeoutMs',
} as const;

interface BacklogShard {
  inquire(limits: CallLimits, inquiry: BacklogInquiry): Promise<InquiryResult<'backlog'>>;
}

interface EarlierStartsOptions {
  readonly shards: readonly BacklogShard[];
  readonly clock: Clock;
}

/**
 * Resolves once a listing finds each matching actor whose start has been accepted so far.
 * @throws TimeoutError if none of those starts has advanced for `timeoutMs`.
 */
export async function awaitEarlierStarts(
  options: EarlierStartsOptions,
  filter: SummaryFilter,
  limits: CallLimits,
): Promise<void> {
  await awaitEmpty(options, { filter, place: 'transit' }, limits);
  if (needsState(filter)) await awaitEmpty(options, { filter, place: 'mailboxes' }, limits);
}

async function awaitEmpty(
  { shards, clock }: EarlierStartsOptions,
  wanted: Pick<BacklogInquiry, 'filter' | 'place'>,
  limits: CallLimits,
): Promise<void> {
  const { timeoutMs } = limits;
  const waitMs = Math.min(WAIT_MS_MAX, timeoutMs / 4);
  const behind = new Map<BacklogShard, BacklogReport | undefined>(shards.map((shard) => [shard, undefined]));
  let progressMs = clock.now();
  const poll = async (shard: BacklogShard): Promise<void> => {
    const before = behind.get(shard);
    const { report } = await shard.inquire(limits, {
      kind: 'backlog',
      ...wanted,
      mark: before?.mark,
      waitMs,
    });
    if (report.progress !== before?.progress) progressMs = clock.now();
    if (report.isEmpty) behind.delete(shard);
    else behind.set(shard, report);
  };
  for (;;) {
    await Promise.all([...behind.keys()].map(poll));
    if (behind.size === 0) return;
    if (clock.now() - progressMs >= timeoutMs)
      throw new TimeoutError(
        'the wait for the actors that were started earlier',
        timeoutMs,
        ADVICE[wanted.place],
      );
  }
}
