import { nodeOf, type Received, roleOf } from '../../../../actors/core/address.ts';
import { formatId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import type { AbortGroup } from '../../../../machines/two-phase-commit/messages.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { GroupDiskListener } from '../group-disks.ts';

const FOLLOWER_ROLES: readonly string[] = ['participant', 'follower'];

/**
 * A follower tells another follower to abort an open group only after the abort is on its own disk. Otherwise it could
 * forget the abort in a crash, and vote yes.
 */
export class SharedAbortsAreOnDisk implements GroupDiskListener {
  readonly #aborts = new Set<string>();

  recorded(disk: string, { group, kind }: JournalRecord): void {
    if (kind === 'ABORT') this.#aborts.add(`${nodeOfDisk(disk)} ${group}`);
  }

  /** Called when a follower receives an abort. */
  received(node: string, { from, group, mark }: Received<AbortGroup>): void {
    const isFromAnotherFollower = nodeOf(from) !== node && FOLLOWER_ROLES.includes(roleOf(from));
    if (!isFromAnotherFollower || group < mark) return;
    if (this.#aborts.has(`${nodeOf(from)} ${group}`)) return;
    throw new Violation(
      'shared aborts are on disk',
      `${nodeOf(from)} told ${node} to abort ${formatId(group)}, but has no abort on its disk`,
    );
  }
}
