import { type Ranges, WriteSet } from '../../../../machines/eventual/versions/write-set.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDisk } from '../server-disks.ts';

/** Checks that the sender of a receipt has persisted every write in it. The disk may have been lost since. */
export function checkReceipt(node: string, receipt: Ranges, disk: ServerDisk): void {
  const missing = new WriteSet(receipt).minus(disk.ever);
  if (missing.isEmpty) return;
  const ranges = JSON.stringify(missing.ranges);
  throw new Violation(
    'receipts cover only durable writes',
    `${node} sent a receipt for ${ranges}, but has not persisted those writes`,
  );
}
