import type { Origin } from '../../../../machines/eventual/versions/origin.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDisk } from '../server-disks.ts';

/** Checks that the other servers have persisted the writes that a server counts as acknowledged by them. */
export function checkAcknowledged(
  node: string,
  origin: Origin,
  { first, last }: { readonly first: number; readonly last: number },
  others: ReadonlyMap<string, ServerDisk>,
): void {
  for (const [member, { ever }] of others) {
    if (first > last || ever.has(origin, first, last)) continue;
    const details = `${node} counts ${origin}:${first}-${last} as acknowledged, but ${member} lacks one of those writes`;
    throw new Violation('write logs retain unacknowledged writes', details);
  }
}
