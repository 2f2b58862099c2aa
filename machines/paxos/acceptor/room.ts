import type { P2a } from '../messages.ts';
import type { AcceptorContext } from './acceptor-context.ts';
import { ACCEPTED_SLOTS_MAX } from './acceptor-records.ts';

/**
 * Returns whether an acceptor has room for a proposal.
 *
 * The limit on slots is strict, because the records form a ring, and leaders count slots too. The limit on bytes
 * only stops new values from extending the log. Space is freed when the floor rises, and the floor cannot pass an
 * undecided slot. So a full acceptor still accepts a proposal that fills a gap or settles an open slot.
 */
export function hasRoom(context: AcceptorContext, { slot, isSettling }: P2a): boolean {
  const { floor, accepted, acceptedBytes, settings } = context;
  if (slot < floor || accepted.has(slot)) return true;
  if (slot >= floor + (settings.acceptedSlotsMax ?? ACCEPTED_SLOTS_MAX)) return false;
  if (acceptedBytes < settings.acceptedBytesMax || isSettling) return true;
  return [...accepted.keys()].some((held) => held > slot);
}
